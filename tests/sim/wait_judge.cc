#include "tests/sim/wait_judge.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/text.h"
#include "tests/sim/clients/container_calls.h"

namespace chainring::sim {
namespace {

// FLUSHALL writes to all slots. A node takes so many writes from one link in several turns, and others between them.
// KEYS, SCAN and DBSIZE follow moving slots from node to node, and hold the requests that are pipelined behind them.
constexpr Micros kAllSlotsMost = 60 * kMicrosPerMilli;
// As a transaction, FLUSHALL passes over all slots three times: it claims them, records its intents and applies them.
// Each of the two further passes may take as long as a split FLUSHALL. The router then asks the heads, as for DBSIZE.
constexpr Micros kFlushPassMost = kCalmWaitMost + kAllSlotsMost;
constexpr Micros kFlushTransactionMost = 2 * kAllSlotsMost + 2 * kFlushPassMost;
// A request for a key that moves is routed again, and waits for a transaction over two slots, which may both move.
constexpr Micros kFetchWaitMost = 2 * kCalmWaitMost;

bool keys_moved_between(const Notebook& notebook, Micros from, Micros until) {
  const auto era_at = [&](Micros time) { return std::prev(notebook.era_from.upper_bound(time))->second; };
  const uint64_t era = era_at(std::max<Micros>(from, 0));
  return era % 2 == 1 || era != era_at(until);
}

// A head has about 200 slots' records uncommitted at a time (node::PartRecorder), so the head with the most slots sets
// the time. kFlushTransactionMost is for a third of the slots. The map counts only if a fault or an order explains it.
Micros flush_transaction_most(const Notebook& notebook, Micros time) {
  constexpr int64_t kThird = kSlotCount / 3;
  return kFlushTransactionMost * std::max(kThird, std::prev(notebook.busiest_head_from.upper_bound(time))->second) /
         kThird;
}

// Each FLUSHALL holds all slots, so it waits for those of other clients that end first. The count includes `flush`.
int64_t flushes_in_line(const Notebook& notebook, const Operation& flush) {
  std::set<size_t> clients = {flush.client};
  for (const Operation& other : notebook.operations) {
    const bool ends_first = flush.called < other.returned && other.returned < flush.returned;
    if (other.kind == Operation::Kind::flush && ends_first) clients.insert(other.client);
  }
  return std::ssize(clients);
}

Micros last_placement_before(const Notebook& notebook, Micros time) {
  const auto later = std::ranges::lower_bound(notebook.placed_anew_at, time);
  return later == notebook.placed_anew_at.begin() ? 0 : *std::prev(later);
}

}  // namespace

WaitVerdict judge_waits_at_routers(const Notebook& notebook, const WaitRules& rules) {
  WaitVerdict verdict;
  struct LargeCall {
    Micros called = 0, began = 0, ended = 0;
  };
  std::map<size_t, LargeCall> last_large_call;  // by client
  for (const Operation& operation : notebook.operations) {
    const bool at_a_router = operation.client <= rules.last_client;
    if (!at_a_router || operation.called < rules.from) continue;
    if (notebook.at_failing_router.contains({operation.client, operation.called})) continue;
    const bool is_judged = operation.called >= notebook.no_errors_from;
    if (operation.returned == kNever && !is_judged) continue;
    const auto forgotten = notebook.forgotten_at.find(operation.place);
    const Micros ended =
        forgotten != notebook.forgotten_at.end() ? forgotten->second : std::min(operation.returned, rules.until);
    // What a client sends behind its FLUSHALL, or behind a call that may write megabytes, waits for that call. A
    // FLUSHALL has one operation per key.
    LargeCall& large = last_large_call[operation.client];
    const bool is_flush = operation.kind == Operation::Kind::flush;
    const Micros began =
        is_flush && operation.called == large.called ? large.began : std::max(operation.called, large.ended);
    if (is_flush || is_long_container_group(operation.key)) large = {operation.called, began, ended};
    const Micros waited = ended - std::min(began, ended);
    verdict.longest = std::max(verdict.longest, waited);
    const auto is_ahead = [&](const Notebook::AllSlotsCall& call) {
      return call.client == operation.client && call.called <= operation.called && operation.called < call.answered;
    };
    const bool may_meet_a_move = notebook.keys_move && operation.called < notebook.at_rest_from;
    // Every client waits for a FLUSHALL that is one transaction, as each is during a move [move-waits-for-visits].
    // Its router may learn that the move has ended later than the first node does. Its last pass follows its reply.
    const auto holds_all_slots = [&](const Operation& other) {
      return other.kind == Operation::Kind::flush && other.called < ended && began - kFlushPassMost < other.returned &&
             (!rules.splits_flushes || keys_moved_between(notebook, other.called - rules.most, other.returned));
    };
    if (!is_judged || waited <= rules.most || !verdict.violation.empty()) continue;
    const bool meets_flush_transaction = std::ranges::any_of(notebook.operations, holds_all_slots);
    Micros allowed = rules.most + (may_meet_a_move ? kFetchWaitMost : 0);
    if (meets_flush_transaction) {
      allowed += flush_transaction_most(notebook, ended) * (is_flush ? flushes_in_line(notebook, operation) : 1);
    } else if (is_flush || std::ranges::any_of(notebook.all_slots_calls, is_ahead)) {
      allowed += kAllSlotsMost;
    }
    if (waited <= allowed) continue;
    // That transaction begins again whenever the chain of any slot or a placement rule changes.
    if (meets_flush_transaction && ended - last_placement_before(notebook, ended) <= allowed) continue;
    verdict.violation = concat("a client of a router waited for ", waited, " microseconds; ", allowed,
                               " are allowed: ", is_flush ? "FLUSHALL" : operation.key, " from ", operation.called);
  }
  return verdict;
}

}  // namespace chainring::sim
