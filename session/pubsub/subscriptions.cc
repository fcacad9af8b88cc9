#include "session/pubsub/subscriptions.h"

#include <algorithm>

#include "base/settings/keyspace_events.h"
#include "protocol/slot.h"
#include "session/client/connections.h"

namespace chainring::session {
namespace {

using protocol::CommandId;
using protocol::ReplyWriter;
using protocol::RespVersion;
using Kind = protocol::ChannelKind;

uint64_t audience_part(ClientId client) {
  const uint64_t spread = client * 0x9e3779b97f4a7c15;
  return spread ^ (spread >> 29);
}

Kind kind_of(CommandId id) {
  if (id == CommandId::psubscribe || id == CommandId::punsubscribe) return Kind::pattern;
  return id == CommandId::ssubscribe || id == CommandId::sunsubscribe ? Kind::shard : Kind::channel;
}

}  // namespace

// The confirmations wait until all nodes know of the subscriptions.
void Subscriptions::subscribe(Client& client, const protocol::CommandSpec& command,
                              std::span<const std::string_view> args) {
  if (!env_.role.has_pubsub) {
    return connections_.answer_error(client,
                                     "ERR coordinators do not support subscriptions; connect to a router or a node");
  }
  std::string text;
  ReplyWriter reply(text, client.options.resp);
  for (const std::string_view name : args.subspan(1)) {
    const size_t present = count(client.id, Kind::channel) + count(client.id, Kind::pattern);
    if (env_.role.is_sentinel && (present >= kSentinelNamesMax || name.size() > kSentinelNameBytesMax)) {
      reply.error(concat("ERR a client of a Sentinel port may subscribe to at most ", kSentinelNamesMax,
                         " channels, with names of at most ", kSentinelNameBytesMax, " bytes"));
    } else if (add(client, kind_of(command.id), name)) {
      confirm(client, command, name, reply);
    } else {
      reply.error(concat("ERR a client may subscribe to at most ", kNamesMax, " channels"));
    }
  }
  confirm_later({client.id, connections_.open_position(client)}, std::move(text));
}

void Subscriptions::unsubscribe(Client& client, std::span<const std::string_view> args, ReplyWriter& reply) {
  const protocol::CommandSpec& command = *protocol::find_command(args);
  const Kind kind = kind_of(command.id);
  std::vector<std::string> ended(args.begin() + 1, args.end());
  if (ended.empty()) ended.assign(names(client.id, kind).begin(), names(client.id, kind).end());
  for (const std::string& name : ended) {
    remove(client, kind, name);
    confirm(client, command, name, reply);
  }
  if (ended.empty()) confirm(client, command, std::nullopt, reply);
}

// The count is that of sharded channels, or of channels and patterns together.
void Subscriptions::confirm(const Client& client, const protocol::CommandSpec& command,
                            std::optional<std::string_view> name, ReplyWriter& reply) const {
  const auto of = [&](Kind kind) { return std::ssize(names(client.id, kind)); };
  reply.push(3);
  reply.bulk(command.name);
  name ? reply.bulk(*name) : reply.null();
  reply.integer(kind_of(command.id) == Kind::shard ? of(Kind::shard) : of(Kind::channel) + of(Kind::pattern));
}

bool Subscriptions::add(Client& client, Kind kind, std::string_view name) {
  const auto index = static_cast<size_t>(kind);
  auto& own = clients_[client.id];
  if (own[index].contains(name)) return true;
  size_t names = 0;
  for (const auto& of_kind : own) names += of_kind.size();
  if (names >= kNamesMax) return false;
  own[index].emplace(name);
  const auto at = listeners_[index].try_emplace(std::string(name)).first;
  if (kind == Kind::pattern && !at->second.glob) at->second.glob.emplace(at->first);
  at->second.clients.emplace(client.id, version_ + 1);
  at->second.audience += audience_part(client.id);
  if (kind != Kind::prefix) client.listens = true;  // prefixes of keys are no channels
  changed_.emplace(kind, name);
  return true;
}

void Subscriptions::remove(Client& client, Kind kind, std::string_view name) {
  const auto index = static_cast<size_t>(kind);
  const auto own = clients_.find(client.id);
  if (own == clients_.end()) return;
  const auto named = own->second[index].find(name);
  if (named == own->second[index].end()) return;
  changed_.emplace(kind, name);
  const auto listened = listeners_[index].find(name);
  listened->second.clients.erase(client.id);
  listened->second.audience -= audience_part(client.id);
  if (listened->second.clients.empty()) listeners_[index].erase(listened);
  own->second[index].erase(named);
  client.listens =
      count(client.id, Kind::channel) + count(client.id, Kind::pattern) + count(client.id, Kind::shard) > 0;
  if (!client.listens && count(client.id, Kind::prefix) == 0) clients_.erase(own);
}

void Subscriptions::remove_all(Client& client, Kind kind) {
  for (const std::string& name : Names(names(client.id, kind))) remove(client, kind, name);
}

void Subscriptions::forget(Client& client) {
  for (const Kind kind : {Kind::channel, Kind::pattern, Kind::shard, Kind::prefix}) remove_all(client, kind);
}

const Subscriptions::Names& Subscriptions::names(ClientId client, Kind kind) const {
  static const Names kNone;
  const auto own = clients_.find(client);
  return own == clients_.end() ? kNone : own->second[static_cast<size_t>(kind)];
}

bool Subscriptions::has_prefix_in_force(ClientId client) const {
  return std::ranges::any_of(names(client, Kind::prefix), [&](const std::string& prefix) {
    return listeners_[static_cast<size_t>(Kind::prefix)].at(prefix).clients.at(client) <= known_;
  });
}

std::vector<std::string> Subscriptions::covering_prefixes(size_t bytes_max) const {
  std::vector<std::string> prefixes;
  size_t bytes = 0;
  for (const auto& [prefix, listened] : listeners_[static_cast<size_t>(Kind::prefix)]) {
    bytes += prefix.size() + protocol::kPrefixOverheadBytes;
    if (bytes > bytes_max) return {std::string()};
    prefixes.push_back(prefix);
  }
  return prefixes;
}

std::optional<protocol::Listeners> Subscriptions::take_changes() {
  const uint32_t events_before = events_;
  if (const std::string_view text = env_.settings.text(Setting::notify_keyspace_events); text != events_text_) {
    events_text_ = text;
    events_ = *parse_keyspace_events(text);
  }
  if (changed_.empty() && events_ == events_before) {
    if (unconfirmed_.empty() || unconfirmed_.back().version <= version_) return std::nullopt;
    // A client has asked again for what it listens to already: there is a confirmation, and no change.
    for (Unconfirmed& one : unconfirmed_) one.version = std::min(one.version, version_);
    known(known_);
    return std::nullopt;
  }
  protocol::Listeners told;
  told.version = ++version_;
  told.events = events_;
  for (const auto& [kind, name] : changed_) {
    const auto& names = listeners_[static_cast<size_t>(kind)];
    const auto at = names.find(name);
    told.names.push_back({kind, name, at == names.end() ? 0 : static_cast<uint32_t>(at->second.clients.size())});
  }
  changed_.clear();
  return told;
}

protocol::Listeners Subscriptions::all() const {
  protocol::Listeners told;
  told.version = version_;
  told.whole = true;
  told.events = events_;
  for (const Kind kind : {Kind::channel, Kind::pattern, Kind::shard, Kind::prefix}) {
    for (const auto& [name, listened] : listeners_[static_cast<size_t>(kind)]) {
      told.names.push_back({kind, name, static_cast<uint32_t>(listened.clients.size())});
    }
  }
  return told;
}

void Subscriptions::known(uint64_t version) {
  known_ = version;
  while (!unconfirmed_.empty() && unconfirmed_.front().version <= version) {
    const Unconfirmed confirmed = std::move(unconfirmed_.front());
    unconfirmed_.pop_front();
    Client* const client = connections_.find_alive(confirmed.ticket.client);
    if (client != nullptr) connections_.complete(*client, confirmed.ticket.position, confirmed.reply);
  }
}

void Subscriptions::for_each_match(const protocol::Published& published, const auto& visit) {
  if (published.kind != Kind::channel && published.kind != Kind::shard) return;
  const std::string_view channel = published.channel;
  CommonMessage body{published.message, protocol::key_hash(channel)};
  auto& channels = listeners_[static_cast<size_t>(published.kind)];
  const std::string_view event = published.kind == Kind::shard ? "smessage" : "message";
  if (const auto at = channels.find(channel); at != channels.end()) visit(at->second, {event, channel}, body);
  if (published.kind != Kind::channel) return;
  connections_.count_deliveries(listeners_[static_cast<size_t>(Kind::pattern)].size(), channel.size());
  std::set<const Listened*> undecided;
  for (auto& [pattern, listened] : listeners_[static_cast<size_t>(Kind::pattern)]) {
    const std::optional<bool> matches = listened.glob->try_match(channel);
    if (!matches.has_value()) undecided.insert(&listened);
    if (matches.value_or(false)) visit(listened, {"pmessage", pattern, channel}, body);
  }
  if (undecided.empty()) return;
  close_if([&](const Listened& listened, uint64_t) { return undecided.contains(&listened); },
           "their pattern takes too long to match a long channel name; shorten the text between its stars");
}

int64_t Subscriptions::deliver(const protocol::Published& published) {
  int64_t reached = 0;
  for_each_match(published, [&](const Listened& listened, std::initializer_list<std::string_view> parts,
                                CommonMessage& body) { reached += send(listened, parts, body); });
  return reached;
}

void Subscriptions::deliver_kept(const protocol::Published& published, uint64_t version, bool is_overdue) {
  const bool is_foreign =
      !published.channel.starts_with("__keyspace@") && protocol::slot_of(published.channel) != published.slot;
  for_each_match(published,
                 [&](Listened& listened, std::initializer_list<std::string_view> parts, CommonMessage& body) {
                   listened.has_several_slots |= listened.last_slot.value_or(published.slot) != published.slot;
                   listened.has_foreign_slot |= is_foreign;
                   listened.last_slot = published.slot;
                   may_have_mixed_ |= listened.is_mixed();
                   if (!is_overdue || !listened.is_mixed()) send(listened, parts, body, version);
                 });
}

void Subscriptions::close_if(const auto& is_concerned, std::string_view why) {
  size_t closed = 0;
  for (const Kind kind : {Kind::channel, Kind::pattern, Kind::shard}) {
    for (const auto& [name, listened] : listeners_[static_cast<size_t>(kind)]) {
      for (const auto& [id, since] : listened.clients) {
        Client* const client = is_concerned(listened, since) ? connections_.find_alive(id) : nullptr;
        if (client == nullptr) continue;
        connections_.kill(*client);
        ++closed;
      }
    }
  }
  if (closed > 0) env_.log.warning(concat("closed ", closed, " subscribers that may have missed messages: ", why));
}

void Subscriptions::close(uint64_t above, uint64_t through, std::string_view why) {
  if (std::max(above, closed_through_) >= through) return;  // each slot may report the same loss
  if (above == 0) closed_through_ = std::min(through, version_);
  close_if([&](const Listened&, uint64_t since) { return since > above && since <= through; }, why);
}

void Subscriptions::close_mixed() {
  if (!std::exchange(may_have_mixed_, false)) return;
  close_if([](const Listened& listened, uint64_t) { return listened.is_mixed(); },
           "this process was too slow to keep the messages from several slots in order");
}

void Subscriptions::deliver_to(ClientId client, std::string_view channel, std::span<const std::string> messages,
                               bool to_patterns) {
  const auto only_client = [client](const Listened& all) { return Listened{{*all.clients.find(client)}, {}}; };
  if (names(client, Kind::channel).contains(channel)) {
    const Listened one = only_client(listeners_[static_cast<size_t>(Kind::channel)].find(channel)->second);
    for (const std::string& message : messages) {
      CommonMessage body{message};
      send(one, {"message", channel}, body);
    }
  }
  if (!to_patterns) return;
  for (const std::string& pattern : names(client, Kind::pattern)) {
    Listened& all = listeners_[static_cast<size_t>(Kind::pattern)].find(pattern)->second;
    if (!all.glob || !all.glob->matches(channel)) continue;
    const Listened one = only_client(all);
    for (const std::string& message : messages) {
      CommonMessage body{message};
      send(one, {"pmessage", pattern, channel}, body);
    }
  }
}

MessageBacklog& Subscriptions::backlog() const { return connections_.messages(); }

// The clients of one name share the whole text. A body that is pushed apart is also shared with other names, but then
// each client needs two shares of its own. The way that takes less memory is chosen [stored-once].
int64_t Subscriptions::send(const Listened& listened, std::initializer_list<std::string_view> parts,
                            CommonMessage& body, uint64_t version) {
  constexpr size_t kApartBytesMin = 512;
  const size_t size = body.bytes.size();
  const bool is_apart =
      size > std::clamp(2 * kQueuedShareBytes * listened.clients.size(), kApartBytesMin, kCopiedBytesMax);
  std::array<std::string, 2> texts;  // in both versions of RESP
  std::array<CommonMessage, 2> messages;
  for (const auto& [id, since] : listened.clients) {
    if (since > version) continue;
    const RespVersion resp = connections_.find(id)->options.resp;  // a client is forgotten here before it goes
    const size_t form = resp == RespVersion::resp3 ? 1 : 0;
    if (texts[form].empty()) {
      ReplyWriter text(texts[form], resp);
      text.push(parts.size() + 1);
      for (const std::string_view part : parts) text.bulk(part);
      is_apart ? text.raw(concat('$', size, "\r\n")) : text.bulk(body.bytes);
      messages[form].bytes = texts[form];
      messages[form].audience = listened.audience + form;
    }
    // Some node counts an unconfirmed client already, so the message has to arrive.
    const std::optional<uint64_t> behind = since <= known_ ? std::nullopt : position_of_confirmation(id);
    if (is_apart || listened.clients.size() == 1) {
      connections_.push(id, texts[form], behind);
    } else {
      connections_.push(id, messages[form], behind);
    }
    if (!is_apart) continue;
    connections_.push(id, body, behind);
    connections_.push(id, "\r\n", behind);
  }
  return std::ssize(listened.clients);
}

std::optional<uint64_t> Subscriptions::position_of_confirmation(ClientId client) const {
  for (auto one = unconfirmed_.rbegin(); one != unconfirmed_.rend(); ++one) {
    if (one->ticket.client == client) return one->ticket.position;
  }
  return std::nullopt;
}

}  // namespace chainring::session
