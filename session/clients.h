// The client side of every role. It keeps connections, takes RESP requests, and sends replies in the client's order. It
// answers all commands of Routing::session itself (HELLO, AUTH, CLIENT, CONFIG, COMMAND, PING, ECHO, SELECT, RESET,
// QUIT, TIME, ROLE, WAIT, INFO ...). All other requests go to the role's Backend.
//
// Thread-safety: none; one owner. Settings, Transport, Random, Log and Backend are not owned and outlive it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/metrics/metrics.h"
#include "base/random.h"
#include "base/settings/settings.h"
#include "base/time.h"
#include "base/world/process.h"
#include "base/world/transport.h"
#include "protocol/command/command.h"
#include "protocol/reply.h"
#include "protocol/wire/channel_messages.h"
#include "protocol/wire/messages.h"
#include "session/client/holds.h"
#include "session/client/place.h"
#include "session/client/request_batch.h"
#include "session/client/written_places.h"

namespace chainring::session {

using ClientId = uint64_t;  // CLIENT ID: grows with every connection

// The position of one reply in its client's order.
struct Ticket {
  ClientId client = 0;
  uint64_t position = 0;
};

// A request that the session does not answer itself. Views live until the call returns.
struct ClientRequest {
  Ticket ticket;
  const protocol::CommandSpec* command;  // arity has been checked
  std::span<const std::string_view> args;
  std::string_view bytes;  // the request as RESP, to forward (inline commands are rewritten)
  uint8_t db;
  protocol::RespVersion resp;
  Micros came_at;      // the turn in which it was taken up
  bool alone = false;  // every earlier request of the client has been answered
  // Not owned. The Backend adds the places that the request writes to, for WAIT. nullptr: they are known already.
  WrittenPlaces* written = nullptr;
  // A blocking command. After a null reply its client waits: the Backend calls Clients::try_again() when there may be
  // something, unless it must_poll().
  bool blocks = false;
  // The client caches what it reads. The role calls Clients::invalidate() when that changes, or distrust() when it
  // cannot tell.
  bool tracks = false;
  bool names_client = false;              // the client tracks keys; its own changes are told behind the replies to them
  std::optional<uint64_t> key_hash = {};  // these two as Backend::look_ahead() has set them
  Slot slot = 0;
};

// Where keys are. One transaction watches and runs at one place, or where Backend::joins().
struct CommandPlacement {
  std::optional<Place> place;
  std::string refusal;    // without a place: the error to answer
  bool anywhere = false;  // the command names no keys, and runs as well at any other place
  bool spans = false;     // its keys are at several places; `place` has the first
};

// The error for a command that does not concern keys of one place.
[[nodiscard]] std::string not_in_transaction(const protocol::CommandSpec& command);

// What EXEC runs. Views live until the call returns.
struct ClientTransaction {
  Ticket ticket;
  Place place;
  bool writes;               // one of its commands writes
  std::string_view payload;  // protocol/wire/transaction.h
  uint8_t db;
  protocol::RespVersion resp;
  Micros came_at;  // as of a request
  bool runs_scripts = false;
  bool spans = false;   // its keys are at several places; `place` has the first
  bool alone = false;   // every earlier request of the client has been answered
  bool tracks = false;  // see ClientRequest
  bool names_client = false;
};

// Figures that only the system knows and that change. The owner of the event loop keeps them up to date.
struct ProcessFigures {
  int64_t rss_bytes = 0;
  int64_t startup_bytes = 0;        // of these, when the process began to serve
  int64_t system_memory_bytes = 0;  // of the whole host
  Micros cpu_user = 0;
  Micros cpu_system = 0;
  uint64_t open_files = 0;  // these two as of the last request for /metrics
  uint64_t open_files_max = 0;
};

// A section of INFO under construction.
class InfoWriter {
 public:
  void field(std::string_view name, std::string_view value);
  void field(std::string_view name, int64_t value);
  void bytes(std::string_view name, int64_t value);    // also writes <name>_human: "used_memory_human:1.50M"
  void process_memory(const ProcessFigures& figures);  // used_memory_rss, used_memory_startup and total_system_memory
  // The value that was written for a field, when that is a whole number; nullopt when it was not written.
  [[nodiscard]] std::optional<int64_t> number(std::string_view name) const;
  std::string& out() { return out_; }

