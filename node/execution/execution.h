// A request that the head of its slot executes, or a member that answers a read.
//
// Thread-safety: plain values.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"
#include "engine/database.h"
#include "node/execution/moved_keys_gate.h"
#include "protocol/command/command.h"
#include "protocol/placement_rules.h"
#include "protocol/wire/channel_messages.h"
#include "protocol/wire/flow_messages.h"
#include "session/clients.h"

namespace chainring::node {

// The database of a store, for its parts. It is nullptr before the first table, which has the seed of its hashes.
using DatabaseRef = const std::unique_ptr<engine::Database>&;

// Where keys are, by the table that was applied last.
struct KeyRules {
  protocol::Placement placement;
  std::vector<std::string> texts;  // of the placement rules
  uint64_t number = 0;             // counts their changes
  std::vector<std::string> lock_prefixes;
  mutable MovedKeysGate gate = {};  // it notes what passes

  [[nodiscard]] bool holds_back(std::string_view key) const { return gate.stops(placement, key); }
  [[nodiscard]] bool refuses(std::string_view key) const { return gate.refuses(placement, key); }
};

class ReplyReceiver;

// Where a reply goes. The receiver sends it, and the other fields tell the receiver which request it answers.
struct Destination {
  ReplyReceiver* receiver = nullptr;  // not owned; it outlives the request
  ConnId link = kNoConn;              // of a router or another node; kNoConn for a direct client and for this node
  uint64_t request = 0;               // the id of a router's request
  session::Ticket ticket = {};        // of a direct client's request
  Micros came_at = 0;                 // the time of the turn that read the request
  uint32_t flow = 0;                  // of a router's request, see protocol::InFlow; 0: it names none
  uint32_t attempt = 0;               // of one that names none [client-order]
  bool reads = false;                 // a direct client's request that changes nothing
  bool any_member = false;            // a router's read that any member of the chain may answer
  bool is_message = false;            // it answers no request, so it is dropped when its slot is lost
  bool follows_all = false;           // its messages may be in any earlier record [reply-follows-message]
  bool is_large_change = false;       // its messages are in the records that apply it [short-records]
  bool has_queued = false;            // `came_at` is only when its queue last moved [queue-is-no-failure]
};

// A request for one slot: its sender and its context.
struct RequestContext {
  Slot slot = 0;
  uint8_t db = 0;
  protocol::RespVersion resp = protocol::RespVersion::resp2;
  Incarnation sender = 0;  // [run-once]; 0 for this node's own clients
  uint64_t number = 0;
  uint64_t answered_below = 0;
  bool tail_answers = false;     // when the request is a write [tail-answers]
  bool may_lose_number = false;  // a read that can be sent again without its number [numbered-reads]
  bool all_answered = false;     // the sender's writes below answered_below are committed
  bool is_first = false;         // no earlier write of its client can be sent again [unchanged-waits-alone]
  size_t bytes = 0;              // of the request
  Millis now = 0;

  bool scan_ends = false;    // see engine::ExecContext
  bool anywhere = false;     // it names no keys, and may run in another slot (ReplyReceiver::undone)
  bool tracks = false;       // its client caches what it reads (KeyObserver)
  bool no_touch = false;     // see engine::ExecContext
  bool is_follower = false;  // its client is the follower of a standby [standby-state]
  bool monitored = false;    // some client sees what its scripts call (KeyObserver)
  uint64_t client = 0;       // see Origin
  uint64_t waiter = 0;       // a blocking command of this client, see KeyWaiters; 0: it does not wait
  bool looks = false;        // it takes nothing, and its client keeps its turn until it says that it does not wait
  bool stays = false;        // it is kept when it comes before its client's turn (BlockingCommands)
  bool may_span = false;     // its sender leads it over several slots when a script needs that (ReplyReceiver::undone)
  // The length that its reply may have in any case [reply-room].
  uint32_t room = protocol::kAnyRoom;
  bool expects_long_reply = false;  // its router has reserved that room
  bool must_fit = false;            // there is no spare room, so a write has to run in a way that can be undone
  protocol::UserRef user;           // by whose rights its scripts run; nullptr: they are not limited [scripts-judged]
  Destination to;

