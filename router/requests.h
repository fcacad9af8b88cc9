// The router's session::Backend: it receives the requests and transactions of clients, and returns their replies.
//
// Each request is routed first (route/route.h). A simple request for one place goes straight to the Dispatcher, which
// sends and retries it. A request that takes several steps, such as MGET across slots, becomes an Operation. A request
// is routed again if it turns out that its keys belong to another slot or span several slots. A request that has to
// wait for earlier ones of its client does so in the client's line (order/client_lines.h).
//
// The steps between an EXEC and its dispatch share one protocol::LazyTransaction, so they parse it at most once. A
// request that is stored keeps only its bytes.
//
// Thread-safety: none. The constructor's arguments are not owned and must outlive this object. The constructor reads
// only the settings, so the other arguments need not be constructed yet.
#pragma once

#include "router/backpressure.h"
#include "router/diagnostics.h"
#include "router/export/expiry_holds.h"
#include "router/exports.h"
#include "router/flow/request_flow.h"
#include "router/local_reads.h"
#include "router/order/client_lines.h"
#include "router/peer/other_routers.h"
#include "router/script/eval_texts.h"
#include "router/script/publishing_scripts.h"
#include "router/script/spanning_scripts.h"
#include "router/sentinel/sentinel.h"
#include "router/transaction/contended_keys.h"
#include "router/waiting/blocking.h"
#include "router/waiting/channels.h"
#include "router/waiting/lock_replies.h"
#include "session/sender/lock_waits.h"

namespace chainring::router {

class Requests final : public session::Backend, public Dispatcher::Receiver, private ClientLines::Owner {
 public:
  Requests(session::Clients& clients, Links& links, Dispatcher& dispatcher, const ring::Table& table,
           const Settings& settings, const Now& now, Operations& operations, Backpressure& backpressure,
           EvalTexts& eval_texts, WaitingKeys& waiting_keys, session::LockWaits& lock_waits, Channels& channels,
           OtherRouters& other_routers, Diagnostics& diagnostics, Sentinel& sentinel);

  void settings_changed() override;
  // Sends the requests that have waited. Call it in every turn while has_operations().
  void start_operations();
  [[nodiscard]] bool has_operations() const { return operations_.need_ticks() || !lines_.empty() || outages_.any(); }
  [[nodiscard]] ClientLines& lines() { return lines_; }
  [[nodiscard]] const Outages& outages() const { return outages_; }
  [[nodiscard]] LocalReads& local_reads() { return local_reads_; }
  [[nodiscard]] RequestFlow& flow() { return flow_; }
  [[nodiscard]] PublishingScripts& publishing_scripts() { return publishing_scripts_; }
  [[nodiscard]] Exports& exports() { return exports_; }
  [[nodiscard]] Placing placing() const { return {lock_prefixes_, table_.placement()}; }
  void set_lock_prefixes(const std::vector<std::string>& prefixes) { lock_prefixes_ = LockPrefixes(prefixes); }
  // The placement rules have changed. Holds the clients whose requests have to be routed again.
  void find_misplaced();
  // Its node says that it is under way. What its client has sent behind it waits as long.
  void extend_deadline(Outstanding& request);

