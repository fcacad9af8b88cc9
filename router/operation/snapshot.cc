#include "router/operation/snapshot.h"

#include <algorithm>
#include <array>

#include "protocol/wire/joint_read.h"
#include "protocol/wire/transaction.h"
#include "router/transaction/split_commands.h"
#include "session/client/connections.h"

namespace chainring::router {
namespace {

using Snapshot = session::JointReads::Snapshot;

// Several nodes would not use the same time for the replies of such commands [transaction-time].
bool tells_time_left(protocol::CommandId id) {
  using enum protocol::CommandId;
  constexpr std::array kCommands = {ttl, pttl, httl, hpttl, xpending, xinfo_consumers};
  return std::ranges::count(kCommands, id) > 0;
}

// It has no slots if the transaction does anything but read the keys that it names.
Snapshot snapshot_of(const session::Dispatcher::Submission& request, const protocol::LazyTransaction& lazy,
                     const Placing& placing) {
  constexpr uint16_t kNeedsHeads = protocol::kRequestWrite | protocol::kRequestTracks;
  if ((request.flags & kNeedsHeads) != 0 || request.bytes.size() > protocol::kJointReadBytesMax) return {};
  const Result<protocol::Transaction>& parsed = lazy.parsed();
  if (!parsed.ok() || !parsed->marks.empty() || parsed->commands.empty()) return {};
  const protocol::CommandSpec& first = *parsed->commands[0].spec;
  const bool is_command = (request.flags & protocol::kRequestSingle) != 0;
  Snapshot snapshot{.is_loose = is_command && (can_be_split(first) || first.has(protocol::kOneKey))};
  std::vector<Place>& slots = snapshot.slots;
  session::DividedCommands& divided = snapshot.pieces.emplace();
  bool can_divide = true;
  size_t timed = 0;
  std::vector<size_t> positions;
  for (const protocol::QueuedCommand& command : parsed->commands) {
    if (!protocol::reads_jointly(*command.spec)) return {};
    positions.clear();
    protocol::key_positions(*command.spec, command.args, positions);
    for (const size_t position : positions) slots.push_back(placing.place_of(command.args[position]));
    timed += tells_time_left(command.spec->id) ? 1 : 0;
    can_divide = can_divide && command.db == request.db && !positions.empty() &&
                 divided.add(*command.spec, command.args, std::span(slots).last(positions.size()));
  }
  if (!std::ranges::all_of(slots, is_slot)) return {};
  if (!can_divide || timed > 1 || divided.pieces().size() > protocol::kJointReadSlotsMax ||
      divided.bytes() > protocol::kJointReadBytesMax)
    snapshot.pieces.reset();
  std::ranges::sort(slots);
  slots.erase(std::unique(slots.begin(), slots.end()), slots.end());
  return snapshot;
}

}  // namespace

bool try_snapshot(const session::Dispatcher::Submission& request, const protocol::LazyTransaction& lazy,
                  const Placing& placing, session::Dispatcher& dispatcher, session::Clients& clients, Micros now) {
  session::JointReads& reads = dispatcher.joint_reads();
  session::Client* const client = clients.connections().find(request.to.ticket.client);
  // What is in the line of the client, such as a snapshot that has fallen back, must not be passed.
  if (client == nullptr || client->state.queued) return false;
  const bool is_command = (request.flags & protocol::kRequestSingle) != 0;
  if (!request.alone && !is_command && !reads.has_snapshots(client->id)) return false;
  Snapshot snapshot = snapshot_of(request, lazy, placing);
  if (!request.alone && !reads.admits_snapshot(client->id, snapshot.slots, snapshot.is_loose)) snapshot = {};
  if (!reads.take_snapshot(request, std::move(snapshot), now)) return false;
  client->state.awaits_snapshots = true;
  return true;
}

}  // namespace chainring::router
