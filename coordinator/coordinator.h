// A coordinator: one member of the Raft group that owns membership, ring, leases and locks. This class connects the
// replicated state (coordinator/state.h) with Raft, the other coordinators, nodes, routers, and directly connected
// clients.
//
// Only the leader answers nodes, routers and clients; the other coordinators redirect to it. The leader's volatile
// knowledge (granted leases, statements, waiting requests) begins anew with each leadership.
//
// Owns no socket, file, clock or thread; it uses Transport, Disk, Random and the turn's `now`. Thread-safety: none; all
// calls come from one event loop. Transport, Disk, Random and Log are not owned and outlive it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/outage.h"
#include "base/random.h"
#include "base/settings/settings.h"
#include "base/world/disk.h"
#include "base/world/process.h"
#include "base/world/transport.h"
#include "coordinator/barrier.h"
#include "coordinator/change_meter.h"
#include "coordinator/cluster_clock.h"
#include "coordinator/founding.h"
#include "coordinator/group_change_service.h"
#include "coordinator/group_links.h"
#include "coordinator/identity.h"
#include "coordinator/lease.h"
#include "coordinator/lock_participant.h"
#include "coordinator/lock_service.h"
#include "coordinator/mover.h"
#include "coordinator/name_claims.h"
#include "coordinator/orderly_stop.h"
#include "coordinator/planner.h"
#include "coordinator/rules_check.h"
#include "coordinator/state.h"
#include "coordinator/status.h"
#include "coordinator/suspect_tracker.h"
#include "coordinator/table_feed.h"
#include "protocol/resp.h"
#include "raft/replica.h"
#include "session/clients.h"
#include "session/peer/peer.h"
#include "session/peer/relay.h"

