// Decides whether a change of the placement rules that is under way can be made, from the members' statements about
// keys that it would move ([agreed-slot]; docs/design/ring-changes.md).
//
// Volatile: a new leader receives all statements again within a heartbeat. Every coordinator notes by its own clock
// when the change began, whether it leads or not. Pure: time is an argument. Thread-safety: none; one owner.
#pragma once

#include <map>
#include <optional>

#include "base/ids.h"
#include "base/time.h"
#include "coordinator/health/lease.h"
#include "coordinator/locks/lock_walks.h"
#include "coordinator/state/entries/ring_entries.h"
#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

// The change of the rules that is under way, and when this coordinator first saw it.
struct SeenRulesChange {
  TableVersion version = 0;  // 0: there is none
  Micros since = 0;

  void follow(const RingState& ring, Micros now);
};

// The refusal of a change, for a user who may not read all keys [names-need-rights].
[[nodiscard]] std::string without_names_of_keys(std::string_view refusal);

class RulesCheck {
 public:
  // A change that cannot be decided for so long, because slots are not served, is given up. When slots are lost, it is
  // given up at once. Neither holds once keys are moving [move-ends].
  static constexpr Micros kPatience = 60 * kMicrosPerSecond;
  // A new leader gives members at least so long to find it and to repeat their statements.
  static constexpr Micros kHearsAllWithin = 5 * kMicrosPerSecond;

  // `seen` is not owned and outlives it.
  RulesCheck(SeenRulesChange& seen, Micros now) : seen_(seen), hears_all_at_(now + kHearsAllWithin) {}

  // A member's statement. REQUIRES: the member is its sender [new-incarnation].
  void on_statement(const protocol::RulesChecked& statement);
  // The outcome of the change; nullopt while it is open, or when there is no change.
  [[nodiscard]] std::optional<RulesOutcomeEntry> decide(const RingState& ring, const LeaseBook& leases, Micros now,
                                                        const PatternVerdict& locks = {});
  // When decide() may return something else although no input has changed; kNever: not by time alone.
  [[nodiscard]] Micros next_check() const { return next_check_; }

  struct Progress {
    uint64_t keys_moved = 0;  // without those of members that have died
    uint32_t slots_left = 0;  // that their heads have not reported yet
    std::string obstacle;     // for the operator; empty if none is known
  };
  [[nodiscard]] Progress progress(const RingState& ring) const;

 private:
  [[nodiscard]] bool has_checked_keys(const protocol::TableRange& range, TableVersion change) const;
  [[nodiscard]] std::string_view why_move_waits(const RingState& ring) const;

  std::map<MemberId, protocol::RulesChecked> statements_;  // about the change under way
  SeenRulesChange& seen_;
  Micros hears_all_at_;
  bool has_counted_more_ = false;  // some head has, since counted_at_
  Micros counted_at_ = 0;
  Micros next_check_ = kNever;
};

}  // namespace chainring::coordinator
