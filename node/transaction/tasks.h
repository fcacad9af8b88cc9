// The fibers on which transactions are led, run and carried out. They take turns within one budget [short-turns].
//
// A task that waits by PacedFiber::wait_until() is asked in every round whether it can go on. A task that sleeps costs
// nothing until it is woken, so all waits that may be long or many are sleeps [wake-next].
//
// Pure. Thread-safety: none; one owner. Limits: those who start tasks bound their number.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "node/execution/paced_fiber.h"

namespace chainring::node {

class Tasks {
 public:
  using Id = uint64_t;  // never 0

  // `work` begins in run(). When it has ended or given itself up, `ended` is called outside of any fiber.
  Id start(std::function<void(PacedFiber&)> work, std::function<void()> ended);
  // Unwinds the task, if it is there, without calling `ended`. REQUIRES: not called by a task's work.
  void cancel(Id id);
  // REQUIRES: called before what the tasks use is destroyed.
  void cancel_all();

  // Lets each task that is ready go on once, and takes what they use from `budget`. Returns whether there was one.
  bool run(size_t& budget);
  [[nodiscard]] bool empty() const { return tasks_.empty(); }
  [[nodiscard]] bool any_ready() const;

  // The task whose work calls this.
  [[nodiscard]] Id current() const { return current_; }
  // The current task sleeps until the condition holds. REQUIRES: whoever makes the condition true calls wake().
  template <class Condition>
  void park_until(const Condition& holds) {
    Task& task = tasks_.at(current_);
    task.sleeps = true;
    task.fiber->wait_until(holds);
    task.sleeps = false;
  }
  // The task looks at its condition again in run(). Nothing happens if it has ended.
  void wake(Id id);

 private:
  struct Task {
    std::function<void(PacedFiber&)> work;
    std::function<void()> ended;
    std::unique_ptr<PacedFiber> fiber;  // nullptr before it begins
    bool sleeps = false;

    [[nodiscard]] bool is_ready() const { return fiber == nullptr || fiber->is_ready(); }
  };

  [[nodiscard]] bool go_on(Task& task, size_t budget);
  void remove(Id id);

  std::map<Id, Task> tasks_;
  std::map<Id, Task*> awake_;  // all tasks but those that sleep and were not woken since they last looked
  Id current_ = 0;
  std::vector<std::unique_ptr<PacedFiber>> idle_;
  Id last_ = 0;
  Id interrupted_ = 0;  // the task that used up the last budget: the next round begins behind it
};

}  // namespace chainring::node
