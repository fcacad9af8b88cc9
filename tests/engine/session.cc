#include "tests/engine/session.h"

#include <stdexcept>

#include "base/bytes.h"
#include "base/text.h"

namespace chainring::engine {

std::string Session::run(std::span<const std::string_view> args) {
  ops.clear();
  std::string out;
  protocol::ReplyWriter reply(out, version);
  const protocol::CommandSpec* command = protocol::find_command(args);
  if (command == nullptr) throw std::runtime_error("no such command: " + std::string(args[0]));
  if (!protocol::arity_fits(*command, args.size())) {
    reply.error(protocol::errors::wrong_arity(command->name));
    return out;
  }
  if (!Database::runs(command->id)) throw std::runtime_error("not run by the engine: " + std::string(args[0]));
  std::string scratch;
  const ExecContext context{.now = now,
                            .random = &random,
                            .db = db,
                            .slot = slot,
                            .key_hash = {},
                            .slots = slots,
                            .scan_ends = false,
                            .reply_bytes_max = reply_bytes_max,
                            .looked_at = nullptr,
                            .may_keep_results = may_keep_results,
                            .members_may_compute = members_may_compute,
                            .pacer = pacer,
                            .scratch = &scratch,
                            .lent = lent,
                            .script_bytes_max = script_bytes_max,
                            .guests = guests};
  database.execute(*command, args, context, reply, ops);
  return out;
}

std::string Session::Line(std::string_view line) { return run(words(line)); }

std::string Session::op_lines() const {
  std::string lines;
  for (const Ops::OfSlot& of_slot : ops.slots()) lines += engine::op_lines(of_slot.bytes);
  return lines;
}

namespace {

// The payload in words, as far as it is the same for all types.
std::string payload_text(const Op& op) {
  ByteReader reader(op.payload);
  Millis deadline = 0;
  uint8_t number = 0;
  switch (op.code) {
    case OpCode::set:
      return concat("set ", op.key, ' ', op.payload);
    case OpCode::put: {
      reader(deadline, number);
      const auto type = static_cast<ValueType>(number);
      std::string text = type == ValueType::string ? concat("set ", op.key, ' ', reader.rest())
                                                   : concat("put ", op.key, ' ', type_name(type));
      if (deadline != kNoDeadline) append_text(text, " pxat ", deadline);
      return text;
    }
    case OpCode::drop:
      return concat("del ", op.key);
    case OpCode::protect:
      return concat("protect ", op.key);
    case OpCode::expire_at:
      reader(deadline);
      return deadline == kNoDeadline ? concat("persist ", op.key) : concat("pexpireat ", op.key, ' ', deadline);
    case OpCode::rename:
    case OpCode::copy:
      reader(number);
      return concat(op.code == OpCode::copy ? "copy " : "rename ", op.key, ' ', reader.rest(), " db ",
                    static_cast<int>(number));
    case OpCode::clear_database:
      return "flushdb";
    case OpCode::clear_slot:
      return "flushall";
    case OpCode::swap_databases:
      reader(number);
      return concat("swapdb ", static_cast<int>(number));
    default:
      break;
  }
  if (op.code != kStringWrite) return concat("op ", static_cast<int>(op.code), ' ', op.key);
  const uint64_t offset = reader.varint();
  return concat("write ", op.key, ' ', offset, ' ', reader.rest());
}

}  // namespace

std::string op_lines(std::string_view bytes) {
  std::string lines;
  for_each_op(bytes, [&](const Op& op, std::string_view) {
    append_text(lines, static_cast<int>(op.db), ' ', payload_text(op), '\n');
  });
  return lines;
}

std::vector<std::string_view> words(std::string_view line) {
  std::vector<std::string_view> found;
  while (!line.empty()) {
    const size_t end = std::min(line.find(' '), line.size());
    if (end > 0) found.push_back(line.substr(0, end));
    line.remove_prefix(std::min(end + 1, line.size()));
  }
  return found;
}

}  // namespace chainring::engine
