#include "router/waiting/blocking.h"

#include <array>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "protocol/resp.h"
#include "protocol/split_replies.h"
#include "router/operation/lone_request.h"
#include "session/client/blocked_clients.h"

namespace chainring::router {
namespace {

using protocol::CommandId;
using Takes = protocol::BlockingCall::Takes;

constexpr uint32_t kGiveBack = UINT32_MAX;  // a leg's number

// Whether the command takes from the left end of lists.
bool takes_from_left(const protocol::CommandSpec& command, const protocol::BlockingCall& call,
                     std::span<const std::string_view> args) {
  if (command.id == CommandId::blmpop) return equals_ignoring_case(args[call.first_key + call.keys], "left");
  if (command.id == CommandId::blmove) return equals_ignoring_case(args[3], "left");
  return command.id == CommandId::blpop;
}

}  // namespace

ConnId WaitingKeys::link_to(Place place) const {
  const Lane* const lane = links_.lane(place);
  return lane == nullptr ? kNoConn : lane->conn();
}

void WaitingKeys::add(uint64_t waiter, Place place) {
  std::vector<Waiter>& waiters = waiters_[client_of(waiter)];
  std::erase_if(waiters, [waiter](const Waiter& one) { return one.id == waiter; });
  waiters.push_back({waiter, place, link_to(place), table_.range(place).epoch});
}

void WaitingKeys::remove(session::ClientId client, uint64_t served) {
  const auto at = waiters_.find(client);
  if (at == waiters_.end()) return;
  for (const Waiter& waiter : at->second) {
    Lane* const lane = links_.lane(waiter.place);
    if (waiter.id == served || lane == nullptr || !lane->open() || lane->conn() != waiter.link) continue;
    lane->tell(protocol::FrameType::stop_waiting, protocol::StopWaiting{waiter.place, waiter.id});
  }
  waiters_.erase(at);
}

void WaitingKeys::retry_outdated() {
  for (const auto& [client, waiters] : waiters_) {
    const bool old = std::any_of(waiters.begin(), waiters.end(), [this](const Waiter& one) {
      return one.link != link_to(one.place) || one.epoch != table_.range(one.place).epoch;
    });
    if (old) clients_.blocked().try_again(client);
  }
}

void WaitingKeys::on_turns(Lane& lane, const protocol::TryAgain& message) {
  for (const protocol::TryAgain::Turn& turn : message.turns) {
    // A client whose try is under way is not noted here yet, but waits all the same.
    const bool waits = clients_.blocked().try_again(client_of(turn.waiter));
    if (!waits) lane.tell(protocol::FrameType::stop_waiting, protocol::StopWaiting{turn.slot, turn.waiter});
  }
}

Blocking::Blocking(Services& services, const session::ClientRequest& request, Micros deadline, const Plan& plan,
                   WaitingKeys& waiting)
    : Operation(services, request, deadline, Reach::alone), waiting_(waiting), command_(*request.command) {
  const auto call = protocol::parse_blocking(command_, request.args);
  ASSERT(call.has_value(), "the session lets clients wait only in blocking commands");
  call_ = *call;
  from_left_ = takes_from_left(command_, call_, request.args);
  if (plan.kind == Plan::Kind::one_place) {
    add_part(plan.place, std::string(request.bytes));
  } else if (call_.takes == Takes::moves) {
    plan_move(request, plan);
  } else {
    for_each_place(plan, [&](std::span<const Plan::Key> keys) {
      const auto first = static_cast<size_t>(keys.data() - plan.keys.data());
      add_part(keys.front().place, protocol::for_some_keys(call_, request.args, first, keys.size()));
    });
  }
}

// Nobody tells of elements of lock keys: the client asks again and again (Backend::must_poll).
void Blocking::add_part(Place place, std::string bytes) {
  Part part{place, flags(protocol::may_write(command_)), std::move(bytes)};
  if (is_slot(place)) {
    part.flags |= protocol::kRequestWaits;
    part.waiter = WaitingKeys::waiter_id(ticket_.client, parts_.size());
  }
  parts_.push_back(std::move(part));
}

// Between two slots the element is moved by a transaction, which stands in no line. So its client first looks at the
// source, and there waits for its turn. It keeps that until it has got the element.
void Blocking::plan_move(const session::ClientRequest& request, const Plan& plan) {
  parts_.push_back(
      {plan.place, spanning_flags(flags(true) | protocol::kRequestSingle), single_transaction(request.bytes)});
  add_part(plan.keys.front().place, request_bytes(std::array<std::string_view, 3>{"LINDEX", request.args[1], "0"}));
  parts_.back().flags = flags(false) | (parts_.back().flags & protocol::kRequestWaits);
  parts_.back().looks = true;
}

void Blocking::start(Micros now) {
  if (parts_.size() > WaitingKeys::kPartsMax) {
    return answer_error("ERR the keys are in too many slots for one blocking command");
  }
  ask(parts_.back().looks ? 1 : 0, now);
}

void Blocking::ask(uint32_t part, Micros now) {
  submit_leg(part, parts_[part].place, parts_[part].flags, parts_[part].bytes, now, parts_[part].waiter);
}

void Blocking::leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) {
  if (leg == kGiveBack) return finish({}, WaitingKeys::kNone);
  const Part& part = parts_[leg];
  const uint64_t waiter = part.waiter;
  const bool found = !protocol::is_null_reply(reply);
  if (found && (ending != Ending::replied || reply.starts_with('-'))) return finish(reply, WaitingKeys::kNone);
  if (found && part.looks) {
    if (waiter != WaitingKeys::kNone) waiting_.add(waiter, part.place);
    return services_.clients.has(ticket_.client) ? ask(leg - 1, now) : finish({}, WaitingKeys::kNone);
  }
  if (found && !services_.clients.has(ticket_.client)) {
    const std::string back = give_back(reply);
    if (back.empty()) return finish({}, waiter);
    waiting_.remove(std::exchange(ticket_, {}).client);  // the request is the router's own, which no revocation stops
    return submit_leg(kGiveBack, part.place, Leg::write, back, now);
  }
  if (found && call_.takes != Takes::all) return finish(reply, waiter);
  if (found) found_.emplace_back(reply);
  if (!found && waiter != WaitingKeys::kNone) waiting_.add(waiter, part.place);
  if (leg + 1 < parts_.size()) return ask(leg + 1, now);
  if (!found_.empty()) return finish(protocol::join_aggregates(found_), WaitingKeys::kNone);
  if (!services_.clients.has(ticket_.client)) return finish(reply, WaitingKeys::kNone);
  answer(reply);
}

