// Who listens to which channels, as the processes with clients have told this node.
//
// Pure. Thread-safety: none; one owner. Limits: what each process's clients may name
// (session/pubsub/subscriptions.h).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/world/transport.h"
#include "protocol/glob.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::node {

class Listeners {
 public:
  using Kind = protocol::ChannelKind;

  // What the process at the other end of the link has said; kNoConn for this node's own clients.
  void update(ConnId link, const protocol::Listeners& told);
  void forget(ConnId link);

  [[nodiscard]] bool empty() const;
  [[nodiscard]] uint32_t events() const { return all_events_; }  // that some process wants, of KeyspaceEvent
  struct Audience {
    int64_t clients = 0;
    std::set<ConnId> links;
  };
  [[nodiscard]] Audience audience(Kind kind, std::string_view channel);

  // Links of processes with a client that has a prefix of the key; without a key, with any prefix at all.
  [[nodiscard]] std::set<ConnId> by_prefix(std::optional<std::string_view> key) const;
  [[nodiscard]] bool any_prefix() const { return !names_[static_cast<size_t>(Kind::prefix)].empty(); }
  // For PUBSUB.
  [[nodiscard]] std::vector<std::string_view> names(Kind kind) const;
  [[nodiscard]] int64_t count(Kind kind, std::string_view name) const;

 private:
  struct Listened {
    std::map<ConnId, uint32_t> clients;  // by link
    std::optional<protocol::Glob> glob;  // of a pattern
  };
  using Names = std::map<std::string, Listened, std::less<>>;

  void set(ConnId link, const protocol::Listeners::Name& name);
  void set_events(ConnId link, uint32_t events);

  std::array<Names, protocol::kChannelKinds> names_;
  std::map<ConnId, uint32_t> events_;  // by link
  uint32_t all_events_ = 0;
};

}  // namespace chainring::node
