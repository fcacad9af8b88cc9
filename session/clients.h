// The client side of every role. It keeps connections, takes RESP requests, and sends replies in the client's order. It
// answers all commands of Routing::session itself (HELLO, AUTH, CLIENT, CONFIG, COMMAND, PING, ECHO, SELECT, RESET,
// QUIT, TIME, ROLE, WAIT, INFO ...). All other requests go to the role's Backend.
//
// Thread-safety: none; one owner. Settings, Transport, Random, Log, Backend and Quarantine are not owned and outlive
// it. Re-entrancy: the Backend may call complete(), hold() and release() from within request().
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/random.h"
#include "base/world/process.h"
#include "protocol/split_reply.h"
#include "protocol/wire/channel_messages.h"
#include "protocol/wire/messages.h"
#include "session/client/backend.h"
#include "session/client/holds.h"
#include "session/client/running_request.h"
#include "session/client/turn_line.h"

namespace chainring::session {

class Availability;
class BlockedClients;
class Handshakes;
class Judge;
class LatencyEvents;
class Limits;
class Logins;
class Monitors;
class Pauses;
class PortStatistics;
class RefusalLog;
class Revocations;
class ReadAhead;
class ReplyRoom;
class Room;
class SettingOverrides;
class Sleepers;
class SlowLog;
class Subscriptions;
class Tracking;
class Transactions;

// RoleFacts::client_ids_from. The ids stay below 2^53, so that every client library can hold them.
[[nodiscard]] inline uint64_t draw_client_ids(Random& random) { return (random.below(1 << 20) + 1) << 32; }

class Clients {
 public:
  Clients(Settings& settings, Transport& transport, Random& random, Log& log, Backend& backend,
          const Quarantine& quarantine, RoleFacts facts);
  ~Clients();

  // Call it at the beginning of each turn, before anything else. Durations are counted from turn to turn.
  void begin_turn(Now now);

  // The port that was bound, for INFO and CLIENT LIST, when it differs from the setting.
  void set_port(uint16_t port) { port_ = port; }
  [[nodiscard]] uint16_t port() const { return port_; }

  void accepted(ConnId conn, Now now);

  // Whether the connection is a client's.
  [[nodiscard]] bool owns(ConnId conn) const;

  // Handles the events of a client's connection. A connection whose first request is PEER is a
  // peer's. When the peer's part of the handshake is complete, or malformed, the outcome is became_peer. Then
  // peer_args() has the words for answer_peer() (valid until the next call), the bytes of the requests have been
  // consumed, and the role must answer and keep the connection.
  enum class Outcome { handled, became_peer };
  Outcome on_event(const NetEvent& event, Now now);
  [[nodiscard]] std::span<const std::string> peer_args() const;

  // A crash is now blamed on this request [router-crash-once]. REQUIRES: Backend::look_ahead() has got it, and runs.
  void blame(const ParsedRequest& request) { running_.request = &request; }

  // The reply to a ticket, as RESP in the client's version. It is sent when all earlier replies of the client have
  // been. Tickets of clients that are gone are ignored. May be called from within Backend::request(). It never calls
  // the Backend, so it is safe in the midst of any work. REQUIRES: called once for each ticket.
  void complete(Ticket ticket, std::string_view reply);
  // The same without a copy: the client's output, or nullptr when the reply could not leave now; then the reply, which
  // was appended there from `begin` on. REQUIRES: nothing else is called between the two.
  [[nodiscard]] std::string* reply_output(Ticket ticket);
  void complete_in_output(Ticket ticket, std::string& out, size_t begin);
  // As complete(). The long strings are copied only if the reply cannot leave now [sent-from-storage].
  void complete_split(Ticket ticket, const protocol::SplitReply& reply);
  // Sends the client something that answers none of its requests, as RESP in its version. It comes behind all replies
  // that were completed before. Clients that are gone are ignored. It never calls the Backend.
  void push(ClientId client, std::string_view bytes);
  // Whether the client is still served. That may outlast its connection [sent-requests-run].
  [[nodiscard]] bool has(ClientId client) const;
  // "host:port" of the client; empty when it is gone.
  [[nodiscard]] std::string address_of(ClientId client) const;
  [[nodiscard]] std::string_view guard_of(ClientId client) const;  // as ClientRequest::guard; empty when it is gone
  // Whether all earlier tickets of the client have been answered, or the client is gone.
  [[nodiscard]] bool is_next(Ticket ticket) const;

  // What the scripts of this request have done. What they have read comes before complete().
  void script_ran(Ticket ticket, const protocol::ScriptRan& ran);

