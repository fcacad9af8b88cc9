// Chooses the fewest hosts whose absence leaves only good links [fewest-hosts]. That is a smallest vertex cover of the
// bad links, under the constraint that slots keep their copies. Finding one is NP-hard, so the search has a limit of
// steps. With many faults it may take out more hosts than necessary, but it keeps the constraint.
//
// Among equally small choices, the present one stays. Otherwise the host with more silent links goes, then the one with
// more trouble in the last minute, then one without copies, and then the accused. A link has *trouble* when it is
// silent, or when a ping on it takes too long.
//
// Thread-safety: a pure function over the caller's values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace chainring::coordinator {

// After its first, greedy answer, a search looks at so many more hosts, links and chains at most. It then returns the
// best answer so far, which is never worse than the present exclusions. One verdict takes up to five searches.
inline constexpr size_t kCoverStepsMax = 200'000;

// A host is identified by its index in `hosts`.
struct HostEvidence {
  struct Host {
    bool is_excluded = false;
    int64_t suspicion = 0;  // of two hosts that are otherwise equal, the one with more goes
  };
  enum class Grade : uint8_t {
    slow,       // it is never worth the second copy of a slot
    dead,       // it has not lasted long enough to cost a second copy
    long_dead,  // it may cost every copy but the last
  };
  // A fault of a host itself is a link from that host to itself.
  struct BadLink {
    size_t one = 0, other = 0;
    Grade grade = Grade::slow;
  };
  struct Chain {
    std::vector<size_t> copies;  // the host of each working copy
    std::vector<size_t> hosts;   // these hosts, and those that should have a copy; each only once
    friend auto operator<=>(const Chain&, const Chain&) = default;
  };

  std::vector<Host> hosts;
  std::vector<BadLink> links;
  std::vector<Chain> chains;
};

// What is done about a fault, or why nothing is.
enum class Remedy : uint8_t {
  excluded,
  pending,     // it has to last longer
  needed,      // slots would have too few copies
  no_culprit,  // most hosts would have to go
  unused,      // no chain has both ends
  hot_slot,    // this and the next three keep a fault from judge_hosts()
  unsharded,   // as hot_slot, in a cluster with a home
  saturated,
  starved,
};

struct HostVerdict {
  std::vector<bool> excluded;    // by host
  std::vector<Remedy> remedies;  // by link
};

// REQUIRES: all indexes are valid.
[[nodiscard]] HostVerdict judge_hosts(const HostEvidence& evidence);

}  // namespace chainring::coordinator
