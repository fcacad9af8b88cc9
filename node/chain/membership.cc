#include "node/chain/membership.h"

#include <algorithm>
#include <limits>

#include "base/text.h"

namespace chainring::node {
namespace {

// The parts of `now` that differ from `before`; all of it when `before` is empty.
std::vector<protocol::TableRange> changed_parts(const std::vector<protocol::TableRange>& before,
                                                const std::vector<protocol::TableRange>& now) {
  std::vector<protocol::TableRange> changed;
  auto old = before.begin();
  for (const protocol::TableRange& range : now) {
    for (uint32_t first = range.first; first <= range.last;) {
      while (old != before.end() && old->last < first) ++old;
      protocol::TableRange part = range;
      part.first = static_cast<Slot>(first);
      if (old != before.end()) part.last = std::min(range.last, old->last);
      first = part.last + 1u;
      if (old == before.end() || !ring::same_chains(*old, range)) changed.push_back(std::move(part));
    }
  }
  return changed;
}

}  // namespace

Status Membership::apply_table(const ring::Table& table, MemberId self, uint64_t lease_number) {
  if (table.version() <= table_version_) return Status();
  lease_number_ = lease_number;
  if (self != self_) ranges_.clear();
  self_ = self;
  applier_.backlog().follow(ranges_, table, self);
  follow_keeping(table);
  std::vector<protocol::TableRange> changed = changed_parts(ranges_, table.message().ranges);
  for (const protocol::TableRange& part : changed) {
    if (!ring::contains(part.chain, self)) continue;
    for (uint32_t slot = part.first; slot <= part.last; ++slot) {
      if (Status kept = check_promise(slots_[slot], part); !kept.ok()) {
        return Status(ErrorCode::corrupt, concat("cluster map ", table.version(), " activates epoch ", part.epoch,
                                                 " of slot ", slot, ", ", kept.message()));
      }
    }
  }
  if (!changed.empty()) acknowledgements_.split_batches();
  learner_.follow(table, self);
  for (const protocol::TableRange& part : changed) {
    const bool is_sealed = protocol::seal_of(table.message().seals, part) != nullptr;
    for (uint32_t slot = part.first; slot <= part.last; ++slot)
      apply_to_slot(static_cast<Slot>(slot), part, self, is_sealed);
  }
  out_.sent().forget_settled(slots_);
  ranges_ = table.message().ranges;
  table_version_ = table.version();
  refresh_wanted_links();
  return Status();
}

// A member that leaves the ring is not going to return. Under other placement rules, a kept copy may have keys that
// belong to another slot.
void Membership::follow_keeping(const ring::Table& table) {
  const protocol::TableMember* const listed = table.member(self_);
  const bool was_leaving =
      std::exchange(is_leaving_, listed != nullptr && listed->state == protocol::MemberState::leaving);
  const protocol::TableMessage& map = table.message();
  const auto& oldest_rules = table.placement().is_moving() ? map.move.previous_rules : map.rules;
  const bool has_other_rules = std::exchange(rules_, oldest_rules) != rules_;
  const bool keeps = listed != nullptr && !was_leaving && !is_leaving_ && !has_other_rules;
  const uint32_t before = std::exchange(keeps_below_, keeps ? table.message().copies : 0);
  if (keeps_below_ < before && learner_.returns()) ranges_.clear();  // so that all slots are looked at
}

void Membership::stop_for_good() {
  for (SlotState& state : slots_) state.promised = std::numeric_limits<Epoch>::max();
}

// A member of a chain in force has promised its epoch and has a complete copy of the slot: the activation waited for
// both.
Status Membership::check_promise(const SlotState& state, const protocol::TableRange& range) {
  if (state.promised < range.epoch) return Status(ErrorCode::corrupt, "which this member never promised");
  if (range.epoch > state.epoch && state.learning && !state.learning->copied) {
    return Status(ErrorCode::corrupt, "which has not been copied to this member");
  }
  return Status();
}

void Membership::apply_to_slot(Slot slot, const protocol::TableRange& range, MemberId self, bool is_sealed) {
  SlotState& state = slots_[slot];
  const bool in_chain = ring::contains(range.chain, self);
  const bool in_next = range.next_epoch != 0 && ring::contains(range.next_chain, self);
  if (range.next_epoch > state.promised && (in_chain || in_next)) {
    state.promised = range.next_epoch;
    state.promise_lease = lease_number_;
    stopped_due_ = true;
  }
  // Another copy has started the chain, so this one has to catch up [own-disk-first].
  if (!in_chain && state.is_loaded() && state.learning->epoch != range.epoch && state.has_position() &&
      state.left_in == 0 && keeps_below_ != 0)
    learner_.keep(slot, kLeftByPredecessor);
  // The first chain after a seal may be shorter than the sealed one.
  const bool may_return = protocol::lacks_copies(range, keeps_below_) || (is_sealed && keeps_below_ != 0);
  if (in_chain) {
    if (range.epoch > state.epoch) activate(slot, range, self);
  } else if (!range.chain.empty() && state.is_loaded() && state.learning->epoch == range.epoch) {
    // What was loaded waits for its first chain.
  } else if (is_sealed && in_next && state.kept && state.left_in != kLeftByPredecessor) {
    learner_.take_kept(slot, range.epoch);
  } else if (!range.chain.empty() && (in_next || ring::contains(range.goal, self))) {
    if (state.member) leave(slot, range.epoch, keeps_below_ != 0);
    learner_.learn(slot, range.chain.back(), range.epoch);
  } else if ((state.left_in != 0 && may_return && !range.chain.empty()) || learner_.on_disk()[slot]) {
    learner_.pause(slot);
  } else if (state.member || state.applied != 0 || state.learning || state.left_in != 0) {
    leave(slot, range.epoch, state.member && protocol::lacks_copies(range, keeps_below_));
  }
  set_learners(slot, range);
  state.promised = std::max(state.promised, range.epoch);
  if (!state.member) state.enter(range.epoch);
  acknowledgements_.forget_before(slot, state.epoch);
}

void Membership::activate(Slot slot, const protocol::TableRange& range, MemberId self) {
  SlotState& state = slots_[slot];
  const bool was_head = state.member && state.predecessor == kNoMember;
  const auto place = std::find(range.chain.begin(), range.chain.end(), self);
  learner_.stop(slot);
  state.enter(range.epoch);
  state.member = true;
  state.head = range.chain.front();
  state.position = static_cast<uint8_t>(place - range.chain.begin());
  state.predecessor = place == range.chain.begin() ? kNoMember : *(place - 1);
  state.successor = place + 1 == range.chain.end() ? kNoMember : *(place + 1);
  if (!was_head) state.heads_since = range.epoch;
  state.gap_requested = false;
  state.ack_wanted = 0;
  applier_.holds().forget_predecessor(slot);
  // All members of the new chain were brought to the same number before the activation was committed.
  if (was_head) answer_pending(slot, true);
  applier_.forget_pending(state);
  if (std::exchange(state.committed, state.applied) != state.applied) observer_.committed(slot, state.committed);
  if (acknowledgements_.reports_pressure(slot)) {
    acknowledgements_.add_at_once(slot);  // the new epoch's predecessor has not been told
  }
  if (std::exchange(state.dropped_early_record, false) && state.active() && state.predecessor != kNoMember) {
    out_.request_gap(slot, state);  // the head activated the epoch before this member did
  }
}

// The tail of the old chain may have answered some of these writes, or none [head-owes].
void Membership::answer_pending(Slot slot, bool committed) {
  for (const auto* record = slots_[slot].pending.first(); record != nullptr; record = record->next) {
    if (record->head.request != 0) applier_.answer_as_head(*record, committed);
  }
}

// The new chain has everything that this member executed when this member stated its number under an unbroken lease.
// The change had to wait for that statement, and brought the new chain to this number.
void Membership::leave(Slot slot, Epoch in_force, bool keeps) {
  SlotState& state = slots_[slot];
  const bool outlived =
      state.member && state.promised == in_force && lease_number_ != 0 && state.promise_lease == lease_number_;
  const Epoch left_in = state.epoch;
  const bool was_head = state.member && state.predecessor == kNoMember;
  state.enter(in_force);  // replies that are sent from now on name the epoch in force
  if (was_head) answer_pending(slot, outlived);
  applier_.forget_pending(state);
  learner_.stop(slot);
  const SlotState before = std::exchange(state, {});
  state.ack_place = before.ack_place;
  state.promised = before.promised;  // a promise is never taken back
  state.epoch = in_force;
  if (!keeps) {
    senders_.clear(slot);
    return applier_.drop(slot, outlived);
  }
  state.began = before.last_position();
  state.applied = state.committed = before.applied;
  state.last_time = before.last_time;
  learner_.keep(slot, left_in);
  observer_.left(slot, outlived);
}

// An epoch that is promised and not in force is one that the newest table intends.
std::vector<protocol::Stopped> Membership::stopped() const {
  std::vector<protocol::Stopped> statements;
  for (const protocol::TableRange& range : ranges_) {
    if (range.next_epoch == 0) continue;
    for (uint32_t slot = range.first; slot <= range.last; ++slot) add_statement(static_cast<Slot>(slot), statements);
  }
  return statements;
}

void Membership::add_statement(Slot slot, std::vector<protocol::Stopped>& statements) const {
  const SlotState& state = slots_[slot];
  if (state.promised == state.epoch) return;
  if (state.learning && !state.learning->copied) return;  // no number describes an incomplete copy
  const bool is_copy = state.learning && state.learning->source != kNoMember;
  const ChainLog* const log = applier_.log();
  if (log != nullptr && !state.member && !log->may_join(slot, is_copy)) return;  // [logged-before-joining]
  // The activation commits all that is applied [stated-is-synced].
  if (applier_.holds().any_here(slot)) return;
  if (log != nullptr && state.applied > state.committed && log->lacks_disk(slot)) return;  // [last-disk-stays]
  auto at = std::find_if(statements.begin(), statements.end(),
                         [&](const protocol::Stopped& s) { return s.epoch == state.promised; });
  if (at == statements.end()) {
    at = statements.insert(statements.end(), protocol::Stopped{});
    at->epoch = state.promised;
  }
  if (at->runs.empty() || at->runs.back().first + at->runs.back().applied.size() != slot) {
    at->runs.push_back({slot, {}});
  }
  at->runs.back().applied.push_back(state.applied);
}

void Membership::on_level(const protocol::Level& level) {
  if (levelling_.on_level(level, out_)) refresh_wanted_links();
}

void Membership::set_learners(Slot slot, const protocol::TableRange& range) {
  const SlotState& state = slots_[slot];
  std::vector<MemberId> learners;
  if (state.member && state.successor == kNoMember) {
    for (const MemberId member : range.goal) {
      if (!ring::contains(range.chain, member)) learners.push_back(member);
    }
  }
  if (!learners.empty() || copies_.copies(slot)) copies_.set_learners(slot, range.epoch, learners);
}

bool Membership::waits_for(MemberId member) const {
  const std::vector<MemberId> learners = copies_.learners();
  return std::binary_search(learners.begin(), learners.end(), member) || levelling_.sends_to(member) ||
         (applier_.pending_bytes() != 0 && std::any_of(slots_.begin(), slots_.end(), [member](const SlotState& state) {
            return state.active() && state.successor == member && !state.pending.empty();
          }));
}

void Membership::refresh_wanted_links() {
  wanted_links_.clear();
  for (const protocol::TableRange& range : ranges_) {
    const auto place = std::find(range.chain.begin(), range.chain.end(), self_);
    if (place != range.chain.end() && place + 1 != range.chain.end()) wanted_links_.push_back(*(place + 1));
  }
  levelling_.follow(ranges_);
  levelling_.for_each_target([this](MemberId member) { wanted_links_.push_back(member); });
  for (const MemberId learner : copies_.learners()) wanted_links_.push_back(learner);
  std::sort(wanted_links_.begin(), wanted_links_.end());
  wanted_links_.erase(std::unique(wanted_links_.begin(), wanted_links_.end()), wanted_links_.end());
}

}  // namespace chainring::node
