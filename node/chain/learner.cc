#include "node/chain/learner.h"

#include <algorithm>

#include "protocol/wire/runs.h"

namespace chainring::node {

void Learner::follow(const ring::Table& table, MemberId self) {
  table_version_ = table.version();
  learned_due_ = learned_due_ || learns();  // learned() names the table
  ranges_.clear();
  rescues_ = false;
  const auto leaves = [&](MemberId id) {
    const protocol::TableMember* const member = table.member(id);
    return id != self && member != nullptr && member->state == protocol::MemberState::leaving;
  };
  for (const protocol::TableRange& range : table.message().ranges) {
    const bool learns = ring::contains(range.goal, self) || ring::contains(range.next_chain, self);
    if (learns) ranges_.push_back({range.first, range.last});
    if (!range.chain.empty() && std::all_of(range.chain.begin(), range.chain.end(), leaves)) rescues_ = true;
  }
}

void Learner::learn(Slot slot, MemberId source, Epoch epoch) {
  SlotState& state = slots_[slot];
  if (state.learning && state.learning->source == source && state.learning->epoch == epoch) return;
  reset(slot);
  if (!state.learning) ++learning_slots_;
  state.learning = std::make_unique<Learning>();
  state.learning->source = source;
  state.learning->epoch = epoch;
  state.learning->since = table_version_;
  state.predecessor = source;
  state.successor = kNoMember;
  asks_ = true;
}

void Learner::stop(SlotState& state) {
  if (!state.learning) return;
  state.learning.reset();
  --learning_slots_;
}

// Calls visit(slot, state) for the slots of which the newest table makes this member a learner.
template <class Visit>
void Learner::for_each_slot(Visit&& visit) const {
  for (const protocol::SlotRange& range : ranges_) {
    for (uint32_t slot = range.first; slot <= range.last; ++slot) visit(static_cast<Slot>(slot), slots_[slot]);
  }
}

// Asks for all slots, even those whose copy is complete: the source may have begun a new copy because of a table that
// this member has not seen yet.
void Learner::send(Outgoing& out) {
  if (!std::exchange(asks_, false)) return;
  std::vector<std::pair<MemberId, protocol::Learn>> asking;
  for_each_slot([&](Slot slot, const SlotState& state) {
    if (!state.follows()) return;
    const Learning& learning = *state.learning;
    auto at = std::find_if(asking.begin(), asking.end(), [&](const auto& one) { return one.first == learning.source; });
    if (at == asking.end()) at = asking.insert(at, {learning.source, {}});
    const TableVersion since = has_room() || learning.copied ? learning.since : 0;
    protocol::append_run(at->second.runs, protocol::LearnRun{slot, slot, learning.epoch, since});
  });
  for (const auto& [source, learn] : asking) {
    out.add(source, ChainMessage::Way::accepted, protocol::FrameType::learn, learn);
  }
}

// Deletes what is here of the slot: it is not a prefix of the copy that is about to come.
void Learner::reset(Slot slot) {
  SlotState& state = slots_[slot];
  const bool has_begun = state.learning && state.learning->stream != 0;
  if (!has_begun && state.applied == 0) return;
  applier_.forget_pending(state);
  senders_.clear(slot);
  state.applied = state.committed = state.whole_slot = 0;
  state.last_time = 0;
  state.gap_requested = false;
  applier_.drop(slot, false);
}

void Learner::set_room(Room room) {
  if (room == room_ || (room == Room::for_complete && room_ == Room::none)) return;
  room_ = room;
  ask();
  if (room == Room::enough) return;
  for_each_slot([this](Slot slot, const SlotState&) {
    SlotState& state = slots_[slot];
    if (!state.follows() || (state.learning->copied && room_ == Room::for_complete)) return;
    reset(slot);
    state.learning->stream = state.learning->next_part = 0;
    if (std::exchange(state.learning->copied, false)) learned_due_ = true;
  });
}

template <class Message>
SlotState* Learner::state_for(MemberId from, const Message& message) {
  if (message.slot >= kSlotCount || !applier_.broken().ok() || !has_room()) return nullptr;
  SlotState& state = slots_[message.slot];
  if (!state.follows() || from == kNoMember || from != state.learning->source) return nullptr;
  return message.epoch == state.learning->epoch ? &state : nullptr;
}

Status Learner::on_copy_part(MemberId from, std::string_view payload) {
  protocol::CopyPart part;
  std::string_view ops;
  if (!protocol::split_payload(payload, part, ops)) return Status(ErrorCode::corrupt, "malformed part of a copy");
  SlotState* const state = state_for(from, part);
  if (state == nullptr) return Status();
  Learning& learning = *state->learning;
  if (part.part == 0 && part.stream > learning.stream) {
    reset(part.slot);
    learning.stream = part.stream;
    learning.next_part = 0;
    if (std::exchange(learning.copied, false)) learned_due_ = true;
  }
  if (part.stream != learning.stream || part.part != learning.next_part) return Status();
  ++learning.next_part;
  learned_keys_ += part.keys;
  learned_bytes_ += ops.size();
  static_cast<void>(applier_.apply_copy(part.slot, ops));  // the owner asks whether this member is broken
  return Status();
}

Status Learner::on_copy_end(MemberId from, std::string_view payload) {
  const auto end = decode<protocol::CopyEnd>(payload);
  if (!end) return Status(ErrorCode::corrupt, "malformed end of a copy");
  SlotState* const state = state_for(from, *end);
  if (state == nullptr || end->stream != state->learning->stream || end->part != state->learning->next_part) {
    return Status();
  }
  ++state->learning->next_part;
  complete(end->slot, end->summary);
  learned_due_ = true;
  return Status();
}

void Learner::complete(Slot slot, const protocol::SlotSummary& summary) {
  SlotState& state = slots_[slot];
  state.learning->copied = true;
  state.applied = state.committed = summary.sequence;
  state.last_time = summary.time;
  senders_.restore(slot, summary.senders, summary.forgotten_us);
  if (ChainLog* const log = applier_.writing_log()) log->arrived(slot);
}

void Learner::take_loaded(Slot slot, Epoch epoch, const protocol::SlotSummary& summary) {
  ASSERT(!slots_[slot].member && !slots_[slot].learning, "nobody copies a sealed slot");
  learn(slot, kNoMember, epoch);
  slots_[slot].learning->stream = 1;  // so that reset() deletes it
  complete(slot, summary);
}

void Learner::drop_loaded(Slot slot) {
  ASSERT(!slots_[slot].member, "the members of a sealed chain load nothing");
  reset(slot);
  stop(slots_[slot]);
}

protocol::Learned Learner::learned() const {
  protocol::Learned learned;
  learned.applied = table_version_;
  learned.keys = learned_keys_;
  learned.bytes = learned_bytes_;
  for_each_slot([&](Slot slot, const SlotState& state) {
    if (!state.learning || !state.learning->copied) return;
    const bool waits = applier_.log() != nullptr && !applier_.log()->may_join(slot, true);  // [logged-before-joining]
    protocol::append_run(waits ? learned.settling : learned.runs,
                         protocol::LearnedRun{slot, slot, state.learning->epoch});
  });
  return learned;
}

}  // namespace chainring::node
