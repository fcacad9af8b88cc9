// One client's connection.
// Thread-safety: none; owned by the Connections.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "protocol/command/lock_call.h"
#include "protocol/resp.h"
#include "session/client/arrivals.h"
#include "session/client/backend.h"
#include "session/client/holds.h"
#include "session/client/reading_pace.h"
#include "session/client/reply_queue.h"
#include "session/client/transaction.h"
#include "session/client/turn_share.h"
#include "session/client/window.h"

namespace chainring::session {

// A reply of the Backend that the session itself uses. It does nothing else for the client before that reply has come.
struct Awaited {
  uint64_t position = 0;  // the reply's position in the client's order
  enum class For : uint8_t { watch, exec, wide, blocking, redirect } what = For::exec;  // wide: see next_wide()
  Place keys_place = 0;                   // for watch: where the watched keys are
  std::vector<uint64_t> key_hashes = {};  // for watch: see WatchCounts
  bool spans = false;                     // for watch: they are at several places
  std::optional<std::string> reply = {};  // for exec and wide: the reply, once it has come

  [[nodiscard]] HoldReason reason() const {
    return what == For::blocking ? HoldReason::blocked : HoldReason::execution;
  }
};

struct Client {
  Client(ClientId client_id, ConnId connection, Micros now)
      : id(client_id), conn(connection), created_at(now), active_at(now) {}

  [[nodiscard]] bool has_left() const { return state.broken || state.ended; }

  const ClientId id;
  const ConnId conn;
  protocol::RequestParser parser;
  ReplyQueue replies;
  uint64_t completed = 0;               // replies that have come for it
  uint64_t forgot_all_at = UINT64_MAX;  // of these, when it was last told to forget all that it has cached
  uint64_t together_until = 0;          // a position; see PipelineQueue::kTogetherMax
  Arrivals arrivals;

  Holds holds;
  TurnShare share;
  Window window;
  Transaction transaction;
  std::optional<Awaited> awaited;
  // The commands of its unanswered transactions, by the position of EXEC; nullptr before its first EXEC.
  using CommandsByExec = std::map<uint64_t, std::vector<protocol::CommandId>>;
  std::unique_ptr<CommandsByExec> executing;
  WrittenPlaces written;

  struct Options {  // set by the client, and taken back by RESET
    protocol::RespVersion resp = protocol::RespVersion::resp2;
    uint8_t db = 0;
    bool no_evict = false;
    bool readonly = false;     // READONLY
    bool replies_off = false;  // CLIENT REPLY OFF
    bool skip_this = false;    // CLIENT REPLY SKIP came before this request,
    bool skip_next = false;    // or is this request
    bool guarded = false;      // its name has the form guard/OWNER/NAME [guarded-connection]
    std::string name;

    void set_name(std::string_view given) {
      std::string(given).swap(name);  // frees the memory of a longer name
      guarded = protocol::parse_guard_name(given).has_value();
    }
    [[nodiscard]] std::string_view guard() const { return guarded ? name : std::string_view(); }
  } options;

  struct {
    bool admitted = false;         // counts against maxclients; false for a client that came while the table was full
    bool counts_as_tls = false;    // see Limits
    bool asked = false;            // its first request has come
    bool ended = false;            // has closed its sending side
    bool broken = false;           // is gone, but what it has sent still runs [sent-requests-run]
    bool has_timed_out = false;    // has ended after it waited for a reply, so it has probably left
    bool waited_for_room = false;  // see Room::wait()
    bool closing = false;          // takes no more requests and closes when its replies have left
    bool leaving = false;          // it is about to be sent to another router; see Pauses::pause_leaving()
    bool dead = false;             // will be removed as soon as no caller works with it
    bool watched_for_end = false;  // it waits in a blocking command, and is read only to see whether it closes
    bool probed = false;           // it has waited for a lock, so the system probes it soon
    bool stalled = false;          // nothing is read or executed: from its first hold until it is resumed
    bool output_delayed = false;   // its replies wait for the rest of their pipeline
    bool queued = false;           // see Clients::set_queued()
    bool resuming = false;         // is in the list of clients that will be resumed
    // It has sent a snapshot since it last had no request in flight [joint-order].
    bool awaits_snapshots = false;
  } state;
  bool listens = false;  // to a channel or pattern; kept by the Subscriptions

  struct {
    size_t output_bytes = 0;          // unsent, as last seen
    size_t counted_bytes = 0;         // its part of the memory counted for all clients
    size_t part_bytes = 0;            // of replies that are not complete yet, such as those to MGET
    Micros over_soft_since = kNever;  // when its unread replies rose above the soft limit
    uint64_t written_bytes = 0;       // to its output, since it connected
    size_t state_bytes = 0;           // of its names and its blocking command [state-has-room]
    size_t expected_reply = 0;        // these two are for ReplyRoom
    size_t reply_room = 0;            // that is reserved for its requests
    // Room keeps the rest.
    size_t promised_bytes = 0;    // beside the counted ones: for its requests in flight, and for reserved input
    size_t reserved_bytes = 0;    // its input may grow to this size, and the request in it may begin
    bool exceeds_budget = false;  // until its request or transaction is complete [oldest-passes]
    uint64_t taken_bytes = 0;     // of the written ones, as last seen
    Micros unread_since = kNever;
  } memory;

  // The output that it has not requested. MessageBacklog keeps these figures, which are never too small.
  struct {
    size_t unread_bytes = 0;
    size_t own_bytes = 0;  // the memory that these take for it alone, beside Client::memory.counted_bytes
    ReadingPace pace;
  } messages;

  struct Login {
    bool authenticated = false;
    bool is_limited = false;        // its requests are judged by the rights of `user`
    bool is_built_in = false;       // [built-in-user]
    bool changes_own_user = false;  // by its last command or transaction
    // nullptr for the built-in user, and for a `default` that has no line. Before a login it is `default`.
    protocol::UserRef user;
    std::string password_hash;   // of the password that it has given; empty if it has given none
    uint64_t doubted_below = 0;  // the requests at earlier positions were judged by rights that it may have lost
    Micros deadline = kNever;    // closed then, unless it has logged in
    uint32_t failures = 0;       // since it last logged in

    [[nodiscard]] std::string_view name() const {
      if (user != nullptr) return user->name();
      return is_built_in ? protocol::kBuiltInUser : protocol::kDefaultUser;
    }
  } login;
  // Of a peer that is in its handshake: the words of its first request, and the nonce that it was sent.
  std::unique_ptr<std::vector<std::string>> peer_words;

  // For CLIENT LIST and timeouts. Times are monotonic.
  std::string library;
  std::string library_version;
  const Micros created_at;
  Micros active_at;
  Micros resumed_at = 0;  // after its last hold
  const protocol::CommandSpec* last_command = nullptr;
};

}  // namespace chainring::session
