// One attempt at a transaction, as home sees it: the steps that it sends to the heads of slots, their results, and the
// votes [no-deadlock, transaction-time, late-is-void]. It may run several transactions in a row, its *members*. For the
// participants they are one transaction [group-commit].
//
// Pure. Thread-safety: none; one owner. What the constructor gets is not owned and outlives it. Limits: few steps are
// unanswered at each process; results count against maxmemory-transactions.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "node/execution/paced_fiber.h"
#include "node/execution/run_times.h"
#include "node/execution/wait_rules.h"
#include "node/member/node_view.h"
#include "node/store/store.h"
#include "node/transaction/messenger.h"
#include "node/transaction/tasks.h"
#include "node/usage/transaction_keys.h"
#include "protocol/wire/transaction_messages.h"

namespace chainring::node {

// The keys that a transaction names, and those that its attempts have found. The next attempt locks them first.
struct KnownKeys {
  std::map<Slot, boost::unordered_flat_set<uint64_t>> hashes;  // as in protocol::Step
  size_t count = 0;
  bool all_slots = false;  // as a whole
  DatabaseSet spared = 0;  // the databases that it does not lock then [flush-locks-its-databases]
  TransactionKeys names;
  bool no_touch = false;  // its steps are no uses of these keys [no-touch]
  // What IgnoredCalls passes from one attempt to the next [run-ahead].
  struct {
    uint64_t calls_max = UINT64_MAX;  // after so many ignored calls, scripts wait for every call
    uint64_t first_attempt = 0;       // the number of the first attempt that ran a script
  } ahead;
};

class Attempt {
 public:
  using Step = protocol::Step;
  using Ticket = uint64_t;

  struct Failure {
    protocol::Vote::Verdict verdict;
    std::string error = {};
    Cause cause = Cause::change;  // what the transaction waits for, if the verdict lets it try again
    bool has_lost_link = false;   // to a participant, which may have crashed
  };

  // The keys that may still be in their previous slots [key-moves-once].
  struct Moves {
    struct Key {
      std::string name;
      Slot from, to;
      uint64_t hash;
    };
    boost::unordered_flat_set<uint64_t> located;
    std::vector<Key> due;             // fetch_keys() takes them
    std::vector<uint64_t> at_home;    // the fetched keys whose new slot is home, also those that were absent
    std::vector<uint64_t> too_large;  // the keys of home that a shared fetch has left where they are
    uint64_t carried = 0;             // the number of values that have left their previous slots
  };

  // `all_bytes` is the memory of all attempts. This one adds its own for as long as it exists.
  Attempt(const NodeView& view, const Store& store, Messenger& messenger, Tasks& tasks,
          const protocol::TransactionId& id, uint64_t& all_bytes)
      : view_(view), store_(store), messenger_(messenger), tasks_(tasks), id_(id), all_bytes_(all_bytes) {}
  ~Attempt() { all_bytes_ -= counted_bytes_; }
  Attempt(const Attempt&) = delete;
  Attempt& operator=(const Attempt&) = delete;

  [[nodiscard]] const protocol::TransactionId& id() const { return id_; }
  // The time by which all steps judge what has expired. It does not change after lock() [transaction-time].
  [[nodiscard]] Millis now() const { return now_; }

  // ---- on the fiber. Each may suspend it, and gives it up when the attempt fails.

  void begin(PacedFiber& fiber);  // REQUIRES: it is that of the current task
  [[nodiscard]] PacedFiber& fiber() { return *fiber_; }
  // Waits in line for these keys, and claims them. REQUIRES: it has sent no step yet.
  void wait_for(const KnownKeys& keys);
  // Adds a member, and acts for it. `known` is not owned and outlives the attempt.
  void add_member(KnownKeys& known, const RequestDigest& request);
  // The next keys and steps are those of this member. For `request`, see protocol::Steps.
  void act_for(KnownKeys& known, const RequestDigest& request);
  // The time of the next steps counts for this command. So does that of the fiber, while the result exists. `times` is
  // not owned and outlives the attempt.
  [[nodiscard]] RunTimes::Scope charge(RunTimes& times, size_t command) {
    charged_ = {&times, static_cast<uint32_t>(command)};
    return {times, charged_.command, *fiber_};
  }
  // The key's slot, or protocol::kLockPart. The key is known from now on. Call fetch_keys() before a step on it.
  Slot locate(std::string_view key);
  [[nodiscard]] size_t travelling_piece_bytes() const { return store_.prepared.travelling_piece_bytes(); }
  // Followers get no drafts, so only a move may use them while there is a stream [stream-goes-on].
  [[nodiscard]] bool may_draft() const { return only_moves_ || !store_.chains().stream().is_on(); }
  void note_only_moves() { only_moves_ = true; }
  [[nodiscard]] std::string name_draft() { return draft_name(id_, ++last_ticket_); }
  // Its claims wait for no flush. The attempt then fails at the first step in a database that is being flushed.
  void pass_flushes() { passes_flushes_ = true; }
  // Every locked key ends the attempt, also where the order of the slots would allow it to wait.
  void never_wait() { may_wait_ = false; }
  [[nodiscard]] Moves& moves() { return moves_; }
  void note_all_slots() { known_->all_slots = true; }
  // Whether the leader's own slot has all keys. They stay there while this attempt claims the whole slot [one-redis].
  [[nodiscard]] bool is_in_only_slot() const {
    return id_.home == protocol::kHomeSlot && view_.table.placement().keeps_one_slot();
  }
  [[nodiscard]] KnownKeys& known() { return *known_; }  // of the member for which it acts
  // Locks the keys of the marks before any step.
  enum class Locking : uint8_t {
    marked,    // steps lock their keys as they come
    at_once,   // also the known keys of all members; a locked key ends the attempt
    in_order,  // the same keys, and it waits for them [no-deadlock]
  };
  void lock(Locking locking, std::span<const std::string_view> marks);

