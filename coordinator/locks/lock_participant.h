// The lock keyspace as a part of transactions over several slots, at the coordinators' leader
// (docs/design/transactions.md; [durable-vote, key-isolation, pinned-keys, no-deadlock]). The head of one of the slots
// leads the transaction, and sends the same messages as to other parts.
//
// The leader runs each step once, on top of what the attempt's earlier steps changed, undoes it all, and keeps the ops
// and a mark of the locks [leader-runs]. At Prepare these join the next batch. Once that entry is applied, the part
// votes yes, and its locks are pinned. The outcome is logged likewise. So every later leader knows the parts that are
// under way, and asks for outcomes that are overdue. tests/models/lock_steps.py plays these rules.
//
// Until the vote only the mark guards what steps have seen. Their locks are also *reserved*, so that a hot lock does
// not starve the attempt. A reservation lapses, so that a slow home does not starve the lock's owner.
//
// **[pins-shown]** When a pin has lasted for a second, LOCK LIST and LOCK INFO stop waiting for it. They show the lock
// as it was before the transaction, and LOCK INFO adds `pinned_ms`. The status reports the problem `locks_pinned`. Both
// commands still wait for earlier requests of their own client [client-order].
//
// Volatile: a new leader begins with what the state has. Pure. Thread-safety: none; one owner. What the constructor
// takes is not owned and outlives it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "coordinator/locks/lock_trial.h"
#include "protocol/wire/transaction_messages.h"

namespace chainring::coordinator {

class LockParticipant {
 public:
  // How long a part that has voted waits for the outcome before the leader asks. Asking too early is harmless.
  static constexpr Micros kAskInterval = 50 * kMicrosPerMilli;
  // A reservation lapses so long after the attempt's last step, and so long after its first one.
  static constexpr Micros kSilenceMax = 500 * kMicrosPerMilli;
  static constexpr Micros kReservedMax = 3 * kMicrosPerSecond;
  // How long a walk waits for pinned locks. Their transaction may wait for a key that the walk's own one holds.
  static constexpr Micros kWalkWaitMax = 500 * kMicrosPerMilli;
  // A healthy transaction pins its locks for two commits. A pin that is older than this is shown [pins-shown].
  static constexpr Micros kPinLasts = kMicrosPerSecond;
  // Of all attempts, with their queued steps and kept changes. Beyond them the vote is `busy`.
  static constexpr size_t kAttemptsMax = 4096;
  static constexpr size_t kBytesMax = size_t{64} << 20;
  // Of one attempt, which is refused beyond it. Marks and ops repeat the keys of the commands.
  static constexpr size_t kAttemptBytesMax = 3 * kLockCommandBytesMax;

  explicit LockParticipant(LockContext& context) : context_(context) {}

  [[nodiscard]] static bool handles(protocol::FrameType type);
  // Answers a frame of a node at a coordinator that does not lead, with the vote `moved`.
  static void refuse(LockHost& host, ConnId via, const protocol::Frame& frame);
  void on_frame(ConnId via, const protocol::Frame& frame);
  void link_closed(ConnId link);
  void abort_requests();  // at the end of the term

  // Whether parts or outcomes wait for a batch.
  [[nodiscard]] bool has_entries() const { return !prepared_.empty() || !endings_.empty(); }
  // Adds them to the batch. Then either applied() or refused() follows.
  void fill(LockBatch& batch);
  void applied(const AppliedBatch& applied);
  void refused();
  void confirmed();  // LockContext::confirmed_round has grown
  // Waiting requests have had their turn, so attempts may take their locks.
  void continue_after_requests() { wake(Awaits::locks); }

  // Begins a turn. Lets reservations lapse, and asks for the outcomes that are overdue.
  void tick(Micros now);
  [[nodiscard]] Micros next_tick() const;

