// A coordinator: one member of the Raft group that owns membership, ring, leases and locks. This class has the order of
// a turn, and hands frames, commands and applied entries to the parts that own their subjects.
//
// Only the leader answers nodes, routers and clients; the other coordinators redirect to it. The leader's volatile
// knowledge (granted leases, statements, waiting requests) is in a Leadership, which lives for one term.
//
// Owns no socket, file, clock or thread; it uses Transport, Disk, Random and the turn's `now`. Thread-safety: none; all
// calls come from one event loop. Transport, the disks, Random and Log are not owned and outlive it.
#pragma once

#include <memory>

#include "base/world/agenda.h"
#include "base/world/free_pages.h"
#include "coordinator/leadership.h"
#include "coordinator/make_coordinator.h"
#include "coordinator/status/process_reporter.h"

namespace chainring::coordinator {

class Coordinator final : public CoordinatorProcess, private raft::StateMachine, private session::Backend {
 public:
  Coordinator(Settings settings, Transport& transport, raft::ReplicaDisks disks, Random& random, chainring::Log& log,
              session::RoleFacts facts = {});

  [[nodiscard]] Status start(Now now) override;
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override;
  [[nodiscard]] std::string_view overslept() const override { return agenda_.overslept(); }
  void request_stop(Now now) override;
  [[nodiscard]] uint64_t stop_progress() const override { return stays_until_; }
  [[nodiscard]] bool finished() const override { return group_.ended().has_value(); }
  [[nodiscard]] Status outcome() const override { return group_.ended().value_or(Status()); }
  void metrics(Now now, MetricsWriter& out) const override;
  [[nodiscard]] Status health(Now now) const override;
  [[nodiscard]] Status readiness(Now now) const override;
  void ask_status(StatusKind kind) override;
  void on_count_file(const Result<std::string>& contents, Micros read_at) override;

  // For checkers in tests. REQUIRES: start() has succeeded.
  [[nodiscard]] const State& state() const { return state_; }
  [[nodiscard]] const raft::Replica* replica() const { return &group_.replica(); }
  [[nodiscard]] const LeaseBook& leases() const { return leading_->ring.leases(); }  // REQUIRES: leads()
  [[nodiscard]] bool leads() const { return group_.leading(); }
  [[nodiscard]] uint64_t disk_id() const { return group_.identity().disk_id; }
  [[nodiscard]] uint16_t port() const { return group_.port(); }

 private:
  enum Part : uint8_t { kClients, kLeading, kRing };

  void fill_agenda();
  void wake_parts_with_work();
  void on_event(const NetEvent& event);
  void on_peer_event(const NetEvent& event, Peer& peer);
  void on_peer_frame(ConnId conn, Peer& peer, const protocol::Frame& frame);
  void on_frame_for_leader(ConnId conn, Peer& peer, const protocol::Frame& frame);
  void on_leader_frame(const protocol::Frame& frame);
  void on_status_wanted(ConnId conn, const protocol::Frame& frame);
  void on_exit_notice(const Peer& peer, const protocol::Frame& frame);
  void drop_peer(ConnId conn);
  void follow_cluster(uint64_t earlier);  // the id that this coordinator had before, or 0
  void drop_other_clusters(uint64_t earlier);
  void lead_recovered_cluster();
  void on_request(ConnId conn, Peer& peer, std::string_view payload);
  [[nodiscard]] bool is_newest_link(ConnId conn, Peer& peer);
  void on_lock_wait(ConnId conn, Peer& peer, const protocol::Frame& frame);
  // The command in a peer's frame. If it is none, the peer is answered and the result is nullptr.
  [[nodiscard]] const protocol::CommandSpec* parse(const Origin& origin, std::string_view bytes, uint8_t db);
  [[nodiscard]] bool has_missed_revocation(ConnId conn, uint64_t users_revision);
  void add_client(LeaderRequest& request) const;
  void run(LeaderRequest request);
  void follow_rules();
  [[nodiscard]] bool refuse_quarantined(const Origin& origin, const session::RawRequest& request,
                                        protocol::Sent sent = protocol::Sent::once);
  void lead_locks();
  void lead_ring();
  void order_restart();
  void exit_for_restart();
  void end_unless_needed();
  void table_changed();
  [[nodiscard]] Status follow_version();
  // The turn's reading, with the time of keys in the place of this process's wall clock.
  [[nodiscard]] Now cluster_now() { return {env_.now.mono, group_.clock().at(env_.now)}; }
  [[nodiscard]] bool stopping() const { return stop_at_ != kNever; }

  // raft::StateMachine, called from within RaftGroup::flush()
  void apply(const raft::Entry& entry) override;
  void begin_snapshot() override;
  [[nodiscard]] uint64_t snapshot_bytes() const override { return state_.snapshot_bytes(); }
  [[nodiscard]] Piece continue_snapshot(std::string& out) override { return state_.continue_snapshot(out); }
  [[nodiscard]] Status restore(std::string_view snapshot) override;
  void read_ready(uint64_t context) override {
    agenda_.wake(kRing);
    if (leading_) leading_->grants.end_round(context, true);
  }
  void read_failed(uint64_t context) override {
    if (leading_) leading_->grants.end_round(context, false);
  }
  void leadership(bool leading, raft::Term term, raft::ServerId leader) override;

  // session::Backend
  void request(const session::ClientRequest& request) override;
  [[nodiscard]] session::CommandPlacement placement(const protocol::CommandSpec& command,
                                                    std::span<const std::string_view> args) const override;
  void transaction(const session::ClientTransaction& transaction) override;
  void client_gone(session::ClientId client) override { stop_waiting(client); }  // Clients ignores late replies
  void stop_waiting(session::ClientId client) override {
    if (leading_) leading_->locks.leave({0, client});
  }
  void info(std::string_view section, session::InfoWriter& out) override { process_reporter_.info(section, out); }
  [[nodiscard]] int64_t replicas(std::span<const session::Place> written) const override;
  void settings_changed() override { group_.settings_changed(); }

  // Each part knows only parts above it.
  Environment env_;
  State state_{env_.version().release().newest};
  session::Quarantine quarantine_;
  RaftGroup group_{env_, state_.ring()};
  session::Clients clients_;
  Peers peers_{env_, state_.ring(), group_};
  LeaderOutageLog leader_outages_{env_, group_};
  Replies replies_{env_, state_, group_, peers_, clients_};
  UserFeed user_feed_{env_, state_, group_, peers_, clients_};
  AcrossTerms kept_;
  ProcessReporter process_reporter_{env_, state_, group_, peers_, kept_.ring};
  // It is set whenever group_.leading() or group_.ready(). RaftGroup::flush() and lead_locks() may destroy it.
  std::unique_ptr<Leadership> leading_;

  protocol::RequestParser parser_;
  // What the names of locks were last derived from: the rules in force, and the beginning of their change.
  std::optional<std::pair<std::vector<std::string>, TableVersion>> followed_rules_;
  Agenda agenda_;
  FreePages free_pages_;
  std::optional<ClusterFounder::Replacement> replacement_;  // Raft's leader acts as a follower until it is applied
  uint64_t followed_shared_revision_ = 1;                   // by this process itself
  Micros asked_to_end_at_ = kNever;
  Micros exit_by_ = kNever;  // the deadline that stop-within sets [stop-in-time]
  Micros stays_until_ = 0;   // at least, after that
  Micros stop_at_ = kNever;  // when an orderly stop does not wait any longer
};

}  // namespace chainring::coordinator
