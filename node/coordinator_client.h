// The node's side of the protocol with the coordinators' leader. It sends heartbeats and reports on the node's slots.
// It puts the answers into the NodeView: the lease, the cluster map and the cluster-wide state.
//
// Thread-safety: none; one owner. The arguments of the constructor are not owned and outlive it.
#pragma once

#include <string>

#include "base/outage.h"
#include "node/disk/append_log.h"
#include "node/disk/disk_copies.h"
#include "node/disk/drain.h"
#include "node/disk/map_file.h"
#include "node/member/member_links.h"
#include "node/moving/move_walk.h"
#include "node/serve/accepted_links.h"
#include "node/store/store.h"
#include "node/usage/home_census.h"
#include "peer/coordinator_link.h"
#include "peer/secret_marks_cache.h"

namespace chainring::node {

class TransactionLeader;

class CoordinatorClient {
 public:
  CoordinatorClient(NodeView& view, Store& store, peer::CoordinatorLink& link, MemberLinks& member_links,
                    AcceptedLinks& accepted_links, SlotSaver& saver, AppendLog& append_log, DiskCopies& disk_copies,
                    DiskBudget& disk_budget, const MapFile& map_file, const Drain& drain,
                    MovedKeysCheck& moved_keys_check, const MoveWalk& move_walk, const TransactionLeader& transactions,
                    const Transport& transport, Log& log)
      : view_(view),
        store_(store),
        link_(link),
        member_links_(member_links),
        accepted_links_(accepted_links),
        saver_(saver),
        append_log_(append_log),
        disk_copies_(disk_copies),
        disk_budget_(disk_budget),
        map_file_(map_file),
        drain_(drain),
        moved_keys_check_(moved_keys_check),
        move_walk_(move_walk),
        transactions_(transactions),
        transport_(transport),
        log_(log) {}

  void start();
  // Sends what is due. Call it once in a turn. `stopping`: the node is only waiting for its clients to close.
  void tick(bool stopping);
  [[nodiscard]] Micros next_tick() const { return std::min({heartbeat_at_, link_.next_tick(), census_.next_work()}); }
  [[nodiscard]] bool chains_change() const { return chains_change_ || has_learners_; }  // by the cluster map
  void send_soon() { heartbeat_due_ = true; }  // the next tick() sends a heartbeat
  void send_cut();                             // the view's cut number [one-cut]
  void give_up_lease() { view_.lease.give_up(); }
  void add_router_traffic(uint64_t bytes) { router_bytes_ += bytes; }  // see session::LocalNode

  void on_event(const NetEvent& event);  // REQUIRES: the link owns the connection
  void heard() { heard_at_ = view_.now.mono; }
  void on_grant(const protocol::Frame& frame);
  void on_shared(const protocol::Shared& said);
  // Takes the report of any process that is dying [crash-once]. Returns whether it is new.
  bool on_crash_report(std::string_view payload);
  // Puts a cluster map into the view. Returns false if it is outdated, malformed or from another cluster.
  [[nodiscard]] bool adopt_table(const protocol::TableMessage& message);
  void confirm_table();  // when all components have applied that map

  // Names the coordinator that was asked last, and what went wrong with the link to it.
  [[nodiscard]] std::string last_attempt() const;

 private:
  struct KeyCount {
    TableVersion table = 0;      // for which the keys were counted; 0: they have to be counted again
    uint64_t by_own_writes = 0;  // see Store, at that time
    uint64_t headed = 0;
  };

  void abort_quarantined();
  [[nodiscard]] uint8_t traits() const;
  [[nodiscard]] bool may_evict_all() const;
  [[nodiscard]] bool has_read_directory() const { return disk_copies_.has_listed() && map_file_.has_read(); }
  void send_heartbeat();
  void log_outage();
  [[nodiscard]] const protocol::NodeLoad& load();
  void report_risks_of_log();
  [[nodiscard]] uint64_t count_headed_keys();  // REQUIRES: the store has a database

  NodeView& view_;
  Store& store_;
  peer::CoordinatorLink& link_;
  MemberLinks& member_links_;
  AcceptedLinks& accepted_links_;
  SlotSaver& saver_;
  AppendLog& append_log_;
  DiskCopies& disk_copies_;
  DiskBudget& disk_budget_;
  const MapFile& map_file_;
  const Drain& drain_;
  MovedKeysCheck& moved_keys_check_;
  const MoveWalk& move_walk_;
  const TransactionLeader& transactions_;
  const Transport& transport_;
  Log& log_;
  HomeCensusTaker census_;
  Micros heartbeat_at_ = 0;  // of the next regular one
  bool heartbeat_due_ = false;
  bool has_learners_ = false;
  bool chains_change_ = false;  // the cluster map intends new chains
  Micros started_at_ = 0;
  Micros heard_at_ = 0;
  bool has_grant_on_link_ = false;
  bool has_warned_of_disk_ = false;
  RoundTrips grants_;
  protocol::NodeLoad load_;  // cached until load_until_
  Micros load_until_ = 0;
  uint64_t router_bytes_ = 0;          // since load_ was sampled
  std::optional<uint64_t> long_wait_;  // see LostTime::long_wait()
  KeyCount key_count_;
  peer::SecretMarksCache secret_marks_;
  Outage lease_outage_{kMicrosPerSecond, 5 * kMicrosPerSecond};
};

}  // namespace chainring::node
