#include "node/disk/slot_saver.h"

#include <bitset>
#include <deque>

#include "base/text.h"
#include "engine/rdb/slot_file.h"
#include "protocol/wire/runs.h"

namespace chainring::node {
namespace {

constexpr size_t kUnsyncedFilesMax = 4;
constexpr uint64_t kEmptySlotBytes = 64;  // its weight in the progress of a save

Status not_saved(std::string_view why) { return {ErrorCode::io_error, concat("the slots could not be saved: ", why)}; }

}  // namespace

std::vector<Slot> SlotSaver::sealed_slots(Epoch epoch) const {
  std::vector<Slot> slots;
  for (const protocol::TableRange& range : view_.table.message().ranges) {
    if (range.epoch != epoch || !ring::contains(range.chain, view_.self)) continue;
    for (Slot slot = range.first; slot <= range.last; ++slot) slots.push_back(slot);
  }
  return slots;
}

// Slots that are sealed no more are about to change or to be dropped. The save begins again with the others.
void SlotSaver::follow_table() {
  const std::vector<protocol::Seal>& seals = view_.table.message().seals;
  plan_due_ = !seals.empty();
  std::erase_if(saved_,
                [&](const auto& one) { return std::ranges::count(seals, one.epoch, &protocol::Seal::epoch) == 0; });
  if (is_saving() && sealed_slots(saving_.epoch) != slots_) fiber_.cancel();
  if (!is_saving() && saved_.empty()) progress_ = {};
}

void SlotSaver::advance() {
  if (!is_saving()) return plan();
  Status stuck = fiber_.advance();
  // RING SHUTDOWN does not wait for a disk that is known to be bad, if other members have saved its slots.
  const auto is_saved_elsewhere = [&](const protocol::TableRange& range) {
    if (range.epoch != saving_.epoch || !ring::contains(range.chain, view_.self)) return true;
    return std::ranges::any_of(range.chain, [&](MemberId id) { return view_.seal_of(range)->is_saved_by(id); });
  };
  if (fiber_.is_stalled() && !uses_reserve_ && append_log_.report().state == protocol::LogState::behind &&
      std::ranges::all_of(view_.table.message().ranges, is_saved_elsewhere))
    stuck = {ErrorCode::io_error, "the disk does not answer"};
  if (stuck.ok()) return;
  fiber_.cancel();
  end_saving(stuck);
}

void SlotSaver::plan() {
  if (copies_.searches()) return;
  for (const protocol::Seal& seal : view_.table.message().seals) {
    if (is_final_ || std::ranges::count(saved_, seal.epoch, &protocol::Saved::epoch) != 0) continue;
    slots_ = sealed_slots(seal.epoch);
    if (slots_.empty()) continue;
    return fiber_.start([this, seal] { save({CopyName::Kind::sealed, view_.identity.id, seal.epoch, seal.id}, seal); });
  }
  progress_.done = progress_.total;
  plan_due_ = false;
}

Status SlotSaver::outcome() const {
  if (is_final_) return final_outcome_;
  if (!is_to_save()) return {};
  const auto failed = std::ranges::find_if(saved_, [](const protocol::Saved& one) { return !one.trouble.empty(); });
  if (failed != saved_.end() && disk_ != nullptr) return not_saved(failed->trouble);
  std::vector<protocol::SlotRange> unsaved;
  for (const Slot slot : unsaved_slots()) protocol::append_run(unsaved, {slot, slot});
  if (store_.count_keys(unsaved) == 0) return {};
  return not_saved(disk_ == nullptr ? concat("this node cannot write in ", view_.settings.text(Setting::dir))
                                    : "the cluster was stopped without saving, so the keys are lost");
}

// Whether the range is saved under a seal, and no activation that names this node can make that copy void.
bool SlotSaver::has_saved(const protocol::TableRange& range) const {
  const protocol::Seal* const seal = view_.seal_of(range);
  if (seal == nullptr || (range.next_epoch != seal->held && ring::contains(range.next_chain, view_.self))) return false;
  const auto saved = std::ranges::find(saved_, seal->epoch, &protocol::Saved::epoch);
  return saved != saved_.end() && saved->trouble.empty();
}

bool SlotSaver::has_saved_all() const {
  return std::ranges::all_of(view_.table.message().ranges, [this](const protocol::TableRange& range) {
    return !ring::names(range, view_.self) || has_saved(range);
  });
}

// An intended chain may be in force without this node knowing it, if the node has stated a number for the slot. It has
// done so for a complete copy, and for a slot that begins empty.
std::vector<Slot> SlotSaver::unsaved_slots() const {
  std::bitset<kSlotCount> copied;
  for (const protocol::LearnedRun& run : store_.chains().learner().learned().runs) {
    for (uint32_t slot = run.first; slot <= run.last; ++slot) copied.set(slot);
  }
  std::vector<Slot> slots;
  for (const protocol::TableRange& range : view_.table.message().ranges) {
    if (!ring::names(range, view_.self) || has_saved(range)) continue;
    const bool has_all = range.chain.empty() || ring::contains(range.chain, view_.self);
    for (uint32_t slot = range.first; slot <= range.last; ++slot) {
      if (has_all || copied[slot]) slots.push_back(static_cast<Slot>(slot));
    }
  }
  return slots;
}

void SlotSaver::begin_final_save() {
  is_final_ = true;
  slots_ = unsaved_slots();
  if (slots_.empty()) return append_log_.close();
  const protocol::TableMessage& table = view_.table.message();
  protocol::Seal end{.id = view_.identity.incarnation, .time = view_.key_time()};
  for (const protocol::TableRange& range : table.ranges) end.epoch = std::max(end.epoch, range.epoch);
  for (const protocol::Seal& seal : table.seals) end.time = std::max(end.time, seal.time);
  log_.info("stopping: the coordinators did not complete the shutdown; this node stops serving and saves its slots");
  fiber_.start([this, end] {
    save({CopyName::Kind::final_save, view_.identity.id, view_.identity.cluster_id, end.id, end.time}, end);
  });
}

void SlotSaver::save(const CopyName& name, const protocol::Seal& seal) {
  saving_ = {.member = view_.self, .epoch = seal.epoch};
  progress_ = {view_.now.mono, static_cast<uint32_t>(slots_.size())};
  if (!saves())
    return end_saving({ErrorCode::unavailable, disk_ != nullptr ? "save-on-stop is off" : "dir is not writable"});
  log_.info(concat("saving ", slots_.size(), " slots in ", view_.settings.text(Setting::dir)));
  const bool is_logged = append_log_.has_all(slots_);
  if (is_final_) append_log_.close();
  if (is_logged && !is_final_) append_log_.write_seal(seal.id);
  if (is_logged) fiber_.await([&] { return !append_log_.is_saving(); });
  if (!is_logged || !append_log_.has_saved()) return end_saving(write_files(name, seal));  // [saved-is-synced]
  std::vector<protocol::SlotRange> headed;
  for (const Slot slot : slots_) {
    if (!is_final_ && view_.table.range(slot).chain.front() == view_.self) protocol::append_run(headed, {slot, slot});
  }
  saving_.keys = store_.count_keys(headed);
  saving_.bytes = append_log_.figures().bytes;
  end_saving({});
}

Status SlotSaver::write_files(const CopyName& name, const protocol::Seal& seal) {
  std::deque<FileWriter> writers;
  Status outcome;
  std::vector<std::string> files;
  const uint64_t reserve = uses_reserve_ ? 0 : budget_.reserve();
  uint64_t all_bytes = 1, passed_bytes = 0;
  for (const Slot slot : slots_) all_bytes += kEmptySlotBytes + store_.memory.entry_bytes(slot);
  const auto note_progress = [&](const engine::SlotFileWriter& file) {  // [loads-show-progress]
    const uint64_t bytes = std::min(passed_bytes + file.entry_bytes(), all_bytes - 1);
    progress_.done = static_cast<uint32_t>(progress_.total * bytes / all_bytes);
  };
  const auto settle = [&](size_t left) {
    for (; writers.size() > left; writers.pop_front()) {
      fiber_.await([&] { return writers.front().idle(); });
      if (outcome.ok()) outcome = writers.front().status();
    }
  };
  for (auto next = slots_.begin(); next != slots_.end() && outcome.ok(); settle(kUnsyncedFilesMax)) {
    const uint32_t first = *next - *next % CopyName::kSlotsPerFile;
    copies_.add_own(name, first);
    FileWriter& writer =
        writers.emplace_back(*disk_, files.emplace_back(name.file(first)), unfinished_save_name(name.node));
    const engine::SlotFileHead head{view_.identity.cluster_id, seal.id, seal.epoch, seal.time};
    engine::SlotFileWriter out(*store_.database(), fiber_.pacer(), head, [&](std::string bytes) {
      saving_.bytes += bytes.size();
      bytes_saved_ += bytes.size();
      note_progress(out);
      writer.append(std::move(bytes), reserve);
      fiber_.await([&] { return writer.has_room(); });
    });
    for (; next != slots_.end() && *next < first + CopyName::kSlotsPerFile; ++next) {
      const Slot slot = *next;
      // What was in flight may take some turns to be rolled back.
      fiber_.await([&] { return !store_.busy.contains(slot) && store_.provisional->large({slot, slot}).empty(); });
      store_.provisional->hide({slot, slot});
      const uint64_t keys = out.add(slot, encode(store_.chains().summary(slot)));
      if (!is_final_ && view_.table.range(slot).chain.front() == view_.self) saving_.keys += keys;
      passed_bytes += kEmptySlotBytes;
      fiber_.pacer().pace(cost_of());
    }
    out.finish();
    passed_bytes += out.entry_bytes();
    writer.finish();
  }
  settle(0);  // [saved-is-synced]
  lacked_reserve_ = reserve != 0 && !outcome.ok() && outcome.code() == ErrorCode::resource_exhausted;
  for (const std::string& file : files) {  // the next attempt needs their room
    if (lacked_reserve_) disk_->submit([file](Disk& disk) { return disk.remove(file); });
  }
  return outcome;
}

void SlotSaver::end_saving(const Status& outcome) {
  progress_.done = progress_.total;
  report_due_ = true;
  if (!outcome.ok()) {
    saving_ = {.member = view_.self, .epoch = saving_.epoch, .trouble = std::string(outcome.message())};
  }
  if (is_final_) {
    final_outcome_ = outcome.ok() ? Status() : not_saved(outcome.message());
  } else {
    saved_.push_back(saving_);
  }
  if (!outcome.ok()) return log_.error(not_saved(outcome.message()).message());
  log_.info(concat("saved ", progress_.total, " slots, ", saving_.bytes, " bytes, in ",
                   (view_.now.mono - progress_.began_at) / kMicrosPerMilli, " ms"));
}

void SlotSaver::add_to(protocol::DiskReport& report) const {
  report.saves = saves();
  report.lacks_room = budget_.shortfall() > 0;
  report.saved = saved_;
  if (progress_.total != 0) progress_.add_to(report, view_.now.mono);
}

}  // namespace chainring::node
