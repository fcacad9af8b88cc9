#include "router/waiting/blocking.h"

#include <array>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "protocol/command/peek.h"
#include "protocol/resp.h"
#include "protocol/split_replies.h"
#include "protocol/waiter_id.h"
#include "router/operation/lone_request.h"
#include "session/client/blocked_clients.h"

namespace chainring::router {
namespace {

using protocol::client_of_waiter;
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
  std::vector<Waiter>& waiters = waiters_[client_of_waiter(waiter)];
  const size_t part = waiter % kPartsMax;
  if (waiters.size() <= part) waiters.resize(part + 1);
  waiters[part] = {waiter, place, link_to(place), table_.range(place).epoch};
}

// The client's next command may wait under the same id already, so it has to ask again.
void WaitingKeys::cancel(uint64_t waiter, Place place) {
  Lane* const lane = links_.open_lane(place);
  if (lane == nullptr) return;
  lane->tell(protocol::FrameType::stop_waiting, protocol::StopWaiting{place, waiter});
  static_cast<void>(clients_.blocked().try_again(client_of_waiter(waiter)));
}

size_t WaitingKeys::first_woken(session::ClientId client) const {
  const auto at = waiters_.find(client);
  if (at == waiters_.end()) return 0;
  const auto woken = std::ranges::find_if(at->second, &Waiter::is_woken);
  return woken == at->second.end() ? 0 : static_cast<size_t>(woken - at->second.begin());
}

void WaitingKeys::remove(session::ClientId client, uint64_t served) {
  const auto at = waiters_.find(client);
  if (at == waiters_.end()) return;
  for (const Waiter& waiter : at->second) {
    if (waiter.id == kNone || waiter.id == served) continue;
    Lane* const lane = links_.open_lane(waiter.place);
    if (lane == nullptr || lane->conn() != waiter.link) continue;
    lane->tell(protocol::FrameType::stop_waiting, protocol::StopWaiting{waiter.place, waiter.id});
  }
  waiters_.erase(at);
}

void WaitingKeys::remove_if_replanned(session::ClientId client, size_t parts,
                                      const std::function<Place(size_t)>& place_of_part) {
  const auto at = waiters_.find(client);
  const auto is_elsewhere = [&](const Waiter& waiter) {
    const size_t part = waiter.id % kPartsMax;
    return waiter.id != kNone && (part >= parts || place_of_part(part) != waiter.place);
  };
  if (at != waiters_.end() && std::ranges::any_of(at->second, is_elsewhere)) remove(client);
}

void WaitingKeys::retry_outdated() {
  for (const auto& [client, waiters] : waiters_) {
    const bool old = std::any_of(waiters.begin(), waiters.end(), [this](const Waiter& one) {
      return one.id != kNone && (one.link != link_to(one.place) || one.epoch != table_.range(one.place).epoch);
    });
    if (old) clients_.blocked().try_again(client);
  }
}

void WaitingKeys::on_turns(Lane& lane, const protocol::TryAgain& message) {
  for (const protocol::TryAgain::Turn& turn : message.turns) {
    const auto known = waiters_.find(client_of_waiter(turn.waiter));
    const size_t part = turn.waiter % kPartsMax;
    if (known != waiters_.end() && part < known->second.size()) known->second[part].is_woken = true;
    // A client whose try is under way is not noted here yet, but waits all the same.
    const bool waits = clients_.blocked().try_again(client_of_waiter(turn.waiter));
    if (!waits) lane.tell(protocol::FrameType::stop_waiting, protocol::StopWaiting{turn.slot, turn.waiter});
  }
}

Blocking::Blocking(Services& services, const session::ClientRequest& request, Micros deadline, const Plan& plan,
                   WaitingKeys& waiting)
    : Operation(services, request, deadline, Reach::alone),
      waiting_(waiting),
      command_(*request.command),
      client_(request.ticket.client) {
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
    part.waiter = protocol::waiter_id(ticket_.client, parts_.size());
  }
  part.lets_others_run = command_.id == CommandId::xread;
  parts_.push_back(std::move(part));
}

// Between two slots the element is moved by a transaction, which stands in no line. So its client first looks at the
// source, and there waits for its turn. It keeps that until it has got the element.
void Blocking::plan_move(const session::ClientRequest& request, const Plan& plan) {
  parts_.push_back(
      {plan.place, spanning_flags(flags(true) | protocol::kRequestSingle), single_transaction(request.bytes)});
  add_part(plan.keys.front().place, protocol::request_bytes({"LINDEX", request.args[1], "0"}));
  parts_.back().flags = flags(false) | (parts_.back().flags & protocol::kRequestWaits);
  parts_.back().looks = true;
}

void Blocking::start(Micros now) {
  if (parts_.size() > WaitingKeys::kPartsMax) {
    return answer_error("ERR the keys are in too many slots for one blocking command");
  }
  waiting_.remove_if_replanned(client_, parts_.size(), [this](size_t part) { return parts_[part].place; });
  if (call_.takes == Takes::all) {
    read_streams(now);
    return probe(1, parts_.size() - 1, now);
  }
  // The first key often has elements, and then probes would be wasted. That is unlikely if a later key woke the client.
  ask(parts_.back().looks ? 1 : 0, now);
  if (parts_.size() <= 2) return;
  woken_ = std::min(waiting_.first_woken(client_), parts_.size());
  probe(1, woken_, now);
}

void Blocking::ask(size_t part, Micros now) {
  Part& asked = parts_[part];
  asked.state = Part::State::running;
  ++in_flight_;
  submit_leg(static_cast<uint32_t>(part), asked.place, asked.flags, asked.bytes, now, asked.waiter);
}

