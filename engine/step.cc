#include "engine/step.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/shared_bytes.h"
#include "base/text.h"
#include "engine/call.h"
#include "engine/change/move_trace.h"
#include "engine/keyspace/entry.h"
#include "protocol/slot.h"

namespace chainring::engine {
namespace {

using StepKind = protocol::Step::Kind;

// A put with its deadline moved by so much: locks have a time of their own.
std::string with_later_deadline(std::string_view put, Millis by) {
  ByteReader reader(put);
  Millis deadline = 0;
  reader(deadline);
  if (deadline != kNoDeadline) {
    deadline = std::max<Millis>(std::min(deadline, kNoDeadline - 1 - std::max<Millis>(by, 0)) + by, 0);
  }
  return encode(deadline).append(reader.rest());
}

// The key of a step on a value that travels.
struct TravellingKey {
  Database& database;
  const ExecContext& context;
  Slot slot;
  uint8_t db;
  std::string_view name;
  size_t plain_piece_bytes;

  [[nodiscard]] auto giving_way() const {
    return [this] {
      if (context.pacer != nullptr) context.pacer->pace(kElementsPerPace);
    };
  }

  [[nodiscard]] KeyLook look() const {
    TextScratch scratch;
    const std::optional<KeyView> view = database.view(slot, name, db, scratch);
    return view ? KeyLook{true, view->type, view->bytes} : KeyLook{};
  }

  [[nodiscard]] std::vector<FoundKey> find(std::span<const uint64_t> eras) const {
    std::vector<FoundKey> found;
    TextScratch scratch;
    for (uint8_t in = 0; in < kDatabaseCount; ++in) {
      if (const auto view = database.view(slot, name, in, scratch)) found.push_back({in, travelling_bytes(*view)});
    }
    for (const uint64_t era : eras) {
      if (database.view(slot, MoveTrace{era, kArrivalDatabase, name}.name(), kArrivalDatabase, scratch))
        found.push_back({kArrivalDatabase});
      if (!found.empty() || database.slot_bytes(slot, kFallbackDatabase) == 0) break;  // all databases leave together
      for (uint8_t in = 0; in < kDatabaseCount; ++in) {
        if (const auto view = database.view(slot, MoveTrace{era, in, name}.name(), kFallbackDatabase, scratch))
          found.push_back({static_cast<uint8_t>(FoundKey::kFallback + in), travelling_bytes(*view)});
      }
    }
    return found;
  }

  // Any command removes a key that has expired, and tells of that.
  void expire(Ops& ops) const {
    if (database.deadline_of(slot, name, db) > context.expiry_time()) return;
    std::string ignored;
    protocol::ReplyWriter writer(ignored, protocol::RespVersion::resp2);
    const std::string_view args[] = {"EXISTS", name};
    database.execute(protocol::command(protocol::CommandId::exists), args, context, writer, ops);
  }

  // Only the key's own deadline can be told by another clock.
  [[nodiscard]] Status check_clock() const {
    if (context.wall_ahead == 0) return {};
    const KeyStore& store = database.store();
    const Entry* const entry = store.find(store.key_in(slot, name, db));
    if (entry == nullptr || !entry->has_expiring_elements()) return {};
    return {ErrorCode::invalid_argument, "ERR a hash with fields that expire cannot move between locks and other keys"};
  }

  // A compressed string travels whole, because its new slot compresses only what arrives in one op [loads-compressed].
  [[nodiscard]] size_t piece_bytes() const {
    const KeyStore& store = database.store();
    const bool is_compressed = store.find(store.key_in(slot, name, db))->encoding() == Encoding::compressed;
    return is_compressed ? kCompressedTextMax : plain_piece_bytes;
  }

  // A command uses the value in another slot.
  void note_read() const {
    KeyStore& store = database.store();
    const Key key = store.key_in(slot, name, db);
    store.note_read(*store.find(key), {key.hash, slot, db}, true);
  }