  // The step leaves when the fiber next waits. A locked key ends the attempt.
  [[nodiscard]] Ticket send(Step step);
  void post(Step step) { enqueue(step, 0); }  // the same, when nobody needs the result
  [[nodiscard]] protocol::StepResult take(Ticket ticket);
  [[nodiscard]] Ticket keep(std::string reply);  // for take(), and counted as a result
  // send() and take(). The step waits for locked keys where that cannot deadlock.
  [[nodiscard]] protocol::StepResult call(Step step);
  // Returns when all have voted yes. All results are there then.
  void vote();
  [[noreturn]] void give_up(Failure failure);

  // ---- for the owner

  void on_results(ConnId via, protocol::StepResults results);
  void on_step_time(ConnId via, const protocol::StepTime& time);
  void on_yes(ConnId via, const protocol::Vote& vote);
  [[nodiscard]] bool uses(ConnId link) const { return peers_.contains(link); }
  [[nodiscard]] bool fits(const ring::Table& table) const;
  [[nodiscard]] const std::optional<Failure>& failure() const { return failure_; }
  [[nodiscard]] bool records() const { return records_; }                        // see protocol::Prepare
  [[nodiscard]] const std::vector<Slot>& recorded() const { return recorded_; }  // see protocol::Vote
  [[nodiscard]] Micros waits_since() const { return waits_since_; }              // kNever while it computes
  [[nodiscard]] uint64_t result_bytes() const { return result_bytes_; }
  // Tells all that it was not committed.
  void release();

 private:
  static constexpr size_t kBytesPerKey = 64;  // here and where it is locked

  struct Charged {
    RunTimes* times = nullptr;
    uint32_t command = 0;
  };
  struct Unanswered {
    Ticket ticket;  // 0: nobody takes the result
    size_t cost;
    bool may_change;
    Charged charged;
  };
  // A process that takes part.
  struct Peer {
    std::vector<Slot> slots;
    std::string frame;       // that has not left yet
    std::string long_reply;  // as far as it has come
    RequestDigest request;   // of the last frame
    uint64_t steps = 0;
    std::deque<Unanswered> unanswered;
    size_t cost = 0;  // of these, in elements
    bool voted = false;
    bool holds = true;  // something that an outcome has to end
  };
  struct Part {
    ConnId link;
    Epoch epoch;
  };

  using LockOrder = std::pair<MemberId, uint32_t>;

  [[nodiscard]] LockOrder lock_order(Slot slot) const;
  [[nodiscard]] Part reach(Slot slot);
  void locate_moving(std::string_view key, Slot slot, uint64_t hash);
  void claim(Locking locking, std::span<const KnownKeys* const> keys, std::span<const std::string_view> marks);
  void begin_frame(Peer& peer);
  void enqueue(Step& step, Ticket ticket);
  void send_arguments(Step& step, uint64_t bytes);
  void flush();
  template <class Condition>
  void wait_until(const Condition& holds);
  void wait_for_results();
  void check_time();
  void check_logs();
  void count_bytes();

  const NodeView& view_;
  const Store& store_;
  Messenger& messenger_;
  Tasks& tasks_;
  const protocol::TransactionId id_;
  std::vector<const KnownKeys*> members_;
  KnownKeys* known_ = nullptr;  // of the member for which it acts
  size_t known_count_ = 0;      // the keys of all members
  uint64_t& all_bytes_;
  uint64_t counted_bytes_ = 0;  // its share of all_bytes_
  Tasks::Id task_ = 0;
  RequestDigest request_;
  Charged charged_;
  PacedFiber* fiber_ = nullptr;
  std::map<ConnId, Peer> peers_;
  boost::unordered_flat_map<Slot, Part> parts_;
  std::optional<LockOrder> highest_;  // of all that it holds
  boost::unordered_flat_map<Ticket, protocol::StepResult> results_;
  uint64_t result_bytes_ = 0;
  Ticket last_ticket_ = 0;
  Millis now_ = 0;
  Millis valid_from_ = 0;  // over all processes; see protocol::StepResults
  Millis valid_until_ = INT64_MAX;
  bool records_ = false;
  bool prepared_ = false;
  bool passes_flushes_ = false;
  bool only_moves_ = false;
  bool may_wait_ = true;
  std::vector<Slot> recorded_;
  Micros waits_since_ = kNever;
  std::optional<Failure> failure_;
  Moves moves_;
};

}  // namespace chainring::node
