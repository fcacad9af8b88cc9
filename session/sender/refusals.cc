#include "session/sender/refusals.h"

#include "protocol/reply.h"
#include "session/users/judge.h"

namespace chainring::session {

// Nobody knows the user of a client that is gone, and nobody waits for its requests.
bool Refusals::follow_users(const Judge& judge, RequestPool& requests) {
  const protocol::UserList& list = judge.users().list();
  judge_ = list.is_in_use() ? &judge : nullptr;
  if (std::exchange(revoked_at_, list.revoked_at) == list.revoked_at) return false;
  for (Outstanding& request : requests) {
    const Ticket ticket = request.to.ticket;
    request.user = judge.user_of_scripts(ticket);
    if (request.is_forbidden) continue;
    request.is_forbidden = judge.is_orphan(ticket) || !judge.refusal_now(ticket, request.raw()).empty();
    forbidden_ += request.is_forbidden ? 1 : 0;
  }
  return true;
}

uint64_t Refusals::users_revision() const { return judge_->users().list().revision; }

[[gnu::noinline]] bool Refusals::refuse_new(const Recipient& to, const RawRequest& request) {
  std::string error;
  if (const Quarantine::Entry* const crash = crash_of(request)) {
    error = quarantine_.refusal(*crash);
  } else if (judge_ != nullptr && revoked_at_ != 0) {
    error = judge_->refusal_now(to.ticket, request);
  }
  if (!error.empty()) replies_.emplace_back(to, protocol::error_reply(error));
  return !error.empty();
}

void Refusals::add(Outstanding& request, Ticket ticket, const protocol::UserRef* user) const {
  request.quarantine_version = 0;
  request.is_forbidden = false;
  if (judge_ != nullptr) request.user = user != nullptr ? *user : judge_->user_of_scripts(ticket);
}

// A parked request is checked often, so it is hashed only once for each version of the list.
[[gnu::noinline]] bool Refusals::look_up_crash(Outstanding& request) const {
  if (std::exchange(request.quarantine_version, quarantine_.version()) != quarantine_.version()) {
    request.quarantined = crash_of(request.raw()) != nullptr;
  }
  return request.quarantined;
}

// A request under which two members lapsed may be what stopped them. A member may be silent while others serve the
// place without it. Then it is about to lapse, or will turn out to be alive; the sender waits for that.
Refusals::Poison Refusals::check_poison(Outstanding& request, Micros now) const {
  if (is_refused(request)) return Poison::confirmed;
  Poison poison = Poison::confirmed;
  for (const MemberId member : request.lost_at) {
    if (member == kNoMember) return Poison::clear;
    if (lanes_.has_lapsed(member)) continue;
    const Lane* const head = lanes_.lane(request.place);
    const bool replaced = head == nullptr || head->member() != member;
    if (!replaced || !lanes_.may_be_about_to_lapse(member, now)) return Poison::clear;
    poison = Poison::suspected;
  }
  return poison;
}

std::optional<Refusals::Error> Refusals::error_of(const Outstanding& request, bool is_unknown) const {
  const Quarantine::Entry* const crash = crash_of(request.raw());
  if (request.is_forbidden && !is_unknown)
    return Error{Ending::replied, protocol::error_reply(protocol::errors::kRightRevoked)};
  if (crash == nullptr) return std::nullopt;
  if (request.may_have_run || request.was_lost())
    return Error{Ending::unknown, protocol::error_reply(Quarantine::unknown_outcome(*crash))};
  return Error{Ending::replied, protocol::error_reply(quarantine_.refusal(*crash))};
}

}  // namespace chainring::session
