// The committed transactions whose home this node heads. Their outcome is told until every slot has carried it out, and
// the next head takes them over [decision-record, presumed-abort, decision-kept].
//
// Pure. Thread-safety: none; one owner. The state and the messenger are not owned and outlive it.
#pragma once

#include <map>
#include <set>

#include "node/member/node_state.h"
#include "node/transaction/messenger.h"
#include "protocol/wire/transaction_messages.h"

namespace chainring::node {

class Decisions {
 public:
  Decisions(NodeState& state, Messenger& messenger) : state_(state), messenger_(messenger) {}

  void on_finished(const protocol::Finished& finished);
  // REQUIRES: the attempt is not under way.
  void on_ask(ConnId via, const protocol::AskOutcome& ask);
  // Tells what is new or overdue.
  void work();
  [[nodiscard]] Micros next_tick() const;

 private:
  using TransactionId = protocol::TransactionId;
  struct Told {
    std::set<Slot> slots;  // that have not carried it out yet
    Micros again_at = 0;
  };

  void adopt(Slot home);
  void tell(const TransactionId& id, Told& told);
  void send(ConnId link, const protocol::Outcome& outcome);
  [[nodiscard]] bool is_committed(const TransactionId& id) const;

  NodeState& state_;
  Messenger& messenger_;
  std::map<TransactionId, Told> told_;
  Micros check_at_ = 0;
};

}  // namespace chainring::node
