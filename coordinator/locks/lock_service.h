// Requests on locks at the leader (docs/design/locks.md).
//
// Requests stand in one queue. When no entry is in flight, the leader runs them in their order on the committed state,
// rolls them back, and proposes what they changed as one entry [one-entry]. Their replies wait for its commit. If they
// changed nothing, the replies wait for a round of read-index instead [free-poll]. What arrives meanwhile forms the
// next batch [gathered-entry], unless it changes nothing and can be answered at once [early-answers].
//
// A request whose lock is claimed by a transaction over several slots stays in the queue, and so do later requests on
// its locks [client-order]. A batch ends when the work of a turn is used up, because nodes would lose their leases
// during a long turn [short-turns].
//
// **[early-answers]** A command that changes nothing waits only for a round of read-index, even while an entry is in
// flight. Nobody has seen that entry's effects, so the command counts as earlier. It does wait if its client or one of
// its locks has a request in that entry or in the queue, or if its reply could reveal an expiry.
//
// A scan of all locks, such as KEYS, may take several turns, and delays only other scans. One entry removes at most
// about 2,000 expired locks. A request need not wait for that: an expired lock that it names counts as free at once.
//
// Volatile: a new leader begins without requests. Pure: time and randomness are arguments. Thread-safety: none; one
// owner. What the constructor gets is not owned and outlives it.
#pragma once

#include <deque>
#include <list>
#include <set>
#include <vector>

#include "coordinator/locks/lock_batcher.h"
#include "coordinator/locks/lock_gathering.h"
#include "coordinator/locks/lock_participant.h"
#include "coordinator/locks/lock_pollers.h"
#include "coordinator/locks/lock_readers.h"
#include "coordinator/locks/lock_walks.h"

namespace chainring::coordinator {

class LockService {
 public:
  static constexpr size_t kRequestsMax = 65536;  // in the queue; further ones are bounced
  static constexpr size_t kRequestBytesMax = size_t{64} << 20;
  // Of replies that wait for a round. With more, no further request runs.
  static constexpr size_t kHeldReplyBytesMax = size_t{128} << 20;

  // The lock time continues from `known_time`, the greatest one that this coordinator knows.
  LockService(LockSpace& space, const DeduplicationTable& answers, LockHost& host, Random& random, LockNames names,
              Millis known_time, Now now);

  // Leadership is lost. Every request is answered: `unsettled` when it is a numbered write whose entry the next leader
  // may still commit, else `not_leader`. Destroy the service afterwards.
  void abort_requests();
  // The placement rules have changed, or a change of them has begun or ended.
  void set_names(LockNames names);

  // ---- a turn: tick(), then requests and frames, then end_turn(), then take_round()

  void tick(Now now);
  void submit(LeaderRequest request);
  void leave(const WaiterId& waiter);  // [waiter-leaves]
  void give_back(const protocol::LockGiveBack& grant);
  void listen(ConnId link, const protocol::Listeners& listeners);  // [locks-tracked]
  [[nodiscard]] LockParticipant& participant() { return participant_; }
  void link_closed(ConnId link);
  void forget_waiters(ConnId link);
  void end_turn();
  // Returns the id of a round that answers wait for; 0: there is none. The caller confirms the leadership by a read of
  // Raft, and passes the id to confirmed(). After lost() the round is asked for again.
  [[nodiscard]] uint64_t take_round();
  void confirmed(uint64_t round);
  void lost() { asked_round_ = context_.confirmed_round; }
  void applied(uint64_t index, const AppliedBatch& applied);
  [[nodiscard]] Micros next_tick() const;

