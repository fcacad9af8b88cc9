// Which members have kept outdated copies of slots, as their heartbeats say [kept-copy].
//
// Volatile: a new leader gets all reports within a heartbeat. Pure. Thread-safety: none; one owner.
#pragma once

#include <map>
#include <vector>

#include "coordinator/health/lease.h"

namespace chainring::coordinator {

// Whether the member has been in a chain, and is meant to be in chains again.
[[nodiscard]] inline bool may_keep_copies(const Member& member) {
  return member.must_apply != 0 && member.placed && !member.gone() && !member.draining;
}

// The names of those of them that are absent and in no chain, so that nobody can ask them what they have kept.
[[nodiscard]] std::vector<std::string> absent_keepers(const RingState& ring);

class KeptBook {
 public:
  // `applied` is the version of the member's cluster map. Returns whether may_have_any() may have changed.
  bool on_report(const RingState& ring, MemberId member, TableVersion applied, std::vector<protocol::LearnedRun> kept);

  // Whether some member has a kept copy, or has not been heard since it could have come by one.
  [[nodiscard]] bool may_have_any(const RingState& ring) const;
  // For those slots of the range that a member with a lease has kept: a chain of the member with the latest copy.
  [[nodiscard]] std::vector<IntendedRun> latest(const protocol::TableRange& range, const LeaseBook& leases,
                                                Micros now) const;

 private:
  struct Report {
    TableVersion applied = 0;
    std::vector<protocol::LearnedRun> kept;
  };
  std::map<MemberId, Report> reports_;
};

}  // namespace chainring::coordinator
