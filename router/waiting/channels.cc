#include "router/waiting/channels.h"

#include <bitset>
#include <set>
#include <utility>

#include "base/text.h"
#include "protocol/waiter_id.h"
#include "session/client/message_backlog.h"
#include "session/pubsub/subscriptions.h"
#include "session/pubsub/tracking.h"

namespace chainring::router {

void Channels::on_frame(Lane& lane, const protocol::Frame& frame, Micros now) {
  if (frame.type == protocol::FrameType::invalidated) {
    auto invalidated = frame.read<protocol::Invalidated>();
    if (!invalidated) return;
    for (protocol::Invalidated::Key& changed : invalidated->keys) {
      // Blocking commands name their waiter. No id of a client here is that of a waiter.
      if (!clients_.has(changed.by)) changed.by = protocol::client_of_waiter(changed.by);
    }
    clients_.tracking().invalidate(*invalidated);
  } else if (frame.type == protocol::FrameType::script_ran) {
    const auto ran = frame.read<protocol::ScriptRan>();
    if (!ran) return;
    // When the reply has overtaken it, there are only commands to show.
    const InFlight* const item = lane.find(ran->request);
    const bool waits = item != nullptr && item->kind == InFlight::Kind::request;
    clients_.script_ran(waits ? static_cast<const Outstanding*>(item)->to.ticket : session::Ticket(), *ran);
  } else if (const auto published = listener_links_.on_frame(lane.conn(), frame)) {
    if (published->leased && published->sender == self_) take_lease(*published, now);
  }
}

// The lease counts from when the PUBLISH came here: the head has given it later.
void Channels::take_lease(const protocol::Published& message, Micros now) {
  const auto kind = static_cast<size_t>(message.kind);
  if (message.slot >= kSlotCount || kind >= protocol::kChannelKinds) return;
  const std::optional<Micros> came_at = dispatcher_.came_at(message.slot, message.number);
  if (!came_at) return;
  if (now >= expire_leases_at_) {
    expire_leases_at_ = now + kMicrosPerSecond;
    for (Leases& leases : leases_) std::erase_if(leases, [now](const auto& one) { return one.second <= now; });
  }
  leases_[kind][std::string(message.channel)] = *came_at + protocol::kChannelLease;
}

// Not behind an unanswered request of the client: that may be a message on its way through the head [client-order].
bool Channels::publish_here(const session::ClientRequest& request, Micros now) {
  protocol::Published message;
  if (request.command->id == protocol::CommandId::spublish) message.kind = protocol::ChannelKind::shard;
  message.channel = request.args[1];
  message.message = request.args[2];
  const Leases& leases = leases_[static_cast<size_t>(message.kind)];
  const auto lease = leases.find(message.channel);
  if (!request.alone || lease == leases.end() || now >= lease->second) return false;
  if (!listener_links_.paced().empty()) return false;   // only a head makes a publisher wait [bursts-paced]
  if (!clients_.users().is_current(now)) return false;  // a node has to check the revision [requests-state-revision]
  session::MessageBacklog& backlog = clients_.subscriptions().backlog();
  backlog.begin_delivery();
  const int64_t reached = clients_.subscriptions().deliver(message);
  backlog.end_delivery(message.channel);
  clients_.complete(request.ticket, concat(":", reached, "\r\n"));
  return true;
}

// A head that is lost, or does not head a slot any more, tells nobody of its changes [invalidate-once]. When this
// router has missed an epoch, another head may have served the slot meanwhile.
void Channels::forget_keys_of_lost_heads(const Placing& placing) {
  const auto link_of = [this](Place slot) {
    const Lane* const lane = links_.lane(slot);
    return lane == nullptr ? kNoConn : lane->conn();
  };
  std::bitset<session::kPlaceCount> lost;
  for (const protocol::TableRange& range : table_.message().ranges) {
    for (Place slot = range.first; slot <= range.last; ++slot) {
      const SlotHead head{link_of(slot), range.epoch};
      lost[slot] = head.link != heads_[slot].link || head.epoch > heads_[slot].epoch + 1;
      heads_[slot] = head;
    }
  }
  lost[session::kLockPlace] = std::exchange(leader_link_, links_.leader().conn()) != links_.leader().conn();
  if (lost.none()) return;
  clients_.tracking().forget_keys([placing, lost](std::string_view key) { return lost[placing.place_of(key)]; });
}

void Channels::follow_map(Micros now) {
  if (listener_links_.in_use()) listener_links_.follow_map(table_.message(), kNoMember, now);
}

void Channels::announce_listeners(Micros now) {
  if (std::optional<protocol::Listeners> changes = clients_.subscriptions().take_changes()) {
    listener_links_.change(*std::move(changes), now);
  }
  if (!listener_links_.in_use()) return;
  const auto link_to = [this](MemberId member) {
    const Lane* const lane = links_.member_lane(member);
    return lane == nullptr ? kNoConn : lane->conn();
  };
  listener_links_.update(table_.message(), kNoMember, link_to, links_.leader().conn(), now);
  // A node in no chain may be a head in maps that this router skips. Unless it knows of the subscriptions, its loss
  // would then close the subscribers [gap-closes].
  std::set<MemberId> members = listener_links_.nodes_in_doubt();
  for (const protocol::TableMember& member : table_.message().members) {
    if (member.state == protocol::MemberState::up || member.state == protocol::MemberState::joining)
      members.insert(member.id);
  }
  links_.also_link_to(std::move(members), table_, now);
}

}  // namespace chainring::router
