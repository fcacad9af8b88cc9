// Decides which members may serve. It grants leases, ends those of members that have exited, and has expired leases and
// sick hosts judged. It owns the LeaseBook, from which the planners read the outcome.
//
// It lives for one term [state-of-a-term]. Thread-safety: none; one owner. What the constructor takes is not owned and
// outlives it.
#pragma once

#include <map>
#include <vector>

#include "coordinator/group/peers.h"
#include "coordinator/health/exit_list.h"
#include "coordinator/health/lapse_judge.h"
#include "coordinator/health/sick_hosts.h"

namespace chainring::coordinator {

class MemberHealth {
 public:
  enum class Grant : uint8_t { refused, in_time, after_lapse };  // `after_lapse`: the member had no valid lease

  MemberHealth(const Environment& env, const RingState& ring, RaftGroup& group, const Peers& peers,
               const ExitList& exits, LapseJudge::Handovers& handovers, SickHosts::History& sickness);
  MemberHealth(const MemberHealth&) = delete;
  MemberHealth& operator=(const MemberHealth&) = delete;

  void on_founded();
  void table_changed() { witnesses_.follow(ring_); }
  void on_heartbeat(MemberId member, const protocol::Heartbeat& heartbeat);
  void on_router_report(const protocol::Subscribe& report);
  void on_name_claimed(MemberId holder) { lapses_.on_name_claimed(holder); }
  void on_key_move(uint64_t bytes) { sick_hosts_.on_key_move(bytes); }

  // Records a lease for a member that has applied this table, unless it may have none.
  // REQUIRES: the leadership was confirmed after its heartbeat came [lease-grant].
  [[nodiscard]] Grant grant_lease(const Member& member, TableVersion applied);
  // The proposed entry declares them gone, whatever lease they have when it is applied. So they are granted none until
  // then.
  void deny_leases(const std::vector<MemberId>& gone, raft::Index by);
  // Call it in each turn. REQUIRES: RaftGroup::ready().
  void replicate_lease_length();

  // The next three return whether the chains have to be planned again. REQUIRES: RaftGroup::ready().
  //
  // Ends the leases of the members that have exited, and tells the routers of them [early-failover].
  [[nodiscard]] bool end_leases_of_exited();
  // Call these two in each turn, before anything is planned. The first may begin to hand the leadership over.
  [[nodiscard]] bool check_lapses();
  [[nodiscard]] bool check_sick_hosts(bool plans);  // see SickHosts::is_due()
  [[nodiscard]] Micros next_check() const { return lapses_.next_check(); }

  [[nodiscard]] bool has_exited(const Member& member) const { return exits_.contains(member.listed.incarnation); }
  [[nodiscard]] const LeaseBook& leases() const { return leases_; }
  [[nodiscard]] const SickHosts& sick_hosts() const { return sick_hosts_; }

 private:
  [[nodiscard]] LeaseBook inherited_leases(Micros patience) const;
  [[nodiscard]] Micros lease_length_due_at() const;
  [[nodiscard]] bool may_have_lease(const Member& member, TableVersion applied) const;
  [[nodiscard]] bool begin_time(MemberId for_whom);

  const Environment& env_;
  const RingState& ring_;
  RaftGroup& group_;
  const Peers& peers_;
  const ExitList& exits_;
  // A node that still asks the old leader looks for another one after half a lease.
  LeaseBook leases_ = inherited_leases(env_.micros(Setting::lease_ms) / 2);
  std::map<MemberId, raft::Index> leases_denied_;  // see deny_leases()
  raft::Index proposed_length_ = 0;                // the last entry with the longest lease
  WitnessBook witnesses_;
  LapseJudge lapses_;
  SickHosts sick_hosts_;
};

}  // namespace chainring::coordinator