  // The op that gives the key its present mark back after a change [no-touch]; empty if it needs none.
  [[nodiscard]] std::string op_for_usage() const {
    const KeyStore& store = database.store();
    const Entry* const entry =
        context.no_touch && db < kDatabaseCount ? store.find(store.key_in(slot, name, db)) : nullptr;
    return entry == nullptr ? std::string() : encode(Op{OpCode::used, db, name, encode(entry->usage())});
  }

  [[nodiscard]] Status read(std::string_view position, std::string& reply) const {
    std::string ops, next;
    if (look().exists) {
      CopyCursor::Part part{!position.empty(), {}};
      if (part.begun) ByteReader{position}(part.place.at, part.place.minor);
      if (!part.begun && !context.carries_usage && !context.no_touch) note_read();
      std::string piece;
      LongOps long_ops;
      database.copy_piece(slot, name, db, part, piece_bytes(), piece, long_ops);
      long_ops.interleave(
          piece, 0, [&](std::string_view encoded) { append_in_parts(ops, encoded, giving_way()); },
          [&](const LongOp& op) { append_op_in_parts(ops, op, giving_way()); });
      if (part.place.end && context.carries_usage) database.copy_usage(slot, name, db, ops);
      if (!part.place.end) ByteWriter{next}(part.place.at, part.place.minor);
      if (context.wall_ahead != 0) ops = *ops_for_key(ops, db, name, context.pacer, context.wall_ahead);
    }
    reply = encode(next);  // a ValuePiece
    ByteWriter{reply}.varint(ops.size());
    append_in_parts(reply, ops, giving_way());
    return check_clock();
  }

