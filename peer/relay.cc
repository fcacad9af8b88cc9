#include "peer/relay.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/text.h"

namespace chainring::peer {

Relays::~Relays() {
  for (const auto& [conn, other] : other_end_) transport_.close(conn);
}

void Relays::answer(Log& log, LoggedRefusals& logged, ConnId near, std::span<const std::string> words,
                    const PeerIdentity& ours, bool known, Micros now) {
  const std::optional<Address> to = relay_target(words);
  ASSERT(to.has_value(), "the dialler names the process that it wants to reach");
  const bool can_relay = known && !to->host.empty();
  const std::optional<PeerIdentity> who = answer_peer(transport_, log, logged, near, words, ours, count(), kCircuitsMax,
                                                      can_relay ? "" : "the relay target is not part of this cluster");
  if (!who) return;
  log.debug(concat("relaying the link of ", role_name(who->role), ' ', who->id, " to ", to->host, ':', to->port));
  open(near, *to, now);
}

void Relays::open(ConnId near, const Address& to, Micros now) {
  const ConnId far = transport_.connect(to);
  circuits_.emplace(near, Circuit{far, false, now + kReachWithin});
  other_end_[near] = far;
  other_end_[far] = near;
}

void Relays::on_event(const NetEvent& event, Micros now) {
  const ConnId other = other_end_.at(event.conn);
  const bool is_near = circuits_.contains(event.conn);
  const ConnId near = is_near ? event.conn : other;
  Circuit& circuit = circuits_.at(near);
  switch (event.kind) {
    case NetEvent::Kind::connected:
      circuit.reached = true;
      circuit.give_up_at = now + kIdleMax;
      return carry(near, circuit.far);  // bytes that came meanwhile
    case NetEvent::Kind::input:
      if (!circuit.reached) return;
      if (is_near) circuit.give_up_at = now + kIdleMax;
      return carry(event.conn, other);
    case NetEvent::Kind::drained:
      return transport_.set_reading(other, true);
    case NetEvent::Kind::closed:
      // What the far end sent before it closed still reaches the near end: it may be the reason of a refusal. The near
      // end's last bytes are dropped, as it may have sent them by another way already.
      if (is_near) transport_.close(other);
      if (!is_near) transport_.close_after_flush(near);
      return forget(near);
    case NetEvent::Kind::accepted:
    case NetEvent::Kind::ended:
    case NetEvent::Kind::broken:
      return;
  }
}

void Relays::carry(ConnId from, ConnId to) {
  const std::string_view bytes = transport_.input(from);
  std::string* out = transport_.output(to);
  if (out == nullptr || bytes.empty()) return;
  out->append(bytes);
  transport_.consume(from, bytes.size());
  if (transport_.unsent(to) > kBacklogMax) transport_.set_reading(from, false);
}

void Relays::forget(ConnId near) {
  other_end_.erase(circuits_.at(near).far);
  other_end_.erase(near);
  circuits_.erase(near);
}

void Relays::tick(Micros now) {
  std::vector<ConnId> over;
  for (const auto& [near, circuit] : circuits_) {
    if (now >= circuit.give_up_at) over.push_back(near);
  }
  for (const ConnId near : over) {
    transport_.close(circuits_.at(near).far);
    transport_.close(near);
    forget(near);
  }
}

Micros Relays::next_tick() const {
  Micros next = kNever;
  for (const auto& [near, circuit] : circuits_) next = std::min(next, circuit.give_up_at);
  return next;
}

}  // namespace chainring::peer
