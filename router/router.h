// A router: one thread, one event loop, one sender of requests [run-once]. To its clients it is one big Redis.
//
// It finds the place of each request (route.h), sends the request's bytes on (dispatcher.h), and returns the replies in
// the client's order. A request that takes several requests to the cluster is an Operation. The router follows the
// coordinators' tables by itself. It holds no data: it keeps only requests that are not answered yet.
//
// Owns no socket, file, clock or thread: those are behind Transport, Random and the turn's `now`.
// Thread-safety: none; all calls come from one event loop. Transport, Random and Log are not owned and outlive it.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/outage.h"
#include "base/random.h"
#include "base/settings/settings.h"
#include "base/world/process.h"
#include "base/world/transport.h"
#include "protocol/command/command.h"
#include "ring/table.h"
#include "router/eval_texts.h"
#include "router/holds.h"
#include "router/links.h"
#include "router/merge.h"
#include "router/operation.h"
#include "router/other_routers.h"
#include "router/own_channels.h"
#include "router/route.h"
#include "router/spanning_scripts.h"
#include "router/waiting_keys.h"
#include "session/clients.h"
#include "session/peer/peer.h"
#include "session/sender/dispatcher.h"
#include "session/shared/listener_links.h"

namespace chainring::router {

class Router final : public Process, private session::Backend, private Links::Handler, private Dispatcher::Receiver {
 public:
  // Draws its incarnation. `facts`: mode and role are filled in, and run_id when it is empty.
  // REQUIRES: settings.validate() was ok.
  Router(Settings settings, Transport& transport, Random& random, Log& log, session::RoleFacts facts = {});
  ~Router() override;

  [[nodiscard]] Status start(Now now) override;
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override;
  void request_stop(Now now) override;
  [[nodiscard]] bool finished() const override { return stopping_ && clients_.count() == 0; }
  [[nodiscard]] Status outcome() const override { return outcome_; }
  void metrics(Now now, MetricsWriter& out) const override;
  [[nodiscard]] Status health(Now now) const override;

  // For checkers and the command line.
  [[nodiscard]] Incarnation incarnation() const { return identity_.incarnation; }
  [[nodiscard]] uint16_t port() const { return port_; }
  [[nodiscard]] const ring::Table& table() const { return table_; }
  [[nodiscard]] size_t outstanding() const { return dispatcher_.outstanding(); }

 private:
  // All operations of one kind. Each knows its index here.
  class Operations {
   public:
    Operation& add(std::unique_ptr<Operation> operation);
    void remove(Operation& operation);
    [[nodiscard]] size_t size() const { return items_.size(); }
    // Calls visit(operation) for each; visit may remove that operation.
    template <class Visit>
    void for_each(Visit&& visit) {
      for (size_t i = items_.size(); i-- > 0;) visit(*items_[i]);
    }
    [[nodiscard]] Micros next_tick() const;

   private:
    std::vector<std::unique_ptr<Operation>> items_;
  };

  // ---- session::Backend
  void request(const session::ClientRequest& request) override;
  [[nodiscard]] session::CommandPlacement placement(const protocol::CommandSpec& command,
                                                    std::span<const std::string_view> args) const override;
  [[nodiscard]] bool joins(session::Place one, session::Place other) const override {
    return one == other || (one <= kLockPlace && other <= kLockPlace);
  }
  void transaction(const session::ClientTransaction& transaction) override;
  void client_gone(session::ClientId client) override { waiting_keys_.remove(client); }
  [[nodiscard]] bool must_poll(const protocol::CommandSpec& command,
                               std::span<const std::string_view> args) const override;
  void stop_waiting(session::ClientId client) override { waiting_keys_.remove(client); }
  [[nodiscard]] bool carries_channels() const override { return true; }
  [[nodiscard]] bool sets_for_all(protocol::CommandId command) const override {
    return protocol::sets_for_all(command);
  }
  [[nodiscard]] const std::string* script_text(std::string_view sha1) override { return eval_texts_.text_of(sha1); }
  [[nodiscard]] bool is_out_of_memory(session::Place place) const override;
  void info(std::string_view section, session::InfoWriter& out) override;
  [[nodiscard]] bool gathers(protocol::CommandId command) const override;
  [[nodiscard]] bool notes_all_requests() const override { return true; }
  [[nodiscard]] int64_t memory_limit() const override;
  [[nodiscard]] int64_t replicas(std::span<const session::Place> written) const override;

  // ---- Links::Handler
  void on_frame(Lane& lane, const protocol::Frame& frame) override;
  void on_open(Lane& lane) override;
  void on_broken(Lane& lane, const std::vector<InFlight*>& items) override;
  void on_silent(Lane& lane) override;

  // ---- Dispatcher::Receiver
  void answered(const Recipient& to, Ending ending, std::string_view reply) override;
  void reroute(const Dispatcher::Submission& request) override;
  void span(const Dispatcher::Submission& request) override;
  [[nodiscard]] bool has_scripts_again() const override { return !scripts_again_.empty(); }
  [[nodiscard]] bool is_behind_script(const Recipient& to) const override;
  void postpone(const Dispatcher::Submission& request) override;
  void took_long(const Outstanding& request, Micros duration) override;
  [[nodiscard]] bool is_next(const Recipient& to) const override { return clients_.is_next(to.ticket); }

