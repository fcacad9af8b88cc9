#include "engine/translation/op_commands.h"

#include <optional>

#include "engine/change/staging.h"
#include "engine/keyspace/entry.h"
#include "engine/translation/key_commands.h"
#include "engine/translation/stream_commands.h"

namespace chainring::engine {
namespace {

// SETRANGE without a text does not make a string longer. ARGV: the offset of the last byte.
constexpr std::string_view kLengthenScript =
    "if redis.call('STRLEN',KEYS[1])<=ARGV[1]+0 then redis.call('SETRANGE',KEYS[1],ARGV[1],'\\0') end";

Status translate_string_write(const Op& op, KeyCommands& to) {
  ByteReader reader(op.payload);
  const uint64_t offset = reader.varint();
  if (reader.failed()) return malformed_op();
  if (!reader.rest().empty()) {
    to.send({"SETRANGE", to.key, concat(offset), reader.rest()});
  } else if (offset > 0) {
    to.run(kLengthenScript, {concat(offset - 1)});
  }
  return {};
}

Status translate_expire_at(const Op& op, KeyCommands& to) {
  const std::optional<Millis> deadline = decode<Millis>(op.payload);
  if (!deadline) return malformed_op();
  *deadline == kNoDeadline ? to.send({"PERSIST", to.key}) : to.expire_at(*deadline);
  return {};
}

// A rename into a database that clients cannot see is a deletion.
Status translate_rename_or_copy(const Op& op, KeyCommands& to) {
  const auto db = static_cast<uint8_t>(op.payload[0]);
  const std::string_view target = op.payload.substr(1);
  const bool renames = op.code == OpCode::rename;
  if (db == op.db) {
    renames ? to.send({"RENAME", to.key, target}) : to.send({"COPY", to.key, target, "REPLACE"});
  } else if (db >= kDatabaseCount) {
    if (renames) to.send({"DEL", to.key});
  } else if (renames && target == to.key) {
    to.send({"SELECT", concat(int{db})});
    to.send({"DEL", target});
    to.send({"SELECT", concat(int{op.db})});
    to.send({"MOVE", to.key, concat(int{db})});
  } else {
    to.send({"COPY", to.key, target, "DB", concat(int{db}), "REPLACE"});
    if (renames) to.send({"DEL", to.key});
  }
  return {};
}

Status translate_slot_op(const Op& op, KeyCommands& to) {
  if (op.code != OpCode::swap_databases) {
    to.send({op.code == OpCode::clear_slot ? "FLUSHALL" : "FLUSHDB"});
    return {};
  }
  if (op.payload.size() != 1) return malformed_op();
  to.send({"SWAPDB", concat(int{op.db}), concat(int{static_cast<uint8_t>(op.payload[0])})});
  return {};
}

void send_elements(ValueType type, const Value& value, KeyCommands& to) {
  if (type == ValueType::list) send_list(value, to);
  if (type == ValueType::hash) send_hash(value, to);
  if (type == ValueType::set) send_set(value, to);
  if (type == ValueType::zset) send_zset(value, to);
}

bool names_two_keys(OpCode code) { return code == OpCode::rename || code == OpCode::copy; }

}  // namespace

class OpCommands::State {
 public:
  Status add(Slot slot, const Op& op, std::string& out) {
    if ((names_two_keys(op.code) || op.code == OpCode::staged) && op.payload.empty()) return malformed_op();
    if (op.code == OpCode::staged) return add_staged(slot, op, out);
    if (op.db >= kDatabaseCount) {
      if (names_two_keys(op.code) && static_cast<uint8_t>(op.payload[0]) < kDatabaseCount)
        return {ErrorCode::not_found, "a key has got a value that was prepared outside the stream"};
      return op.db == kNotesDatabase && op.key.starts_with(kStagedNotePrefix) ? stage(slot, op) : Status();
    }
    if (is_message(op.code) || op.code == OpCode::used || op.code == OpCode::protect) return {};
    KeyCommands to(out, op.key);
    if (std::exchange(db_, op.db) != op.db) to.send({"SELECT", concat(int{op.db})});
    return static_cast<uint8_t>(op.code) < kOpsPerType ? change_key(op, to) : change_elements(op, to);
  }

 private:
  // A note whose beginning is missing does no harm unless an op runs it.
  Status stage(Slot slot, const Op& op) {
    std::pair name(slot, std::string(op.key));
    if (op.code == OpCode::set) {
      notes_[std::move(name)] = op.payload;
    } else if (op.code != kStringWrite) {
      notes_.erase(name);
    } else if (const auto note = notes_.find(name); note != notes_.end()) {
      ByteReader reader(op.payload);
      const uint64_t offset = reader.varint();
      const std::string_view text = reader.rest();
      if (reader.failed() || offset > kNoteBytesMax) return malformed_op();
      if (note->second.size() < offset + text.size()) note->second.resize(offset + text.size());
      note->second.replace(offset, text.size(), text);
    }
    return {};
  }

