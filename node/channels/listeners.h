// Who listens to which channels, as the processes with clients have told this node. The listeners of a process outlast
// its link for a while, so that messages are still kept for them [messages-kept]. Meanwhile they are not counted.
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

  static constexpr size_t kForgottenProcessesMax = 256;

  struct Process {
    ConnId link = kNoConn;        // kNoConn also for this node itself
    uint64_t version = 0;         // of its listeners; 0: they are not known
    Micros known_at = 0;          // until then, all listeners of that version were known
    Micros unlinked_at = kNever;  // kNever while it has a link
    // For Deliveries. A new link clears them.
    bool is_asked = false;
    bool is_overdue = false;    // a reply has waited for it in vain, and it has not caught up since
    bool is_congested = false;  // its link is full, so its messages stay in the mailbox
    [[nodiscard]] bool is_linked() const { return unlinked_at == kNever; }
  };
  // An unknown process counts as unlinked from `now` on. Lifetime: until forget_unlinked().
  [[nodiscard]] Process& process(Incarnation id, Micros now) {
    return processes_.try_emplace(id, Process{.unlinked_at = now}).first->second;
  }

  // What a process has said on the link; kNoConn for this node's own clients.
  void update(Incarnation id, ConnId link, const protocol::Listeners& told, Micros now);
  void link_closed(ConnId link, Micros now);
  void forget_unlinked(Micros by);          // the listeners of processes that had lost their links by then
  [[nodiscard]] bool any_unlinked() const;  // with listeners

  [[nodiscard]] bool empty() const;
  [[nodiscard]] uint32_t events() const { return all_events_; }  // that some process wants, of KeyspaceEvent
  struct Audience {
    int64_t clients = 0;
    std::set<Incarnation> processes;
  };
  // For a message that is published now. If a pattern takes too long to match, its clients are not counted. Their
  // processes still get the message, so that they close these clients [gap-closes].
  [[nodiscard]] Audience audience(Kind kind, std::string_view channel, Micros now);
  [[nodiscard]] Micros published_at() const { return published_at_; }  // of the last call of audience(); -1 for none

  // Links of processes with a client that has a prefix of the key; without a key, with any prefix at all.
  [[nodiscard]] std::set<ConnId> by_prefix(std::optional<std::string_view> key) const;
  [[nodiscard]] bool any_prefix() const { return !names_[static_cast<size_t>(Kind::prefix)].empty(); }
  // For PUBSUB.
  [[nodiscard]] std::vector<std::string_view> names(Kind kind) const;
  [[nodiscard]] int64_t count(Kind kind, std::string_view name) const;

 private:
  struct Listened {
    std::map<Incarnation, uint32_t> clients;
    std::optional<protocol::Glob> glob;  // of a pattern
  };
  using Names = std::map<std::string, Listened, std::less<>>;

  void set(Incarnation id, const protocol::Listeners::Name& name);
  void set_events(Incarnation id, uint32_t events);
  void forget(Incarnation id);
  [[nodiscard]] int64_t linked_clients(const Listened& listened) const;

  std::array<Names, protocol::kChannelKinds> names_;
  std::map<Incarnation, uint32_t> events_;
  std::map<Incarnation, Process> processes_;
  Micros published_at_ = -1;
  uint32_t all_events_ = 0;
};

}  // namespace chainring::node
