// The payloads of frames about channels. Each process with clients tells all nodes which channels these listen to, so
// that every node can count listeners and send a message only where somebody listens.
//
// Thread-safety: plain values. Views in decoded messages point into the frame.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/release.h"
#include "base/time.h"

namespace chainring::protocol {

enum class ChannelKind : uint8_t {
  channel = 0,
  pattern = 1,  // of channels
  shard = 2,    // a channel of SSUBSCRIBE and SPUBLISH, whose names are their own
  prefix = 3,   // of keys, whose changes are told (CLIENT TRACKING with BCAST)
};
inline constexpr size_t kChannelKinds = 4;

// The leader gets prefixes of at most so many bytes from each process, with kPrefixOverheadBytes for each. Instead of
// more, it gets the empty prefix.
inline constexpr size_t kLockPrefixBytesMax = 4096;
inline constexpr size_t kPrefixOverheadBytes = 64;

// To a node: what the sender's clients listen to. The first one on a link is `whole`, and so replaces what was known.
// The leading coordinator gets whole lists of prefixes too [locks-tracked].
struct Listeners {
  struct Name {
    ChannelKind kind = ChannelKind::channel;
    std::string name;
    uint32_t clients = 0;  // 0: nobody listens any more
    void fields(auto& a) { a(kind, name, clients); }
  };
  uint64_t version = 0;
  bool whole = false;
  uint32_t events = 0;  // the keyspace events that the sender wants (base/settings/keyspace_events.h)
  std::vector<Name> names;
  // A whole list may come in parts. Only the first is `whole`, and all but the last say that it goes on
  // [subscriptions-in-steps].
  bool goes_on = false;
  uint64_t sender_bytes = 0;  // the memory that all subscriptions take at the sender
  void fields(auto& a) {
    a(version, whole, events, names);
    if (a.version() >= kGrowthVersion) a(goes_on, sender_bytes);
  }
};

// What a node has room for, in bytes [subscriptions-fit].
struct ListenerRoom {
  uint64_t for_any = UINT64_MAX;    // further subscriptions of the receiver
  uint64_t for_small = UINT64_MAX;  // the same for clients that have few
  uint64_t kept_max =
      UINT64_MAX;  // the receiver has to close clients until its Listeners::sender_bytes are at most this
  void fields(auto& a) { a(for_any, for_small, kept_max); }
};

// The node or the leader knows of the listeners up to that version. Version 0 confirms nothing. It answers a part of a
// list that goes on, or it only names the room.
struct ListenersKnown {
  uint64_t version = 0;
  ListenerRoom room = {};
  void fields(auto& a) {
    a(version);
    if (a.version() >= kGrowthVersion) a(room);
  }
};

// For how long a process may carry the messages of a channel by itself, from when it sent the one that got the lease.
inline constexpr Micros kChannelLease = 10 * kMicrosPerMilli;

// A message for the clients that listen to the channel, or to a pattern that it matches. It travels in a Delivery. Only
// a node that cannot make a record sends it in this form, once and without a number [lock-messages].
struct Published {
  ChannelKind kind = ChannelKind::channel;  // or shard
  std::string_view channel;
  std::string_view message;
  // The numbered write that published it [run-once]; number 0: it was no plain PUBLISH of a router.
  Incarnation sender = 0;
  Slot slot = 0;
  uint64_t number = 0;
  bool leased = false;  // the sender has got a lease on the channel [channel-order]
  // The message comes last, so that a long one can be sent in pieces without being copied.
  void fields_before_message(auto& a) const { a(kind, channel, sender, slot, number, leased); }
  void fields(auto& a) { a(kind, channel, sender, slot, number, leased, message); }
};

// From the head of their slot, to a process whose clients cache keys: these have changed.
struct Invalidated {
  struct Key {
    std::string_view key;
    uint64_t by = 0;  // the receiver's client that has changed it, when its request named it; else 0
    void fields(auto& a) { a(key, by); }
  };
  bool all = false;  // any key may have changed; `keys` is empty then
  std::vector<Key> keys;
  void fields(auto& a) { a(all, keys); }
};

// What a script has done, for clients that cache keys, for MONITOR and for ACL LOG. From the process that runs it, to
// the process whose client has sent it. What it has read and what was refused come before the reply. What it has read
// also comes before the word of any later change.
struct ScriptRan {
  struct Call {
    uint8_t db = 0;
    std::string_view request;  // as RESP
    void fields(auto& a) { a(db, request); }
  };
  // A call that the script's user may not make (protocol/users/script_refusals.h).
  struct Refusal {
    uint8_t reason = 0;  // of Denial::Reason
    std::string object;
    void fields(auto& a) { a(reason, object); }
  };
  // Calls of one command that have ended with the same error (engine/script/failed_calls.h).
  struct Failure {
    std::string command;   // empty: it is unknown
    bool has_run = false;  // false: it was rejected before
    std::string error;     // its beginning
    uint64_t calls = 0;
    uint64_t caught = 0;  // of these errors, so many are not in the script's reply
    void fields(auto& a) { a(command, has_run, error, calls, caught); }
  };
  uint64_t request = 0;   // its id on the link
  bool read_all = false;  // more keys than can be named
  std::vector<std::string_view> read = {};
  std::vector<Call> calls = {};
  std::vector<Refusal> refused = {};
  bool omits_reads = false;  // `read` says nothing, because the coordinators do not note what scripts read
  std::vector<Failure> failed = {};
  void fields(auto& a) { a(request, read_all, read, calls, refused, omits_reads, failed); }
};

// A client caches keys, and has asked that another one, of another router, is told of their changes (CLIENT TRACKING
// with REDIRECT).
struct Redirected {
  uint64_t reader = 0;
  uint64_t told = 0;
  bool all = false;  // any key may have changed; `keys` is empty then
  std::vector<std::string> keys;
  void fields(auto& a) { a(reader, told, all, keys); }
};

// What one router has to say to the others. Routers have no links with each other, so a node passes it on. Some kinds
// have bytes behind them.
struct BetweenRouters {
  enum class Kind : uint8_t {
    call = 0,        // the request that follows concerns the clients of all routers
    passed = 1,      // from the node to the sender of a call: so many routers have got it
    answer = 2,      // the reply to a call follows, as RESP2
    monitors = 3,    // the sender has clients that MONITOR; it is repeated as long as it has
    monitored = 4,   // lines for them follow
    redirected = 5,  // Redirected follows; it is answered like a call, by the number of clients that were told
  };
  Kind kind = Kind::call;
  Incarnation from = 0;
  Incarnation to = 0;  // 0: all others
  uint64_t call = 0;   // its number at its sender
  uint32_t routers = 0;
  void fields(auto& a) { a(kind, from, to, call, routers); }
};

}  // namespace chainring::protocol
