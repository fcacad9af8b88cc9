#include "node/channels/channel_broker.h"

#include <algorithm>
#include <optional>
#include <set>

#include "base/release.h"
#include "base/text.h"
#include "engine/change/told_changes.h"
#include "node/channels/listener_shares.h"
#include "protocol/channels/pattern_index.h"
#include "session/client/connections.h"
#include "session/pubsub/subscriptions.h"
#include "session/pubsub/tracking.h"

namespace chainring::node {

using protocol::ChannelKind;
using protocol::CommandId;
using protocol::FrameType;

constexpr Micros kCommitRecheck = kMicrosPerMilli;  // an acknowledgement does not wake the broker

void ChannelBroker::on_frame(Incarnation from, ConnId via, const protocol::Frame& frame) {
  if (frame.type == FrameType::listeners) {
    if (const auto told = frame.read<protocol::Listeners>()) on_listeners(from, via, *told);
  } else if (frame.type == FrameType::delivered) {
    if (const auto delivered = frame.read<protocol::Delivered>()) deliveries_.on_delivered(from, *delivered);
  } else {
    own_listeners_.on_frame(via, frame);
  }
}

// A head derives no events while nobody listens, so it cannot tell whether it has left any out [gap-closes].
void ChannelBroker::on_listeners(Incarnation from, ConnId via, const protocol::Listeners& told) {
  const Listeners::Process before = listeners_.process(from, view_.now.mono);
  if (!listeners_.update(from, via, told, view_.now.mono)) return;
  if (told.goes_on) return tell_known(via, 0);
  const bool ends_parts = before.list.parts_link == via && !told.whole;
  know(via, told, from, ends_parts);
  if (before.link == via && !told.whole && !ends_parts) return;
  if (own_slot()) headed_at_ = view_.now.mono;
  if (listeners_.published_at() >= before.known_at || (told.events != 0 && headed_at_ >= before.known_at)) {
    const TableVersion idle_since = !own_slot() && listeners_.published_at() < headed_at_ ? headed_until_ : 0;
    reply_frames_.send(via, FrameType::listeners_missed, protocol::ListenersMissed{before.version, idle_since});
  }
  deliveries_.on_new_link(from);
}

void ChannelBroker::link_closed(ConnId link) {
  reply_frames_.forget(link);
  listeners_.link_closed(link, view_.now.mono);
  invalidations_.forget_link(link);
  std::erase_if(known_, [link](const Known& known) { return known.link == link; });
}

// The time for patterns counts for the link or the own client that has brought the request [fan-out-yields].
Listeners::Audience ChannelBroker::audience(ChannelKind kind, std::string_view channel) {
  constexpr uint64_t kStepsPerByte = 16;
  Listeners::Audience audience = listeners_.audience(kind, channel, view_.now.mono);
  store_.unseen_cost += audience.steps / kStepsPerByte;
  clients_.connections().count_deliveries(audience.steps / protocol::kStepsPerDelivery, 0);
  return audience;
}

int64_t ChannelBroker::listeners(std::string_view channel, bool sharded) {
  return audience(sharded ? ChannelKind::shard : ChannelKind::channel, channel).clients;
}

bool ChannelBroker::wants_event(std::string_view channel) {
  return !audience(ChannelKind::channel, channel).processes.empty();
}

std::optional<Slot> ChannelBroker::own_slot() {
  if (std::exchange(own_slot_as_of_, view_.table.version()) == view_.table.version()) return own_slot_;
  if (own_slot_) {
    headed_at_ = view_.now.mono;
    if (view_.serving()) headed_until_ = view_.table.version();
  }
  if (!view_.table.has_ranges() || view_.self == kNoMember) {
    own_slot_.reset();
  } else if (!own_slot_ || view_.table.head(*own_slot_) != view_.self) {
    const std::vector<protocol::SlotRange> headed = view_.table.headed_by(view_.self);
    own_slot_ = headed.empty() ? std::nullopt : std::optional(headed.front().first);
  }
  return own_slot_;
}

// A node that has just become the head of a slot does not know the leases that the head before it has given.
Micros ChannelBroker::free_at(const protocol::Listeners& told, Incarnation from) {
  const TableVersion applied = store_.chains().membership().table_version();
  if (std::exchange(table_version_, applied) != applied) table_applied_at_ = view_.now.mono;
  return std::max(leases_.held_until(told, from), table_applied_at_ + ChannelLeases::kHeldFor);
}

// Who hears that a version is known takes all earlier ones for known.
void ChannelBroker::know(ConnId link, const protocol::Listeners& told, Incarnation from, bool ends_parts) {
  Known known{link, told.version, free_at(told, from), needs_of(told, ends_parts)};
  if (ends_parts) known.at = std::max(known.at, view_.now.mono + ChannelLeases::kHeldFor);  // for the earlier parts
  for (const Known& earlier : known_) {
    if (earlier.link == link) known.at = std::max(known.at, earlier.at);
  }
  known_.push_back(std::move(known));
}

// The records that have to be committed before the listeners are in force. Nobody broadcasts the changes that were
// made before a prefix came, so no read may miss them afterwards [broadcast-after-commit].
std::vector<ChannelBroker::Record> ChannelBroker::needs_of(const protocol::Listeners& told, bool ends_parts) {
  std::vector<Record> needs = {{protocol::kHomeSlot, published_after_}};
  const auto is_prefix = [](const auto& name) { return name.kind == ChannelKind::prefix && name.clients > 0; };
  if (!own_slot() || !(ends_parts ? listeners_.any_prefix() : std::ranges::any_of(told.names, is_prefix))) return needs;
  Chains& chains = store_.chains();
  for (const auto& [first, last] : view_.table.headed_by(view_.self)) {
    for (Slot slot = first; slot <= last; ++slot) {
      if (chains.committed(slot) == chains.applied(slot)) continue;
      needs.push_back({slot, chains.applied(slot)});
      chains.want_commit(slot, chains.applied(slot));
    }
  }
  return needs;
}

// The record may be gone, because the slot has left this node or has started again.
bool ChannelBroker::is_uncommitted(Record record) const {
  const auto [slot, sequence] = record;
  const Chains& chains = store_.chains();
  return chains.committed(slot) < sequence && sequence <= chains.applied(slot) && view_.table.head(slot) == view_.self;
}

bool ChannelBroker::any_uncommitted(std::span<const Record> records) const {
  return std::ranges::any_of(records, [this](Record record) { return is_uncommitted(record); });
}

ListenerShares ChannelBroker::shares() const {
  return listener_shares(store_.memory.max(), store_.memory.stored_bytes(), store_.memory.budget());
}

void ChannelBroker::tell_known(ConnId link, uint64_t version) {
  const protocol::ListenersKnown known{version, listeners_.room(shares())};
  protocol::send_frame(transport_, link, FrameType::listeners_known, known);
}

// [subscriptions-fit]
void ChannelBroker::keep_within_memory() {
  listeners_.sweep();
  store_.memory.set_listener_bytes(listeners_.bytes());
  const bool is_overfull = listeners_.bytes() > kListenerBytesAlwaysAllowed && listeners_.is_overfull(shares()) &&
                           view_.version.current() >= kGrowthVersion;
  if (std::exchange(is_overfull_, is_overfull) || !is_overfull) return;
  for (const ConnId link : listeners_.links()) tell_known(link, 0);
}

void ChannelBroker::confirm_listeners() {
  if (known_.empty()) return;
  const bool awaits_room = listeners_.is_sweeping() && listeners_.is_nearly_full(shares());
  const Micros now = view_.now.mono;
  std::set<ConnId> waiting;  // an answer must not pass an earlier one on its link
  for (Known& known : known_) {
    if (known.at <= now && (awaits_room || waiting.contains(known.link) || any_uncommitted(known.needs)))
      known.at = now + kCommitRecheck;
    if (known.at > now) waiting.insert(known.link);
  }
  std::erase_if(known_, [&](const Known& known) {
    if (known.at <= now) tell_known(known.link, known.version);
    return known.at <= now;
  });
}

Micros ChannelBroker::next_tick() const {
  if (has_steps()) return 0;
  Micros next = std::min(own_listeners_.next_tick(), deliveries_.next_tick());
  for (const Known& known : known_) next = std::min(next, known.at);
  return next;
}

void ChannelBroker::send_once(const protocol::Published& message, const Listeners::Audience& audience) {
  for (const Incarnation id : audience.processes) {
    const Listeners::Process& process = listeners_.process(id, view_.now.mono);
    if (!process.is_linked()) {
      listeners_.forget_unlinked(process.unlinked_at);  // so it hears of the gap when it returns
    } else if (process.link == kNoConn) {
      clients_.subscriptions().deliver(message);
    } else {
      reply_frames_.publish(process.link, message);
    }
  }
}

void ChannelBroker::publish(const Execution& request) {
  const Micros now = view_.now.mono;
  const ChannelKind kind = request.command->id == CommandId::spublish ? ChannelKind::shard : ChannelKind::channel;
  const std::string_view channel = request.args[1], text = request.args[2];
  const Listeners::Audience audience = this->audience(kind, channel);
  std::string reply = concat(':', audience.clients, "\r\n");
  // [messages-in-line]. This does not depend on the rules, because the router may have others.
  const bool is_in_line = request.slot == protocol::kHomeSlot && request.number != 0;
  const Sequence needs = is_in_line ? store_.chains().rests_on(request.slot, {}) : 0;
  if (needs != 0) published_after_ = needs;
  if (audience.processes.empty()) return store_.committer.answer(request, needs, std::move(reply));
  const bool alone = request.number != 0 && audience.processes.size() == 1 &&
                     audience.processes.contains(request.sender) && !listeners_.process(request.sender, now).is_overdue;
  const Incarnation publisher = request.number == 0 ? view_.identity.incarnation : request.sender;
  const bool leased = leases_.published(kind, channel, publisher, alone, now);
  const protocol::MessageHead head{.kind = kind, .sender = request.sender, .number = request.number, .leased = leased};
  protocol::SlotMessage message{head, channel, text, 0, deliveries_.addressees(audience)};
  store_.committer.publish(request, {&message, 1}, reply);
}

// The client is held until the reply, so any slot keeps its order. A node that cannot make a record reports no success.
// It still sends the messages once, because they wake the clients that wait for a lock.
void ChannelBroker::publish_before(std::span<protocol::SlotMessage> messages, const Destination& to,
                                   std::string_view reply) {
  const auto audience_of = [this](const protocol::SlotMessage& message) {
    return listeners_.audience(message.head.kind, message.channel, view_.now.mono);
  };
  // Only a head is sure to know all listeners [subscribe-confirmed].
  const auto may_be_heard = [&](const auto& one) { return !audience_of(one).processes.empty() || !own_slot(); };
  const bool must_keep = std::ranges::any_of(messages, may_be_heard);
  if (must_keep && view_.serving() && own_slot()) {
    RequestContext requested;
    requested.now = view_.key_time();
    requested.to = to;
    for (size_t offset = 0; offset < kSlotCount; ++offset) {
      requested.slot = static_cast<Slot>((own_slot().value_or(0) + offset) % kSlotCount);
      if (store_.chains().heads(requested.slot, 0)) return store_.committer.publish(requested, messages, reply);
    }
  }
  if (own_slot()) headed_until_ = view_.table.version() + 1;  // It publishes even without a lease.
  for (const protocol::SlotMessage& message : messages)
    send_once({message.head.kind, message.channel, message.text}, audience_of(message));
  must_keep ? to.receiver->unsettled(0, to) : to.receiver->release(0, to, reply);
}

void ChannelBroker::run(const Execution& request) {
  if (protocol::publishes(*request.command)) return publish(request);
  queries_.run(request);
}

void ChannelBroker::keys_changed(Slot slot, std::string_view ops, const Origin& by) {
  const Record record{slot, store_.chains().applied(slot)};
  bool is_broadcast = false;
  const auto links_for = [&](std::optional<std::string_view> key) {
    std::set<ConnId> links = listeners_.by_prefix(key);
    is_broadcast = is_broadcast || !links.empty();
    return links;
  };
  const auto tell = [&](uint8_t, std::string_view key) {
    invalidations_.changed(record, key, store_.database()->hash_of(key), by, links_for(key));
  };
  engine::for_each_told_change(ops, tell, [&] { invalidations_.changed_all(record, links_for(std::nullopt)); });
  if (is_broadcast && is_uncommitted(record)) store_.chains().want_commit(slot, record.sequence);
}

void ChannelBroker::script_ran(const Destination& to, protocol::ScriptRan&& ran) {
  if (to.link == kNoConn) return clients_.script_ran(to.ticket, ran);
  ran.request = to.request;
  reply_frames_.send(to.link, FrameType::script_ran, ran);
}

// A router can pause between two frames, and may have to tell each key to thousands of clients [fan-out-yields].
void ChannelBroker::tell_invalidations() {
  constexpr size_t kFrameKeysMax = 32;
  invalidations_.release([this](Record record) { return is_uncommitted(record); });
  for (const auto& [link, told] : invalidations_.take()) {
    protocol::Invalidated message;
    message.all = told.all;
    for (const Invalidations::Told::Key& key : told.keys) {
      if (link != kNoConn && message.keys.size() == kFrameKeysMax)
        reply_frames_.send_behind_replies(link, FrameType::invalidated, std::exchange(message, {}));
      if (!told.all) message.keys.push_back({key.key, key.by});
    }
    if (link == kNoConn) {
      clients_.tracking().invalidate(message);
    } else {
      reply_frames_.send_behind_replies(link, FrameType::invalidated, message);
    }
  }
}

void ChannelBroker::update(ConnId leader) {
  tell_invalidations();
  queries_.work();
  confirm_listeners();
  if (own_slot()) {
    headed_at_ = view_.now.mono;
    // Others stop waiting for a head as soon as it has lost its lease, and it may hear of that many maps later.
    if (view_.serving()) headed_until_ = view_.table.version() + 1;
  }
  deliveries_.update();
  if (const std::optional<protocol::Listeners> own = clients_.subscriptions().take_changes()) {
    listeners_.update(view_.identity.incarnation, kNoConn, *own, view_.now.mono);
    own_listeners_.change(*own, view_.now.mono, free_at(*own, 0));
    own_needs_.emplace_back(own->version, needs_of(*own));
  }
  keep_within_memory();
  while (!own_needs_.empty() && !any_uncommitted(own_needs_.front().second)) own_needs_.pop_front();
  if (!own_needs_.empty()) own_listeners_.delay(own_needs_.front().first, view_.now.mono + kCommitRecheck);
  if (!own_listeners_.in_use()) return;
  if (!own_listeners_.is_settled() || is_overfull_) own_listeners_.set_own_room(listeners_.room(shares()));
  const auto link_to = [this](MemberId id) {
    const bool is_absent = view_.table.member(id)->state == protocol::MemberState::absent;
    return is_absent ? kNoConn : members_.link_to(id).value_or(kNoConn);
  };
  own_listeners_.update(view_.table.message(), view_.self, link_to, leader, view_.now.mono);
}

}  // namespace chainring::node
