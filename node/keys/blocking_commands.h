// Blocking commands at the head of their keys' slot [waiters-queue, waiter-retries, waiter-turn]. A command with
// RequestContext::waiter takes elements only in its client's turn; otherwise the reply is null. After a null it waits.
//
// Pure. Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include "node/execution/execution.h"
#include "node/keys/key_waiters.h"

namespace chainring::node {

class BlockingCommands {
 public:
  explicit BlockingCommands(DatabaseRef database);

  // Puts the command's client in line, and says when it may take elements. REQUIRES: execution.waiter != 0.
  // A peek (protocol/command/peek.h) is never run. It gets `found` if one of its keys exists.
  enum class Turn : uint8_t { now, soon, later, refused, found };
  [[nodiscard]] Turn line_up(const Execution& execution);
  // Whether line_up() said `soon`: others are on their way that come first, so the command is neither run nor answered.
  // call() will say when to execute it again. Only with RequestContext::stays.
  [[nodiscard]] bool came_early() { return std::exchange(came_early_, false); }
  void note_tried(const RequestContext& requested, std::string_view reply);
  // The request has run before, maybe at another head or by another link: its client waits, unless it stops.
  void wait_again(const Execution& execution);
  // `key_time` is the time of keys at `now`.
  [[nodiscard]] std::vector<KeyWaiters::Turn> call(Micros now, Millis key_time);

  [[nodiscard]] KeyWaiters& waiters() { return waiters_; }
  [[nodiscard]] const KeyWaiters& waiters() const { return waiters_; }

 private:
  [[nodiscard]] Turn peek(const Execution& execution);

  DatabaseRef database_;
  const KeyWaiters::Count count_;
  KeyWaiters waiters_;
  bool came_early_ = false;
};

}  // namespace chainring::node
