// Work on a stack of its own that gives way when its budget is used up, and that can wait for a condition [short-turns,
// long-command].
//
// The budget counts the elements that the work says it looks at, not time. So the same requests are suspended at the
// same points each time.
//
// Thread-safety: none; one owner. Memory: what Fiber says.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/fiber.h"
#include "base/world/stopwatch.h"
#include "engine/change/pieces.h"
#include "engine/pacer.h"

namespace chainring::node {

// In elements: what a short command, message or record takes, with so many bytes.
[[nodiscard]] constexpr size_t cost_of(size_t bytes = 0) { return 8 + bytes / 256; }
// The same for applying ops, of one piece at most (engine/change/pieces.h).
[[nodiscard]] inline size_t cost_of_applying(std::string_view ops) {
  constexpr uint64_t kNanosPerElement = 500;
  return cost_of(ops.size()) + engine::nanos_to_apply(ops, engine::kPieceNanos) / kNanosPerElement;
}
// Changes that are taken back between two calls of pace().
inline constexpr size_t kUndoneAtOnce = 128;

class PacedFiber final : public engine::Pacer, private Fiber::Task {
 public:
  // ---- for the owner. start() and resume() return whether the work has ended.

  // REQUIRES: earlier work has ended.
  bool start(std::function<void()> work, size_t budget) {
    work_ = std::move(work);
    given_up_ = false;
    budget_ = budget;
    used_ = 0;
    stopwatch_ = {};
    return timed([this] { return fiber_.start(*this); });
  }
  bool resume(size_t budget) {
    budget_ = budget;
    used_ = 0;
    return timed([this] { return fiber_.resume(); });
  }
  // Ends suspended work wherever it is, by engine::GivenUp.
  void cancel() {
    given_up_ = true;
    const bool ended = resume(0);
    ASSERT(ended, "work that was given up ends at once");
  }
  // Whether suspended work would get on.
  [[nodiscard]] bool is_ready() const { return awaited_ == nullptr || (*awaited_)(); }
  [[nodiscard]] bool given_up() const { return given_up_; }
  [[nodiscard]] size_t used() const { return used_; }  // of the last budget, or more
  // How long the work has run since start(), without the time for which it was suspended.
  [[nodiscard]] Micros worked() const { return stopwatch_.elapsed(); }

  // ---- for the work. Each throws engine::GivenUp when it was given up.

  void pace(size_t elements) override {
    if (given_up_) give_up();
    count(elements);
    if (used_ >= budget_) suspend();
  }
  void count(size_t elements) { used_ += elements; }  // without giving way
  // The condition holds when this returns. The owner may call it at any time.
  template <class Condition>
  void wait_until(const Condition& holds) {
    if (given_up_) give_up();
    while (!holds()) {
      const std::function<bool()> awaited = std::cref(holds);
      awaited_ = &awaited;
      suspend();
    }
  }
  [[noreturn]] void give_up() {
    given_up_ = true;
    throw engine::GivenUp();
  }

 private:
  template <class Enter>
  bool timed(const Enter& enter) {
    stopwatch_.start();
    const bool ended = enter();
    stopwatch_.stop();
    return ended;
  }
  void suspend() {
    fiber_.suspend();
    awaited_ = nullptr;
    if (given_up_) give_up();
  }
  void run() override {
    try {
      work_();
    } catch (const engine::GivenUp&) {
      ASSERT(given_up_, "only its fiber gives work up");
    }
    work_ = nullptr;
  }

  Fiber fiber_;
  Stopwatch stopwatch_;
  std::function<void()> work_;
  const std::function<bool()>* awaited_ = nullptr;
  size_t budget_ = 0;
  size_t used_ = 0;
  bool given_up_ = false;
};

}  // namespace chainring::node
