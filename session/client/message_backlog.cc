#include "session/client/message_backlog.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <tuple>

#include "base/text.h"
#include "base/world/transport.h"
#include "protocol/slot.h"
#include "protocol/wire/delivery_messages.h"
#include "protocol/wire/pacing.h"
#include "session/client/connections.h"

namespace chainring::session {

size_t MessageBacklog::budget() const { return static_cast<size_t>(env_.settings.memory_budget().clients); }

// One large message closes nobody. The messages of one record cannot be paced, so a small process lends the rest of its
// memory to their prompt readers.
bool MessageBacklog::overflows(bool for_prompt) const {
  const size_t counted = bytes() - store_.largest_block();
  return counted / 2 > budget() &&
         (!for_prompt || counted > protocol::kRecordMessagesBytesMax || counted / 4 > budget());
}

void MessageBacklog::note_growth(size_t bytes) {
  added_bytes_ += bytes;
  if (added_bytes_ > budget() / 8) due_at_ = 0;
}

const SharedBytes& MessageBacklog::store(CommonMessage& message) {
  const size_t before = store_.bytes();
  const SharedBytes& stored = store_.store(message);
  note_growth(store_.bytes() - before);
  return stored;
}

// Within one turn, thousands of clients may get bytes that they cannot share. Closing others would free nothing before
// the end of that turn.
bool MessageBacklog::admits(Client& client, size_t own_bytes) {
  constexpr size_t kShortOutputMax = 4096;
  if (added_own_bytes_ <= budget() || own_bytes_ / 3 * 2 <= budget() || !env_.settings.memory_budget().is_strict ||
      client.options.no_evict || recount(client) + own_bytes <= kShortOutputMax)
    return true;
  close(client);
  return false;
}

void MessageBacklog::note_pushed(Client& client, size_t bytes, size_t own_bytes) {
  auto& messages = client.messages;
  messages.unread_bytes += bytes;
  messages.own_bytes += own_bytes;
  own_bytes_ += own_bytes;
  added_own_bytes_ += own_bytes;
  note_growth(own_bytes);
  if (messages.unread_bytes > std::max(kOutputLowWater, furthest_.bytes) && messages.pace.is_prompt(env_.now.mono))
    furthest_ = {client.id, messages.unread_bytes};
}

// The output does not say which of its bytes are replies. These count as read first.
size_t MessageBacklog::recount(Client& client) {
  auto& messages = client.messages;
  messages.unread_bytes = std::min(messages.unread_bytes, connections_.unread_bytes(client));
  const size_t own = messages.unread_bytes == 0 ? 0 : std::min(messages.own_bytes, connections_.output_memory(client));
  own_bytes_ -= std::exchange(messages.own_bytes, own) - own;
  return own;
}

// A write does not wait for the readers of its keyspace events.
void MessageBacklog::end_delivery(std::string_view channel) {
  if (furthest_.id == 0 || channel.starts_with("__keyspace@") || channel.starts_with("__keyevent@")) return;
  Client* const reader = connections_.find_alive(furthest_.id);
  if (reader == nullptr) return;
  connections_.account(*reader);
  if (reader->messages.unread_bytes <= kOutputLowWater) return;
  const auto [noted, is_new] = reader_of_.insert_or_assign(protocol::key_hash(channel), reader->id);
  if (!is_new) return;
  // A burst for a pattern may use each channel once. So the confirmation of this very message has to name its channel,
  // and an arbitrary other one makes room.
  if (!paced_.empty()) paced_.insert(std::ranges::lower_bound(paced_, noted->first), noted->first);
  if (reader_of_.size() <= protocol::kPacedChannelsMax) return;
  const auto other = std::next(noted) == reader_of_.end() ? reader_of_.begin() : std::next(noted);
  std::erase(paced_, other->first);
  reader_of_.erase(other);
}

bool MessageBacklog::tick() {
  const Micros now = env_.now.mono;
  if (now < due_at_) return false;
  added_bytes_ = added_own_bytes_ = 0;
  std::vector<Client*> readers;
  size_t prompt_bytes = 0;
  for (const auto& [id, client] : connections_.by_id()) {
    auto& messages = client->messages;
    if (client->state.dead) discount(*client);
    if (client->state.dead || messages.unread_bytes == 0) continue;
    connections_.account(*client);
    if (messages.unread_bytes != 0) readers.push_back(client);
    if (messages.unread_bytes <= kOutputLowWater) {
      messages.pace.note_caught_up();
      continue;
    }
    messages.pace.note_behind(client->memory.written_bytes - env_.transport.unsent(client->conn), now);
    if (messages.pace.is_prompt(now)) prompt_bytes += messages.unread_bytes;
  }
  if (overflows(false) && connections_.find(closed_) == nullptr) close_furthest_behind(readers);
  const std::vector<uint64_t> before = std::exchange(paced_, {});
  const bool is_burst = std::min(prompt_bytes, bytes()) > budget() / 4;
  pace(is_burst);
  // Nobody reports output that the system takes bit by bit.
  const Micros pause = std::max(kMicrosPerMilli, static_cast<Micros>(connections_.by_id().size() / 2));
  due_at_ = is_burst || (closed_ != 0 && overflows(false)) ? now + pause : kNever;
  return paced_ != before;
}

void MessageBacklog::pace(bool is_needed) {
  std::erase_if(reader_of_, [&](const auto& one) {
    const Client* const reader = is_needed ? connections_.find_alive(one.second) : nullptr;
    return reader == nullptr || reader->messages.unread_bytes <= kOutputLowWater ||
           !reader->messages.pace.is_prompt(env_.now.mono);
  });
  for (const auto& [channel, reader] : reader_of_) paced_.push_back(channel);
}

// Stored messages are freed only when all their readers are gone. So the readers that are about equally far behind go
// together, and the next ones only if that has not been enough.
void MessageBacklog::close_furthest_behind(std::vector<Client*>& readers) {
  const size_t share = budget() / std::max<size_t>(readers.size(), 1);
  std::erase_if(readers, [share](const Client* one) {
    return std::max(one->messages.unread_bytes, one->messages.own_bytes) <= share;
  });
  const auto rank = [this](const Client* one) {
    return std::pair(!one->options.no_evict, !one->messages.pace.is_prompt(env_.now.mono));
  };
  std::ranges::sort(readers, std::greater(),
                    [&](const Client* one) { return std::tuple(rank(one), one->messages.unread_bytes, one->id); });
  closed_ = 0;
  for (Client* const client : readers) {
    const Client* const first = readers.front();
    if (!overflows(client->messages.pace.is_prompt(env_.now.mono)) || rank(client) != rank(first) ||
        client->messages.unread_bytes < first->messages.unread_bytes / 8 * 7)
      return;
    close(*client);
    discount(*client);
    if (closed_ == 0) closed_ = client->id;  // the dead are removed in reverse order
  }
}

void MessageBacklog::close(Client& client) {
  env_.log.stranger_warning(concat("closed client ", client.id, " at ", env_.transport.peer_name(client.conn),
                                   ": it was ", client.messages.unread_bytes,
                                   " bytes behind when unread messages filled their memory"));
  ++connections_.counters().evicted_clients;
  connections_.kill(client);
}

}  // namespace chainring::session