  [[nodiscard]] Millis time() const { return context_.time(); }
  // Clients that stand in a line, and those that poll.
  [[nodiscard]] size_t waiters() const { return lines_.count() + pollers_.count(); }
  [[nodiscard]] protocol::CountList most_awaited() const {
    protocol::HeavyNames locks;
    lines_.count_by_lock(locks);
    pollers_.count_by_lock(locks);
    return locks.heaviest(protocol::HotKeysOptions::kCountMax);
  }
  [[nodiscard]] const PatternVerdict& pattern_verdict() const { return removal_.verdict(); }
  [[nodiscard]] const std::map<LockKey, Micros>& lasting_pins() const { return context_.lasting_pins; }

 private:
  struct Queued {
    LeaderRequest request;
    std::vector<uint64_t> key_hashes;
    uint64_t seen_in = 0;  // the number of the Ahead that has it
  };
  // The requests that a newer one would pass: those of the entry in flight, and those that stay in the queue.
  struct Ahead {
    uint64_t number = 1;
    boost::unordered_flat_set<ClientKey> clients = {};
    boost::unordered_flat_set<uint64_t> locks = {};  // by protocol::key_hash()

    void add(const LeaderRequest& request, std::span<const uint64_t> key_hashes) {
      clients.insert(request.client_key());
      locks.insert(key_hashes.begin(), key_hashes.end());
    }
    void clear() {
      ++number;
      clients.clear();
      locks.clear();
    }
  };
  using Queue = std::list<Queued>;
  struct Unconfirmed {
    uint64_t round = 0;
    size_t reply_bytes = 0;
    std::vector<PendingAnswer> answers;
  };
  // One pass over the queue.
  struct Pass {
    LockTrial trial;
    LockRunner runner;
    bool has_skipped = false;                                    // a request stays in the queue
    std::set<std::pair<ConnId, session::ClientId>> halted = {};  // origins whose LOCK FLUSH does
    std::set<ClientKey> delayed = {};                            // clients whose requests stay, while a pin lasts
    bool has_flushed = false;
    bool is_early = false;  // a request that changes something stays in the queue

    Pass(LockContext& context, const LockLines& lines)
        : trial(context, context.time()), runner(context, trial, lines) {}
  };

  [[nodiscard]] Micros next_batch() const;
  [[nodiscard]] bool has_room() const;
  void run_batch();
  [[nodiscard]] bool must_wait(const Queued& queued, const Pass& pass) const;
  // Returns false if the request has to stay in the queue.
  [[nodiscard]] bool run(Queue::iterator at, Pass& pass);
  // Returns true if the request, which has not run before, goes back to its sender instead of running.
  [[nodiscard]] bool sends_back(LeaderRequest& request);
  void serve_lines(Pass& pass);
  void add_to_batch(const LeaderRequest& request, LockResult result);
  void propose();
  void answer_after_round();
  [[nodiscard]] Micros next_time_entry() const;

  void answer_early();
  [[nodiscard]] bool may_run_early(const Queued& queued) const;

  void answer(PendingAnswer& pending);
  void bounce_later_on_link(Queue::iterator at);
  // Removes the request, which has not run. Returns the next one.
  Queue::iterator turn_away(Queue::iterator at, std::optional<protocol::ReplyStatus> status);
  void forget_waiter(const WaiterId& waiter);

  LockContext context_;
  LockBatcher batcher_;
  LockLines lines_{context_};
  LockWalks walks_{context_};
  LockGathering gathering_;
  Ahead ahead_;
  PatternRemoval removal_{context_};
  LockParticipant participant_{context_};
  LockPollers pollers_;
  LockReaders readers_{context_};
  Queue queue_;
  size_t queue_bytes_ = 0;
  size_t queue_memory_bytes_ = 0;
  std::map<WaiterId, Queue::iterator> queued_waiters_;
  std::vector<PendingAnswer> proposed_;  // of the entry in flight
  std::vector<LockKey> unpinned_;        // by that entry
  bool flushes_ = false;                 // that entry does
  Micros proposed_at_ = 0;               // the last entry
  std::deque<Unconfirmed> unconfirmed_;
  size_t held_reply_bytes_ = 0;
  uint64_t asked_round_ = 0;
};

}  // namespace chainring::coordinator
