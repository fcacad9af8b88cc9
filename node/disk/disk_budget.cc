#include "node/disk/disk_budget.h"

namespace chainring::node {
namespace {

// A log doubles, a pass adds a third copy, and a crash during that pass a fourth one.
constexpr uint64_t kCopiesInLogMax = 4;

uint64_t bytes_beyond(uint64_t bytes, uint64_t limit) { return bytes - std::min(bytes, limit); }

}  // namespace

void DiskBudget::measure() {
  if (measuring_ && measuring_->done) {
    is_writable_ = measuring_->status.ok();
    measuring_.reset();
    free_ = *measured_;
    in_files_at_free_ = log_at_job_.in_files;
    in_removal_at_free_ = log_at_job_.in_removal;
    if (stale_measurements_ > 0) --stale_measurements_;
  }
  if (measuring_ || disk_ == nullptr || view_.now.mono < measure_at_) return;
  measure_at_ = view_.now.mono + kMicrosPerSecond;
  // This approaches what is recorded in the seconds that a pass needs to settle.
  constexpr uint64_t kSettlingSeconds = protocol::kCutWindow + 2;
  while_settling_ = (while_settling_ + kSettlingSeconds * (log_.recorded - log_at_job_.recorded)) / 2;
  log_at_job_ = log_;
  measuring_ = disk_->submit([measured = measured_](Disk& disk) {
    *measured = disk.free_bytes();
    return disk.is_writable() ? Status() : Status(ErrorCode::permission_denied, "dir is not writable");
  });
}

void DiskBudget::note_old_copies(bool exist) {
  if (std::exchange(has_old_copies_, exist) && !exist) stale_measurements_ = measuring_ ? 2 : 1;
}

uint64_t DiskBudget::data() const { return store_.memory.plain_bytes(); }

uint64_t DiskBudget::reserve() const { return coordinators_reserve(data()); }

uint64_t DiskBudget::room() const {
  const auto workers = static_cast<uint64_t>(std::max<int64_t>(1, view_.settings.number(Setting::workers)));
  return bytes_beyond(bytes_beyond(free_, reserve()) / workers, bytes_beyond(log_.in_files, in_files_at_free_));
}

// A pass that frees little, or that cannot end, would only fill the disk sooner.
bool DiskBudget::calls_for_pass() const {
  const uint64_t copy = std::max(log_.in_copies, store_.memory.plain_bytes());
  return log_.in_files > copy + copy / 4 && room() > copy && room() < 2 * (copy + while_settling_);
}

// Old copies make room in time.
uint64_t DiskBudget::shortfall() const {
  const bool logs = view_.settings.flag(Setting::appendonly);
  // Removed files count until a measurement shows their space as free.
  const bool has_old_copies = has_old_copies_ || stale_measurements_ > 0;
  const uint64_t in_files = std::max(log_.in_files, in_files_at_free_) + in_removal_at_free_;
  if (!logs && (!view_.settings.flag(Setting::save_on_stop) || has_old_copies)) return 0;
  const uint64_t copies = logs && !has_old_copies ? bytes_beyond(kCopiesInLogMax * data(), in_files) : data();
  return bytes_beyond(std::max<uint64_t>(1, copies + while_settling_), room());
}

// Nodes that share the memory of a machine, as those of `up` do, usually share its disk too.
uint64_t DiskBudget::unmet_need_when_full() const {
  if (!view_.settings.flag(Setting::appendonly) || !is_writable_ || has_old_copies_ || stale_measurements_ > 0)
    return 0;
  const auto share = static_cast<uint64_t>(view_.settings.number(Setting::memory_share));
  const uint64_t need = kCopiesInLogMax * std::min(store_.memory.max(), UINT64_MAX / kCopiesInLogMax);
  return bytes_beyond(need, log_.in_files + in_removal_at_free_) > room() / 100 * share ? need : 0;
}

bool DiskBudget::lacks_directory() const {
  return !is_writable_ && (view_.settings.flag(Setting::save_on_stop) || view_.settings.flag(Setting::appendonly));
}

}  // namespace chainring::node