  // Call it at the end of each turn, but before the role's own end of the turn. It applies limits and resumes clients
  // that were held back, and their requests go to the Backend from here.
  void flush(Now now);
  // monotonic; for idle timeouts and CLIENT PAUSE; a time in the past means at once
  [[nodiscard]] Micros next_tick() const;

  // A role may leave out flush() until next_tick(), unless one of these two returns true. The second says that clients
  // have done more than send plain commands (protocol::kPlain), so that any part of the role may have work.
  [[nodiscard]] bool has_work() const;
  [[nodiscard]] bool take_unusual() { return std::exchange(is_unusual_, false); }
  void note_unusual() { is_unusual_ = true; }

  // Backpressure from the Backend [memory-backpressure, read-fallback]: while a client is held, none of its bytes are
  // parsed or read. Each hold() needs a release() of its own. Clients that are gone are ignored. They never call the
  // Backend.
  void hold(ClientId client, HoldReason reason);
  void release(ClientId client, HoldReason reason);
  [[nodiscard]] bool is_held(ClientId client, HoldReason reason) const;
  // The Backend has a queue of the client's requests that no later one may overtake. Meanwhile a request waits until
  // all earlier ones are answered, unless Backend::may_follow().
  void set_queued(ClientId client, bool queued);

  // The Backend asks all nodes for a command that is TurnLine::is_shared() [clients-yield].
  void spend_on_all_slots(ClientId client);

  void close_all();  // flushes and closes, whatever is under way
  // For an orderly stop: answers what has come, takes nothing more, and closes each client behind its last reply. Who
  // waits in a blocking command is answered as if its time were up. Clients that are left at that time are closed. It
  // is done when count() is 0. REQUIRES: accepted() is not called any more.
  void end_by(Micros latest) { end_by_ = latest; }
  [[nodiscard]] size_t count() const;
  [[nodiscard]] size_t waiting_for_room() const;  // clients [work-needs-room]
  [[nodiscard]] size_t bytes_in_flight() const;   // of requests and replies; it visits all clients

  // The metrics that every role has.
  void metrics(Now now, MetricsWriter& out) const;

  // Runs one of the session's own commands, and returns its reply. `caller`: the client that has sent it, or 0 for one
  // of another process. INFO and MEMORY take the Backend's figures from Backend::info().
  [[nodiscard]] std::string run(ClientId caller, std::span<const std::string_view> args, protocol::RespVersion resp);

  // Applies what all processes share, as the leader tells it [shared-settings].
  void follow(const protocol::Shared& shared);
  // Applies the list of users, if it is newer than the known one [clients-follow]. Returns whether it was. It may call
  // Backend::stop_waiting().
  bool follow(protocol::UserList list);
  void follow(std::shared_ptr<const protocol::Users> users);  // REQUIRES: they are newer
  // Call it after settings were changed: gives all clients the new limits, and tells the role and the process.
  void settings_changed();
  void set_own_settings(RoleFacts::SettingPairs pairs);  // see RoleFacts::take_config_setter
  void reset_statistics();

  [[nodiscard]] const Environment& env() const { return env_; }
  [[nodiscard]] const RoleFacts& facts() const { return facts_; }
  [[nodiscard]] KnownUsers& users() { return users_; }
  [[nodiscard]] const KnownUsers& users() const { return users_; }
  // The parts. They are only declared here, since nearly every file includes this one.
  [[nodiscard]] LatencyEvents& latency_events() const { return *latency_events_; }
  [[nodiscard]] Connections& connections() const { return *connections_; }
  [[nodiscard]] Limits& limits() const { return *limits_; }
  [[nodiscard]] Room& room() const { return *room_; }
  [[nodiscard]] ReplyRoom& reply_room() const { return *reply_room_; }
  [[nodiscard]] Logins& logins() const { return *logins_; }
  [[nodiscard]] RefusalLog& refusal_log() const { return *refusal_log_; }
  [[nodiscard]] Judge& judge() const { return *judge_; }
  [[nodiscard]] Monitors& monitors() const { return *monitors_; }
  [[nodiscard]] SlowLog& slow_log() const { return *slow_log_; }
  [[nodiscard]] Subscriptions& subscriptions() const { return *subscriptions_; }
  [[nodiscard]] Tracking& tracking() const { return *tracking_; }
  [[nodiscard]] BlockedClients& blocked() const { return *blocked_; }
  [[nodiscard]] Availability& availability() const { return *availability_; }
  [[nodiscard]] Pauses& pauses() const { return *pauses_; }
  [[nodiscard]] SettingOverrides& overrides() const { return *overrides_; }
  [[nodiscard]] PortStatistics& statistics() const { return *statistics_; }

