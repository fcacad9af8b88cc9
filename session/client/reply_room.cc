#include "session/client/reply_room.h"

#include <algorithm>
#include <utility>

namespace chainring::session {
namespace {

size_t left_of(size_t bytes, size_t taken) { return bytes - std::min(bytes, taken); }
uint32_t as_room(size_t bytes) { return static_cast<uint32_t>(std::min<size_t>(bytes, protocol::kAnyRoom)); }

// [client-window]
bool exceeds_window(const Client& client, size_t bytes) {
  return client.memory.reply_room != 0 && client.memory.reply_room + bytes > 2 * client.window.size();
}

}  // namespace

uint32_t ReplyRoom::needed_for(size_t bytes) {
  return std::min(as_room(as_room(bytes) + size_t{as_room(bytes)} / 8), protocol::kAnyRoom - 1);
}

size_t ReplyRoom::note_declined(ClientId id, size_t bytes) {
  const size_t needed = needed_for(bytes);
  if (Client* const client = connections_.find(id))
    connections_.set_expected_reply(*client, std::max(client->memory.expected_reply, needed));
  return needed;
}

// Half of what unread replies leave of the budget. So long replies always leave room for shorter ones.
size_t ReplyRoom::common(bool counts_early) const {
  const Room::Replies replies = room_.replies();
  return left_of(left_of(room_.budget(), replies.unread) / 2, (counts_early ? replies.early : 0) + reserved_);
}

size_t ReplyRoom::own(const Client& client) const {
  return left_of(room_.share(), connections_.output_memory(client) + client.memory.reply_room);
}

// The client's next reply waits only for those that it could read [oldest-passes].
bool ReplyRoom::waits_for_itself(const Client& client, bool is_next) const {
  const size_t ahead = is_next ? env_.transport.output_memory(client.conn)
                               : connections_.output_memory(client) + client.memory.reply_room;
  const Room::Replies replies = room_.replies();
  return ahead > Connections::kOutputBytesSoftMax ||
         (ahead > room_.share() && replies.unread + replies.early + reserved_ >= room_.budget() / 2);
}

// One request at a time may exceed the budget. If it could never fit, most unread replies have to leave first.
bool ReplyRoom::may_pass(Ticket ticket, size_t bytes) const {
  const Client* const last = connections_.find_alive(passing_.client);
  if (last != nullptr && last->replies.is_first(passing_.position) &&
      (last->memory.reply_room | last->memory.part_bytes) != 0 && last->id != ticket.client)
    return false;
  const Room::Replies replies = room_.replies();
  return replies.unread + reserved_ + 2 * bytes <= room_.budget() || replies.unread <= room_.budget() / 4;
}

void ReplyRoom::take(Client& client, ReplyGrant granted, ReplyGrant& grant) {
  ASSERT(grant.reserved == 0, "room is reserved once");
  grant = granted;
  client.memory.reply_room += grant.reserved;
  reserved_ += grant.reserved;
}

[[gnu::noinline]] void ReplyRoom::give_back(ClientId id, ReplyGrant& grant) {
  if (Client* const client = connections_.find(id)) client->memory.reply_room -= grant.reserved;
  reserved_ -= grant.reserved;
  grant = unreserved(false);
}

[[gnu::noinline]] bool ReplyRoom::reserve_expected(Ticket ticket, ReplyGrant& grant) {
  Client& client = *connections_.find(ticket.client);
  const uint32_t bytes = as_room(client.memory.expected_reply);
  if (exceeds_window(client, bytes) || bytes > left_for(ticket)) return false;
  take(client, {bytes, bytes}, grant);
  return true;
}

// While others wait, a client gets only its share.
uint32_t ReplyRoom::left_for(Ticket ticket) const {
  const Client* const client = connections_.find(ticket.client);
  if (client == nullptr) return protocol::kAnyRoom;
  const bool is_next = client->replies.is_first(ticket.position);
  const size_t least = unreserved(is_next).room;
  if (waits_for_itself(*client, is_next)) return as_room(least);
  return as_room(std::max({least, own(*client), room_.lacks_room_for_replies() ? 0 : common()}));
}

bool ReplyRoom::reserve(Ticket ticket, size_t bytes, For reply, ReplyGrant& grant) {
  Client* const client = connections_.find_alive(ticket.client);
  if (client == nullptr) {
    grant.room = protocol::kAnyRoom;
    return true;
  }
  const bool is_next = client->replies.is_first(ticket.position);
  if (waits_for_itself(*client, is_next) || (!is_next && exceeds_window(*client, bytes))) return false;
  // A whole reply that leaves at once does not wait for early ones, which may stay until their clients have read.
  if (bytes <= std::max(own(*client), common(!is_next || reply == For::part))) {
    take(*client, {as_room(bytes), as_room(bytes)}, grant);
  } else if (is_next && may_pass(ticket, bytes)) {
    passing_ = ticket;
    take(*client, {protocol::kAnyRoom, as_room(std::min(bytes, room_.budget() / 4))}, grant);
  } else {
    room_.note_lack_of_room_for_replies();
    return false;
  }
  return true;
}

bool ReplyRoom::allows(Ticket ticket, size_t bytes) {
  ReplyGrant grant;
  const bool is_granted = reserve(ticket, bytes, For::whole, grant);
  release(ticket.client, grant);
  return is_granted;
}

uint64_t ReplyRoom::requests_before(Ticket ticket) const {
  const Client* const client = connections_.find(ticket.client);
  return client == nullptr ? 0 : left_of(ticket.position, client->replies.head());
}

}  // namespace chainring::session
