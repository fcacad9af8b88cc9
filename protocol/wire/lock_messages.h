// The payloads of frames about clients that wait for locks, and the form of replies that carry channel messages
// (docs/design/locks.md).
//
// **[lock-messages]** The messages that a script or transaction on locks publishes are kept with its reply. The router
// or node that sent the request publishes them before it answers. PUBLISH itself returns 0 there, because the leader
// knows no subscribers. A node that cannot make a record for the messages replies TIMEOUT.
//
// Thread-safety: plain values. Views in decoded messages point into the frame.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/time.h"
#include "protocol/wire/messages.h"

namespace chainring::protocol {

// A client waits in LOCK ACQUIRE [lock-line]. The command's own bytes follow.
struct LockWait {
  uint64_t id = 0;    // unique in the life of its sender
  uint64_t term = 0;  // of the leader, as the sender knows it; a leader of another term bounces it [leader-times-out]
  uint64_t client = 0;
  std::string_view address;  // of the client
  uint8_t db = 0;
  RespVersion resp = RespVersion::resp2;
  Micros waited = 0;            // so far; it counts for the place in the line, and against the time-out
  uint64_t users_revision = 0;  // see Judgement
  void fields(auto& a) { a(id, term, client, address, db, resp, waited, users_revision); }
};

// With the status `done`, the client's reply follows. With any other one the sender asks again.
struct LockWaitReply {
  uint64_t id = 0;
  uint64_t term = 0;  // 0: its sender does not lead
  ReplyStatus status = ReplyStatus::done;
  std::string_view give_back;  // of a new grant: the payload of the LockGiveBack to send if the client is gone
  void fields(auto& a) { a(id, term, status, give_back); }
};

// The client waits no longer. The leader answers as it does for a time-out [waiter-leaves].
struct LockLeave {
  uint64_t id = 0;
  void fields(auto& a) { a(id); }
};

// Releases a grant that no client has heard of, unless its first lock has changed since [waiter-leaves].
struct LockGiveBack {
  uint8_t db = 0;
  uint64_t changed = 0;  // the number of the change that was the grant
  std::string owner;
  std::vector<std::string> names;
  void fields(auto& a) { a(db, changed, owner, names); }
};

// The leader knows no subscribers. So what a script or a transaction on locks publishes travels before its reply, and
// the router or node that sent the request publishes it [lock-messages].
struct LockMessage {
  bool sharded = false;
  std::string channel;
  std::string text;
  void fields(auto& a) { a(sharded, channel, text); }
};
inline constexpr char kLockMessagesMark = '\x01';  // no RESP reply begins with it

[[nodiscard]] inline std::string with_messages(const std::vector<LockMessage>& messages, std::string reply) {
  return messages.empty() ? std::move(reply) : kLockMessagesMark + encode(messages) + reply;
}
// Removes the messages from the front of a reply of the leader, and returns them.
[[nodiscard]] inline std::vector<LockMessage> take_messages(std::string_view& reply) {
  std::vector<LockMessage> messages;
  if (!reply.starts_with(kLockMessagesMark)) return messages;
  ByteReader reader(reply.substr(1));
  reader(messages);
  reply = reader.failed() ? "-ERR a peer sent a malformed reply\r\n" : reader.rest();
  return messages;
}

}  // namespace chainring::protocol
