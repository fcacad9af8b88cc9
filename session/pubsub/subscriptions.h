// Which clients listen to which channels and patterns, and the messages that they get.
//
// A subscription is in force when all nodes know of it: a message that is published after its confirmation arrives. So
// changes are numbered, and the role says up to which number they are known.
//
// Thread-safety: none; owned by the Clients. Limits: see SubscriptionRequests.
#pragma once

#include <cstddef>
#include <cstdint>

#include "protocol/channels/name_table.h"
#include "protocol/wire/channel_messages.h"
#include "session/client/backend.h"
#include "session/client/message_backlog.h"
#include "session/client/message_store.h"
#include "session/pubsub/subscription_requests.h"
#include "session/pubsub/subscription_sets.h"
#include "session/pubsub/subscription_window.h"

namespace chainring::session {

class Subscriptions {
 public:
  using Kind = protocol::ChannelKind;

  Subscriptions(const Environment& env, Connections& connections) : env_(env), connections_(connections) {}

  [[nodiscard]] SubscriptionRequests& requests() { return requests_; }
  [[nodiscard]] const SubscriptionSets& sets() const { return sets_; }
  [[nodiscard]] const protocol::NameSet& names(ClientId client, Kind kind) const { return sets_.names(client, kind); }
  [[nodiscard]] size_t count(ClientId client, Kind kind) const { return names(client, kind).size(); }
  [[nodiscard]] size_t clients() const { return sets_.clients().size(); }
  [[nodiscard]] size_t names(Kind kind) const { return sets_.table().names(kind).size(); }

  // Whether the nodes know of any of the client's prefixes.
  [[nodiscard]] bool has_prefix_in_force(ClientId client) const;
  // All prefixes, or only the empty one if they take more bytes, as protocol::kLockPrefixBytesMax counts them.
  [[nodiscard]] std::vector<std::string> covering_prefixes(size_t bytes_max) const;

  // What has changed since the last call; nullopt for nothing.
  [[nodiscard]] std::optional<protocol::Listeners> take_changes();
  [[nodiscard]] protocol::Listeners next_version();  // REQUIRES: take_changes() has taken all changes
  // The next part of the whole list, with about so many bytes as NameTable::bytes_of() counts them.
  [[nodiscard]] protocol::Listeners list(protocol::NameTable::Cursor& cursor, size_t bytes_max) const;
  // All nodes know of the changes up to that version. Confirms the subscriptions [subscribe-confirmed].
  void known(uint64_t version, const protocol::ListenerRoom& room = {});
  // Gives the message to the clients that listen. Returns how many subscriptions it has reached.
  int64_t deliver(const protocol::Published& published);
  // The same for a message that its slot has kept, and for the subscriptions up to that version. If it `is_overdue`,
  // mixed subscriptions do not get it, and the caller calls close_mixed().
  void deliver_kept(const protocol::Published& published, uint64_t version, bool is_overdue);
  // Gives messages to one client alone, if it listens to the channel, or with `to_patterns` to a matching pattern.
  void deliver_to(ClientId client, std::string_view channel, std::span<const std::string> messages, bool to_patterns);

  // Closes the clients with a subscription whose version is in (above, through], and logs the reason [gap-closes].
  void close(uint64_t above, uint64_t through, std::string_view why);
  // The same for *mixed* subscriptions. One of their channels may have had messages from several slots, which keep
  // their order only while publishers wait for this process [reply-follows-message].
  void close_mixed();
  [[nodiscard]] MessageBacklog& backlog() const;
  // Closes the clients with the most subscriptions, until the others take at most so many bytes [subscriptions-fit].
  void shrink_to(uint64_t bytes_max);
  [[nodiscard]] Micros request_timeout() const {
    return env_.settings.number(Setting::request_timeout_ms) * kMicrosPerMilli;
  }

 private:
  // The message consists of the parts and the body. It goes to these holders of the name.
  int64_t send(const protocol::Listened& listened, std::span<const protocol::Holder> holders,
               std::initializer_list<std::string_view> parts, CommonMessage& body, uint64_t version = UINT64_MAX);
  // Calls visit(listened, parts, body) for the channel and for the patterns that match it. Closes the clients of a
  // pattern that takes too long to match [gap-closes].
  void for_each_match(const protocol::Published& published, const auto& visit);
  void close_if(const auto& may_be_concerned, const auto& is_concerned, std::string_view why);
  [[nodiscard]] size_t close_client(ClientId id);  // returns 0 if it was closed already, and else 1
  void log_gap(size_t closed, std::string_view why) const;

  const Environment env_;
  Connections& connections_;
  SubscriptionSets sets_;
  SubscriptionWindow window_;
  SubscriptionRequests requests_{env_, connections_, sets_, window_};
  std::string events_text_;      // notify-keyspace-events, as last seen
  uint32_t events_ = 0;          // the same, of KeyspaceEvent
  uint64_t closed_through_ = 0;  // no subscription up to this version is left
  bool may_have_mixed_ = false;
};

}  // namespace chainring::session
