#include "session/sender/lock_waits.h"

#include "protocol/command/lock_call.h"
#include "protocol/wire/lock_messages.h"

#include "session/client/connections.h"
#include "session/users/judge.h"

namespace chainring::session {

using protocol::FrameType;

Micros LockWaits::request_timeout() const {
  return clients_.env().settings.number(Setting::request_timeout_ms) * kMicrosPerMilli;
}

void LockWaits::add(const ClientRequest& request) {
  const Result<protocol::LockCall> call = protocol::parse_lock_call(*request.command, request.args);
  ASSERT(call.ok(), "the session lets only well-formed commands wait");
  if (request.written != nullptr) request.written->add(kLockPlace);
  const auto db = static_cast<uint8_t>(
      request.db | (clients_.connections().marks().of(request.ticket.client) & protocol::kFollowerInDb));
  const uint64_t id = ++last_id_;
  const auto at = waits_.emplace_hint(
      waits_.end(), id, Wait{request.ticket, db, request.resp, std::string(request.bytes), request.came_at});
  set_give_up(at, request.came_at + call->wait * kMicrosPerMilli + request_timeout());
  by_client_[request.ticket.client] = id;
  unsent_.insert(id);
}

void LockWaits::set_give_up(Waits::iterator at, Micros time) {
  by_give_up_.erase({std::exchange(at->second.gives_up_at, time), at->first});
  by_give_up_.emplace(time, at->first);
}

void LockWaits::stop(ClientId client) {
  if (by_client_.empty() || !by_client_.contains(client)) return;
  const auto at = waits_.find(by_client_.at(client));
  if (!unsent_.contains(at->first)) leader_.post(FrameType::lock_leave, protocol::LockLeave{at->first});
  if (!clients_.has(client)) return finish(at, {});
  at->second.leaves = true;
  set_give_up(at, std::min(at->second.gives_up_at, clients_.env().now.mono + request_timeout()));
}

void LockWaits::finish(Waits::iterator at, std::string_view reply) {
  const Ticket ticket = at->second.ticket;
  by_client_.erase(ticket.client);
  by_give_up_.erase({at->second.gives_up_at, at->first});
  unsent_.erase(at->first);
  waits_.erase(at);
  clients_.complete(ticket, reply);
}

void LockWaits::on_reply(std::string_view payload, Micros now) {
  protocol::LockWaitReply reply;
  std::string_view body;
  if (!protocol::split_payload(payload, reply, body)) return;
  const auto at = waits_.find(reply.id);
  if (at == waits_.end()) {
    if (const auto grant = decode<protocol::LockGiveBack>(reply.give_back))
      leader_.post(FrameType::lock_give_back, *grant);
  } else if (reply.status == protocol::ReplyStatus::done) {
    finish(at, body);
  } else {
    unsent_.insert(reply.id);
    const bool has_new_term = reply.term != 0 && std::exchange(term_, reply.term) != reply.term;
    if (has_new_term || retry_at_ == 0) retry_at_ = has_new_term ? now : now + kRetryInterval;
  }
}

void LockWaits::ask(uint64_t id, Wait& wait, Micros now) {
  const ClientId client = wait.ticket.client;
  const std::string address = clients_.address_of(client);
  leader_.post(FrameType::lock_wait,
               protocol::LockWait{id, term_, client, address, wait.db, wait.resp, now - wait.came_at,
                                  clients_.users().list().revision},
               wait.bytes);
  if (wait.leaves) leader_.post(FrameType::lock_leave, protocol::LockLeave{id});
  wait.was_sent = true;
}

// A lock that was granted on an earlier link is not known here, and expires by its TTL [requests-state-revision].
void LockWaits::give_up_forbidden() {
  for (auto next = unsent_.begin(); next != unsent_.end();) {
    const auto at = waits_.find(*next++);
    const std::string error = clients_.judge().refusal_now(at->second.ticket, {at->second.bytes});
    if (!error.empty())
      finish(at, protocol::error_reply(at->second.was_sent ? protocol::errors::kOutcomeUnknown : error));
  }
}

void LockWaits::tick(Micros now) {
  if (std::exchange(link_, leader_.conn()) != link_) {
    for (const auto& [id, wait] : waits_) unsent_.insert(id);
    retry_at_ = 0;
  }
  if (now >= retry_at_) retry_at_ = 0;
  if (waits_.empty()) return;
  while (!by_give_up_.empty() && by_give_up_.begin()->first <= now) {
    const auto at = waits_.find(by_give_up_.begin()->second);
    if (!unsent_.contains(at->first)) leader_.post(FrameType::lock_leave, protocol::LockLeave{at->first});
    finish(at, protocol::error_reply(at->second.was_sent ? protocol::errors::kOutcomeUnknown
                                                         : protocol::errors::kClusterDown));
  }
  if (!leader_.open() || retry_at_ != 0) return;
  give_up_forbidden();
  // A wait begins when the earlier requests of its client are answered [client-order].
  std::erase_if(unsent_, [&](uint64_t id) {
    Wait& wait = waits_.at(id);
    if (!clients_.is_next(wait.ticket)) return false;
    ask(id, wait, now);
    return true;
  });
}

}  // namespace chainring::session
