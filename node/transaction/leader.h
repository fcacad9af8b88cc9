// Leads the transactions over several slots whose home this node heads (docs/design/transactions.md; [all-or-nothing]).
// Each runs on a fiber. Its commands run as steps at the heads of their keys, and a two-phase commit ends it, whose
// decision is a record of home.
//
// A transaction is attempted until it is decided or answered. When a key is locked, or expires before it is claimed,
// the next attempt first claims all keys that are known by then, in order, and waits in line for them. The transaction
// is also retried when a slot has moved or a link has closed. A script claims its named keys in that way from its first
// attempt on. If a right was revoked while it waited, it goes back to its sender [requests-state-revision].
//
// Only the check for timeouts, every 50 ms, and a change of the cluster visit all transactions [wake-next].
//
// Pure. Thread-safety: none; one owner. What the constructor gets is not owned and outlives it. Limits: those of one
// transaction (protocol/wire/transaction.h), kAttemptsMax, maxmemory-transactions.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/shared_bytes.h"
#include "node/execution/execution.h"
#include "node/transaction/attempt.h"
#include "node/transaction/participant.h"
#include "node/transaction/rule_candidates.h"
#include "node/transaction/spanning_script.h"

namespace chainring::node {

class TransactionLeader {
 public:
  using TransactionId = protocol::TransactionId;

  // At once. Further transactions wait without a fiber.
  static constexpr size_t kAttemptsMax = 1024;

  struct Counts {
    uint64_t committed = 0;  // those without a change are not counted
    uint64_t attempts = 0;
    uint64_t met_locks = 0;  // attempts that ended at a locked key
  };

  TransactionLeader(const NodeView& view, Store& store, const PlanInputs& inputs, Participant& participant,
                    Messenger& messenger, Tasks& tasks)
      : view_(view), store_(store), inputs_(inputs), participant_(participant), messenger_(messenger), tasks_(tasks) {}

  // Leads the transaction, and answers the request. `payload`: as protocol/wire/transaction.h has it. `single`: it is
  // one command without MULTI. REQUIRES: chains().heads(requested.slot, 0).
  void begin(const RequestContext& requested, std::string_view payload, uint8_t db, bool single);
  // The request came again, maybe by another link, while its transaction is under way: it will be answered there
  // [transaction-once]. Returns false when there is none. Call it for each write of a router: it also tells what its
  // sender has given up.
  [[nodiscard]] bool attach_retry(const RequestContext& again);

  void on_results(ConnId via, protocol::StepResults results);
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
  // Whether an undecided transaction of this home may write.
  [[nodiscard]] bool leads_write(Slot home) const;
  [[nodiscard]] const Counts& counts() const { return counts_; }
  // The placement rules that would have kept recent transactions in one slot.
  [[nodiscard]] std::vector<protocol::RuleCandidate> rule_candidates() const {
    return candidates_.frequent(view_.now.mono);
  }

 private:
  struct Running {
    uint64_t number = 0;  // in running_
    RequestContext requested;
    SharedBytes payload;
    std::optional<protocol::Transaction> transaction;  // views of the same, once it is parsed
    bool single = false;
    RequestDigest request;        // empty until the first attempt has computed it
    uint64_t users_revision = 0;  // of this node's list of users, when the request was admitted
    uint64_t seed = 0;
    KnownKeys known;
    bool lines_up = false;   // it has met a locked key, or one that expired
    bool unserved = false;   // see Attempt::Failure
    bool lacks_log = false;  // it is paused until the next cluster map [log-brakes]
    bool given_up = false;   // by its sender, which has written again since
    Micros begins_at = 0;    // while there is no attempt
    // Its arrival, the end of its first attempt, or the end of the first one that met an expiry. These may have
    // computed for long.
    Micros waits_from = 0;
    bool has_failed = false;
    bool met_expiry = false;
    std::string_view obstacle;  // the error that says why there is no attempt now
    Micros told_at = 0;         // when its sender learned last that it is under way

    // The present attempt.
    std::unique_ptr<Attempt> attempt;
    Tasks::Id task = 0;
    std::unique_ptr<SpanningScript> scripts;
    const protocol::CommandSpec* script = nullptr;  // that runs now
    std::string reply;
  };

  using Write = std::tuple<Slot, Incarnation, uint64_t>;  // its home, its sender and its number
  [[nodiscard]] static Write write_of(const RequestContext& request) {
    return {request.slot, request.sender, request.number};
  }

  [[nodiscard]] bool has_room() const { return attempts_.size() < kAttemptsMax && !store_.executions.is_crowded(); }
  [[nodiscard]] bool is_outdated(const Running& running) const;
  void start_due();
  void start_attempt(Running& running);
  // On the fiber.
  [[nodiscard]] RequestDigest identify(Running& running);
  void lock_keys(Running& running);
  void execute(Running& running);
  [[nodiscard]] DeferredReply start(Running& running, const protocol::QueuedCommand& command);

  void conclude(Running& running);
  void fail(Running& running, const Attempt::Failure& failure);
  void pause(Running& running, Micros length);
  void fail_if(const std::function<bool(const Attempt&)>& concerned);
  void end_attempt(Running& running, bool committed = false);
  void refuse(Running& running, std::string_view error);
  void forget(Running& running);       // destroys it
  void tell_sender(Running& running);  // that the transaction is under way
  void check_timeouts();
  [[nodiscard]] bool is_out_of_patience(const Running& running) const;
  [[nodiscard]] bool may_wait_on(const Running& running) const;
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
  // Each transaction is in one of the next three.
  std::map<TransactionId, Running*> attempts_;
  std::set<std::pair<Micros, uint64_t>> paused_;  // begins_at and number of those whose attempt has failed
  std::set<uint64_t> due_;                        // the numbers of those that wait for room
  uint64_t last_number_ = 0;
  Micros check_at_ = kNever;
  RuleCandidates candidates_;
  Counts counts_;
};

}  // namespace chainring::node