  [[nodiscard]] Status write(std::string_view piece, Ops& ops) const {
    std::optional<std::string> own = ops_for_key(piece, db, name, context.pacer, -context.wall_ahead);
    if (piece.empty() && look().exists) append_op(*own, {OpCode::drop, db, name, {}});
    if (own && !piece.empty()) own->append(op_for_usage());
    const auto shareable = own ? offer(*std::move(own)) : nullptr;
    if (!shareable || !database.apply(slot, *shareable).ok()) {
      return {ErrorCode::corrupt, std::string(kMalformedValue)};
    }
    if (!shareable->empty()) append_in_parts(ops.bytes_of(slot), *shareable, giving_way());
    return check_clock();
  }
};

Status apply_and_add(Database& database, Slot slot, const Op& op, Ops& ops) {
  if (!database.apply(slot, encode(op)).ok()) return {ErrorCode::corrupt, "ERR a peer sent a step for an absent key"};
  ops.add(slot, op);
  return {};
}

std::string rename_payload(const MoveTrace& fallback) {
  return concat(static_cast<char>(kFallbackDatabase), fallback.name());
}

Status run_trace_step(const TravellingKey& key, const protocol::Step& step, std::string& reply, Ops& ops) {
  const MoveTrace trace{step.hashes[0], step.kind == StepKind::note_arrival ? kArrivalDatabase : key.db, key.name};
  if (step.kind == StepKind::keep_fallback)
    return apply_and_add(key.database, key.slot, {OpCode::rename, key.db, key.name, rename_payload(trace)}, ops);
  const std::string name = trace.name();
  if (step.kind == StepKind::note_arrival)
    return apply_and_add(key.database, key.slot, {OpCode::set, kArrivalDatabase, name, {}}, ops);
  const TravellingKey fallback{key.database, key.context, key.slot, kFallbackDatabase, name, key.plain_piece_bytes};
  // No claim keeps a fallback from being dropped, and a part of a value must never arrive.
  if (!step.args[1].empty() && !fallback.look().exists)
    return {ErrorCode::unavailable, "TRYAGAIN the move of a key was interrupted; nothing was executed"};
  return fallback.read(step.args[1], reply);
}

// The databases in which the slot has keys. Few are in use.
std::vector<uint8_t> databases_in_use(const Database& database, Slot slot) {
  std::vector<uint8_t> used;
  for (uint8_t db = 0; db < kDatabaseCount; ++db) {
    if (database.slot_bytes(slot, db) != 0) used.push_back(db);
  }
  return used;
}

Status apply_and_add_all(Database& database, Slot slot, std::string_view changes, Ops& ops) {
  if (!database.apply(slot, changes).ok()) return {ErrorCode::corrupt, std::string(kMalformedValue)};
  if (!changes.empty()) ops.bytes_of(slot).append(changes);
  return {};
}

// [sweeps-by-slot]. A key stays if it is larger than a piece, or if the step has done the work of a few pieces already.
Status leave_slot(Database& database, const protocol::Step& step, size_t piece_bytes, std::string& reply, Ops& ops) {
  const KeyStore& store = database.store();
  const std::vector<uint8_t> used = databases_in_use(database, step.slot);
  ByteWriter writer(reply);
  writer.varint(step.args.size());
  std::string value, removals;
  std::vector<uint8_t> holders;
  uint64_t carried_bytes = 0;
  for (size_t at = 0; at < step.args.size(); ++at, value.clear(), holders.clear()) {
    const std::string_view name = step.args[at];
    uint64_t bytes = 0;
    for (const uint8_t db : used) {
      const Entry* const entry = store.find(store.key_in(step.slot, name, db));
      if (entry == nullptr) continue;
      holders.push_back(db);
      bytes += entry->plain_bytes();
    }
    if (bytes > piece_bytes || carried_bytes > kTravellingPieceBytes) holders.clear();
    if (!holders.empty()) carried_bytes += bytes;
    for (const uint8_t db : holders) {
      database.copy_key(step.slot, name, db, value);
      database.copy_usage(step.slot, name, db, value);
      if ((step.last & protocol::Step::kLeavesTraces) == 0) {
        append_op_header(removals, OpCode::drop, db, name, 0);
      } else {
        append_op(removals, {OpCode::rename, db, name, rename_payload({step.hashes[at], db, name})});
      }
    }
    writer(value);
  }
  return apply_and_add_all(database, step.slot, removals, ops);
}

// After a slot has gone back in time, this one may have a later value, or the note of a key that was deleted here.
Status arrive_in_slot(Database& database, const protocol::Step& step, Ops& ops) {
  const KeyStore& store = database.store();
  const auto has = [&](std::string_view name, uint8_t db) {
    return store.find(store.key_in(step.slot, name, db)) != nullptr;
  };
  const bool leaves_traces = (step.last & protocol::Step::kLeavesTraces) != 0;
  const bool has_notes = database.slot_bytes(step.slot, kArrivalDatabase) != 0;
  std::string changes;
  for (size_t at = 0; at < step.hashes.size(); ++at) {
    const std::string_view name = step.args[2 * at];
    const std::string note =
        leaves_traces || has_notes ? MoveTrace{step.hashes[at], kArrivalDatabase, name}.name() : std::string();
    if (has_notes && has(note, kArrivalDatabase)) continue;
    for (ByteReader reader(step.args[2 * at + 1]); !reader.complete();) {
      Op op;
      reader(op);
      if (reader.failed() || op.db >= kDatabaseCount || op.key != name)
        return {ErrorCode::corrupt, std::string(kMalformedValue)};
      if (!has(name, op.db)) append_op(changes, op);
    }
    if (leaves_traces) append_op_header(changes, OpCode::set, kArrivalDatabase, note, 0);
  }
  return apply_and_add_all(database, step.slot, changes, ops);
}

// Gives the slot's fallbacks of one database, or of all, to another database. Without `to`, it drops them.
void reassign_fallbacks(Database& database, const ExecContext& context, std::optional<uint8_t> from,
                        std::optional<uint8_t> to, Ops& ops) {
  const Slot slot = context.slots.front().first;
  const std::vector<std::string_view> views = database.keys_in(slot, kFallbackDatabase, SIZE_MAX);
  for (const std::string& name : std::vector<std::string>(views.begin(), views.end())) {
    if (context.pacer != nullptr) context.pacer->pace(1);
    const std::optional<MoveTrace> trace = MoveTrace::named(name);
    if (!trace || (from && trace->db != *from)) continue;
    const std::string payload = to ? rename_payload({trace->era, *to, trace->key}) : std::string();
    const Status applied =
        apply_and_add(database, slot, {to ? OpCode::rename : OpCode::drop, kFallbackDatabase, name, payload}, ops);
    ASSERT(applied.ok(), "fallbacks stay while their whole slot is claimed");
  }
}

// A fallback may become a key again, so commands on whole databases apply to it too. During a move they always run as
// steps, one for each slot [move-waits-for-visits]. REQUIRES: the command has succeeded.
void apply_to_fallbacks(Database& database, const protocol::Step& step, protocol::CommandId id,
                        const ExecContext& context, Ops& ops) {
  if (id == protocol::CommandId::flushall) reassign_fallbacks(database, context, std::nullopt, std::nullopt, ops);
  if (id == protocol::CommandId::flushdb) reassign_fallbacks(database, context, step.db, std::nullopt, ops);
  if (id != protocol::CommandId::swapdb) return;
  const auto first = static_cast<uint8_t>(parse_int(step.args[1]).value_or(0));
  const auto second = static_cast<uint8_t>(parse_int(step.args[2]).value_or(0));
  reassign_fallbacks(database, context, first, kGuestDatabase, ops);
  reassign_fallbacks(database, context, second, first, ops);
  reassign_fallbacks(database, context, kGuestDatabase, second, ops);
}

std::string keyspace_figures(const Database& database, const ExecContext& context) {
  std::vector<DatabaseFigures> all;
  for (uint8_t db = 0; db < kDatabaseCount; ++db) {
    const KeyCounts counts = database.counts(context.slots, db);
    const Millis mean_ttl = counts.expires == 0 ? 0 : database.mean_ttl(context.slots, db, context.now);
    all.push_back({counts.keys, counts.expires, mean_ttl, counts.subexpiry});
  }
  return encode(all);
}

std::optional<ParsedStep> parse_command_step(const protocol::Step& step) {
  const protocol::CommandSpec* const command = step.args.empty() ? nullptr : protocol::find_command(step.args);
  if (command == nullptr || !protocol::arity_fits(*command, step.args.size())) return std::nullopt;
  const bool is_info = command->id == protocol::CommandId::info;
  const bool walks = is_info || (protocol::covers_keyspace(*command) && !protocol::may_write(*command));
  const bool runs = is_info || (Database::runs(command->id) && !protocol::runs_script(*command));
  if (!runs || walks != (step.kind == StepKind::walk)) return std::nullopt;
  ParsedStep parsed{command, {}};
  std::vector<size_t> positions;
  if (protocol::takes_keys(*command)) protocol::key_positions(*command, step.args, positions);
  for (const size_t position : positions) parsed.keys.push_back(step.args[position]);
  if (step.kind == StepKind::peek && (parsed.keys.size() != 1 || protocol::may_write(*command))) return std::nullopt;
  return parsed;
}

std::optional<ParsedStep> parse_sweep_step(const protocol::Step& step) {
  const size_t args_per_key = step.kind == StepKind::leave ? 1 : 2;
  if (step.args.empty() || step.args.size() != args_per_key * step.hashes.size()) return std::nullopt;
  ParsedStep parsed;
  for (size_t at = 0; at < step.args.size(); at += args_per_key) parsed.keys.push_back(step.args[at]);
  return parsed;
}

}  // namespace

std::optional<std::string> ops_for_key(std::string_view piece, uint8_t db, std::string_view key, Pacer* pacer,
                                       Millis later_by) {
  std::string ops;
  for (ByteReader reader(piece); !reader.complete();) {
    Op op;
    reader(op);
    if (reader.failed()) return std::nullopt;
    const bool shifts = op.code == OpCode::put && later_by != 0;
    const std::string shifted = shifts ? with_later_deadline(op.payload, later_by) : std::string();
    const std::string_view payload = shifts ? shifted : op.payload;
    append_op_header(ops, op.code, db, key, payload.size());
    append_in_parts(ops, payload, [pacer] {
      if (pacer != nullptr) pacer->pace(kElementsPerPace);
    });
  }
  return ops;
}

std::optional<ParsedStep> parse_step(const protocol::Step& step) {
  if (step.kind >= StepKind::keep_fallback && step.slot >= kSlotCount) return std::nullopt;  // locks never move

  const bool travels = step.kind == StepKind::read || step.kind == StepKind::write;
  if (step.db >= kDatabaseCount && !(travels && step.db == kGuestDatabase)) return std::nullopt;
  switch (step.kind) {
    case StepKind::lock:
    case StepKind::lock_all:
    case StepKind::dismiss:
      return ParsedStep{};
    case StepKind::run:
    case StepKind::rehearse:
    case StepKind::walk:
    case StepKind::peek:
      return parse_command_step(step);
    case StepKind::leave:
    case StepKind::arrive:
      return parse_sweep_step(step);
    case StepKind::draft:
    case StepKind::adopt:
      if (step.args.size() != (step.kind == StepKind::draft ? 3 : 2)) break;
      return ParsedStep{nullptr, {step.args[0]}};
    case StepKind::arguments:
    case StepKind::guard:
      break;
    case StepKind::keep_fallback:
    case StepKind::read_fallback:
    case StepKind::note_arrival:
      if (step.args.size() != 2 || step.hashes.size() != 1) break;
      return ParsedStep{nullptr, {step.args[0]}};
    case StepKind::find:
    case StepKind::look:
    case StepKind::read:
    case StepKind::write:
      if (step.args.size() == (travels ? 2 : 1)) return ParsedStep{nullptr, {step.args[0]}};
  }
  return std::nullopt;
}

Status run_step(Database& database, const protocol::Step& step, const ParsedStep& parsed, ExecContext context,
                std::string& reply, Ops& ops, size_t piece_bytes) {
  context.db = step.db;
  if (parsed.command == nullptr) {
    const std::string_view name = step.args[0];
    const TravellingKey key{database, context, context.slot ? *context.slot : protocol::slot_of(name),
                            step.db,  name,    piece_bytes};
    if (step.kind == StepKind::leave) return leave_slot(database, step, piece_bytes, reply, ops);
    if (step.kind == StepKind::arrive) return arrive_in_slot(database, step, ops);
    if (step.kind == StepKind::adopt) {
      return apply_and_add(database, key.slot,
                           {OpCode::rename, kArrivalDatabase, step.args[1], concat(static_cast<char>(step.db), name)},
                           ops);
    }
    if (uses_trace(step.kind)) return run_trace_step(key, step, reply, ops);
    if (step.kind == StepKind::read) return key.read(step.args[1], reply);
    if (step.kind == StepKind::write) return key.write(step.args[1], ops);
    if (step.kind == StepKind::look) key.expire(ops);
    reply = step.kind == StepKind::look ? encode(key.look()) : encode(key.find(step.hashes));
  } else if (parsed.command->id == protocol::CommandId::info) {
    reply = keyspace_figures(database, context);
  } else {
    protocol::ReplyWriter writer(reply, step.resp);
    database.execute(*parsed.command, step.args, context, writer, ops);
    if (database.store().trace_bytes(kFallbackDatabase) != 0 && !reply.starts_with('-'))
      apply_to_fallbacks(database, step, parsed.command->id, context, ops);
  }
  return {};
}

}  // namespace chainring::engine
