// Heartbeats of nodes and subscriptions of routers. A new node is registered [new-incarnation]. A member is granted its
// lease when a read round has confirmed the leadership [lease-grant]; reads of locks wait for the same rounds.
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <map>

#include "coordinator/group/map_check.h"
#include "coordinator/group/router_book.h"
#include "coordinator/requests/readiness_judge.h"
#include "coordinator/requests/shared_requests.h"
#include "coordinator/ring/ring_leader.h"

namespace chainring::coordinator {

class Grants {
 public:
  Grants(const Environment& env, const State& state, RaftGroup& group, Peers& peers, RingLeader& leader,
         SharedRequests& shared, LockService& locks, UserFeed& user_feed)
      : env_(env),
        state_(state),
        group_(group),
        peers_(peers),
        leader_(leader),
        shared_(shared),
        locks_(locks),
        user_feed_(user_feed) {}

  // REQUIRES: RaftGroup::ready(), for these two.
  void on_heartbeat(ConnId conn, Peer& peer, const protocol::Frame& frame);
  void on_subscribe(ConnId conn, Peer& peer, const protocol::Frame& frame);
  void link_closed(ConnId conn) {
    routers_.on_closed(conn);
    readiness_.on_closed(conn);
  }
  void push_router_list();  // if it has changed; call it in each turn
  void begin_round();       // if one is due; call it in each turn
  [[nodiscard]] Micros next_tick() const { return std::min(next_round(), routers_.next_tick()); }
  void end_round(uint64_t context, bool confirmed);
  void table_changed();

 private:
  struct PendingGrant {
    ConnId conn = kNoConn;
    protocol::Heartbeat heartbeat;
  };
  struct Round {
    std::vector<PendingGrant> grants;
    uint64_t requests = 0;      // the id that LockService::take_round() returned; 0: none
    uint64_t script_reads = 0;  // the same of SharedRequests
    Micros began_at = 0;
  };
  // A node whose registration was proposed.
  struct Registration {
    std::string name;
    raft::Index index = 0;
    Micros holds_until = 0;  // until then it holds its name, although it has not been granted a lease yet
  };

  [[nodiscard]] Micros next_round() const;
  void lose_round();
  void grant(ConnId conn, const protocol::Heartbeat& heartbeat);
  void send_grant(ConnId conn, MemberId member, Micros sent_at, const protocol::Readiness& readiness,
                  bool with_backups = false);
  void take_backup_news(const protocol::Subscribe& report);
  void log_good_backup();
  void check_running_backup();
  void check_generation(std::string_view peer, TableVersion applied);
  [[nodiscard]] bool refuse_newer_map(ConnId conn, Peer& peer, const protocol::Heartbeat& heartbeat);
  void register_member(ConnId conn, const protocol::Heartbeat& heartbeat);
  [[nodiscard]] bool awaits_other_pairs(const protocol::Heartbeat& leaving) const;
  void start_draining(const Member& member);
  [[nodiscard]] const Member* name_holder(const protocol::Heartbeat& newcomer) const;
  [[nodiscard]] bool is_registering(const protocol::Heartbeat& newcomer) const;
  [[nodiscard]] bool may_register(ConnId conn, const protocol::Heartbeat& newcomer);
  // Of a revision that a peer names: a greater one is of an earlier generation of the cluster.
  [[nodiscard]] uint64_t known_revision(uint64_t said) const { return said > state_.shared_revision() ? 0 : said; }

  const Environment& env_;
  const State& state_;
  RaftGroup& group_;
  Peers& peers_;
  RingLeader& leader_;
  SharedRequests& shared_;
  LockService& locks_;
  UserFeed& user_feed_;
  const RingState& ring_ = state_.ring();
  const LeaseBook& leases_ = leader_.leases();
  RouterBook routers_{env_.micros(Setting::lease_ms), env_.micros(Setting::heartbeat_ms)};
  ReadinessJudge readiness_{ring_, leases_};
  MapCheck map_check_{ring_.version()};
  std::vector<ConnId> new_routers_;           // links that have not been sent the list of routers yet
  std::vector<PendingGrant> pending_grants_;  // for the next round
  std::map<uint64_t, Round> rounds_;          // by the context of Raft's read
  Micros next_round_at_ = 0;                  // heartbeats alone begin no round before that
  Micros backup_heard_at_ = env_.now.mono;    // when the router of the latest backup was last heard
  raft::Index backup_proposed_ = 0;
  std::map<Incarnation, Registration> registering_;
  std::map<Incarnation, raft::Index> draining_requests_;  // proposed for nodes that were asked to end
};

}  // namespace chainring::coordinator
