// Which clients listen to which channels and patterns.
//
// A subscription is in force when all nodes know of it: a message that is published after its confirmation arrives. So
// changes are numbered, and the owner says up to which number they are known.
//
// Pure. Thread-safety: none; owned by the Session. Limits: kNamesMax for each client.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "protocol/glob.h"
#include "protocol/wire/channel_messages.h"
#include "session/clients.h"

namespace chainring::session {

class Subscriptions {
 public:
  using Kind = protocol::ChannelKind;
  static constexpr size_t kNamesMax = 100'000;

  // Returns whether there is room for the client.
  [[nodiscard]] bool add(ClientId client, Kind kind, std::string_view name);
  void remove(ClientId client, Kind kind, std::string_view name);
  void forget(ClientId client);

  [[nodiscard]] std::vector<std::string> names(ClientId client, Kind kind) const;
  [[nodiscard]] size_t count(ClientId client, Kind kind) const;
  // The count that confirmations tell: of sharded channels, or of channels and patterns together.
  [[nodiscard]] size_t told_count(ClientId client, Kind kind) const {
    return kind == Kind::shard ? count(client, kind) : count(client, Kind::channel) + count(client, Kind::pattern);
  }
  // Whether the client listens to anything. Prefixes of keys are no channels.
  [[nodiscard]] bool any(ClientId client) const {
    return !clients_.empty() && told_count(client, Kind::channel) + count(client, Kind::shard) > 0;
  }
  [[nodiscard]] size_t clients() const { return clients_.size(); }
  [[nodiscard]] size_t names(Kind kind) const { return listeners_[static_cast<size_t>(kind)].size(); }

  // The keyspace events that are wanted, of KeyspaceEvent.
  void want_events(uint32_t events) {
    events_changed_ = events_changed_ || events != events_;
    events_ = events;
  }
  // The number under which the next changes are told.
  [[nodiscard]] uint64_t next_version() const { return version_ + 1; }
  // What has changed since the last call; nullopt for nothing.
  [[nodiscard]] std::optional<protocol::Listeners> take_changes();
  [[nodiscard]] protocol::Listeners all() const;
  void known(uint64_t version) { known_ = version; }
  [[nodiscard]] uint64_t known_version() const { return known_; }

  // Calls visit(client, pattern, confirmed) for each subscription that the channel concerns. `pattern` is nullptr when
  // the client listens to the channel itself. `confirmed`: all nodes know of it.
  template <class Visit>
  void for_each_listener(Kind kind, std::string_view channel, Visit&& visit) {
    const auto& names = listeners_[static_cast<size_t>(kind)];
    if (const auto at = names.find(channel); at != names.end()) {
      for (const auto& [client, since] : at->second.clients) {
        visit(client, static_cast<const std::string*>(nullptr), since <= known_);
      }
    }
    if (kind != Kind::channel) return;
    for (auto& [pattern, listened] : listeners_[static_cast<size_t>(Kind::pattern)]) {
      if (!listened.glob->matches(channel)) continue;
      for (const auto& [client, since] : listened.clients) {
        visit(client, &pattern, since <= known_);
      }
    }
  }

 private:
  struct Listened {
    std::map<ClientId, uint64_t> clients;  // and from which version on
    std::optional<protocol::Glob> glob;    // of a pattern
  };
  using Names = std::map<std::string, Listened, std::less<>>;

  std::array<Names, protocol::kChannelKinds> listeners_;
  std::unordered_map<ClientId, std::array<std::set<std::string, std::less<>>, protocol::kChannelKinds>> clients_;
  std::set<std::pair<Kind, std::string>> changed_;
  uint32_t events_ = 0;
  bool events_changed_ = false;
  uint64_t version_ = 0;
  uint64_t known_ = 0;
};

}  // namespace chainring::session
