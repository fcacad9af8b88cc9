// The part of Requests that routes the requests that return without having run [one-line, rerouted-in-order].
#include "protocol/command/peek.h"
#include "router/requests.h"
#include "session/client/blocked_clients.h"
#include "session/client/connections.h"

namespace chainring::router {

// The leader of a transaction over several slots finds the keys by its own rules, wherever it is.
bool Requests::is_transaction_misplaced(Place place, uint16_t flags, const protocol::LazyTransaction& lazy) const {
  if (!is_slot(place) || flags == spanning_flags(flags)) return false;
  const Result<protocol::Transaction>& parsed = lazy.parsed();
  ASSERT(parsed.ok(), "the session queues whole commands");
  return std::ranges::any_of(parsed->commands, [&](const protocol::QueuedCommand& queued) {
    const session::CommandPlacement where = placement(*queued.spec, queued.args);
    return where.spans || (!where.anywhere && where.place != place);
  });
}

bool Requests::is_misplaced(Place place, uint16_t flags, std::string_view bytes) {
  if ((flags & protocol::kRequestTransaction) != 0)
    return is_transaction_misplaced(place, flags, protocol::LazyTransaction(bytes, 0));
  if (place == kRingPlace) return false;
  plan_.keys.clear();
  route_again(bytes);
  if (plan_.kind == Plan::Kind::one_place) return !plan_.keys.empty() && plan_.place != place;
  if (plan_.kind == Plan::Kind::all_slots && (flags & protocol::kOnlySlot) != 0)
    return !table_.placement().has_one_slot();
  if (plan_.kind == Plan::Kind::all_slots) return is_slot(place) && table_.placement().is_moving();  // see Flush
  return plan_.kind == Plan::Kind::split || plan_.kind == Plan::Kind::spans || plan_.kind == Plan::Kind::refused;
}

// If a request has not come back since the previous change, an earlier one for its key may be in another slot by now.
// So it comes back even if its own slot is right again, and the requests of its client then run one by one.
void Requests::find_misplaced() {
  spanning_scripts_.forget();
  for (const auto& [id, client] : clients_.connections().by_id()) client->transaction.distrust_place();
  dispatcher_.find_misplaced([this](const Outstanding& request) {
    const Activity activity(request);
    if (request.misplaced && !runs_alone(request.to)) lines_.keep_order_until(request.to.ticket);
    const bool misplaced = request.misplaced || is_misplaced(request);
    if (misplaced) backpressure_.hold(request.to.ticket.client, session::HoldReason::placement);
    return misplaced;
  });
}

bool Requests::runs_alone(const Recipient& to) const {
  if (to.operation == &lock_replies_ || to.operation == &publishing_scripts_) return true;  // they enter no line
  return lines_.is_in_round(to) || (to.operation != nullptr && static_cast<const Operation*>(to.operation)->wide);
}

void Requests::returned(const Dispatcher::Submission& request, Dispatcher::Return why) {
  switch (why) {
    case Dispatcher::Return::misplaced:
      return reroute(request);
    case Dispatcher::Return::spans:
      return span(request);
    case Dispatcher::Return::declined:
      return follow_declined(request);
  }
}

// A read of one key was a snapshot only for its order, so it needs no transaction.
void Requests::follow_declined(const Dispatcher::Submission& request) {
  const protocol::LazyTransaction lazy(request.bytes, request.db);
  if ((request.flags & protocol::kRequestSingle) == 0) return submit_in_round(request, lazy, nullptr);
  const std::string_view bytes = only_command_of(request.bytes);
  const protocol::CommandSpec& command = parse_again(bytes);
  if (!command.has(protocol::kOneKey)) return submit_in_round(request, lazy, &command);
  const uint16_t flags = protocol::request_flags(protocol::resp_of(request.flags), false);
  lines_.add({Needs::earlier_sent, {request.place, request.db, flags, bytes, request.to, request.deadline}, &command});
}

// The script's earlier attempt has left nothing behind. It begins again when all before it have been answered.
void Requests::span(const Dispatcher::Submission& request) {
  if ((request.flags & protocol::kRequestTransaction) != 0)
    return span_as(request, protocol::LazyTransaction(request.bytes, request.db));
  const std::string payload = single_transaction(request.bytes);
  span_as(request, protocol::LazyTransaction(payload, request.db));
}

// REQUIRES: `lazy` is the request as a transaction.
void Requests::span_as(const Dispatcher::Submission& request, const protocol::LazyTransaction& lazy) {
  if ((request.flags & protocol::kRequestTracks) != 0) clients_.tracking().distrust(request.to.ticket);
  const bool transaction = (request.flags & protocol::kRequestTransaction) != 0;
  plan_.keys.clear();
  if (!transaction) {
    const protocol::CommandSpec& command = route_again(request.bytes);
    if (protocol::runs_script(command)) spanning_scripts_.note_run(command, parser_.args()[1], request.place, true);
  }
  const std::string whole(eval_texts_.with_texts(lazy, std::nullopt));
  Dispatcher::Submission again = request;
  again.place = home_for(request.place);
  again.flags = lone_spanning_flags(request) | (transaction ? 0 : uint16_t{protocol::kRequestSingle});
  again.bytes = whole;
  if (!runs_alone(request.to)) return lines_.add({Needs::earlier_answered, again});
  if (!lines_.is_in_round(request.to)) static_cast<Operation*>(request.to.operation)->has_spanned = true;
  dispatcher_.submit(again, now_.mono);
}

void Requests::reroute(const Dispatcher::Submission& request) {
  if (runs_alone(request.to)) return send_again(request);
  if ((request.flags & protocol::kRequestTransaction) != 0 || must_return(request.to))
    return lines_.add({Needs::earlier_answered, request});
  const protocol::CommandSpec& command = route_again(request.bytes);
  const bool is_simple = plan_.kind == Plan::Kind::one_place && !protocol::runs_script(command);
  is_simple ? send_again(request) : lines_.add({Needs::earlier_answered, request});
}

// [rerouted-in-order]. The slot of its first key. In its former slot, a request could wait long for those of others.
std::optional<Place> Requests::new_home_of(const protocol::CommandSpec& command,
                                           std::span<const std::string_view> args) const {
  const session::CommandPlacement where = placement(command, args);
  return !where.anywhere && where.place && is_slot(*where.place) ? where.place : std::nullopt;
}

std::optional<Place> Requests::new_home_of(const protocol::LazyTransaction& lazy) const {
  for (const protocol::QueuedCommand& queued : lazy.parsed()->commands) {
    if (const auto home = new_home_of(*queued.spec, queued.args)) return home;
  }
  return std::nullopt;
}

// A request gets one reply of the form that its sender expects. So one whose keys are apart now becomes a transaction.
// REQUIRES: it may then run alone.
void Requests::send_again(Dispatcher::Submission request) {
  if ((request.flags & protocol::kRequestTransaction) != 0) {
    const protocol::LazyTransaction lazy(request.bytes, request.db);
    if (!is_transaction_misplaced(request.place, request.flags, lazy)) return dispatcher_.submit(request, now_.mono);
    request.place = new_home_of(lazy).value_or(request.place);
    return span_as(request, lazy);
  }
  if (!is_misplaced(request.place, request.flags, request.bytes)) return dispatcher_.submit(request, now_.mono);
  const protocol::CommandSpec& command = route_again(request.bytes);
  if (plan_.kind == Plan::Kind::all_slots)
    return (request.flags & protocol::kOnlySlot) != 0 ? span(request) : fail(request.to);
  if (protocol::publishes(command)) request.rank = session::Rank::message;  // [messages-in-line] may not apply there
  // A write to a lock that has become data needs the guard of its connection.
  if (request.to.operation == nullptr && !is_slot(request.place))
    return start(request_again(request, command), request.deadline);

  if ((request.flags & protocol::kRequestWaits) != 0) {
    // [waiters-follow]. This try joins no wait queue. If it finds nothing, the next one is planned by the new rules.
    if (protocol::is_peek(command, parser_.args())) return answered(request.to, Ending::replied, ":1\r\n");
    clients_.blocked().try_again(request.to.ticket.client);
    request.flags &= static_cast<uint16_t>(~protocol::kRequestWaits);
    request.client = 0;
  }
  std::string first_key_only;
  if (plan_.kind == Plan::Kind::one_place) {
    request.place = plan_.place;
    request.key = Dispatcher::Submission::key_of(command, parser_.args());
    request.bytes = eval_texts_.with_text(request_again(request, command), request.place);
  } else if (command.id == protocol::CommandId::watch) {
    // One mark cannot cover these keys. Its EXEC returns null, as after any WATCH under the older rules.
    if (session::Client* const client = clients_.connections().find(request.to.ticket.client))
      client->transaction.lose_watch();
    request.place = placing().place_of(parser_.args()[1]);
    first_key_only = request_bytes(parser_.args().first(2));
    request.bytes = first_key_only;
  } else {
    request.flags &= static_cast<uint16_t>(~protocol::kRequestAnyMember);
    request.place = new_home_of(command, parser_.args()).value_or(request.place);
    return span(request);
  }
  dispatcher_.submit(request, now_.mono);
}

}  // namespace chainring::router
