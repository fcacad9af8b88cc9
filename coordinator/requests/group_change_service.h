// Requests RING COORDINATOR ADD and REMOVE that wait at the leader, until the new coordinator has told its disk id and
// until the change is done. The changes are recorded in the roster (coordinator/group/group_change.h): a client that
// gives up undoes nothing, and the next leader continues. A command that is sent again waits again, or is answered when
// the change is done.
//
// With readmit-coordinator, the leader also begins such an addition by itself [readmit-one].
//
// Volatile: a new leader begins without requests.
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <string>
#include <vector>

#include "coordinator/requests/replies.h"

namespace chainring::coordinator {

class GroupChangeService {
 public:
  static constexpr size_t kWaitingMax = 64;
  static constexpr Micros kLookupTimeout = 5 * kMicrosPerSecond;  // for an answer of the coordinator to add
  static constexpr Micros kTellInterval = kMicrosPerSecond / 4;   // less than any request-timeout-ms
  static constexpr Micros kReplyTimeout = 60 * kMicrosPerSecond;  // then it is answered, and the change goes on

  GroupChangeService(const Environment& env, RaftGroup& group, Peers& peers, Replies& replies)
      : env_(env), group_(group), peers_(peers), replies_(replies) {}

  void run(const LeaderRequest& request);
  // Leadership is lost: waiting requests are sent to the next leader.
  void abort_requests();

  // Answers requests whose change is done, and takes the next step. Call it each turn. REQUIRES: RaftGroup::ready().
  void tick();
  [[nodiscard]] Micros next_tick() const;

 private:
  struct Waiting {
    Origin origin;
    std::string name;
    bool adds = false;
    uint64_t disk_id = 0;   // of the coordinator to add; 0: not known yet
    bool recorded = false;  // of a removal: the roster has shown it as leaving
    Micros give_up_at = kNever;
  };
  void add(const Origin& origin, const Settings::NamedAddress& whom, const GroupView& view, Micros now);
  void remove(const Origin& origin, std::string_view name, const GroupView& view, Micros now);
  void look_for_returners(const GroupView& view, Micros now);
  [[nodiscard]] Status may_readmit(const Peer& peer, const GroupView& view, Micros now) const;
  [[nodiscard]] bool may_record_readmission(raft::ServerId found, const GroupView& view, Micros now) const;
  void tell_of_readmission(Peer& peer, std::string text);
  void fail_lookup(const std::string& name, std::string_view error, std::string_view trouble, Micros now);
  void send_keepalives(Micros now);
  [[nodiscard]] std::optional<Roster> roster_as_announced(const Roster& roster) const;
  [[nodiscard]] GroupStep advance(const GroupView& view, Micros now);
  void take_step(const GroupStep& step);
  void wait(Waiting waiting);
  void answer(const Waiting& waiting, std::string_view error);  // empty: done
  void answer_all(std::string_view name, std::string_view error);
  [[nodiscard]] GroupStep add_to_roster(const GroupView& view, Micros now);
  [[nodiscard]] GroupStep record_removal(const GroupView& view);
  void begin_lookup(const Settings::NamedAddress& whom, Micros now);
  void stop_lookup();
  void answer_settled(const GroupView& view, Micros now);

  const Environment& env_;
  RaftGroup& group_;
  Peers& peers_;
  Replies& replies_;
  raft::Index roster_index_ = 0;  // of the last roster that was proposed
  Micros check_at_ = kNever;      // when the change under way is looked at again
  std::vector<Waiting> waiting_;
  Micros lookup_until_ = kNever;
  Micros tell_at_ = 0;
  Micros leads_since_ = kNever;
  Micros returners_due_at_ = 0;  // when look_for_returners() looks again
  ConnId readmitted_ = kNoConn;  // the link of the coordinator that is looked up without an operator's command
};

}  // namespace chainring::coordinator
