// The scripts of one attempt. They run on its fiber at home, and each command that they call becomes steps. They do
// not wait for writes whose replies they ignore [run-ahead].
//
// Pure. Thread-safety: none. The arguments of the constructor outlive it.
#pragma once

#include <string>
#include <utility>

#include "base/random.h"
#include "node/execution/script_calls.h"
#include "node/limits/reply_limit.h"
#include "node/transaction/ignored_calls.h"
#include "node/transaction/plans.h"
#include "protocol/wire/transaction.h"

namespace chainring::node {

class SpanningScript final : public ScriptCalls, private engine::ScriptExecutor, private engine::Pacer {
 public:
  // `seed`: the same in each attempt, so that a script finds the keys again that are locked for it.
  SpanningScript(const NodeView& view, Store& store, const PlanInputs& inputs, Attempt& attempt, uint64_t seed)
      : view_(view), store_(store), inputs_(inputs), attempt_(attempt), random_(seed) {}

  // Writes the reply, also the error of a script that is given up. REQUIRES: protocol::runs_script().
  void run(const protocol::QueuedCommand& command, protocol::RespVersion resp) {
    began_at_ = view_.now.mono;
    elements_ = 0;
    scan_calls_ = 0;
    std::string scratch;
    engine::ExecContext context = within_budget({}, store_.memory.budget());
    context.now = attempt_.now();
    context.random = &random_;
    context.db = command.db;
    context.pacer = this;
    context.scratch = &scratch;
    context.scripts = this;
    reply.clear();
    protocol::ReplyWriter writer(reply, resp);
    engine::Ops ops;
    store_.database()->execute(*command.spec, command.args, context, writer, ops);
    ASSERT(ops.empty(), "all that the script changes, it changes by steps");
    std::string result = std::exchange(reply, {});  // SCRIPT KILL must not take it for an error
    ignored_.end_script();
    reply = std::move(result);
  }

  // Ends the attempt if a script has missed an error. REQUIRES: called on the fiber, before any reply is used. After
  // Attempt::vote() it does not wait.
  void check_ignored_calls() { ignored_.check_all(); }
  // Call it when the attempt is refused. Returns true if a missed error may have led there. The transaction must then
  // be retried instead, which happens at most twice.
  [[nodiscard]] bool doubt_refusal() { return ignored_.await_unchecked_next_time(); }

  // Whether SCRIPT KILL may end the script that runs now [kill-long]. Each script waits for the replies of its calls,
  // so being suspended does not show that it is long, as it does in one slot.
  [[nodiscard]] bool is_long() const {
    const Micros threshold = view_.settings.number(Setting::busy_reply_threshold) * kMicrosPerMilli;
    return elements_ >= kShortElementsMax || (threshold != 0 && view_.now.mono - began_at_ >= threshold);
  }

  std::string reply;

 private:
  // About the work after which a script of one slot is suspended: 40,000 instructions of Lua, or some hundred calls.
  static constexpr size_t kShortElementsMax = 4096;

  void pace(size_t elements) override {
    if (reply.size() > reply_bytes_max(store_.memory.budget()))
      attempt_.give_up({protocol::Vote::Verdict::refused, std::string(kReplyNeverFits)});
    elements_ += elements;
    attempt_.fiber().pace(elements);
    ignored_.count_work(elements);
  }

  [[nodiscard]] const engine::Catalogue& catalogue() const override { return store_.scripts.catalogue(); }
  [[nodiscard]] Status admit(std::string_view /*key*/, uint8_t /*db*/) override { return {}; }
  [[nodiscard]] bool out_of_memory() const override { return store_.memory.refuses_growth(attempt_.id().home); }
  [[nodiscard]] size_t replicas() const override { return view_.table.replicas_of_all(); }
  [[nodiscard]] engine::ScriptExecutor* executor() override { return this; }

  [[nodiscard]] std::string execute(const Called& called) override {
    elements_ += cost_of();
    if (ignored_.take(called)) return ":0\r\n";
    return start_command({inputs_, attempt_, called.command, called.args, called.db, called.resp, called.needs_memory,
                          true, called.script_may_write, false, &scan_calls_})();
  }
  void undo(std::string_view error) override {
    ignored_.check_all();
    attempt_.give_up({protocol::Vote::Verdict::refused, std::string(error)});
  }

  const NodeView& view_;
  Store& store_;
  const PlanInputs& inputs_;
  Attempt& attempt_;
  SeededRandom random_;
  IgnoredCalls ignored_{inputs_, attempt_, *this};
  // Of the script that runs now.
  Micros began_at_ = 0;
  uint64_t scan_calls_ = 0;
  size_t elements_ = 0;  // its work so far, as fibers count it
};

}  // namespace chainring::node
