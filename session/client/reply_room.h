// Decides how long the next replies of each client may be, so that slow readers fill no budget that others need
// [reply-room]; see docs/design/flow-control.md. It holds no client. A caller that is refused asks again later.
//
// A client within its share of the budget gets its room at once. Beyond that, it gets up to half of what unread replies
// leave, so long replies always leave room for shorter ones. While replies fill half of the budget, a client that has
// more than its share in replies gets nothing until it has read them. A reply that fits nowhere gets its room when no
// other client has such a turn, and unread replies fill at most a quarter of the budget [oldest-passes]. The longest
// output counts as half of a strict budget at most, so one slow reader holds up only replies of more than a quarter.
//
// A reply that comes early cannot leave before the earlier ones of its client, so it counts as reserved. So do the
// parts of an unfinished MGET or KEYS. The next request of each client is served first, and does not wait for such
// early replies unless it has parts too.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it. Units: bytes.
#pragma once

#include <cstddef>
#include <cstdint>

#include "protocol/wire/flow_messages.h"
#include "session/client/reply_grant.h"
#include "session/client/room.h"

namespace chainring::session {

class ReplyRoom {
 public:
  ReplyRoom(const Environment& env, Connections& connections, Room& room)
      : env_(env), connections_(connections), room_(room) {}

  // A part of a reply stays in memory until the others have come.
  enum class For : uint8_t { whole, part };

  // The room for a reply that was declined at this length. The value may grow before the request runs again.
  [[nodiscard]] static uint32_t needed_for(size_t bytes);
  // Every request has this room. `is_only`: its client has no other one, so the socket takes the reply at once.
  [[nodiscard]] static constexpr ReplyGrant unreserved(bool is_only) {
    return {static_cast<uint32_t>(is_only ? Window::kLightBytesMax : Window::kSmallReplyBytesMax)};
  }

  // The room that the client's last replies would have needed; 0 if they were short.
  [[nodiscard]] size_t expected(ClientId id) const {
    const Client* const client = connections_.find(id);
    return client == nullptr ? 0 : client->memory.expected_reply;
  }
  [[nodiscard]] bool any_expected() const { return connections_.any_expects_reply(); }
  // A node has declined a reply of this size. Returns the room that the request needs.
  [[nodiscard]] size_t note_declined(ClientId id, size_t bytes);

  // These two raise `grant`, or return false. The first reserves the expected room if that costs nobody anything.
  // With the second, the request cannot go on otherwise. It gets any room if its client is gone.
  // REQUIRES: grant.reserved is 0.
  [[nodiscard]] bool reserve_ahead(Ticket ticket, ReplyGrant& grant) {
    return expected(ticket.client) <= grant.room || reserve_expected(ticket, grant);
  }
  [[nodiscard]] bool reserve(Ticket ticket, size_t bytes, For reply, ReplyGrant& grant);
  // The reply has come, or is not going to.
  void release(ClientId id, ReplyGrant& grant) {
    if (grant.reserved != 0) give_back(id, grant);
  }
  // For a reply that is made at once, so that nothing has to be reserved. The first is how long it may be in any case.
  [[nodiscard]] uint32_t room_now(Ticket ticket) const {
    return room_.is_tight() ? left_for(ticket) : protocol::kAnyRoom;
  }
  [[nodiscard]] bool allows(Ticket ticket, size_t bytes);

  // How many unanswered requests of its client come before this one.
  [[nodiscard]] uint64_t requests_before(Ticket ticket) const;
  // What the replies on all links together may take beyond their room [spare-room].
  [[nodiscard]] size_t spare() const { return room_.lacks_room_for_replies() ? 0 : common() / 2; }
  [[nodiscard]] size_t reserved() const { return reserved_; }

 private:
  [[nodiscard]] bool reserve_expected(Ticket ticket, ReplyGrant& grant);
  void give_back(ClientId id, ReplyGrant& grant);
  void take(Client& client, ReplyGrant granted, ReplyGrant& grant);
  [[nodiscard]] uint32_t left_for(Ticket ticket) const;
  [[nodiscard]] size_t common(bool counts_early = true) const;
  [[nodiscard]] size_t own(const Client& client) const;
  [[nodiscard]] bool waits_for_itself(const Client& client, bool is_next) const;
  [[nodiscard]] bool may_pass(Ticket ticket, size_t bytes) const;

  const Environment env_;
  Connections& connections_;
  Room& room_;
  size_t reserved_ = 0;  // It includes that of clients that are gone, because their replies still take the links.
  Ticket passing_;       // the last request that was allowed to exceed the budget [oldest-passes]
};

}  // namespace chainring::session
