#include "engine/step.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/shared_bytes.h"
#include "engine/call.h"
#include "engine/keyspace/entry.h"
#include "protocol/slot.h"

namespace chainring::engine {
namespace {

using StepKind = protocol::Step::Kind;

constexpr size_t kTravellingPieceBytes = size_t{256} << 10;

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

  [[nodiscard]] auto giving_way() const {
    return [this] {
      if (context.pacer != nullptr) context.pacer->pace(kElementsPerPace);
    };
  }

  // The ops for this key, whichever they were made for.
  [[nodiscard]] std::optional<std::string> adopted(std::string_view piece, Millis later_by) const {
    std::string ops;
    for (ByteReader reader(piece); !reader.complete();) {
      Op op;
      reader(op);
      if (reader.failed()) return std::nullopt;
      const bool shifts = op.code == OpCode::put && later_by != 0;
      const std::string shifted = shifts ? with_later_deadline(op.payload, later_by) : std::string();
      const std::string_view payload = shifts ? shifted : op.payload;
      append_op_header(ops, op.code, db, name, payload.size());
      append_in_parts(ops, payload, giving_way());
    }
    return ops;
  }

  [[nodiscard]] KeyLook look() const {
    TextScratch scratch;
    const std::optional<KeyView> view = database.view(slot, name, db, scratch);
    return view ? KeyLook{true, view->type, view->bytes} : KeyLook{};
  }

  [[nodiscard]] std::vector<FoundKey> find() const {
    std::vector<FoundKey> found;
    TextScratch scratch;
    for (uint8_t in = 0; in < kDatabaseCount; ++in) {
      if (const auto view = database.view(slot, name, in, scratch)) found.push_back({in, travelling_bytes(*view)});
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
    return is_compressed ? kCompressedTextMax : kTravellingPieceBytes;
  }

  [[nodiscard]] Status read(std::string_view position, std::string& reply) const {
    std::string ops, next;
    if (look().exists) {
      CopyCursor::Part part{!position.empty(), {}};
      if (part.begun) ByteReader{position}(part.place.at, part.place.minor);
      std::string piece;
      LongOps long_ops;
      database.copy_piece(slot, name, db, part, piece_bytes(), piece, long_ops);
      long_ops.interleave(
          piece, 0, [&](std::string_view encoded) { append_in_parts(ops, encoded, giving_way()); },
          [&](const LongOp& op) { append_op_in_parts(ops, op, giving_way()); });
      if (!part.place.end) ByteWriter{next}(part.place.at, part.place.minor);
      if (context.wall_ahead != 0) ops = *adopted(ops, context.wall_ahead);
    }
    reply = encode(next);  // a ValuePiece
    ByteWriter{reply}.varint(ops.size());
    append_in_parts(reply, ops, giving_way());
    return check_clock();
  }

  [[nodiscard]] Status write(std::string_view piece, Ops& ops) const {
    std::optional<std::string> own = adopted(piece, -context.wall_ahead);
    if (piece.empty() && look().exists) append_op(*own, {OpCode::drop, db, name, {}});
    const auto shareable = own ? offer(*std::move(own)) : nullptr;
    if (!shareable || !database.apply(slot, *shareable).ok()) {
      return {ErrorCode::corrupt, "ERR a peer sent a malformed value"};
    }
    if (!shareable->empty()) append_in_parts(ops.bytes_of(slot), *shareable, giving_way());
    return check_clock();
  }
};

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
  return parsed;
}

}  // namespace

std::optional<ParsedStep> parse_step(const protocol::Step& step) {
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
      return parse_command_step(step);
    case StepKind::arguments:
    case StepKind::guard:
      break;
    case StepKind::find:
    case StepKind::look:
    case StepKind::read:
    case StepKind::write:
      if (step.args.size() == (travels ? 2 : 1)) return ParsedStep{nullptr, {step.args[0]}};
  }
  return std::nullopt;
}

Status run_step(Database& database, const protocol::Step& step, const ParsedStep& parsed, ExecContext context,
                std::string& reply, Ops& ops) {
  context.db = step.db;
  if (parsed.command == nullptr) {
    const std::string_view name = step.args[0];
    const TravellingKey key{database, context, context.slot ? *context.slot : protocol::slot_of(name), step.db, name};
    if (step.kind == StepKind::read) return key.read(step.args[1], reply);
    if (step.kind == StepKind::write) return key.write(step.args[1], ops);
    if (step.kind == StepKind::look) key.expire(ops);
    reply = step.kind == StepKind::look ? encode(key.look()) : encode(key.find());
  } else if (parsed.command->id == protocol::CommandId::info) {
    reply = keyspace_figures(database, context);
  } else {
    protocol::ReplyWriter writer(reply, step.resp);
    database.execute(*parsed.command, step.args, context, writer, ops);
  }
  return {};
}

}  // namespace chainring::engine
