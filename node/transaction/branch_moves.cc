// The part of Branch that keeps keys usable while values travel [draft-values, reads-pass-copies].
#include "engine/change/move_trace.h"
#include "engine/keyspace/key_store.h"
#include "node/transaction/branch.h"
#include "node/transaction/plans.h"
#include "protocol/reply.h"

namespace chainring::node {

// [flush-locks-its-databases]. What a step finds of a moving key must stay true, whatever the outcome of the flush is.
// A flush that has voted may be applied in pieces, between which a fallback is in no database.
void Branch::pass_flush(const Step& step) {
  store_.provisional->hide({step.slot, step.slot}, &id_);
  const engine::KeyStore& keys = store_.database()->store();
  const auto has = [&](std::string_view name, uint8_t db) {
    return keys.find(keys.key_in(step.slot, name, db)) != nullptr;
  };
  for (uint8_t db = 0; db <= engine::kGuestDatabase; ++db) {
    if (db != engine::kGuestDatabase && !store_.locks().is_being_flushed(step.slot, only_database(db))) continue;
    const engine::MoveTrace fallback{view_.table.trace_era(step.args[0]), db, step.args[0]};
    if (has(step.args[0], db) || has(fallback.name(), engine::kFallbackDatabase))
      give_up(protocol::Vote::Verdict::busy);
  }
}

// The other members apply one piece while the head applies the next.
void Branch::extend_draft(const Step& step, Part& part) {
  const Slot slot = step.slot;
  const engine::Database& database = *store_.database();
  const std::string_view name = step.args[1];
  const std::optional<std::string> ops = engine::ops_for_key(step.args[2], engine::kArrivalDatabase, name, fiber_);
  if (!ops || author_of_draft(name) != id_) give_up(protocol::Vote::Verdict::refused, engine::kMalformedValue);
  check_head(slot, step.epoch);
  const uint64_t hash = database.hash_of(step.args[0]);
  if (step.last == Step::kFetches && !store_.arrivals.is_large(slot, hash)) {
    store_.arrivals.note_large(slot, hash);
    store_.locks().note_change();
  }
  const auto bytes_of_draft = [&]() -> uint64_t {
    const engine::KeyStore& keys = store_.database()->store();
    const engine::Entry* const draft = keys.find(keys.key_in(slot, name, engine::kArrivalDatabase));
    return draft == nullptr ? 0 : draft->memory_bytes();
  };
  const uint64_t before = bytes_of_draft();
  store_.prepared.recorder(*fiber_, id_, now_).extend_draft(slot, name, *ops);
  store_.provisional->count_drafts(slot, id_, std::max(bytes_of_draft(), before) - before);
  const Chains& chains = store_.chains();
  const Sequence previous = std::exchange(part.drafted, chains.applied(slot));
  fiber_->wait_until([&] { return !chains.heads_under(slot, step.epoch) || chains.committed(slot) >= previous; });
}

protocol::StepResult Branch::peek(const Step& step, const engine::ParsedStep& parsed, const Part& part) {
  protocol::StepResult result = execute(step, parsed, part);
  if (step.last != 0 && result.reply.size() > step.last) std::string(kPeekTooLong).swap(result.reply);
  return result;
}

// A transaction hides the key here before it decides to move it. So a key that is visible has no newer value elsewhere.
void Branch::check_peek(const Step& step, std::string_view key) {
  const engine::Database& database = *store_.database();
  const uint64_t hash = database.hash_of(key);
  const bool is_visible = store_.locks().is_free(step.slot, {&hash, 1}, TransactionLocks::Use::read) &&
                          is_in_any_database(database, step.slot, key);
  const bool has_expired = database.deadline_of(step.slot, key, step.db) <= std::max(now_, clock_of(step.slot));
  if (!is_visible || has_expired) give_up(protocol::Vote::Verdict::refused, protocol::errors::kKeysInUse);
}

}  // namespace chainring::node
