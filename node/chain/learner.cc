#include "node/chain/learner.h"

#include <algorithm>

#include "protocol/wire/runs.h"

namespace chainring::node {

void Learner::follow(const ring::Table& table, MemberId self) {
  table_version_ = table.version();
  learned_due_ = learned_due_ || learns();  // learned() names the table
  ranges_.clear();
  rescues_ = false;
  has_home_ = table.placement().has_home();
  const auto& ranges = table.message().ranges;
  const auto serves = [&](const protocol::TableRange& range) { return ring::contains(range.chain, self); };
  static_assert(protocol::kHomeSlot == 0);
  lacks_only_empty_slots_ = table.placement().has_one_slot() && !ranges.empty() && serves(ranges.front()) &&
                            !std::ranges::all_of(ranges, serves);
  const auto leaves = [&](MemberId id) {
    const protocol::TableMember* const member = table.member(id);
    return id != self && member != nullptr && member->state == protocol::MemberState::leaving;
  };
  for (const protocol::TableRange& range : ranges) {
    const bool learns = ring::contains(range.goal, self) || ring::contains(range.next_chain, self);
    if (learns) ranges_.push_back({range.first, range.last});
    if (!range.chain.empty() && std::all_of(range.chain.begin(), range.chain.end(), leaves)) rescues_ = true;
  }
}

void Learner::learn(Slot slot, MemberId source, Epoch epoch) {
  SlotState& state = slots_[slot];
  if (state.learning && state.learning->source == source && state.learning->epoch == epoch) return;
  const bool was_copied = state.learning && state.learning->was_copied;  // [copies-outlast-barriers]
  was_copied ? stop_following(slot) : pause(slot);
  ++learning_slots_;
  state.learning = std::make_unique<Learning>();
  state.learning->was_copied = was_copied;
  state.learning->source = source;
  state.learning->epoch = epoch;
  state.learning->since = table_version_;
  state.predecessor = source;
  state.successor = kNoMember;
  asks_ = true;
}

void Learner::stop(Slot slot) {
  SlotState& state = slots_[slot];
  if (std::exchange(state.learning, nullptr)) --learning_slots_;
  if (std::exchange(state.left_in, 0) != 0) --returning_slots_;
  outdated_[slot] = state.kept = false;
}

// A head also remembers answers that are in no record. The next head may have given other ones [run-once].
void Learner::keep(Slot slot, Epoch left_in) {
  slots_[slot].left_in = left_in;
  outdated_[slot] = slots_[slot].kept = true;
  ++returning_slots_;
  const std::vector<protocol::SenderRecord> recorded = senders_.records(slot);
  const Micros forgotten_for = senders_.forgotten_for(slot);
  senders_.clear(slot);
  senders_.restore(slot, recorded, forgotten_for);
}

void Learner::pause(Slot slot) {
  if (!slots_[slot].kept) reset(slot);
  stop_following(slot);
}

void Learner::stop_following(Slot slot) {
  SlotState& state = slots_[slot];
  outdated_[slot] = state.kept;
  applier_.forget_pending(state);
  state.committed = state.applied;
  state.predecessor = kNoMember;
  if (std::exchange(state.learning, nullptr)) --learning_slots_;
}

void Learner::take_kept(Slot slot, Epoch sealed) {
  learn(slot, kNoMember, sealed);
  complete(slot);
}

std::vector<protocol::LearnedRun> Learner::kept() const {
  std::vector<protocol::LearnedRun> runs;
  for (uint32_t number = 0; number < kSlotCount && returns(); ++number) {
    const auto slot = static_cast<Slot>(number);
    if (slots_[slot].kept && slots_[slot].left_in != kLeftByPredecessor)
      protocol::append_run(runs, {slot, slot, slots_[slot].left_in});
  }
  return runs;
}

// The leader repairs the lowest slots first.
Slot Learner::last_outdated() const {
  Slot slot = kSlotCount - 1;
  while (!outdated_.test(slot)) --slot;
  return slot;
}

void Learner::drop_outdated(Slot slot) {
  reset(slot);
  if (!slots_[slot].learning) stop(slot);
  ask();
}

// Calls visit(slot, state) for the slots of which the newest table makes this member a learner.
template <class Visit>
void Learner::for_each_slot(Visit&& visit) const {
  for (const protocol::SlotRange& range : ranges_) {
    for (uint32_t slot = range.first; slot <= range.last; ++slot) visit(static_cast<Slot>(slot), slots_[slot]);
  }
}

// Asks for all slots, and offers all copies, even those that are complete: the source may have begun a new stream
// because of a table that this member has not seen [copies-outlast-barriers].
void Learner::send(Outgoing& out) {
  if (!std::exchange(asks_, false)) return;
  std::vector<std::pair<MemberId, protocol::Learn>> asking;
  for_each_slot([&](Slot slot, const SlotState& state) {
    if (!state.follows() || on_disk_[slot]) return;
    Learning& learning = *state.learning;
    auto at = std::find_if(asking.begin(), asking.end(), [&](const auto& one) { return one.first == learning.source; });
    if (at == asking.end()) at = asking.insert(at, {learning.source, {}});
    const bool starts_over = std::exchange(learning.starts_over, false);
    const TableVersion since = (has_room() || learning.copied) && !starts_over ? learning.since : 0;
    protocol::append_run(at->second.runs, protocol::LearnRun{slot, slot, learning.epoch, since});
    if (state.has_copy()) at->second.kept.push_back({slot, state.last_position()});
  });
  for (const auto& [source, learn] : asking) {
    out.add(source, ChainMessage::Way::accepted, protocol::FrameType::learn, learn);
  }
}

// Deletes what is here of the slot: it is not a prefix of the copy that is about to come.
void Learner::reset(Slot slot) {
  SlotState& state = slots_[slot];
  const bool has_begun =
      state.learning && (std::exchange(state.learning->was_copied, false) || state.learning->stream != 0);
  if (!std::exchange(state.kept, false) && !has_begun && state.applied == 0) return;
  applier_.forget_pending(state);
  senders_.clear(slot);
  state.applied = state.committed = state.whole_slot = 0;
  state.began = {};
  outdated_[slot] = false;
  state.last_time = 0;
  state.gap_requested = false;
  applier_.drop(slot, false);
}

void Learner::set_room(Room room) {
  if (room == room_ || (room == Room::for_complete && room_ == Room::none)) return;
  room_ = room;
  learned_due_ |= unreported_slots_ > 0;  // the leader cancels the goals of all other slots
  ask();
  if (room == Room::enough) return;
  for_each_slot([this](Slot slot, const SlotState&) {
    SlotState& state = slots_[slot];
    if (!state.follows() || state.kept || (state.learning->copied && room_ == Room::for_complete)) return;
    reset(slot);
    state.learning->stream = state.learning->next_part = 0;
    if (std::exchange(state.learning->copied, false)) learned_due_ = true;
  });
}

template <class Message>
SlotState* Learner::state_for(MemberId from, const Message& message) {
  if (message.slot >= kSlotCount || !applier_.broken().ok() || !has_room() || on_disk_[message.slot]) return nullptr;
  SlotState& state = slots_[message.slot];
  if (!state.follows() || from == kNoMember || from != state.learning->source) return nullptr;
  return message.epoch == state.learning->epoch ? &state : nullptr;
}

Status Learner::on_copy_part(MemberId from, std::string_view payload) {
  protocol::CopyPart part;
  std::string_view ops;
  if (!protocol::split_payload(payload, part, ops)) return Status(ErrorCode::corrupt, "malformed part of a copy");
  if (part.stream == protocol::CopyPart::kDictionaryStream)
    return learns() && from != kNoMember ? applier_.add_dictionary(from, ops) : Status();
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
  if (applier_.apply_copy(part.slot, ops) || !applier_.broken().ok()) return Status();  // the owner asks about that
  // The source has not noticed that this member stopped learning for a while, and has freed its dictionaries.
  reset(part.slot);
  learning.next_part = 0;
  learning.starts_over = true;
  return Status();
}

Status Learner::on_copy_end(MemberId from, std::string_view payload) {
  protocol::CopyEnd end;
  std::string_view messages;
  if (!protocol::split_payload(payload, end, messages)) return Status(ErrorCode::corrupt, "malformed end of a copy");
  SlotState* const state = state_for(from, end);
  if (state == nullptr) return Status();
  Learning& learning = *state->learning;
  const bool ends_catch_up = end.part == 0;
  if (ends_catch_up ? end.stream < learning.stream : end.stream != learning.stream || end.part != learning.next_part)
    return Status();
  if (ends_catch_up) {
    learning.starts_over =
        !state->has_copy() || state->last_position() != protocol::SlotPosition{end.written_in, end.summary.sequence};
    if (learning.starts_over) return Status();
    learning.stream = end.stream;
    senders_.clear(end.slot);
    applier_.mailboxes().forget_slot(end.slot);
  }
  if (!applier_.mailboxes().keep(end.slot, messages)) return Status(ErrorCode::corrupt, "malformed end of a copy");
  learning.next_part = end.part + 1;
  restore(end.slot, end.summary, end.written_in);
  complete(end.slot);
  ++(ends_catch_up ? slots_caught_up_ : slots_copied_);
  ++unreported_slots_;
  return Status();
}

// After a broken link, the source may begin again with records that are applied already.
Status Learner::on_catch_up(MemberId from, std::string_view payload) {
  ByteReader reader(payload);
  protocol::CatchUp front;
  reader(front);
  if (reader.failed()) return Status(ErrorCode::corrupt, "malformed catch-up");
  SlotState* const state = state_for(from, front);
  if (state == nullptr || front.stream < state->learning->stream) return Status();
  state->learning->starts_over = !state->has_copy();
  if (!state->has_copy()) return Status();
  state->learning->stream = front.stream;
  if (std::exchange(state->learning->copied, false)) learned_due_ = true;
  learned_bytes_ += reader.rest().size();
  protocol::SlotPosition reached = front.after;
  protocol::RecordHead head;
  for (RecordBody body; !reader.complete(); reached = protocol::position_of(head)) {
    if (!read_record(reader, head, body) || head.slot != front.slot || head.sequence != reached.sequence + 1) {
      return Status(ErrorCode::corrupt, "malformed record in a catch-up");
    }
    if (state->last_position() != reached) continue;
    if (!applier_.apply(*state, head, body)) return Status();  // the owner asks whether this member is broken
    state->began = protocol::position_of(head);
    state->committed = state->applied;
  }
  return Status();
}

void Learner::restore(Slot slot, const protocol::SlotSummary& summary, Epoch written_in) {
  SlotState& state = slots_[slot];
  state.began = {written_in, summary.sequence};
  state.applied = state.committed = summary.sequence;
  state.last_time = summary.time;
  senders_.restore(slot, summary.senders, summary.forgotten_us);
}

void Learner::complete(Slot slot) {
  SlotState& state = slots_[slot];
  state.learning->copied = true;
  state.learning->was_copied = !state.is_loaded();
  state.kept = state.left_in != 0;
  outdated_[slot] = false;
  if (state.kept) state.left_in = state.learning->epoch;
  if (ChainLog* const log = applier_.writing_log()) log->arrived(slot);
  applier_.stream().begin(slot);
}

void Learner::take_loaded(Slot slot, Epoch epoch, const protocol::SlotSummary& summary,
                          std::optional<Epoch> written_in) {
  ASSERT(!slots_[slot].member && !slots_[slot].learning && !slots_[slot].kept, "nobody copies a sealed slot");
  learn(slot, kNoMember, epoch);
  slots_[slot].learning->stream = 1;                   // so that reset() deletes it
  restore(slot, summary, written_in.value_or(epoch));  // no record is made in a sealed epoch
  on_disk_[slot] = false;
  complete(slot);
}

void Learner::take_reloaded(Slot slot, const protocol::SlotSummary& summary, Epoch written_in) {
  ASSERT(on_disk_[slot] && !slots_[slot].member && slots_[slot].left_in == 0, "nothing else has brought the slot");
  on_disk_[slot] = false;
  restore(slot, summary, written_in);
  keep(slot, kLeftByPredecessor);
}

void Learner::drop_loaded(Slot slot) {
  ASSERT(!slots_[slot].member, "the members of a sealed chain load nothing");
  reset(slot);
  stop(slot);
}

bool Learner::take_learned_due() {
  if (!std::exchange(learned_due_, false) && unreported_slots_ < std::clamp<size_t>(awaited_slots_, 1, kSlotsPerReport))
    return false;
  unreported_slots_ = awaited_slots_ = 0;
  for_each_slot([this](Slot, const SlotState& state) { awaited_slots_ += state.learning && !state.learning->copied; });
  return true;
}

protocol::Learned Learner::learned() const {
  protocol::Learned learned;
  learned.applied = table_version_;
  learned.keys = learned_keys_;
  learned.bytes = learned_bytes_;
  for_each_slot([&](Slot slot, const SlotState& state) {
    if (!state.learning || !state.learning->copied) return;
    const bool waits =
        (applier_.log() != nullptr && !applier_.log()->may_join(slot, true)) ||      // [logged-before-joining]
        (state.learning->source != kNoMember && !applier_.stream().may_join(slot));  // [resume-by-cut]
    protocol::append_run(waits ? learned.settling : learned.runs,
                         protocol::LearnedRun{slot, slot, state.learning->epoch});
  });
  return learned;
}

}  // namespace chainring::node
