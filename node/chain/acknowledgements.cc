#include "node/chain/acknowledgements.h"

#include <algorithm>

namespace chainring::node {
namespace {

constexpr size_t kUsualItemsMax = 64;  // of one acknowledgement

// Returns the message that is being collected for the member, and begins one if there is none.
template <typename Message>
Message& message_for(MemberId member, std::vector<std::pair<MemberId, Message>>& messages) {
  const auto found = std::ranges::find(messages, member, &std::pair<MemberId, Message>::first);
  return (found != messages.end() ? *found : messages.emplace_back(member, Message())).second;
}

}  // namespace

// The batch counts as one more uncommitted record while it is read, so that it cannot end before that.
void Acknowledgements::begin_batch(MemberId from, uint64_t number, size_t records, size_t bytes) {
  ASSERT(from != kNoMember, "batches come from members");
  received_bytes_ += bytes;
  reading_ = &received_.begin(from, number);
  reading_->slots.reserve(records);
  reading_->uncommitted = 1;
}

void Acknowledgements::end_batch(size_t records) {
  ReceivedBatches::Batch& batch = *std::exchange(reading_, nullptr);
  if (batch.number == 0 || batch.slots.size() != records) return split(received_.newest());
  count_down(received_.newest(), batch);
}

void Acknowledgements::committed(Slot slot, BatchId batch, Micros committed_at) {
  ReceivedBatches::Batch* const whole = received_.find(batch);
  if (whole == nullptr || slots_[slot].ack_wanted != 0 || reports_pressure(slot)) add(slot, committed_at);
  if (whole == nullptr) return;
  whole->committed_at = committed_at;
  count_down(batch, *whole);
}

void Acknowledgements::count_down(BatchId id, ReceivedBatches::Batch& batch) {
  if (--batch.uncommitted == 0) make_due(id, batch);
}

[[gnu::noinline]] void Acknowledgements::make_due(BatchId id, const ReceivedBatches::Batch& batch) {
  if (!any_due()) first_at_ = batch.committed_at;
  due_batches_.push_back({batch.from, batch.number, batch.committed_at});
  if (owed_.size() < kPredecessorsMax && std::ranges::find(owed_, batch.from) == owed_.end())
    owed_.push_back(batch.from);
  received_.end(id);
}

// Its records that are not committed yet will not find their batch, so committed() adds their slots again.
void Acknowledgements::split(BatchId id) {
  for (const Slot slot : received_.find(id)->slots) add(slot, now_);
  received_.end(id);
}

void Acknowledgements::split_batches() {
  while (!received_.empty()) split(received_.oldest());
}

[[gnu::noinline]] void Acknowledgements::add(Slot slot, Micros committed_at) {
  SlotState& state = slots_[slot];
  if (state.ack_place != 0) {
    due_[state.ack_place - 1].committed_at = committed_at;
  } else {
    if (!any_due()) first_at_ = committed_at;
    due_.push_back({slot, committed_at});
    state.ack_place = static_cast<uint32_t>(due_.size());
  }
  if (state.ack_wanted != 0) at_once_ = true;
}

// The item is sent even if the slot stops before that, because the acknowledgement of the record's batch is, too.
[[gnu::noinline]] void Acknowledgements::add_unanswered(Slot slot, Sequence record) {
  const SlotState& state = slots_[slot];
  unanswered_.emplace_back(state.predecessor, protocol::AckItem{slot, state.epoch, record, false, {record}});
  add_at_once(slot);
}

void Acknowledgements::want(Slot slot, Sequence record) {
  SlotState& state = slots_[slot];
  if (record <= std::max(state.acknowledged(), state.ack_wanted) || !state.active()) return;
  state.ack_wanted = record;
  wanted_.push_back(slot);
}

void Acknowledgements::send_wanted(Outgoing& out) {
  std::vector<std::pair<MemberId, protocol::AckWanted>> asking;
  for (const Slot slot : wanted_) {
    const SlotState& state = slots_[slot];
    if (state.ack_wanted <= state.acknowledged() || state.successor == kNoMember) continue;
    message_for(state.successor, asking).items.push_back({slot, state.epoch, state.ack_wanted});
  }
  wanted_.clear();
  for (const auto& [to, wanted] : asking) {
    out.add(to, ChainMessage::Way::dialled, protocol::FrameType::ack_wanted, wanted);
  }
}

void Acknowledgements::send(Outgoing& out) {
  send_wanted(out);
  if (!any_due() || (!at_once_ && now_ < waits_until())) return;
  std::vector<std::pair<MemberId, protocol::Ack>> acks;
  const auto waited_since = [this](Micros at) {
    return static_cast<uint32_t>(std::clamp<Micros>(now_ - at, 0, UINT32_MAX));
  };
  for (auto& [to, item] : unanswered_) {
    item.memory_pressure = reports_pressure(item.slot);
    message_for(to, acks).items.push_back(std::move(item));
  }
  for (size_t i = 0; i < due_.size(); ++i) {
    const Due& due = due_[i];
    load_slots_ahead(slots_, i, due_.size(), [&](size_t k) { return due_[k].slot; });
    SlotState& state = slots_[due.slot];
    state.ack_place = 0;
    if (!state.acknowledges()) continue;
    if (state.acknowledged() >= state.ack_wanted) state.ack_wanted = 0;
    std::vector<protocol::AckItem>& items = message_for(state.predecessor, acks).items;
    if (items.empty()) items.reserve(std::min(due_.size() - i, kUsualItemsMax));
    protocol::AckItem& item = items.emplace_back();
    item.slot = due.slot;
    item.epoch = state.epoch;
    item.committed = state.acknowledged();
    item.memory_pressure = reports_pressure(due.slot);
    item.waited_us = waited_since(due.committed_at);
  }
  for (const DueBatch& due : due_batches_)
    message_for(due.to, acks).batches.push_back({due.number, waited_since(due.committed_at)});
  unanswered_.clear();
  due_.clear();
  due_batches_.clear();
  owed_.clear();
  received_bytes_ = 0;
  at_once_ = false;
  for (auto& [to, ack] : acks) {
    ack.shared_revision = revision_;
    out.add(to, ChainMessage::Way::accepted, protocol::FrameType::ack, ack);
  }
}

// ---- memory [memory-backpressure] -----------------------------------------------------------------------------------

void Acknowledgements::set_near_limit(bool near_limit) {
  if (std::exchange(near_limit_, near_limit) == near_limit) return;
  for (uint32_t number = 0; number < kSlotCount; ++number) {
    const auto slot = static_cast<Slot>(number);
    if (slots_[slot].acknowledges() && !pressure_behind(slot)) add_at_once(slot);
  }
}

// A successor may activate an epoch before this member does, so reports of later epochs are kept. A member that speaks
// under the present epoch and is not the successor is a learner, or has left the chain.
void Acknowledgements::on_pressure_report(MemberId from, const protocol::AckItem& item, uint64_t revision) {
  const SlotState& state = slots_[item.slot];
  if (item.epoch < state.epoch) return;
  if (item.epoch == state.epoch && from != state.successor) return;
  if (!item.memory_pressure && pressure_.empty()) return;
  const bool before = reports_pressure(item.slot);
  pressure_.update(item.slot, from, item.epoch, item.memory_pressure && revision >= revision_, revision);
  if (reports_pressure(item.slot) != before) add_at_once(item.slot);
}

void Acknowledgements::note_revision(uint64_t revision) {
  if (std::exchange(revision_, revision) == revision) return;
  pressure_.forget_under(revision, [&](Slot slot) { add_at_once(slot); });
  if (!near_limit_ && pressure_.empty()) return;
  for (uint32_t number = 0; number < kSlotCount; ++number) {
    const auto slot = static_cast<Slot>(number);
    if (slots_[slot].acknowledges() && reports_pressure(slot)) add_at_once(slot);
  }
}

void Acknowledgements::forget_reports_of(MemberId member) {
  pressure_.forget(member, [&](Slot slot) { add_at_once(slot); });
}

void Acknowledgements::repeat_reports_to(MemberId member) {
  if (member == kNoMember || (!near_limit_ && pressure_.empty())) return;
  for (uint32_t number = 0; number < kSlotCount; ++number) {
    const auto slot = static_cast<Slot>(number);
    if (slots_[slot].predecessor == member && reports_pressure(slot)) add_at_once(slot);
  }
}

}  // namespace chainring::node
