#include "session/pubsub/listener_links.h"

#include <algorithm>
#include <array>

#include "base/release.h"
#include "session/quarantine/request_digest.h"

namespace chainring::session {
namespace {

constexpr std::string_view kUnknownToHead = "a node served slots without knowing of the subscriptions";

// So many cluster maps it takes at least until an absent node has returned, got slots, lapsed, and lost them again.
constexpr TableVersion kMapsOfBriefReturn = 5;

// A crash during a delivery is blamed on the command that publishes this message [router-crash-once].
struct BlamedMessage {
  [[nodiscard]] RequestDigest digest() const {
    const std::string_view channel = message.channel;
    // No client has published a keyspace event, or the mark of lost messages, which has no channel.
    if (channel.empty() || channel.starts_with("__keyspace@") || channel.starts_with("__keyevent@")) return {};
    const std::string_view name = message.kind == protocol::ChannelKind::shard ? "spublish" : "publish";
    return digest_of(std::array<std::string_view, 3>{name, channel, message.message});
  }

  const protocol::Published message;
};

bool is_live_member(const protocol::TableMember& member) {
  return member.state != protocol::MemberState::absent && member.state != protocol::MemberState::gone;
}

}  // namespace

// ---- messages

std::optional<protocol::Published> ListenerLinks::on_frame(ConnId link, const protocol::Frame& frame) {
  using protocol::FrameType;
  if (frame.type == FrameType::delivery) {
    protocol::Delivery delivery;
    std::string_view text;
    if (!frame.split(delivery, text) || delivery.slot >= kSlotCount) return std::nullopt;
    const BlamedMessage blamed{delivery.with_text(text)};
    const Activity activity(blamed);
    receive(delivery, text);
    unconfirmed_[link].insert(delivery.slot);
    return blamed.message;
  }
  if (frame.type == FrameType::published) {
    const auto published = frame.read<protocol::Published>();
    if (!published) return std::nullopt;
    const BlamedMessage blamed{*published};
    const Activity activity(blamed);
    subscriptions_.deliver(*published);
    return published;
  }
  if (broadcasts_.on_frame(link, frame)) return std::nullopt;
  if (frame.type == FrameType::listeners_known) {
    if (const auto known = frame.read<protocol::ListenersKnown>()) on_known(link, *known);
  } else if (frame.type == FrameType::listeners_missed) {
    if (const auto missed = frame.read<protocol::ListenersMissed>()) on_missed(link, *missed);
  } else if (frame.type == FrameType::delivered_wanted) {
    const auto wanted = frame.read<protocol::DeliveredWanted>();
    if (wanted) unconfirmed_[link].insert(wanted->slots.begin(), wanted->slots.end());
  }
  return std::nullopt;
}

// Each head begins with the first message that is not confirmed, so one id for each slot finds all duplicates.
void ListenerLinks::receive(const protocol::Delivery& delivery, std::string_view text) {
  if (delivery.head.id <= last_received(delivery.slot)) return;
  received_.resize(kSlotCount);
  received_[delivery.slot] = delivery.head.id;
  if (delivery.head.content == protocol::MessageContent::lost) {
    subscriptions_.close(0, delivery.to.version, "a node could not keep the messages for this process any longer");
  } else if (delivery.head.content == protocol::MessageContent::text) {
    subscriptions_.backlog().begin_delivery();
    subscriptions_.deliver_kept(delivery.with_text(text), delivery.to.version, delivery.to.is_overdue);
    subscriptions_.backlog().end_delivery(delivery.channel);
  }
  if (delivery.to.is_overdue) subscriptions_.close_mixed();
}

void ListenerLinks::send_confirmations() {
  if (told_paced_ != paced()) {  // [bursts-paced]
    told_paced_ = paced();
    for (const auto& [id, node] : nodes_) {
      if (node.link != kNoConn) unconfirmed_.try_emplace(node.link);
    }
  }
  for (const auto& [link, slots] : std::exchange(unconfirmed_, {})) {
    protocol::Delivered delivered;
    delivered.paced = told_paced_;
    for (const Slot slot : slots) {
      if (slot < kSlotCount) delivered.slots.push_back({slot, last_received(slot)});
    }
    protocol::send_frame(transport_, link, protocol::FrameType::delivered, delivered);
  }
}

// ---- what the nodes know

// [subscriptions-in-steps]. A node of release 0.6.0 needs the list in one frame.
void ListenerLinks::send_list(Node& node) {
  const bool takes_parts = transport_.version().current() >= kGrowthVersion;
  while (node.listed && node.unanswered_parts < kUnansweredPartsMax) {
    const protocol::Listeners part = subscriptions_.list(*node.listed, takes_parts ? kPartBytes : SIZE_MAX);
    protocol::send_frame(transport_, node.link, protocol::FrameType::listeners, part);
    ++node.unanswered_parts;
    if (!part.goes_on) node.listed.reset();
  }
}

void ListenerLinks::set_own_room(const protocol::ListenerRoom& room) {
  own_room_ = room;
  subscriptions_.shrink_to(room.kept_max);
}

// A change that follows a part of the whole list is a part too. Later parts have the later state of their names.
void ListenerLinks::change(protocol::Listeners changes, Micros now, Micros known_here) {
  version_ = changes.version;
  if (known_here > now) known_here_.emplace_back(changes.version, known_here);
  for (auto& [id, node] : nodes_) {
    if (node.link == kNoConn) continue;
    changes.goes_on = node.listed.has_value();
    if (changes.goes_on) ++node.unanswered_parts;
    protocol::send_frame(transport_, node.link, protocol::FrameType::listeners, changes);
  }
  broadcasts_.change(changes, now);
}

void ListenerLinks::delay(uint64_t version, Micros until) {
  auto at = std::ranges::find_if(known_here_, [version](const auto& known) { return known.first >= version; });
  if (at == known_here_.end() || at->first != version) at = known_here_.emplace(at, version, until);
  at->second = std::max(at->second, until);
}

// The node has said before whether it has missed anything.
void ListenerLinks::on_known(ConnId link, const protocol::ListenersKnown& known) {
  subscriptions_.shrink_to(known.room.kept_max);
  for (auto& [id, node] : nodes_) {
    if (node.link != link) continue;
    node.room = known.room;
    if (known.version == 0) {
      node.unanswered_parts -= std::min<size_t>(node.unanswered_parts, 1);
      continue;
    }
    node.known = std::max(node.known, known.version);
    node.has_answered = true;
    node.may_have_missed = node.is_given_up = false;
  }
}

// A subscription that was confirmed after a node had lost its last slot has missed nothing there [gap-closes].
void ListenerLinks::on_missed(ConnId link, const protocol::ListenersMissed& missed) {
  for (const auto& [id, node] : nodes_) {
    if (node.link != link || missed.idle_since == 0) continue;
    if (missed.idle_since <= node.informed_in && missed.version >= node.informed_of) return;
  }
  subscriptions_.close(missed.version, settled_, kUnknownToHead);
}

void ListenerLinks::update(const protocol::TableMessage& map, MemberId self,
                           const std::function<ConnId(MemberId)>& link_to, ConnId leader, Micros now) {
  send_confirmations();
  due_at_ = kNever;
  follow_map(map, self, now);
  // Until a map names the first heads, one node without a link stands for them.
  if (chains_.empty() && std::ranges::all_of(map.ranges, [](const auto& range) { return range.epoch == 0; }))
    nodes_.try_emplace(kNoMember, Node{.answered_at = now, .needed_at = now, .heads = true});
  for (auto& [id, node] : nodes_) {
    if (id != kNoMember) follow_link(node, link_to(id), now);
    send_list(node);
    check_for_gap(node, now);
    if (node.known < settled_) continue;
    node.informed_in = map_version_;
    node.informed_of = settled_;
  }
  if (broadcasts_.in_use()) broadcasts_.update(informed_nodes(self), leader, now);
  due_at_ = std::min(due_at_, broadcasts_.next_tick());
  settle(now);
}

BroadcastSources::Nodes ListenerLinks::informed_nodes(MemberId self) const {
  const auto is_informed = [](const Node& node) { return node.is_live && node.has_answered; };
  BroadcastSources::Nodes found{{}, false, last_member_, last_loss_};
  for (const auto& [id, node] : nodes_) {
    if (is_informed(node)) found.informed.push_back(node.link);
  }
  found.lacks_head = std::ranges::any_of(chains_, [&](const std::vector<MemberId>& chain) {
    return chain.front() != self && !is_informed(nodes_.at(chain.front()));
  });
  return found;
}

// Two nodes may have two links. A later link gets a higher version, by which the node ignores late frames of the other.
void ListenerLinks::follow_link(Node& node, ConnId link, Micros now) {
  if (link == node.link) return;
  if (link != kNoConn && node.link != kNoConn && transport_.output(node.link) != nullptr) return;
  node.has_answered = false;
  node.link = kNoConn;
  node.room = {};
  node.listed.reset();
  if (link == kNoConn) return;
  if (std::exchange(node.was_told, true)) change(subscriptions_.next_version(), now);
  node.link = link;
  node.listed.emplace();
  node.unanswered_parts = 0;
}

void ListenerLinks::follow_map(const protocol::TableMessage& map, MemberId self, Micros now) {
  if (map.version == map_version_) return;
  check_for_loss(map);
  const bool may_hide_heads = follow_epochs(map);
  const bool has_skipped = map.version > map_version_ + 1;
  const bool may_hide_return = map.version >= map_version_ + kMapsOfBriefReturn;
  map_version_ = map.version;
  std::set<MemberId> listed, live, gone, heads, in_chains;
  for (const protocol::TableMember& member : map.members) {
    if (member.id == self) continue;
    listed.insert(member.id);
    if (is_live_member(member)) live.insert(member.id);
    if (member.state == protocol::MemberState::gone) gone.insert(member.id);
    nodes_.try_emplace(member.id, Node{.answered_at = now});
  }
  for (const std::vector<MemberId>& chain : chains_) {
    heads.insert(chain.front());
    in_chains.insert(chain.begin(), chain.end());
  }
  for (auto& [id, node] : nodes_) {
    const bool was_live = std::exchange(node.is_live, live.contains(id));
    const bool was_gone = std::exchange(node.is_gone, gone.contains(id));
    // A node may also have been a head in the maps that this process has not seen [gap-closes].
    const bool may_have_run = was_live || node.is_live || (may_hide_return && !was_gone);
    const bool is_named_head = was_live && has_skipped && heads.contains(id);
    const bool may_have_headed = node.heads || (may_have_run && may_hide_heads) || is_named_head;
    if (may_have_headed && node.known < settled_ && !std::exchange(node.may_have_missed, true) && !node.heads)
      node.needed_at = now;
    node.is_in_chain = in_chains.contains(id);
    if (!std::exchange(node.heads, node.is_live && heads.contains(id)) && node.heads) node.needed_at = now;
    if (may_have_run && !node.is_live && std::exchange(node.may_have_missed, false))
      subscriptions_.close(node.known, settled_, kUnknownToHead);
  }
  std::erase_if(nodes_, [&](const auto& node) { return !listed.contains(node.first); });
}

bool ListenerLinks::follow_epochs(const protocol::TableMessage& map) {
  Epoch active = 0, intended = 0;
  for (const protocol::TableRange& range : map.ranges) {
    active = std::max(active, range.epoch);
    intended = std::max(intended, range.next_epoch);
  }
  const bool may_hide_heads = map.version > map_version_ + 1 && active > next_epoch_max_;
  next_epoch_max_ = intended == 0 ? active + 1 : std::max(active, intended);  // each intention takes the next epoch
  return may_hide_heads;
}

std::set<MemberId> ListenerLinks::nodes_in_doubt() const {
  std::set<MemberId> members;
  for (const auto& [id, node] : nodes_) {
    if (node.is_live && node.may_have_missed) members.insert(id);
  }
  return members;
}

// Messages are only in memory, so they are also lost when a slot comes back from a disk.
void ListenerLinks::check_for_loss(const protocol::TableMessage& map) {
  std::set<MemberId> running;
  MemberId last_member = last_member_, new_members = 0;
  for (const protocol::TableMember& member : map.members) {
    if (member.state != protocol::MemberState::gone) running.insert(member.id);
    if (member.id > last_member_ && is_live_member(member)) ++new_members;
    last_member = std::max(last_member, member.id);
  }
  const auto is_lost = [&](const std::vector<MemberId>& chain) {
    return std::ranges::none_of(chain, [&](MemberId id) { return running.contains(id); });
  };
  if (map_version_ != 0 && (map.last_loss > last_loss_ || std::ranges::any_of(chains_, is_lost)))
    subscriptions_.close(0, settled_, "all nodes that held a slot have exited");
  // A member may have come and gone in the maps that this process has not seen.
  if (map_version_ != 0 && map.version > map_version_ + 1 && last_member > last_member_ + new_members)
    subscriptions_.close(0, settled_, kUnknownToHead);
  last_loss_ = map.last_loss;
  last_member_ = last_member;
  chains_.clear();
  for (const protocol::TableRange& range : map.ranges) {
    if (!is_lost(range.chain)) chains_.insert(range.chain);
  }
}

void ListenerLinks::check_for_gap(Node& node, Micros now) {
  if (node.has_answered) {
    node.answered_at = node.needed_at = now;
    return;
  }
  const Micros patience = kCutOffTimeouts * subscriptions_.request_timeout();
  if (now >= node.answered_at + patience) node.known = 0;  // it is going to forget the listeners
  node.may_have_missed |= node.heads && node.known < settled_;
  if (!node.heads && !node.may_have_missed) return;
  if (now >= node.needed_at + patience) {
    subscriptions_.close(0, version_, "a node that serves slots has been unreachable for twice request-timeout-ms");
    node.needed_at = now;
    node.is_given_up = true;
    node.may_have_missed = false;
  }
  due_at_ = std::min(due_at_, node.needed_at + patience);
}

void ListenerLinks::settle(Micros now) {
  if (settled_ == version_) return;
  while (!known_here_.empty() && known_here_.front().second <= now) known_here_.pop_front();
  uint64_t known = version_;
  if (!known_here_.empty()) {
    known = known_here_.front().first - 1;
    due_at_ = std::min(due_at_, known_here_.front().second);
  }
  known = std::min(known, broadcasts_.confirmable(now));
  protocol::ListenerRoom room = own_room_;
  for (const auto& [id, node] : nodes_) {
    room.for_any = std::min(room.for_any, node.room.for_any);
    room.for_small = std::min(room.for_small, node.room.for_small);
    const bool is_needed = node.link != kNoConn || (node.heads && !node.is_given_up);
    const bool may_return = node.is_live && node.is_in_chain && now < node.answered_at + kPatience;
    if (is_needed || may_return) known = std::min(known, node.known);
    if (!is_needed && may_return) due_at_ = std::min(due_at_, node.answered_at + kPatience);
  }
  if (known <= settled_) return;
  settled_ = known;
  subscriptions_.known(known, room);
}

}  // namespace chainring::session
