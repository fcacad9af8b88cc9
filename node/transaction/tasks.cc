#include "node/transaction/tasks.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace chainring::node {
namespace {

// What a task uses at a time, so that short ones get on beside one that computes.
constexpr size_t kSliceElements = 512;
constexpr size_t kIdleFibersMax = 128;

}  // namespace

Tasks::Id Tasks::start(std::function<void(PacedFiber&)> work, std::function<void()> ended) {
  const auto task = tasks_.emplace_hint(tasks_.end(), ++last_, Task{std::move(work), std::move(ended), nullptr});
  awake_.emplace_hint(awake_.end(), last_, &task->second);
  return last_;
}

void Tasks::wake(Id id) {
  if (const auto task = tasks_.find(id); task != tasks_.end()) awake_.try_emplace(id, &task->second);
}

void Tasks::cancel(Id id) {
  const auto at = tasks_.find(id);
  if (at == tasks_.end()) return;
  current_ = id;
  if (at->second.fiber != nullptr) at->second.fiber->cancel();
  current_ = 0;
  remove(id);
}

void Tasks::cancel_all() {
  while (!tasks_.empty()) cancel(tasks_.begin()->first);
}

void Tasks::remove(Id id) {
  awake_.erase(id);
  std::unique_ptr<PacedFiber> fiber = std::move(tasks_.extract(id).mapped().fiber);
  if (fiber != nullptr && idle_.size() < kIdleFibersMax) idle_.push_back(std::move(fiber));
}

bool Tasks::go_on(Task& task, size_t budget) {
  if (task.fiber != nullptr) return task.fiber->resume(budget);
  if (idle_.empty()) idle_.push_back(std::make_unique<PacedFiber>());
  task.fiber = std::move(idle_.back());
  idle_.pop_back();
  return task.fiber->start([&task] { task.work(*task.fiber); }, budget);
}

bool Tasks::run(size_t& budget) {
  bool any = interrupted_ != 0;
  for (auto at = awake_.upper_bound(std::exchange(interrupted_, 0)); at != awake_.end() && budget > 0;) {
    const Id id = at->first;
    Task& task = *at->second;
    if (!task.is_ready()) {
      at = task.sleeps ? awake_.erase(at) : std::next(at);
      continue;
    }
    any = true;
    current_ = id;
    const bool has_ended = go_on(task, kSliceElements);
    current_ = 0;
    budget -= std::min(budget, cost_of() + task.fiber->used());
    if (has_ended) {
      const std::function<void()> ended = std::move(task.ended);
      remove(id);
      ended();
    }
    if (budget == 0) interrupted_ = id;
    at = awake_.upper_bound(id);
  }
  return any;
}

bool Tasks::any_ready() const {
  return std::ranges::any_of(awake_, [](const auto& task) { return task.second->is_ready(); });
}

}  // namespace chainring::node
