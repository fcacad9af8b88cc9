#include "session/sender/dispatcher.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "protocol/reply.h"
#include "protocol/slot.h"
#include "session/sender/joint_reads.h"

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

protocol::InFlow flow_of(const SlotGate& gate, const Outstanding& request, const Lane& lane) {
  const Outstanding* before = request.own_previous;
  while (before != nullptr && before->stage == Stage::answered_early) before = before->own_previous;
  protocol::InFlow flow{before != nullptr && before->lane == &lane ? before->since : 0,
                        static_cast<uint32_t>(request.to.ticket.client), request.grant.room};
  if (request.is_probe) flow.flags |= protocol::InFlow::kProbe;
  if (gate.has_unknown_outcome()) flow.flags |= protocol::InFlow::kBehindAll;
  return flow;
}

// Nothing of the flow is in flight. The numbers in a flow must ascend, because no receipt covers a later write before
// it covers an earlier one [replies-kept].
void take_numbers_back(SlotGate& gate, const Flow& flow) {
  Outstanding* first = flow.first;
  for (Outstanding* request = first; request != nullptr; request = request->own_next) {
    if (request->may_have_written()) first = request->own_next;
  }
  for (Outstanding* request = first; request != nullptr; request = request->own_next) gate.take_number_back(*request);
}

// Requests that were routed again have come slot by slot. The client's next reply must not wait behind later ones,
// which may lack room [oldest-passes].
void put_in_order(Outstanding& request, LastRequests& index) {
  const auto can_move = [](const Outstanding* one) {
    return one != nullptr && one->stage == Stage::parked && one->number == 0;
  };
  while (can_move(&request) && can_move(request.own_previous) &&
         request.own_previous->to.ticket.position > request.to.ticket.position)
    SlotGate::move_ahead(request, index);
}

}  // namespace

Dispatcher::Dispatcher(Lanes& lanes, Receiver& receiver, const Quarantine& quarantine, Random& random, Place first)
    : lanes_(lanes),
      receiver_(receiver),
      refusals_(quarantine, lanes),
      random_(random),
      gates_(first),
      joint_reads_(std::make_unique<JointReads>(*this)),
      not_run_reply_(protocol::error_reply(protocol::errors::kClusterDown)),
      unknown_reply_(protocol::error_reply(protocol::errors::kOutcomeUnknown)) {}

Dispatcher::~Dispatcher() = default;

size_t Dispatcher::outstanding() const { return pool_.size() + joint_reads_->size(); }

// ---- taking requests

Outstanding& Dispatcher::keep(const Submission& submission) {
  Outstanding& request = pool_.add(submission.deadline);
  request.place = submission.place;
  request.db = submission.db;
  request.marks = marks_ == nullptr ? uint8_t{0} : marks_->of(submission.to.ticket.client);
  request.flags = submission.flags | more_flags_;
  request.may_have_run = false;
  request.misplaced = false;
  request.lost_at.fill(kNoMember);
  refusals_.add(request, submission.to.ticket, submission.user);
  request.alone = submission.alone;
  request.holds = false;
  request.was_sent = false;
  request.rank = submission.place == kLockPlace ? std::max(submission.rank, Rank::lock) : submission.rank;
  request.number = 0;
  request.grant = ReplyRoom::unreserved(submission.alone && submission.to.operation == nullptr);
  request.to = submission.to;
  request.client = submission.client;
  request.bytes.assign(submission.bytes);
  return request;
}

void Dispatcher::discard(SlotGate& gate, Outstanding& request) {
  if (request.flow != nullptr) flows_.wake(*request.flow);
  release_room(request.to.ticket.client, request.grant);
  gate.remove(request, last_requests_);
  order_.remove(request);
  pool_.remove(request);
  misplaced_ -= request.misplaced ? 1 : 0;
  refusals_.remove(request);
}