void Blocking::finish(std::string_view reply, uint64_t served) {
  waiting_.remove(ticket_.client, served);
  answer(reply);
}

// The request that puts back what the reply has taken; empty when nothing was taken out of a key. An element that was
// moved stays where a worker that dies later would leave it, and entries of a stream stay pending for their consumer.
std::string Blocking::give_back(std::string_view reply) const {
  if (call_.takes != Takes::first) return {};
  protocol::ReplyValue taken;
  const protocol::ReplyExtent extent = protocol::parse_reply(reply, taken);
  if (extent.state != protocol::ReplyExtent::State::ready || taken.items.size() < 2) return {};
  const bool scored = command_.type == protocol::DataType::sorted_set;
  std::vector<std::string_view> request = {scored ? "ZADD" : from_left_ ? "LPUSH" : "RPUSH", taken.items[0].text};
  const auto add_member = [&](const protocol::ReplyValue& member, const protocol::ReplyValue& score) {
    request.push_back(score.text);
    request.push_back(member.text);
  };
  const std::vector<protocol::ReplyValue>& elements = taken.items[1].items;
  if (command_.id == CommandId::bzmpop) {
    for (const protocol::ReplyValue& pair : elements) add_member(pair.items[0], pair.items[1]);
  } else if (command_.id == CommandId::blmpop) {
    for (auto element = elements.rbegin(); element != elements.rend(); ++element) request.push_back(element->text);
  } else if (scored) {
    add_member(taken.items[1], taken.items[2]);
  } else {
    request.push_back(taken.items[1].text);
  }
  return request_bytes(request);
}

}  // namespace chainring::router
