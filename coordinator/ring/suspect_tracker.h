// Detects members that renew their lease but cannot be reached by others that need them [gray-failure]: a cut between
// two hosts, a port that is blocked in one direction, a process that sends heartbeats and does nothing else.
//
// A process accuses a member that owes it an answer and was silent for a lease: nodes accuse their successors and
// learners, routers accuse nodes. An accusation is about a link, since neither end can tell which one is at fault. The
// member whose host has more bad links is left out of its chains for a while. The links that are silent now count
// first, and then those that had trouble within the last minute. If that does not decide, the link gets more time to
// recover, and then the accused goes. A member that is accused again soon is left out for longer.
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
#include "coordinator/ring/growing_waits.h"
#include "coordinator/ring/lease.h"
#include "coordinator/ring/witness_book.h"
#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

class SuspectTracker {
 public:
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

  // `patience_us`: an accusation that is not repeated within this time is dropped. The book is not owned.
  SuspectTracker(const WitnessBook& book, Micros patience_us) : book_(book), patience_us_(patience_us) {}

  // Leadership began.
  void begin();
  // Replaces the accusations of `by`. Returns whether there are any.
  bool accused(Accuser by, const std::vector<MemberId>& whom, Micros now);
  // Notes the bad links that a witness reports. They accuse nobody, but help to tell which end is at fault.
  void on_report(MemberId witness, const protocol::WitnessReport& report, const LeaseBook& leases, Micros now);
  // The next member to leave out, if any. Only one at a time: nullopt while an earlier one is still in a chain that
  // others could serve. Also nullopt when every member accuses others and no single member explains it.
  [[nodiscard]] std::optional<Exclusion> decide(const RingState& ring, const LeaseBook& leases, Micros now);

 private:
  struct Accusation {
    std::map<MemberId, Micros> since;  // by the accused
    Micros said_at = 0;
  };
  struct Link {
    Accuser by;
    MemberId whom = kNoMember;
    Micros since = 0;
  };
  struct Blame {
    Accuser end;
    Accuser other;  // the other end of one of its links
    Micros since = 0;
    bool is_tie = false;
  };
  using Place = std::pair<std::string, uint64_t>;  // a host, or the incarnation of a router
  struct Trouble {
    Micros at = 0;
    Micros silent_until = 0;
  };
  // The other ends of the bad links of a place.
  struct Score {
    size_t silent_hosts = 0, troubled_hosts = 0, silent_routers = 0;
    friend auto operator<=>(const Score&, const Score&) = default;
  };

  [[nodiscard]] static Accuser end_of(const Link& link) { return {false, link.whom}; }
  [[nodiscard]] Place place_of(Accuser end) const;
  void note_trouble(Accuser one, Accuser other, bool is_silent, Micros now);
  [[nodiscard]] Score score_of(Accuser end, Micros now) const;
  [[nodiscard]] static bool one_is_being_excluded(const RingState& ring, const LeaseBook& leases, Micros now);
  [[nodiscard]] std::optional<Blame> most_accused(const std::vector<Link>& accused, Micros now) const;
  [[nodiscard]] static bool no_member_explains(const RingState& ring, const LeaseBook& leases, Micros now,
                                               const std::vector<Link>& accused, Accuser end);
  [[nodiscard]] std::vector<Link> links(const RingState& ring, const LeaseBook& leases, Micros now);

  const WitnessBook& book_;
  Micros patience_us_;
  std::map<Accuser, Accusation> accusations_;
  std::map<std::pair<Place, Place>, Trouble> troubles_;  // each link in both directions
  Micros troubles_swept_at_ = 0;
  GrowingWaits waits_;  // by the node's name
};

}  // namespace chainring::coordinator