namespace chainring::coordinator {

class Coordinator final : public Process,
                          private raft::StateMachine,
                          private session::Backend,
                          private LockService::Proposer,
                          private LockService::Sink,
                          private LockParticipant::Links {
 public:
  Coordinator(Settings settings, Transport& transport, Disk& disk, Random& random, chainring::Log& log,
              session::RoleFacts facts = {});
  ~Coordinator() override;

  [[nodiscard]] Status start(Now now) override;
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override;
  void request_stop(Now now) override;
  [[nodiscard]] bool finished() const override { return finished_; }
  [[nodiscard]] Status outcome() const override { return outcome_; }
  void metrics(Now now, MetricsWriter& out) const override;
  [[nodiscard]] Status health(Now now) const override;

  // For checkers in tests.
  [[nodiscard]] const State& state() const { return state_; }
  [[nodiscard]] const raft::Replica* replica() const { return replica_.get(); }
  [[nodiscard]] const LeaseBook& leases() const { return leases_; }
  [[nodiscard]] bool leads() const { return leading_; }
  [[nodiscard]] uint64_t disk_id() const { return identity_.disk_id; }
  [[nodiscard]] uint16_t port() const { return port_; }

 private:
  // An incoming connection from another process of the cluster.
  struct Peer {
    session::PeerIdentity who;
    Micros heard_at = 0;
    std::string host;  // the address that it announces
    uint16_t port = 0;
    protocol::NodeLoad load;                 // of a node
    std::vector<protocol::NodeTimes> times;  // of a router: how long nodes take to answer it
    protocol::SecretMarks secrets;           // as it told last
    uint64_t disk_id = 0;                    // of a coordinator; 0: not known yet
    TableFeed tables;                        // active once the peer has sent a heartbeat or subscribed on this link
    std::optional<uint32_t> bounced;         // the last attempt of which a request was bounced [client-order]
    std::optional<uint32_t> ring_bounced;    // the same for RING commands
    uint64_t shared_revision =
        0;  // of nodes and routers: what they know of what all share [shared-scripts, shared-settings]
    std::vector<protocol::RunningFunction> functions;  // of a node, as its last heartbeat said
    bool holds_name = false;         // of a coordinator: it is the one process of its name that is heard here
    bool logged_as_foreign = false;  // it is a coordinator outside the group, and that was logged
  };
  // A heartbeat that waits for the read round that confirms the leadership [lease-grant].
  struct PendingGrant {
    ConnId conn = kNoConn;
    Incarnation incarnation = 0;
    Micros sent_at = 0;
    TableVersion obeyed = 0;
    uint64_t shared_revision = 0;
    std::vector<std::string> wanted_scripts = {};
  };
  // The answer to a command that changed what all processes share.
  struct SharedAnswer {
    Origin origin;
    std::string reply;
    uint64_t revision = 0;  // that all have to know first
    Micros until = 0;       // when no node that does not can have a lease any more
    Micros look_at = 0;     // when there is something new to see, unless a process says that it knows
  };
  // A node whose registration was proposed.
  struct Registration {
    std::string name;
    raft::Index index = 0;
    Micros holds_until = 0;  // until then it holds its name, although it has not been granted a lease yet
  };
  // A request of an operator that is answered when the change of the placement rules has ended.
  struct PendingRulesReply {
    LockRequest request;
    TableVersion change = 0;
    Micros until = 0;
  };
  // The founding of the next generation. It waits until no lease of the last generation can be valid [next-generation].
  struct PendingRecovery {
    LockRequest request;
    std::string entry;
    Micros due = 0;
  };
  struct Round {
    std::vector<PendingGrant> grants;
    uint64_t requests = 0;  // the id that LockService::take_round() returned; 0: none
  };

  // Counted since the start of the process, for metrics.
  struct Counts {
    uint64_t leaderships = 0;
    uint64_t lease_grants = 0;
  };

  // ---- coordinator.cc: life, Raft, founding
  void on_event(const NetEvent& event);
  [[nodiscard]] Status open_replica();
  [[nodiscard]] protocol::Probe probe() const;
  void on_probe(const protocol::Probe& probe);
  void settings_changed() override { secrets_ = session::secret_marks(settings_); }
  void try_to_found();
  [[nodiscard]] Status found(const Founders& founders);
  void flush();
  void end(Status why);
  void advance_stop();
  [[nodiscard]] Address leader_address() const;

  void apply(const raft::Entry& entry) override;
  [[nodiscard]] std::string snapshot() const override;
  [[nodiscard]] uint64_t snapshot_bytes() const override { return state_.snapshot_bytes(); }
  [[nodiscard]] Status restore(std::string_view snapshot) override;
  void read_ready(uint64_t context) override;
  void read_failed(uint64_t context) override;
  void leadership(bool leading, raft::Term term, raft::ServerId leader) override;

  // ---- coordinator_lead.cc: what the leader does
  [[nodiscard]] bool ready() const { return leading_ && state_.ring().founded(); }
  // The turn's reading, with the time of keys in the place of this process's wall clock.
  [[nodiscard]] Now cluster_now() const { return {now_.mono, clock_.at(now_)}; }
  void start_leading();
  void stop_leading();
  void schedule_checks();
  void run_as_leader();
  void propose_own_settings();
  void propose_plan();
  void deny_leases(const std::vector<MemberId>& gone, raft::Index by);
  void check_orderly_stop();
  void log_plan(const Plan& plan);
  void log_lost_slots();
  void log_moves(const Mover::Plan& moves);
  void advance_barrier();
  void renew(const std::vector<IntendedRun>& runs);
  void check_suspects();
  void begin_round();
  [[nodiscard]] bool begin_time(MemberId for_whom);
  void grant(const PendingGrant& pending);
  void push_tables();
  void update_table_feeds();
  void table_changed();
  [[nodiscard]] std::optional<raft::Index> propose_entry(std::string entry);
  [[nodiscard]] SettingsEntry own_settings() const;
  [[nodiscard]] FoundEntry founding_entry() const;

  // ---- coordinator_recover.cc: the next generation, after all coordinators were lost
  [[nodiscard]] bool waits_for_recovery() const;
  void recover(const LockRequest& request);
  void check_recovery();
  void cancel_recovery();
  void answer_ring_table(const LockRequest& request);

  // ---- coordinator_group.cc: membership of the group
  // Where this coordinator stands in its group, as far as it knows.
  enum class GroupRole { waiting, learner, voter, removed };
  [[nodiscard]] GroupRole group_role() const;
  [[nodiscard]] std::string_view state_text() const;
  [[nodiscard]] Address own_address() const;
  [[nodiscard]] std::string name_of(raft::ServerId server) const;
  [[nodiscard]] GroupView group_view() const;
  [[nodiscard]] Status adopt_roster(const Roster& roster);
  void sync_roster();
  void check_configured_list();
  [[nodiscard]] std::string awaited_founders() const;
  void log_group_role();
  void advance_group_change();
  void take_step(const GroupStep& step);
  [[nodiscard]] std::optional<Roster> roster_as_announced() const;
  void change_group(const LockRequest& request);
  [[nodiscard]] CoordinatorStatus status_of(const ListedCoordinator& listed) const;
  [[nodiscard]] std::optional<Millis> clock_ahead(raft::ServerId server) const;  // as ClusterClock::ahead()

  // ---- coordinator_peers.cc: nodes, routers, other coordinators
  void on_peer_handshake(ConnId conn);
  void drop_peer(ConnId conn);
  void on_peer_event(const NetEvent& event);
  void on_peer_frame(ConnId conn, Peer& peer, const protocol::Frame& frame);
  void on_coordinator_frame(ConnId conn, Peer& peer, const protocol::Frame& frame);
  void on_heartbeat(ConnId conn, Peer& peer, std::string_view payload);
  void on_subscribe(ConnId conn, Peer& peer, std::string_view payload);
  template <class Statement>
  [[nodiscard]] std::optional<Statement> statement_of(const Peer& peer, std::string_view payload) const;
  void on_table_version(Peer& peer, TableVersion has);
  void on_stopped(const Peer& peer, std::string_view payload);
  void on_rules_checked(const Peer& peer, std::string_view payload);
  void on_learned(const Peer& peer, std::string_view payload);
  void start_draining(const Member& member);
  void on_request(ConnId conn, Peer& peer, std::string_view payload);
  void register_member(ConnId conn, const protocol::Heartbeat& heartbeat);
  void send_not_leader(ConnId conn);
  [[nodiscard]] bool has_heard_leader() const;
  [[nodiscard]] ConnId link_of(Incarnation incarnation) const;
  void check_generation(std::string_view peer, TableVersion obeyed);

  // ---- coordinator_outages.cc: what the log says of missing coordinators
  void log_outages();
  void log_strangers();
  void log_missing_leader();
  void log_missing_coordinators();
  void log_odd_clocks();
  [[nodiscard]] bool is_heard(const ListedCoordinator& listed) const;
  [[nodiscard]] std::string missing_text(const ListedCoordinator& listed) const;

  // ---- coordinator_names.cc: each name belongs to one process
  // A link from another coordinator counts as broken after so many leases of silence, and the link to it is dialled
  // anew. A coordinator that writes a long snapshot is silent meanwhile.
  static constexpr Micros kPatienceLeases = 2;
  [[nodiscard]] const Member* name_holder(const protocol::Heartbeat& newcomer) const;
  [[nodiscard]] bool is_registering(const protocol::Heartbeat& newcomer) const;
  [[nodiscard]] bool may_register(ConnId conn, const protocol::Heartbeat& newcomer);
  [[nodiscard]] bool may_subscribe(ConnId conn, const Peer& newcomer, TableVersion version);
  [[nodiscard]] bool holds_name(ConnId conn, Peer& newcomer);
  void refuse_name(ConnId conn, const Address& holder);
  void check_own_name();

  // ---- coordinator_clients.cc: requests of clients and routers
  void request(const session::ClientRequest& request) override;
  [[nodiscard]] session::CommandPlacement placement(const protocol::CommandSpec& command,
                                                    std::span<const std::string_view> args) const override;
  void transaction(const session::ClientTransaction& transaction) override;
  void client_gone(session::ClientId) override {}  // Clients ignores late replies
  void info(std::string_view section, session::InfoWriter& out) override;
  [[nodiscard]] int64_t replicas(std::span<const session::Place> written) const override;
  void run(LockRequest request);
  [[nodiscard]] std::string not_leader_error() const;

  // ---- coordinator_ring.cc: RING
  void run_ring(const LockRequest& request);
  void serve_empty(const LockRequest& request, std::span<const std::string_view> args);
  std::optional<raft::Index> propose_ring_request(const LockRequest& request, std::string entry);
  [[nodiscard]] StatusFacts status_facts() const;

  // ---- coordinator_rules.cc: RING RULES
  void run_rules(const LockRequest& request);
  void on_ring_request_applied(raft::Index index, const std::optional<LockOutcome>& outcome);
  void rules_settled(const std::optional<RulesOutcomeEntry>& outcome);
  void check_rules_change();
  [[nodiscard]] Micros next_rules_tick() const;

  // ---- coordinator_shared.cc: SCRIPT, FUNCTION, and what routers set for all
  [[nodiscard]] static bool concerns_all(protocol::CommandId command);
  void run_shared(LockRequest request);
  void on_shared_applied(raft::Index index, const LockOutcome& outcome);
  [[nodiscard]] protocol::Shared shared() const;  // without a pause
  void tell_shared();
  void tell_shared(ConnId conn, const PendingGrant& asked);
  void tell_shared(const PendingGrant& pending);
  [[nodiscard]] const protocol::RunningFunction* longest_function() const;
  // Of a revision that a peer names: a greater one is of an earlier generation of the cluster.
  [[nodiscard]] uint64_t known_revision(uint64_t said) const { return said > state_.shared_revision() ? 0 : said; }
  [[nodiscard]] Micros ignored_at(const Peer& peer, uint64_t revision) const;
  void answer_shared();
  [[nodiscard]] Micros next_shared_tick() const;

  // ---- LockService's log and sink
  Result<uint64_t> propose(std::string entry) override;
  void answer(const Origin& origin, protocol::ReplyStatus status, std::string_view body) override;
  void outcome_unknown(const Origin& origin) override;
  void send(ConnId link, protocol::FrameType type, std::string_view payload) override;
  [[nodiscard]] ConnId link_of_head(Slot slot) const override;

  Settings settings_;
  Transport& transport_;
  Disk& disk_;
  Random& random_;
  chainring::Log& log_;
  session::PeerIdentity self_;
  const std::vector<Settings::NamedAddress> configured_;  // coordinators, to find the group by
  protocol::SecretMarks secrets_;                         // of settings_
  uint16_t port_ = 0;
  Now now_;  // the turn's reading

  Identity identity_;
  std::optional<Founding> founding_;  // until the group is founded
  State state_;
  std::unique_ptr<raft::Replica> replica_;
  GroupLinks links_;
  session::Clients clients_;
  std::unordered_map<ConnId, Peer> peers_;
  protocol::RequestParser parser_;

  bool leading_ = false;
  raft::Term term_ = 0;
  raft::ServerId following_ = raft::kNobody;
  ClusterClock clock_;
  LeaseBook leases_;
  Barrier barrier_;
  Planner planner_;
  Mover mover_;
  ChangeMeter change_meter_;
  SuspectTracker suspects_;
  NameClaims name_claims_;
  OrderlyStop orderly_stop_;
  RulesCheck rules_check_;
  LockService lock_service_;
  LockParticipant lock_participant_;
  GroupChangeService group_change_service_;
  std::vector<PendingGrant> pending_grants_;
  std::map<uint64_t, Round> rounds_;  // of reads that Raft was asked for
  uint64_t last_round_ = 0;
  Counts counts_;
  session::LoggedRefusals logged_refusals_;
  session::Relays relays_;
  std::map<Incarnation, Registration> registering_;
  std::map<Incarnation, raft::Index> draining_requests_;  // the same of those that were asked to end
  std::map<raft::Index, LockRequest> ring_requests_;      // of operators, proposed; whom to tell
  std::map<MemberId, raft::Index> leases_denied_;  // declared gone by an entry that is proposed: no lease meanwhile
  std::vector<PendingRulesReply> pending_rules_replies_;
  std::map<raft::Index, LockRequest> shared_requests_;  // proposed; whom to tell
  std::vector<SharedAnswer> shared_answers_;
  uint64_t told_shared_revision_ = 1;
  uint64_t followed_shared_revision_ = 1;  // by this process itself
  std::optional<PendingRecovery> recovery_;
  uint64_t memory_peak_ = 0;          // the greatest size of the state so far, in bytes
  raft::Index rules_index_ = 0;       // the last outcome of a change of the rules that was proposed
  raft::Index plan_index_ = 0;        // the last entry of the newest plan
  raft::Index activation_index_ = 0;  // the last activation that was proposed
  raft::Index settings_index_ = 0;    // the same of the settings, while they are not applied
  raft::Index lapse_index_ = 0;       // of the last entry that takes an orderly stop back
  raft::Index roster_index_ = 0;      // of the last roster that was proposed
  Micros group_at_ = kNever;          // when the change of the group that is under way is looked at again
  uint64_t proposed_digest_ = 0;      // the index of the last mark that was proposed
  uint32_t lost_slots_ = 0;           // that were told of in the log, as the next ones
  uint32_t standing_slots_ = 0;
  Micros began_empty_at_ = kNever;  // when this leader let the whole cluster begin again without an operator's word
  bool plan_due_ = false;
  bool suspects_due_ = false;
  bool barrier_due_ = false;
  bool rules_due_ = false;
  bool again_ = false;       // another turn is wanted at once
  std::string table_frame_;  // the newest table as payload
  TableVersion table_frame_version_ = 0;
  std::vector<ConnId> tables_in_transit_;  // links whose table may still wait to leave

  Outage leader_outage_{kMicrosPerSecond, 5 * kMicrosPerSecond};
  std::map<uint64_t, Outage> coordinator_outages_;  // of the others, by disk id, while this coordinator leads
  std::map<uint64_t, Outage> clock_outages_;        // the same of all coordinators' clocks
  std::string logged_missing_;                      // the coordinators that the log has named as missing
  std::optional<GroupRole> logged_role_;
  uint64_t compared_roster_ = 0;  // the version that the setting `coordinators` was last compared with
  Micros stop_at_ = kNever;       // when an orderly stop does not wait any longer
  bool stopping_ = false;
  bool finished_ = false;
  Status broken_;  // found in the midst of a flush
  Status outcome_;
};

}  // namespace chainring::coordinator
