// What runs on an attempt's fiber. It takes a group from the queue, claims its keys, runs its members one after the
// other, and collects the votes [group-commit]. It neither decides nor answers a transaction.
//
// Pure. Thread-safety: none. It lives on the fiber. What the constructor gets is not owned and outlives it.
#pragma once

#include "node/transaction/led_transaction.h"
#include "node/transaction/start_line.h"

namespace chainring::node {

class GroupRun {
 public:
  // An attempt that takes longer than this holds nobody else back any more.
  [[nodiscard]] static Micros slow_after(const NodeView& view) { return view.request_timeout() / 8; }

  // REQUIRES: `first` is the first of its queue, and has an attempt that has not begun.
  GroupRun(const NodeView& view, Store& store, const PlanInputs& inputs, StartLine& line, LedTransaction& first)
      : view_(view), store_(store), inputs_(inputs), line_(line), first_(first), attempt_(*first.attempt) {}

  // Returns when all have voted yes. The group of `first` then lists the members that have run, and each has its reply.
  // Gives the fiber up when the attempt fails. REQUIRES: the fiber is that of the current task.
  void run(PacedFiber& fiber);

 private:
  void identify(LedTransaction& member) const;
  void locate_keys(LedTransaction& member);
  void lock_keys();
  [[nodiscard]] DeferredReply start(LedTransaction& member, const protocol::QueuedCommand& command);
  void execute();

  const NodeView& view_;
  Store& store_;
  const PlanInputs& inputs_;
  StartLine& line_;
  LedTransaction& first_;
  Attempt& attempt_;
};

}  // namespace chainring::node
