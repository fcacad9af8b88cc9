// A data node: one member of the ring, run by one event loop on one thread.
//
// Node constructs the components and connects them; the list of its members shows which component uses which. It passes
// each network event to the component that handles it, and its agenda fixes the order of the work in one iteration of
// the loop. It also drives the background work (expiry, eviction and copies for new replicas) and the shutdown.
//
// It uses no socket, file, clock or thread directly, so the simulator can run it. Thread-safety: none; all calls come
// from the event loop. Transport, Random and Log are not owned and outlive it.
#pragma once

#include <span>
#include <string>

#include "base/world/agenda.h"
#include "node/backup/stream_source.h"
#include "node/coordinator_client.h"
#include "node/deduplication/receipts.h"
#include "node/limits/copy_pace.h"
#include "node/limits/copy_rate.h"
#include "node/make_node.h"
#include "node/node_metrics.h"
#include "node/overload_reporter.h"

namespace chainring::node {

class Node final : public NodeProcess, private PeerFrameHandler {
 public:
  // These two are in make_node.cc.
  Node(Settings settings, Transport& transport, Random& random, Log& log, session::RoleFacts facts = {});
  ~Node() override;

  [[nodiscard]] Status start(Now now) override;
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override { return append_log_.has_disk_news() ? 0 : agenda_.next_wake(); }
  [[nodiscard]] std::string_view overslept() const override { return agenda_.overslept(); }
  void request_stop(Now now) override;
  [[nodiscard]] uint64_t stop_progress() const override {
    return saver_.bytes_saved() + disk_copies_.bytes_read() + store_.chains().copies().bytes_sent();
  }
  [[nodiscard]] bool finished() const override { return finished_; }
  [[nodiscard]] Status outcome() const override { return outcome_; }
  void metrics(Now now, MetricsWriter& out) const override { metrics_.write(now, out); }
  [[nodiscard]] Status health(Now now) const override;
  [[nodiscard]] Status readiness(Now now) const override;
  void ask_status(StatusKind kind) override {
    coordinator_link_.link().send(protocol::FrameType::status_wanted, protocol::StatusHead{kind});
  }

  // ---- session::LocalNode
  [[nodiscard]] bool begin_reads(const Reader& reader) override;
  void look_ahead(std::span<session::ReadKey> keys) override;
  [[nodiscard]] Outcome read(const session::LocalRead& read, std::string& out) override;
  void end_reads() override;
  void add_router_traffic(uint64_t bytes) override;

  // For simulations, whose values are small: changes go in pieces of this size [short-records].
  void set_piece_bytes(size_t bytes) { store_.prepared.set_piece_bytes(bytes); }

  void set_log_waiting_bytes(uint64_t bytes) { append_log_.set_waiting_bytes_max(bytes); }  // [log-brakes]

  // For checkers.
  [[nodiscard]] const AppendLog& append_log() const { return append_log_; }
  [[nodiscard]] const Store& store() const { return store_; }
  [[nodiscard]] const NodeLease& lease() const { return view_.lease; }
  [[nodiscard]] MemberId self() const { return view_.self; }
  [[nodiscard]] Incarnation incarnation() const override { return view_.identity.incarnation; }
  [[nodiscard]] uint16_t port() const { return view_.port; }
  [[nodiscard]] const ring::Table& table() const { return view_.table; }
  [[nodiscard]] size_t bytes_in_flight() const {
    return sessions_.bytes_in_flight() + accepted_links_.bytes_in_flight() + requests_.bytes() +
           transactions_.leader().request_bytes() + store_.chains().uncommitted_bytes() +
           store_.committer.outbox().bytes();
  }

 private:
  enum Part : uint8_t {
    kExecutions,
    kLogCopy,
    kTransactions,
    kUnreadLinks,
    kWaiters,
    kClients,
    kChannels,
    kExpiry,
    kEviction,
    kLinks,
    kFiles,
    kLog,
    kMemory,
    kUsage,
    kCoordinators,
    kAcks
  };

  // ---- the agenda
  void fill_agenda();
  void add_request_parts();
  void add_background_parts();
  void wake_parts_with_work();
  [[nodiscard]] bool has_unusual_work() const;

