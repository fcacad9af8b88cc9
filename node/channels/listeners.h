// Who listens to which channels, as the processes with clients have told this node. The listeners of a process outlast
// its link for a while, so that messages are still kept for them [messages-kept]. Meanwhile they are not counted.
//
// Each whole list of a process begins a *generation*. Older entries of the process stop counting at once when the list
// is complete or the process is forgotten. They are removed later, in steps [subscriptions-in-steps].
//
// Pure. Thread-safety: none; one owner. Units: bytes. Limits: the processes keep to room() [subscriptions-fit].
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "base/world/transport.h"
#include "node/channels/listener_shares.h"
#include "protocol/channels/listened.h"
#include "protocol/channels/name_table.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::node {

class Listeners {
 public:
  using Kind = protocol::ChannelKind;

  static constexpr size_t kForgottenProcessesMax = 256;
  static constexpr size_t kSweptBytesPerTurn = 256 << 10;

  // What outlasts a link.
  struct List {
    uint32_t generation = 0;           // of new entries; 0: the process has none
    uint32_t valid_from = UINT32_MAX;  // entries of earlier generations do not count
    std::optional<ConnId> parts_link;  // on which the rest of a whole list is to come
    uint64_t version = 0;              // of the last frame, even if that was a part
    uint64_t sender_bytes = 0;
    bool is_in_this_process = false;  // the node itself, or its inner router
    // Its entries of each kind in the present generation.
    std::array<size_t, protocol::kChannelKinds> counts = {};

    [[nodiscard]] bool may_have(Kind kind) const {
      return parts_link || valid_from != generation || counts[static_cast<size_t>(kind)] > 0;
    }
  };
  struct Process {
    ConnId link = kNoConn;        // kNoConn also for this node itself
    uint64_t version = 0;         // of its listeners; 0: they are not known
    Micros known_at = 0;          // until then, all listeners of that version were known
    Micros unlinked_at = kNever;  // kNever while it has a link
    // For Deliveries. A new link clears them.
    bool is_asked = false;
    bool is_overdue = false;    // a reply has waited for it in vain, and it has not caught up since
    bool is_congested = false;  // its link is full, so its messages stay in the mailbox
    List list = {};
    [[nodiscard]] bool is_linked() const { return unlinked_at == kNever; }
  };
  // An unknown process counts as unlinked from `now` on. Lifetime: until forget_unlinked().
  [[nodiscard]] Process& process(Incarnation id, Micros now) {
    return processes_.try_emplace(id, Process{.unlinked_at = now}).first->second;
  }

  // What a process has said on the link; kNoConn for this node's own clients. Returns false for a frame that comes
  // late, by an earlier link. The link counts as that of the process from the last part of its list on.
  bool update(Incarnation id, ConnId link, const protocol::Listeners& told, Micros now);
  void link_closed(ConnId link, Micros now);
  void forget_unlinked(Micros by);          // the listeners of processes that had lost their links by then
  [[nodiscard]] bool any_unlinked() const;  // with listeners

  void sweep();  // removes some of the entries that do not count any more
  [[nodiscard]] bool is_sweeping() const { return !swept_.is_at_end(); }

  // The memory of all entries, and that of the subscriptions of the clients in this process.
  [[nodiscard]] uint64_t bytes() const { return table_.bytes() + bytes_in_this_process_; }
  [[nodiscard]] protocol::ListenerRoom room(const ListenerShares& shares) const;  // for each process
  [[nodiscard]] bool is_nearly_full(const ListenerShares& shares) const {
    return bytes() > shares.any - shares.any / 8;
  }
  [[nodiscard]] bool is_overfull(const ListenerShares& shares) const { return !is_sweeping() && bytes() > shares.most; }
  [[nodiscard]] std::vector<ConnId> links() const;

  [[nodiscard]] bool empty() const { return table_.bytes() == 0; }
  [[nodiscard]] uint32_t events() const { return all_events_; }  // that some process wants, of KeyspaceEvent
  struct Audience {
    int64_t clients = 0;
    std::set<Incarnation> processes;
    uint64_t steps = 0;  // that the patterns have taken
  };
  // For a message that is published now. If a pattern takes too long to match, its clients are not counted. All
  // processes with patterns then get the message, and deliver it or close these clients [gap-closes]. The calls with
  // one `now` share a limit on their time, so that a command with many messages does not multiply it.
  [[nodiscard]] Audience audience(Kind kind, std::string_view channel, Micros now);
  [[nodiscard]] Micros published_at() const { return published_at_; }  // of the last call of audience(); -1 for none

  // Links of processes with a client that has a prefix of the key; without a key, with any prefix at all.
  [[nodiscard]] std::set<ConnId> by_prefix(std::optional<std::string_view> key) const;
  [[nodiscard]] bool any_prefix() const { return !names(Kind::prefix).empty(); }
  // For PUBSUB.
  [[nodiscard]] const protocol::NameSet& names(Kind kind) const { return table_.names(kind); }  // some have no clients
  [[nodiscard]] int64_t linked_clients(const protocol::Listened& listened) const;

 private:
  void set(Incarnation id, List& list, const protocol::Listeners::Name& name);
  void set_events(Incarnation id, uint32_t events);
  void set_sender_bytes(List& list, uint64_t bytes);
  void sweep_again();
  // nullptr if the entry does not count any more.
  [[nodiscard]] const Process* process_of(const protocol::Holder& holder) const;
  void add_patterns(std::string_view channel, Audience& audience);
  void add_holders(const protocol::Listened& listened, Audience& audience) const;

  protocol::NameTable table_;  // the value of a holder is its generation and its number of clients
  protocol::NameTable::Cursor swept_{protocol::kChannelKinds, std::nullopt};
  bool sweeps_again_ = false;
  uint32_t last_generation_ = 0;
  uint64_t bytes_in_this_process_ = 0;
  uint64_t steps_ = 0;  // of the patterns, at published_at_
  std::map<Incarnation, uint32_t> events_;
  std::map<Incarnation, Process> processes_;
  Micros published_at_ = -1;
  uint32_t all_events_ = 0;
};

}  // namespace chainring::node
