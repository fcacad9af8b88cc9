#include "coordinator/requests/propagation.h"

#include <algorithm>
#include <utility>

#include "coordinator/requests/sync_promise.h"

namespace chainring::coordinator {

void Propagation::answer_when_known(const Origin& origin, std::string reply, Subjects subjects) {
  answers_.push_back({origin, std::move(reply), state_.shared_revision(), subjects.users ? state_.users_revision() : 0,
                      leases_.all_expired_at(env_.now.mono), subjects.logs});
  tick();
}

void Propagation::tick() {
  std::erase_if(answers_, [this](HeldAnswer& one) {
    one.due_at = known_at(one);
    if (one.due_at > env_.now.mono || (one.awaits_logs && awaits_logs(one))) return false;
    for (const auto& [conn, peer] : peers_.all()) {
      if (peer.relies_on_queries())
        peers_.find(conn)->users_promised = std::max(peer.users_promised, one.users_revision);
    }
    replies_.done(one.origin, one.reply);
    return true;
  });
}

// The first copies into a log can take minutes, and a router lets a request time out unless it hears of it.
bool Propagation::awaits_logs(HeldAnswer& answer) {
  const SyncPromise promise = sync_promise_of(state_);
  if (promise == SyncPromise::fails) answer.reply = protocol::error_reply(kSyncPromiseFails);
  if (promise != SyncPromise::under_way) return false;
  if (env_.now.mono >= answer.tell_at) {
    answer.tell_at = env_.now.mono + env_.micros(Setting::heartbeat_ms);
    if (answer.origin.link != kNoConn) replies_.answer(answer.origin, ReplyStatus::in_line, {});
  }
  answer.due_at = answer.tell_at;
  return true;
}

// A node without a lease serves nothing, and it learns all changes before it gets the next one.
bool Propagation::nodes_know(uint64_t revision) const {
  return std::ranges::all_of(state_.ring().members(), [&](const Member& member) {
    if (leases_.lapsed(member.listed.id, env_.now.mono)) return true;
    const Peer* peer = peers_.find(peers_.link_of(member.listed.incarnation));
    return peer != nullptr && peer->shared_revision >= revision;
  });
}

// The requests of a silent router go to nodes that know the change. But routers and coordinators check users by
// themselves, so for users it also counts what they were told on a link that has closed, or by an earlier leader.
Micros Propagation::known_at(const HeldAnswer& answer) const {
  const Micros now = env_.now.mono;
  Micros at = nodes_know(answer.revision) ? now : answer.leases_end_at;
  Micros users_at = std::max(leases_.inherited_until(), peers_.closed_link_heard_at() + leases_.length());
  for (const auto& [conn, peer] : peers_.all()) {
    if (peer.who.role == PeerRole::router && peer.shared_revision < answer.revision)
      at = std::max(at, peer.heard_at + leases_.lease_us());
    if (peer.relies_on_queries() && peer.users_revision < answer.users_revision)
      users_at = std::max(users_at, peer.heard_at + leases_.length());
  }
  if (answer.users_revision == 0) return at;
  const bool is_known_here = user_feed_.own_revision() >= answer.users_revision;  // or else later in this turn
  return std::max(at, is_known_here ? std::min(users_at, answer.leases_end_at) : now + 1);
}

Micros Propagation::next_tick() const {
  Micros next = kNever;
  for (const HeldAnswer& one : answers_) next = std::min(next, one.due_at);
  return next;
}

void Propagation::abort_requests() {
  for (const HeldAnswer& one : std::exchange(answers_, {})) replies_.answer(one.origin, ReplyStatus::unsettled, {});
}

}  // namespace chainring::coordinator
