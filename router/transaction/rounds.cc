#include "router/transaction/rounds.h"

#include <algorithm>
#include <utility>

#include "protocol/error_kind.h"
#include "router/operation/lone_request.h"
#include "router/transaction/split_commands.h"

namespace chainring::router {
namespace {

// A longer command may prove too large for a transaction. It ends its round, so that it can still be split.
constexpr size_t kSurelyAtomicBytesMax = size_t{16} << 10;

// Whether a leader has refused the request because of the state of its own slot. A script can return any error itself.
bool is_refusal_of_home(const protocol::CommandSpec* command, std::string_view reply) {
  if (!reply.starts_with('-') || (command != nullptr && protocol::runs_script(*command))) return false;
  reply.remove_prefix(1);
  if (reply.starts_with(protocol::errors::kExecAbort)) reply.remove_prefix(protocol::errors::kExecAbort.size());
  const ErrorKind kind = protocol::error_kind(reply);
  return kind == ErrorKind::busy || kind == ErrorKind::misconf;
}

}  // namespace

bool Rounds::has_room(session::ClientId client) const {
  const auto queue = queues_.find(client);
  return queue == queues_.end() || queue->second.bytes < kQueuedBytesMax;
}

void Rounds::add(const Dispatcher::Submission& request, const protocol::CommandSpec* command) {
  const session::ClientId client = request.to.ticket.client;
  const auto [at, is_new] = queues_.try_emplace(client);
  if (is_new) {
    waiting_.push_back(client);
    clients_.set_queued(client, true);
  }
  at->second.requests.push_back({request, SharedBytes(request.bytes), command});
  at->second.requests.back().request.bytes = {};
  at->second.bytes += request.bytes.size();
}

void Rounds::pop(Queue& queue) {
  queue.bytes -= queue.requests.front().bytes.size();
  queue.requests.pop_front();
}

void Rounds::forget(session::ClientId client) {
  queues_.erase(client);
  clients_.set_queued(client, false);
}

void Rounds::send(Micros now, Micros deadline) {
  for (const session::ClientId client : std::exchange(waiting_, {})) {
    Queue& queue = queues_.at(client);
    bool is_needed = clients_.has(client);
    // The rest of a long pipeline has arrived, and is parsed in the next turn.
    const bool is_growing = clients_.is_held(client, session::HoldReason::turn) && queue.requests.size() < kRequestsMax;
    if (is_needed && !is_growing) backpressure_.throttle(client, [&] { is_needed = advance(queue, now, deadline); });
    if (!is_needed) {
      forget(client);
    } else if (queue.in_round == 0) {
      waiting_.push_back(client);
    }
  }
}

// Returns whether requests are left.
bool Rounds::advance(Queue& queue, Micros now, Micros deadline) {
  for (bool may_follow = false; !queue.requests.empty(); pop(queue)) {
    const Queued& next = queue.requests.front();
    // [bounded-wait]: in an outage, the requests of a queue do not use up a time-out each.
    if (queue.has_timed_out && next.request.deadline <= now && !owner_.reaches_head(next.request.place)) {
      clients_.complete(next.request.to.ticket, protocol::error_reply(protocol::errors::kClusterDown));
      continue;
    }
    const bool is_next = clients_.is_next(next.request.to.ticket);
    if (is_next && next.spans()) send_round(queue, now, deadline);
    if (next.spans() || (!is_next && !may_follow)) return true;
    Dispatcher::Submission request = next.request;
    request.bytes = next.must_split ? only_command_of(next.bytes) : next.bytes.view();
    request.deadline = deadline;
    may_follow = owner_.send_ordinary(request, next.must_split);
  }
  return false;
}

size_t Rounds::size_of_round(const Queue& queue) const {
  const Place home = queue.requests.front().request.place;
  if (queue.requests.size() == 1 || !owner_.takes_visitors(home)) return 1;
  size_t size = 0;
  for (size_t index = 0; index < std::min(queue.requests.size(), kRequestsMax); ++index) {
    const Queued& next = queue.requests[index];
    const auto visitors = visitors_.find(next.request.place);
    const bool is_crowded =
        next.request.place != home && visitors != visitors_.end() && visitors->second >= kVisitorsMax;
    if (is_crowded || next.must_split || index - size > kOrdinaryInRowMax) break;
    if (next.spans()) size = index + 1;
    if (next.command != nullptr && can_be_split(*next.command) && next.bytes.size() > kSurelyAtomicBytesMax) break;
  }
  return size;
}

// A read gets a number if its round writes. Otherwise it could run again after a later write [numbered-reads].
void Rounds::send_round(Queue& queue, Micros now, Micros deadline) {
  queue.in_round = queue.unanswered = size_of_round(queue);
  const Place home = queue.requests.front().request.place;
  const auto end = queue.requests.begin() + static_cast<ptrdiff_t>(queue.in_round);
  const bool writes = std::ranges::any_of(queue.requests.begin(), end, &Queued::writes);
  for (uint32_t index = 0; index < queue.in_round; ++index) {
    const Queued& queued = queue.requests[index];
    Dispatcher::Submission request = queued.request;
    if (request.place != home) queue.visited.push_back(request.place);
    const bool is_command = (request.flags & protocol::kRequestTransaction) == 0;
    const std::string wrapped = is_command ? single_transaction(queued.bytes) : std::string();
    request.bytes = is_command ? wrapped : queued.bytes.view();
    request.flags = spanning_flags(request.flags);
    if (is_command) request.flags |= protocol::kRequestSingle;
    if (writes) request.flags |= protocol::kRequestWrite;
    if (queue.in_round > 1) request.client = request.to.ticket.client;
    request.place = home;
    request.to = {request.to.ticket, this, index};
    request.deadline = deadline;
    request.alone = index == 0;
    request.rank = session::Rank::none;
    dispatcher_.submit(request, now);
  }
  std::ranges::sort(queue.visited);
  queue.visited.erase(std::unique(queue.visited.begin(), queue.visited.end()), queue.visited.end());
  for (const Place place : queue.visited) ++visitors_[place];
}

// [group-apart]: a request does not fail because of a slot that only its round has led it to.
void Rounds::answered(const Recipient& to, Ending ending, std::string_view reply) {
  const session::ClientId client = to.ticket.client;
  Queue& queue = queues_.at(client);
  Queued& queued = queue.requests.at(to.leg);
  const bool is_visitor = queued.request.place != queue.requests.front().request.place;
  if (to.leg == 0) queue.has_timed_out = ending != Ending::replied;
  const bool had_no_effect = ending == Ending::not_run || (ending == Ending::unknown && !queued.writes());
  queued.must_split = queued.spans() && queued.command != nullptr && is_too_large_to_be_atomic(*queued.command, reply);
  if (queued.must_split || (is_visitor && (had_no_effect || is_refusal_of_home(queued.command, reply)))) {
    queued.withheld = reply;
  } else {
    clients_.complete(to.ticket, reply);
    queued.has_run = !had_no_effect && !is_refusal_of_home(queued.command, reply);
  }
  if (--queue.unanswered > 0) return;
  end_round(queue);
  queue.requests.empty() ? forget(client) : waiting_.push_back(client);
}

// A request whose error was withheld stays in the queue, unless a later one may have run [client-order].
void Rounds::end_round(Queue& queue) {
  for (const Place place : std::exchange(queue.visited, {})) {
    if (--visitors_[place] == 0) visitors_.erase(place);
  }
  size_t settled = queue.in_round;
  while (settled > 0 && !queue.requests[settled - 1].has_run) --settled;
  std::vector<Queued> again;
  for (size_t index = 0; index < queue.in_round; ++index) {
    Queued& queued = queue.requests.front();
    const std::string error = std::exchange(queued.withheld, {});
    if (!error.empty() && index >= settled) {
      again.push_back(std::move(queued));
      queue.requests.pop_front();
      continue;
    }
    if (!error.empty()) clients_.complete(queued.request.to.ticket, error);
    pop(queue);
  }
  for (; !again.empty(); again.pop_back()) queue.requests.push_front(std::move(again.back()));
  queue.in_round = 0;
}

}  // namespace chainring::router