void Blocking::probe(size_t first, size_t end, Micros now) {
  const bool peeks = call_.takes == Takes::first;
  const uint16_t probe_flags = protocol::request_flags(resp_, false) | (peeks ? protocol::kRequestWaits : 0);
  for (size_t at = first; at < end; ++at) {
    Part& part = parts_[at];
    if (part.state != Part::State::unknown || !is_slot(part.place)) continue;
    const std::string bytes = probe_request(part);
    if (bytes.empty()) continue;
    part.state = Part::State::probed;
    ++in_flight_;
    submit_leg(static_cast<uint32_t>(at), part.place, probe_flags, bytes, now, part.waiter);
  }
}

// Empty if no request can tell. XPENDING fails like an XREADGROUP for the new entries of one stream.
std::string Blocking::probe_request(const Part& part) const {
  protocol::RequestParser parser;
  if (parser.parse(part.bytes) != protocol::RequestParser::State::ready) return {};
  std::vector<std::string_view> args(parser.args().begin(), parser.args().end());
  if (call_.takes == Takes::first) {
    args[protocol::timeout_position(command_, args.size())] = protocol::kPeekTimeout;
    return protocol::request_bytes(args);
  }
  if (args.size() != call_.first_key + 2 || args.back() != ">") return {};
  return protocol::request_bytes(
      std::array<std::string_view, 6>{"XPENDING", args[call_.first_key], args[call_.group], "-", "+", "1"});
}

void Blocking::leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) {
  --in_flight_;
  if (leg == kGiveBack) return finish({}, WaitingKeys::kNone);
  Part& part = parts_[leg];
  const bool is_null = protocol::is_null_reply(reply);
  if (is_finished_) {
    if (is_null && part.waiter != WaitingKeys::kNone) waiting_.cancel(part.waiter, part.place);
    if (in_flight_ == 0) answer({});
    return;
  }
  const bool found = !is_null && ending == Ending::replied && !reply.starts_with('-');
  if (part.state == Part::State::probed && !is_null && ending == Ending::replied) {
    part.state = Part::State::ready;
    part.lets_others_run = found;
    return advance(now);
  }
  if ((is_null || (found && part.looks)) && part.waiter != WaitingKeys::kNone) waiting_.add(part.waiter, part.place);
  if (found && part.looks) {
    return services_.clients.has(ticket_.client) ? ask(leg - 1, now) : finish({}, WaitingKeys::kNone);
  }
  if (found && !services_.clients.has(ticket_.client)) {
    const std::string back = give_back(reply);
    if (back.empty()) return finish({}, part.waiter);
    waiting_.remove(std::exchange(ticket_, {}).client);  // the request is the router's own, which no revocation stops
    ++in_flight_;
    return submit_leg(kGiveBack, part.place, Leg::write, back, now);
  }
  if (found && call_.takes != Takes::all) return finish(reply, part.waiter);
  if (call_.takes == Takes::moves) {
    if (is_null && leg + 1 < parts_.size()) return ask(leg + 1, now);  // another client has taken the element
    next_ = leg;
  }
  part.state = Part::State::done;
  part.reply = reply;
  advance(now);
}

void Blocking::advance(Micros now) {
  for (; next_ < parts_.size() && parts_[next_].state == Part::State::done; ++next_) {
    if (parts_[next_].reply.starts_with('-')) return finish(parts_[next_].reply, WaitingKeys::kNone);
  }
  if (next_ == parts_.size()) return conclude();
  if (call_.takes == Takes::all) return read_streams(now);
  const Part::State state = parts_[next_].state;
  if (state == Part::State::probed || state == Part::State::running) return;
  if (!services_.clients.has(client_)) return finish({}, WaitingKeys::kNone);
  ask(next_, now);
  const bool expects_elements = state == Part::State::ready || next_ == woken_;
  if (!expects_elements && !std::exchange(has_probed_all_, true)) probe(next_ + 1, parts_.size(), now);
}

// A stream must not deliver entries to a consumer who gets the error of an earlier stream instead.
void Blocking::read_streams(Micros now) {
  for (; read_end_ < parts_.size(); ++read_end_) {
    const Part::State state = parts_[read_end_].state;
    if (state == Part::State::probed || state == Part::State::done) return;
    if (read_end_ > next_ && !parts_[read_end_ - 1].lets_others_run) return;
    ask(read_end_, now);
  }
}

// All parts have replied, and only streams can have found something.
void Blocking::conclude() {
  std::vector<std::string> found;
  for (Part& part : parts_) {
    if (call_.takes == Takes::all && !protocol::is_null_reply(part.reply)) found.push_back(std::move(part.reply));
  }
  if (!found.empty()) return finish(protocol::join_aggregates(found), WaitingKeys::kNone);
  if (!services_.clients.has(client_)) return finish({}, WaitingKeys::kNone);
  answer(parts_.back().reply);
}

// The client does not wait for the legs of later keys, whose heads may be slow or down.
void Blocking::finish(std::string_view reply, uint64_t served) {
  waiting_.remove(client_, served);
  is_finished_ = true;
  in_flight_ == 0 ? answer(reply) : detach(reply);
}

// The request that puts back what the reply has taken; empty when nothing was taken out of a key. An element that was
// moved stays where a worker that dies later would leave it, and entries of a stream stay pending for their consumer.
std::string Blocking::give_back(std::string_view reply) const {
  if (call_.takes != Takes::first) return {};
  protocol::ReplyValue taken;
  const protocol::ReplyExtent extent = protocol::parse_reply(reply, taken);
  if (extent.state != protocol::ReplyExtent::State::ready || taken.items.size() < 2) return {};
  const bool scored = command_.type == protocol::ValueType::zset;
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
  return protocol::request_bytes(request);
}

}  // namespace chainring::router
