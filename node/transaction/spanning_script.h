// The scripts of one attempt. They run on its fiber at home, and each command that they call becomes steps.
//
// Pure. Thread-safety: none. The state and the attempt are not owned and outlive it.
#pragma once

#include <string>

#include "base/random.h"
#include "node/execution/script_calls.h"
#include "node/transaction/plans.h"
#include "protocol/wire/transaction.h"

namespace chainring::node {

class SpanningScript final : public ScriptCalls, private engine::ScriptExecutor {
 public:
  // `seed`: the same in each attempt, so that a script finds the keys again that are locked for it.
  SpanningScript(NodeState& state, Attempt& attempt, uint64_t seed) : state_(state), attempt_(attempt), random_(seed) {}

  // Writes the reply, also the error of a script that is given up. REQUIRES: protocol::runs_script().
  void run(const protocol::QueuedCommand& command, protocol::RespVersion resp) {
    std::string scratch;
    engine::ExecContext context;
    context.now = attempt_.now();
    context.random = &random_;
    context.db = command.db;
    context.pacer = &attempt_.fiber();
    context.scratch = &scratch;
    context.scripts = this;
    reply.clear();
    protocol::ReplyWriter writer(reply, resp);
    engine::Ops ops;
    state_.store.database()->execute(*command.spec, command.args, context, writer, ops);
    ASSERT(ops.empty(), "all that the script changes, it changes by steps");
  }

  std::string reply;

 private:
  [[nodiscard]] const engine::Catalogue& catalogue() const override { return state_.scripts.catalogue(); }
  [[nodiscard]] Status admit(std::string_view /*key*/, uint8_t /*db*/) override { return {}; }
  [[nodiscard]] bool out_of_memory() const override {
    return state_.store.memory.refuses_growth(attempt_.id().home, state_.memory_max());
  }
  [[nodiscard]] engine::ScriptExecutor* executor() override { return this; }

  [[nodiscard]] std::string execute(const Called& called) override {
    return start_command({state_, attempt_, called.command, called.args, called.db, called.resp, called.needs_memory,
                          true, called.script_may_write})();
  }
  void undo(std::string_view error) override {
    attempt_.give_up({protocol::Vote::Verdict::refused, std::string(error)});
  }

  NodeState& state_;
  Attempt& attempt_;
  SeededRandom random_;
};

}  // namespace chainring::node