 private:
  enum class Verdict { executed, postponed, peer };

  Outcome serve(Client& client);
  [[nodiscard]] std::span<const ParsedRequest> parse(Client& client, std::string_view input);
  Verdict execute(Client& client, const ParsedRequest& request);
  [[nodiscard]] std::optional<Verdict> screen(Client& client, const ParsedRequest& request);
  [[nodiscard]] std::optional<Verdict> screen_heavy(Client& client, const ParsedRequest& request);
  [[nodiscard]] std::optional<Verdict> screen_restricted(Client& client, const ParsedRequest& request);
  [[nodiscard]] std::optional<Verdict> check_rights(Client& client, const ParsedRequest& request);
  [[nodiscard]] std::optional<Verdict> screen_first(Client& client, const ParsedRequest& request);
  [[nodiscard]] bool refuse_quarantined(Client& client, const ParsedRequest& request);
  [[nodiscard]] bool wait_for_turn(Client& client);
  void spend(Client& client, size_t cost);
  void spend_on(Client& client, const protocol::CommandSpec& command);
  Verdict postpone(Client& client, HoldReason reason);
  [[nodiscard]] bool waits_for_commit(const Client& client, std::span<const ParsedRequest> requests, size_t bytes);
  Verdict refuse(Client& client, const ParsedRequest& request, const std::string& error);
  Verdict shake_hands(Client& client, std::span<const std::string_view> args);
  [[nodiscard]] bool is_admitted(Client& client);
  [[nodiscard]] bool follows_earlier_requests(const Client& client, const protocol::CommandSpec& command) const;
  void dispatch(Client& client, const ParsedRequest& request);
  void change_users(Client& client, const ParsedRequest& request);
  void ask_backend(Client& client, const ParsedRequest& request);
  void hand_over(Client& client, const ParsedRequest& request, std::string_view bytes);
  void complete_awaited(Client& client, std::string_view reply);
  void resume(Client& client);
  void resume_all();
  void wind_up();
  void forget(Client& client);

  Now now_;  // of the present turn
  KnownUsers users_;
  const Environment env_;
  const RoleFacts facts_;
  uint16_t port_;
  // Each part uses only those above it.
  const std::unique_ptr<LatencyEvents> latency_events_;
  const std::unique_ptr<Connections> connections_;
  const std::unique_ptr<Limits> limits_;
  const std::unique_ptr<Room> room_;
  const std::unique_ptr<ReplyRoom> reply_room_;
  std::unique_ptr<ReadAhead> read_ahead_;
  const std::unique_ptr<Logins> logins_;
  const std::unique_ptr<Handshakes> handshakes_;
  const std::unique_ptr<RefusalLog> refusal_log_;
  const std::unique_ptr<Judge> judge_;
  const std::unique_ptr<Monitors> monitors_;
  const std::unique_ptr<SlowLog> slow_log_;
  const std::unique_ptr<Subscriptions> subscriptions_;
  const std::unique_ptr<Tracking> tracking_;
  const std::unique_ptr<BlockedClients> blocked_;
  const std::unique_ptr<Availability> availability_;
  const std::unique_ptr<Revocations> revocations_;
  const std::unique_ptr<Pauses> pauses_;
  const std::unique_ptr<SettingOverrides> overrides_;
  const std::unique_ptr<Sleepers> sleepers_;
  const std::unique_ptr<Transactions> transactions_;
  const std::unique_ptr<PortStatistics> statistics_;
  uint64_t turn_ = 0;
  bool is_unusual_ = false;
  TurnLine turn_line_;
  RunningRequest running_;
  Micros end_by_ = kNever;   // of end_by()
  bool winding_up_ = false;  // nothing more is read
  RequestBatch batch_;       // of the client that is being served
  ParsedRequest unbatched_;
  std::string scratch_;  // of the running command: the session's own reply, or the request as RESP if it came inline
};

// What a router does with a command that has protocol::kSetsForAll.
struct SettingForAll {
  std::vector<std::string> told;  // the command for the coordinators' leader; empty: it concerns this process alone
  std::vector<std::string> own;   // the command that this process runs when the leader has agreed; empty: none
};
// REQUIRES: `args` is such a command. One that is wrong is left to Clients::run().
[[nodiscard]] SettingForAll split_setting(Clients& clients, std::span<const std::string_view> args);

}  // namespace chainring::session
