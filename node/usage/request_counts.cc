#include "node/usage/request_counts.h"

#include "engine/call.h"
#include "node/execution/slot_statistics.h"

namespace chainring::node {
namespace {

constexpr size_t kCountedKeysMax = 256;  // of one command

// The length of a line such as "$123" with its end.
uint64_t length_line_bytes(size_t number) {
  uint64_t bytes = 4;
  for (; number >= 10; number /= 10) ++bytes;
  return bytes;
}

}  // namespace

// As in Redis, the keys of a command share its bytes and its time equally.
void RequestCounts::add_command(const engine::Call& call, size_t reply_bytes) {
  // A command such as FLUSHALL runs in many parts, of which only the first counts.
  const std::span<const protocol::SlotRange> slots = call.context.slots;
  if (call.command.routing == protocol::Routing::all_slots && !slots.empty() && slots.front().first != 0) return;
  const uint64_t weight = call.sample_weight;
  uint64_t bytes = reply_bytes + length_line_bytes(call.args.size());
  for (const std::string_view arg : call.args) bytes += length_line_bytes(arg.size()) + arg.size() + 2;
  const uint64_t cost = weight * SlotStatistics::work_of_request(bytes, call.paced + call.unpaced);
  bytes *= weight;
  commands.add(call.command.name, 0, {weight, bytes, cost});
  // The keys of a script count by the commands that it calls.
  if (protocol::runs_script(call.command) || !protocol::takes_keys(call.command)) return;
  network_bytes += bytes;
  work += cost;
  std::vector<size_t> positions;
  protocol::key_positions(call.command, call.args, positions);
  const size_t count = positions.size();
  const size_t stride = count / kCountedKeysMax + 1;
  for (size_t i = SeededRandom(work).below(stride); i < count; i += stride)
    keys.add(call.args[positions[i]], call.context.db,
             {weight * stride, bytes * stride / count, cost * stride / count});
}

void RequestCounts::add_to_kind(std::string_view key, protocol::ReadCount which, uint64_t count) {
  protocol::NamedCounts::Counts counts = {};
  counts[which] = count;
  kind_reads.add_key(key, counts);
}

}  // namespace chainring::node
