// Transactions: to one place as one request, or led by the head of their first key's slot (spanning.h).

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "router/router.h"
#include "router/spanning.h"

namespace chainring::router {
namespace {

// For a request that begins again.
session::ClientRequest request_of(const Dispatcher::Submission& submission, Micros now) {
  return {submission.to.ticket, nullptr, {}, {}, submission.db, protocol::resp_of(submission.flags), now};
}

}  // namespace

void Router::transaction(const session::ClientTransaction& transaction) {
  const size_t parked_before = before_submitting();
  uint16_t flags = protocol::request_flags(transaction.resp, transaction.writes) | protocol::kRequestTransaction;
  if (transaction.tracks) flags |= protocol::kRequestTracks;
  if (transaction.spans && !transaction.runs_scripts) flags |= protocol::kRequestNoScripts;
  // No head tells of what is read over several slots, nor of what the transaction itself changes behind a read.
  const bool in_one_slot = !transaction.spans && is_slot(static_cast<Place>(transaction.place));
  if (transaction.tracks && (!in_one_slot || transaction.writes)) clients_.distrust(transaction.ticket);
  const std::optional<Place> place =
      transaction.spans ? std::nullopt : std::optional(static_cast<Place>(transaction.place));
  const std::string_view payload =
      transaction.runs_scripts ? with_texts(transaction.payload, transaction.db, place) : transaction.payload;
  // Scripts may turn out to use keys of other slots.
  if (transaction.spans || transaction.runs_scripts) {
    const session::ClientRequest request{
        transaction.ticket, nullptr, {}, {}, transaction.db, transaction.resp, transaction.came_at, transaction.alone};
    begin_alone(std::make_unique<LoneRequest>(services_, request, deadline(), static_cast<Place>(transaction.place),
                                              transaction.spans ? spanning_flags(flags) : flags, payload,
                                              transaction.names_client ? transaction.ticket.client : 0),
                transaction.alone);
    return hold_back(transaction.ticket.client, parked_before);
  }
  dispatcher_.submit(
      {static_cast<Place>(transaction.place), transaction.db, flags, payload, Recipient{transaction.ticket}, deadline(),
       false, transaction.names_client ? transaction.ticket.client : 0},
      now_.mono);
  hold_back(transaction.ticket.client, parked_before);
}

std::unique_ptr<Operation> Router::spanning(const session::ClientRequest& request, Micros deadline) {
  if (request.tracks) clients_.distrust(request.ticket);  // no head tells of what it reads
  uint16_t flags =
      protocol::request_flags(request.resp, protocol::may_write(*request.command)) | protocol::kRequestSingle;
  if (request.tracks) flags |= protocol::kRequestTracks;
  const Place place = home_for(plan_.place);
  const std::string payload = single_transaction(request.bytes);
  return std::make_unique<LoneRequest>(services_, request, deadline, place, spanning_flags(flags),
                                       with_texts(payload, request.db, std::nullopt));
}

// The lock keyspace leads no transaction. A slot of the request that was routed last does, if it has one.
Place Router::home_for(Place place) const {
  if (is_slot(place)) return place;
  const auto key =
      std::find_if(plan_.keys.begin(), plan_.keys.end(), [](const Plan::Key& one) { return is_slot(one.place); });
  return key == plan_.keys.end() ? served_slot() : key->place;
}

bool Router::is_spanning_script(const session::ClientRequest& request) const {
  return protocol::runs_script(*request.command) && !plan_.keys.empty() && spanning_scripts_.spans(request.args[1]);
}

// A script that has not run yet may turn out to use keys of other slots, and one without keys may use others each time.
bool Router::is_first_run(const session::ClientRequest& request) const {
  return protocol::runs_script(*request.command) && (plan_.keys.empty() || !spanning_scripts_.stays(request.args[1]));
}

std::unique_ptr<Operation> Router::first_run(const session::ClientRequest& request, Micros deadline) {
  uint16_t flags = protocol::request_flags(request.resp, protocol::may_write(*request.command));
  if (request.tracks) flags |= protocol::kRequestTracks;
  return std::make_unique<FirstRun>(services_, request, deadline, plan_.place, flags, with_text(request),
                                    spanning_scripts_);
}

// The script's earlier attempt has left nothing behind. It begins again when all before it have been answered.
void Router::span(const Dispatcher::Submission& request) {
  if ((request.flags & protocol::kRequestTracks) != 0) clients_.distrust(request.to.ticket);
  const bool transaction = (request.flags & protocol::kRequestTransaction) != 0;
  const uint16_t flags = spanning_flags(request.flags | (transaction ? 0 : uint16_t{protocol::kRequestSingle}));
  const std::string payload = transaction ? std::string(request.bytes) : single_transaction(request.bytes);
  plan_.keys.clear();
  if (!transaction) {
    const protocol::CommandSpec& command = route_again(request.bytes);
    if (protocol::runs_script(command)) spanning_scripts_.spanned(command, parser_.args()[1]);
  }
  const std::string whole(with_texts(payload, request.db, std::nullopt));
  if (request.to.operation != nullptr) {  // it came behind another script, and runs alone by now
    Dispatcher::Submission anew = request;
    anew.place = home_for(request.place);
    anew.flags = flags;
    anew.bytes = whole;
    return dispatcher_.submit(anew, now_.mono);
  }
  scripts_again_.try_emplace(request.to.ticket.client, request.to.ticket.position);
  begin_alone(std::make_unique<LoneRequest>(services_, request_of(request, now_.mono), request.deadline,
                                            home_for(request.place), flags, whole, request.client),
              false);
}

// Its node says that it is under way. What its client has sent behind it waits as long.
void Router::wait_on(InFlight& item) {
  if (item.kind != InFlight::Kind::request) return;
  auto& request = static_cast<Outstanding&>(item);
  dispatcher_.wait_on(request, deadline());
  for (const auto& operation : waiting_) {
    if (operation->ticket().client == request.to.ticket.client) operation->wait_until(deadline());
  }
}

bool Router::is_behind_script(const Recipient& to) const {
  const auto script = scripts_again_.find(to.ticket.client);
  return to.operation == nullptr && script != scripts_again_.end() && script->second < to.ticket.position;
}

void Router::postpone(const Dispatcher::Submission& request) {
  begin_alone(std::make_unique<LoneRequest>(services_, request_of(request, now_.mono), request.deadline, request.place,
                                            request.flags, request.bytes, request.client),
              false);
}

}  // namespace chainring::router
