// What one attempt at a transaction does at this node: it locks keys, runs steps, and votes [vote-under-lease,
// durable-vote, all-or-nothing]. It has a *part* in each slot in which it has locked keys.
//
// Pure. Thread-safety: none; one owner. The arguments of the constructor outlive it. Limits: home sends
// few steps ahead; changes count against maxmemory-transactions.
#pragma once

#include <boost/unordered/unordered_flat_set.hpp>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "engine/absent_keys.h"
#include "engine/step.h"
#include "node/execution/paced_fiber.h"
#include "node/member/node_view.h"
#include "node/store/store.h"
#include "node/transaction/messenger.h"
#include "node/transaction/tasks.h"
#include "protocol/wire/transaction_messages.h"

namespace chainring::node {

class Branch {
 public:
  Branch(const NodeView& view, NodeLease& lease, Store& store, Random& random, Messenger& messenger, Tasks& tasks,
         ConnId via, const protocol::TransactionId& id)
      : view_(view),
        lease_(lease),
        store_(store),
        random_(random),
        messenger_(messenger),
        tasks_(tasks),
        via_(via),
        id_(id),
        results_{id} {}

  [[nodiscard]] ConnId via() const { return via_; }
  // Takes a frame of home, `steps` or `prepare`.
  void enqueue(protocol::FrameType type, std::string_view payload) { inbox_.push_back({type, std::string(payload)}); }
  // Answers the frames that have come. Gives the fiber up when the attempt cannot go on.
  // REQUIRES: the fiber is that of the current task.
  void work(PacedFiber& fiber);
  // Whether there is nothing more to do but release(): it has voted no, or yes and its parts are records.
  [[nodiscard]] bool is_over() const { return over_; }
  // Votes no. REQUIRES: work() does not go on.
  void fail(protocol::Vote::Verdict verdict, std::string_view error = {});
  // Whether all its slots are headed here by this table, as they were.
  [[nodiscard]] bool fits(const ring::Table& table) const;
  // Takes back what is provisional, and ends its claims. REQUIRES: work() does not go on.
  void release(PacedFiber& fiber);

  // The ops of home's own part, which go into the decision instead of a record of their own. REQUIRES: it voted yes.
  [[nodiscard]] const std::string& own_ops() const { return own_ops_; }

 private:
  using Step = protocol::Step;
  struct Part {
    Epoch epoch = 0;
    DatabaseSet databases = kEveryDatabase;     // of its claim
    Sequence drafted = 0;                       // the last record of a draft
    bool used = false;                          // something of the transaction rests on its keys
    std::optional<uint64_t> has_room_for;       // the request for which memory was judged last
    boost::unordered_flat_set<uint64_t> shown;  // keys in their databases, whose deadlines are noted
  };

  void run_steps(std::string_view payload);
  [[nodiscard]] protocol::StepResult receive(Step& step);
  void send_long_reply(std::string& reply);
  void send_results();
  void count_step_time(Micros duration);
  void prepare(std::string_view payload);
  [[noreturn]] void give_up(protocol::Vote::Verdict verdict, std::string_view error = {});

  [[nodiscard]] protocol::StepResult run(Step& step);
  void check_head(Slot slot, Epoch epoch);
  // Returns whether it has claimed a new key. `used` has the databases that the step needs.
  bool lock(const Step& step, std::span<const uint64_t> keys, DatabaseSet used);
  void wait_in_line(const Step& step, std::span<const uint64_t> keys, DatabaseSet used);
  void wait_for_voted(const Step& step, std::span<const uint64_t> keys);
  void lock_marked(const Step& step, Part& part);
  void lock_named(Step& step, const engine::ParsedStep& parsed, Part& part);
  void lock_batch(const Step& step, const engine::ParsedStep& parsed, size_t first, Part& part);
  void check_names(const protocol::Step& step, const engine::ParsedStep& parsed);
  void note_shown(const Step& step, std::string_view key, Part& part);
  [[nodiscard]] bool has_room(const Step& step, const engine::ParsedStep& parsed, Part& part);
  [[nodiscard]] protocol::StepResult execute(const Step& step, const engine::ParsedStep& parsed, const Part& part);
  [[nodiscard]] protocol::StepResult walk(const Step& step, const engine::ParsedStep& parsed);
  // For values that travel.
  void pass_flush(const Step& step);
  void extend_draft(const Step& step, Part& part);
  void check_peek(const Step& step, std::string_view key);
  [[nodiscard]] protocol::StepResult peek(const Step& step, const engine::ParsedStep& parsed, const Part& part);

  [[nodiscard]] Millis clock_of(Slot slot) const;  // the time by which other requests judge the slot's keys now
  [[nodiscard]] Millis expiry_stops_at();          // see engine::ExecContext
  [[nodiscard]] RequestContext request_in(Slot slot) const;

  const NodeView& view_;
  NodeLease& lease_;
  Store& store_;
  Random& random_;
  Messenger& messenger_;
  Tasks& tasks_;
  const ConnId via_;
  const protocol::TransactionId id_;
  PacedFiber* fiber_ = nullptr;  // during work()
  std::deque<Message> inbox_;
  RequestDigest request_;  // see protocol::Steps
  bool no_touch_ = false;  // of the present step [no-touch]
  uint64_t steps_ = 0;     // that have come
  std::map<Slot, Part> parts_;
  protocol::StepResults results_;       // that are not sent yet
  Millis now_ = 0;                      // the attempt's time [transaction-time]
  Millis expiry_stops_at_ = INT64_MAX;  // the earliest that a step has seen
  std::string arguments_;               // of the next step, when they come in pieces
  std::string own_ops_;
  Micros unreported_ = 0;            // see protocol::StepTime
  engine::AbsentKeys found_absent_;  // by the attempt's scripts [protected-keys]
  bool over_ = false;
};

}  // namespace chainring::node
