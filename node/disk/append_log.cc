#include "node/disk/append_log.h"

#include "base/text.h"
#include "node/disk/spare_files.h"

namespace chainring::node {
namespace {

using protocol::LogState;

// A process that is killed loses what it has not flushed. Each flush costs some microseconds.
constexpr Micros kFlushWithin = 10 * kMicrosPerMilli;
constexpr size_t kBatchBytes = size_t{256} << 10;
// Removing a larger file would keep the disk's thread from the syncs for too long.
constexpr uint64_t kLogFileBytes = uint64_t{64} << 20;
constexpr uint64_t kWaitingBytesMin = uint64_t{16} << 20;
// Copied in one turn, while clients wait for this node's turns, and while they do not.
constexpr size_t kCopiedBytesInService = size_t{8} << 10;
constexpr size_t kCopiedBytesAtStart = size_t{512} << 10;
// Parts of the limit on waiting bytes. Frequent syncs make these bytes show how slow the disk really is.
constexpr uint64_t kSyncParts = 16, kCopyParts = 8, kBrakeParts = 4;

}  // namespace

AppendLog::AppendLog(const NodeView& view, Store& store, Log& log, std::shared_ptr<BackgroundDisk> disk)
    : view_(view), store_(store), log_(log), disk_(std::move(disk)) {
  store_.chains().use_log(*this);
}

// ---- what the chains tell and ask

void AppendLog::applied(const protocol::RecordHead& head, const RecordBody& body) {
  const LogPosition before = writer_->position();
  copier_->write_record(head, body);
  const size_t bytes = writer_->position() - before;
  owed_bytes_ += bytes;
  longest_record_bytes_ = std::max(longest_record_bytes_, bytes);
  if (writer_->unflushed_bytes() >= kBatchBytes) writer_->flush(view_.key_time());
}

bool AppendLog::may_join(Slot slot) const {
  if (!has_begun_) return disk_ == nullptr;
  if (!is_noted()) return false;
  if (report_.state != LogState::counts) return true;
  const LogCopier::End* const end = is_writing() ? copier_->first_end(slot) : nullptr;
  return end != nullptr && end->position <= writer_->synced();
}

bool AppendLog::has_settled(Slot slot) const {
  return may_join(slot) && (report_.state != LogState::counts || is_settled(copier_->first_end(slot)->mark));
}

// Whether every possible cut lies after what was written under this mark [one-cut].
bool AppendLog::is_settled(protocol::Cut mark) const { return writer_->synced_mark() > mark + protocol::kCutWindow; }

// ---- events

void AppendLog::write_mark() {
  mark_ = {view_.cut.number(), view_.key_time()};
  if (!is_writing()) return;
  append_item(writer_->items(), LogItemType::mark, 0, mark_);
  sync();
}

void AppendLog::follow_table() {
  const protocol::LogStatus before = std::exchange(noted_, log_status_of(view_.table.message().logs, view_.self));
  if (noted_.change != before.change) store_.chains().membership().repeat_statements();
  if (!is_writing()) return;
  follow_slots();
  if (is_joining_ && !copier_->lacks_slots()) sync_for_barrier();
  if (encode(view_.table.message().rules) != rules_) write_rules();
}

// A slot that begins empty arrives with a cluster map alone.
void AppendLog::follow_slots() {
  serves_slots_ = is_joining_ = false;
  for (const protocol::TableRange& range : view_.table.message().ranges) {
    const bool is_member = ring::contains(range.chain, view_.self);
    serves_slots_ = serves_slots_ || is_member;
    is_joining_ = is_joining_ || (!is_member && range.goal.empty() && ring::contains(range.next_chain, view_.self));
    const bool begins_here = range.chain.empty() && ring::contains(range.next_chain, view_.self);
    for (uint32_t number = range.first; number <= range.last; ++number) {
      const auto slot = static_cast<Slot>(number);
      if (begins_here || store_.chains().has_whole(slot)) {
        copier_->add(slot);
      } else {
        copier_->remove(slot);
      }
    }
  }
}

void AppendLog::close() {
  if (std::exchange(is_closed_, true) || !is_writing()) return;
  append_item(writer_->items(), LogItemType::closed, 0);
  sync();
  stop_writing();
  waits_until_ = view_.now.mono + kSyncPatience;
}

bool AppendLog::is_closing() const {
  return is_closed_ && writer_ && !writer_->is_idle() && view_.now.mono < waits_until_;
}

// ---- the state

void AppendLog::advance() {
  if (!has_begun_) begin();
  if (writer_) {
    writer_->collect(view_.now.mono);
    report_.synced = writer_->synced();
  }
  if (has_begun_ && !is_closed_) check_state();
  if (is_writing()) {
    check_pass();
    write_out();
  }
  // Until the coordinators know better, the log is taken for complete, so it must not fall further behind.
  const bool is_short = is_writing() && writer_->unsynced_bytes() > waiting_max() / kBrakeParts;
  brakes_ = noted_.state == LogState::counts && (is_short || report_.state == LogState::behind);
}

// No chain has this node yet, so a new log has all that it needs.
void AppendLog::begin() {
  if (view_.lease.length() == 0) return;
  has_begun_ = true;
  if (disk_ != nullptr) store_.chains().membership().repeat_statements();
  if (!is_wanted() || disk_ == nullptr) return;
  change_to(LogState::counts);
  open();
}

void AppendLog::check_state() {
  if (is_writing() && !writer_->status().ok()) give_up(std::string(writer_->status().message()));
  if (is_writing() && writer_->unsynced_bytes() > waiting_max() + longest_record_bytes_)
    give_up(concat("more than ", waiting_max() >> 20, " MiB have waited for the disk"));
  if (!is_wanted()) {
    change_to(LogState::off);
    if (!is_noted() || !writer_) return;
    if (is_writing()) stop_writing();
    return writer_->remove_files(0, UINT64_MAX);
  }
  if (disk_ == nullptr) return change_to(LogState::behind, "dir is not writable");
  if (report_.state == LogState::off) change_to(LogState::starting);
  // A reader takes a gap for the end of all slots, so there must be none while the log may count.
  const bool may_open = is_noted() && view_.now.mono >= waits_until_ && (!writer_ || writer_->is_idle());
  if (!is_writing() && may_open) open();
  if (writer_ && view_.now.mono - kSyncPatience >= writer_->syncing_since()) {
    if (report_.state != LogState::behind)
      change_to(LogState::behind, concat("a sync has taken more than ", kSyncPatience / kMicrosPerSecond, " s"));
  } else if (is_complete()) {
    change_to(LogState::counts);
  }
}

// Whether the log has all slots, at every cut that a start may choose, and the disk keeps up.
bool AppendLog::is_complete() const {
  if (!is_writing() || copier_->lacks_slots() || writer_->synced_mark() != mark_.number) return false;
  const LogCopier::End& end = copier_->latest_first_end();
  return writer_->syncing_since() == kNever && (end.position == 0 || is_settled(end.mark));
}

void AppendLog::change_to(LogState state, std::string trouble) {
  const LogState before = std::exchange(report_.state, state);
  if (state == LogState::behind && (before != state || trouble != report_.trouble))
    log_.warning(concat("the append-only log is behind, so it does not count after a crash: ", trouble));
  report_.trouble = std::move(trouble);
  if (before == state) return;
  ++report_.change;
  report_due_ = true;
  if (state == LogState::behind) ++counted_.times_behind;
  if (state == LogState::off) log_.info("the append-only log is switched off, and its files are removed");
  if (state == LogState::starting) log_.info("the append-only log is switched on; it counts when it has all slots");
  if (state == LogState::counts && before != LogState::off) log_.info("the append-only log is complete, and counts");
}

// ---- writing

uint64_t AppendLog::waiting_max() const {
  const auto budget = static_cast<uint64_t>(view_.settings.memory_budget().in_flight);
  return std::min(waiting_bytes_max_, std::max(budget, kWaitingBytesMin));
}

void AppendLog::open() {
  if (!writer_)
    writer_.emplace(*disk_, LogFileName{view_.identity.id, view_.identity.cluster_id, view_.identity.incarnation});
  writer_->open(store_.memory.used_bytes(), view_.now.mono);
  set_writing(true);
  copier_.emplace(store_.chains(), *writer_);
  pass_ = Pass{writer_->file_number(), writer_->position(), true, std::nullopt};
  counted_.base_bytes = owed_bytes_ = 0;
  append_item(writer_->items(), LogItemType::mark, 0, mark_);
  write_rules();
  follow_slots();
}

void AppendLog::stop_writing() {
  writer_->abandon();
  set_writing(false);
  copier_.reset();
  pass_.reset();
  flush_at_ = kNever;
  awaited_ = 0;
}

// The files of a failed attempt to catch up are of no use. The earlier ones may be the last copy on any disk, so they
// make room only when other logs count for all slots.
void AppendLog::give_up(std::string why) {
  const bool was_retry = pass_ && pass_->follows_gap && noted_.state != LogState::counts;
  const uint64_t first_file = was_retry ? pass_->first_file : 0;
  stop_writing();
  if (was_retry) writer_->remove_files(all_chains_have_logs(view_.table) ? 0 : first_file, UINT64_MAX);
  waits_until_ = view_.now.mono + kRetryAfter;
  change_to(LogState::behind, std::move(why));
}

void AppendLog::sync() { writer_->sync(view_.key_time(), mark_.number, view_.now.mono); }

void AppendLog::begin_file() {
  sync();
  writer_->begin_file(view_.now.mono);
  append_item(writer_->items(), LogItemType::mark, 0, mark_);
  write_rules();
}

void AppendLog::write_rules() {
  rules_ = encode(view_.table.message().rules);
  append_item(writer_->items(), LogItemType::rules, 0, rules_);
}

void AppendLog::write_out() {
  if (awaited_ != 0 && writer_->synced() >= awaited_) {
    awaited_ = 0;
    store_.chains().membership().repeat_statements();
  }
  if (writer_->unsynced_bytes() < waiting_max() / kBrakeParts) longest_record_bytes_ = 0;
  if (writer_->file_bytes() >= kLogFileBytes) begin_file();
  if (writer_->bytes_since_sync() >= waiting_max() / kSyncParts) sync();
  if (view_.now.mono >= flush_at_ || writer_->unflushed_bytes() >= kBatchBytes) writer_->flush(view_.key_time());
  flush_at_ = writer_->unflushed_bytes() == 0 ? kNever : std::min(flush_at_, view_.now.mono + kFlushWithin);
}

// ---- copies

bool AppendLog::has_room_for_copies() const { return writer_->unsynced_bytes() < waiting_max() / kCopyParts; }

// What is owed for records is copied even when the disk is the limit, so that a pass ends under any load.
void AppendLog::copy_some() {
  const Micros now = view_.now.mono;
  const bool goes_ahead = has_room_for_copies() && (!serves_slots_ || pace_.may_copy(now));
  const size_t own_bytes = serves_slots_ ? kCopiedBytesInService : kCopiedBytesAtStart;
  const size_t allowed =
      std::max<uint64_t>(goes_ahead ? own_bytes : 0, std::min<uint64_t>(owed_bytes_, kCopiedBytesAtStart));
  const bool lacked_slots = copier_->lacks_slots();
  const size_t copied = allowed == 0 ? 0 : copier_->copy(allowed, mark_.number);
  owed_bytes_ -= std::min<uint64_t>(owed_bytes_, copied);
  const bool goes_on = goes_ahead && copied >= allowed;
  pace_.copied(now, goes_on && copier_->has_work());
  copy_at_ = goes_on ? now : std::max(pace_.next(now), now + BackgroundDisk::kPollInterval);
  // A learner has to wait for seconds anyway, so only a barrier is worth a sync of its own.
  if (lacked_slots && !copier_->lacks_slots() && is_joining_) sync_for_barrier();
}

void AppendLog::sync_for_barrier() {
  if (writer_->synced() < copier_->latest_first_end().position) {
    sync();
    awaited_ = writer_->position();
  }
}

void AppendLog::check_pass() {
  counted_.base_bytes += copier_->take_first_bytes();
  if (!copier_->has_work()) owed_bytes_ = 0;
  if (pass_ && !pass_->ended_under && !(pass_->follows_gap ? copier_->lacks_slots() : copier_->is_in_pass())) {
    pass_->ended_under = mark_.number;
    counted_.base_bytes = writer_->position() - pass_->begins_at;
  }
  if (keeps_files_) return;
  if (pass_) {
    if (!pass_->ended_under || !is_settled(*pass_->ended_under)) return;
    writer_->remove_files(0, pass_->first_file - 1);
    return pass_.reset();
  }
  const auto least = static_cast<uint64_t>(view_.settings.number(Setting::auto_aof_rewrite_min_size));
  if (writer_->bytes_in_files() < std::max(least, 2 * counted_.base_bytes) || !copier_->may_begin_pass()) return;
  begin_file();
  copier_->begin_pass();
  pass_ = Pass{writer_->file_number(), writer_->position(), false, std::nullopt};
  ++counted_.passes;
}

Micros AppendLog::next_tick() const {
  if (!writer_) return kNever;
  const Micros now = view_.now.mono;
  const bool polls = is_closing() || brakes_ || awaited_ != 0 || writer_->is_removing();
  Micros next = std::min(flush_at_, polls ? now + BackgroundDisk::kPollInterval : kNever);
  if (is_writing() && copier_->has_work()) next = std::min(next, std::max(now, copy_at_));
  return needs_marks() ? std::min(next, view_.cut.rises_at()) : next;
}

AppendLog::Figures AppendLog::figures() const {
  Figures figures = counted_;
  if (!writer_) return figures;
  figures.bytes = writer_->bytes_in_files();
  figures.written_bytes = writer_->position();
  figures.last_sync_took = writer_->last_sync_took();
  if (!is_writing()) return figures;
  figures.unsynced_bytes = writer_->unsynced_bytes();
  figures.is_in_pass = copier_->has_work();
  return figures;
}

}  // namespace chainring::node
