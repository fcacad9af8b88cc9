// This node as a participant of transactions over several slots (docs/design/transactions.md).
//
// Before its vote an attempt is a Branch in memory, which ends with the link by which it came. Then its parts are
// records, and only home's outcome ends them [durable-vote].
//
// Pure. Thread-safety: none; one owner. What the constructor gets is not owned and outlives it.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "node/transaction/branch.h"
#include "node/transaction/tasks.h"

namespace chainring::node {

class Participant {
 public:
  using TransactionId = protocol::TransactionId;

  // How long a part that has voted waits for the outcome before it asks. Asking too early only costs a message.
  // An outcome can be lost while its slot changes its head. The keys then stay locked for up to two of these.
  static constexpr Micros kAskInterval = 15 * kMicrosPerMilli;
  // Further attempts are told to come again.
  static constexpr size_t kBranchesMax = 4096;

  Participant(const NodeView& view, NodeLease& lease, Store& store, Random& random, Messenger& messenger, Tasks& tasks)
      : view_(view), lease_(lease), store_(store), random_(random), messenger_(messenger), tasks_(tasks) {}

  // `steps` or `prepare`.
  void on_frame(ConnId via, protocol::FrameType type, std::string_view payload);
  void on_outcome(ConnId via, std::string_view payload);

  // See Branch; nullptr when that was lost.
  [[nodiscard]] const std::string* own_ops(const TransactionId& id) const;
  // Ends what there is of the attempt in memory.
  void end(const TransactionId& id);

  void link_closed(ConnId link);
  // Ends the attempts that the new table concerns, or `all`. Call it before the store applies the table.
  void follow_table(bool all);
  // Adds the attempts that other nodes lead.
  void list_holders(std::vector<MemoryHolder>& holders);
  void set_full(bool full) { full_ = full; }  // new attempts are told to come again
  [[nodiscard]] bool frees_memory() const { return releasing_ > 0; }

  // Asks for the outcomes that are overdue. Call it when next_tick() has come.
  void tick();
  [[nodiscard]] Micros next_tick() const { return store_.locks().empty() ? kNever : ask_at_; }

 private:
  struct Open {
    std::shared_ptr<Branch> branch;
    Micros began_at = 0;
    Tasks::Id task = 0;  // 0: it waits for home, and has no fiber
  };

  void fail(const TransactionId& id, protocol::Vote::Verdict verdict, std::string_view error = {});
  void fail_if(const std::function<bool(const Branch&)>& concerned);
  void carry_out(PacedFiber& fiber, ConnId via, const protocol::Outcome& outcome,
                 const protocol::TransactionDate& date);

  const NodeView& view_;
  NodeLease& lease_;
  Store& store_;
  Random& random_;
  Messenger& messenger_;
  Tasks& tasks_;
  std::map<TransactionId, Open> open_;
  size_t releasing_ = 0;                 // branches that are over, and take their changes back
  std::set<TransactionId> carried_out_;  // at present
  bool full_ = false;
  Micros ask_at_ = 0;
  std::map<TransactionId, std::vector<Slot>> overdue_;  // recorded locks that were there at the last tick
};

}  // namespace chainring::node
