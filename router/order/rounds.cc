#include "router/order/rounds.h"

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

size_t Rounds::size_of_round(const std::deque<LineEntry>& entries) const {
  const Place home = entries.front().request.place;
  size_t size = 0;
  for (size_t index = 0; index < std::min(entries.size(), kRequestsMax); ++index) {
    const LineEntry& next = entries[index];
    const auto visitors = visitors_.find(next.request.place);
    const bool is_crowded =
        next.request.place != home && visitors != visitors_.end() && visitors->second >= kVisitorsMax;
    if (is_crowded || next.must_split || next.needs == Needs::earlier_answered || index - size > kOrdinaryInRowMax)
      break;
    if (next.needs == Needs::round) size = index + 1;
    if (next.command != nullptr && can_be_split(*next.command) && next.bytes.size() > kSurelyAtomicBytesMax) break;
  }
  return size;
}

// A read gets a number if its round writes. Otherwise it could run again after a later write [numbered-reads].
Round Rounds::send(ClientLine& line, bool takes_visitors, Micros now) {
  Round round;
  round.unanswered = takes_visitors ? size_of_round(line.entries()) : 1;
  round.members.reserve(round.unanswered);
  while (round.members.size() < round.unanswered) round.members.push_back({line.take()});
  const Place home = round.members.front().entry.request.place;
  const bool writes = std::ranges::any_of(round.members, &LineEntry::writes, &Round::Member::entry);
  for (uint32_t index = 0; index < round.members.size(); ++index) {
    Dispatcher::Submission request = round.members[index].entry.submission();
    const session::RawRequest raw = request.raw();
    const Activity activity(raw);
    round.bytes += request.bytes.size();
    if (request.place != home) round.visited.push_back(request.place);
    std::string wrapped;
    if ((request.flags & protocol::kRequestTransaction) == 0) {
      request.bytes = wrapped = single_transaction(request.bytes);
      request.flags |= protocol::kRequestSingle;
    }
    request.flags = spanning_flags(request.flags) | outages_.flags_for(request.to.ticket.client, request.deadline);
    if (writes) request.flags |= protocol::kRequestWrite;
    if (round.members.size() > 1) request.client = request.to.ticket.client;
    request.place = home;
    request.to = {request.to.ticket, this, index};
    request.deadline = outages_.renewed_deadline();
    request.alone = index == 0;
    request.rank = session::Rank::none;
    dispatcher_.submit(request, now);
  }
  std::ranges::sort(round.visited);
  round.visited.erase(std::unique(round.visited.begin(), round.visited.end()), round.visited.end());
  for (const Place place : round.visited) ++visitors_[place];
  return round;
}

// [group-apart]: a request does not fail because of a slot that only its round has led it to.
void Rounds::answered(Round& round, ClientLine& line, const Recipient& to, Ending ending, std::string_view reply) {
  Round::Member& member = round.members.at(to.leg);
  LineEntry& queued = member.entry;
  const bool is_visitor = queued.request.place != round.members.front().entry.request.place;
  const bool had_no_effect = ending == Ending::not_run || (ending == Ending::unknown && !queued.writes());
  queued.must_split = queued.needs == Needs::round && queued.command != nullptr && can_be_split(*queued.command) &&
                      is_too_large_to_be_atomic(reply);
  if (queued.must_split) queued.needs = Needs::earlier_sent;
  if (queued.must_split || (is_visitor && (had_no_effect || is_refusal_of_home(queued.command, reply)))) {
    member.withheld = reply;
  } else {
    clients_.complete(to.ticket, reply);
    member.has_run = !had_no_effect && !is_refusal_of_home(queued.command, reply);
  }
  if (--round.unanswered == 0) end(std::exchange(round, {}), line);
}

// A request whose error was withheld goes back to the line, unless a later one may have run [client-order].
void Rounds::end(Round round, ClientLine& line) {
  for (const Place place : round.visited) {
    if (--visitors_[place] == 0) visitors_.erase(place);
  }
  bool has_later_run = false;
  for (auto member = round.members.rbegin(); member != round.members.rend(); ++member) {
    has_later_run = has_later_run || member->has_run;
    if (member->withheld.empty()) continue;
    if (has_later_run) {
      clients_.complete(member->entry.request.to.ticket, member->withheld);
    } else {
      line.add(std::move(member->entry));
    }
  }
}

}  // namespace chainring::router