  void explain(const session::ClientRequest& request);
  void on_event(const NetEvent& event);
  void start_request(const session::ClientRequest& request, Micros deadline);
  void note_places(session::WrittenPlaces& written) const;
  [[nodiscard]] Place served_slot() const;
  [[nodiscard]] const std::string* missing_text(protocol::CommandId id, std::span<const std::string_view> args,
                                                Place place);
  [[nodiscard]] std::string_view with_text(const session::ClientRequest& request);
  [[nodiscard]] std::string_view with_texts(std::string_view payload, uint8_t db, std::optional<Place> place);
  [[nodiscard]] const std::string* text_anywhere(protocol::CommandId id, std::span<const std::string_view> args);
  [[nodiscard]] Place home_for(Place place) const;
  [[nodiscard]] bool is_spanning_script(const session::ClientRequest& request) const;  // REQUIRES: it is in plan_
  [[nodiscard]] std::unique_ptr<Operation> spanning(const session::ClientRequest& request, Micros deadline);
  [[nodiscard]] bool is_first_run(const session::ClientRequest& request) const;  // REQUIRES: it is in plan_
  [[nodiscard]] std::unique_ptr<Operation> first_run(const session::ClientRequest& request, Micros deadline);
  void forward(const session::ClientRequest& request, Micros deadline);
  const protocol::CommandSpec& route_again(std::string_view bytes);
  [[nodiscard]] bool is_misplaced(const Outstanding& request);
  // `held`: its client is held for it already.
  void begin(std::unique_ptr<Operation> operation, bool held = false);
  void begin_alone(std::unique_ptr<Operation> operation, bool alone);
  void start_waiting();
  void retire_if_finished(Operation& operation);
  [[nodiscard]] size_t before_submitting();
  void hold_back(session::ClientId client, size_t parked_before);
  void release_holds();
  void on_reply(Lane& lane, std::string_view payload);
  void note_answer(Lane& lane, const Outstanding& request);
  void tell_times(protocol::Subscribe& message);
  void wait_on(InFlight& item);
  void on_write_reply(std::string_view payload);
  void on_slots_reply(Lane& lane, std::string_view payload);
  void on_memory_state(MemberId member, std::string_view payload);
  void on_try_again(Lane& lane, std::string_view payload);
  void retry_waiting();
  void on_channel_frame(Lane& lane, const protocol::Frame& frame);
  [[nodiscard]] bool carry_here(const session::ClientRequest& request);
  void tell_listeners();
  void on_other_router(Lane& lane, std::string_view payload);
  void on_shared(const protocol::Shared& said);
  [[nodiscard]] bool can_track() const;
  void on_script_ran(Lane& lane, std::string_view payload);
  void forget_keys_of_lost_heads();
  [[nodiscard]] bool can_wait(const protocol::CommandSpec& command) const;
  void on_item_lost(InFlight& item, const Lane& lane);
  void adopt_table(std::string_view payload);
  void on_name_taken(std::string_view payload);
  void check_leader();
  void log_outage();
  void subscribe();
  [[nodiscard]] Micros deadline() const;
  [[nodiscard]] Micros heartbeat() const;
  void retry_operations();
  [[nodiscard]] std::unique_ptr<Operation> node_info(const session::ClientRequest& request, Micros deadline);

  Settings settings_;
  Transport& transport_;
  Random& random_;
  Log& log_;
  session::PeerIdentity identity_;
  uint16_t port_ = 0;
  Now now_;                            // the time of the present turn
  bool replica_reads_allowed_ = true;  // whether the setting read-from is "any", as of this turn

  ring::Table table_;
  std::vector<std::string> lock_prefixes_;
  Plan plan_;
  protocol::RequestParser parser_;  // for requests that are routed again
  EvalTexts eval_texts_;
  SpanningScripts spanning_scripts_;
  std::pair<session::ClientId, uint64_t> last_slow_;  // client and position of the operation that was logged last
  uint64_t script_flushes_ = 0;                       // SCRIPT FLUSH in the cluster, as the leader counts them
  std::string told_;                                  // scratch
  session::Clients clients_;
  Links links_;
  Dispatcher dispatcher_;
  Holds holds_;
  std::unordered_map<MemberId, protocol::MemoryState> memory_states_;  // of nodes that are short of memory
  WaitingKeys waiting_keys_;
  struct SlotHead {
    ConnId link = kNoConn;
    Epoch epoch = 0;
  };
  std::vector<SlotHead> heads_ = std::vector<SlotHead>(kSlotCount);  // as of the last change
  session::ListenerLinks listener_links_;
  OwnChannels own_channels_;
  OtherRouters other_routers_;
  uint64_t shared_revision_ = 0;  // of what all processes share [shared-settings]
  Services services_;
  Operations splits_;  // their legs have deadlines, so they need no timer themselves
  Operations wide_;
  size_t cluster_wide_ = 0;                          // of wide_, those that reach the whole cluster
  std::vector<std::unique_ptr<Operation>> waiting_;  // cluster-wide commands that have not begun, in order of arrival
  // By client: the position of the first script that has to begin again. Until its client is not held any more.
  std::unordered_map<session::ClientId, uint64_t> scripts_again_;
  NodeFigures figures_;  // in use only while INFO is written

  Micros subscribe_at_ = 0;
  Micros tell_times_at_ = 0;
  Micros times_period_ends_ = 0;
  Micros leader_heard_ = 0;  // when the leader was last heard, or when the wait for it began
  Outage leader_outage_{kMicrosPerSecond, 5 * kMicrosPerSecond};
  bool stopping_ = false;
  Status outcome_;
};

}  // namespace chainring::router
