// The writes whose replies the scripts of one attempt ignore [run-ahead].
//
// Such a call is first *held*, so that its keys are known before any of them turns out to be locked. It is then *sent*,
// and at last its reply is *checked*. An error that would have changed the script's course ends the attempt, and
// KnownKeys::ahead makes the next attempt wait for that call.
//
// After an error, the next attempt waits for that call and all later ones. If an earlier call fails this time, a third
// attempt waits for every call. An error of redis.pcall is only counted, unless it is OOM. A script that has missed an
// error might never end, so it may do only a limited amount of work with unchecked calls. It also waits for them at its
// end if they may have changed nothing, which would save the commit, or if it has found new keys in a retry. Reads,
// calls on Raft locks and calls through Lua's own pcall are always awaited.
//
// Pure. Thread-safety: none. The arguments of the constructor outlive it. Limits: see the constants in the source file.
#pragma once

#include <deque>
#include <string>

#include "engine/script/host.h"
#include "node/transaction/plans.h"

namespace chainring::node {

class IgnoredCalls {
 public:
  using Called = engine::ScriptExecutor::Called;

  // `host` is told of the errors of redis.pcall().
  IgnoredCalls(const PlanInputs& inputs, Attempt& attempt, engine::ScriptHost& host);

  // ---- on the attempt's fiber. Each may suspend it, and gives it up when the attempt fails.

  // Returns false if the caller has to run the call and wait for it. All earlier calls have been sent then.
  [[nodiscard]] bool take(const Called& called);
  // The script has done so much work, as fibers count it. After too much, it waits for its calls.
  void count_work(size_t elements);
  // Sends the held calls, so that the transaction's next command follows them.
  void end_script();
  // Waits for all replies. Returns only if no script has missed an error.
  void check_all();

  // ---- anywhere

  // Returns whether any call is unchecked. If so, the next attempt waits for that call and for all later ones.
  bool await_unchecked_next_time();

 private:
  struct Sent {
    DeferredReply reply;
    const protocol::CommandSpec* command;
    bool raises;
  };

  void hold(const Called& called);
  void send_held();
  void send(const Called& called);
  void check_oldest();

  const PlanInputs& inputs_;
  Attempt& attempt_;
  engine::ScriptHost& host_;
  std::string held_;  // encoded
  std::deque<Sent> sent_;
  uint64_t taken_ = 0;
  uint64_t checked_ = 0;
  // Since all calls were last checked.
  size_t work_ = 0;
  bool adds_data_ = false;
  bool found_keys_ = false;  // that the transaction did not know
};

}  // namespace chainring::node
