// A change of the ring that an operator requests, and functions that tell when it has ended.
// Thread-safety: value types and pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "client/status_report.h"

namespace chainring::client {

struct RingChange {
  enum class Kind { add, remove, weight, copies };
  Kind kind = Kind::add;
  std::string name;    // of a node; empty for copies
  int64_t number = 0;  // the weight, or the number of copies

  // The name that coordinators give it: "add n4", "weight n2 200", "copies 3".
  [[nodiscard]] std::string text() const;
  // The arguments of the command RING: {"ADD", "n4"}.
  [[nodiscard]] std::vector<std::string> words() const;
  friend bool operator==(const RingChange&, const RingChange&) = default;
};

// Whether the ring has accepted the change. Slots may still be moving.
[[nodiscard]] bool is_in_effect(const RingChange& change, const StatusReport& report);

// Whether the change or its undoing is under way, alone or together with other changes.
[[nodiscard]] bool is_under_way(const RingChange& change, const ReshardReport& report);

// Whether the change is part of `named`, the coordinators' name for all that is under way, as in "undo add n4, weight
// n1 200".
[[nodiscard]] bool is_part_of(const RingChange& change, std::string_view named);

// The first of `nodes` that has registered, with all its workers, and is not in the ring, or an empty text.
[[nodiscard]] std::string idle_node(const StatusReport& report, const std::vector<std::string>& nodes);

// Follows a change that was sent, with the reports of the coordinators.
class ChangeWatch {
 public:
  enum class Verdict {
    goes_on,
    ended,   // the change is no longer under way; is_in_effect() tells whether it was done or undone
    unseen,  // no report has mentioned the change within the time allowed for that
  };
  ChangeWatch(RingChange change, Micros now) : change_(std::move(change)), since_(now) {}

  [[nodiscard]] const RingChange& change() const { return change_; }
  // `in_effect` calls is_in_effect(). It is called only when the change is not under way.
  template <class InEffect>
  [[nodiscard]] Verdict evaluate(const ReshardReport& report, Micros now, const InEffect& in_effect) {
    if (is_under_way(change_, report)) {
      seen_ = true;
      return Verdict::goes_on;
    }
    if (seen_ || in_effect()) return Verdict::ended;
    return now - since_ < kGraceUs ? Verdict::goes_on : Verdict::unseen;
  }

 private:
  static constexpr Micros kGraceUs = 5 * kMicrosPerSecond;  // a new leader may have to plan first

  RingChange change_;
  Micros since_;
  bool seen_ = false;
};

}  // namespace chainring::client
