#include "node/chain/levelling.h"

#include <algorithm>

namespace chainring::node {

bool Levelling::on_level(const protocol::Level& level, Outgoing& out) {
  bool new_target = false;
  for (const protocol::LevelItem& item : level.items) {
    if (item.slot >= kSlotCount) continue;
    const SlotState& state = slots_[item.slot];
    if (state.promised != level.epoch || state.promised == state.epoch) continue;  // an intention that was replaced
    auto task = std::find_if(tasks_.begin(), tasks_.end(),
                             [&](const Task& one) { return one.to == item.to && one.epoch == level.epoch; });
    if (task == tasks_.end()) {
      task = tasks_.insert(tasks_.end(), {item.to, level.epoch, {}});
      new_target = true;
    }
    const auto [at, first] = task->slots.try_emplace(item.slot);
    Span& span = at->second;
    span.after = first ? item.after : std::min(span.after, item.after);
    span.through = std::max(span.through, item.through);
    // Records that were sent on this link arrive, or the link breaks. Sending them again would only load a slow link.
    send(*task, item.slot, std::max(span.sent, item.after), span.through, out);
    span.sent = span.through;
  }
  return new_target;
}

void Levelling::send(const Task& task, Slot slot, Sequence after, Sequence through, Outgoing& out) const {
  const auto send_one = [&](const protocol::RecordHead& kept, BodyParts body) {
    if (kept.sequence <= after || kept.sequence > through) return;
    protocol::RecordHead head = kept;
    head.kind = protocol::RecordKind::levelling;
    head.epoch = task.epoch;
    out.add_record(task.to, slots_[slot].position, head, body);
  };
  // The records that a learner has not acknowledged are older than the pending ones.
  if (const Fifo<StoredRecord>* kept = copies_.kept(slot, task.to)) {
    for (const StoredRecord& record : *kept) send_one(record.head, {record.body});
  }
  for (const auto* record = slots_[slot].pending.first(); record != nullptr; record = record->next) {
    send_one(record->head, record->body());
  }
}

void Levelling::link_up(MemberId member, Outgoing& out) const {
  for (const Task& task : tasks_) {
    if (task.to != member) continue;
    for (const auto& [slot, span] : task.slots) {
      if (slots_[slot].promised == task.epoch) send(task, slot, span.after, span.through, out);
    }
  }
}

void Levelling::follow(const std::vector<protocol::TableRange>& ranges) {
  std::erase_if(tasks_, [&](const Task& task) {
    return std::none_of(ranges.begin(), ranges.end(),
                        [&](const protocol::TableRange& range) { return range.next_epoch == task.epoch; });
  });
}

bool Levelling::sends_to(MemberId member) const {
  return std::any_of(tasks_.begin(), tasks_.end(), [member](const Task& task) { return task.to == member; });
}

}  // namespace chainring::node