 private:
  // ---- session::Backend
  void request(const session::ClientRequest& request) override;
  void look_ahead(std::span<session::ParsedRequest> requests) override;
  [[nodiscard]] session::CommandPlacement placement(const protocol::CommandSpec& command,
                                                    std::span<const std::string_view> args) const override;
  [[nodiscard]] bool joins(session::Place one, session::Place other) const override {
    return one == other || (one <= kLockPlace && other <= kLockPlace);
  }
  [[nodiscard]] bool may_follow(const session::Client& client, const session::ParsedRequest& request) override;
  [[nodiscard]] bool waits_for_order(const session::Client& client, const session::ParsedRequest& request) override;
  [[nodiscard]] bool admits_heavy(const session::Client& client, const session::ParsedRequest& request) override;
  [[nodiscard]] bool reads_after_commit(session::ClientId client, Slot slot) override {
    return local_reads_.has_node() && local_reads_.is_worth_waiting(client, slot);
  }
  void transaction(const session::ClientTransaction& transaction) override;
  void write_refused(session::Ticket ticket, std::string_view error) override {
    outages_.note_refused_write(ticket, error);
  }
  void client_gone(session::ClientId client) override {
    stop_waiting(client);
    exports_.forget(client);
    expiry_holds_.forget(client);
  }
  [[nodiscard]] bool must_poll(const protocol::CommandSpec& command,
                               std::span<const std::string_view> args) const override;
  void stop_waiting(session::ClientId client) override {
    waiting_keys_.remove(client);
    lock_waits_.stop(client);
  }
  [[nodiscard]] const std::string* script_text(std::string_view sha1) override { return eval_texts_.text_of(sha1); }
  [[nodiscard]] bool is_out_of_memory(session::Place place) const override;
  void info(std::string_view section, session::InfoWriter& out) override {
    if (section == "replication") return exports_.replication_info(out);
    section == "saves" ? exports_.info(out) : diagnostics_.info(section, out);
  }
  [[nodiscard]] int64_t memory_limit() const override { return diagnostics_.memory_limit(); }
  [[nodiscard]] int64_t replicas(std::span<const session::Place> written) const override;
  [[nodiscard]] std::optional<size_t> complete_logs(std::span<const session::Place> written) const override;

  // ---- Dispatcher::Receiver
  void answered(const Recipient& to, Ending ending, std::string_view reply) override;
  void returned(const Dispatcher::Submission& request, Dispatcher::Return why) override;
  [[nodiscard]] bool is_misplaced(const Outstanding& request) override {
    return is_misplaced(request.place, request.flags, request.bytes);
  }
  [[nodiscard]] bool any_has_returned() const override { return lines_.any_has_returned(); }
  [[nodiscard]] bool must_return(const Recipient& to) override {
    return any_has_returned() && !runs_alone(to) && lines_.must_return(to.ticket);
  }
  [[nodiscard]] std::string_view has_waited(Outstanding& request) override;
  void timed_out(Place place) override { outages_.note_timeout(place); }
  void took_long(const Outstanding& request) override { diagnostics_.note_slow(request); }
  [[nodiscard]] bool is_next(const Recipient& to) const override { return clients_.is_next(to.ticket); }
  [[nodiscard]] std::string address_of(const Recipient& to) const override {
    return clients_.address_of(to.ticket.client);
  }

  // ---- ClientLines::Owner
  bool send_ordinary(const Dispatcher::Submission& request, bool must_split) override;
  void send_again(Dispatcher::Submission request) override;
  void fail(const Recipient& to) override;
  [[nodiscard]] std::vector<Place> places_of(const Dispatcher::Submission& request) override;
  [[nodiscard]] bool takes_visitors(Place home) const override;

