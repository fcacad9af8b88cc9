// Leads the transactions over several slots whose home this node heads (docs/design/transactions.md; [all-or-nothing]).
// Each runs on a fiber (group_run.h). Its commands run as steps at the heads of their keys, and a two-phase commit ends
// it, whose decision is a record of home.
//
// A transaction is attempted until it is decided or answered. When a key is locked, or expires before it is claimed,
// the next attempt first claims all keys that are known by then, in order, and waits in line for them. The transaction
// is also retried when a slot has moved or a link has closed. A script claims its named keys in that way from its first
// attempt on. If a right was revoked while it waited, it goes back to its sender [requests-state-revision].
//
// Transactions that would wait for each other share an attempt (group_queues.h). Each stays a request of its own, with
// its own user, reply and number. No failure of a shared attempt reaches a client: its members run apart [group-apart].
//
// Only the check for timeouts, every 50 ms, and a change of the cluster visit all transactions [wake-next].
//
// Pure. Thread-safety: none; one owner. What the constructor gets is not owned and outlives it. Limits: those of one
// transaction (protocol/wire/transaction.h), kAttemptsMax, maxmemory-transactions.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "node/transaction/group_queues.h"
#include "node/transaction/participant.h"
#include "node/transaction/start_line.h"

namespace chainring::node {

// The memory that all transactions and scripts of a node may take together.
[[nodiscard]] inline uint64_t transaction_bytes_max(const Settings& settings) {
  return static_cast<uint64_t>(
      std::min(settings.number(Setting::maxmemory_transactions), settings.memory_budget().transactions));
}

class TransactionLeader {
 public:
  using TransactionId = protocol::TransactionId;

  static constexpr Micros kCheckInterval = 50 * kMicrosPerMilli;  // of the transactions in flight
  static constexpr size_t kAttemptsMax = 1024;                    // at once; further ones wait without a fiber

  struct Counts {
    uint64_t committed = 0;  // those without a change are not counted
    uint64_t attempts = 0;
    uint64_t met_locks = 0;   // attempts that ended at a locked key
    uint64_t keys_moved = 0;  // out of their previous slots
  };

  TransactionLeader(const NodeView& view, Store& store, const PlanInputs& inputs, Participant& participant,
                    Messenger& messenger, Tasks& tasks)
      : view_(view), store_(store), inputs_(inputs), participant_(participant), messenger_(messenger), tasks_(tasks) {}

  // Leads the transaction, and answers the request. `payload`: as protocol/wire/transaction.h has it. `flags`: of
  // protocol::RequestFlag. REQUIRES: chains().heads(requested.slot, 0).
  void begin(const RequestContext& requested, std::string_view payload, uint16_t flags,
             Purpose purpose = Purpose::request);
  // Leads one command of this node's own. Returns a number for withdraw(). The receiver may be called at once.
  uint64_t begin_own(RequestContext requested, std::span<const std::string_view> args, Purpose purpose);
  // Sends the transaction back, unless it has been decided.
  void withdraw(uint64_t number);
  // The request came again, maybe by another link, while its transaction is in flight: it will be answered there
  // [transaction-once]. Returns false when there is none. Call it for each write of a router: it also tells what its
  // sender has given up.
  [[nodiscard]] bool attach_retry(const RequestContext& again);

  // Whether a request of this size has to wait before begin() [work-needs-room].
  [[nodiscard]] bool is_full_for(size_t bytes) const;
  [[nodiscard]] uint64_t request_bytes() const { return request_bytes_; }

  void on_results(ConnId via, protocol::StepResults results);
  void on_step_time(ConnId via, const protocol::StepTime& time);
  void on_vote(ConnId via, const protocol::Vote& vote);
  [[nodiscard]] bool attempts(const TransactionId& id) const { return attempts_.contains(id); }
  void link_closed(ConnId link);
  // Ends the attempts that the new table concerns, or `all`.
  void follow_table(bool all);
  // SCRIPT KILL, FUNCTION KILL: ends the long scripts of these homes [kill-long]. Returns how many.
  size_t kill_scripts(std::span<const protocol::SlotRange> slots, bool functions);

  [[nodiscard]] uint64_t bytes() const { return bytes_; }  // of all attempts
  void list_holders(std::vector<MemoryHolder>& holders);

  // Begins the attempts that are due, and gives up what has waited too long.
  void work();
  [[nodiscard]] Micros next_tick() const;

  [[nodiscard]] size_t under_way() const { return running_.size(); }
  // Whether a change has interrupted a transaction on all slots, which the next barrier would do again. That ends when
  // the transaction would have to give up [flush-holds-moves].
  [[nodiscard]] bool awaits_still_ring() const;
  // Whether an undecided transaction of this home may write.
  [[nodiscard]] bool leads_write(Slot home) const;
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  using Running = LedTransaction;
  using Verdict = protocol::Vote::Verdict;
  using Write = std::tuple<Slot, Incarnation, uint64_t>;  // its home, its sender and its number
  [[nodiscard]] static Write write_of(const RequestContext& request) {
    return {request.slot, request.sender, request.number};
  }

  [[nodiscard]] bool has_room() const { return attempts_.size() < kAttemptsMax && !store_.executions.is_crowded(); }
  [[nodiscard]] bool prepare_to_join(Running& running) const;
  void start_due();
  void start_attempt(Running& running);
  void send_back(Running& running, size_t too_long = 0);  // see ReplyReceiver::too_long()

  void conclude(Running& first);
  void note_moves(Attempt& attempt);
  void answer(Running& running, std::string reply);  // of a transaction that has changed nothing
  void fail(Running& running, const Attempt::Failure& failure);
  enum class Apart : uint8_t { all, watchers, earliest };  // `earliest`: the first member of each client
  void break_up(Running& first, Apart which = Apart::all);
  void set_aside(Running& running);
  void fail_if(const std::function<bool(const Attempt&)>& concerned, bool has_lost_link);
  void end_attempt(Running& running, bool committed = false);
  void leave_to_own_fetch(Running& running);
  void refuse(Running& running, std::string_view error);
  void forget(Running& running);  // destroys it

  void wait(Running& running, Cause cause);
  [[nodiscard]] std::optional<Cause> lack_of_room(const Running& running);
  void give_up(Running& running);
  void tell_sender(Running& running);  // that the transaction is in flight
  void check_timeouts();
  void check_pace(Running& first);
  [[nodiscard]] bool is_out_of_patience(const Running& running) const;
  [[nodiscard]] Running* find(ConnId via, const TransactionId& id) const;

  const NodeView& view_;
  Store& store_;
  const PlanInputs inputs_;
  Participant& participant_;
  Messenger& messenger_;
  Tasks& tasks_;
  uint64_t bytes_ = 0;                   // outlives the attempts
  std::map<uint64_t, Running> running_;  // by arrival
  std::map<Write, Running*> writes_;     // those with a request number
  GroupQueues queues_;
  // The first transaction of each queue is in one of the next two.
  std::map<TransactionId, Running*> attempts_;
  StartLine line_{store_.memory};
  uint64_t request_bytes_ = 0;  // of running_
  Micros concluded_at_ = 0;     // when the last attempt succeeded
  uint64_t last_number_ = 0;
  Micros check_at_ = kNever;
  Counts counts_;
};

}  // namespace chainring::node