void Dispatcher::look_ahead(std::span<const Place> places) {
  for (const Place place : places) {
    load_ahead(&gates_[place]);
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
  for_each_request([this](const Outstanding& request) { load_ahead(&gates_[request.place]); });
}

[[gnu::flatten, gnu::noinline]] void Dispatcher::submit(const Submission& submission, Micros now) {
  if (refusals_.may_refuse_new() && refusals_.refuse_new(submission.to, submission.raw())) return;
  if (joint_due_ != kNever || (submission.flags & protocol::kRequestSpans) != 0) [[unlikely]] {
    if (joint_reads_->take_leg(submission, now)) return;
  }
  Outstanding& request = keep(submission);
  request.came_at = now;
  order_.add(request, submission.key);
  if (request.stage == Stage::deferred) {
    parked_bytes_ += request.cost();
    return;
  }
  SlotGate& gate = gates_[request.place];
  gate.append(request, last_requests_);
  send_or_park(gate, request, now);
}

// A leg that is still in flight goes to the same member again, because it may be crashing that one [crash-once].
void Dispatcher::submit_apart(Submission leg, const Past& past, Micros now) {
  leg.flags &= static_cast<uint16_t>(~protocol::kRequestSpans);
  if (refusals_.refuse_new(leg.to, leg.raw())) return;
  Outstanding& read = keep(leg);
  read.came_at = past.came_at;
  read.lost(past.lost_at);
  order_.add(read, {});
  if (read.stage == Stage::deferred) {
    parked_bytes_ += read.cost();
    return;
  }
  SlotGate& gate = gates_[read.place];
  gate.append(read, last_requests_);
  if (past.lane != nullptr && reads_anywhere_ && !gate.has_unknown_outcome() && read.own_previous == nullptr)
    return send(gate, read, *past.lane, Stage::at_member);
  send_or_park(gate, read, now);
}

// ---- sending and parking

void Dispatcher::send_or_park(SlotGate& gate, Outstanding& request, Micros now) {
  const bool follows_parked = request.flow != nullptr && !request.alone;
  if (follows_parked || !try_send(gate, request, true, !gate.is_closed() && request.flow == nullptr))
    park(request, now);
}

// Returns false if the request has to wait.
bool Dispatcher::try_send(SlotGate& gate, Outstanding& request, bool to_any_member, bool to_head) {
  Lane* lane = to_any_member ? reader_for(gate, request, nullptr) : nullptr;
  const Stage stage = lane != nullptr ? Stage::at_member : Stage::at_head;
  if (lane == nullptr && to_head && !must_wait(request)) lane = lanes_.open_lane(request.place);
  if (lane == nullptr || !has_room(request)) return false;
  send(gate, request, *lane, stage);
  return true;
}

// [reply-room]. Without the expected room, only the first request of a flow leaves, because its reply may be short. The
// others would come back with it.
bool Dispatcher::has_room(Outstanding& request) {
  if (!knows_flows_ || (!room_->any_expected() && !request.lacks_room) || request.grant.reserved != 0) return true;
  if (request.lacks_room) return false;
  if (!is_slot(request.place) || room_->reserve_ahead(request.to.ticket, request.grant)) return true;
  if (own_before(request) != nullptr) return false;
  // A transaction over several slots would carry its reply from node to node in vain.
  if ((request.flags & protocol::kRequestSpans) == 0) return true;
  room_line_.add(request, room_->expected(request.to.ticket.client));
  return false;
}

void Dispatcher::release_room(ClientId client, ReplyGrant& grant) {
  if (grant.reserved == 0) return;
  room_->release(client, grant);
  room_line_.note_released_room();
}

void Dispatcher::send(SlotGate& gate, Outstanding& request, Lane& lane, Stage stage) {
  const Place place = request.place;
  const bool is_write = request.is_write();
  if (is_write && request.number == 0) gate.give_number(request);
  gate.name_flows(knows_flows_ && is_slot(place));
  gate.sent(request, stage);
  request.sent_at = now_;
  protocol::Request header = gate.header(place, request);
  if (refusals_.has_users()) {
    header.flags |= protocol::kRequestJudged;
    header.judged.revision = refusals_.users_revision();
    if (request.user != nullptr) header.judged.user = request.user->name();
  }
  if (gate.names_flows()) {
    header.db |= protocol::kFlowInDb;
    header.flow = flow_of(gate, request, lane);
  }
  if (request.marks != 0 && lane.version() >= kGrowthVersion) [[unlikely]]
    header.db |= is_slot(place) ? request.marks : request.marks & protocol::kFollowerInDb;
  const std::span<Lane* const> chain = lanes_.chain(place);
  if (is_write) {
    // A head that seems to be alone may know of a tail by now, to which this router has closed the link.
    const Lane& tail = *chain.back();
    const bool head_answers = !tail.open() || &tail == &lane;
    request.tail = head_answers ? lane.member() : tail.member();
    if (head_answers) header.flags |= protocol::kRequestHeadAnswers;
    // [unchanged-waits-alone]
    if (request.own_previous == nullptr && !gate.has_unknown_outcome() && is_slot(place) &&
        (request.flags & protocol::kRequestSpans) == 0 && lane.version() >= kGrowthVersion)
      header.flags |= protocol::kFirstOfClient;
  }
  if ((request.flags & protocol::kRequestWrite) == 0) ++(&lane == chain.front() ? reads_.at_heads : reads_.at_others);
  if (!is_slot(place)) return send_to_leader(request, header, lane);
  lane.send_in_batch(request, header, request.bytes);
  request.since = header.flow.since != 0 ? header.flow.since : request.id;
}

[[gnu::noinline]] void Dispatcher::send_to_leader(Outstanding& request, protocol::Request header, Lane& lane) {
  if (request.place == kLockPlace && request.is_write()) {
    AddressedRequest addressed{header, receiver_.address_of(request.to)};
    addressed.flags |= protocol::kRequestAddressed;
    return lane.send(request, protocol::FrameType::request, addressed, request.bytes, request.place);
  }
  lane.send(request, protocol::FrameType::request, header, request.bytes, request.place);
}

// The request waits in its flow. REQUIRES: it is in hand.
[[gnu::noinline]] Flow& Dispatcher::park(Outstanding& request, Micros now) {
  request.stage = Stage::parked;
  parked_bytes_ += request.cost();
  release_room(request.to.ticket.client, request.grant);
  return park_flow(request, now);
}

Flow& Dispatcher::park_flow(Outstanding& request, Micros now) {
  SlotGate& gate = gates_[request.place];
  if (request.flow == nullptr) {
    flows_.add(request);
    gates_.add_parked_flow(gate);
  }
  if (lanes_.open_lane(request.place) == nullptr) gates_.close(gate, now);
  flows_.wake(*request.flow);
  return *request.flow;
}

// Parks a request that has come back. It is for the head.
Flow& Dispatcher::stop(Outstanding& request, Micros now) {
  Flow& flow = park(request, now);
  flow.is_stopped = flow.asks_head = true;
  return flow;
}

void Dispatcher::unpark(Outstanding& request) {
  request.stage = Stage::in_hand;
  parked_bytes_ -= request.cost();
  if (request.lacks_room) room_line_.remove(request);
}

// The member to which a read goes, other than `but` (nullptr excludes none). nullptr when the read must wait in the
// order of the head [client-order], or when no other member can be asked.
Lane* Dispatcher::reader_for(const SlotGate& gate, Outstanding& read, const Lane* but) {
  if (!read.may_be_replica_read() || !reads_anywhere_) return nullptr;
  const std::span<Lane* const> chain = lanes_.chain(read.place);
  if (chain.size() < 2 || gate.has_unknown_outcome() || refusals_.is_refused(read)) return nullptr;
  if (const Outstanding* const before = unanswered_before(read))
    return before->stage == Stage::at_member && before->lane != but ? before->lane : nullptr;
  const bool hot = gate.out() + gate.replica_reads() >= kHotFrom;
  return choose_reader(chain, read_locality_, but, random_, !hot);
}

// Sends the read to a member that may answer it; false when there is none. REQUIRES: it is in hand.
bool Dispatcher::try_replica_read(SlotGate& gate, Outstanding& read) {
  Lane* const lane = reader_for(gate, read, nullptr);
  if (lane != nullptr) send(gate, read, *lane, Stage::at_member);
  return lane != nullptr;
}

bool Dispatcher::ends_with_sent_write(Place slot, ClientId client) {
  const Outstanding* const last = gates_[slot].last_of(client, last_requests_);
  return last != nullptr && last->is_write() && last->out() && !order_.defers(client, slot);
}

// ---- replies, and requests that come back

[[gnu::flatten]] void Dispatcher::on_reply(Outstanding& request, const protocol::Reply& reply, std::string_view body,
                                           Micros now) {
  const Activity activity(request);
  SlotGate& gate = gates_[request.place];
  const bool is_outdated = is_slot(request.place) && reply.epoch < gate.epoch();  // [lease-check]
  const bool overtakes = request.stage == Stage::at_head && !request.is_write() &&
                         (request.flow != nullptr || gate.replica_reads() != 0) && would_overtake(request);
  const bool is_usable = reply.status == protocol::ReplyStatus::done && !is_outdated && !overtakes;
  if (!is_usable || !take_answer(gate, request, reply.epoch, body)) on_refusal(gate, request, reply, body, now);
}

// The reply cannot go to the client.
[[gnu::noinline]] void Dispatcher::on_refusal(SlotGate& gate, Outstanding& request, const protocol::Reply& reply,
                                              std::string_view body, Micros now) {
  using protocol::ReplyStatus;
  if (reply.status == ReplyStatus::too_long && knows_flows_) return wait_for_room(request, body, now);
  if (request.stage == Stage::at_member) {
    if (reply.status == ReplyStatus::ask_head) ++reads_.referred;
    return redirect_to_head(gate, request, now);
  }
  switch (reply.status) {
    case ReplyStatus::done:
      break;
    case ReplyStatus::expired:  // the head gave it up, or it may have run and its answer was not kept
      came_back(gate, request);
      gate.note_unknown_outcome();
      return request.is_numbered_read() ? finish(gate, request, Ending::not_run, not_run_reply_)
                                        : finish(gate, request, Ending::unknown, unknown_reply_);
    case ReplyStatus::spans:  // A script has left nothing behind, since its keys are elsewhere.
      came_back(gate, request);
      if (request.own_next != nullptr) park_flow(request, now).is_stopped = true;
      if (!gate.names_flows() && gate.bounced(request) && gate.out() > 0) gates_.close(gate, now);
      return give_back(gate, request, [this](Submission& again) { receiver_.returned(again, Return::spans); });
    case ReplyStatus::misplaced:
      request.may_have_run = false;
      if (const auto slot = parse_uint(body); slot && gates_.has_slot(*slot)) {
        came_back(gate, request);
        return give_back(gate, request, [&](Submission& again) {
          again.place = static_cast<Place>(*slot);
          submit(again, now);
        });
      }
      if (!request.misplaced && receiver_.is_misplaced(request)) mark_misplaced(request);
      [[fallthrough]];
    case ReplyStatus::bounced:
    case ReplyStatus::not_leader:
    case ReplyStatus::too_long:
    case ReplyStatus::deferred:
      return on_bounce(gate, request, reply, now);
    case ReplyStatus::in_line:   // no answer; see wait_on()
    case ReplyStatus::ask_head:  // only reads that were sent for any member get this
    case ReplyStatus::unsettled:
      if (!gate.bounced(request)) break;
      gates_.close(gate, now);
      if (request.is_probe) gates_.retry_of(gate).schedule(now);
  }
  take_back(gate, request);
  run_again(gate, request, now);
}

// The request has not run. Its flow stops, and all flows do unless the head has said that it serves the slot.
void Dispatcher::on_bounce(SlotGate& gate, Outstanding& request, const protocol::Reply& reply, Micros now) {
  using protocol::ReplyStatus;
  const bool is_first = request.flow == nullptr || !request.flow->is_stopped;
  const bool leaves = request.misplaced && reply.status == ReplyStatus::misplaced;
  take_back(gate, request);
  Flow& flow = stop(request, now);
  if (request.is_numbered_read() && !request.may_have_run) gate.take_number_back(request);
  retry_held_reads(gate, request, now);
  if (is_slot(request.place)) gate.learn(reply.epoch);  // the table may come late
  if (gate.names_flows() && reply.status != ReplyStatus::bounced) {
    if (!is_first || leaves) return;
    flow.is_probing = true;
    return flow.retry.schedule(now);
  }
  if (!gate.bounced(request)) return;
  gates_.close(gate, now);
  const bool other_leader = !is_slot(request.place) && reply.epoch != 0 && reply.epoch != gate.epoch();
  if (other_leader) gate.restart_epochs(reply.epoch);  // it refuses writes that do not name its term
  // The bounce has crossed a new map, which the node probably has by now. So the first retry does not wait.
  const bool is_outdated = reply.epoch != 0 && reply.epoch < gate.epoch();
  RetryTimer& retry = gates_.retry_of(gate);
  other_leader || leaves ? retry.retry_now(now) : retry.schedule(is_outdated ? now - RetryTimer::kFirst : now);
}

// [reply-room]. The node sends the later requests of the flow back too.
void Dispatcher::wait_for_room(Outstanding& request, std::string_view length, Micros now) {
  SlotGate& gate = gates_[request.place];
  const bool was_at_member = request.stage == Stage::at_member;
  came_back(gate, request);
  park(request, now).is_stopped = true;
  was_at_member ? park_later_reads(gate, request, now) : retry_held_reads(gate, request, now);
  const size_t bytes = std::max<uint64_t>(parse_uint(length).value_or(0), request.grant.room);
  room_line_.add(request, room_->note_declined(request.to.ticket.client, bytes));
}

// Passes the answer on. The answer to a read is held while earlier requests of its flow are not answered
// [client-order]. This delays nothing, as the client gets its answers in its order anyway. Returns false when no more
// answers can be held.
bool Dispatcher::take_answer(SlotGate& gate, Outstanding& request, Epoch epoch, std::string_view reply) {
  const bool early = !request.is_write() && own_before(request) != nullptr && !receiver_.is_next(request.to);
  if (early && held_bytes_ + reply.size() > kHeldBytesMax) return false;
  const bool is_from_head = request.stage == Stage::at_head;
  came_back(gate, request);
  gate.learn(epoch);
  if (is_from_head) gate.answered(request);
  if (gate.is_closed()) on_admission(request);
  if (request.flow != nullptr) request.flow->is_probing = false;
  if (early) {
    gate.hold(request);
    request.answer.assign(reply);
    held_bytes_ += reply.size();
  } else {
    finish(gate, request, Ending::replied, reply);
  }
  return true;
}

SharedBytes Dispatcher::release_held(SlotGate& gate, Outstanding& read) {
  gate.release_held(read);
  held_bytes_ -= read.answer.size();
  return std::exchange(read.answer, {});
}

void Dispatcher::redirect_to_head(SlotGate& gate, Outstanding& read, Micros now) {
  take_back(gate, read);
  stop(read, now);
  park_later_reads(gate, read, now);
}

// `read` has come back from a member. The later reads that are in flight there, or were answered there, could show an
// older state than it is going to.
void Dispatcher::park_later_reads(SlotGate& gate, Outstanding& read, Micros now) {
  for (Outstanding* at = read.own_next; at != nullptr; at = at->own_next) {
    if (at->stage != Stage::at_member && at->stage != Stage::answered_early) continue;
    take_back(gate, *at);
    park(*at, now);
  }
}

void Dispatcher::came_back(SlotGate& gate, Outstanding& request) {
  gate.came_back(request);
  if (request.flow != nullptr) flows_.wake(*request.flow);
  if (gate.is_closed() && (request.is_probe || gate.out() == 0) && gate.wants_probe()) next_retry_ = 0;
}

// For a request that is in flight, or whose answer is held: the answer will be ignored. The request is to be sent
// again, and then whatever is held behind it must follow.
void Dispatcher::take_back(SlotGate& gate, Outstanding& request) {
  ++retries_;
  if (request.stage == Stage::answered_early) return static_cast<void>(release_held(gate, request));
  if (request.out()) request.lane->forget(request, !request.is_write());
  came_back(gate, request);
}

// `request` was taken back, and has been sent again or waits. Its client's later reads whose answers are held must do
// the same. This stops at the next read that is not answered: either that read is taken back, too, or its answer will
// not be used, and then this is called for it.
void Dispatcher::retry_held_reads(SlotGate& gate, Outstanding& request, Micros now) {
  if (!gate.holds_any()) return;
  for (Outstanding* at = request.own_next; at != nullptr; at = at->own_next) {
    if (at->is_write()) continue;
    if (at->stage != Stage::answered_early) return;
    take_back(gate, *at);
    if (at->was_lost() || !try_replica_read(gate, *at)) stop(*at, now);
  }
}

// For a request that was in flight to the head, and has been taken back.
void Dispatcher::run_again(SlotGate& gate, Outstanding& request, Micros now) {
  request.may_have_run = true;
  stop(request, now);
  retry_held_reads(gate, request, now);
}

bool Dispatcher::waits_for(const Lane& lane) const {
  if (joint_reads_->waits_for(lane)) return true;
  return std::any_of(pool_.begin(), pool_.end(),
                     [&](const Outstanding& one) { return one.lane == &lane || lanes_.lane(one.place) == &lane; });
}

void Dispatcher::mark_misplaced(Outstanding& request) {
  if (!std::exchange(request.misplaced, true)) ++misplaced_;
}

// ---- ending requests

void Dispatcher::finish(SlotGate& gate, Outstanding& request, Ending ending, std::string_view reply) {
  if (now_ - request.came_at >= slow_after_) receiver_.took_long(request);
  Outstanding* const freed = freed_by(request);
  discard(gate, request);
  receiver_.answered(request.to, ending, reply);
  pool_.recycle(request);
  if (freed != nullptr) answer_held(gate, freed);
}

// Answers `freed` and the held reads that waited for it; nullptr for none.
[[gnu::noinline]] void Dispatcher::answer_held(SlotGate& gate, Outstanding* freed) {
  while (freed != nullptr) {
    Outstanding& read = *freed;
    freed = freed_by(read);
    const Activity activity(read);
    const SharedBytes answer = release_held(gate, read);
    discard(gate, read);
    receiver_.answered(read.to, Ending::replied, answer);
    pool_.recycle(read);
  }
}

void Dispatcher::give_up(Outstanding& request) {
  SlotGate& gate = gates_[request.place];
  ASSERT(request.stage != Stage::answered_early, "what an answer is held for is given up before it");
  if (request.stage == Stage::deferred) {
    end_deferral(request);
  } else if (request.stage == Stage::parked) {
    unpark(request);
  } else {
    request.lane->forget(request, !request.is_write());
    came_back(gate, request);
    request.may_have_run = true;
  }
  ++timeouts_;
  finish_unanswered(gate, request);
}

// Answers the request with the error that says why it was abandoned. REQUIRES: it is in hand.
void Dispatcher::finish_unanswered(SlotGate& gate, Outstanding& request) {
  const Activity activity(request);
  if (request.may_have_written()) gate.note_unknown_outcome();
  const bool unknown = request.may_have_written() && !request.is_numbered_read();
  if (const std::optional<Refusals::Error> error = refusals_.error_of(request, unknown))
    return finish(gate, request, error->ending, error->reply);
  finish(gate, request, unknown ? Ending::unknown : Ending::not_run, unknown ? unknown_reply_ : not_run_reply_);
}

void Dispatcher::tick(Micros now) {
  if (joint_due_ <= now) joint_reads_->tick(now);
  if (refusals_.has_replies()) {
    for (const auto& [to, error] : refusals_.take_replies()) receiver_.answered(to, Ending::replied, error);
  }
  while (pool_.next_deadline() <= now) {
    Outstanding& late = *pool_.begin();
    if (late.stage == Stage::answered_early) {
      // It has its answer, and the request before it has been given more time.
      pool_.extend(late, own_before(late)->deadline);
      continue;
    }
    receiver_.timed_out(late.place);
    give_up(late);
  }
  if (order_.has_changes()) release_deferred(now);
  if (room_line_.next_tick() <= now) {
    for (const Outstanding* const request : room_line_.call(*room_, now)) flows_.wake(*request->flow);
  }
  advance_flows(now);
}

// ---- requests that have waited: in parked flows [client-order], or deferred [signals-wait]

void Dispatcher::advance_flows(Micros now) {
  constexpr size_t kSentPerTurnMax = 32'768;
  if (next_retry_ <= now) {
    next_retry_ = kNever;
    gates_.open_ready();
    flows_.wake_all();
  }
  for (size_t sent = 0; flows_.any_due() && sent < kSentPerTurnMax;) sent += advance(flows_.take_due(), now);
}

// Does whatever can be done for the flow now. Returns the number of requests that have left.
size_t Dispatcher::advance(Flow& flow, Micros now) {
  SlotGate& gate = gates_[flow.place];
  if (has_misplaced()) return_misplaced(gate, flow);
  if (refusals_.may_refuse_outstanding()) give_up_refused(gate, flow);
  if (flow.is_stopped) {
    if (flow.has_in_flight()) return 0;
    if (is_slot(flow.place)) take_numbers_back(gate, flow);
    flow.is_stopped = false;
  }
  const size_t sent = send_parked(gate, flow, now);
  // A flow that probes for its gate keeps its turn.
  if (flow.first == nullptr || (!flow.is_probing && !gate.is_closed() && flow.find(Stage::parked) == nullptr)) {
    flows_.remove(flow);
    gates_.remove_parked_flow(gate);
  }
  return sent;
}

// These requests need not wait until the place is served again. There may be thousands of equal ones.
void Dispatcher::give_up_refused(SlotGate& gate, const Flow& flow) {
  std::vector<Outstanding*> poison;
  for (Outstanding* request = flow.first; request != nullptr; request = request->own_next) {
    if (request->stage == Stage::parked && refusals_.is_refused(*request)) poison.push_back(request);
  }
  for (Outstanding* const request : poison) {
    unpark(*request);
    finish_unanswered(gate, *request);
  }
}

void Dispatcher::schedule_recheck(Micros now) { next_retry_ = std::min(next_retry_, now + RetryTimer::kFirst); }

bool Dispatcher::is_due(const RetryTimer& retry, Micros now) {
  if (retry.due() > now) next_retry_ = std::min(next_retry_, retry.due());
  return retry.due() <= now;
}

// Whether the head may get a request of this flow now.
bool Dispatcher::is_head_open(const SlotGate& gate, const Flow& flow, Micros now) {
  if (lanes_.open_lane(flow.place) == nullptr) return false;
  if (gate.is_closed() && (!gate.wants_probe() || !is_due(gates_.retry_of(gate), now))) return false;
  return !flow.is_probing || (flow.first->stage == Stage::parked && is_due(flow.retry, now));
}

// Sends the parked requests in their order, up to one that has to wait.
size_t Dispatcher::send_parked(SlotGate& gate, Flow& flow, Micros now) {
  if (flow.first == nullptr || (flow.asks_head && !is_head_open(gate, flow, now))) return 0;
  const Outstanding* last_write = nullptr;
  for (Outstanding* next = flow.first; next != nullptr;) {
    Outstanding& request = *std::exchange(next, next->own_next);
    if (request.stage != Stage::parked) continue;
    if (const Refusals::Poison poison = refusals_.check_poison(request, now); poison != Refusals::Poison::clear) {
      poison == Refusals::Poison::confirmed ? give_up(request) : schedule_recheck(now);
      return 0;
    }
    put_in_order(request, last_requests_);
    if (request.is_write() && request.own_next == next) last_write = &request;
  }
  const bool has_long_replies =
      room_ != nullptr && room_->expected(flow.first->to.ticket.client) > Window::kLightBytesMax;
  if (!is_slot(flow.place) || has_long_replies) last_write = nullptr;

  size_t sent = 0;
  for (Outstanding* request = flow.first; request != nullptr; request = request->own_next) {
    if (request == last_write) last_write = nullptr;
    if (request->stage != Stage::parked) continue;
    // The head might run it before a request that has returned [one-line].
    if (request->misplaced && !request->may_have_written()) break;
    // [numbered-reads]
    const bool gets_number = last_write != nullptr && !request->was_sent && request->may_be_replica_read();
    if (gets_number) gate.give_number(*request);
    if (!try_send(gate, *request, !flow.asks_head, is_head_open(gate, flow, now))) {
      if (gets_number) gate.take_number_back(*request);
      break;
    }
    parked_bytes_ -= request->cost();
    ++sent;
  }
  return sent;
}

// A read is parked, so that it gets a number if a write of its flow follows [numbered-reads]. What may have happened to
// a request while it was deferred is also handled as for a parked one.
void Dispatcher::release_deferred(Micros now) {
  for (Outstanding* const request : order_.take_free()) {
    const Activity activity(*request);
    const std::string_view error = receiver_.has_waited(*request);
    SlotGate& gate = end_deferral(*request);
    if (!error.empty()) {
      finish(gate, *request, Ending::not_run, error);
    } else if (request->may_be_replica_read() || request->misplaced || refusals_.is_refused(*request) ||
               receiver_.must_return(request->to)) {
      park(*request, now);
    } else {
      send_or_park(gate, *request, now);
    }
  }
}

SlotGate& Dispatcher::end_deferral(Outstanding& request) {
  order_.end_deferral(request);
  parked_bytes_ -= request.cost();
  gates_[request.place].append(request, last_requests_);
  return gates_[request.place];
}

// The deferred requests of its client wait as long. They are extended once, however many requests they wait for.
void Dispatcher::wait_on(Outstanding& request, Micros deadline) {
  pool_.extend(request, deadline);
  Pipeline* const pipeline =
      request.pipeline != nullptr ? request.pipeline : order_.deferring(request.to.ticket.client, request.place);
  if (pipeline == nullptr) return;
  auto& deferred = pipeline->deferred;
  if (deferred.empty() || (request.stage != Stage::deferred && deferred.front().deadline >= deadline)) return;
  for (Outstanding& behind : deferred) pool_.extend(behind, deadline);
}

// Misplaced requests that have not run go back to the receiver, in their order [client-order, run-once]. A write that
// may have run first asks for its outcome, and a read that is in flight at some member is awaited. The later requests
// wait. All of them do while a request is in flight to the head, because that may come back too.
void Dispatcher::return_misplaced(SlotGate& gate, Flow& flow) {
  std::vector<Outstanding*> not_run;
  do {  // a request that returns can make later ones return
    not_run.clear();
    bool is_unsettled = flow.find(Stage::at_head) != nullptr;
    const bool any_has_returned = receiver_.any_has_returned();
    for (Outstanding* request = flow.first; request != nullptr; request = request->own_next) {
      const bool is_parked = request->stage == Stage::parked;
      if (any_has_returned && is_parked && receiver_.must_return(request->to)) mark_misplaced(*request);
      if (!request->misplaced) continue;
      is_unsettled = is_unsettled || !is_parked || request->may_have_written();
      if (!is_unsettled) not_run.push_back(request);
    }
    for (Outstanding* const request : not_run) {
      unpark(*request);
      give_back(gate, *request, [this](const Submission& again) { receiver_.returned(again, Return::misplaced); });
    }
  } while (!not_run.empty() && receiver_.any_has_returned());
}

// A request that has not run begins again: `take` gets it. REQUIRES: it is in hand.
void Dispatcher::give_back(SlotGate& gate, Outstanding& request, const std::function<void(Submission&)>& take) {
  if (request.is_forbidden) {
    request.may_have_run = false;
    return finish_unanswered(gate, request);
  }
  const SharedBytes bytes = std::exchange(request.bytes, {});
  const protocol::UserRef user = request.user;
  Submission again{request.place, request.db,       request.flags, bytes,
                   request.to,    request.deadline, false,         request.client};
  again.rank = request.rank;
  again.user = &user;
  Outstanding* const freed = freed_by(request);
  discard(gate, request);
  pool_.recycle(request);
  const Activity activity(again);
  take(again);
  answer_held(gate, freed);
}

// [abandoned-reads]
void Dispatcher::drop_parked_reads(const std::function<bool(ClientId, bool has_queue)>& is_gone) {
  if (flows_.empty()) return;
  std::vector<Outstanding*> reads;
  for (Outstanding& request : pool_) {
    if (request.stage == Stage::parked && !request.is_write() && request.to.operation == nullptr &&
        is_gone(request.to.ticket.client, request.lacks_room))
      reads.push_back(&request);
  }
  const std::string reply = protocol::error_reply(protocol::kAbandonedRead);
  for (Outstanding* const read : reads) {
    unpark(*read);
    finish(gates_[read->place], *read, Ending::not_run, reply);
  }
}

// ---- links that break, open or fall silent, and changes of chains and users

// A read is moved to another member only once: a request that made two members silent is not tried at a third. In a
// chain of two it is not moved at all, because the silent member may be about to crash in it [crash-once]. When a read
// moves, the later requests of its client for that slot move with it. They wait for the head when no other member may
// answer.
void Dispatcher::on_silent(Lane& lane, Micros now) {
  joint_reads_->on_silent(lane);
  std::set<std::pair<Place, ClientId>> moved;
  for (InFlight* const item : lane.in_flight()) {
    if (item->kind != InFlight::Kind::request || item->lane != &lane) continue;
    auto& read = static_cast<Outstanding&>(*item);
    SlotGate& gate = gates_[read.place];
    const std::pair whose(read.place, read.to.ticket.client);
    const bool follows = moved.contains(whose);
    if (read.is_write() || (read.was_lost() && !follows)) continue;
    if (lanes_.chain(read.place).size() < kSparesOneFrom) continue;
    if (lanes_.lane(read.place) != &lane) {
      if (read.stage != Stage::at_member) continue;
      read.lost(lane.member());
      redirect_to_head(gate, read, now);
    } else {
      Lane* const other = read.was_lost() ? nullptr : reader_for(gate, read, &lane);
      if (other == nullptr && !follows) continue;
      read.lost(lane.member());
      take_back(gate, read);
      if (other != nullptr) {
        send(gate, read, *other, Stage::at_member);
      } else {
        stop(read, now);
      }
      retry_held_reads(gate, read, now);
      moved.insert(whose);
    }
  }
}

void Dispatcher::extend(const std::function<bool(Ticket)>& waits, Micros deadline) {
  std::vector<Outstanding*> waiting;
  for (Outstanding& request : pool_) {
    if (request.deadline <= deadline && waits(request.to.ticket)) waiting.push_back(&request);
  }
  for (Outstanding* const request : waiting) pool_.extend(*request, deadline);
  joint_reads_->extend(waits, deadline);
}

void Dispatcher::on_lost(Outstanding& request, const Lane& lane, Micros now) {
  const Activity activity(request);
  SlotGate& gate = gates_[request.place];
  const bool was_at_member = request.stage == Stage::at_member;
  const bool may_be_replica_read = !request.was_lost() && lanes_.lane(request.place) == &lane;
  take_back(gate, request);
  // A member that went on answering and has lapsed all the same was cut off from the coordinators. No request caused
  // that.
  if (lane.silent() || !lanes_.has_lapsed(lane.member())) request.lost(lane.member());
  if (!may_be_replica_read || !try_replica_read(gate, request)) {
    if (!was_at_member) return run_again(gate, request, now);
    stop(request, now);
  }
  retry_held_reads(gate, request, now);
}

// The tail of a chain answers its writes, so an answer may be lost although the link to the head is sound. The head is
// then asked again, by the number of the write [head-owes].
template <class Filter>
void Dispatcher::ask_heads_again(Filter may_lack_answer, Micros now) {
  std::vector<Outstanding*> writes;
  for (Outstanding& request : pool_) {
    if (request.out() && request.is_write() && is_slot(request.place) && may_lack_answer(request))
      writes.push_back(&request);
  }
  for (Outstanding* const write : writes) {
    SlotGate& gate = gates_[write->place];
    take_back(gate, *write);
    run_again(gate, *write, now);
  }
}

void Dispatcher::on_broken(const Lane& lane, Micros now) {
  ask_heads_again([&](const Outstanding& write) { return write.tail == lane.member(); }, now);
}

void Dispatcher::on_open(Micros now) {
  follow_version(now);
  gates_.probe_all_now(now);
  flows_.retry_all_now(now);
  next_retry_ = 0;
}

// A gate that has requests in flight closes, because those must not be passed by one that names its flow.
void Dispatcher::follow_version(Micros now) {
  const bool knows_flows = room_ != nullptr && lanes_.leader().version() >= kGrowthVersion;
  if (std::exchange(knows_flows_, knows_flows) == knows_flows) return;
  for (const Outstanding& request : pool_) {
    if (request.stage == Stage::at_head && is_slot(request.place)) gates_.close(gates_[request.place], now);
  }
}

void Dispatcher::give_up_forgotten(const std::function<bool(Slot)>& has_lost_records) {
  std::vector<Outstanding*> writes;
  for (Outstanding& request : pool_) {
    const bool may_have_run = request.is_write() && (request.out() || request.may_have_run);
    if (may_have_run && is_slot(request.place) && has_lost_records(request.place)) writes.push_back(&request);
  }
  for (Outstanding* const write : writes) {
    SlotGate& gate = gates_[write->place];
    write->out() ? take_back(gate, *write) : unpark(*write);
    write->may_have_run = true;
    finish_unanswered(gate, *write);
  }
}

// This delays all requests, and runs for each of some dozen tables while slots move. So it touches only the gates that
// the table concerns: all gates together are far larger than a cache.
void Dispatcher::on_table(const protocol::TableMessage& table, bool is_new_generation, Micros now) {
  const auto changed = gates_.learn_epochs(table, is_new_generation);
  std::vector<Outstanding*> firsts;  // of the flows
  for (Outstanding& request : pool_) {
    if (request.stage != Stage::deferred && request.own_previous == nullptr && is_slot(request.place))
      firsts.push_back(&request);
  }
  for (Outstanding* const first : firsts) {
    for (Outstanding* request = first; request != nullptr; request = request->own_next) follow_chain(*request, now);
  }
  // Even a chain that looks as before may have had another tail, in a table that this process has missed.
  ask_heads_again([&](const Outstanding& write) { return changed[write.place] && write.tail != write.lane->member(); },
                  now);
  on_open(now);
}

// Takes the request back if it is in flight at a member that does not serve the place any more. Such a member can only
// bounce what it has not executed, or not answer at all.
void Dispatcher::follow_chain(Outstanding& request, Micros now) {
  if (!request.out() || request.lane == lanes_.lane(request.place)) return;
  const std::span<Lane* const> chain = lanes_.chain(request.place);
  if (request.stage == Stage::at_member && std::ranges::find(chain, request.lane) != chain.end()) return;
  SlotGate& gate = gates_[request.place];
  const MemberId member = request.lane->member();
  if (request.lane->silent() || lanes_.has_lapsed(member)) request.lost(member);
  take_back(gate, request);
  if (!request.was_lost() && try_replica_read(gate, request)) return retry_held_reads(gate, request, now);
  gates_.close(gate, now);
  run_again(gate, request, now);
}

// Requests that were bounced for their revision may leave at once.
void Dispatcher::follow_users(const Judge& judge, Micros now) {
  if (refusals_.follow_users(judge, pool_)) on_open(now);
}

}  // namespace chainring::session