 private:
  std::string out_;
};

// What a role supplies.
class Backend {
 public:
  virtual ~Backend() = default;
  // Must lead to exactly one Clients::complete() for the ticket, now or later, unless client_gone() comes first.
  virtual void request(const ClientRequest& request) = 0;
  // These requests come next, unless their client is held. The Backend may load what they need.
  virtual void look_ahead(std::span<ParsedRequest> /*requests*/) {}
  // Where the command would run as part of a transaction, and whether it may be part of one. Called when the command is
  // queued, and for the keys of WATCH.
  [[nodiscard]] virtual CommandPlacement placement(const protocol::CommandSpec& command,
                                                   std::span<const std::string_view> args) const = 0;
  // Whether one transaction may have keys at both places.
  [[nodiscard]] virtual bool joins(Place one, Place other) const { return one == other; }
  // As request(), for the commands queued between MULTI and EXEC. The reply is the array of all their replies, or null
  // when a watched key has changed.
  // A WATCH comes by request(). Its reply is a bulk string, a mark that only its place understands. The mark is sent
  // back with the transaction. When the keys are at several places, it is a list of marks (base/bytes.h).
  virtual void transaction(const ClientTransaction& transaction) = 0;
  // Whether nobody would tell this role that there is something for a blocking command, so that it has to ask again and
  // again.
  [[nodiscard]] virtual bool must_poll(const protocol::CommandSpec& /*command*/,
                                       std::span<const std::string_view> /*args*/) const {
    return true;
  }
  // Whether commands that need memory are refused at this place, as far as is known. Then a transaction with them is
  // refused when they are queued.
  [[nodiscard]] virtual bool is_out_of_memory(Place /*place*/) const { return false; }
  // Whether clients can listen to channels here. Then the role tells the nodes of them (ListenerLinks).
  [[nodiscard]] virtual bool carries_channels() const { return false; }
  // The client's blocking command has ended without a reply of the Backend.
  virtual void stop_waiting(ClientId /*client*/) {}
  // The client is gone; its tickets need no reply any more.
  virtual void client_gone(ClientId client) = 0;
  // INFO: adds the role's fields to a section ("memory", "stats", "replication", "keyspace", "chainring" ...). The
  // session has already written: all of "server", "clients", "cpu", "persistence", "modules", "errorstats" and
  // "cluster"; of "memory" the settings maxmemory and maxmemory_policy; of "stats" connections, commands and network;
  // of "replication" all that Redis tells. So the role adds used_memory, used_memory_peak, keyspace_hits, db0 ... The
  // session adds what follows from these, and the process's own memory unless the role has written process_memory().
  virtual void info(std::string_view section, InfoWriter& out) = 0;
  // CONFIG RESETSTAT: sets the counters that info() adds to "stats" back to 0.
  virtual void reset_stats() {}
  // CONFIG SET has changed settings, here or for all processes.
  virtual void settings_changed() {}
  // Whether a command of protocol::sets_for_all() does so here (routers). Then the Backend gets it as a request.
  [[nodiscard]] virtual bool sets_for_all(protocol::CommandId /*command*/) const { return false; }
  // The text of a script, if it is known here; else nullptr.
  [[nodiscard]] virtual const std::string* script_text(std::string_view /*sha1*/) { return nullptr; }
  // Whether other processes have a part in the reply to this command, which is the session's own. Then the Backend gets
  // it as a request, and runs this process's part by Clients::run() (routers).
  [[nodiscard]] virtual bool gathers(protocol::CommandId /*command*/) const { return false; }
  // Whether the Backend notes requests for SLOWLOG that were answered within a turn.
  [[nodiscard]] virtual bool notes_all_requests() const { return false; }
  // How many bytes the data may take of which info("memory") tells; 0: without limit.
  [[nodiscard]] virtual int64_t memory_limit() const { return 0; }
  // How many members beside the head have all acknowledged writes to these places. An empty list stands for all places
  // of this process. For WAIT and INFO replication.
  [[nodiscard]] virtual int64_t replicas(std::span<const Place> written) const = 0;
};

// Facts of the role and its process. The views and `figures` outlive the Clients.
struct RoleFacts {
  std::string_view mode;       // "standalone" (router), "cluster" (node), "coordinator"
  std::string_view role_name;  // "router", "node", "coordinator"
  std::string run_id;          // 40 hex digits
  // Ids of clients are greater. Each process has others, so that CLIENT UNBLOCK at one router meets no client of
  // another.
  uint64_t client_ids_from = 0;
  // For INFO; empty or 0 where they are not known (in the simulator).
  int64_t pid = 0;
  std::string os;
  std::string_view multiplexing_api = "epoll";
  std::string executable;
  std::string config_file;
  std::string from_environment;  // names of settings: "requirepass,peer-secret"
  // CONFIG REWRITE: writes the settings that have changed into config_file. Empty without such a file.
  std::function<Status(const Settings&)> rewrite_config;
  // CONFIG SET: for what concerns the process beside its role, such as its log. May be empty.
  std::function<void(const Settings&)> settings_changed;
  Micros started_at = 0;  // monotonic
  const ProcessFigures* figures = nullptr;
};

// RoleFacts::client_ids_from. The ids stay below 2^53, so that every client library can hold them.
[[nodiscard]] inline uint64_t draw_client_ids(Random& random) { return (random.below(1 << 20) + 1) << 32; }

// CLIENT PAUSE.
struct Pause {
  Micros until = 0;  // monotonic
  bool all = false;  // false: only writes wait
};

// What a router does with a command of protocol::sets_for_all().
struct SettingForAll {
  std::vector<std::string> told;  // the command for the coordinators' leader; empty: it concerns this process alone
  std::vector<std::string> own;   // the command that this process runs when the leader has agreed; empty: none
};

class Clients {
 public:
  Clients(Settings& settings, Transport& transport, Random& random, Log& log, Backend& backend, RoleFacts facts);
  ~Clients();

