// Notices that this server's disk has gone back to an earlier state [rollback-noticed], and knows whether the server is
// in doubt about its own disk [doubt-until-safe]. docs/design/coordinators.md has the rules and their limits.
//
// No disk shows that it was put back. So every message carries the marks of all members, and a server learns from the
// others how far its own disk had come.
//
// Pure. Thread-safety: none; belongs to one Core. Limits: one mark for each member of the group.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "raft/types.h"

namespace chainring::raft {

class RollbackGuard {
 public:
  // `own` is the mark of the disk at the start. The doubt of a start ends `patience_us` after the first message.
  // Ownership: random is not owned and outlives the guard.
  RollbackGuard(const Mark& own, Micros patience_us, Random& random)
      : random_(random), patience_us_(patience_us), marks_{own} {}

  // All servers of the group understand marks and doubts from now on. Until then, this server has no doubt.
  void turn_on();
  // Takes the marks of a message. Returns the one of this server, if its disk is behind that.
  [[nodiscard]] std::optional<Mark> hear(std::span<const Mark> marks, const Configuration& group, Micros now);
  // Takes the mark of another server, and returns whether it is news.
  bool remember(const Mark& mark);
  void raise_own(const Mark& own);
  void tick(Micros now);
  // Begins a doubt that no time ends.
  void note_rollback();
  void end_doubt() { state_ = State::sure; }

  // A random number that names the present doubt. 0: there is none.
  [[nodiscard]] uint64_t doubt() const { return state_ == State::sure ? 0 : doubt_; }
  // This server's own comes first. There are none before turn_on().
  [[nodiscard]] std::span<const Mark> marks() const { return std::span(marks_).first(is_on() ? marks_.size() : 0); }
  // It grows whenever a message raises the mark of another server.
  [[nodiscard]] uint64_t revision() const { return revision_; }

 private:
  enum class State : uint8_t { started, sure, went_back };

  [[nodiscard]] bool is_on() const { return doubt_ != 0; }
  void draw_doubt() { doubt_ = random_.next() | 1; }

  Random& random_;
  const Micros patience_us_;
  std::vector<Mark> marks_;
  uint64_t revision_ = 0;
  State state_ = State::started;
  uint64_t doubt_ = 0;         // the last one that was drawn
  Micros sure_from_ = kNever;  // unless a rollback is noticed by then
};

}  // namespace chainring::raft
