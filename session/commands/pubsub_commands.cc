// SUBSCRIBE and its kin, and the messages that come of them.

#include <optional>
#include <string>
#include <utility>

#include "base/settings/keyspace_events.h"
#include "base/text.h"
#include "protocol/reply.h"
#include "session/commands/commands.h"
#include "session/session.h"

namespace chainring::session {
namespace {

using protocol::CommandId;
using protocol::ReplyWriter;
using protocol::RespVersion;
using Kind = protocol::ChannelKind;

Kind kind_of(CommandId id) {
  switch (id) {
    case CommandId::psubscribe:
    case CommandId::punsubscribe:
      return Kind::pattern;
    case CommandId::ssubscribe:
    case CommandId::sunsubscribe:
      return Kind::shard;
    default:
      return Kind::channel;
  }
}

void confirm(ReplyWriter& reply, std::string_view event, std::optional<std::string_view> name, size_t count) {
  reply.push(3);
  reply.bulk(event);
  name ? reply.bulk(*name) : reply.null();
  reply.integer(static_cast<int64_t>(count));
}

void unsubscribe(CommandContext& call) {
  const protocol::CommandSpec& command = *protocol::find_command(call.args);
  const Kind kind = kind_of(command.id);
  Subscriptions& subscriptions = call.session.subscriptions();
  std::vector<std::string> names(call.args.begin() + 1, call.args.end());
  if (names.empty()) names = subscriptions.names(call.client.id, kind);
  for (const std::string& name : names) {
    subscriptions.remove(call.client.id, kind, name);
    confirm(call.reply, command.name, name, subscriptions.told_count(call.client.id, kind));
  }
  if (names.empty()) {
    confirm(call.reply, command.name, std::nullopt, subscriptions.told_count(call.client.id, kind));
  }
}

}  // namespace

void add_pubsub_commands(HandlerTable& table) {
  for (const CommandId id : {CommandId::unsubscribe, CommandId::punsubscribe, CommandId::sunsubscribe}) {
    set_handler(table, id, unsubscribe);
  }
}

// The confirmations wait until all nodes know of the subscriptions.
void Session::subscribe(Client& client, const protocol::CommandSpec& command, std::span<const std::string_view> args) {
  if (!backend_.carries_channels()) {
    return answer_error(client, "ERR clients listen to channels at routers and nodes, not at coordinators");
  }
  const Kind kind = kind_of(command.id);
  std::string text;
  ReplyWriter reply(text, client.resp);
  for (const std::string_view name : args.subspan(1)) {
    if (subscriptions_.add(client.id, kind, name)) {
      confirm(reply, command.name, name, subscriptions_.told_count(client.id, kind));
    } else {
      reply.error(concat("ERR a client may listen to at most ", Subscriptions::kNamesMax, " channels"));
    }
  }
  unconfirmed_.push_back({subscriptions_.next_version(), {client.id, open_position(client)}, std::move(text)});
}

void Session::listeners_known(uint64_t version) {
  subscriptions_.known(version);
  while (!unconfirmed_.empty() && unconfirmed_.front().version <= version) {
    const Unconfirmed confirmed = std::move(unconfirmed_.front());
    unconfirmed_.pop_front();
    complete(confirmed.ticket, confirmed.reply);
  }
}

std::optional<protocol::Listeners> Session::take_listener_changes() {
  const std::string_view events = settings_.text(Setting::notify_keyspace_events);
  if (events != told_events_) {
    told_events_ = events;
    subscriptions_.want_events(*parse_keyspace_events(events));
  }
  // A client may have asked again for what it listens to already: then there is a confirmation, and no change.
  std::optional<protocol::Listeners> changes = subscriptions_.take_changes();
  if (!changes && !unconfirmed_.empty() && unconfirmed_.back().version == subscriptions_.next_version()) {
    for (Unconfirmed& one : unconfirmed_) one.version = std::min(one.version, subscriptions_.next_version() - 1);
    listeners_known(subscriptions_.known_version());
  }
  return changes;
}

int64_t Session::deliver(const protocol::Published& published) {
  const bool numbered = published.number != 0;
  uint64_t* const last = numbered ? &last_published_[{published.sender, published.slot}] : nullptr;
  // It was sent again, or comes late from a head that others have followed.
  if (numbered && published.number <= *last) return 0;
  if (numbered) *last = std::max(*last, published.number);
  if (last_published_.size() > kPublishersMax) last_published_.clear();

  std::array<std::string, 2> texts;  // of the message itself, in both versions of RESP
  const std::string_view event = published.kind == Kind::shard ? "smessage" : "message";
  int64_t reached = 0;
  const auto visit = [&](ClientId id, const std::string* pattern, bool confirmed) {
    const Client* const client = find(id);
    if (client == nullptr) return;
    ++reached;
    const auto send = [&](const std::string& text) { confirmed ? push(id, text) : push_behind_confirmation(id, text); };
    if (pattern != nullptr) {
      std::string text;
      ReplyWriter message(text, client->resp);
      message.push(4);
      for (const std::string_view part :
           {std::string_view("pmessage"), std::string_view(*pattern), published.channel, published.message}) {
        message.bulk(part);
      }
      return send(text);
    }
    std::string& text = texts[client->resp == RespVersion::resp3 ? 1 : 0];
    if (text.empty()) {
      ReplyWriter message(text, client->resp);
      message.push(3);
      for (const std::string_view part : {event, published.channel, published.message}) message.bulk(part);
    }
    send(text);
  };
  subscriptions_.for_each_listener(published.kind, published.channel, visit);
  return reached;
}

// Some node counts the client already, so the message has to arrive.
void Session::push_behind_confirmation(ClientId client, std::string_view text) {
  for (auto one = unconfirmed_.rbegin(); one != unconfirmed_.rend(); ++one) {
    if (one->ticket.client != client) continue;
    one->reply.append(text);
    return;
  }
  push(client, text);
}

}  // namespace chainring::session
