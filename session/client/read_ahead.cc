#include "session/client/read_ahead.h"

#include <utility>

namespace chainring::session {
namespace {

// A client that has read nothing for this time may still be sending.
constexpr Micros kStillSendsAfter = 100 * kMicrosPerMilli;
// One that sends less in that time does not wait for this process.
constexpr size_t kSentBytesMin = 2048;
constexpr size_t kPipelineBytesMax = size_t{128} << 20;

}  // namespace

bool ReadAhead::may_send(ClientId id, const Held& held) const {
  const MemoryBudget& budget = env_.settings.memory_budget();
  const auto half = static_cast<size_t>(budget.clients / 2);
  if (budget.is_strict) return id == turn_ && ahead_bytes_ < half;
  return held.input_bytes < kPipelineBytesMax && (id == turn_ || held_.size() * kPipelineBytesMax < half);
}

bool ReadAhead::on_input(Client& client) {
  const auto found = held_.find(client.id);
  if (found == held_.end()) return false;
  Held& held = found->second;
  const size_t bytes = env_.transport.input(client.conn).size();
  const size_t before = std::exchange(held.input_bytes, bytes);
  const size_t added = bytes - std::min(bytes, before);
  held.received_bytes += added;
  held.sends |= held.received_bytes >= kSentBytesMin;
  if (client.id == turn_) ahead_bytes_ += added;
  connections_.account(client);
  return !held.sends || may_send(client.id, held);
}

void ReadAhead::tick() {
  if (due_at_ != kNever && env_.now.mono < due_at_) return;
  due_at_ = kNever;
  if (!room_.is_tight() && !connections_.may_have_much_unread() && held_.empty()) return;
  due_at_ = env_.now.mono + kStillSendsAfter;
  find_held();
  give_turns();
}

void ReadAhead::find_held() {
  std::map<ClientId, Held> held;
  std::set<ClientId> ahead;
  ahead_bytes_ = 0;
  for (const auto& [id, client] : connections_.by_id()) {
    const auto& state = client->state;
    if (state.dead) continue;
    connections_.account(*client);
    connections_.note_reading(*client);
    const size_t bytes = env_.transport.input(client->conn).size();
    if ((id == turn_ || ahead_.contains(id)) && bytes > kOutputLowWater) {
      ahead.insert(id);
      ahead_bytes_ += bytes;
    }
    if (!state.stalled || state.closing || state.leaving) continue;
    if (client->memory.unread_since > env_.now.mono - kStillSendsAfter) continue;
    if (client->holds.has(HoldReason::output) || connections_.leaves_much_unread(*client) || room_.is_tight())
      held[id] = {bytes, held_[id].sends};
  }
  held_ = std::move(held);
  ahead_ = std::move(ahead);
}

// Clients that wait for their turn have not stalled, as long as the others get on [only-stalled-closed].
void ReadAhead::give_turns() {
  const bool has_moved = std::exchange(last_ahead_bytes_, ahead_bytes_) != ahead_bytes_;
  if (const auto last = held_.find(turn_); last == held_.end() || !last->second.sends) turn_ = 0;
  std::set<ClientId> senders;
  for (auto& [id, held] : held_) {
    Client& client = *connections_.find(id);
    if (held.sends) {
      if (turn_ == 0) turn_ = id;
      if (has_moved) client.memory.unread_since = env_.now.mono - kStillSendsAfter;
      senders.insert(id);
      held.sends = !may_send(id, held);
    }
    if (!held.sends && held.input_bytes < kPipelineBytesMax) env_.transport.set_reading(client.conn, true);
  }
  room_.set_senders(std::move(senders));
}

}  // namespace chainring::session
