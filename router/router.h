// A router: one thread, one event loop, one sender of requests [run-once]. To its clients it is one big Redis.
//
// It gives its parts their turn, hands each frame of a link to the part that it concerns, and applies the coordinators'
// tables. What clients send goes to Requests. It holds no data: it keeps only requests that are not answered yet.
//
// **[name-spares-node]** A separate router exits when another one has its name. A router inside a node logs that error
// and keeps asking for the name, so that the node and its copies stay.
//
// Owns no socket, file, clock or thread: those are behind Transport, Random and the turn's `now`.
// Thread-safety: none; all calls come from one event loop. Transport, Random and Log are not owned and outlive it.
#pragma once

#include "base/world/agenda.h"
#include "base/world/free_pages.h"
#include "base/world/process.h"
#include "router/culprits.h"
#include "router/flow/abandoned_reads.h"
#include "router/flow/patience.h"
#include "router/flow/spare_rooms.h"
#include "router/requests.h"
#include "router/route/leader_link.h"
#include "router/sentinel/departures.h"
#include "router/sentinel/hand_over.h"
#include "router/sentinel/sentinel_port.h"

namespace chainring::router {

class Router final : public Process, private Links::Handler {
 public:
  // Draws its incarnation. `facts`: mode and role are filled in, and run_id when it is empty.
  // REQUIRES: settings.validate() was ok.
  Router(Settings settings, Transport& transport, Random& random, Log& log, session::RoleFacts facts = {});

  [[nodiscard]] Status start(Now now) override;
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override { return agenda_.next_wake(); }
  [[nodiscard]] std::string_view overslept() const override { return agenda_.overslept(); }
  void request_stop(Now now) override;
  [[nodiscard]] bool finished() const override;
  [[nodiscard]] Status outcome() const override { return outcome_; }
  void metrics(Now now, MetricsWriter& out) const override;
  [[nodiscard]] Status health(Now now) const override;
  [[nodiscard]] Status readiness(Now now) const override;
  void ask_status(StatusKind kind) override {
    links_.tell_leader(protocol::FrameType::status_wanted, protocol::StatusHead{kind});
  }

  // For checkers and the command line.
  [[nodiscard]] Incarnation incarnation() const { return identity_.incarnation; }
  [[nodiscard]] uint16_t port() const { return port_; }
  [[nodiscard]] const ring::Table& table() const { return table_; }
  [[nodiscard]] size_t outstanding() const { return dispatcher_.outstanding(); }
  [[nodiscard]] size_t bytes_in_flight() const { return clients_.bytes_in_flight(); }

 private:
  enum Part : uint8_t {
    kLinks,
    kDispatcher,
    kReplies,
    kOperations,
    kClients,
    kSentinel,
    kMessages,
    kWaiting,
    kLockWaits
  };

  void fill_agenda();
  void wake_parts_with_work();

  // ---- Links::Handler
  void on_frame(Lane& lane, const protocol::Frame& frame) override;
  void on_change() override { agenda_.wake_all(); }
  void on_open(Lane& lane) override;
  void on_broken(Lane& lane, const std::vector<InFlight*>& items) override;
  void on_silent(Lane& lane) override { dispatcher_.on_silent(lane, now_.mono); }

  [[nodiscard]] bool stopping() const { return stop_by_ != kNever; }
  [[nodiscard]] bool ports_closed() const { return stopping() && !hand_over_.in_progress(); }
  void on_event(const NetEvent& event);
  void accept(ConnId conn);
  void close_ports();
  void on_other_frame(Lane& lane, const protocol::Frame& frame);
  void on_leader_frame(const protocol::Frame& frame);
  void on_reply(Lane& lane, std::string_view payload);
  void on_not_leader(std::string_view address);
  void on_write_replies(std::string_view items);
  void on_write_reply(const protocol::WriteReply& reply, std::string_view body);
  void on_slots_reply(Lane& lane, std::string_view payload);
  void note_answer(Lane& lane, const Outstanding& request, size_t bytes);
  void note_latency(const Lane& lane, Micros came_at, Micros sent_at);
  void on_item_lost(InFlight& item, const Lane& lane);
  void apply_table(const protocol::Frame& frame);
  void apply_users(const protocol::Frame& frame);
  void fail(Status why);  // stops the router
  void on_name_taken(const protocol::Frame& frame);
  void retry_operations();

  Settings settings_;
  Transport& transport_;
  Log& log_;
  peer::PeerIdentity identity_;
  uint16_t port_ = 0;
  Now now_;                    // the time of the present turn
  bool links_opened_ = false;  // in this turn
  Micros stop_by_ = kNever;    // of a graceful shutdown
  Agenda agenda_;
  bool monitors_latency_ = false;  // as of the last turn that woke all parts
  Status outcome_;
  bool has_logged_name_taken_ = false;
  FreePages free_pages_;
  ring::Table table_;
  session::Quarantine quarantine_;

  Requests requests_;  // before clients_ and dispatcher_, which call it
  session::Clients clients_;
  Links links_;
  Dispatcher dispatcher_;
  LeaderLink leader_{links_, dispatcher_, quarantine_, table_, settings_, log_};
  Backpressure backpressure_{clients_, dispatcher_, settings_};
  AbandonedReads abandoned_reads_{clients_.connections(), links_, dispatcher_};
  SpareRooms spare_rooms_{clients_.reply_room(), links_, dispatcher_};
  Patience patience_{links_, dispatcher_, operations_, table_, settings_};
  EvalTexts eval_texts_{links_, settings_};
  WaitingKeys waiting_keys_{links_, table_, clients_};
  session::LockWaits lock_waits_{links_.leader(), clients_};
  Channels channels_{clients_, links_, dispatcher_, table_, transport_, identity_.incarnation};
  Sentinel sentinel_{clients_, links_, leader_, settings_, log_};
  OtherRouters other_routers_{links_, clients_, sentinel_.choice(), identity_.incarnation};
  Diagnostics diagnostics_{clients_, links_, dispatcher_, table_, operations_, settings_};
  Culprits culprits_{clients_, links_, leader_, table_};
  SentinelPort sentinel_port_;
  HandOver hand_over_{clients_, sentinel_, leader_};
  Departures departures_{clients_, sentinel_.choice()};
  Operations operations_;  // last: operations use the other parts when they are destroyed
};

}  // namespace chainring::router
