// What the transaction leader keeps of one transaction over several slots, from its arrival until it is answered.
//
// Thread-safety: none; plain state. TransactionLeader owns it, and its address does not change.
#pragma once

#include <algorithm>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/shared_bytes.h"
#include "node/execution/execution.h"
#include "node/transaction/spanning_script.h"

namespace chainring::node {

struct GroupQueue;

struct LedTransaction {
  using Key = std::pair<Slot, uint64_t>;  // with the hash, as in protocol::Step

  uint64_t number = 0;  // ascends in the order of arrival
  RequestContext requested;
  SharedBytes payload;
  std::optional<protocol::Transaction> transaction;  // views of the same, once it is parsed
  bool single = false;
  Purpose purpose = Purpose::request;
  RequestDigest request;        // empty until the first attempt has computed it
  uint64_t users_revision = 0;  // of this node's list of users, when the request was admitted
  uint64_t seed = 0;
  KnownKeys known;
  RunTimes times;                  // of all its attempts
  bool may_join = false;           // it may commit together with others
  std::vector<Key> named;          // by its commands, if it may join
  size_t conflicts = 0;            // how often it has met a locked key, or one that expired
  bool given_up = false;           // by its sender, which has written again since
  bool fails_fast = false;         // see WaitRule::fails_followers
  Waiting waiting;                 // only TransactionLeader::wait() begins a wait
  Micros begins_at = 0;            // of its next attempt, at the earliest; StartLine sets it
  Micros interrupted_at = kNever;  // when a change of the cluster first ended one of its attempts
  Micros tells_at = 0;             // when its sender is told next that it is in flight

  // The bytes that it has in flight during an attempt, with the reply for which its router has reserved room.
  [[nodiscard]] size_t weight() const {
    constexpr size_t kLongReplyBytes = size_t{256} << 10;
    return payload.size() + (requested.expects_long_reply ? std::min<size_t>(requested.room, kLongReplyBytes) : 0);
  }

  // Whether a right has been revoked since it was admitted [requests-state-revision].
  [[nodiscard]] bool is_outdated(const PlanInputs& inputs) const {
    return inputs.sessions.users().is_outdated(users_revision);
  }
  // Whether its sender has to confirm earlier replies before it may run.
  [[nodiscard]] bool needs_receipt(DeduplicationTables& senders) const {
    return requested.number != 0 &&
           senders.needs_receipt(requested.slot, requested.sender, requested.number, requested.answered_below, true);
  }

  // It would hold up the clients of other keys while it waits for one [sweeps-yield].
  [[nodiscard]] bool yields() const {
    return purpose == Purpose::shared_fetch || (purpose == Purpose::sweep && has_several_keys());
  }
  // REQUIRES for these two: it only moves keys.
  [[nodiscard]] bool has_several_keys() const { return transaction && transaction->commands.front().args.size() > 2; }
  // A later walk finds the other half, or its requests want it again. REQUIRES: it has several keys, and no attempt.
  void keep_half_of_keys() {
    std::vector<std::string_view>& args = transaction->commands.front().args;
    args.resize(1 + (args.size() - 1) / 2);
    known = {};
  }

  // Only GroupQueues changes these.
  struct Position {
    GroupQueue* queue = nullptr;
    std::list<LedTransaction*>::iterator at;
    LedTransaction* earlier = nullptr;  // the neighbours among the transactions of its client
    LedTransaction* later = nullptr;
    std::vector<Key> attracts;  // the named keys that lead others to its queue
  } position;

  // Only the first transaction of a queue has an attempt, which may run others too.
  std::unique_ptr<Attempt> attempt;
  struct Group {
    Tasks::Id task = 0;
    std::vector<LedTransaction*> members;  // in the order in which they run; this transaction is the first
    bool is_shared = false;                // the attempt has claimed keys for others
    Micros since = 0;                      // when the attempt began to wait, to claim its keys, or to run
    uint64_t bytes = 0;                    // see StartLine::carry()
  } group;
  // The request that is blamed for a crash in the work that the members have in common. Several members name none.
  [[nodiscard]] RequestDigest digest_of_group() const { return group.members.size() == 1 ? request : RequestDigest(); }

  // As a member of the present attempt.
  bool is_member = false;
  std::unique_ptr<SpanningScript> scripts;
  const protocol::CommandSpec* script = nullptr;  // that runs now
  std::string reply;
};

}  // namespace chainring::node