  // Call it at the beginning of each turn, before anything else. Durations are counted from turn to turn.
  void begin_turn(Now now);

  // The port that was bound, for INFO and CLIENT LIST, when it differs from the setting.
  void set_port(uint16_t port);

  void accepted(ConnId conn, Now now);

  // Whether the connection is a client's.
  [[nodiscard]] bool owns(ConnId conn) const;

  // Handles `input`, `drained` and `closed` of a client's connection. A connection whose first request is PEER is a
  // peer's. When the peer's part of the handshake is complete, or malformed, the outcome is became_peer. Then
  // peer_args() has the words for answer_peer() (valid until the next call), the bytes of the requests have been
  // consumed, and the role must answer and keep the connection.
  enum class Outcome { handled, became_peer };
  Outcome on_event(const NetEvent& event, Now now);
  [[nodiscard]] std::span<const std::string> peer_args() const;

  // The reply to a ticket, as RESP in the client's version. It is sent when all earlier replies of the client have
  // been. Tickets of clients that are gone are ignored. May be called from within Backend::request(). It never calls
  // the Backend, so it is safe in the midst of any work. REQUIRES: called once for each ticket.
  void complete(Ticket ticket, std::string_view reply);
  // The same without a copy: the client's output, or nullptr when the reply could not leave now; then the reply, which
  // was appended there from `begin` on. REQUIRES: nothing else is called between the two.
  [[nodiscard]] std::string* reply_output(Ticket ticket);
  void complete_in_output(Ticket ticket, std::string& out, size_t begin);
  // Sends the client something that answers none of its requests, as RESP in its version. It comes behind all replies
  // that were completed before. Clients that are gone are ignored. It never calls the Backend.
  void push(ClientId client, std::string_view bytes);
  // Whether the client is still connected.
  [[nodiscard]] bool has(ClientId client) const;
  // Whether all earlier tickets of the client have been answered, or the client is gone.
  [[nodiscard]] bool is_next(Ticket ticket) const;

  // There may be something for the client's blocking command. Returns false when it does not wait. It never calls the
  // Backend.
  bool try_again(ClientId client);

