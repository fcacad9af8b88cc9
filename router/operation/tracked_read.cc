#include "router/operation/tracked_read.h"

#include <map>
#include <utility>

#include "protocol/resp.h"
#include "protocol/wire/transaction.h"
#include "session/pubsub/tracking.h"

namespace chainring::router {
namespace {

// Returns none if the transaction may write, uses Raft locks, or may read keys that it does not name.
std::vector<TrackedRead::Interest> interests_of(const protocol::LazyTransaction& lazy, const Placing& placing) {
  const Result<protocol::Transaction>& transaction = lazy.parsed();
  ASSERT(transaction.ok(), "the session queues whole commands");
  std::map<Place, std::vector<std::string_view>> requests;
  std::vector<size_t> positions;
  for (const protocol::QueuedCommand& command : transaction->commands) {
    const protocol::CommandSpec& spec = *command.spec;
    if (protocol::may_write(spec) || protocol::runs_script(spec) || protocol::touches_other_keys(spec)) return {};
    positions.clear();
    protocol::key_positions(spec, command.args, positions);
    for (const size_t position : positions) {
      const Place place = placing.place_of(command.args[position]);
      std::vector<std::string_view>& args = requests[place];
      if (!is_slot(place) || args.size() > TrackedRead::kKeysMax) return {};
      if (args.empty()) args.emplace_back("EXISTS");
      args.push_back(command.args[position]);
    }
  }
  std::vector<TrackedRead::Interest> interests;
  for (const auto& [place, args] : requests) interests.push_back({place, protocol::request_bytes(args)});
  return interests;
}

}  // namespace

bool TrackedRead::try_begin(Operations& operations, session::Clients& clients, const Placing& placing,
                            const Dispatcher::Submission& transaction, const protocol::LazyTransaction& lazy) {
  if ((transaction.flags & protocol::kRequestTracks) == 0) return false;
  std::vector<Interest> interests = interests_of(lazy, placing);
  if (interests.empty()) {
    clients.tracking().distrust(transaction.to.ticket);
    return false;
  }
  const protocol::RespVersion resp = protocol::resp_of(transaction.flags);
  session::ClientRequest origin{transaction.to.ticket, nullptr, {}, {}, transaction.db, resp, clients.env().now.mono};
  origin.alone = clients.is_next(origin.ticket);
  origin.tracks = origin.names_client = true;
  operations.begin_alone(operations.make<TrackedRead>(origin, transaction, std::move(interests)));
  return true;
}

TrackedRead::TrackedRead(Services& services, const session::ClientRequest& origin,
                         const Dispatcher::Submission& transaction, std::vector<Interest> interests)
    : Operation(services, origin, transaction.deadline, Reach::alone),
      place_(transaction.place),
      flags_(transaction.flags),
      payload_(transaction.bytes),
      interests_(std::move(interests)),
      unanswered_(interests_.size()) {}

// Heads track a key by its name alone, so the database of these reads does not matter.
void TrackedRead::start(Micros now) {
  time_left_ = deadline() - now;
  for (const Interest& interest : std::exchange(interests_, {}))
    submit_leg(0, interest.place, Leg::read, interest.request, now);
}

void TrackedRead::leg_ended(uint32_t /*leg*/, Ending ending, std::string_view reply, Micros now) {
  if (unanswered_ == 0 || ending != Ending::replied) return answer(reply);
  if (reply.starts_with('-')) services_.clients.tracking().distrust(ticket());
  if (--unanswered_ > 0) return;
  wait_until(now + time_left_);  // the reads may have waited for locked keys beyond the deadline
  submit_leg(0, place_, flags_, std::exchange(payload_, {}), now);
}

}  // namespace chainring::router
