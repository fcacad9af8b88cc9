// What the client side asks of a role, and the requests that it hands over.
//
// Thread-safety: none; all calls come from the thread of the Clients.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "base/log.h"
#include "base/settings/settings.h"
#include "base/world/transport.h"
#include "protocol/reply.h"
#include "protocol/wire/transaction.h"
#include "session/client/known_users.h"
#include "session/client/place.h"
#include "session/client/request_batch.h"
#include "session/client/role_facts.h"

namespace chainring::session {

struct Client;
class Connections;
class Quarantine;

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
  // A blocking command. After a null reply its client waits: the Backend calls BlockedClients::try_again() when there
  // may be something, unless it must_poll(). LOCK ACQUIRE with WAIT is sent once, and answered when its wait is over.
  bool blocks = false;
  // The client caches what it reads. The role calls Tracking::invalidate() when that changes, or distrust() when it
  // cannot tell.
  bool tracks = false;
  bool names_client = false;              // the client tracks keys; its own changes are told behind the replies to them
  std::optional<uint64_t> key_hash = {};  // these three as Backend::look_ahead() has set them
  Slot slot = 0;
  bool is_placed = false;
  std::string_view guard = {};  // the name of its connection, if that is guarded [guarded-connection]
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
  std::string_view guard = {};
  bool publishes = false;  // it has a PUBLISH or an SPUBLISH
  // The session always sets this to the parsed form of `payload` and `db`. It is not owned, and lives like the views.
  const protocol::LazyTransaction* lazy = nullptr;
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
  // These requests come next, unless their client is held. The Backend may load what they need. It calls
  // Clients::blame() before it works on one of them.
  virtual void look_ahead(std::span<ParsedRequest> /*requests*/) {}
  // Where the command would run as part of a transaction, and whether it may be part of one. Called when the command is
  // queued, and for the keys of WATCH.
  [[nodiscard]] virtual CommandPlacement placement(const protocol::CommandSpec& command,
                                                   std::span<const std::string_view> args) const = 0;
  // Whether the request may be taken up while earlier ones are queued; see Clients::set_queued().
  [[nodiscard]] virtual bool may_follow(const Client& /*client*/, const ParsedRequest& /*request*/) { return false; }
  // Whether the request has to wait until the earlier ones of its client are answered [joint-order]. The session asks
  // this after a snapshot, and about reads of several keys, while earlier requests are unanswered.
  [[nodiscard]] virtual bool waits_for_order(const Client& /*client*/, const ParsedRequest& /*request*/) {
    return false;
  }
  // Whether a read of this slot needs no message if it waits for the client's writes in flight [read-after-commit].
  [[nodiscard]] virtual bool reads_after_commit(ClientId /*client*/, Slot /*slot*/) { return false; }
  // Whether the links have room for this request of a heavy client. Otherwise the Backend holds the client.
  [[nodiscard]] virtual bool admits_heavy(const Client& /*client*/, const ParsedRequest& /*request*/) { return true; }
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
  // The client's blocking command has ended without a reply of the Backend. LOCK ACQUIRE still needs its reply.
  virtual void stop_waiting(ClientId /*client*/) {}
  // A write or an EXEC is about to be answered with this error reply, which is not a script's own. It has not run.
  virtual void write_refused(Ticket /*ticket*/, std::string_view /*error*/) {}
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
  // The text of a script, if it is known here; else nullptr.
  [[nodiscard]] virtual const std::string* script_text(std::string_view /*sha1*/) { return nullptr; }
  // How many bytes the data may take of which info("memory") tells; 0: without limit.
  [[nodiscard]] virtual int64_t memory_limit() const { return 0; }
  // How many members beside the head have all acknowledged writes to these places. An empty list stands for all places
  // of this process. For WAIT and INFO replication.
  [[nodiscard]] virtual int64_t replicas(std::span<const Place> written) const = 0;
  // How many logs have synced all these writes, for WAITAOF. Returns nullopt unless writes wait for syncs.
  [[nodiscard]] virtual std::optional<size_t> complete_logs(std::span<const Place> /*written*/) const {
    return std::nullopt;
  }
};

// What the parts of Clients use of their process. None of it is owned, and all of it outlives them.
struct Environment {
  Settings& settings;
  Transport& transport;
  Log& log;
  Backend& backend;
  const Now& now;  // of the present turn
  RoleTraits role;
  const KnownUsers& users;
  const Quarantine& quarantine;

  // Whether this is a Sentinel port that answers everybody, whatever the users are.
  [[nodiscard]] bool is_open_to_all() const { return role.is_sentinel && !settings.flag(Setting::sentinel_auth); }
  // Whether the user `default` needs a password, or cannot log in at all.
  [[nodiscard]] bool default_is_closed() const {
    const protocol::UserRef& user = users.default_user();
    return user == nullptr ? !settings.text(Setting::requirepass).empty() : user->needs_password() || !user->is_on();
  }
  [[nodiscard]] bool password_needed() const { return default_is_closed() && !is_open_to_all(); }
};

}  // namespace chainring::session
