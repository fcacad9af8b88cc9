#include "node/lock_forward.h"

#include <algorithm>

#include "base/text.h"
#include "protocol/frame.h"
#include "protocol/reply.h"

namespace chainring::node {
namespace {

constexpr std::string_view kNotRun =
    "TRYAGAIN the coordinators have no leader within reach; the command was not executed, try again";

}  // namespace

bool LockForward::submit(const Submission& submission) {
  if (requests_.size() == kRequestsMax || bytes_ + submission.bytes.size() > kRequestBytesMax) return false;
  Request request;
  request.to = submission.to;
  request.db = submission.db;
  request.flags = submission.flags;
  request.deadline = submission.deadline;
  request.bytes = submission.bytes;
  if ((submission.flags & protocol::kRequestWrite) != 0) {
    request.number = next_number_++;
    numbers_.insert(request.number);
  }
  bytes_ += request.bytes.size();
  waiting_.insert(next_id_);
  requests_.emplace(next_id_++, std::move(request));
  return true;
}

void LockForward::send(std::string& out, Micros now) {
  if (waiting_.empty()) return;
  if (leader_unsure_) {
    const bool probing = waiting_.size() < requests_.size();
    if (probing || now < retry_at_) return;
    const uint64_t first = *waiting_.begin();
    waiting_.erase(waiting_.begin());
    return send_one(out, first, requests_.at(first));
  }
  for (const uint64_t id : waiting_) send_one(out, id, requests_.at(id));
  waiting_.clear();
}

void LockForward::send_one(std::string& out, uint64_t id, Request& request) {
  protocol::Request header;
  header.id = id;
  header.slot = protocol::kNoSlot;
  header.db = request.db;
  header.flags = request.flags;
  header.attempt = request.attempt = attempt_;
  header.epoch = request.term = term_;
  header.number = request.number;
  if (request.number != 0) header.answered_below = *numbers_.begin();
  if (request.number != 0 && request.may_have_run) header.flags |= protocol::kRequestResent;
  protocol::append_frame(out, protocol::FrameType::request, header, request.bytes);
  request.sent = true;
}

void LockForward::requeue(uint64_t id, Request& request) {
  request.sent = false;
  waiting_.insert(id);
}

void LockForward::link_changed() {
  for (auto& [id, request] : requests_) {
    if (!request.sent) continue;
    request.may_have_run = true;
    requeue(id, request);
  }
  retry_at_ = 0;
}

bool LockForward::on_reply(const protocol::Reply& reply, std::string_view body, Micros now) {
  const auto at = requests_.find(reply.id);
  if (at == requests_.end()) return reply.id < next_id_;  // given up
  Request& request = at->second;
  if (!request.sent) return false;
  const bool other_leader = reply.epoch != 0 && reply.epoch != request.term;
  if (reply.epoch != 0) term_ = reply.epoch;
  switch (reply.status) {
    case protocol::ReplyStatus::done:
      leader_unsure_ = false;
      finish(at, body);
      return true;
    case protocol::ReplyStatus::expired:  // it may have run, and its answer is not kept
      leader_unsure_ = false;
      finish(at, protocol::error_reply(protocol::errors::kOutcomeUnknown));
      return true;
    case protocol::ReplyStatus::in_line:
      leader_unsure_ = false;
      request.in_line = true;
      request.deadline = std::max(request.deadline, now + kInLineFor);
      return true;
    case protocol::ReplyStatus::unsettled:  // the leader that proposed it does not lead any more
      request.may_have_run = true;
      break;
    case protocol::ReplyStatus::not_leader:
    case protocol::ReplyStatus::bounced:
    case protocol::ReplyStatus::ask_head:   // not a status of lock requests
    case protocol::ReplyStatus::misplaced:  // neither are these
    case protocol::ReplyStatus::spans:
      break;
  }
  requeue(at->first, request);
  if (request.attempt != attempt_) return true;  // it left before the last refusal
  ++attempt_;
  // A leader refuses writes that do not name its term. This tells it, so nothing has to be waited for.
  leader_unsure_ = !other_leader;
  retry_at_ = now + (other_leader ? 0 : kRetryInterval);
  return true;
}

void LockForward::finish(Requests::iterator at, std::string_view reply) {
  const session::Ticket to = at->second.to;
  numbers_.erase(at->second.number);
  waiting_.erase(at->first);
  bytes_ -= at->second.bytes.size();
  requests_.erase(at);
  receiver_.lock_answered(to, reply);
}

void LockForward::tick(Micros now) {
  for (auto at = requests_.begin(); at != requests_.end();) {
    const auto here = at++;
    const Request& request = here->second;
    if (request.deadline > now && request.in_line) continue;
    if (request.deadline > now) return;  // and so are those of all behind it
    const bool unknown = request.number != 0 && (request.sent || request.may_have_run);
    finish(here, protocol::error_reply(unknown ? protocol::errors::kOutcomeUnknown : kNotRun));
  }
}

Micros LockForward::next_tick() const {
  if (requests_.empty()) return kNever;
  Micros deadline = kNever;
  for (const auto& [id, request] : requests_) {
    deadline = std::min(deadline, request.deadline);
    if (!request.in_line) break;
  }
  const bool retries = leader_unsure_ && waiting_.size() == requests_.size();
  return retries && retry_at_ != 0 ? std::min(deadline, retry_at_) : deadline;
}

}  // namespace chainring::node
