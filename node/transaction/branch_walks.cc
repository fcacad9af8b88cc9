// The part of Branch that runs KEYS, SCAN and the like over ranges of slots [ask-at-once].
#include <algorithm>
#include <vector>

#include "engine/generic/scan_pass.h"
#include "node/store/prepared_writes.h"
#include "node/transaction/branch.h"

namespace chainring::node {
namespace {

constexpr size_t kWalkedKeysMax = 16384;  // by one step

// The last slot that a walk needs. Each slot that it covers costs time, even if the command does not get there.
Slot last_slot_of_walk(const engine::Database& database, const protocol::Step& step, protocol::CommandId command) {
  if (step.last <= step.slot || step.slot == kSlotCount - 1) return step.slot;
  const auto last_within = [&](Slot first, size_t keys) {
    const protocol::SlotRange slots{first, step.last};
    return database.first_slots({&slots, 1}, step.db, keys).front().last;
  };
  if (command == protocol::CommandId::keys) return last_within(step.slot, kWalkedKeysMax);
  if (command != protocol::CommandId::scan) return step.last;
  // The cursor may be at the end of the first slot. One more slot completes the page. The new cursor may point to the
  // slot after that, and the leader would go on if that slot were not covered.
  return std::min<Slot>(step.last, last_within(step.slot + 1, engine::scan_count(step.args)) + 2);
}

}  // namespace

// Covers the slots up to the first one for which it would have to wait. A transaction that has voted may be
// acknowledged already [prepared-hidden]; it waits for nobody, so waiting for it is safe.
protocol::StepResult Branch::walk(const Step& step, const engine::ParsedStep& parsed) {
  const TransactionLocks& locks = store_.locks();
  std::vector<protocol::TransactionId> earlier;
  for (const TransactionLocks::Recorded& lock : locks.recorded(step.slot)) earlier.push_back(lock.id);
  fiber_->wait_until([&] {
    return !store_.busy.contains(step.slot) && std::none_of(earlier.begin(), earlier.end(), [&](const auto& id) {
      return locks.is_recorded(step.slot, id);
    });
  });
  check_head(step.slot, step.epoch);
  if ((step.hashes.empty() ? 0 : step.hashes[0]) != view_.table.era())
    give_up(protocol::Vote::Verdict::moved);                                            // [walks-repeat]
  if (store_.fallback_audit.has_open_slots()) give_up(protocol::Vote::Verdict::moved);  // [walks-after-setback]
  const auto is_open = [&](Slot slot) {
    return slot < kSlotCount && store_.chains().heads(slot, 0) && !store_.busy.contains(slot) &&
           locks.recorded(slot).empty();
  };
  engine::Database& database = *store_.database();
  const protocol::CommandId command = parsed.command->id;
  const Slot last = last_slot_of_walk(database, step, command);
  protocol::SlotRange slots{step.slot, step.slot};
  while (slots.last < last && is_open(slots.last + 1)) ++slots.last;

  store_.provisional->hide(slots, &id_);
  const auto time_of_key = store_.time_of_keys(now_, &id_);
  engine::ExecContext context;
  context.now = now_;
  context.expiry_stops_at = expiry_stops_at();
  context.time_of_key = &time_of_key;
  context.random = &random_;
  context.slots = {&slots, 1};
  if (step.hashes.size() > 1) context.page = step.hashes[1];
  protocol::StepResult result;
  result.last = slots.last;
  engine::Ops ops;
  const Status ran = engine::run_step(database, step, parsed, context, result.reply, ops);
  ASSERT(ran.ok() && ops.empty(), "a walk only reads");

  PartRecorder recorder = store_.prepared.recorder(*fiber_, id_, now_);
  for (Slot slot = slots.first; slot <= slots.last; ++slot) recorder.rest_on(slot, {});
  uint64_t keys_max = command == protocol::CommandId::keys ? engine::kKeysPerPage : 0;
  if (context.page.value_or(0) != 0) keys_max = engine::kKeysPerPage;
  if (command == protocol::CommandId::scan) keys_max = engine::scan_count(step.args);
  fiber_->pace(slots.last - slots.first + std::min<uint64_t>(keys_max, database.counts(context.slots, step.db).keys));
  recorder.wait_for_commits();
  return result;
}

}  // namespace chainring::node