  // What the clients listen to (protocol/wire/channel_messages.h): the changes since the last call, nullopt for none;
  // and all of it.
  [[nodiscard]] std::optional<protocol::Listeners> take_listener_changes();
  [[nodiscard]] protocol::Listeners listeners() const;
  // All nodes know of the changes up to that version. Confirms the subscriptions.
  void listeners_known(uint64_t version);
  // For SLOWLOG: a request of the client has taken so long. `server`: who has answered it.
  void note_slow(Ticket ticket, std::span<const std::string_view> args, Micros duration, std::string_view server);
  // For LATENCY: the event `event` + `of` has taken so long. It is noted from latency-monitor-threshold on.
  void note_event(std::string_view event, std::string_view of, Micros duration);
  // Gives the message to the clients that listen.
  int64_t deliver(const protocol::Published& published);
  // What the scripts of this request have done. What they have read comes before complete().
  void script_ran(Ticket ticket, const protocol::ScriptRan& ran);
  // These keys have changed: clients that cache them are told to forget them.
  void invalidate(const protocol::Invalidated& invalidated);
  // What clients of other processes are to be told instead of those here that cache the keys, since the last call.
  [[nodiscard]] std::vector<protocol::Redirected> take_redirected();
  // Tells a client of this process. Returns false when it is not here.
  bool tell_redirected(const protocol::Redirected& redirected);
  // Nobody has the client that was to be told.
  void redirect_is_broken(const protocol::Redirected& redirected);
  // Nobody tells of changes of what this request reads. Call it before complete().
  void distrust(Ticket ticket);
  // Clients are told to forget the cached keys for which `gone` is true, since nobody tells of their changes any more.
  void forget_keys(const std::function<bool(std::string_view key)>& gone);
  [[nodiscard]] size_t tracked_keys() const;

  // Call it at the end of each turn, but before the role's own end of the turn. It applies limits and resumes clients
  // that were held back, and their requests go to the Backend from here.
  void flush(Now now);
  // monotonic; for idle timeouts and CLIENT PAUSE; a time in the past means at once
  [[nodiscard]] Micros next_tick() const;

  // Backpressure from the Backend [memory-backpressure, read-fallback]: while a client is held, none of its bytes are
  // parsed or read. Each hold() needs a release() of its own. Clients that are gone are ignored. They never call the
  // Backend.
  void hold(ClientId client, HoldReason reason);
  void release(ClientId client, HoldReason reason);
  [[nodiscard]] bool is_held(ClientId client, HoldReason reason) const;

  void close_all();  // flushes and closes, whatever is under way
  // For an orderly stop: answers what has come, takes nothing more, and closes each client behind its last reply. Who
  // waits in a blocking command is answered as if its time were up. Clients that are left at that time are closed. It
  // is done when count() is 0. REQUIRES: accepted() is not called any more.
  void end_by(Micros latest);
  [[nodiscard]] size_t count() const;
  // An error while clients are refused because there are too many.
  [[nodiscard]] Status health(Now now) const;
  [[nodiscard]] const ProcessFigures* figures() const;  // of RoleFacts

  // The metrics that every role has.
  void metrics(Now now, MetricsWriter& out) const;

  // Runs one of the session's own commands, and returns its reply. `caller`: the client that has sent it, or 0 for one
  // of another process. INFO and MEMORY take the Backend's figures from Backend::info().
  [[nodiscard]] std::string run(ClientId caller, std::span<const std::string_view> args, protocol::RespVersion resp);

  // REQUIRES: `args` is a command of protocol::sets_for_all(). One that is wrong is left to run().
  [[nodiscard]] SettingForAll set_for_all(std::span<const std::string_view> args);
  // The leader's word of what all processes share [shared-settings].
  void follow(const protocol::Shared& said);
  // Whether CLIENT PAUSE WRITE holds the command back.
  [[nodiscard]] bool pause_holds(const protocol::CommandSpec& command, std::span<const std::string_view> args) const;

  // MONITOR for clients of other processes: the session keeps the lines that they would see, kMonitoredBytesMax at most
  // between two calls of take_monitored().
  static constexpr size_t kMonitoredBytesMax = size_t{1} << 20;
  void keep_monitored(bool keep);
  [[nodiscard]] std::string take_monitored();
  // Shows such lines of another process to this one's clients that MONITOR.
  void show_monitored(std::string_view lines);
  [[nodiscard]] bool any_monitors() const;
  // Whether clients of this or another process see what is asked here.
  [[nodiscard]] bool shows_commands() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace chainring::session
