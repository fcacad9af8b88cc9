#include "router/operation/snapshot.h"

#include <algorithm>

#include "protocol/wire/joint_read.h"
#include "protocol/wire/transaction.h"
#include "session/client/connections.h"

namespace chainring::router {
namespace {

// The slots of the transaction, ascending. There are none if it does anything but read the keys that it names.
std::vector<Place> slots_to_read(const session::Dispatcher::Submission& request, const protocol::LazyTransaction& lazy,
                                 const Placing& placing) {
  constexpr uint16_t kNeedsHeads = protocol::kRequestWrite | protocol::kRequestTracks;
  if ((request.flags & kNeedsHeads) != 0 || request.bytes.size() > protocol::kJointReadBytesMax) return {};
  const Result<protocol::Transaction>& parsed = lazy.parsed();
  if (!parsed.ok() || !parsed->marks.empty()) return {};
  std::vector<Place> slots;
  std::vector<size_t> positions;
  for (const protocol::QueuedCommand& command : parsed->commands) {
    if (!protocol::reads_jointly(*command.spec)) return {};
    positions.clear();
    protocol::key_positions(*command.spec, command.args, positions);
    for (const size_t position : positions) slots.push_back(placing.place_of(command.args[position]));
  }
  if (!std::ranges::all_of(slots, is_slot)) return {};
  std::ranges::sort(slots);
  slots.erase(std::unique(slots.begin(), slots.end()), slots.end());
  return slots;
}

}  // namespace

bool try_snapshot(const session::Dispatcher::Submission& request, const protocol::LazyTransaction& lazy,
                  const Placing& placing, session::Dispatcher& dispatcher, session::Clients& clients, Micros now) {
  session::JointReads& reads = dispatcher.joint_reads();
  session::Client* const client = clients.connections().find(request.to.ticket.client);
  if (client == nullptr || (!request.alone && !reads.has_snapshots(client->id))) return false;
  if (!reads.take_snapshot(request, slots_to_read(request, lazy, placing), now)) return false;
  client->state.awaits_snapshots = true;
  return true;
}

}  // namespace chainring::router
