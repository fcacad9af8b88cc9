// Detects members that renew their lease but cannot be reached by others that need them [gray-failure]: a cut between
// two hosts, a port that is blocked in one direction, a process that sends heartbeats and does nothing else.
//
// A process accuses a member that owes it an answer and was silent for a lease: nodes accuse their successors and
// learners, routers accuse nodes. An accusation is about a link, since neither end can tell which one is at fault. The
// member that is on more of the accused links is left out of its chains for a while. Afterwards it learns its slots
// anew; when it is accused again soon, it is left out for longer.
//
// Volatile: a new leader receives the accusations again within a heartbeat. Pure: time is an argument. Thread-safety:
// none; one owner.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "coordinator/ring/lease.h"
#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

class SuspectTracker {
 public:
  static constexpr Micros kFirstWait = 5 * kMicrosPerSecond;
  static constexpr Micros kWaitMax = 60 * kMicrosPerSecond;
  static constexpr size_t kAccusersMax = 32768;  // further ones are ignored

  struct Accuser {
    bool is_router = false;
    uint64_t id = 0;  // the member's id, or the router's incarnation
    friend auto operator<=>(const Accuser&, const Accuser&) = default;
  };
  // The member that is left out of chains, and until when.
  struct Exclusion {
    MemberId member = kNoMember;
    Accuser other;  // the other end of one of the links
    Micros until = 0;
  };

  // `patience_us`: an accusation that is not repeated within this time is dropped.
  explicit SuspectTracker(Micros patience_us) : patience_us_(patience_us) {}

  // Leadership began.
  void begin();
  // Replaces the accusations of `by`. Returns whether there are any.
  bool accused(Accuser by, std::vector<MemberId> whom, Micros now);
  // The next member to leave out, if any. Only one at a time: nullopt while an earlier one is still in a chain that
  // others could serve. Also nullopt when every member accuses others and no single member explains it.
  [[nodiscard]] std::optional<Exclusion> decide(const RingState& ring, const LeaseBook& leases, Micros now);

 private:
  struct Accusation {
    std::vector<MemberId> whom;
    Micros said_at = 0;
  };
  struct Link {
    Accuser by;
    MemberId whom = kNoMember;
  };
  struct Blame {
    Accuser end;
    Accuser other;  // the other end of one of its links
  };
  struct Wait {
    Micros length = 0;
    Micros ends = 0;
  };
  [[nodiscard]] static Accuser end_of(const Link& link) { return {false, link.whom}; }
  [[nodiscard]] static bool one_is_being_excluded(const RingState& ring, const LeaseBook& leases, Micros now);
  [[nodiscard]] static std::optional<Blame> most_accused(const std::vector<Link>& accused);
  [[nodiscard]] static bool no_member_explains(const RingState& ring, const LeaseBook& leases, Micros now,
                                               const std::vector<Link>& accused, Accuser end);
  [[nodiscard]] std::vector<Link> links(const RingState& ring, const LeaseBook& leases, Micros now);
  [[nodiscard]] Micros wait_for(const std::string& name, Micros now);

  Micros patience_us_;
  std::map<Accuser, Accusation> accusations_;
  std::map<std::string, Wait> waits_;  // by the node's name
};

}  // namespace chainring::coordinator
