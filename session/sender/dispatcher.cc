#include "session/sender/dispatcher.h"

#include <algorithm>
#include <iterator>

#include "base/check.h"
#include "base/text.h"
#include "protocol/reply.h"
#include "protocol/slot.h"
#include "session/sender/joint_reads.h"
#include "session/users/judge.h"

namespace chainring::session {
namespace {

// A slot with so many requests in flight is hot, so its reads do not prefer the head.
constexpr uint32_t kHotFrom = 4;

// See protocol::kRequestAddressed.
struct AddressedRequest : protocol::Request {
  std::string address;
  void fields(auto& a) {
    Request::fields(a);
    a(address);
  }
};

}  // namespace

Dispatcher::Dispatcher(Lanes& lanes, Receiver& receiver, const Quarantine& quarantine, Random& random, Place first)
    : lanes_(lanes),
      receiver_(receiver),
      quarantine_(quarantine),
      random_(random),
      queues_(first),
      joint_reads_(std::make_unique<JointReads>(*this)),
      not_run_reply_(protocol::error_reply(protocol::errors::kClusterDown)),
      unknown_reply_(protocol::error_reply(protocol::errors::kOutcomeUnknown)) {}

Dispatcher::~Dispatcher() = default;

size_t Dispatcher::outstanding() const { return pool_.size() + joint_reads_->size(); }

Outstanding& Dispatcher::keep(const Submission& submission) {
  Outstanding& request = pool_.add(submission.deadline);
  request.place = request.key_group = submission.place;
  if (is_unsharded_ && !submission.key.empty())
    request.key_group = static_cast<Place>(protocol::key_hash(submission.key) % kSlotCount);
  request.db = submission.db;
  request.no_touch = has_no_touch(submission.to.ticket.client);
  request.flags = submission.flags | more_flags_;
  request.may_have_run = false;
  request.misplaced = false;
  request.lost_at.fill(kNoMember);
  request.quarantine_version = 0;
  request.is_forbidden = false;
  if (judge_ != nullptr) {
    request.user = submission.user != nullptr ? *submission.user : judge_->user_of_scripts(submission.to.ticket);
  }
  request.alone = submission.alone;
  request.holds = false;
  request.was_sent = false;
  request.rank = submission.place == kLockPlace ? std::max(submission.rank, Rank::lock) : submission.rank;
  request.number = 0;
  request.to = submission.to;
  request.client = submission.client;
  request.bytes.assign(submission.bytes);
  return request;
}

void Dispatcher::discard(SlotQueue& queue, Outstanding& request) {
  queue.remove(request, last_requests_);
  order_.remove(request);
  pool_.remove(request);
  misplaced_ -= request.misplaced ? 1 : 0;
  forbidden_ -= request.is_forbidden ? 1 : 0;
}

void Dispatcher::look_ahead(std::span<const Place> places) {
  for (const Place place : places) {
    load_ahead(&queues_[place]);
    load_ahead(static_cast<const void*>(lanes_.chain(place).data()));
  }
  pool_.load_next(places.size());
}

void Dispatcher::look_ahead(Lane& lane, uint64_t id) {
  const std::span<InFlight* const> items = lane.next_answered(id);
  const auto for_each_request = [items](auto&& load) {
    for (const InFlight* const item : items) {
      // A placeholder for a forgotten request is on no lane.
      if (item != nullptr && item->kind == InFlight::Kind::request && item->lane != nullptr) {
        load(static_cast<const Outstanding&>(*item));
      }
    }
  };
  for_each_request([](const Outstanding& request) { load_whole(request); });
  for_each_request([this](const Outstanding& request) { load_ahead(&queues_[request.place]); });
}

[[gnu::noinline]] bool Dispatcher::refuse_at_once(const Submission& submission) {
  const RawRequest raw = submission.raw();
  std::string error;
  if (const Quarantine::Entry* const crash = quarantine_.find(raw)) {
    error = quarantine_.refusal(*crash);
  } else if (judge_ != nullptr && revoked_at_ != 0) {
    error = judge_->refusal_now(submission.to.ticket, raw);
  }
  if (!error.empty()) refused_.emplace_back(submission.to, protocol::error_reply(error));
  return !error.empty();
}

[[gnu::flatten, gnu::noinline]] void Dispatcher::submit(const Submission& submission, Micros now) {
  if ((!quarantine_.empty() || revoked_at_ != 0) && refuse_at_once(submission)) return;
  if (joint_due_ != kNever || (submission.flags & protocol::kRequestSpans) != 0) [[unlikely]] {
    if (joint_reads_->take_leg(submission, now)) return;
  }
  Outstanding& request = keep(submission);
  request.came_at = now;
  order_.add(request, submission.key, !request.alone && follows_read(request));
  if (!request.deferred) return enqueue(request, now);
  parked_bytes_ += request.cost();
}

// A leg that is still in flight goes to the same member again, because it may be crashing that one [crash-once].
void Dispatcher::submit_apart(Submission leg, const Past& past, Micros now) {
  leg.flags &= static_cast<uint16_t>(~protocol::kRequestSpans);
  if (refuse_at_once(leg)) return;
  Outstanding& read = keep(leg);
  read.came_at = past.came_at;
  read.lost(past.lost_at);
  order_.add(read, {});
  SlotQueue& queue = queues_[read.place];
  if (read.deferred) {
    parked_bytes_ += read.cost();
  } else if (past.lane != nullptr && reads_anywhere_ && !queue.has_unknown_outcome() &&
             queue.last_of(read.to.ticket.client, last_requests_) == nullptr) {
    queue.append(read, last_requests_);
    read.alone = read.replica_read = true;
    send(queue, read, *past.lane);
  } else {
    enqueue(read, now);
  }
}

void Dispatcher::enqueue(Outstanding& request, Micros now) {
  SlotQueue& queue = queues_[request.place];
  if (queue.empty()) request.alone = true;
  queue.append(request, last_requests_);
  if (queue.order_constraint(request).kind == SlotQueue::OrderConstraint::Kind::none) request.alone = true;
  if (!try_replica_read(queue, request)) queue_for_head(queue, request, now);
}

void Dispatcher::send(SlotQueue& queue, Outstanding& request, Lane& lane) {
  protocol::Request header = queue.header(request.place, request);
  if (judge_ != nullptr) {
    header.flags |= protocol::kRequestJudged;
    header.judged.revision = judge_->users().list().revision;
    if (request.user != nullptr) header.judged.user = request.user->name();
  }
  // A request that is to settle an unknown outcome must not pass the write in question [run-once].
  const bool names_client = is_unsharded_ || are_rules_changing_;
  request.passes_others = names_client && is_slot(request.place) && header.client == 0 && !queue.has_unknown_outcome();
  if (request.passes_others) {
    header.flags |= protocol::kPassesOthers;
    header.client = request.to.ticket.client;
  }
  if (request.no_touch && is_slot(request.place) && lane.version() >= kGrowthVersion)
    header.db |= protocol::kNoTouchInDb;
  queue.sent(request);
  request.sent_at = now_;
  const std::span<Lane* const> chain = lanes_.chain(request.place);
  if (request.is_write()) {
    // A head that seems to be alone may know of a tail by now, to which this router has closed the link.
    const Lane& tail = *chain.back();
    const bool head_answers = !tail.open() || &tail == &lane;
    request.tail = head_answers ? lane.member() : tail.member();
    if (head_answers) header.flags |= protocol::kRequestHeadAnswers;
  }
  if ((request.flags & protocol::kRequestWrite) == 0) ++(&lane == chain.front() ? reads_.at_heads : reads_.at_others);
  if (is_slot(request.place)) return lane.send_in_batch(request, header, request.bytes);
  send_to_leader(request, header, lane);
}

[[gnu::noinline]] void Dispatcher::send_to_leader(Outstanding& request, protocol::Request header, Lane& lane) {
  if (request.place == kLockPlace && request.is_write()) {
    AddressedRequest addressed{header, receiver_.address_of(request.to)};
    addressed.flags |= protocol::kRequestAddressed;
    return lane.send(request, protocol::FrameType::request, addressed, request.bytes, request.place);
  }
  lane.send(request, protocol::FrameType::request, header, request.bytes, request.place);
}

// Puts the request into the order of the place's head: it is sent, or parked.
void Dispatcher::queue_for_head(SlotQueue& queue, Outstanding& request, Micros now) {
  Lane* const lane = lanes_.lane(request.place);
  if (!queue.parked() && lane != nullptr && lane->open()) {
    // It waits for a read of its client [client-order], or because it may be poison.
    const bool waits = queue.must_wait(request) || check_poison(request, now) != PoisonCheck::clear;
    if (!waits) return send(queue, request, *lane);
    queues_.drain(queue, now);
  }
  parked_bytes_ += request.cost();
  queues_.park(queue, now);
}

// The member to which a read goes, other than `but` (nullptr excludes none). nullptr when the read must wait in the
// order of the head [client-order], or when no other member can be asked.
Lane* Dispatcher::reader_for(const SlotQueue& queue, Outstanding& read, const Lane* but) {
  const std::span<Lane* const> chain = lanes_.chain(read.place);
  if (!read.may_be_replica_read() || chain.size() < 2 || !reads_anywhere_) return nullptr;
  if (queue.has_unknown_outcome() || is_refused(read)) return nullptr;
  const SlotQueue::OrderConstraint order_constraint = queue.order_constraint(read);
  if (order_constraint.kind == SlotQueue::OrderConstraint::Kind::none) {
    const bool hot = queue.out() + queue.replica_reads() >= kHotFrom;
    return choose_reader(chain, read_locality_, but, random_, !hot);
  }
  return order_constraint.kind == SlotQueue::OrderConstraint::Kind::member && order_constraint.lane != but
             ? order_constraint.lane
             : nullptr;
}

// Sends the read to a member that may answer it; false when there is none. REQUIRES: the read is neither in flight nor
// parked.
bool Dispatcher::try_replica_read(SlotQueue& queue, Outstanding& read) {
  Lane* const lane = reader_for(queue, read, nullptr);
  if (lane == nullptr) return false;
  read.replica_read = true;
  send(queue, read, *lane);
  return true;
}

[[gnu::flatten]] void Dispatcher::on_reply(Outstanding& request, const protocol::Reply& reply, std::string_view body,
                                           Micros now) {
  const Activity activity(request);
  SlotQueue& queue = queues_[request.place];
  const bool is_outdated = is_slot(request.place) && reply.epoch < queue.epoch();  // [lease-check]
  const bool overtakes = !request.replica_read && !request.is_write() && queue.would_overtake(request);
  const bool is_usable = reply.status == protocol::ReplyStatus::done && !is_outdated && !overtakes;
  if (!is_usable || !take_answer(queue, request, reply.epoch, body))
    return on_refusal(queue, request, reply, body, now);
  if (queue.parked()) advance_parked(queue, now);
}

// The reply cannot go to the client.
[[gnu::noinline]] void Dispatcher::on_refusal(SlotQueue& queue, Outstanding& request, const protocol::Reply& reply,
                                              std::string_view body, Micros now) {
  if (request.replica_read) {
    if (reply.status == protocol::ReplyStatus::ask_head) ++reads_.referred;
    redirect_to_head(queue, request, now);
    return advance_parked(queue, now);
  }
  switch (reply.status) {
    case protocol::ReplyStatus::done:
      break;
    case protocol::ReplyStatus::expired:  // the head gave it up, or it may have run and its answer was not kept
      queue.came_back(request);
      queue.note_unknown_outcome();
      request.is_numbered_read() ? finish(queue, request, Ending::not_run, not_run_reply_)
                                 : finish(queue, request, Ending::unknown, unknown_reply_);
      return advance_parked(queue, now);
    case protocol::ReplyStatus::spans:
      queue.bounced(request);
      if (queue.out() > 1) queues_.park(queue, now);  // what is in flight behind it will be bounced
      return hand_over(queue, request, [&](Submission& anew) { receiver_.returned(anew, Return::spans); }, now);
    case protocol::ReplyStatus::misplaced:
      request.may_have_run = false;
      if (const auto slot = parse_uint(body); slot && queues_.has_slot(*slot)) {
        const auto move = [&](Submission& anew) {
          anew.place = static_cast<Place>(*slot);
          submit(anew, now);
        };
        return hand_over(queue, request, move, now);
      }
      if (!request.misplaced && receiver_.is_misplaced(request)) mark_misplaced(request);
      [[fallthrough]];
    case protocol::ReplyStatus::bounced:
    case protocol::ReplyStatus::not_leader:
      take_back(queue, request);
      parked_bytes_ += request.cost();
      queues_.park(queue, now);
      if (request.is_numbered_read() && !request.may_have_run) queue.take_number_back(request);
      retry_held_reads(queue, request, now);
      if (queue.bounced(request)) {
        RetryTimer& retry = queues_.retry_of(queue);
        if (is_slot(request.place)) queue.learn(reply.epoch);  // the table may come late
        const bool other_leader = !is_slot(request.place) && reply.epoch != 0 && reply.epoch != queue.epoch();
        if (other_leader) queue.restart_epochs(reply.epoch);  // it refuses writes that do not name its term
        // The bounce has crossed a new map, which the node probably has by now. So the first retry does not wait.
        const bool is_outdated = reply.epoch != 0 && reply.epoch < queue.epoch();
        const bool leaves = request.misplaced && reply.status == protocol::ReplyStatus::misplaced;
        other_leader || leaves ? retry.retry_now(now) : retry.schedule(is_outdated ? now - RetryTimer::kFirst : now);
      }
      return advance_parked(queue, now);
    case protocol::ReplyStatus::in_line:   // no answer; see wait_on()
    case protocol::ReplyStatus::ask_head:  // only reads that were sent for any member get this
    case protocol::ReplyStatus::unsettled:
      queue.bounced(request);  // the requests that are on their way behind it must not run before it
      break;
  }
  take_back(queue, request);
  run_again(queue, request, now);
}

// Passes the answer on. The answer to a read is held while earlier requests of its client for this slot are not
// answered: one of those may come back and run again, and would then see a later state than the read did
// [client-order]. This delays nothing, as the client gets its answers in its order anyway. Returns false when no more
// answers can be held.
bool Dispatcher::take_answer(SlotQueue& queue, Outstanding& request, Epoch epoch, std::string_view reply) {
  const bool early = !request.is_write() && has_earlier_pending(queue, request);
  if (early && (!queue.can_hold() || held_bytes_ + reply.size() > kHeldBytesMax)) return false;
  const bool was_replica_read = request.replica_read;
  queue.came_back(request);
  if (was_replica_read) {
    queue.learn(epoch);
  } else {
    queue.answered(request, epoch);
  }
  if (early) {
    queue.hold(request);
    request.answer.assign(reply);
    held_bytes_ += reply.size();
  } else {
    finish(queue, request, Ending::replied, reply);
  }
  return true;
}

bool Dispatcher::has_earlier_pending(SlotQueue& queue, Outstanding& read) const {
  if (read.alone || &queue.requests().front() == &read) return false;
  return !receiver_.is_next(read.to) && SlotQueue::own_before(read) != nullptr;
}

SharedBytes Dispatcher::release_held(SlotQueue& queue, Outstanding& read) {
  queue.release_held(read);
  held_bytes_ -= read.answer.size();
  return std::exchange(read.answer, {});
}

// The read waits in the order of the head. So do its client's later reads that are in flight at that member or were
// answered there: they could show an older state than the head shows now.
void Dispatcher::redirect_to_head(SlotQueue& queue, Outstanding& read, Micros now) {
  for (Outstanding* at = &read; at != nullptr; at = at->own_next) {
    if (!at->replica_read && !at->held) continue;
    take_back(queue, *at);
    queue_for_head(queue, *at, now);
  }
}

// For a request that is in flight, or whose answer is held: the answer will be ignored. The request is to be sent
// again, and then whatever is held behind it must follow.
void Dispatcher::take_back(SlotQueue& queue, Outstanding& request) {
  ++retries_;
  if (request.held) return static_cast<void>(release_held(queue, request));
  if (request.out()) request.lane->forget(request, !request.is_write());
  queue.came_back(request);
}

// `request` was taken back, and has been sent again or waits. Its client's later reads whose answers are held must do
// the same. This stops at the next read that is not answered: either that read is taken back, too, or its answer will
// not be used, and then this is called for it.
void Dispatcher::retry_held_reads(SlotQueue& queue, Outstanding& request, Micros now) {
  if (!queue.holds_any()) return;
  for (Outstanding* at = request.own_next; at != nullptr; at = at->own_next) {
    if (at->is_write()) continue;
    if (!at->held) return;
    take_back(queue, *at);
    if (at->was_lost() || !try_replica_read(queue, *at)) queue_for_head(queue, *at, now);
  }
}

// For a request that was in flight in the order of the place and has been taken back.
void Dispatcher::run_again(SlotQueue& queue, Outstanding& request, Micros now) {
  parked_bytes_ += request.cost();
  request.may_have_run = true;
  if (queue.parked()) {
    queue.park();  // a place that was only draining may not be served any more
    if (!queue.awaits_replies()) queues_.retry_of(queue).schedule(now);
  } else {
    queues_.park(queue, now);
  }
  retry_held_reads(queue, request, now);
  advance_parked(queue, now);
}

// Does whatever can be done for a parked place now.
[[gnu::noinline]] void Dispatcher::advance_parked(SlotQueue& queue, Micros now) {
  if (!queue.parked()) return;
  if (queue.awaits_replies()) {  // this is called again when they come
    if (has_misplaced()) next_retry_ = std::min(next_retry_, now + RetryTimer::kFirst);  // see tick()
    return;
  }
  if (has_misplaced()) return_misplaced(queue);
  if (!quarantine_.empty() || forbidden_ > 0) give_up_refused(queue);
  const ClientSet staying = queue.clients_of_earlier_attempts();
  if (!staying.empty()) next_retry_ = std::min(next_retry_, now + RetryTimer::kFirst);  // for new requests
  Outstanding* const first = queue.first_waiting(staying);
  if (first == nullptr && staying.empty()) queues_.unpark(queue);
  if (first == nullptr) return;
  Lane* const lane = lanes_.lane(queues_.place_of(queue));
  if (lane == nullptr || !lane->open() || queue.must_wait(*first)) return;
  for (Outstanding& request : queue.requests()) {
    const PoisonCheck poison = request.waits() ? check_poison(request, now) : PoisonCheck::clear;
    if (poison == PoisonCheck::confirmed) return give_up(request, now);  // which calls this function again
    if (poison == PoisonCheck::suspected) return schedule_recheck(queue, now);
  }
  if (queue.serving()) {
    send_waiting(queue, *lane, now);
  } else if (const Micros due = queues_.retry_of(queue).due(); now >= due) {
    parked_bytes_ -= first->cost();
    send(queue, *first, *lane);
  } else {
    next_retry_ = std::min(next_retry_, due);
  }
}

bool Dispatcher::waits_for(const Lane& lane) const {
  if (joint_reads_->waits_for(lane)) return true;
  return std::any_of(pool_.begin(), pool_.end(),
                     [&](const Outstanding& one) { return one.lane == &lane || lanes_.lane(one.place) == &lane; });
}

bool Dispatcher::is_awaited(Place place) {
  return std::ranges::any_of(queues_[place].requests(), [this](const Outstanding& request) {
    return request.may_have_run || receiver_.is_next(request.to);
  });
}

void Dispatcher::mark_misplaced(Outstanding& request) {
  if (!std::exchange(request.misplaced, true)) ++misplaced_;
}

// Misplaced requests that have not run go back to the receiver, in their order [client-order, run-once]. A write that
// may have run first asks for its outcome, and a read that is in flight at some member is awaited. The later requests
// of their clients wait. So does a client with an ordinary request in flight to the head, which may come back too.
void Dispatcher::return_misplaced(SlotQueue& queue) {
  std::vector<Outstanding*> not_run;
  do {  // a request that returns can make later ones return
    not_run.clear();
    ClientSet unsettled;
    for (const Outstanding& request : queue.requests()) {
      if (request.out() && !request.replica_read && !request.may_wait_long())
        unsettled.insert(request.to.ticket.client);
    }
    const bool any_has_returned = receiver_.any_has_returned();
    for (Outstanding& request : queue.requests()) {
      if (any_has_returned && request.waits() && receiver_.must_return(request.to)) mark_misplaced(request);
      if (!request.misplaced) continue;
      if (!request.waits() || request.may_have_written()) unsettled.insert(request.to.ticket.client);
      if (!unsettled.contains(request.to.ticket.client)) not_run.push_back(&request);
    }
    for (Outstanding* const request : not_run) {
      parked_bytes_ -= request->cost();
      give_back(queue, *request, [this](const Submission& anew) { receiver_.returned(anew, Return::misplaced); });
    }
  } while (!not_run.empty() && receiver_.any_has_returned());
}

// A request that has not run, and neither waits nor is in flight, begins anew: `take` gets it.
template <class Take>
void Dispatcher::give_back(SlotQueue& queue, Outstanding& request, Take&& take) {
  if (request.is_forbidden) {
    request.may_have_run = false;
    return finish_unanswered(queue, request);
  }
  const SharedBytes bytes = std::exchange(request.bytes, {});
  const protocol::UserRef user = request.user;
  Submission anew{request.place, request.db, request.flags, bytes, request.to, request.deadline, false, request.client};
  anew.rank = request.rank;
  anew.user = &user;
  Outstanding* const freed = queue.freed_by(request);
  discard(queue, request);
  pool_.recycle(request);
  const Activity activity(anew);
  take(anew);
  answer_held(queue, freed);
}

// A script has left nothing behind, since its keys are elsewhere.
template <class Take>
void Dispatcher::hand_over(SlotQueue& queue, Outstanding& request, Take&& take, Micros now) {
  queue.came_back(request);
  give_back(queue, request, take);
  advance_parked(queue, now);
}

void Dispatcher::finish(SlotQueue& queue, Outstanding& request, Ending ending, std::string_view reply) {
  if (now_ - request.came_at >= slow_after_) receiver_.took_long(request);
  Outstanding* const freed = queue.freed_by(request);
  discard(queue, request);
  receiver_.answered(request.to, ending, reply);
  pool_.recycle(request);
  if (freed != nullptr) answer_held(queue, freed);
}

// Answers `freed` and the held reads that waited for it; nullptr for none.
[[gnu::noinline]] void Dispatcher::answer_held(SlotQueue& queue, Outstanding* freed) {
  while (freed != nullptr) {
    Outstanding& read = *freed;
    freed = queue.freed_by(read);
    const Activity activity(read);
    const SharedBytes answer = release_held(queue, read);
    discard(queue, read);
    receiver_.answered(read.to, Ending::replied, answer);
    pool_.recycle(read);
  }
}

void Dispatcher::give_up(Outstanding& request, Micros now) {
  SlotQueue& queue = queues_[request.place];
  ASSERT(!request.held, "what an answer is held for is given up before it");
  if (request.deferred) park_deferred(request, now);
  if (request.out()) {
    request.lane->forget(request, !request.is_write());
    queue.came_back(request);
    request.may_have_run = true;
  } else {
    parked_bytes_ -= request.cost();
  }
  ++timeouts_;
  finish_unanswered(queue, request);
  advance_parked(queue, now);
}

// Answers the request with the error that says why it was abandoned. REQUIRES: it is neither in flight nor parked.
void Dispatcher::finish_unanswered(SlotQueue& queue, Outstanding& request) {
  const Activity activity(request);
  if (request.may_have_written()) queue.note_unknown_outcome();
  const bool unknown = request.may_have_written() && !request.is_numbered_read();
  const Quarantine::Entry* const crash = quarantine_.find(request.raw());
  if (request.is_forbidden && !unknown) {
    finish(queue, request, Ending::replied, protocol::error_reply(protocol::errors::kRightRevoked));
  } else if (crash == nullptr) {
    finish(queue, request, unknown ? Ending::unknown : Ending::not_run, unknown ? unknown_reply_ : not_run_reply_);
  } else if (request.may_have_run || request.was_lost()) {
    finish(queue, request, Ending::unknown, protocol::error_reply(Quarantine::unknown_outcome(*crash)));
  } else {
    finish(queue, request, Ending::replied, protocol::error_reply(quarantine_.refusal(*crash)));
  }
}

void Dispatcher::tick(Micros now) {
  if (joint_due_ <= now) joint_reads_->tick(now);
  if (!refused_.empty()) {
    for (const auto& [to, error] : std::exchange(refused_, {})) receiver_.answered(to, Ending::replied, error);
  }
  while (pool_.next_deadline() <= now) {
    Outstanding& late = *pool_.begin();
    if (late.held) {
      // It has its answer, and the request before it has been given more time.
      pool_.extend(late, SlotQueue::own_before(late)->deadline);
      continue;
    }
    receiver_.timed_out(late.place);
    give_up(late, now);
  }
  if (order_.has_changes()) release_deferred(now);
  if (next_retry_ > now) return;
  next_retry_ = kNever;
  queues_.for_each_parked([&](SlotQueue& queue) {
    // [clients-wait-apart]. This visits the whole queue, so it is not done for each of the replies.
    if (has_misplaced() && queue.awaits_replies()) return_misplaced(queue);
    advance_parked(queue, now);
  });
}

}  // namespace chainring::session
