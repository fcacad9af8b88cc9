// What all processes share: scripts and functions [shared-scripts], and what clients set for all at a router
// [shared-settings].

#include <algorithm>
#include <string>
#include <utility>

#include "coordinator/coordinator.h"
#include "protocol/command/command.h"
#include "protocol/reply.h"

namespace chainring::coordinator {

// Of all nodes; nullptr when none has told one.
const protocol::RunningFunction* Coordinator::longest_function() const {
  const protocol::RunningFunction* longest = nullptr;
  for (const auto& [conn, peer] : peers_) {
    for (const protocol::RunningFunction& one : peer.functions) {
      if (longest == nullptr || one.runs_for > longest->runs_for) longest = &one;
    }
  }
  return longest;
}

bool Coordinator::concerns_all(protocol::CommandId command) {
  return concerns_scripts(command) || protocol::sets_for_all(command);
}

void Coordinator::run_shared(LockRequest request) {
  const auto propose = [&](auto entry) {
    if (!entry.ok()) {
      return answer(request.origin, protocol::ReplyStatus::done, protocol::error_reply(entry.status().message()));
    }
    entry->sender = request.sender;
    entry->number = request.number;
    entry->answered_below = request.answered_below;
    entry->sent = request.sent;
    const auto index = propose_entry(encode_entry(*entry));
    if (!index) return answer(request.origin, protocol::ReplyStatus::bounced, {});
    shared_requests_.emplace(*index, std::move(request));
  };
  if (concerns_scripts(request.spec->id)) return propose(plan_scripts(request.command(), state_.scripts().catalogue()));
  propose(plan_settings(request.command(), lock_service_.time()));
}

// A process may still go by what has changed. So the answer waits until all have said that they know.
void Coordinator::on_shared_applied(raft::Index index, const LockOutcome& outcome) {
  const uint64_t revision = state_.shared_revision();
  if (std::exchange(told_shared_revision_, revision) != revision && leading_) tell_shared();
  const auto waiting = shared_requests_.find(index);
  if (waiting == shared_requests_.end()) return;
  const LockRequest request = std::move(waiting->second);
  shared_requests_.erase(waiting);
  if (outcome.expired) return answer(request.origin, protocol::ReplyStatus::expired, {});
  std::string reply = outcome.reply.resp;
  if (reply.empty()) reply = state_.scripts().read(request.command(), longest_function());
  // Also when this entry changed nothing: an earlier one may have, which a leader before this one did not answer.
  const protocol::CommandId command = request.spec->id;
  if (!takes_scripts_back(command) && !protocol::sets_for_all(command)) {
    return answer(request.origin, protocol::ReplyStatus::done, reply);
  }
  const Micros until = now_.mono + leases_.lease_us() + leases_.margin_us();
  shared_answers_.push_back({request.origin, std::move(reply), revision, until});
  answer_shared();
}

// Nodes hear of a pause a little later than routers, with their next lease. So hardly any write comes to a head that
// holds it back already, where all that its router sends behind it for the slot would have to wait.
void Coordinator::tell_shared() {
  const bool paused = state_.shared_settings().pause_left(lock_service_.time()) > 0;
  for (const auto& [conn, peer] : peers_) {
    const bool is_router = peer.who.role == session::PeerRole::router;
    if (is_router || (peer.who.role == session::PeerRole::node && !paused)) tell_shared(conn, {});
  }
}

protocol::Shared Coordinator::shared() const {
  const SharedSettings& settings = state_.shared_settings();
  protocol::Shared said;
  said.revision = state_.shared_revision();
  said.scripts.revision = state_.scripts().revision();
  said.scripts.flushes = state_.scripts().flushes();
  said.settings = settings.settings();
  said.resets = settings.resets();
  return said;
}

void Coordinator::tell_shared(ConnId conn, const PendingGrant& asked) {
  std::string* const out = transport_.output(conn);
  if (out == nullptr) return;
  protocol::Shared said = shared();
  said.scripts.asked_at = asked.sent_at;
  for (const std::string& name : asked.wanted_scripts) said.scripts.known.push_back(state_.scripts().find(name));
  said.pause_ms = state_.shared_settings().pause_left(lock_service_.time());
  said.pauses_all = state_.shared_settings().pauses_all();
  if (said.pause_ms > 0) said.readers = state_.scripts().readers();
  protocol::append_frame(*out, protocol::FrameType::shared, said, {});
}

// Before a lease is granted. The round that confirms the leadership began after the heartbeat came, so nothing is
// missing that was set or loaded before.
void Coordinator::tell_shared(const PendingGrant& pending) {
  if (pending.wanted_scripts.empty() && pending.shared_revision == state_.shared_revision()) return;
  tell_shared(pending.conn, pending);
}

// When this process may be ignored that does not know of the revision: now, or when it has been silent for long enough.
// A node without a lease serves nothing, and learns all before the next one. By `until` no lease is left that is older
// than the change. A router that is not heard goes by heads that know.
Micros Coordinator::ignored_at(const Peer& peer, uint64_t revision) const {
  if (peer.who.role != session::PeerRole::router || peer.shared_revision >= revision) return now_.mono;
  return peer.heard_at + leases_.lease_us();
}

void Coordinator::answer_shared() {
  const auto all_nodes_know = [this](uint64_t revision) {
    return std::all_of(state_.ring().members().begin(), state_.ring().members().end(), [&](const Member& member) {
      if (leases_.lapsed(member.listed.id, now_.mono)) return true;
      const auto peer = peers_.find(link_of(member.listed.incarnation));
      return peer != peers_.end() && peer->second.shared_revision >= revision;
    });
  };
  std::erase_if(shared_answers_, [&](SharedAnswer& one) {
    const bool nodes_know = now_.mono >= one.until || all_nodes_know(one.revision);
    one.look_at = nodes_know ? now_.mono : one.until;
    for (const auto& [conn, peer] : peers_) one.look_at = std::max(one.look_at, ignored_at(peer, one.revision));
    if (one.look_at > now_.mono) return false;
    answer(one.origin, protocol::ReplyStatus::done, one.reply);
    return true;
  });
}

Micros Coordinator::next_shared_tick() const {
  Micros next = kNever;
  for (const SharedAnswer& one : shared_answers_) next = std::min(next, one.look_at);
  return next;
}

}  // namespace chainring::coordinator
