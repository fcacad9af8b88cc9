#include "session/client/room.h"

#include <algorithm>

namespace chainring::session {
namespace {

constexpr size_t kShareBytesMin = 4096;
// A client's window is at most one part in so many of the room for heavy clients.
constexpr size_t kWindowParts = 4;
// Nobody reports a reply that the system takes bit by bit.
constexpr Micros kRoomCheckInterval = 10 * kMicrosPerMilli;
constexpr Micros kStalledAfter = 1500 * kMicrosPerMilli;
constexpr Micros kLenientStalledAfter = 5 * kMicrosPerSecond;  // if the budget is not strict
constexpr std::string_view kNeverFits =
    "OOM the request is larger than the memory that this process has for its clients; it was not executed";

size_t bytes_of(const Client& client) { return client.memory.counted_bytes + client.memory.promised_bytes; }

}  // namespace

void Room::follow_settings() {
  const int64_t budget = env_.settings.memory_budget().clients;
  half_ = budget == MemoryBudget::kUnlimited ? SIZE_MAX : static_cast<size_t>(budget) / 2;
  const size_t idle_bytes = is_limited() ? connections_.idle_bytes() : 0;
  tight_from_ = line_.empty() && readers_.empty() && !lacks_room_for_replies() ? half_ + idle_bytes : 0;
}

size_t Room::share() const { return std::max(half_ / 2 / (connections_.by_id().size() + 1), kShareBytesMin); }

size_t Room::used() const {
  const size_t bytes = connections_.beyond_idle(connections_.bytes_in_flight());
  return bytes - std::min(bytes, totals_.exempt);
}

bool Room::must_read_first(const Client& client) const {
  return used() >= half_ && env_.transport.output_memory(client.conn) > share();
}

// Requests may take half of what replies leave of the budget. So none waits until a slow client has read.
bool Room::has_room_for(size_t bytes) const {
  return used() - std::min(used(), totals_.replies.unread + totals_.replies.early) / 2 + bytes <= half_;
}

// What has been added since the last recount() is taken for unread.
Room::Replies Room::replies() const {
  const size_t all = used(), early = std::min(totals_.replies.early, all);
  const uint64_t added = connections_.replied_bytes() - replied_bytes_;
  return {std::min(totals_.replies.unread + added, all - early), early};
}

void Room::note_lack_of_room_for_replies() {
  lacks_room_until_ = env_.now.mono + 2 * kRoomCheckInterval;
  tight_from_ = 0;
}

[[gnu::noinline]] bool Room::admits(Client& client) { return client.memory.reserved_bytes != 0 || take(client, 0); }

[[gnu::noinline]] void Room::after_serving(Client& client, bool has_begun_requests) {
  auto& memory = client.memory;
  const size_t received = env_.transport.input(client.conn).size();
  if (has_begun_requests || received == 0) {
    memory.reserved_bytes = 0;
    memory.exceeds_budget = memory.exceeds_budget && client.transaction.open();
  }
  if (has_begun_requests) memory.unread_since = kNever;  // it may read only when it has sent all [read-ahead]
  client.window.limit(half_ / kWindowParts);
  // Each request may bring a reply for which nobody has made room. So windows grow only into what all others leave.
  if (client.window.has_grown()) {
    const size_t all = std::min(half_ / Window::kLightBytesMax, Window::kRequestsMax) + client.replies.pending();
    client.window.limit_requests(all - std::min(all, connections_.unanswered()));
  }
  const bool is_receiving = received != 0 && !client.state.stalled && !client.state.closing && !client.state.dead;
  const size_t needed = is_receiving ? std::max(client.parser.bytes_needed(), received) : 0;
  // A shorter request is read, and then fails its transaction when it is queued.
  const bool never_fits = needed > half_ && (needed + client.transaction.bytes()) / 2 > half_;
  if (never_fits && !client.awaited && env_.settings.memory_budget().is_strict) {
    refuse(client);
  } else if (needed > std::max(memory.reserved_bytes, kShareBytesMin) && take(client, needed - received)) {
    memory.reserved_bytes = needed;
  }
  connections_.promise(client, received);
}

// A client that reconnects would run the rest of its commands outside the transaction [refusal-keeps-multi].
void Room::refuse(Client& client) {
  const bool is_queuing = client.transaction.open();
  client.transaction = {};
  client.memory.reserved_bytes = 0;
  client.memory.exceeds_budget = false;
  if (!is_queuing) connections_.close_after_replies(client);
  connections_.answer_error(client, kNeverFits);
  if (!is_queuing) return;
  client.transaction.open_queue();
  client.transaction.fail();
  client.parser.next();
  connections_.hold(client, HoldReason::execution);
  env_.transport.set_reading(client.conn, true);
  refused_.try_emplace(client.id);
  discard_refused(client);
}

[[gnu::noinline]] bool Room::discard_refused(Client& client) {
  using State = protocol::RequestSkipper::State;
  const auto found = refused_.find(client.id);
  if (found == refused_.end()) return false;
  std::string_view rest = env_.transport.input(client.conn);
  const size_t received = rest.size();
  const State state = found->second.skip(rest);
  connections_.counters().net_input_bytes += received - rest.size();
  env_.transport.consume(client.conn, received - rest.size());
  connections_.account(client);
  if (state == State::need_more && !client.state.ended) return true;
  refused_.erase(found);
  if (state != State::ready) connections_.close_after_replies(client);
  connections_.release(client, HoldReason::execution);
  connections_.remove_if_done(client);
  return true;
}

// Returns whether the client may have so many bytes more. Otherwise it waits for them.
bool Room::take(Client& client, size_t bytes) {
  if (client.memory.exceeds_budget || (line_.empty() && has_room_for(bytes) && !must_read_first(client))) return true;
  connections_.account(client);
  connections_.promise(client, env_.transport.input(client.conn).size());
  if (bytes_of(client) + bytes <= share()) return true;
  wait(client, bytes);
  return false;
}

// The requests of a peer's handshake are too short to wait here. So a connection that does cannot become a peer's.
void Room::wait(Client& client, size_t bytes) {
  if (client.peer_words != nullptr) return connections_.kill(client);
  client.state.waited_for_room = true;
  connections_.hold(client, HoldReason::room);
  must_read_first(client) ? readers_.push_back(client.id) : line_.push_back({client.id, bytes});
  tight_from_ = 0;
  due_at_ = recount_at_;
}

void Room::recount() {
  totals_ = {};
  replied_bytes_ = connections_.replied_bytes();
  recount_at_ = env_.now.mono + static_cast<Micros>(connections_.by_id().size() / 2);
  const size_t light = share();
  for (const auto& [id, client] : connections_.by_id()) {
    if (client->state.dead) {
      connections_.discount(*client);
      continue;
    }
    connections_.account(*client);
    connections_.promise(*client, env_.transport.input(client->conn).size());
    const size_t replies = connections_.output_memory(*client) - client->messages.own_bytes;
    const size_t unsent = std::min(env_.transport.output_memory(client->conn), replies);
    totals_.replies.unread += unsent;
    totals_.replies.early += replies - unsent;
    if (!senders_.contains(id) && bytes_of(*client) > light) {
      totals_.draining += Connections::awaited_bytes(*client);
      totals_.exempt = std::max(totals_.exempt, unsent);
    }
    connections_.note_reading(*client);
  }
  if (env_.settings.memory_budget().is_strict) totals_.exempt -= std::min(totals_.exempt, half_);
  totals_.replies.unread -= totals_.exempt;
}

bool Room::is_stalled(const Client& client) const {
  return is_stalled_for(client, env_.settings.memory_budget().is_strict ? kStalledAfter : kLenientStalledAfter);
}

bool Room::is_stalled_for(const Client& client, Micros length) const {
  const Micros since = env_.now.mono - length;
  if (client.memory.unread_since != kNever) return client.memory.unread_since <= since;
  const bool is_unfinished = client.transaction.open() || !env_.transport.input(client.conn).empty();
  return is_unfinished && !client.state.stalled && client.replies.pending() == 0 &&
         std::max({client.active_at, client.resumed_at, env_.transport.unread_input(client.conn).resends_by}) <= since;
}

// A congested network also makes a sender pause for seconds. While such clients leave half of the room to the others,
// they get more time to finish their requests.
void Room::spare_paused_senders(std::vector<Client*>& culprits) const {
  const auto is_sending = [](const Client* client) {
    return client->memory.unread_since == kNever && client->replies.pending() == 0 && !client->transaction.open() &&
           !client->memory.exceeds_budget;
  };
  size_t bytes = 0;
  for (const Client* const client : culprits) bytes += is_sending(client) ? bytes_of(*client) : 0;
  if (bytes > half_ / 2 || has_flood()) return;
  std::erase_if(culprits,
                [&](const Client* one) { return is_sending(one) && !is_stalled_for(*one, kLenientStalledAfter); });
}

// [only-stalled-closed]. The largest clients go first, until the others have room.
void Room::close_stalled() {
  if (!has_flood() && line_.empty() && !lacks_room_for_replies() && senders_.empty()) return;
  const bool overflows =
      (totals_.replies.unread + totals_.replies.early) / 4 > half_ && env_.settings.memory_budget().is_strict;
  const size_t light = share();
  std::vector<Client*> culprits;
  for (const auto& [id, client] : connections_.by_id()) {
    if (client->state.dead) continue;
    const bool cannot_wait = overflows && connections_.output_memory(*client) > light;
    if (!cannot_wait && !is_stalled(*client)) continue;
    if (has_flood() ? client->memory.counted_bytes > 2 * Connections::kClientBytes : bytes_of(*client) > light)
      culprits.push_back(client);
  }
  spare_paused_senders(culprits);
  const auto has_no_evict = [](const Client* one) { return one->options.no_evict; };
  if (!std::ranges::all_of(culprits, has_no_evict)) std::erase_if(culprits, has_no_evict);
  std::ranges::sort(culprits, std::greater(), [this](const Client* one) {
    return std::pair(std::max(bytes_of(*one), connections_.unread_bytes(*one)), one->id);
  });
  const size_t wanted = line_.empty() ? 0 : line_.front().bytes + kOutputLowWater;
  for (Client* const client : culprits) {
    const bool has_stalled = is_stalled(*client);
    if (has_stalled ? used() + wanted <= half_ / 2 : used() / 2 <= half_) continue;
    connections_.evict(*client, has_stalled ? "did not read its replies or finish its request"
                                            : "its output could not be slowed down");
    connections_.discount(*client);
  }
  if (culprits.empty()) return;
  recount();
  call_waiters();
}

// [oldest-passes]: unfinished requests may fill the budget, and only more input can finish them.
bool Room::may_exceed_budget() const {
  const Client* const last = connections_.find_alive(exceeding_);
  const bool is_taken = last != nullptr && last->memory.exceeds_budget && !last->state.closing &&
                        !senders_.contains(exceeding_) && (bytes_of(*last) > share() || !is_stalled(*last));
  return !is_taken && totals_.draining <= half_ / 2;
}

bool Room::has_left(const Client& client) const {
  return client.has_left() || env_.transport.unread_input(client.conn).has_ended;
}

// [living-first]. A few leftovers still get a turn, because they hold memory and connections.
void Room::put_leftovers_last() {
  constexpr size_t kLivingPerLeftover = 4;
  const auto leftovers = std::ranges::stable_partition(line_, [this](const Waiter& waiter) {
    const Client* const client = connections_.find_alive(waiter.id);
    return client == nullptr || !has_left(*client);
  });
  if (!leftovers.empty() && called_since_leftover_ >= kLivingPerLeftover)
    std::rotate(line_.begin(), leftovers.begin(), std::next(leftovers.begin()));
}

void Room::call_waiters() {
  std::erase_if(readers_, [this](ClientId id) {
    Client* const client = connections_.find_alive(id);
    if (client != nullptr && must_read_first(*client)) return false;
    if (client != nullptr) connections_.release(*client, HoldReason::room);
    return true;
  });
  put_leftovers_last();
  for (; !line_.empty(); line_.pop_front()) {
    Client* const client = connections_.find_alive(line_.front().id);
    if (client == nullptr) continue;
    if (senders_.contains(client->id) && must_read_first(*client)) {
      readers_.push_back(client->id);
      continue;
    }
    const size_t wanted = std::max(line_.front().bytes, kOutputLowWater);
    // The input of the waiting clients may fill the budget. Only running their requests frees it.
    const bool frees_input =
        line_.front().bytes == 0 && !client->transaction.open() && totals_.draining + wanted <= half_ / 4;
    if (frees_input) {
      totals_.draining += wanted;
    } else if (!has_room_for(wanted) && bytes_of(*client) + wanted > share() && !client->memory.exceeds_budget) {
      if (!may_exceed_budget()) return;
      if (Client* const last = connections_.find(exceeding_)) last->memory.exceeds_budget = false;
      exceeding_ = client->id;
      client->memory.exceeds_budget = true;
    }
    const size_t received = env_.transport.input(client->conn).size();
    client->memory.reserved_bytes = received + wanted;
    connections_.promise(*client, received);
    connections_.release(*client, HoldReason::room);
    called_since_leftover_ = has_left(*client) ? 0 : called_since_leftover_ + 1;
  }
}

void Room::tick() {
  if (!is_tight()) {
    totals_ = {{std::min(totals_.replies.unread + totals_.replies.early + totals_.exempt, half_)}};
    due_at_ = kNever;
    return;
  }
  due_at_ = std::min(due_at_, recount_at_ + kMicrosPerMilli);
  if (env_.now.mono < recount_at_) return;
  recount();
  call_waiters();
  close_stalled();
  follow_settings();
  due_at_ = is_tight() ? std::max(recount_at_, env_.now.mono + kRoomCheckInterval) : kNever;
}

}  // namespace chainring::session
