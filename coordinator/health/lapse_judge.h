// Decides whether an expired lease means that its member has failed, or that the leader itself cannot hear
// [second-opinion, second-copy, leader-doubts-itself]. The ideas are those of Lifeguard (Dadgar, Phillips and Currey,
// 2018).
//
// While a member is *in doubt*, its lease is prolonged in the leader's book. That is always safe. The node knows
// nothing of it, so it does not serve, and the writes of its chains wait.
//
// When a member in doubt renews its lease, the wait restarts for the others, up to three times kDoubtFor in all. The
// leader never waits for a process that is known to have exited. That is so after an exit notice. It is also so when
// the member's link has closed, and either a new process claims its name, or its port refuses a witness while no other
// witness hears it.
//
// **[leader-doubts-itself]** A leader hands its leadership over when, within a minute, leases have expired on two hosts
// without their witnesses agreeing. A node that has not reached this leader at all counts only while a witness hears
// it. A node that is still in doubt counts only while another member is fresh. The leader also hands over when most
// hosts usually wait too long for their grants, and kSlowFactor times as long as for another node.
//
// **[quickest-takes-over]** The next leader is the coordinator that has acknowledged the newest log entry first. A
// healthy leader also hands over when a zone of two hosts is slow, and the leadership must not go into that zone.
//
// **[starved-keep-copies]** The cluster is *starved* when most hosts have made three quarters of their witnesses wait
// too long within the last ten seconds. Silence then says little about one host. So the leader waits kStarvedDoubtFor
// before it shrinks a chain to one member. It excludes no further host for slowness or for a router, and none for
// flapping. A new leader has few reports. So it also waits that long when leases have expired on more than three
// quarters of the hosts, while a node that holds slots is still connected to it. Half of the hosts are enough if two of
// them have renewed their leases since, which shows that they were only late. After a late renewal, the other nodes may
// follow for as long as that renewal is fresh.
//
// **[late-keeps-second-copy]** The leader also waits kStarvedDoubtFor for a node that a witness still hears, if that
// witness has waited too long for it. On a slow network, a new leader may have no other evidence, because only the
// nodes on its own host have reached it.
//
// Volatile. Pure: time is an argument. Thread-safety: none; one owner. What the constructor takes is not owned and
// outlives it.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "coordinator/health/growing_waits.h"
#include "coordinator/health/lease.h"
#include "coordinator/health/witness_book.h"

namespace chainring::coordinator {

class LapseJudge {
 public:
  // What the leader itself knows of a member's process.
  enum class Presence : uint8_t { linked, unlinked, exited };
  using PresenceOf = std::function<Presence(const Member&)>;

  // A handover ends the term, so the wait for the next one has to outlive this object.
  struct Handovers {
    GrowingWaits waits;
    Micros allowed_at = 0;
  };

  LapseJudge(const RingState& ring, LeaseBook& leases, const WitnessBook& book, Handovers& handovers, Micros now)
      : ring_(ring), leases_(leases), book_(book), handovers_(handovers), began_at_(now) {}

  // Call it before anything is planned from the leases. Returns whether a doubt has ended against its member.
  bool judge(Micros now, const PresenceOf& presence_of);
  [[nodiscard]] Micros next_check() const { return next_check_; }
  void on_renewal(MemberId member, Micros now);  // call it before LeaseBook::grant()
  void on_name_claimed(MemberId member);         // by a new process
  void on_own_host_excluded(Micros now);         // repeat it while that lasts

  // Whether the member has renewed its lease in time.
  [[nodiscard]] bool is_current(MemberId member, Micros now) const {
    return leases_.was_granted(member) && !leases_.lapsed(member, now) && !doubts_.contains(member);
  }
  // Why another coordinator should lead; empty if there is no reason. The next reason comes only after a growing wait,
  // so that the leadership does not circle when all hosts are slow.
  [[nodiscard]] std::string_view take_reason_to_hand_over(Micros now);
  // The network that was the reason may also make a handover fail. So it is repeated for as long as a doubt lasts.
  [[nodiscard]] bool tries_to_hand_over(Micros now) const { return now < tries_until_; }

 private:
  struct Doubt {
    Micros expired_at = 0;
    bool is_claimed = false;
    bool is_confirmed = false;  // by its witnesses
  };
  struct Opinions {
    size_t possible = 0, heard = 0, silent = 0, refused = 0;  // `silent` includes `refused`
  };
  // The members whose failure would shorten a chain, and those of them whose failure would leave one copy at most.
  struct Stakes {
    std::set<MemberId> shortens, second_copy;
  };

  [[nodiscard]] Opinions opinions_on(MemberId member, Micros now) const;
  [[nodiscard]] Stakes stakes(Micros now) const;
  [[nodiscard]] bool is_starved(const PresenceOf& presence_of) const;
  [[nodiscard]] bool stays_in_doubt(const Member& member, Presence presence, const Stakes& stakes, Micros now);
  [[nodiscard]] bool loses_several_hosts(Micros now) const;
  [[nodiscard]] bool grants_are_late(Micros now) const;

  const RingState& ring_;
  LeaseBook& leases_;
  const WitnessBook& book_;
  Handovers& handovers_;
  std::map<MemberId, Doubt> doubts_;
  std::map<std::string, Micros> missed_hosts_;  // whose leases expired although they were well, and when
  std::map<MemberId, Micros> renewed_late_;     // when each member last renewed a lease that had expired
  bool is_own_host_excluded_ = false;
  Micros began_at_;
  Micros checked_at_ = began_at_;
  Micros next_check_ = began_at_;
  Micros tries_until_ = began_at_;
};

}  // namespace chainring::coordinator
