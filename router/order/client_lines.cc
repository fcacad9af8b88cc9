#include "router/order/client_lines.h"

#include <algorithm>
#include <utility>

#include "router/operation/lone_request.h"
#include "session/client/connections.h"

namespace chainring::router {

bool ClientLines::has_transactions(session::ClientId client) const {
  if (empty()) return false;
  const auto line = lines_.find(client);
  return line != lines_.end() && line->second.is_queued;
}

bool ClientLines::has_room(session::ClientId client) const {
  const auto line = lines_.find(client);
  return line == lines_.end() || line->second.waiting.bytes() + line->second.round.bytes < kQueuedBytesMax;
}

bool ClientLines::must_return(session::Ticket ticket) {
  const auto line = lines_.find(ticket.client);
  return line != lines_.end() && line->second.waiting.must_return(ticket.position, first_unanswered(ticket.client));
}

uint64_t ClientLines::first_unanswered(session::ClientId client) const {
  const session::Client* const alive = clients_.connections().find_alive(client);
  return alive == nullptr ? UINT64_MAX : alive->replies.head();
}

ClientLines::Line& ClientLines::line_of(session::ClientId client) {
  const auto [line, is_new] = lines_.try_emplace(client);
  if (is_new) waiting_.push_back(client);
  return line->second;
}

// Tells the session which new requests of the client it may pass on.
void ClientLines::update_session(session::ClientId client, Line& line) {
  const bool is_queued = line.round.unanswered > 0 || line.waiting.has_transactions();
  if (std::exchange(line.is_queued, is_queued) != is_queued) clients_.set_queued(client, is_queued);
  const bool is_held = line.waiting.has_returned(first_unanswered(client));
  if (std::exchange(line.is_held, is_held) == is_held) return;
  if (is_held) {
    ++held_clients_;
    clients_.hold(client, session::HoldReason::execution);
  } else {
    --held_clients_;
    clients_.release(client, session::HoldReason::execution);
  }
}

void ClientLines::add(LineEntry entry) {
  const session::ClientId client = entry.request.to.ticket.client;
  entry.request.deadline = std::min(entry.request.deadline, outages_.arrival_deadline(client));
  Line& line = line_of(client);
  line.waiting.add(std::move(entry));
  update_session(client, line);
}

void ClientLines::keep_order_until(session::Ticket ticket) {
  Line& line = line_of(ticket.client);
  line.waiting.keep_order_until(ticket.position);
  update_session(ticket.client, line);
}

void ClientLines::run_alone(std::unique_ptr<Operation> operation) {
  const bool has_room = operations_.has_room(*operation) && !(lacks_room_ && operation->reaches_cluster);
  if (operation->alone() && has_room) return operations_.begin(std::move(operation));
  clients_.hold(operation->ticket().client, session::HoldReason::execution);
  add(LineEntry(std::move(operation)));
}

void ClientLines::answered(const Recipient& to, Ending ending, std::string_view reply) {
  const session::ClientId client = to.ticket.client;
  Line& line = lines_.at(client);
  rounds_.answered(line.round, line.waiting, to, ending, reply);
  if (line.round.unanswered > 0) return;
  update_session(client, line);
  waiting_.push_back(client);
}

void ClientLines::send() {
  next_tick_ = kNever;
  lacks_room_ = false;
  for (const session::ClientId client : std::exchange(waiting_, {})) {
    Line& line = lines_.at(client);
    // The rest of a long pipeline has arrived, and is parsed in the next turn.
    const bool is_growing =
        clients_.is_held(client, session::HoldReason::turn) && line.waiting.entries().size() < Rounds::kRequestsMax;
    if (!is_growing) backpressure_.throttle(client, [&] { advance(client, line); });
    update_session(client, line);
    if (line.round.unanswered > 0) continue;
    if (line.is_held || !line.waiting.entries().empty()) {
      waiting_.push_back(client);
    } else {
      lines_.erase(client);
    }
  }
}

// Of a client that is gone, only the requests that had been sent already go on [sent-requests-run].
void ClientLines::advance(session::ClientId client, Line& line) {
  ClientLine& waiting = line.waiting;
  for (bool follows = false; waiting.is_ready(first_unanswered(client), follows);) {
    const LineEntry& next = waiting.entries().front();
    const bool was_sent = next.needs == Needs::earlier_answered && next.operation == nullptr;
    const bool lacks_room = next.operation != nullptr && !operations_.has_room(*next.operation);
    if (!was_sent && clients_.connections().find_alive(client) == nullptr) {
      static_cast<void>(waiting.take());
    } else if (lacks_room || is_in_outage(next)) {
      if (now_.mono < next.request.deadline) {
        lacks_room_ = lacks_room_ || lacks_room;
        next_tick_ = std::min(next_tick_, next.request.deadline);
        return;
      }
      fail(waiting.take());
    } else if (next.needs == Needs::round) {
      const bool takes_visitors = waiting.entries().size() > 1 && owner_.takes_visitors(next.request.place);
      line.round = rounds_.send(waiting, takes_visitors, now_.mono);
      return;
    } else {
      follows = send_on(waiting.take());
    }
  }
}

// [pipeline-fails-together]
bool ClientLines::is_in_outage(const LineEntry& entry) {
  if (!outages_.is_failing(entry.request.to.ticket.client)) return false;
  return outages_.is_down(entry.operation != nullptr ? entry.operation->places : owner_.places_of(entry.submission()));
}

void ClientLines::fail(const LineEntry& entry) {
  entry.operation != nullptr ? entry.operation->give_up() : owner_.fail(entry.request.to);
}

// Returns whether an ordinary request may follow at once.
bool ClientLines::send_on(LineEntry entry) {
  if (entry.operation != nullptr) {
    entry.operation->wait_until(outages_.renewed_deadline());
    operations_.begin(std::move(entry.operation), true);
    return false;
  }
  const Dispatcher::Submission waited = entry.submission();
  const Activity activity(waited);
  Dispatcher::Submission request = waited;
  request.deadline = outages_.renewed_deadline();
  if (entry.must_split) request.bytes = only_command_of(request.bytes);
  if (entry.needs == Needs::earlier_sent) return owner_.send_ordinary(request, entry.must_split);
  if (request.flags == spanning_flags(request.flags))
    request.flags |= outages_.flags_for(request.to.ticket.client, entry.request.deadline);
  owner_.send_again(request);
  return false;
}

}  // namespace chainring::router
