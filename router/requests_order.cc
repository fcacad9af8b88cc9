// Decides which requests of a client may be in flight beside its transactions and snapshots [one-line, joint-order].
#include "protocol/wire/joint_read.h"
#include "router/operation/pipelined_exec.h"
#include "router/requests.h"
#include "router/transaction/split_commands.h"
#include "session/client/client.h"
#include "session/pubsub/tracking.h"

namespace chainring::router {

// A request follows if it can wait in its client's queue, or if it changes only the connection. A script in one slot
// does not follow, because each of its calls would cross the network. Neither does a request that may block.
bool Requests::may_follow(const session::Client& client, const session::ParsedRequest& request) {
  using Id = protocol::CommandId;
  const protocol::CommandSpec& command = *request.command;
  const session::Transaction& queued = client.transaction;
  if (!lines_.has_room(client.id) || client.options.guarded || clients_.tracking().tracks(client.id)) return false;
  if (command.id == Id::exec) {
    return is_slot(queued.place().value_or(kLockPlace)) && queued.next_wide().empty() &&
           (queued.spans() || !queued.runs_scripts());
  }
  if (queued.open() || command.id == Id::multi || command.id == Id::select || command.id == Id::ping)
    return command.id != Id::reset;
  if (!command.has(protocol::kPlain) && !protocol::runs_script(command)) return false;
  if (is_long_split(command, request.args.size(), request.bytes.size())) return false;
  route(command, request.args, placing(), plan_);
  if (plan_.kind == Plan::Kind::spans) return true;
  const auto in_slot = [](const Plan::Key& key) { return is_slot(key.place); };
  if (plan_.kind == Plan::Kind::refused || plan_.keys.empty() || !std::ranges::all_of(plan_.keys, in_slot))
    return false;
  return !protocol::runs_script(command) ||
         spanning_scripts_.way_of(request.args[1], plan_.place) == SpanningScripts::Way::spanning;
}

// A snapshot may still become a transaction, so only what can be a snapshot too may follow it. A loose one lets
// requests for other slots pass. It waits for earlier requests for its slots, which costs less than becoming a
// transaction.
bool Requests::waits_for_order(const session::Client& client, const session::ParsedRequest& request) {
  using Id = protocol::CommandId;
  const protocol::CommandSpec& command = *request.command;
  session::JointReads& reads = dispatcher_.joint_reads();
  const bool has_snapshots = reads.has_snapshots(client.id);
  // Its snapshots have fallen back. If later ones joined them in the line, it would never get back to snapshots.
  if (client.state.awaits_snapshots && !has_snapshots && client.state.queued) return true;
  if (has_snapshots) {
    if (command.id == Id::multi || command.id == Id::exec) return !reads.admits_snapshot(client.id, {}, false);
    if (request.is_placed && !client.transaction.open()) {
      if (!is_slot(request.slot) || client.options.guarded) return true;
      const Place slot = request.slot;
      return !reads.lets_pass(client.id, slot) &&
             !(protocol::reads_jointly(command) && reads.admits_snapshot(client.id, {&slot, 1}, true));
    }
    if (!protocol::reads_jointly(command) || request.bytes.size() > protocol::kJointReadBytesMax) return true;
    if (client.transaction.open()) return false;
    if (command.has(protocol::kOneKey)) return true;
    if (reads.admits_snapshot(client.id, {}, false)) return false;
    if (!can_be_split(command)) return true;
  } else if (table_.placement().is_unsharded() || client.state.queued || client.transaction.open() ||
             !protocol::reads_jointly(command) || request.bytes.size() > protocol::kJointReadBytesMax ||
             !must_be_atomic(command, split_commands(), request.args.size(), request.bytes.size())) {
    return false;
  }
  route(command, request.args, placing(), plan_);
  if (!has_snapshots && plan_.kind != Plan::Kind::split) return false;
  const std::vector<Place> places = plan_.places();
  return !std::ranges::all_of(places, is_slot) || !reads.admits_snapshot(client.id, places, true);
}

// [split-commands]
bool Requests::try_pipeline(const session::ClientTransaction& transaction, Micros deadline) {
  const session::ClientId client = transaction.ticket.client;
  if (!transaction.writes || transaction.names_client || !is_listed(split_commands(), "exec") ||
      lines_.has_transactions(client) || dispatcher_.joint_reads().has_snapshots(client))
    return false;
  std::optional<session::DividedCommands> pieces = PipelinedExec::divide(transaction, placing());
  if (!pieces) return false;
  const session::ClientRequest origin{transaction.ticket, nullptr,          {},        {},
                                      transaction.db,     transaction.resp, now_.mono, transaction.alone};
  backpressure_.throttle(
      client, [&] { operations_.begin(operations_.make<PipelinedExec>(origin, deadline, *std::move(pieces))); });
  return true;
}

}  // namespace chainring::router
