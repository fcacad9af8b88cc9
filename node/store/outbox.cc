#include "node/store/outbox.h"

#include "base/check.h"

namespace chainring::node {
namespace {

bool is_client(const Destination& to) { return to.link == kNoConn && !to.is_message; }

}  // namespace

Outbox::Queue::iterator Outbox::insert(Slot slot, Sequence needs, Held held) {
  ++count_;
  bytes_ += sizeof(Held) + held.reply.size();
  Queue& queue = slots_[slot];
  return queue.emplace_hint(queue.end(), needs, std::move(held));  // most replies need the newest record
}

[[gnu::noinline]] Outbox::Held Outbox::take(Slot slot, Queue::iterator at) {
  Held held = std::move(at->second);
  slots_[slot].erase(at);
  --count_;
  bytes_ -= sizeof(Held) + held.reply.size();
  return held;
}

void Outbox::note_client(const Destination& to, const Location& location) {
  if (!is_client(to)) return;
  clients_.emplace_hint(clients_.end(), Age{to.came_at, to.ticket.client, to.ticket.position}, location);
}

void Outbox::forget_client(const Destination& to) {
  if (is_client(to)) clients_.erase(Age{to.came_at, to.ticket.client, to.ticket.position});
}

void Outbox::hold(Slot slot, Sequence needs, const Destination& to, std::string_view reply, MessageCarrier* carrier) {
  note_client(to, {slot, insert(slot, needs, Held{0, to, SharedBytes(reply), carrier, needs}), 0});
}

void Outbox::hold_all(std::span<const std::pair<Slot, Sequence>> needs, std::vector<protocol::SlotRange> slots,
                      const Destination& to, std::string reply) {
  ASSERT(!needs.empty(), "a reply that waits for nothing is not held");
  const uint64_t id = ++last_group_;
  Group& group = groups_[id];
  group.slots = std::move(slots);
  group.to = to;
  group.reply = std::move(reply);
  bytes_ += group.reply.size();
  for (const auto& [slot, sequence] : needs) {
    group.waiting.emplace_hint(group.waiting.end(), slot, insert(slot, sequence, Held{id, {}, {}}));
  }
  note_client(to, {needs.front().first, {}, id});
}

void Outbox::committed(Slot slot, Sequence sequence) {
  if (count_ == 0) return;  // as a rule; the queues of all slots exceed the processor's cache
  Queue& queue = slots_[slot];
  while (!queue.empty() && queue.begin()->first <= sequence) settle(slot, take(slot, queue.begin()), true);
}

void Outbox::dropped(Slot slot, bool outlived) {
  Queue& queue = slots_[slot];
  while (!queue.empty()) settle(slot, take(slot, queue.begin()), outlived);
}

[[gnu::noinline]] void Outbox::settle(Slot slot, const Held& held, bool survived) {
  if (held.group != 0) return settle_in_group(held.group, slot, survived);
  forget_client(held.to);
  if (survived && held.carrier != nullptr) {
    held.carrier->committed(slot, held.needs, held.to, held.reply);
  } else if (survived) {
    held.to.receiver->release(slot, held.to, held.reply);
  } else if (!held.to.is_message) {
    held.to.receiver->unsettled(slot, held.to);
  }
}

void Outbox::settle_in_group(uint64_t group, Slot slot, bool survived) {
  const auto at = groups_.find(group);
  ASSERT(at != groups_.end(), "a group lives until its last slot is settled");
  at->second.waiting.erase(slot);
  if (survived && !at->second.waiting.empty()) return;
  const Group done = take_group(group);
  forget_client(done.to);
  if (survived) return done.to.receiver->release_all(done.to, done.slots, done.reply);
  // The part of a reply that is about the lost slot cannot be cut out.
  if (is_client(done.to)) return done.to.receiver->unsettled(slot, done.to);
  done.to.receiver->release_all(done.to, {}, {});
}

Outbox::Group Outbox::take_group(uint64_t group) {
  const auto at = groups_.find(group);
  ASSERT(at != groups_.end(), "a group lives until it is taken");
  Group taken = std::move(at->second);
  groups_.erase(at);
  bytes_ -= taken.reply.size();
  for (const auto& [slot, held] : taken.waiting) static_cast<void>(take(slot, held));
  return taken;
}

void Outbox::give_up_clients(Micros came_by) {
  while (!clients_.empty() && oldest_of_clients() <= came_by) {
    const Location location = clients_.begin()->second;
    clients_.erase(clients_.begin());
    const Destination to = location.group == 0 ? take(location.slot, location.held).to : take_group(location.group).to;
    to.receiver->unsettled(location.slot, to);
  }
}

}  // namespace chainring::node
