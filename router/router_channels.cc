// Channels: the nodes know what this router's clients listen to, and send it their messages.

#include <algorithm>
#include <optional>
#include <vector>

#include "base/text.h"

#include "router/router.h"

namespace chainring::router {

void Router::on_channel_frame(Lane& lane, const protocol::Frame& frame) {
  if (frame.type == protocol::FrameType::listeners_known) {
    if (const auto known = decode<protocol::ListenersKnown>(frame.payload)) {
      listener_links_.known(lane.conn(), known->version);
    }
  } else if (frame.type == protocol::FrameType::invalidated) {
    auto invalidated = decode<protocol::Invalidated>(frame.payload);
    if (!invalidated) return;
    for (protocol::Invalidated::Key& changed : invalidated->keys) {
      // Blocking commands name their waiter. No id of a client here is that of a waiter.
      if (!clients_.has(changed.by)) changed.by = WaitingKeys::client_of(changed.by);
    }
    clients_.invalidate(*invalidated);
  } else if (const auto published = decode<protocol::Published>(frame.payload)) {
    const bool leased = published->leased && published->sender == identity_.incarnation &&
                        published->slot < kSlotCount && static_cast<size_t>(published->kind) < protocol::kChannelKinds;
    const std::optional<Micros> sent_at =
        leased ? dispatcher_.came_at(published->slot, published->number) : std::nullopt;
    if (sent_at) own_channels_.lease(published->kind, published->channel, *sent_at, now_.mono);
    clients_.deliver(*published);
  }
}

// When the reply has overtaken it, there are only commands to show.
void Router::on_script_ran(Lane& lane, std::string_view payload) {
  const auto ran = decode<protocol::ScriptRan>(payload);
  if (!ran) return;
  const InFlight* const item = lane.find(ran->request);
  const bool waits = item != nullptr && item->kind == InFlight::Kind::request;
  clients_.script_ran(waits ? static_cast<const Outstanding*>(item)->to.ticket : session::Ticket(), *ran);
}

// PUBLISH, when this router carries the channel by itself. Returns false when the channel's head has to. That is so,
// too, behind a request of the client that is not answered: it may be a message on its way through the head
// [client-order].
bool Router::carry_here(const session::ClientRequest& request) {
  protocol::Published message;
  if (request.command->id == protocol::CommandId::spublish) message.kind = protocol::ChannelKind::shard;
  message.channel = request.args[1];
  message.message = request.args[2];
  if (!request.alone || !own_channels_.carries(message.kind, message.channel, now_.mono)) return false;
  clients_.complete(request.ticket, concat(":", clients_.deliver(message), "\r\n"));
  return true;
}

// Whether heads tell of changes of all that the request reads, which was routed last.
bool Router::can_track() const {
  if (plan_.kind == Plan::Kind::one_place) return is_slot(plan_.place);
  const auto in_slot = [](const Plan::Key& key) { return is_slot(key.place); };
  return plan_.kind == Plan::Kind::split && std::all_of(plan_.keys.begin(), plan_.keys.end(), in_slot);
}

// A head that is lost, or does not head a slot any more, tells nobody of its changes [invalidate-once]. When this
// router has missed an epoch, another head may have served the slot meanwhile.
void Router::forget_keys_of_lost_heads() {
  std::vector<SlotHead> heads(kSlotCount);
  for (Place slot = 0; slot < kSlotCount; ++slot) {
    const Lane* const lane = links_.lane(slot);
    heads[slot].link = lane == nullptr ? kNoConn : lane->conn();
    if (table_.has_ranges()) heads[slot].epoch = table_.range(static_cast<Slot>(slot)).epoch;
  }
  const Placing placing{lock_prefixes_, table_.placement()};
  if (clients_.tracked_keys() > 0) {
    clients_.forget_keys([&](std::string_view key) {
      const Place place = placing.place_of(key);
      return is_slot(place) &&
             (heads[place].link != heads_[place].link || heads[place].epoch > heads_[place].epoch + 1);
    });
  }
  heads_ = std::move(heads);
}

void Router::tell_listeners() {
  if (const std::optional<protocol::Listeners> changes = clients_.take_listener_changes()) {
    listener_links_.change(*changes, now_.mono);
  }
  if (!listener_links_.in_use()) return;
  std::vector<ConnId> open;
  for (const Lane* const lane : links_.open_node_lanes()) open.push_back(lane->conn());
  listener_links_.update(open, links_.node_count(), now_.mono);
}

}  // namespace chainring::router
