#include "node/disk/append_log.h"

#include "base/text.h"
#include "node/disk/spare_copies.h"

namespace chainring::node {
namespace {

using protocol::LogState;

// A process that is killed loses what it has not flushed. Each flush costs some microseconds.
constexpr Micros kFlushWithin = 10 * kMicrosPerMilli;
constexpr size_t kBatchBytes = size_t{256} << 10;
constexpr uint64_t kIdleLogBytesMax = uint64_t{64} << 10;  // the marks of about an hour
constexpr uint64_t kWaitingBytesMin = uint64_t{16} << 20;
// Copied in one turn, while clients wait for this node's turns, and while they do not.
constexpr size_t kCopiedBytesInService = size_t{8} << 10;
constexpr size_t kCopiedBytesAtStart = size_t{512} << 10;
constexpr size_t kCopiedBytesOfLearner = size_t{32} << 10;  // about what arrives in one turn
// Parts of the limit on waiting bytes. Frequent syncs make these bytes show how slow the disk really is.
constexpr uint64_t kSyncParts = 16, kCopyParts = 8, kBrakeParts = 4, kLearnedParts = 2;
// While clients wait for each sync, copies must not make it long. Chains wait for first copies, but nobody for a pass.
constexpr uint64_t kAwaitedFirstCopiesBytesMax = uint64_t{1} << 20, kAwaitedPassBytesMax = uint64_t{64} << 10;

}  // namespace

AppendLog::AppendLog(const NodeView& view, Store& store, DiskBudget& budget, Log& log,
                     std::shared_ptr<BackgroundDisk> disk)
    : view_(view), store_(store), budget_(budget), log_(log), disk_(std::move(disk)) {
  store_.chains().use_log(*this);
}

// ---- what the chains tell and ask

void AppendLog::applied(const protocol::RecordHead& head, const RecordBody& body) {
  if (is_learning_ && is_last_log_ && writer_->unsynced_bytes() > waiting_max() / kLearnedParts)
    postpone_if_learned(head.slot);
  const LogPosition before = writer_->position();
  const uint64_t age = age_of(head, mark_.number);
  copier_->write_record(head, body, age);
  has_unmarked_records_ = true;
  // A reader takes the log of a learner for complete up to the mark before the last one [one-cut].
  if (is_learning_ && age > mark_.number - earlier_mark_ && !store_.chains().view(head.slot).member) {
    copier_->require_sync(head.slot);
    await_sync();
  }
  const size_t bytes = writer_->position() - before;
  owed_bytes_ += bytes;
  recorded_bytes_ += bytes;
  longest_record_bytes_ = std::max(longest_record_bytes_, bytes);
  if (writer_->unflushed_bytes() < kBatchBytes) return;
  writer_->flush(time_);
  update_brakes();  // A short request can fill much of the log, as FLUSHALL does, and one turn runs many requests.
}

// [served-slots-first] In a barrier, this node may have stated that its log has the slot.
void AppendLog::postpone_if_learned(Slot slot) {
  const protocol::TableRange& range = view_.table.range(slot);
  if (range.next_epoch != 0 || ring::contains(range.chain, view_.self) || !copier_->takes_records(slot)) return;
  copier_->remove(slot);
  if (store_.chains().has_whole(slot)) copier_->add(slot);
}

void AppendLog::arrived(Slot slot) {
  const bool was_outdated = copier_->is_outdated(slot);
  copier_->add(slot);
  if (was_outdated) await_sync();
}

// A log that is about to count again holds new slots back too. Otherwise it would never have them all.
bool AppendLog::may_join(Slot slot, bool is_served) const {
  if (!has_begun_) return disk_ == nullptr;
  if (!is_noted()) return false;
  const bool catches_up = is_writing() && writer_->synced_marks() != 0 && !is_late();
  if (!log_counts(report_.state) && !catches_up) return true;
  const LogCopier::End* const end = is_writing() ? copier_->first_end(slot) : nullptr;
  if (end == nullptr) return false;
  return (!is_served || is_settled(end->marks)) && end->position <= writer_->synced();
}

// Whether every possible cut lies after what was written when there had been so many marks [one-cut].
bool AppendLog::is_settled(uint64_t marks) const { return writer_->synced_marks() > marks + protocol::kCutWindow; }

bool AppendLog::lacks_disk(Slot slot) const {
  const protocol::TableRange& range = view_.table.range(slot);
  if (range.next_epoch == 0 && !view_.table.lacks_log(slot)) return false;
  const auto is_behind = [&](MemberId id) {
    return log_status_of(view_.table.message().logs, id).state == LogState::behind;
  };
  return should_be_complete() && std::ranges::all_of(range.next_epoch == 0 ? range.chain : range.next_chain, is_behind);
}

// The previous release knows no held records [new-behaviour-waits].
bool AppendLog::should_be_complete() const {
  return view_.settings.text(Setting::appendfsync) == "always" && view_.version.current() >= kGrowthVersion;
}

// [slow-disk-leaves] A slow disk is better than none, and it delays nobody while the node has no slots.
Micros AppendLog::sync_patience() const {
  const bool has_been_complete = complete_in_change_ != 0 && should_be_complete();
  if (!has_been_complete || !serves_slots_ || view_.table.any_slot_lacks_log()) return kSyncPatience;
  return std::min(view_.lease.length(), kSyncPatience);
}

[[gnu::always_inline]] inline bool AppendLog::is_late() const {
  return writer_ && writer_->syncing_since() != kNever && view_.now.mono - writer_->syncing_since() >= sync_patience();
}

// ---- events

void AppendLog::write_mark() {
  if (view_.serving()) time_ = view_.key_time();
  earlier_mark_ = std::exchange(mark_, {view_.cut.number(), time_, is_learning_}).number;
  ++marks_;
  has_unmarked_records_ = false;
  store_.chains().note_cut(mark_.number);
  if (!is_writing()) return;
  writer_->set_reserve(budget_.reserve());
  state_memory();
  append_item(writer_->items(), LogItemType::mark, 0, mark_);
  sync();
  writer_->check_files(1);
}

void AppendLog::follow_table() {
  const protocol::LogStatus before = std::exchange(noted_, log_status_of(view_.table.message().logs, view_.self));
  if (noted_.change != before.change) store_.chains().membership().repeat_statements();
  holds_seal_ = holds_seal_ && std::ranges::any_of(view_.table.message().ranges, [&](const auto& range) {
                  return view_.seal_of(range) != nullptr && ring::contains(range.chain, view_.self);
                });
  if (!is_writing()) return;
  follow_slots();
  if (is_joining_ && !copier_->lacks_slots()) await_sync();
  if (view_.table.stored_rules() != rules_) write_rules();
}

// A slot that begins empty arrives with a cluster map alone.
void AppendLog::follow_slots() {
  serves_slots_ = is_joining_ = is_learning_ = is_last_log_ = false;
  for (const protocol::TableRange& range : view_.table.message().ranges) {
    const bool is_member = ring::contains(range.chain, view_.self);
    serves_slots_ = serves_slots_ || is_member;
    is_last_log_ = is_last_log_ || (is_member && !chain_has_log(view_.table, range, view_.self));
    is_joining_ = is_joining_ || (!is_member && range.goal.empty() && ring::contains(range.next_chain, view_.self));
    is_learning_ = is_learning_ || (!is_member && ring::contains(range.goal, view_.self));
    const bool begins_here = range.chain.empty() && ring::contains(range.next_chain, view_.self);
    for (uint32_t number = range.first; number <= range.last; ++number) {
      const auto slot = static_cast<Slot>(number);
      if (begins_here || store_.chains().has_whole(slot)) {
        copier_->add(slot);
      } else if (store_.chains().state(slot).has_copy()) {
        copier_->outdate(slot, time_);
      } else {
        copier_->remove(slot);
      }
    }
  }
}

void AppendLog::release_records() {
  if (writer_) writer_->collect(view_.now.mono);
  if (holds_records()) store_.chains().note_synced(awaits_syncs() ? writer_->synced() : UINT64_MAX);
  hold_records(awaits_syncs() || (view_.table.any_slot_lacks_log() && should_be_complete()));
}

void AppendLog::hold_records(bool holds) {
  set_holding(holds);
  if (writer_) writer_->set_awaited(holds);
}

LogEnd AppendLog::last_records(Millis period) {
  const LogPosition end = writer_->position();
  write_rules();  // a reader stops at this item
  writer_->flush(time_);
  return {writer_->files_since(view_.now.mono - period * kMicrosPerMilli), time_ - period, end};
}

void AppendLog::inherit(const Inherited& slot, const LogWriter::InheritedFiles& files) {
  if (ancestors_.insert(slot.from.writer).second) writer_->inherited_files().insert(files.begin(), files.end());
  if (pass_) pass_->has_inherited = true;
  state_memory();
  copier_->inherit(slot.slot, slot.from, slot.bytes, slot.marks);
  if (slot.outdated_since != 0) copier_->outdate(slot.slot, slot.outdated_since);
}

void AppendLog::forget_ancestors() {
  ancestors_.clear();
  writer_->inherited_files().clear();
}

// The coordinators have to know of the log, or they would take its slots for lost.
bool AppendLog::has_all(std::span<const Slot> slots) const {
  if (!is_writing() || !is_noted() || noted_.state == LogState::off || !is_wanted()) return false;
  return std::ranges::all_of(
      slots, [&](Slot slot) { return copier_->first_end(slot) != nullptr && !copier_->is_outdated(slot); });
}

void AppendLog::write_seal(uint64_t id) {
  holds_seal_ = true;
  writer_->check_files(SIZE_MAX);
  append_item(writer_->items(), LogItemType::sealed, 0, id);
  saved_to_ = writer_->position();
  sync();
}

void AppendLog::close() {
  if (std::exchange(is_closed_, true) || !is_writing()) return;
  writer_->check_files(SIZE_MAX);
  append_item(writer_->items(), LogItemType::closed, 0);
  saved_to_ = writer_->position();
  sync();
  stop_writing();
  waits_until_ = view_.now.mono + kSyncPatience;
}

bool AppendLog::is_closing() const { return is_closed_ && is_saving() && view_.now.mono < waits_until_; }

// ---- the state

void AppendLog::advance() {
  if (view_.serving()) time_ = view_.key_time();
  if (!has_begun_) begin();
  if (writer_) {
    writer_->collect(view_.now.mono);
    report_.synced = writer_->synced();
    budget_.note_log(
        {writer_->bytes_in_files(), copier_ ? copier_->base_bytes() : 0, recorded_bytes_, writer_->bytes_in_removal()});
  }
  if (has_begun_ && !is_closed_) check_state();
  report_.is_only_slow = report_.state == LogState::behind && is_writing() && should_be_complete();
  if (is_writing()) {
    check_pass();
    write_out();
  }
  update_brakes();
}

// Until the coordinators know better, the log is taken to count, so it must not fall further behind.
void AppendLog::update_brakes() {
  const bool is_short = is_writing() && writer_->unsynced_bytes() > waiting_max() / kBrakeParts;
  const bool falls_behind = noted_.state == LogState::counts && report_.state == LogState::behind;
  brakes_ = falls_behind || (is_short && log_counts(noted_.state));
  store_.memory.set_waits_for_disk(brakes_);
  store_.prepared.set_waits_for_disk(brakes_);
}

// No chain has this node yet, so a new log has all that it needs.
void AppendLog::begin() {
  if (view_.lease.length() == 0) return;
  has_begun_ = true;
  if (disk_ != nullptr) store_.chains().membership().repeat_statements();
  if (!is_wanted() || disk_ == nullptr) return;
  if (view_.settings.text(Setting::appendfsync) == "always" && !should_be_complete())
    log_.warning("appendfsync always takes effect only after chainring upgrade finish");
  change_to(should_be_complete() ? LogState::complete : LogState::counts);
  open();
  hold_records(awaits_syncs());
}

void AppendLog::check_state() {
  if (is_writing() && !writer_->status().ok()) give_up(std::string(writer_->status().message()));
  if (is_writing() && writer_->unsynced_bytes() > waiting_max() + longest_record_bytes_)
    give_up(concat("more than ", waiting_max() >> 20, " MiB have waited for the disk"));
  if (!is_wanted()) {
    change_to(LogState::off);
    if (!is_noted() || !writer_) return;
    if (is_writing()) stop_writing();
    forget_ancestors();
    return writer_->remove_files(0, UINT64_MAX);
  }
  if (disk_ == nullptr) return change_to(LogState::behind, "dir is not writable");
  if (report_.state == LogState::off) change_to(LogState::starting);
  // A reader takes a gap for the end of all slots, so there must be none while the log may count.
  const bool may_open = is_noted() && view_.now.mono >= waits_until_ && (!writer_ || writer_->is_idle());
  if (!is_writing() && may_open && !holds_seal_) open();
  if (is_late()) {
    late_at_ = view_.now.mono;
    completes_at_ = 0;
    if (report_.state != LogState::behind)
      change_to(LogState::behind, concat("a sync has taken more than ", sync_patience() / kMicrosPerMilli, " ms"));
  } else if (is_writing() && (report_.state != LogState::counts || completes_at_ != 0 || should_be_complete())) {
    begin_to_count();
  }
}

// A log becomes complete without counting first, because that would end the wait of records that lack a disk.
void AppendLog::begin_to_count() {
  const LogState wanted = should_be_complete() ? LogState::complete : LogState::counts;
  if (wanted == LogState::counts && std::exchange(completes_at_, 0) != 0) checked_marks_ = 0;
  if (report_.state == wanted) return;
  if (!log_counts(report_.state) && completes_at_ == 0) {
    // A disk that stays slow must not cause one pause after the other.
    const bool may_be_slow = view_.now.mono < late_at_ + kRetryAfter && sync_patience() < kSyncPatience;
    if (may_be_slow || writer_->synced_marks() != marks_) return;
    if (std::exchange(checked_marks_, marks_) == marks_ || !has_settled_slots()) return;
  }
  if (wanted == LogState::complete && completes_at_ == 0) {
    completes_at_ = writer_->position();
    hold_records(true);
    sync();
  }
  if (writer_->synced() >= completes_at_) change_to(wanted);
}

// Whether the log has all slots of this node's chains, at every cut that a start may choose.
bool AppendLog::has_settled_slots() const {
  for (const protocol::TableRange& range : view_.table.message().ranges) {
    if (!ring::names(range, view_.self)) continue;
    for (uint32_t slot = range.first; slot <= range.last; ++slot) {
      const LogCopier::End* const end = copier_->first_end(static_cast<Slot>(slot));
      if (end == nullptr || !is_settled(end->marks)) return false;
    }
  }
  return true;
}

void AppendLog::change_to(LogState state, std::string trouble) {
  const LogState before = std::exchange(report_.state, state);
  if (state == LogState::behind && (before != state || trouble != report_.trouble))
    log_.warning(concat("the append-only log is behind, so it does not count after a crash: ", trouble));
  report_.trouble = std::move(trouble);
  completes_at_ = 0;
  if (before == state) return;
  ++report_.change;
  if (state == LogState::complete) complete_in_change_ = report_.change;
  report_.has_outdated = log_counts(before) && state == LogState::behind && serves_slots_;
  report_due_ = true;
  if (state == LogState::behind) ++counted_.times_behind;
  if (state == LogState::off) log_.info("the append-only log is switched off, and its files are removed");
  if (state == LogState::starting) log_.info("the append-only log is switched on; it counts when it has all slots");
  if (log_counts(state) && !log_counts(before) && before != LogState::off)
    log_.info("the append-only log is complete, and counts");
  if (state == LogState::complete) log_.info("appendfsync is always, so writes wait for the disk of this node");
}

// ---- writing

uint64_t AppendLog::waiting_max() const {
  if (!view_.settings.memory_budget().is_strict) return waiting_bytes_max_;
  const auto budget = static_cast<uint64_t>(view_.settings.memory_budget().in_flight);
  return std::min(waiting_bytes_max_, std::max(budget, kWaitingBytesMin));
}

void AppendLog::open() {
  if (!writer_)
    writer_.emplace(*disk_, LogFileName{view_.identity.id, view_.identity.cluster_id, view_.identity.incarnation});
  writer_->set_reserve(budget_.reserve());
  writer_->set_awaited(holds_records() || awaits_syncs());
  forget_ancestors();
  writer_->open(store_.memory.plain_bytes(), view_.now.mono);
  set_writing(true);
  copier_.emplace(store_.chains(), *writer_);
  pass_ = Pass{writer_->file_number(), true, std::nullopt};
  owed_bytes_ = 0;
  write_file_start();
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
// make room only when other logs count for all slots, or when they are themselves what has filled the disks.
void AppendLog::give_up(std::string why) {
  const bool was_retry = pass_ && pass_->follows_gap && !log_counts(noted_.state) && !holds_seal_;
  const uint64_t first_file = was_retry ? pass_->first_file : 0;
  const bool may_have_slots = writer_->synced() != 0 && copier_->has_ended_a_copy();
  stop_writing();
  const bool has_filled_disk = budget_.needs_room_of_old_logs() &&
                               writer_->bytes_in_files() > 2 * store_.memory.plain_bytes() + kIdleLogBytesMax;
  if (was_retry && (all_chains_have_logs(view_.table) || has_filled_disk)) {
    if (std::exchange(report_.has_outdated, false))
      log_.warning("this node removes its outdated append-only log, to make room for a new one");
    writer_->remove_files(0, UINT64_MAX);
  } else if (was_retry && (first_file > 1 || !may_have_slots)) {
    writer_->remove_files(first_file, UINT64_MAX);
  }
  waits_until_ = view_.now.mono + kRetryAfter;
  change_to(LogState::behind, std::move(why));
}

void AppendLog::sync() { writer_->sync(time_, marks_, view_.now.mono); }

void AppendLog::begin_file() {
  sync();
  writer_->begin_file(view_.now.mono);
  write_file_start();
}

void AppendLog::write_file_start() {
  append_item(writer_->items(), LogItemType::mark, 0, mark_);
  write_rules();
  stated_memory_ = kUnstatedMemoryBytes;
  state_memory();
}

// The limit is a little too high, so that it seldom has to be raised.
void AppendLog::state_memory() {
  const uint64_t bytes = store_.memory.level() + store_.memory.saved_bytes();
  if (bytes <= stated_memory_) return;
  stated_memory_ = bytes + bytes / 64;
  append_item(writer_->items(), LogItemType::memory, 0, stated_memory_);
}

void AppendLog::write_rules() {
  rules_ = view_.table.stored_rules();
  append_item(writer_->items(), LogItemType::rules, 0, rules_);
}

void AppendLog::write_out() {
  if (awaited_ != 0 && writer_->synced() >= awaited_) {
    awaited_ = 0;
    store_.chains().membership().repeat_statements();
  }
  if (writer_->unsynced_bytes() < waiting_max() / kBrakeParts) longest_record_bytes_ = 0;
  if (writer_->file_bytes() >= kLogFileBytes) begin_file();
  // This is the group commit: the next sync takes all that has come during the last one [sync-in-parallel].
  const bool holds_back = holds_records() && (store_.chains().holds().awaited() > writer_->synced() ||
                                              writer_->bytes_since_sync() >= unsynced_copies_max() / 2);
  const bool is_awaited = (awaited_ != 0 || holds_back) && writer_->syncing_since() == kNever;
  if (is_awaited || writer_->bytes_since_sync() >= waiting_max() / kSyncParts) sync();
  if (view_.now.mono >= flush_at_ || writer_->unflushed_bytes() >= kBatchBytes) writer_->flush(time_);
  flush_at_ = writer_->unflushed_bytes() == 0 ? kNever : std::min(flush_at_, view_.now.mono + kFlushWithin);
}

// ---- copies

uint64_t AppendLog::unsynced_copies_max() const {
  if (!holds_records() || !serves_slots_) return waiting_max() / kCopyParts;
  return std::min(waiting_max() / kCopyParts,
                  copier_->lacks_slots() ? kAwaitedFirstCopiesBytesMax : kAwaitedPassBytesMax);
}

bool AppendLog::has_room_for_copies() const { return writer_->unsynced_bytes() < unsynced_copies_max(); }

// What is owed for records is copied even when the disk is the limit, so that a pass ends under any load. That debt
// waits while the log brakes, because it would double a large record [log-brakes].
void AppendLog::copy_some() {
  const Micros now = view_.now.mono;
  const bool is_awaited = is_learning_ && copier_->lacks_slots();  // [logged-before-joining]
  pace_.set_mode(is_awaited ? CopyPace::Mode::urgent : CopyPace::Mode::steady);
  const bool goes_ahead = has_room_for_copies() && (!serves_slots_ || pace_.may_copy(now));
  const size_t in_service = is_awaited ? kCopiedBytesOfLearner : kCopiedBytesInService;
  const size_t own_bytes = serves_slots_ ? in_service : kCopiedBytesAtStart;
  const size_t due_bytes = brakes_ ? 0 : std::min<uint64_t>(owed_bytes_, kCopiedBytesAtStart);
  const size_t allowed = std::max(goes_ahead ? own_bytes : 0, due_bytes);
  const bool lacked_slots = copier_->lacks_slots();
  const size_t copied = allowed == 0 ? 0 : copier_->copy(allowed, marks_);
  // One step can copy much more than it may. Without this allowance, every new attempt would fail at that step.
  if (copied > allowed) longest_record_bytes_ = std::max(longest_record_bytes_, copied - allowed);
  owed_bytes_ -= std::min<uint64_t>(owed_bytes_, copied);
  const bool goes_on = goes_ahead && copied >= allowed;
  pace_.copied(now, goes_on && copier_->has_work());
  const bool rests = pace_.next(now) > now;
  copy_at_ = goes_on ? now : rests ? pace_.next(now) : now + BackgroundDisk::kPollInterval;
  // A learner has to wait for seconds anyway, so only a barrier is worth a sync of its own.
  if (lacked_slots && !copier_->lacks_slots() && is_joining_) await_sync();
}

void AppendLog::await_sync() { awaited_ = writer_->position(); }

void AppendLog::check_pass() {
  if (!copier_->has_work()) owed_bytes_ = 0;
  if (pass_ && !pass_->ended_under && !(pass_->follows_gap ? copier_->lacks_slots() : copier_->is_in_pass())) {
    pass_->ended_under = marks_;
  }
  if (keeps_files_ || holds_seal_) return;
  if (pass_) {
    if (!pass_->ended_under || !is_settled(*pass_->ended_under)) return;
    writer_->remove_files(0, pass_->first_file - 1);
    if (!pass_->has_inherited) forget_ancestors();
    return pass_.reset();
  }
  const auto least = static_cast<uint64_t>(view_.settings.number(Setting::auto_aof_rewrite_min_size));
  // A start has to repeat the combinations, so their time counts like the bytes that take as long to load.
  constexpr uint64_t kNanosPerLoadedByte = 16;
  const uint64_t combined = std::max(store_.combined_nanos(), combined_before_pass_) - combined_before_pass_;
  const bool has_doubled =
      writer_->bytes_in_files() + combined / kNanosPerLoadedByte >= std::max(least, 2 * copier_->base_bytes());
  // A node that has left the ring must not keep its former values for ever.
  const bool is_void = copier_->base_bytes() == 0 && !copier_->has_work() &&
                       writer_->bytes_in_files() > kIdleLogBytesMax && all_chains_have_logs(view_.table);
  // Inherited slots are rewritten when no chain waits for this node any more [log-inherits].
  const bool outgrows_ancestors = !ancestors_.empty() && !budget_.is_tight() && !is_joining_ && !is_learning_ &&
                                  (serves_slots_ || copier_->base_bytes() == 0);
  if ((!has_doubled && !is_void && !outgrows_ancestors && !budget_.calls_for_pass()) || !copier_->may_begin_pass())
    return;
  begin_file();
  copier_->begin_pass();
  pass_ = Pass{writer_->file_number(), false, std::nullopt};
  combined_before_pass_ = store_.combined_nanos();
  ++counted_.passes;
}

Micros AppendLog::next_tick() const {
  if (!writer_) return kNever;
  const Micros now = view_.now.mono;
  const bool polls = is_closing() || brakes_ || awaited_ != 0 || writer_->is_removing();
  Micros next = std::min(flush_at_, polls ? now + BackgroundDisk::kPollInterval : kNever);
  if (is_writing() && copier_->has_work()) next = std::min(next, std::max(now, copy_at_));
  if (const uint64_t awaited = holds_records() ? store_.chains().holds().awaited() : 0; awaited != 0) {
    if (awaited <= writer_->synced() || !awaits_syncs()) return now;
    const Micros since = writer_->syncing_since();
    if (since != kNever && since + sync_patience() > now) next = std::min(next, since + sync_patience());
  }
  return needs_marks() ? std::min(next, view_.cut.rises_at()) : next;
}

// A disk that hangs has to show before its sync ends.
Micros AppendLog::sync_time() const {
  if (noted_.state != LogState::complete) return report_.state == LogState::counts ? figures().last_sync_took : 0;
  return std::max(writer_->usual_sync_takes(), is_late() ? view_.now.mono - writer_->syncing_since() : 0);
}

AppendLog::Figures AppendLog::figures() const {
  Figures figures = counted_;
  if (!writer_) return figures;
  figures.bytes = writer_->bytes_in_files();
  figures.written_bytes = writer_->position();
  figures.last_sync_took = writer_->last_sync_took();
  if (!is_writing()) return figures;
  figures.unsynced_bytes = writer_->unsynced_bytes();
  figures.base_bytes = copier_->base_bytes();
  figures.is_in_pass = copier_->has_work();
  return figures;
}

}  // namespace chainring::node