  [[nodiscard]] bool is_answered_locally(const auto& request) {
    return local_reads_.has_node() && !lines_.has_transactions(request.ticket.client) &&
           !outages_.is_failing(request.ticket.client) && local_reads_.try_read(request);
  }
  [[nodiscard]] Micros deadline() const { return now_.mono + timeout_; }
  void forward(const session::ClientRequest& request, Place place, std::string_view bytes, Micros deadline,
               bool is_publishing_script = false);
  void start(const session::ClientRequest& request, Micros deadline);
  [[nodiscard]] std::string_view split_commands() const;
  [[nodiscard]] bool try_pipeline(const session::ClientTransaction& transaction, Micros deadline);
  // These four REQUIRE that the request is in plan_.
  void make_atomic(const session::ClientRequest& request);
  void start_at_one_place(const session::ClientRequest& request, Micros deadline);
  [[nodiscard]] bool joins_snapshots(const session::ClientRequest& request);
  void start_spanning(const session::ClientRequest& request, Micros deadline);
  [[nodiscard]] Place home_for(Place place) const;
  [[nodiscard]] bool writes_data(const protocol::CommandSpec& command) const;  // REQUIRES: the request is in plan_
  [[nodiscard]] std::vector<Place> places_of_transaction(Place first, const protocol::LazyTransaction& lazy);
  // REQUIRES: `lazy` has the commands of the request. It may lack the texts that EvalTexts has added.
  void submit_spanning(const Dispatcher::Submission& request, const protocol::LazyTransaction& lazy,
                       const protocol::CommandSpec* command);
  void submit_in_round(Dispatcher::Submission request, const protocol::LazyTransaction& lazy,
                       const protocol::CommandSpec* command);
  [[nodiscard]] uint16_t lone_spanning_flags(const Dispatcher::Submission& request) const;
  void submit_guarded(std::string_view guard, Dispatcher::Submission request, const protocol::LazyTransaction& lazy);
  template <class Kind = LoneRequest>
  void submit_alone(const Dispatcher::Submission& request);
  // REQUIRES: the request is in plan_.
  template <class Kind, class... Args>
  void begin_alone(Args&&... args) {
    auto operation = operations_.make<Kind>(std::forward<Args>(args)...);
    if (!operation->alone()) operation->places = plan_.places();
    lines_.run_alone(std::move(operation));
  }
  void pass_on(const Recipient& to, Ending ending, std::string_view reply);
  [[nodiscard]] Place served_slot() const;
  [[nodiscard]] bool fails_now(session::Ticket ticket, std::span<const Place> places, Micros& deadline);
  const protocol::CommandSpec& parse_again(std::string_view bytes);
  const protocol::CommandSpec& route_again(std::string_view bytes);
  [[nodiscard]] session::ClientRequest request_again(const Dispatcher::Submission& request,
                                                     const protocol::CommandSpec& command) const;

  // ---- requests that return without having run
  [[nodiscard]] bool is_misplaced(Place place, uint16_t flags, std::string_view bytes);
  [[nodiscard]] std::optional<Place> new_home_of(const protocol::CommandSpec& command,
                                                 std::span<const std::string_view> args) const;
  [[nodiscard]] std::optional<Place> new_home_of(const protocol::LazyTransaction& lazy) const;
  [[nodiscard]] bool is_transaction_misplaced(Place place, uint16_t flags, const protocol::LazyTransaction& lazy) const;
  [[nodiscard]] bool runs_alone(const Recipient& to) const;
  void reroute(const Dispatcher::Submission& request);
  void follow_declined(const Dispatcher::Submission& request);
  void span(const Dispatcher::Submission& request);
  void span_as(const Dispatcher::Submission& request, const protocol::LazyTransaction& lazy);

  session::Clients& clients_;
  Links& links_;
  Dispatcher& dispatcher_;
  const ring::Table& table_;
  const Settings& settings_;
  const Now& now_;
  Operations& operations_;
  Backpressure& backpressure_;
  RequestFlow flow_{clients_, links_};
  EvalTexts& eval_texts_;
  WaitingKeys& waiting_keys_;
  session::LockWaits& lock_waits_;
  Channels& channels_;
  OtherRouters& other_routers_;
  Diagnostics& diagnostics_;
  Sentinel& sentinel_;
  Exports exports_{clients_, operations_};
  ExpiryHolds expiry_holds_{operations_};
  LockReplies lock_replies_{dispatcher_, table_};
  Micros timeout_ = 0;  // request-timeout-ms
  LockPrefixes lock_prefixes_;
  LocalReads local_reads_{clients_, links_, dispatcher_, table_, placing()};
  Plan plan_;
  protocol::RequestParser parser_;  // for requests that are routed again
  SpanningScripts spanning_scripts_;
  PublishingScripts publishing_scripts_{dispatcher_, eval_texts_};
  ContendedKeys contended_keys_;
  Outages outages_{clients_, links_, table_, now_, timeout_};
  ClientLines lines_{*this, clients_, dispatcher_, operations_, backpressure_, outages_, now_};
};

}  // namespace chainring::router
