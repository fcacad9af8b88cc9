#include "coordinator/state/ring_state.h"

#include <set>

#include "base/text.h"
#include "coordinator/state/refusal.h"
#include "protocol/placement_rules.h"
#include "protocol/wire/runs.h"
#include "ring/table.h"

namespace chainring::coordinator {

using protocol::MemberState;

const protocol::TableRange& RingState::range_of(Slot slot) const {
  const auto at = std::lower_bound(ranges_.begin(), ranges_.end(), slot,
                                   [](const protocol::TableRange& range, Slot wanted) { return range.last < wanted; });
  ASSERT(at != ranges_.end(), "ranges cover all slots");
  return *at;
}

bool RingState::in_any_chain(MemberId id) const {
  return std::any_of(ranges_.begin(), ranges_.end(), [&](const auto& range) { return ring::names(range, id); });
}

bool RingState::lost(const protocol::TableRange& range) const {
  if (stop_.has_unsealed_log(range)) return false;
  return !stopped_ && stop_.seal_of(range) == nullptr && members_.all_gone(basis(range));
}

bool RingState::has_lost_slots() const {
  return std::ranges::any_of(ranges(), [this](const protocol::TableRange& range) { return lost(range); });
}

bool RingState::needs_crash_seal(const protocol::TableRange& range) const {
  return !stopped_ && stop_.has_unsealed_log(range) && members_.all_gone(range.chain);
}

MemberId RingState::last_restarted() const {
  const auto may_return = [&](MemberId id) { return id <= losses_.last_before_outage && !members_.all_gone({id}); };
  const auto waits = [&](const protocol::TableRange& range) { return std::ranges::any_of(basis(range), may_return); };
  return std::ranges::any_of(ranges_, waits) ? kNoMember : losses_.last_before_outage;
}

void RingState::follow_outage() {
  MemberId newest = kNoMember;
  bool is_down = true;
  for (const protocol::TableRange& range : ranges_) {
    for (const MemberId id : basis(range)) {
      newest = std::max(newest, id);
      const Member* const holder = member(id);
      if (holder == nullptr || !holder->is_there()) continue;
      is_down = false;
      if (id <= losses_.last_before_outage) losses_.last_before_outage = kNoMember;
      if (losses_.last_before_outage == kNoMember) return;
    }
  }
  if (is_down) losses_.last_before_outage = newest;
}

uint32_t RingState::slots_left() const {
  uint32_t left = 0;
  for_each_part(ranges_, target_,
                [&](Slot first, Slot last, const protocol::TableRange& range, const IntendedRun& run) {
                  if (range.chain != run.chain) left += last - first + 1u;
                });
  return left;
}

void RingState::refresh_states() {
  SlotsByMember held;
  for (const protocol::TableRange& range : ranges_) {
    for (const MemberId id : range.chain) held[id] += slot_count(range);
  }
  members_.refresh_states(held);
  follow_outage();
  place_sizes_.measure(members_, held, target_, target_revision_ == placement_revision_);
}

void RingState::apply(const FoundEntry& entry) {
  if (founded() || entry.cluster_id == 0) return;
  cluster_id_ = entry.cluster_id;
  generation_ = entry.generation;
  hash_seed_ = entry.hash_seed;
  copies_ = entry.copies;
  lock_prefixes_ = entry.lock_prefixes;
  settings_ = entry.settings;
  coordinators_ = entry.coordinators;
  ++version_;
}

void RingState::apply(const FoundWithRulesEntry& entry) {
  if (founded()) return;
  apply(entry.found);
  if (founded()) rules_ = entry.rules;
}

// Every slot passes a barrier from its chain to the same chain. Afterwards no message of the last generation is
// applied, wherever it comes from, and no acknowledged write is lost. A member that does not return is left out after
// one lease, as usual.
void RingState::apply(const RecoverEntry& entry) {
  if (founded() || entry.found.cluster_id == 0 || entry.table.ranges.empty()) return;
  apply(entry.found);
  rules_ = entry.table.rules;
  // Above all versions and epochs of the last generation, including those that no stated node has seen.
  version_ = epochs_ = generation_ << kGenerationShift;
  recover_key_move(entry.table);
  members_.recover(entry.table);
  reshard_.holdouts().begin_with_outsiders(members_);  // the table does not tell who was removed [removal-stands]
  next_member_ = std::max(next_member_, members_.last_id() + 1);
  ranges_ = entry.table.ranges;
  stop_.seals = entry.table.seals;
  std::vector<IntendedRun> runs, sealed;
  for (protocol::TableRange& range : ranges_) {
    const protocol::Seal* const seal = stop_.seal_of(range);
    const bool is_starting = seal != nullptr && range.next_epoch != seal->held && !range.next_chain.empty();
    append_run(seal == nullptr || is_starting ? runs : sealed, range.first, range.last,
               is_starting ? range.next_chain : basis(range));
    range.goal.clear();
  }
  // Sealed slots keep the epoch that their files name, and start as after any stop [map-on-disk]. The map does not say
  // whether a barrier has made their copies equal.
  if (!sealed.empty()) intend(sealed, false, false);
  for (protocol::Seal& seal : stop_.seals) {
    seal.held = epochs_;
    stop_.final_saves.add_crash_seal(seal.epoch);
    stop_.time = std::max(stop_.time, seal.time);
  }
  if (!runs.empty()) intend(runs, false, false);
  note_loss(0);
  note_start(true);       // the logged table does not tell of earlier ones
  ++placement_revision_;  // the target is computed anew
}

void RingState::apply(const SettingsEntry& entry) {
  if (entry == settings_) return;
  settings_ = entry;
  ++version_;
}

void RingState::apply(const RegisterEntry& entry) {
  if (members_.find(entry.incarnation) != nullptr || members_.full()) return;
  Member member;
  member.listed.id = next_member_++;
  member.listed.name = entry.name;
  member.listed.incarnation = entry.incarnation;
  member.listed.host = entry.host;
  member.listed.port = entry.port;
  member.listed.failure_host = entry.failure_host;
  member.listed.failure_zone = entry.failure_zone;
  member.listed.weight = entry.weight;
  placement_revision_ += members_.add(std::move(member));
  ++version_;
}

void RingState::apply(const MemberStatesEntry& entry) {
  bool changed = false;
  for (const MemberStateChange& change : entry.changes) {
    Member* member = members_.by_id(change.member);
    // A member never returns from being gone, because its place may belong to another incarnation [new-incarnation].
    if (member == nullptr || member->gone()) continue;
    if (change.state == MemberState::leaving) {
      if (std::exchange(member->draining, true)) continue;
    } else {
      const bool absent = change.state == MemberState::absent;
      if (absent && member->absent_since) continue;
      member->absent_since = absent ? std::optional(entry.time) : std::nullopt;
      if (member->listed.state == change.state) continue;
      member->listed.state = change.state;
      const bool was_dropped = std::exchange(member->dropped_from_target, false);
      if (member->placed && (was_dropped || member->gone())) ++placement_revision_;
    }
    changed = true;
  }
  for (const MemberId id : entry.dropped_from_target) {
    Member* member = members_.by_id(id);
    if (member == nullptr || member->listed.state != MemberState::absent) continue;
    if (std::exchange(member->dropped_from_target, true)) continue;
    ++placement_revision_;
    changed = true;
  }
  if (!changed) return;
  placement_revision_ += members_.evacuate_leaving(ranges_);
  refresh_states();
  members_.forget_gone(ranges_);
  ++version_;
}

void RingState::apply(const IntentionEntry& entry) {
  if (entry.planned_on != ranges_version_ || !members_.well_formed(entry.runs, false)) return;
  if (ranges_.empty()) {
    if (!entry.from_empty) return;
    ranges_.push_back({0, kSlotCount - 1, 0, {}, 0, {}, {}});
  }
  if (entry.from_empty && stopped_) restart_after_stop();
  intend(entry.runs, entry.from_empty, entry.planned);
  if (entry.lost_at == 0 || last_loss_.version != version_) return;
  losses_.emptied_at = entry.lost_at;
  losses_.emptied_slots = last_loss_.slots;
}

void RingState::intend(const std::vector<IntendedRun>& runs, bool from_empty, bool planned) {
  ++epochs_;
  ranges_version_ = ++version_;
  std::set<MemberId> named, begin;
  uint32_t lost = 0;
  change_runs(ranges_, runs, [&](protocol::TableRange& part, const IntendedRun& run) {
    named.insert(part.chain.begin(), part.chain.end());
    named.insert(part.next_chain.begin(), part.next_chain.end());
    named.insert(run.chain.begin(), run.chain.end());
    if (from_empty) {
      begin.insert(run.chain.begin(), run.chain.end());
      if (!part.chain.empty()) lost += slot_count(part);
      part.chain.clear();
      part.goal.clear();
    }
    if (planned) part.goal = run.chain;
    part.next_epoch = epochs_;
    part.next_chain = run.chain;
  });
  for (const MemberId id : named) {
    if (Member* member = members_.by_id(id)) member->must_apply = version_;
  }
  for (const MemberId id : begin) give_place(id);
  if (lost > 0) note_loss(lost);
  if (lost > 0) note_setback(runs);
  stop_.forget_void_seals(ranges_);
  refresh_states();
  members_.forget_gone(ranges_);
}

void RingState::note_loss(uint32_t slots) {
  const MemberId last_member = next_member_ - 1;
  if (last_loss_.last_member == last_member) slots += last_loss_.slots;
  last_loss_ = {version_, std::min<uint32_t>(slots, kSlotCount), last_member};
}

void RingState::note_start(bool goes_back) {
  if (!records_starts_) return;
  last_start_.version = version_;
  if (goes_back) last_start_.setback = version_;
}

// A member that begins slots gets a place. When its name has registered again meanwhile, the later incarnation gets it,
// because each name has one place.
void RingState::give_place(MemberId beginner) {
  Member* const member = members_.newest(members_.by_id(beginner)->listed.name);
  if (member == nullptr || std::exchange(member->placed, true)) return;
  ++placement_revision_;
  reshard_.holdouts().release(member->listed.name);
}

// The first table after an orderly stop: members from before the stop are gone [orderly-stop].
void RingState::restart_after_stop() {
  for (Member& member : members_) {
    if (member.listed.id > stopped_before_) continue;
    member.listed.state = MemberState::gone;
    if (std::exchange(member.placed, false)) ++placement_revision_;
  }
  stopped_ = false;
}

void RingState::apply(const ActivationEntry& entry) {
  if (entry.epoch == 0) return;
  const uint32_t left_before = slots_left();
  bool taken_up = false, resumes = false, starts = false, goes_back = false;
  Ranges changed;
  changed.reserve(ranges_.size());
  for (protocol::TableRange& range : ranges_) {
    if (range.next_epoch == entry.epoch) {
      resumes = resumes || stop_.seal_of(range) != nullptr;
      if (stop_.starts_from_disk(range)) {
        starts = true;
        goes_back = goes_back || stop_.append_logs.start().loses_writes_of(range.epoch);
      }
      range.epoch = range.next_epoch;
      range.chain = std::move(range.next_chain);
      range.next_epoch = 0;
      range.next_chain.clear();
      if (range.goal == range.chain) range.goal.clear();
      taken_up = true;
    }
    append_folded(changed, std::move(range));
  }
  ranges_ = std::move(changed);
  if (!taken_up) return;
  if (counts_setbacks_) reshard_.count_done(left_before, slots_left());
  if (resumes) ++placement_revision_;  // the target names the members of before the stop
  if (resumes) note_setback({});
  stop_.forget_void_seals(ranges_);
  ranges_version_ = ++version_;
  if (starts) note_start(goes_back);
  placement_revision_ += members_.evacuate_leaving(ranges_);
  refresh_states();
  members_.forget_gone(ranges_);
  end_change_when_done();
}

void RingState::apply(const ShutdownEntry&) {
  if (stopped_ || ranges_.empty()) return;
  stopped_ = true;
  stopped_before_ = next_member_ - 1;
  for (Member& member : members_) {
    member.missed_stop = !member.is_there();
  }
  ranges_version_ = ++version_;
}

void RingState::apply(const StopEntry& entry) {
  if (ranges_.empty() || (stopped_ && !stop_.saves)) return;
  if (!stopped_) stop_.after = epochs_;
  for (const protocol::TableRange& range : ranges_) {  // an open barrier may become the last one
    if (range.next_epoch != 0 && stop_.seal_of(range) == nullptr)
      stop_.after = std::min(stop_.after, range.next_epoch - 1);
  }
  stop_.saves = true;
  stop_.by_command = stop_.by_command || entry.by_command;
  apply(ShutdownEntry{});
}

void RingState::apply(const SealEntry& entry) {
  std::vector<IntendedRun> runs;
  for (protocol::TableRange& range : ranges_) {
    if (range.next_epoch != entry.epoch || entry.epoch == 0) continue;
    append_run(runs, range.first, range.last, range.next_chain);
    range.goal.clear();
  }
  if (runs.empty()) return;
  apply(ActivationEntry{entry.epoch});
  intend(runs, false, false);
  stop_.seals.push_back({entry.epoch, epochs_, cluster_id_ >> 32 << 32 | entry.random, entry.time});
  stop_.time = entry.time;
}

void RingState::apply(const SavedEntry& entry) {
  for (const protocol::Saved& saved : entry.saved) {
    const auto seal = std::ranges::find(stop_.seals, saved.epoch, &protocol::Seal::epoch);
    if (seal != stop_.seals.end() && seal->outcome_of(saved.member) == nullptr) seal->saved.push_back(saved);
  }
  ++version_;
}

void RingState::apply(const LogsFoundEntry& entry) {
  for (const LogNote& note : entry.logs) {
    if (in_any_chain(note.member)) stop_.final_saves.add(note);
  }
}

void RingState::apply(const CrashSealEntry& entry) {
  std::vector<IntendedRun> runs;
  for (const protocol::TableRange& range : ranges_) {
    if (needs_crash_seal(range)) append_run(runs, range.first, range.last, range.chain);
  }
  seal_after_crash(runs, entry.random, entry.time);
}

// The slots get an epoch of their own, since they may share their present one with slots that are still served.
void RingState::seal_after_crash(const std::vector<IntendedRun>& runs, uint32_t random, Millis time) {
  if (runs.empty()) return;
  intend(runs, false, false);
  const Epoch epoch = epochs_;
  apply(SealEntry{epoch, random, time});
  stop_.final_saves.add_crash_seal(epoch);
}

void RingState::apply(const LogStateEntry& entry) {
  if (stop_.append_logs.apply(entry, members_, ranges_)) ++version_;
}

void RingState::apply(const LogStartEntry& entry) {
  if (entry.planned_on != ranges_version_) return;
  protocol::LogStart start = entry.start;
  start.id = ++version_;
  losses_.went_back_at = entry.time;
  stop_.append_logs.set_start(std::move(start));
}

Status RingState::check(const ServeOlderEntry& entry) const {
  const auto will_be_gone = [&](MemberId id) {
    return member(id) != nullptr && (member(id)->gone() || ring::contains(entry.gone, id));
  };
  if (stopped_ || !std::ranges::all_of(entry.members, will_be_gone) || !std::ranges::all_of(entry.gone, will_be_gone))
    return refused("the cluster has changed meanwhile; nothing was done, look again with RING LOST");
  return {};
}

void RingState::apply(const ServeOlderEntry& entry) {
  if (!check(entry).ok()) return;
  declare_gone(entry.gone);
  for (const MemberId id : entry.members) stop_.append_logs.allow_older(id);
  refresh_states();
  ++version_;
}

void RingState::declare_gone(const std::vector<MemberId>& members) {
  for (const MemberId id : members) {
    stop_.append_logs.give_up(id);
    Member* const given_up = members_.by_id(id);
    if (given_up->gone()) continue;
    given_up->listed.state = protocol::MemberState::gone;
    if (given_up->placed) ++placement_revision_;
  }
}

void RingState::apply(const CoordinatorsEntry& entry) {
  if (entry.list.version != coordinators_.version + 1 || !well_formed(entry.list)) return;
  coordinators_ = entry.list;
  ++version_;
}

void RingState::apply(const StopLapsedEntry&) {
  if (!stopped_) return;
  stopped_ = stop_.saves = stop_.by_command = false;
  ranges_version_ = ++version_;
}

void RingState::apply(const ReshardEntry& entry) {
  if (!check(entry).ok()) return;
  if (reshard_.apply(entry, members_, copies_)) ++placement_revision_;
  refresh_states();
  ++version_;
}

void RingState::apply(const ScaleEntry& entry) {
  if (entry.planned_on != version_ || !reshard_.apply(entry, members_, copies_)) return;
  ++placement_revision_;
  refresh_states();
  ++version_;
}

void RingState::end_change_when_done() {
  if (target_revision_ != placement_revision_ || slots_left() != 0) return;
  reshard_.finish();
  slots_total_ = 0;
}

void RingState::apply(const TargetEntry& entry) {
  if (entry.placement_revision != placement_revision_ || !members_.well_formed(entry.runs, false)) return;
  target_ = entry.runs;
  home_permille_ = entry.home_permille;
  target_revision_ = entry.placement_revision;
  slots_total_ = slots_left();
  refresh_states();
  end_change_when_done();
}

void RingState::apply(const GoalsEntry& entry) {
  if (entry.planned_on != ranges_version_ || !members_.well_formed(entry.runs, true)) return;
  change_runs(ranges_, entry.runs, [](protocol::TableRange& part, const IntendedRun& run) {
    if (part.next_epoch == 0 && !part.chain.empty()) part.goal = run.chain;
  });
  ranges_version_ = ++version_;
  members_.forget_gone(ranges_);
}

Status RingState::check(const ServeEmptyEntry& entry) const {
  const bool only_declares = entry.runs.empty() && !entry.gone.empty();
  if (stopped_ || !(only_declares || members_.well_formed(entry.runs, false)))
    return refused("there are no such slots to serve");
  RingState after = *this;
  for (const MemberId id : entry.gone) {
    Member* const given_up = after.members_.by_id(id);
    if (given_up == nullptr) return refused("who was declared gone is not listed any more; look again with RING LOST");
    given_up->listed.state = protocol::MemberState::gone;
  }
  Status refusal;
  for_each_part(
      ranges_, entry.runs, [&](Slot first, Slot last, const protocol::TableRange& range, const IntendedRun& run) {
        const bool changed = std::max(range.epoch, range.next_epoch) > entry.planned_at;
        const bool begun_by_lost =
            std::all_of(run.chain.begin(), run.chain.end(), [&](MemberId id) { return after.member(id)->gone(); });
        if (!changed && !begun_by_lost && after.members_.all_gone(basis(range))) return;
        refusal = refused(concat("slots ", first, "-", last, " have changed meanwhile; nothing was done, ",
                                 "look again with RING LOST"));
      });
  return refusal;
}

void RingState::apply(const ServeEmptyEntry& entry) {
  if (!check(entry).ok()) return;
  declare_gone(entry.gone);
  if (!entry.runs.empty()) return intend(entry.runs, true, false);
  refresh_states();
  ++version_;
}

// A kept copy joins its first chain as a slot does that was loaded after a crash.
void RingState::apply(const ServeKeptEntry& entry) {
  if (!check(entry).ok() || entry.runs.empty()) return;
  declare_gone(entry.gone);
  std::vector<IntendedRun> unsealed;
  for_each_part(ranges_, entry.runs, [&](Slot first, Slot last, const protocol::TableRange& range, const IntendedRun&) {
    if (stop_.seal_of(range) == nullptr) append_run(unsealed, first, last, basis(range));
  });
  seal_after_crash(unsealed, entry.random, entry.time);
  intend(entry.runs, false, false);
  note_start(true);
}

protocol::TableMessage RingState::table() const {
  protocol::TableMessage message;
  message.cluster_id = cluster_id_;
  message.generation = generation_;
  message.version = version_;
  message.hash_seed = hash_seed_;
  message.copies = copies_;
  message.stopped = stopped_;
  message.saves = stop_.saves;
  message.seals = stop_.seals;
  message.last_loss = last_loss_.version;
  message.last_start = last_start_.version;
  message.last_setback = last_start_.setback;
  message.lock_prefixes = lock_prefixes_;
  message.coordinators = addresses_to_ask(coordinators_);
  message.rules = rules_;
  message.rules_change = rules_change_.since;
  message.next_rules = rules_change_.next;
  message.move = key_move_;
  message.ranges = ranges_;
  for (const Member& member : members_) {
    if (member.gone() && !is_named(ranges_, member.listed.id)) continue;
    message.members.push_back(member.listed);
    if (const AppendLogNote* const note = stop_.append_logs.of(member.listed.id)) message.logs.push_back(note->status);
  }
  if (!stop_.seals.empty()) message.log_start = stop_.append_logs.start();
  return message;
}

}  // namespace chainring::coordinator
