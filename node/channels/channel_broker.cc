#include "node/channels/channel_broker.h"

#include <algorithm>
#include <optional>
#include <set>

#include "base/text.h"
#include "engine/change/told_changes.h"
#include "protocol/glob.h"
#include "session/pubsub/subscriptions.h"
#include "session/pubsub/tracking.h"

namespace chainring::node {

using protocol::ChannelKind;
using protocol::CommandId;
using protocol::FrameType;

void ChannelBroker::on_frame(Incarnation from, ConnId via, const protocol::Frame& frame) {
  if (frame.type == FrameType::listeners) {
    const auto told = frame.read<protocol::Listeners>();
    if (!told) return;
    const auto [newest, first] = told_by_.try_emplace(from, via);
    const ConnId before = std::exchange(newest->second, via);
    if (!first && before != via) listeners_.forget(before);  // its end may be noticed later
    listeners_.update(via, *told);
    know(via, *told, from);
  } else if (frame.type == FrameType::listeners_known) {
    if (const auto known = frame.read<protocol::ListenersKnown>()) own_listeners_.known(via, known->version);
  } else if (frame.type != FrameType::published) {
    return;
  } else if (const auto published = frame.read<protocol::Published>()) {
    clients_.subscriptions().deliver(*published);
  }
}

void ChannelBroker::link_closed(ConnId link) {
  reply_frames_.forget(link);
  listeners_.forget(link);
  invalidations_.forget_link(link);
  std::erase_if(known_, [link](const Known& known) { return known.link == link; });
  std::erase_if(told_by_, [link](const auto& process) { return process.second == link; });
}

int64_t ChannelBroker::listeners(std::string_view channel, bool sharded) {
  return listeners_.audience(sharded ? ChannelKind::shard : ChannelKind::channel, channel).clients;
}

// A node that has just become the head of a slot does not know the leases that the head before it has given.
Micros ChannelBroker::free_at(const protocol::Listeners& told, Incarnation from) {
  const TableVersion applied = store_.chains().membership().table_version();
  if (std::exchange(table_version_, applied) != applied) table_applied_at_ = view_.now.mono;
  return std::max(leases_.held_until(told, from), table_applied_at_ + ChannelLeases::kHeldFor);
}

// Who hears that a version is known takes all earlier ones for known.
void ChannelBroker::know(ConnId link, const protocol::Listeners& told, Incarnation from) {
  Known known{link, told.version, free_at(told, from)};
  for (const Known& earlier : known_) {
    if (earlier.link == link) known.at = std::max(known.at, earlier.at);
  }
  known_.push_back(known);
}

void ChannelBroker::send_late_answers() {
  const Micros now = view_.now.mono;
  std::erase_if(known_, [&](const Known& known) {
    if (known.at <= now)
      reply_frames_.send(known.link, FrameType::listeners_known, protocol::ListenersKnown{known.version});
    return known.at <= now;
  });
  std::erase_if(late_answers_, [&](const LateAnswer& late) {
    if (late.at <= now) late.to.receiver->release(late.slot, late.to, late.reply);
    return late.at <= now;
  });
}

Micros ChannelBroker::next_tick() const {
  Micros next = own_listeners_.next_tick();
  for (const Known& known : known_) next = std::min(next, known.at);
  for (const LateAnswer& late : late_answers_) next = std::min(next, late.at);
  return next;
}

int64_t ChannelBroker::publish(protocol::Published message) {
  if (listeners_.empty()) return 0;
  const Listeners::Audience audience = listeners_.audience(message.kind, message.channel);
  const auto publisher = message.number == 0 ? told_by_.end() : told_by_.find(message.sender);
  const bool alone =
      publisher != told_by_.end() && audience.links.size() == 1 && audience.links.contains(publisher->second);
  const Incarnation process = message.number == 0 ? view_.identity.incarnation : message.sender;
  message.leased = leases_.published(message.kind, message.channel, process, alone, view_.now.mono);
  for (const ConnId link : audience.links) {
    if (link == kNoConn) {
      clients_.subscriptions().deliver(message);
    } else {
      reply_frames_.publish(link, message);
    }
  }
  return audience.clients;
}

void ChannelBroker::release(Slot /*slot*/, const Destination& /*to*/, std::string_view encoded) {
  const auto message = decode<protocol::Published>(encoded);
  ASSERT(message.has_value(), "the store makes whole messages");
  publish(*message);
}

Micros ChannelBroker::run(const protocol::CommandSpec& command, std::span<const std::string_view> args,
                          const protocol::Published& origin, protocol::ReplyWriter& reply) {
  const bool sharded = command.id == CommandId::spublish || command.id == CommandId::pubsub_shardchannels ||
                       command.id == CommandId::pubsub_shardnumsub;
  const ChannelKind kind = sharded ? ChannelKind::shard : ChannelKind::channel;
  switch (command.id) {
    case CommandId::publish:
    case CommandId::spublish: {
      protocol::Published message = origin;
      message.kind = kind;
      message.channel = args[1];
      message.message = args[2];
      reply.integer(publish(message));
      return leases_.held_until(kind, args[1], origin.sender);
    }
    case CommandId::pubsub_numpat:
      reply.integer(static_cast<int64_t>(listeners_.names(ChannelKind::pattern).size()));
      return 0;
    case CommandId::pubsub_numsub:
    case CommandId::pubsub_shardnumsub:
      reply.array(2 * (args.size() - 2));
      for (const std::string_view channel : args.subspan(2)) {
        reply.bulk(channel);
        reply.integer(listeners_.count(kind, channel));
      }
      return 0;
    default:
      break;
  }
  if (args.size() > 3) {
    reply.error(concat("ERR unknown subcommand or wrong number of arguments for '", args[1], "'. Try PUBSUB HELP."));
    return 0;
  }
  std::vector<std::string_view> names = listeners_.names(kind);
  if (args.size() == 3) {
    protocol::Glob pattern(args[2]);
    std::erase_if(names, [&pattern](std::string_view name) { return !pattern.matches(name); });
  }
  reply.array(names.size());
  for (const std::string_view name : names) reply.bulk(name);
  return 0;
}

void ChannelBroker::keys_changed(Slot slot, std::string_view ops, const Origin& by) {
  const auto tell = [&](uint8_t, std::string_view key) {
    invalidations_.changed(slot, key, store_.database()->hash_of(key), by);
    if (!listeners_.any_prefix()) return;
    for (const ConnId link : listeners_.by_prefix(key)) invalidations_.tell(link, key, by);
  };
  const auto tell_all = [&] {
    invalidations_.changed_all(slot);
    for (const ConnId link : listeners_.by_prefix(std::nullopt)) invalidations_.tell_all(link);
  };
  engine::for_each_told_change(ops, tell, tell_all);
}

void ChannelBroker::script_ran(const Destination& to, protocol::ScriptRan&& ran) {
  if (to.link == kNoConn) return clients_.script_ran(to.ticket, ran);
  ran.request = to.request;
  reply_frames_.send(to.link, FrameType::script_ran, ran);
}

void ChannelBroker::tell_invalidations() {
  for (const auto& [link, told] : invalidations_.take()) {
    protocol::Invalidated message;
    message.all = told.all;
    std::set<std::string_view> named;
    for (const Invalidations::Told::Key& key : told.keys) {
      if (!told.all && named.insert(key.key).second) message.keys.push_back({key.key, key.by});
    }
    if (link == kNoConn) {
      clients_.tracking().invalidate(message);
    } else {
      reply_frames_.send_behind_replies(link, FrameType::invalidated, message);
    }
  }
}

void ChannelBroker::update() {
  tell_invalidations();
  send_late_answers();
  if (const std::optional<protocol::Listeners> own = clients_.subscriptions().take_changes()) {
    listeners_.update(kNoConn, *own);
    own_listeners_.change(*own, view_.now.mono, free_at(*own, 0));
  }
  if (!own_listeners_.in_use()) return;
  std::vector<ConnId> open;
  size_t others = 0;
  for (const protocol::TableMember& member : view_.table.message().members) {
    const bool up = member.state != protocol::MemberState::gone && member.state != protocol::MemberState::absent;
    if (member.id == view_.self || !up) continue;
    ++others;
    if (const std::optional<ConnId> link = members_.link_to(member.id)) open.push_back(*link);
  }
  own_listeners_.update(open, others, view_.now.mono);
}

}  // namespace chainring::node