  Status add_staged(Slot slot, const Op& op, std::string& out) {
    if (!can_be_staged(effective_code(op))) return malformed_op();
    const auto note = notes_.extract({slot, std::string(staged_note(op))});
    if (op.db >= kDatabaseCount || is_message(effective_code(op))) return {};
    if (note.empty()) return {ErrorCode::not_found, "the payload of a long op is missing"};
    return add(slot, {effective_code(op), op.db, op.key, note.mapped()}, out);
  }

  Status change_key(const Op& op, KeyCommands& to) {
    if (changes_whole_slot(op.code)) {
      streams_.forget_all();
      return translate_slot_op(op, to);
    }
    for_each_changed_key(op, [this](uint8_t db, std::string_view key) {
      streams_.forget({db, key});
      take_deadline({db, key});
    });
    switch (op.code) {
      case OpCode::set:
        to.send({"SET", to.key, op.payload});
        return {};
      case OpCode::put:
        return put(op, to);
      case OpCode::drop:
        to.send({"DEL", to.key});
        return {};
      case OpCode::expire_at:
        return translate_expire_at(op, to);
      default:
        return names_two_keys(op.code) ? translate_rename_or_copy(op, to) : untranslatable_op();
    }
  }

  Status put(const Op& op, KeyCommands& to) {
    ByteReader reader(op.payload);
    Millis deadline = 0;
    auto type = ValueType::string;
    reader(deadline, type);
    if (reader.failed() || static_cast<uint8_t>(type) >= kValueTypeCount) return malformed_op();
    if (type == ValueType::string) {
      deadline == kNoDeadline ? to.send({"SET", to.key, reader.rest()})
                              : to.send({"SET", to.key, reader.rest(), "PXAT", concat(deadline)});
      return {};
    }
    Value value;
    if (Status made = type_ops(type).make(context_, reader.rest(), value); !made.ok()) return made;
    to.send({"DEL", to.key});
    if (type == ValueType::stream) {
      streams_.begin(op, std::unique_ptr<Stream>(static_cast<Stream*>(value.data)), deadline, to);
      return {};
    }
    const bool is_empty = type_ops(type).elements(value) == 0;
    if (!is_empty) send_elements(type, value, to);
    while (value.data != nullptr) type_ops(type).free_some(value, SIZE_MAX);
    if (deadline == kNoDeadline) return {};
    if (is_empty) {
      deadlines_[{op.db, std::string(op.key)}] = deadline;
    } else {
      to.expire_at(deadline);
    }
    return {};
  }

  Status change_elements(const Op& op, KeyCommands& to) {
    if (op.code == kStringWrite) return translate_string_write(op, to);
    if (is_op_of(ValueType::stream, op.code)) return streams_.translate(op, to);
    Status status = is_op_of(ValueType::list, op.code)   ? translate_list_op(op, to)
                    : is_op_of(ValueType::hash, op.code) ? translate_hash_op(op, to)
                    : is_op_of(ValueType::set, op.code)  ? translate_set_op(op, to)
                    : is_op_of(ValueType::zset, op.code) ? translate_zset_op(op, to)
                                                         : untranslatable_op();
    if (const Millis deadline = take_deadline({op.db, op.key}); deadline != kNoDeadline) to.expire_at(deadline);
    return status;
  }

  Millis take_deadline(KeyName key) {
    const auto found = deadlines_.find(key);
    return found == deadlines_.end() ? kNoDeadline : deadlines_.extract(found).mapped();
  }

  const ValueContext context_;
  std::optional<uint8_t> db_;  // that the receiver has selected
  std::map<std::pair<Slot, std::string>, std::string> notes_;
  ByKeyName<Millis> deadlines_;  // of empty collections, which the receiver cannot have
  StreamCommands streams_;
};

OpCommands::OpCommands() : state_(std::make_unique<State>()) {}
OpCommands::~OpCommands() = default;

Status OpCommands::add(Slot slot, std::string_view ops, std::string& out) {
  for (ByteReader reader(ops); !reader.complete();) {
    Op op;
    reader(op);
    if (reader.failed()) return malformed_op();
    if (Status added = state_->add(slot, op, out); !added.ok()) return added;
  }
  return {};
}

}  // namespace chainring::engine