 private:
  using TransactionId = protocol::TransactionId;
  using Verdict = protocol::Vote::Verdict;
  struct QueuedStep {
    std::string bytes;
    // When it came:
    Micros came_at = 0;
    Millis lock_time = 0;
    uint64_t newest_part = 0;
  };
  enum class Awaits : uint8_t { home, locks, entries, turn };
  struct Attempt {
    TransactionId id;
    ConnId via = kNoConn;
    RequestDigest request;  // see protocol::Steps
    uint64_t arrival = 0;
    uint64_t steps = 0;  // that have come
    std::deque<QueuedStep> queue;
    bool prepares = false;  // behind the queue
    Awaits awaits = Awaits::home;
    LockChanges changes;
    Millis began = INT64_MAX;    // the lock time of its first command; later ones run at it too [transaction-time]
    uint64_t names_version = 0;  // of the context, when it came
    size_t bytes = 0;            // of the queue and the changes
    std::set<uint64_t> hashes;   // of its locks
    bool reserved = false;       // all of them, or none
    uint64_t behind = 0;         // the entry that was in flight when they were
    Micros lapses_at = kNever;
    Micros lapses_at_latest = kNever;
    Micros gives_up_at = kNever;  // while a walk waits
  };
  struct Ending {
    ConnId via = kNoConn;
    TransactionId id;
    bool committed = false;
  };
  // Steps that run together. Their views are of the attempt's queue.
  struct Run {
    std::vector<protocol::Step> steps;  // a walk is alone here
    std::vector<std::string> watched;   // marks
  };
  // A guard that has failed. Only a leader that knows that it still leads may say so.
  struct Fenced {
    uint64_t round = 0;
    ConnId via = kNoConn;
    TransactionId id;
    std::string error;
  };

  // The attempt that a message continues or begins; nullptr when the vote is against it.
  [[nodiscard]] Attempt* attempt_of(ConnId via, const TransactionId& id, uint64_t before);
  void on_steps(Attempt& attempt, ByteReader& steps);
  void on_outcome(ConnId via, const protocol::Outcome& outcome);
  void advance(Attempt& attempt);  // may end it
  void prepare(Attempt& attempt);  // the same
  // These return false when the attempt waits, or has ended.
  [[nodiscard]] bool take_steps(Attempt& attempt, Run& wanted);
  [[nodiscard]] bool may_walk(Attempt& attempt);
  [[nodiscard]] bool run(Attempt& attempt, const Run& wanted);
  [[nodiscard]] Verdict check_marks(const Attempt& attempt, const Run& wanted) const;
  // Throws what the trial throws.
  [[nodiscard]] LockChanges run_steps(const Attempt& attempt, const Run& wanted, protocol::StepResults& results);
  [[nodiscard]] bool is_behind_entry(const Attempt& attempt) const {
    return attempt.behind != 0 && attempt.behind == context_.in_flight;
  }
  [[nodiscard]] bool reserve(Attempt& attempt, std::vector<uint64_t> hashes, bool may_wait);
  [[nodiscard]] bool resize(Attempt& attempt, size_t bytes);
  static bool wait(Attempt& attempt, Awaits what);
  bool end(Attempt& attempt, Verdict verdict, std::string_view error = {});

  void forget(Attempt& attempt);
  void release(Attempt& attempt);
  [[nodiscard]] Micros lapse_time(const Attempt& attempt) const;
  void wake(Awaits what);
  void continue_waiting();
  void ask_for_outcomes();
  void vote(ConnId via, const protocol::Vote& vote);

  LockContext& context_;
  LockSpace& space_ = context_.space;
  std::map<TransactionId, Attempt> attempts_;  // that are not prepared
  size_t bytes_ = 0;                           // of them
  uint64_t arrivals_ = 0;
  bool freed_ = false;            // some locks, and who waits for them has not gone on yet
  std::deque<Attempt> prepared_;  // these two wait for a batch
  std::vector<Ending> endings_;
  std::vector<Attempt> proposed_;  // these two are in the entry in flight
  std::vector<Ending> proposed_endings_;
  std::deque<Fenced> fenced_;
  std::map<TransactionId, Micros> present_;  // the parts at the last tick, and when they were first seen
  Micros ask_at_ = 0;
};

}  // namespace chainring::coordinator