  // Whether a reply of this length may leave. If it may not, the request is undone and gets too_long(), unless that is
  // not possible any more.
  [[nodiscard]] bool gets_room(size_t reply_bytes) const;
};

// Takes the outcome of a request from the store. A receiver of messages (Destination::is_message) needs only release().
class ReplyReceiver {
 public:
  virtual ~ReplyReceiver() = default;
  // The bytes of replies that have not left yet on the link of this destination.
  [[nodiscard]] virtual size_t backlog(const Destination& /*to*/) const { return 0; }
  // Sends the reply. The records that it depends on are committed.
  virtual void release(Slot slot, const Destination& to, std::string_view reply) = 0;
  // Sends a reply that covers `slots`. If one of them was lost, a router gets no slots and no reply, and asks again.
  virtual void release_all(const Destination& /*to*/, std::span<const protocol::SlotRange> /*slots*/,
                           std::string_view /*reply*/) {}
  // The outcome is unknown: the slot left this node before the commit, or the client has waited too long.
  virtual void unsettled(Slot /*slot*/, const Destination& /*to*/) {}
  // A suspended execution has finished. Either release() or undone() follows.
  virtual void resumed(const Destination& /*to*/) {}
  // The execution was rolled back and has no reply, so the request may run again. `wanted` is the slot of the keys that
  // it turned out to use, or kNoSlot if they are in several slots.
  virtual void undone(Slot /*slot*/, const Destination& /*to*/, std::optional<Slot> /*wanted*/) {}
  // For a reply that exceeds the room of its request. Returns whether it has found more.
  [[nodiscard]] virtual bool find_room(const RequestContext& /*requested*/, size_t /*reply_bytes*/) { return true; }
  // Like undone(), because there is no room for a reply of about this length.
  virtual void too_long(const RequestContext& /*requested*/, size_t /*reply_bytes*/) {}
  // A command of the request has executed for at least wants_runs_from() [slow-is-execution]. The outcome follows.
  virtual void ran(const Destination& /*to*/, const protocol::RanLong& /*run*/) {}
  [[nodiscard]] virtual Micros wants_runs_from() const { return kNever; }

  // The output buffer of the connection, so that a read can write its reply without a copy. Returns nullptr if the
  // reply cannot be sent now. Otherwise call end_reply() before any other use of the transport.
  [[nodiscard]] virtual std::string* begin_reply(const RequestContext& /*requested*/) { return nullptr; }
  // The reply is in `out` from `begin` on. Unless it `leaves`, it is removed from the buffer again.
  virtual void end_reply(const RequestContext& /*requested*/, std::string& /*out*/, size_t /*begin*/, bool /*leaves*/) {
  }
  // Sends the reply to a read of committed keys, without a copy of its long strings [sent-from-storage]. Returns false,
  // and does nothing, if this receiver cannot.
  [[nodiscard]] virtual bool send_split(const RequestContext& /*requested*/, const protocol::SplitReply& /*reply*/) {
    return false;
  }
};

inline bool RequestContext::gets_room(size_t reply_bytes) const {
  return reply_bytes <= room || to.receiver->find_room(*this, reply_bytes);
}

// One command. Views live until execute() returns.
struct Execution : RequestContext {
  const protocol::CommandSpec* command = nullptr;
  std::span<const std::string_view> args;
  std::optional<uint64_t> key_hash = {};  // the hash of only_key_of() the request, which is served in `slot`
  std::optional<uint64_t> page = {};      // see engine::ExecContext
};

// Who has sent a request: a router's link, or kNoConn for this node's own clients. `client`: which of them, when it
// tracks keys; else 0.
struct Origin {
  ConnId link = kNoConn;
  uint64_t client = 0;
};

// Hears at the head which keys are read by clients that cache them, which keys change, and what scripts do.
class KeyObserver {
 public:
  virtual ~KeyObserver() = default;
  // Whether it wants to hear of changes.
  [[nodiscard]] virtual bool observes() const = 0;
  // Whether some changes are reported only when they are committed [broadcast-after-commit].
  [[nodiscard]] virtual bool broadcasts() const = 0;
  // `hashes`: of the keys, by engine::Database::hash_of().
  virtual void keys_read(Slot slot, std::span<const uint64_t> hashes, const Origin& by) = 0;
  virtual void keys_changed(Slot slot, std::string_view ops, const Origin& by) = 0;
  // `to`: where the reply to the script's request goes, later.
  virtual void script_ran(const Destination& to, protocol::ScriptRan&& ran) = 0;
};

// The position of the request's key if it names exactly one, as most do; otherwise 0. The arity need not fit.
[[nodiscard]] inline size_t only_key_of(const protocol::CommandSpec& command, std::span<const std::string_view> args) {
  if (command.has(protocol::kOneKey) && args.size() > 1) return 1;
  if (protocol::runs_script(command)) {
    const size_t count_at = command.search.from;
    return args.size() > count_at + 1 && args[count_at] == "1" ? count_at + 1 : 0;
  }
  const bool has_one = command.last_key == 1 || (args.size() == 2 && command.has(protocol::kPlain));  // as in MGET k
  const bool is_first = command.first_key == 1 && has_one && command.search.kind == protocol::KeySearch::Kind::none;
  return is_first && args.size() > 1 ? 1 : 0;
}

}  // namespace chainring::node
