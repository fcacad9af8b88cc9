// The leader's evidence about hosts and the links between them (docs/design/sick-hosts.md). It turns accusations and
// the reports of witnesses into *faults*. A link without a fault is good or unknown. The book excludes nobody.
//
// The *usual* time of a link is one that six of the last ten seconds have reached. A host is slow if its usual time at
// two witnesses exceeds `slow-host-ms`, and kSlowFactor times what they measure for other hosts. A link between two
// other hosts is slow if its usual time exceeds `slow-host-ms` at both ends, and kSlowFactor times that of one end's
// other links. A host that is out because it drops large packets does not count as slow too. An accusation of a silent
// member does not count, because that member may only be paused.
//
// **[cut-off-router-named]** A router that misses several hosts is probably cut off itself. The leader ignores its
// accusation of a node, unless as many routers and hosts miss that node. Excluded hosts do not count. After kDoubtFor,
// the status names the router in a problem `link_dead`. While another host has bad links to several hosts, a single
// router has to accuse a node for 3 s. The router may run on that host, where lost packets stall one link at a time.
// For the same reason, one router and one host together count as one router alone [second-copy].
//
// Volatile: the nodes keep their measurements, so a new leader has the evidence within a heartbeat. Pure: time is an
// argument. Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coordinator/health/lease.h"
#include "coordinator/health/witness_book.h"

namespace chainring::coordinator {

struct Accuser {
  bool is_router = false;
  uint64_t id = 0;  // the member's id, or the router's incarnation
  friend auto operator<=>(const Accuser&, const Accuser&) = default;
};

struct HostFault {
  enum class Kind : uint8_t { dead_link, dead_to_router, slow_host, flapping_host, slow_link };
  // There is one fault of each kind for each pair of hosts. A fault of one host names it twice.
  struct Key {
    Kind kind = Kind::dead_link;
    std::string one, other;  // ascending
    friend auto operator<=>(const Key&, const Key&) = default;
  };

  MemberId from = kNoMember, to = kNoMember;  // that show the fault; the same member unless it is a link between nodes
  Micros since = 0;                           // at the latest
  Micros takes = 0, others_take = 0;
  bool is_clear = false;  // waiting would not tell better which end of a dead link is at fault
  bool drops_large_packets = false;
};

class LinkBook {
 public:
  static constexpr size_t kAccusersMax = 32768;  // further ones are ignored
  static constexpr size_t kFlapsFrom = 3;        // returns within kTroubleCountsFor
  using Faults = std::map<HostFault::Key, HostFault>;
  using Returns = std::multimap<MemberId, Micros>;

  // `slow_from` is the setting slow-host-ms. With 0, nothing is slow or flapping.
  LinkBook(const RingState& ring, const LeaseBook& leases, const WitnessBook& witnesses, Returns& returns,
           Micros slow_from, Micros now)
      : ring_(ring), leases_(leases), witnesses_(witnesses), returns_(returns), slow_from_(slow_from), began_at_(now) {}

  // Each report replaces the accusations of its sender. One that is not repeated within a lease is dropped.
  void on_router_report(Incarnation router, const std::vector<MemberId>& accused, const std::vector<MemberId>& unlinked,
                        Micros now);
  // `accused` are the members that the witness cannot reach. REQUIRES: the WitnessBook has its report.
  void on_report(MemberId witness, const std::vector<MemberId>& accused, Micros now);
  // A member is back after it was removed from its chains.
  void on_return(MemberId member, Micros now);

  [[nodiscard]] Faults faults(Micros now);
  // Whether a member that is not excluded has been accused since the last call of faults().
  [[nodiscard]] bool has_news() const { return has_news_; }
  // Whether either member reports that the other does not answer, even if nothing waits for an answer.
  [[nodiscard]] bool is_silent(MemberId one, MemberId other) const;
  // Whether its process runs. An excluded member is denied its lease until it has left its chains.
  [[nodiscard]] bool is_alive(MemberId member, Micros now) const;
  // Whether the member has at least two living witnesses, and none of them hears it.
  [[nodiscard]] bool is_cut_off(MemberId member, Micros now) const;
  // Whether the router has had no link to nodes on several healthy hosts for kDoubtFor [cut-off-router-named].
  [[nodiscard]] bool is_router_cut_off(Incarnation router, Micros now) const;
  // Whether the member is in no chain, or will be in none after the changes that are under way.
  [[nodiscard]] bool leaves_all_chains(MemberId member) const;
  // Grows with the number of bad links of the member's host. It is below 2^40.
  [[nodiscard]] int64_t suspicion_of(MemberId member, Micros now) const;

 private:
  struct Accusation {
    std::map<MemberId, Micros> since;  // by the accused
    Micros said_at = 0;
  };
  using Place = std::pair<std::string, uint64_t>;  // a host, or the incarnation of a router
  struct Trouble {
    Micros at = 0;
    Micros silent_until = 0;
  };
  // The other ends of the bad links of a place.
  struct Score {
    size_t silent_hosts = 0, troubled_hosts = 0, silent_routers = 0;
    friend bool operator==(const Score&, const Score&) = default;
  };
  struct Isolation {
    Micros since = 0, said_at = 0;
  };
  using Figure = Micros protocol::Lateness::*;

  void accuse(Accuser by, const std::vector<MemberId>& whom, Micros now);
  [[nodiscard]] HostFault::Key key_of(HostFault::Kind kind, const HostFault& fault) const;
  [[nodiscard]] Place place_of(Accuser end) const;
  void note_trouble(Accuser one, MemberId other, bool is_silent, Micros now);
  [[nodiscard]] Score score_of(Accuser end, Micros now) const;
  void note_isolation(Incarnation router, const std::vector<MemberId>& unlinked, Micros now);
  [[nodiscard]] size_t count_accusers(MemberId member, Micros now) const;
  [[nodiscard]] bool drops_large_packets(MemberId from, MemberId to) const;
  [[nodiscard]] bool is_inherited(Accuser by, MemberId whom, Micros now) const;
  [[nodiscard]] bool counts(Accuser by, MemberId whom, Micros now) const;
  [[nodiscard]] bool is_other_host_in_trouble(MemberId member, Micros now) const;
  void add_dead_link(Accuser by, MemberId whom, Micros since, Micros now, Faults& faults) const;
  void add_other_times(MemberId witness, MemberId except, Figure figure, Micros now, std::vector<Micros>& times) const;
  [[nodiscard]] std::optional<HostFault> slowness_of(MemberId member, Figure figure, Micros now) const;
  void add_sick_hosts(Micros now, Faults& faults) const;
  void add_slow_links(Micros now, Faults& faults) const;

  const RingState& ring_;
  const LeaseBook& leases_;
  const WitnessBook& witnesses_;
  Returns& returns_;
  const Micros slow_from_;
  const Micros began_at_;
  std::map<Accuser, Accusation> accusations_;
  std::map<std::pair<Place, Place>, Trouble> troubles_;  // each link in both directions
  std::map<MemberId, Micros> heard_at_;
  std::map<Incarnation, Isolation> isolated_routers_;  // at most kAccusersMax
  bool has_news_ = false;
};

}  // namespace chainring::coordinator
