// All that a node does for transactions over several slots: it leads those whose home it heads, and takes part with the
// slots that it heads. Messages to itself wait here until the end of what is going on, so that no part of the node is
// changed in the midst of its own work.
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "node/member/member_links.h"
#include "node/transaction/decisions.h"
#include "node/transaction/leader.h"
#include "protocol/wire/frame.h"

namespace chainring::node {

class TransactionManager final : private Messenger {
 public:
  TransactionManager(const NodeView& view, NodeLease& lease, Store& store, const Backups& backups, MemberLinks& links,
                     Transport& transport, const PlanInputs& inputs)
      : view_(view),
        store_(store),
        transport_(transport),
        links_(links),
        participant_(view, lease, store, inputs.random, *this, tasks_),
        leader_(view, store, inputs, participant_, *this, tasks_),
        decisions_(view, store, *this, backups) {}
  ~TransactionManager() override { tasks_.cancel_all(); }

  [[nodiscard]] static bool handles(protocol::FrameType type);
  // A frame of another member. Malformed ones are ignored.
  void on_frame(ConnId via, protocol::FrameType type, std::string_view payload);
  // A link with another member is closed.
  void link_closed(ConnId link);
  // Call it when the view has a new cluster map, before the store applies that map.
  void follow_table();
  // Rolls back all that has not voted or been decided yet, as when every slot leaves this node.
  void abort_all() {
    leader_.follow_table(true);
    participant_.follow_table(true);
  }
  // The present link with the coordinators' leader; kNoConn when there is none.
  void use_leader_link(ConnId link);
  // Call it in each turn behind its events, and before requests that wait for locked keys.
  void work();
  // Whether this node leads a transaction, takes part in one, or has a note of one.
  [[nodiscard]] bool is_active() const {
    return !tasks_.empty() || !to_self_.empty() || leader_.under_way() > 0 || !store_.locks().empty() ||
           store_.prepared.any_decided() || !store_.prepared.decisions().empty();
  }
  [[nodiscard]] Micros next_tick() const;

  [[nodiscard]] Messenger& messenger() { return *this; }
  [[nodiscard]] TransactionLeader& leader() { return leader_; }
  [[nodiscard]] const TransactionLeader& leader() const { return leader_; }
  // What counts against maxmemory-transactions, and how many have given up for it.
  [[nodiscard]] uint64_t memory_bytes() const { return store_.open_bytes() + leader_.bytes(); }
  [[nodiscard]] uint64_t yielded_for_memory() const { return yielded_for_memory_; }

 private:
  [[nodiscard]] std::optional<ConnId> link_to(Slot slot) override;
  [[nodiscard]] bool is_silent(Slot slot) const override;
  void send(ConnId link, protocol::FrameType type, std::string_view payload) override;
  [[nodiscard]] size_t unsent(ConnId link) const override { return transport_.unsent(link); }
  void limit_memory();

  const NodeView& view_;
  Store& store_;
  Transport& transport_;
  MemberLinks& links_;
  Tasks tasks_;
  Participant participant_;
  TransactionLeader leader_;
  Decisions decisions_;
  std::deque<Message> to_self_;
  ConnId leader_link_ = kNoConn;
  std::vector<std::string> rules_;  // the placement rules of the last table
  uint64_t yielded_for_memory_ = 0;
};

}  // namespace chainring::node
