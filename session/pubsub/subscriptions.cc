#include "session/pubsub/subscriptions.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "base/settings/keyspace_events.h"
#include "protocol/channels/listened.h"
#include "protocol/channels/name_table.h"
#include "protocol/channels/pattern_index.h"
#include "protocol/slot.h"
#include "session/client/connections.h"
#include "session/pubsub/subscription_sets.h"

namespace chainring::session {
namespace {

using protocol::Holder;
using protocol::Listened;
using protocol::ReplyWriter;
using protocol::RespVersion;

// See CommonMessage.
uint64_t audience_of(std::span<const Holder> clients) {
  uint64_t audience = 0;
  for (const Holder& client : clients) {
    const uint64_t spread = client.id * 0x9e3779b97f4a7c15;
    audience += spread ^ (spread >> 29);
  }
  return audience;
}

}  // namespace

bool Subscriptions::has_prefix_in_force(ClientId client) const {
  bool is_in_force = false;
  const protocol::NameSet& prefixes = names(client, Kind::prefix);
  for (auto at = prefixes.begin(); at != prefixes.end() && !is_in_force; ++at)
    is_in_force = (*at)->holder(client)->value <= window_.known();
  return is_in_force;
}

std::vector<std::string> Subscriptions::covering_prefixes(size_t bytes_max) const {
  std::vector<std::string> prefixes;
  size_t bytes = 0;
  for (const Listened* const prefix : sets_.table().names(Kind::prefix)) {
    bytes += prefix->name().size() + protocol::kPrefixOverheadBytes;
    if (bytes > bytes_max) return {std::string()};
    prefixes.emplace_back(prefix->name());
  }
  return prefixes;
}

std::optional<protocol::Listeners> Subscriptions::take_changes() {
  const uint32_t events_before = events_;
  if (const std::string_view text = env_.settings.text(Setting::notify_keyspace_events); text != events_text_) {
    events_text_ = text;
    events_ = *parse_keyspace_events(text);
  }
  std::optional<protocol::Listeners> told;
  if (sets_.has_changes() || window_.is_asking() || events_ != events_before) {
    told = next_version();
    told->names = sets_.take_changes();
  }
  requests_.note_told();
  return told;
}

protocol::Listeners Subscriptions::next_version() {
  return {window_.next_version(sets_.changed_bytes()), false, events_, {}, false, sets_.bytes()};
}

protocol::Listeners Subscriptions::list(protocol::NameTable::Cursor& cursor, size_t bytes_max) const {
  protocol::Listeners told{window_.version(), cursor.kind == 0 && !cursor.after, events_, {}, false, sets_.bytes()};
  sets_.table().walk(cursor, bytes_max, [&](const Listened& listened) {
    const std::span<const Holder> clients = listened.holders();
    if (clients.size() > 1 || sets_.goes_on(clients.front().id, listened))
      told.names.push_back({listened.kind(), std::string(listened.name()), static_cast<uint32_t>(clients.size())});
  });
  told.goes_on = !cursor.is_at_end();
  return told;
}

void Subscriptions::known(uint64_t version, const protocol::ListenerRoom& room) {
  window_.note_known(version, room);
  requests_.note_known();
}

void Subscriptions::for_each_match(const protocol::Published& published, const auto& visit) {
  if (published.kind != Kind::channel && published.kind != Kind::shard) return;
  const std::string_view channel = published.channel;
  CommonMessage body{published.message, protocol::key_hash(channel)};
  const std::string_view event = published.kind == Kind::shard ? "smessage" : "message";
  if (Listened* const named = sets_.table().names(published.kind).find(channel)) visit(*named, {event, channel}, body);
  if (published.kind != Kind::channel || names(Kind::pattern) == 0) return;
  const protocol::PatternMatches patterns = sets_.table().match(channel, {.lists_undecided = true});
  connections_.count_deliveries(patterns.steps / protocol::kStepsPerDelivery, 0);
  for (Listened* const pattern : patterns.matching) visit(*pattern, {"pmessage", pattern->name(), channel}, body);
  size_t closed = 0;
  for (const Listened* const pattern : patterns.undecided) {
    for (const Holder& client : pattern->holders())
      closed += connections_.find_alive(client.id) != nullptr && sets_.goes_on(client.id, *pattern)
                    ? close_client(client.id)
                    : 0;
  }
  log_gap(closed, "their patterns take too long to match a channel; use fewer, or give each a literal text of its own");
}

int64_t Subscriptions::deliver(const protocol::Published& published) {
  int64_t reached = 0;
  for_each_match(published, [&](const Listened& listened, std::initializer_list<std::string_view> parts,
                                CommonMessage& body) { reached += send(listened, listened.holders(), parts, body); });
  return reached;
}

void Subscriptions::deliver_kept(const protocol::Published& published, uint64_t version, bool is_overdue) {
  const bool is_foreign =
      !published.channel.starts_with("__keyspace@") && protocol::slot_of(published.channel) != published.slot;
  for_each_match(published,
                 [&](Listened& listened, std::initializer_list<std::string_view> parts, CommonMessage& body) {
                   const bool was_mixed = listened.is_mixed();
                   listened.note_source(published.slot, is_foreign);
                   if (listened.is_mixed() && !was_mixed) sets_.note_mixed(listened);
                   may_have_mixed_ |= listened.is_mixed();
                   if (!is_overdue || !listened.is_mixed()) send(listened, listened.holders(), parts, body, version);
                 });
}

size_t Subscriptions::close_client(ClientId id) {
  Client* const client = connections_.find_alive(id);
  if (client == nullptr) return 0;
  connections_.kill(*client);
  return 1;
}

void Subscriptions::log_gap(size_t closed, std::string_view why) const {
  if (closed > 0) env_.log.warning(concat("closed ", closed, " subscribers that may have missed messages: ", why));
}

// A client with many subscriptions is closed if one of them may be concerned, without a look at each.
void Subscriptions::close_if(const auto& may_be_concerned, const auto& is_concerned, std::string_view why) {
  constexpr size_t kExaminedNamesMax = 32;
  const auto has_concerned = [&](ClientId id) {
    for (const Kind kind : {Kind::channel, Kind::pattern, Kind::shard}) {
      if (count(id, kind) > kExaminedNamesMax) return true;
      for (const Listened* const listened : names(id, kind)) {
        if (is_concerned(*listened, listened->holder(id)->value)) return true;
      }
    }
    return false;
  };
  size_t closed = 0;
  for (const auto& [id, own] : sets_.clients()) {
    if (may_be_concerned(own) && has_concerned(id)) closed += close_client(id);
  }
  log_gap(closed, why);
}

void Subscriptions::close(uint64_t above, uint64_t through, std::string_view why) {
  if (std::max(above, closed_through_) >= through) return;  // each slot may report the same loss
  if (above == 0) closed_through_ = std::min(through, window_.version());
  close_if([&](const SubscriptionSets::Own& own) { return own.last_version > above && own.first_version <= through; },
           [&](const Listened&, uint64_t since) { return since > above && since <= through; }, why);
}

void Subscriptions::close_mixed() {
  if (!std::exchange(may_have_mixed_, false)) return;
  close_if([](const SubscriptionSets::Own& own) { return own.may_have_mixed; },
           [](const Listened& listened, uint64_t) { return listened.is_mixed(); },
           "this process was too slow to keep the messages from several slots in order");
}

void Subscriptions::shrink_to(uint64_t bytes_max) {
  const auto has_too_many = [&] { return sets_.bytes() - std::min(sets_.bytes(), sets_.ended_bytes()) > bytes_max; };
  if (!has_too_many()) return;
  std::vector<std::pair<size_t, ClientId>> by_size;
  for (const auto& [id, own] : sets_.clients()) by_size.emplace_back(own.bytes(), id);
  std::ranges::sort(by_size, std::greater());
  size_t closed = 0;
  for (auto next = by_size.begin(); next != by_size.end() && has_too_many(); ++next) {
    closed += close_client(next->second);
    requests_.forget(*connections_.find(next->second));
  }
  if (closed == 0) return;
  env_.log.warning(concat("closed ", closed,
                          " clients with the most subscriptions, because a node has too little memory for them; raise "
                          "its maxmemory"));
}

void Subscriptions::deliver_to(ClientId client, std::string_view channel, std::span<const std::string> messages,
                               bool to_patterns) {
  const auto send_all = [&](const Listened& listened, std::initializer_list<std::string_view> parts) {
    const Holder* const holder = listened.holder(client);
    if (holder == nullptr) return;
    for (const std::string& message : messages) {
      CommonMessage body{message};
      send(listened, {holder, 1}, parts, body);
    }
  };
  if (const Listened* const named = names(client, Kind::channel).find(channel)) send_all(*named, {"message", channel});
  if (!to_patterns || count(client, Kind::pattern) == 0) return;
  for (const Listened* const pattern : sets_.table().match(channel, {}).matching)
    send_all(*pattern, {"pmessage", pattern->name(), channel});
}

MessageBacklog& Subscriptions::backlog() const { return connections_.messages(); }

// The clients of one name share the whole text. A body that is pushed apart is also shared with other names, but then
// each client needs two shares of its own. The way that takes less memory is chosen [stored-once].
int64_t Subscriptions::send(const Listened& listened, std::span<const Holder> holders,
                            std::initializer_list<std::string_view> parts, CommonMessage& body, uint64_t version) {
  constexpr size_t kApartBytesMin = 512;
  const size_t size = body.bytes.size();
  const bool is_apart = size > std::clamp(2 * kQueuedShareBytes * holders.size(), kApartBytesMin, kCopiedBytesMax);
  std::array<std::string, 2> texts;  // in both versions of RESP
  std::array<CommonMessage, 2> messages;
  int64_t reached = 0;
  for (const auto& [id, since] : holders) {
    const Client* const client = connections_.find_alive(id);
    if (client == nullptr || !sets_.goes_on(id, listened)) continue;
    ++reached;
    if (since > version) continue;
    const RespVersion resp = client->options.resp;
    const size_t form = resp == RespVersion::resp3 ? 1 : 0;
    if (texts[form].empty()) {
      ReplyWriter text(texts[form], resp);
      text.push(parts.size() + 1);
      for (const std::string_view part : parts) text.bulk(part);
      is_apart ? text.raw(concat('$', size, "\r\n")) : text.bulk(body.bytes);
      messages[form].bytes = texts[form];
      messages[form].audience = audience_of(holders) + form;
    }
    // Some node counts an unconfirmed client already, so the message has to arrive.
    const std::optional<uint64_t> behind = requests_.position_before(id, since);
    if (is_apart || holders.size() == 1) {
      connections_.push(id, texts[form], behind);
    } else {
      connections_.push(id, messages[form], behind);
    }
    if (!is_apart) continue;
    connections_.push(id, body, behind);
    connections_.push(id, "\r\n", behind);
  }
  return reached;
}

}  // namespace chainring::session
