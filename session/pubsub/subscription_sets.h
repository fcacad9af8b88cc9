// The names that each client listens to, and the clients of each name.
//
// A subscription *ends* at once, and its client gets no further message. It is *removed* later, one name at a time,
// and only then do the nodes hear of it [subscriptions-in-steps].
//
// Pure. Thread-safety: none; one owner. Units: bytes. The value of a Holder is the version that its subscription began
// with.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "protocol/channels/listened.h"
#include "protocol/channels/name_table.h"
#include "protocol/wire/channel_messages.h"
#include "session/client/backend.h"

namespace chainring::session {

class SubscriptionSets {
 public:
  using Kind = protocol::ChannelKind;
  using Changes = std::vector<protocol::Listeners::Name>;

  // The subscriptions of one client that have not ended.
  struct Own {
    std::array<protocol::NameSet, protocol::kChannelKinds> names;
    std::array<size_t, protocol::kChannelKinds> bytes_of_kind{};
    // These three cover its present channels and patterns, and perhaps earlier ones.
    uint64_t first_version = UINT64_MAX;
    uint64_t last_version = 0;
    bool may_have_mixed = false;

    [[nodiscard]] size_t count() const;
    [[nodiscard]] size_t bytes() const;  // as if it shared no name with others
  };

  // The most memory that one subscription takes here.
  [[nodiscard]] static size_t bytes_of(Kind kind, std::string_view name) {
    return protocol::NameTable::bytes_of(kind, name) + kInOwnSetBytes;
  }

  // REQUIRES: the client does not listen to the name, and !has_ended(client).
  void add(ClientId client, Kind kind, std::string_view name, uint64_t version);
  void end(ClientId client, Kind kind, std::string_view name);  // does nothing without such a subscription
  void end_all(ClientId client, Kind kind);
  void remove_one(ClientId client);  // REQUIRES: has_ended(client)
  void note_mixed(const protocol::Listened& listened);

  [[nodiscard]] bool has_ended() const { return !ended_.empty(); }  // subscriptions that are not removed yet
  [[nodiscard]] bool has_ended(ClientId client) const { return ended_.contains(client); }
  // Whether the subscription of this holder goes on.
  [[nodiscard]] bool goes_on(ClientId holder, const protocol::Listened& listened) const {
    return ended_.empty() || !has_ended(holder) || names(holder, listened.kind()).contains(listened.name());
  }
  [[nodiscard]] const protocol::NameTable& table() const { return table_; }
  [[nodiscard]] const std::unordered_map<ClientId, Own>& clients() const { return clients_; }
  [[nodiscard]] const Own& of(ClientId client) const;
  [[nodiscard]] const protocol::NameSet& names(ClientId client, Kind kind) const {
    return of(client).names[static_cast<size_t>(kind)];
  }
  [[nodiscard]] bool listens(ClientId client) const;  // prefixes of keys are no channels
  [[nodiscard]] size_t bytes() const { return table_.bytes() + subscriptions_ * kInOwnSetBytes; }
  [[nodiscard]] size_t ended_bytes() const { return ended_bytes_; }  // as Own::bytes() counts

  // What the nodes have to hear of. A later change of a name overrides an earlier one.
  [[nodiscard]] bool has_changes() const { return !changes_.empty(); }
  [[nodiscard]] Changes take_changes() { return std::exchange(changes_, {}); }
  [[nodiscard]] uint64_t changed_bytes() const { return changed_bytes_; }  // of all changes so far

 private:
  static constexpr size_t kInOwnSetBytes = 16;

  void note_change(const protocol::Listened& listened, size_t clients);

  protocol::NameTable table_;
  std::unordered_map<ClientId, Own> clients_;
  std::map<ClientId, protocol::NameSet::Blocks> ended_;  // none is empty
  Changes changes_;
  size_t subscriptions_ = 0;
  size_t ended_bytes_ = 0;
  uint64_t changed_bytes_ = 0;
};

}  // namespace chainring::session
