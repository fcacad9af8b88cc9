// The part of TransactionLeader that keeps the transactions without an attempt, and ends waits that take too long
// [named-waits].
#include <algorithm>

#include "node/transaction/leader.h"

namespace chainring::node {
namespace {

// Before the next attempt, where no event says that the cause of a wait is gone.
constexpr Micros kPause = 2 * kMicrosPerMilli;

}  // namespace

void TransactionLeader::unlist(const Running& running) {
  paused_.erase({running.begins_at, running.number});
  due_.erase(running.number);
  heavy_.erase(running.number);
}

void TransactionLeader::make_due(Running& running) {
  unlist(running);
  running.begins_at = 0;
  due_.insert(running.number);
}

// REQUIRES: it has no attempt. Unless the cause is its turn, it is the first of its queue.
void TransactionLeader::wait(Running& running, Cause cause) {
  if (cause == Cause::output) running.waiting.end(WaitKind::queue);  // its router decides how long that takes
  running.waiting.begin(cause, view_.now.mono);
  if (!GroupQueues::is_first(running)) return;
  if (cause == Cause::turn || cause == Cause::room || cause == Cause::keys || is_out_of_patience(running))
    return make_due(running);
  unlist(running);
  if (cause == Cause::bytes) return static_cast<void>(heavy_.insert(running.number));
  if (cause == Cause::output || cause == Cause::receipt) set_aside(running);  // other routers may have room
  Micros pause = cause == Cause::output ? kCheckInterval / 4 : kPause;
  if (cause == Cause::log) pause = view_.request_timeout();  // only a new cluster map can show a log that counts
  running.begins_at = view_.now.mono + pause;
  paused_.emplace(running.begins_at, running.number);
}

// [work-needs-room]. Held replies count too, because one acknowledgement can put all of them on the link.
std::optional<Cause> TransactionLeader::lack_of_room(const Running& running) {
  const Destination& to = running.requested.to;
  // A request of another client waits for the link twice: before it begins, and with its reply.
  if (2 * to.receiver->backlog(to) + store_.committer.outbox().bytes() > store_.memory.queue_bytes_max())
    return Cause::output;
  if (needs_receipt(running)) return Cause::receipt;
  if (waits_for_bytes(running)) return Cause::bytes;
  return has_room() ? std::nullopt : std::optional(Cause::room);
}

bool TransactionLeader::needs_receipt(const Running& running) {
  const RequestContext& write = running.requested;
  return write.number != 0 &&
         store_.chains().senders().needs_receipt(write.slot, write.sender, write.number, write.answered_below, true);
}

bool TransactionLeader::is_out_of_patience(const Running& running) const {
  if (running.attempt != nullptr || running.is_member || running.position.earlier != nullptr) return false;
  const WaitRule rule = running.waiting.rule();
  if (running.fails_fast && rule.fails_followers) return true;
  const Micros since = std::max(running.waiting.since(), rule.kind == WaitKind::queue ? concluded_at_ : 0);
  return since <= view_.now.mono - rule.patience(view_.request_timeout());
}

// The later transactions of its client have waited for the same outage [pipeline-fails-together].
void TransactionLeader::give_up(Running& running) {
  const WaitRule rule = running.waiting.rule();
  if (rule.error.empty()) return send_back(running);
  if (rule.kind == WaitKind::outage) {
    for (Running* later = running.position.later; later != nullptr; later = later->position.later)
      later->fails_fast = true;
  }
  refuse(running, rule.error);
}

void TransactionLeader::tell_sender(Running& running) {
  running.tells_at = view_.now.mono + view_.request_timeout() / 2;
  if (view_.lacks_steady_lease()) return;
  const Destination& to = running.requested.to;
  const protocol::Reply told{to.request, store_.chains().epoch(running.requested.slot), protocol::ReplyStatus::in_line};
  messenger_.send(to.link, protocol::FrameType::reply, encode(told));
}

// [group-apart]: neither the members of a slow attempt nor those behind them wait for its end.
void TransactionLeader::check_pace(Running& first) {
  if (view_.now.mono < first.group.since + slow_after()) return;
  first.waiting.end(WaitKind::outage);
  carry(first, 0);
  first.group.is_shared ? break_up(first) : set_aside(first);
}

// A sender gives its request up after request-timeout-ms without a message, and then nobody knows whether it ran. So it
// is told in time that the transaction is in flight, or that is refused before [abort-is-told].
void TransactionLeader::check_timeouts() {
  const Micros now = view_.now.mono;
  check_at_ = running_.empty() ? kNever : now + kCheckInterval;
  const Micros timeout = view_.request_timeout();
  uint64_t number = 0;
  for (auto at = running_.begin(); at != running_.end(); at = running_.upper_bound(number)) {
    Running& running = at->second;
    number = running.number;
    if (running.attempt != nullptr) check_pace(running);
    // An attempt may take any time while it gets on: a script runs until SCRIPT KILL, as in one slot.
    const WaitRule stalled = rule_for(Cause::turn);
    if (running.attempt != nullptr && running.attempt->waits_since() <= now - stalled.patience(timeout)) {
      refuse(running, stalled.error);
      continue;
    }
    if (is_out_of_patience(running)) {
      give_up(running);
      continue;
    }
    if (now >= running.tells_at) tell_sender(running);
    if (running.attempt == nullptr && running.begins_at <= now && GroupQueues::is_first(running)) {
      start_attempt(running);  // also without room, because its home may have moved
    }
  }
}

Micros TransactionLeader::next_tick() const {
  if ((!due_.empty() || (!heavy_.empty() && has_room_for_bytes())) && has_room()) return view_.now.mono;
  return paused_.empty() ? check_at_ : std::min(check_at_, paused_.begin()->first);
}

}  // namespace chainring::node