  // ---- life
  void on_event(const NetEvent& event);
  void on_peer_frame(const peer::PeerIdentity& peer, MemberId from, ConnId via, const protocol::Frame& frame) override;
  void on_cut(MemberId from, const protocol::Frame& frame);
  void spread_cut();
  void on_backup_request(ConnId via, const protocol::Frame& frame);
  void work_on_files();
  void work_on_log();
  void continue_executions();
  void continue_transactions();
  [[nodiscard]] ConnId leader_link() { return coordinator_link_.up() ? coordinator_link_.link().conn() : kNoConn; }
  void call_waiters();
  [[nodiscard]] Status why_not_serving(Now now) const;
  void check_drain();
  void begin_final_save();
  void end(Status why);

  // ---- coordinators
  void on_coordinator_frame(const protocol::Frame& frame);
  void apply_users(const protocol::Frame& frame);
  void apply_table(const protocol::TableMessage& message);
  [[nodiscard]] std::string why_gone() const;

  // ---- keys and memory
  [[nodiscard]] Micros next_expiry() const;
  void expire();
  void ask_for_receipts();
  void evict();
  [[nodiscard]] bool may_change_values() const;
  void copy_to_learners();
  void check_rules();
  void check_memory();

  Transport& transport_;
  Random& random_;
  Log& log_;
  NodeView view_;
  Store store_{random_, view_.version};
  ReplyFrames reply_frames_{transport_};
  const InfoSource info_ = [this](std::string_view section, session::InfoWriter& out) { metrics_.info(section, out); };
  DiskBudget disk_budget_;
  AppendLog append_log_;
  RecentRecords recent_records_;
  DiskCopies disk_copies_;
  SlotSaver saver_;
  MapFile map_file_;
  DirectClients direct_clients_;
  peer::CoordinatorLink coordinator_link_{transport_, random_, log_, view_.settings};
  MemberLinks member_links_{view_, store_, *this, transport_, random_};
  session::Clients& sessions_ = direct_clients_.sessions();
  ChannelBroker channels_{view_, store_, transport_, reply_frames_, member_links_, sessions_};
  Backups backups_{view_, store_, transport_};
  StreamSource stream_{view_, store_, member_links_, transport_};
  TransactionManager transactions_{
      view_, view_.lease, store_, backups_, member_links_, transport_, {view_.table, random_, channels_, sessions_}};
  RequestScheduler requests_{view_, store_, transactions_.leader(), channels_, sessions_};
  RouterRequests router_requests_{view_, store_, requests_, member_links_, reply_frames_, sessions_, info_, transport_};
  RevocationRelay revocations_{transport_};
  AcceptedLinks accepted_links_{view_, store_,     member_links_, router_requests_, reply_frames_, revocations_,
                                *this, transport_, log_};
  MovedKeysCheck moved_keys_check_;
  KeyMover key_mover_{view_, store_, transactions_.leader()};
  TraceKeeper traces_{view_, store_, transactions_.messenger(), key_mover_};
  MoveWalk move_walk_{view_, store_, moved_keys_check_, key_mover_, traces_, requests_, sessions_};
  Receipts receipts_{store_.chains().senders()};
  Drain drain_{view_, store_, log_, coordinator_link_, saver_};
  CoordinatorClient coordinator_{view_,
                                 store_,
                                 coordinator_link_,
                                 member_links_,
                                 accepted_links_,
                                 saver_,
                                 append_log_,
                                 disk_copies_,
                                 disk_budget_,
                                 map_file_,
                                 drain_,
                                 moved_keys_check_,
                                 move_walk_,
                                 transactions_.leader(),
                                 transport_,
                                 log_};
  NodeMetrics metrics_{view_,         store_,        requests_,       direct_clients_, router_requests_,
                       transactions_, member_links_, accepted_links_, append_log_,     disk_budget_};
  OverloadReporter overload_{view_, view_.overload, store_, sessions_, router_requests_, disk_copies_, move_walk_};

  Agenda agenda_;
  std::vector<ConnId> unread_links_;  // that used up their share of the last turn
  bool was_serving_ = false;
  Micros expire_at_ = 0;
  CopyRate copy_rate_;
  CopyPace copy_pace_;
  bool copying_goes_on_ = false;  // there is more to copy, and room for it on the links
  bool stopping_ = false;
  bool finished_ = false;
  Status outcome_;
};

}  // namespace chainring::node
