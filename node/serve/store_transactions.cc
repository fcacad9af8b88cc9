// WATCH and EXEC at the head of a slot.

#include "base/bytes.h"
#include "base/text.h"
#include "engine/change/told_changes.h"
#include "node/serve/store.h"

namespace chainring::node {
namespace {

// Expired keys of a slot that are removed before its watched keys are compared.
constexpr size_t kExpiredBeforeExecMax = 1000;
// Marks of this kind begin with this number. Those of locks begin with a count that is never so great.
constexpr uint64_t kMarkOfKeys = 0xffff'6b65'7973'0001;
// The reply to WATCH, which EXEC brings back.
struct WatchMark {
  uint64_t kind = kMarkOfKeys;
  Slot slot = 0;
  Epoch epoch = 0;     // the epoch under which this member watches the keys; other heads do not
  Sequence as_of = 0;  // no key has changed after this record, which is committed when the mark is sent
  uint64_t rules_number =
      0;  // number of the placement rules: under other rules a key may be in another slot, and change there
  uint8_t db = 0;
  Millis valid_until = engine::kNoDeadline;  // when the first key expires: in a locked slot no record tells of that
  std::vector<uint64_t> key_hashes;
  template <class A>
  void fields(A& a) {
    a(kind, slot, epoch, as_of, rules_number, db, valid_until, key_hashes);
  }
};

// A key of one database, as WatchedKeys knows it.
uint64_t watched_name(uint8_t db, uint64_t key_hash) { return key_hash + db * uint64_t{0x9e3779b97f4a7c15}; }

bool runs_in_transaction(const protocol::CommandSpec& command) {
  using protocol::Routing;
  const bool of_keys = command.routing == Routing::slot || command.routing == Routing::split_sum ||
                       command.routing == Routing::split_values || command.routing == Routing::split_ok;
  return (of_keys || protocol::publishes(command)) && engine::Database::runs(command.id);
}

}  // namespace

// Expired keys are removed first, so that the removal does not count as a change of the key.
void Store::watch(const Execution& execution) {
  const Slot slot = execution.slot;
  const Millis now = chains_.execution_time(slot, execution.now);
  expire_slot(slot, now);
  const Sequence needs = chains_.rests_on(slot, key_hashes_);
  WatchMark mark;
  mark.slot = slot;
  mark.epoch = chains_.epoch(slot);
  mark.as_of = std::max(needs, chains_.committed(slot));
  mark.rules_number = rules_number_;
  mark.db = execution.db;
  for (const std::string_view key : execution.args.subspan(1)) {
    const Millis deadline = database_->deadline_of(slot, key, execution.db);
    if (deadline > now) mark.valid_until = std::min(mark.valid_until, deadline);
  }
  mark.key_hashes = key_hashes_;
  for (const uint64_t hash : key_hashes_) watches_.watch(slot, watched_name(mark.db, hash), mark.as_of);
  reply_.clear();
  protocol::ReplyWriter(reply_, execution.resp).bulk(encode(mark));
  reply_when(slot, needs, execution.to);
}

void Store::note_changes(Slot slot, std::string_view ops, Sequence sequence) {
  const auto changed = [&](uint8_t db, std::string_view key) {
    const uint64_t name[] = {watched_name(db, database_->hash_of(key))};
    watches_.changed(slot, name, sequence);
  };
  engine::for_each_told_change(ops, changed, [&] { watches_.changed(slot, {}, sequence); });
}

std::optional<Slot> Store::slot_of_mark(std::string_view mark) {
  const auto decoded = decode<WatchMark>(mark);
  const bool is_own = decoded && decoded->kind == kMarkOfKeys && decoded->slot < kSlotCount;
  return is_own ? std::optional(decoded->slot) : std::nullopt;
}

bool Store::expire_slot(Slot slot, Millis now) {
  const protocol::SlotRange only[] = {{slot, slot}};
  for (size_t removed = 0; removed < kExpiredBeforeExecMax;) {
    const size_t more = expire(only, now, kExpiredBeforeExecMax - removed);
    if (more == 0) return true;
    removed += more;
  }
  return false;
}

void Store::add_watched_keys(const std::vector<std::string>& marks, std::vector<uint64_t>& hashes) {
  for (const std::string& bytes : marks) {
    if (const auto mark = decode<WatchMark>(bytes))
      hashes.insert(hashes.end(), mark->key_hashes.begin(), mark->key_hashes.end());
  }
}

bool Store::unchanged(Slot slot, const std::vector<std::string>& marks, Millis now) const {
  bool unchanged = true;
  for (const std::string& bytes : marks) {
    const auto mark = decode<WatchMark>(bytes);
    if (!mark || mark->kind != kMarkOfKeys) return false;
    if (mark->valid_until <= now) unchanged = false;
    // Under another epoch another member may have been head meanwhile, and watches_ does not know its changes.
    if (mark->epoch != chains_.epoch(slot)) unchanged = false;
    if (mark->rules_number != rules_number_) unchanged = false;
    for (const uint64_t hash : mark->key_hashes) {
      unchanged = unchanged && watches_.unchanged(slot, watched_name(mark->db, hash), mark->as_of);
    }
  }
  return unchanged;
}

bool Store::unsettled(const protocol::Transaction& transaction) {
  if (!placement_.changing()) return false;
  for (const protocol::QueuedCommand& command : transaction.commands) {
    key_positions_.clear();
    protocol::key_positions(*command.spec, command.args, key_positions_);
    for (const size_t position : key_positions_) {
      if (placement_.would_move(command.args[position])) return true;
    }
  }
  return false;
}

Store::KeysAt Store::find_keys(const protocol::Transaction& transaction, Slot slot, std::string& error) {
  key_hashes_.clear();
  bool any_key = false;
  for (const protocol::QueuedCommand& command : transaction.commands) {
    if (!runs_in_transaction(*command.spec) || command.db >= engine::kDatabaseCount) {
      error = concat("ERR '", command.spec->name, "' is not executed in a transaction");
      return KeysAt::here;
    }
    const KeysAt keys = find_keys(*command.spec, command.args, slot);
    if (keys == KeysAt::elsewhere && &command != &transaction.commands.front()) return KeysAt::apart;
    if (keys != KeysAt::here) return keys;
    any_key = any_key || touches_unknown_keys(*command.spec);
  }
  if (any_key) key_hashes_.clear();
  return KeysAt::here;
}

uint64_t Store::bytes_of(const protocol::Transaction& transaction) {
  uint64_t bytes = 0;
  for (const protocol::QueuedCommand& command : transaction.commands) bytes += bytes_of(command.args);
  return bytes;
}

std::string Store::refusal(const protocol::Transaction& transaction, const RequestContext& requested) {
  std::string error;
  const KeysAt keys = find_keys(transaction, requested.slot, error);
  if (!error.empty()) return error;
  if (keys != KeysAt::here) return std::string(error_for(keys));
  if (out_of_memory(transaction.flags(), requested, bytes_of(transaction))) {
    count_out_of_memory(requested);
    return concat(protocol::errors::kExecAbort, protocol::errors::kOutOfMemory);
  }
  return {};
}

bool Store::execute(const protocol::Transaction& transaction, const RequestContext& requested) {
  ASSERT(chains_.heads(requested.slot, 0) && !is_busy(requested.slot), "transactions run at the head, one by one");
  if (unsettled(transaction)) return false;
  if (const std::string why = refusal(transaction, requested); !why.empty()) {
    refuse(requested, why);
    return true;
  }
  const Slot slot = requested.slot;
  engine::ExecContext context = context_for(requested);
  context.may_keep_results = true;
  std::vector<uint64_t> watched;
  add_watched_keys(transaction.marks, watched);
  const bool may_run =
      transaction.marks.empty() || (expire_slot(slot, context.now) && unchanged(slot, transaction.marks, context.now));
  reply_.clear();
  ops_.clear();
  if (!may_run) {
    protocol::ReplyWriter(reply_, requested.resp).null_array();
    const Sequence needs = rests_on(requested, watched);
    note_answer(requested, needs);  // if it were run again, it could succeed after later writes of its client
    reply_when(slot, needs, requested.to);
    return true;
  }
  if (may_take_long(transaction, requested.bytes)) {
    run_paced(transaction, requested, context);
    return true;
  }
  execute_all(*database_, transaction.commands, context, requested.resp, reply_, ops_);
  uses_.note(slot, protocol::CommandId::exec, requested.bytes, reply_.size());
  settle(requested, context.now);
  return true;
}

}  // namespace chainring::node
