// Which clients listen to which channels and patterns, and the messages that they get.
//
// A subscription is in force when all nodes know of it: a message that is published after its confirmation arrives. So
// changes are numbered, and the role says up to which number they are known.
//
// Thread-safety: none; owned by the Clients. Limits: kNamesMax for each client.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <unordered_map>

#include "protocol/glob.h"
#include "protocol/wire/channel_messages.h"
#include "session/client/backend.h"
#include "session/client/message_backlog.h"
#include "session/client/message_store.h"

namespace chainring::session {

class Subscriptions {
 public:
  using Kind = protocol::ChannelKind;
  using Names = std::set<std::string, std::less<>>;
  static constexpr size_t kNamesMax = 100'000;
  // Clients of a sentinel-port may have given no password, so they get little memory.
  static constexpr size_t kSentinelNamesMax = 64;
  static constexpr size_t kSentinelNameBytesMax = 64;

  Subscriptions(const Environment& env, Connections& connections) : env_(env), connections_(connections) {}

  // SUBSCRIBE and UNSUBSCRIBE, and their kin.
  void subscribe(Client& client, const protocol::CommandSpec& command, std::span<const std::string_view> args);
  void unsubscribe(Client& client, std::span<const std::string_view> args, protocol::ReplyWriter& reply);
  bool add(Client& client, Kind kind, std::string_view name);  // false: the client has too many
  void remove_all(Client& client, Kind kind);
  void forget(Client& client);
  // Answers when all nodes know of the changes so far.
  void confirm_later(Ticket ticket, std::string reply) {
    unconfirmed_.push_back({version_ + 1, ticket, std::move(reply)});
  }

  [[nodiscard]] const Names& names(ClientId client, Kind kind) const;
  [[nodiscard]] size_t count(ClientId client, Kind kind) const { return names(client, kind).size(); }
  [[nodiscard]] size_t clients() const { return clients_.size(); }
  [[nodiscard]] size_t names(Kind kind) const { return listeners_[static_cast<size_t>(kind)].size(); }

  // Whether the nodes know of any of the client's prefixes.
  [[nodiscard]] bool has_prefix_in_force(ClientId client) const;
  // All prefixes, or only the empty one if they take more bytes, as protocol::kLockPrefixBytesMax counts them.
  [[nodiscard]] std::vector<std::string> covering_prefixes(size_t bytes_max) const;

  // What has changed since the last call; nullopt for nothing.
  [[nodiscard]] std::optional<protocol::Listeners> take_changes();
  [[nodiscard]] protocol::Listeners next_version() { return {++version_, false, events_, {}}; }  // without a change
  [[nodiscard]] protocol::Listeners all() const;
  // All nodes know of the changes up to that version. Confirms the subscriptions [subscribe-confirmed].
  void known(uint64_t version);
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
  [[nodiscard]] Micros request_timeout() const {
    return env_.settings.number(Setting::request_timeout_ms) * kMicrosPerMilli;
  }

 private:
  struct Listened {
    std::map<ClientId, uint64_t> clients;  // and from which version on
    std::optional<protocol::Glob> glob;    // of a pattern
    uint64_t audience = 0;                 // see CommonMessage
    std::optional<Slot> last_slot = {};
    bool has_several_slots = false;
    bool has_foreign_slot = false;  // a message came from a slot that does not follow from its channel
    [[nodiscard]] bool is_mixed() const { return has_several_slots && has_foreign_slot; }
  };
  // Answers to SUBSCRIBE that wait until the nodes know of this version.
  struct Unconfirmed {
    uint64_t version;
    Ticket ticket;
    std::string reply;
  };

  void remove(Client& client, Kind kind, std::string_view name);
  void confirm(const Client& client, const protocol::CommandSpec& command, std::optional<std::string_view> name,
               protocol::ReplyWriter& reply) const;
  // The message consists of the parts and the body.
  int64_t send(const Listened& listened, std::initializer_list<std::string_view> parts, CommonMessage& body,
               uint64_t version = UINT64_MAX);
  // Calls visit(listened, parts, body) for the channel and for the patterns that match it. Closes the clients of a
  // pattern that takes too long to match [gap-closes].
  void for_each_match(const protocol::Published& published, const auto& visit);
  void close_if(const auto& is_concerned, std::string_view why);
  [[nodiscard]] std::optional<uint64_t> position_of_confirmation(ClientId client) const;

  const Environment env_;
  Connections& connections_;
  std::array<std::map<std::string, Listened, std::less<>>, protocol::kChannelKinds> listeners_;
  std::unordered_map<ClientId, std::array<Names, protocol::kChannelKinds>> clients_;
  std::set<std::pair<Kind, std::string>> changed_;
  std::string events_text_;  // notify-keyspace-events, as last seen
  uint32_t events_ = 0;      // the same, of KeyspaceEvent
  uint64_t version_ = 0;
  uint64_t known_ = 0;
  uint64_t closed_through_ = 0;  // no subscription up to this version is left
  bool may_have_mixed_ = false;
  std::deque<Unconfirmed> unconfirmed_;
};

}  // namespace chainring::session
