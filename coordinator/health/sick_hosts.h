// Excludes hosts that keep their leases but hold up their chains [gray-failure, sick-host]. It gives the faults of the
// LinkBook to judge_hosts() once they have lasted long enough, and writes the verdict into the LeaseBook.
//
// All nodes of a host leave their chains together. A slow host is well again after ten good seconds. No host returns
// before its GrowingWaits allow it, unless its copies are needed.
//
// **[dead-end-no-evidence]** A link to a node that has lost its lease is no evidence against the other end. If that end
// was excluded for the link, it returns at once.
//
// **[excluded-leader-hands-over]** A leader that excludes its own host for a dead link hands its leadership over,
// because the barrier may need that link. It does so as soon as the change of the chains is committed, which tells its
// successor the verdict. It recognizes its host by the address that the nodes announce. The growing wait between
// handovers applies.
//
// Volatile. Pure: time is an argument. Thread-safety: none; one owner. What the constructor takes is not owned and
// outlives it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "coordinator/health/growing_waits.h"
#include "coordinator/health/host_verdict.h"
#include "coordinator/health/link_book.h"
#include "coordinator/health/load_excuses.h"

namespace chainring::coordinator {

struct JudgedFault : HostFault {
  std::string from_node = {}, to_node = {}, to_address = {};
  Remedy remedy = Remedy::pending;
  MemberId excluded = kNoMember;  // the end whose host is out
  bool is_over = false;           // only the wait keeps that host out
  Micros seen_at = 0;
  Micros held_until = 0;  // the end of the wait; 0: no host has been excluded for this fault
};

class SickHosts {
 public:
  static constexpr Micros kNamedFor = 2 * kMicrosPerSecond;
  // The first link of a slow host may show a little earlier than its others.
  static constexpr Micros kLinkNamedFor = 2 * kNamedFor;
  using Faults = std::map<HostFault::Key, JudgedFault>;
  // What outlasts a term, because a sick host may also make the leadership change.
  struct History {
    GrowingWaits waits;  // by host
    LinkBook::Returns returns;
  };

  // `slow_from` is the setting slow-host-ms.
  SickHosts(const RingState& ring, LeaseBook& leases, const WitnessBook& witnesses, History& history, Micros slow_from,
            Micros now)
      : ring_(ring),
        leases_(leases),
        witnesses_(witnesses),
        waits_(history.waits),
        links_(ring, leases, witnesses, history.returns, slow_from, now) {}

  [[nodiscard]] LinkBook& links() { return links_; }
  [[nodiscard]] const LinkBook& links() const { return links_; }
  void on_load(MemberId member, const protocol::NodeLoad& load, Micros now) {
    excuses_.on_load(member, load, ring_.heads_home(member), now);
  }
  void on_key_move(uint64_t bytes) { excuses_.on_key_move(bytes); }
  // Call it when is_due(). Returns whether the exclusions have changed.
  bool judge(Micros now);
  // `plans`: chains are about to be planned.
  [[nodiscard]] bool is_due(Micros now, bool plans) const;

  [[nodiscard]] const Faults& faults() const { return faults_; }
  // Whether the nodes that announce this address leave their chains for a dead link [excluded-leader-hands-over].
  [[nodiscard]] bool is_out_for_dead_link(std::string_view address) const;

 private:
  using HostIndexes = std::map<MemberId, size_t>;

  void update_faults(Micros now);
  [[nodiscard]] bool is_forgotten(HostFault::Kind kind, const JudgedFault& fault, Micros now) const;
  [[nodiscard]] std::optional<Remedy> reason_to_wait(const HostFault::Key& key, const JudgedFault& fault,
                                                     Micros now) const;
  [[nodiscard]] HostEvidence::Grade grade_of(HostFault::Kind kind, const JudgedFault& fault, Micros now) const;
  [[nodiscard]] std::pair<MemberId, MemberId> ends_to_blame(const JudgedFault& fault, Micros now) const;
  [[nodiscard]] HostIndexes list_hosts(HostEvidence& evidence) const;
  [[nodiscard]] std::vector<HostEvidence::Chain> chains(const HostIndexes& hosts, Micros now) const;
  [[nodiscard]] std::set<MemberId> members_to_exclude(Micros now);
  void begin_waits(Micros now);

  const RingState& ring_;
  LeaseBook& leases_;
  const WitnessBook& witnesses_;
  GrowingWaits& waits_;
  LinkBook links_;
  LoadExcuses excuses_;
  Micros judged_at_ = 0;
  bool is_starved_ = false;  // as of judged_at_, if there were faults
  Faults faults_;
  std::set<MemberId> excluded_;
};

// The fault in words, and what the leader does about it.
[[nodiscard]] std::string sickness_text(const HostFault::Key& key, const JudgedFault& fault);
// Whether to tell an operator of the fault. Most silent links recover before anything is done about them.
[[nodiscard]] bool is_worth_naming(const HostFault::Key& key, const JudgedFault& fault);

}  // namespace chainring::coordinator
