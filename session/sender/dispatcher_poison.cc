// The part of Dispatcher that decides which requests are not sent again: those that may stop or crash one member after
// the other, and those that have become forbidden.
#include <algorithm>

#include "session/sender/dispatcher.h"
#include "session/users/judge.h"

namespace chainring::session {

// A request that has crashed a process is not tried again [crash-once]. A request under which two members lapsed may be
// what stopped them, and is not tried again either [short-turns]. A member may be silent while others serve the place
// without it. Then it is about to lapse, or will turn out to be alive; the router waits for that.
Dispatcher::PoisonCheck Dispatcher::check_poison(Outstanding& request, Micros now) const {
  if (is_refused(request)) return PoisonCheck::confirmed;
  PoisonCheck poison = PoisonCheck::confirmed;
  for (const MemberId member : request.lost_at) {
    if (member == kNoMember) return PoisonCheck::clear;
    if (lanes_.has_lapsed(member)) continue;
    const Lane* const head = lanes_.lane(request.place);
    const bool replaced = head == nullptr || head->member() != member;
    if (!replaced || !lanes_.may_be_about_to_lapse(member, now)) return PoisonCheck::clear;
    poison = PoisonCheck::suspected;
  }
  return poison;
}

// A parked request is checked often, so it is hashed only once for each version of the list.
[[gnu::noinline]] bool Dispatcher::look_up_crash(Outstanding& request) const {
  if (std::exchange(request.quarantine_version, quarantine_.version()) != quarantine_.version()) {
    request.quarantined = quarantine_.find(request.raw()) != nullptr;
  }
  return request.quarantined;
}

// These requests need not wait until the place is served again. There may be thousands of equal ones.
void Dispatcher::give_up_refused(SlotGate& gate, const Flow& flow) {
  std::vector<Outstanding*> poison;
  for (Outstanding* request = flow.first; request != nullptr; request = request->own_next) {
    if (request->stage == Stage::parked && is_refused(*request)) poison.push_back(request);
  }
  for (Outstanding* const request : poison) {
    unpark(*request);
    finish_unanswered(gate, *request);
  }
}

// Nobody knows the user of a client that is gone, and nobody waits for its requests. Requests that were bounced for
// their revision may leave at once.
void Dispatcher::follow_users(const Judge& judge, Micros now) {
  const protocol::UserList& list = judge.users().list();
  judge_ = list.is_in_use() ? &judge : nullptr;
  if (std::exchange(revoked_at_, list.revoked_at) == list.revoked_at) return;
  for (Outstanding& request : pool_) {
    const Ticket ticket = request.to.ticket;
    request.user = judge.user_of_scripts(ticket);
    if (request.is_forbidden) continue;
    request.is_forbidden = judge.is_orphan(ticket) || !judge.refusal_now(ticket, request.raw()).empty();
    forbidden_ += request.is_forbidden ? 1 : 0;
  }
  on_open(now);
}

void Dispatcher::schedule_recheck(Micros now) { next_retry_ = std::min(next_retry_, now + RetryTimer::kFirst); }

}  // namespace chainring::session
