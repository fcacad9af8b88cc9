// BITFIELD: integers of any width within a string.
#include <algorithm>
#include <optional>
#include <vector>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/string/bits.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

enum class Overflow { wrap, saturate, fail };

struct FieldOperation {
  enum class Kind { get, set, increment };
  Kind kind = Kind::get;
  Overflow overflow = Overflow::wrap;
  bool is_signed = false;
  uint32_t bits = 0;
  uint64_t offset = 0;
  int64_t value = 0;
};

// i1 to i64, u1 to u63.
bool parse_width(Call& call, std::string_view text, FieldOperation& operation) {
  operation.is_signed = text.starts_with('i');
  const auto bits = text.empty() ? std::nullopt : parse_int(text.substr(1));
  const int64_t bits_max = operation.is_signed ? 64 : 63;
  if ((operation.is_signed || text.starts_with('u')) && bits && *bits >= 1 && *bits <= bits_max) {
    operation.bits = static_cast<uint32_t>(*bits);
    return true;
  }
  return refuse(call,
                "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.");
}

bool parse_overflow(Call& call, size_t arg, Overflow& overflow) {
  if (call.option(arg, "wrap")) {
    overflow = Overflow::wrap;
  } else if (call.option(arg, "sat")) {
    overflow = Overflow::saturate;
  } else if (call.option(arg, "fail")) {
    overflow = Overflow::fail;
  } else {
    return refuse(call, "ERR Invalid OVERFLOW type specified");
  }
  return true;
}

// The operation at `at`, which becomes the index of the next.
bool parse_operation_at(Call& call, size_t& at, FieldOperation& operation) {
  const size_t left = call.args.size() - at - 1;
  const bool gets = call.option(at, "get") && left >= 2;
  const bool sets = call.option(at, "set") && left >= 3;
  const bool increments = call.option(at, "incrby") && left >= 3;
  if (!gets && !sets && !increments) return refuse(call, protocol::errors::kSyntax);
  operation.kind = gets   ? FieldOperation::Kind::get
                   : sets ? FieldOperation::Kind::set
                          : FieldOperation::Kind::increment;
  if (!parse_width(call, call.args[at + 1], operation)) return false;
  std::string_view offset = call.args[at + 2];
  const bool counts_fields = offset.starts_with('#');
  if (counts_fields) offset.remove_prefix(1);
  if (!parse_bit_offset(call, offset, counts_fields ? operation.bits : 1, operation.offset)) return false;
  if (!gets && !call.integer(at + 3, operation.value)) return false;
  at += gets ? 3 : 4;
  return true;
}

std::optional<std::vector<FieldOperation>> parse_operations(Call& call) {
  std::vector<FieldOperation> operations;
  Overflow overflow = Overflow::wrap;
  operations.reserve(call.args.size() / 3);
  for (size_t at = 2; at < call.args.size();) {
    call.step();
    if (call.option(at, "overflow") && at + 1 < call.args.size()) {
      if (!parse_overflow(call, at + 1, overflow)) return std::nullopt;
      at += 2;
      continue;
    }
    FieldOperation operation;
    operation.overflow = overflow;
    if (!parse_operation_at(call, at, operation)) return std::nullopt;
    operations.push_back(operation);
  }
  return operations;
}

uint64_t read_field(std::string_view text, uint64_t offset, uint32_t bits) {
  uint64_t value = 0;
  for (uint32_t i = 0; i < bits; ++i) value = value << 1 | static_cast<uint64_t>(read_bit(text, offset + i));
  return value;
}

// A field's bits as the number that they stand for.
int64_t as_number(uint64_t field, const FieldOperation& operation) {
  if (!operation.is_signed) return static_cast<int64_t>(field);
  const uint32_t unused = 64 - operation.bits;
  return static_cast<int64_t>(field << unused) >> unused;
}

// What the field becomes. Nothing when that does not fit and the operation fails then. Numbers of 66 bits hold every
// sum.
std::optional<uint64_t> changed_field(uint64_t old, const FieldOperation& operation) {
  using Wide = __int128;
  const bool sets = operation.kind == FieldOperation::Kind::set;
  Wide value = sets ? Wide{operation.value} : Wide{as_number(old, operation)} + operation.value;
  // Redis takes a negative number for an unsigned field as a very large one.
  if (sets && !operation.is_signed) value = Wide{static_cast<uint64_t>(operation.value)};
  const uint32_t magnitude = operation.bits - (operation.is_signed ? 1 : 0);
  const Wide greatest = (Wide{1} << magnitude) - 1;
  const Wide least = operation.is_signed ? -(Wide{1} << magnitude) : 0;
  if (value < least || value > greatest) {
    if (operation.overflow == Overflow::fail) return std::nullopt;
    // For the least numbers of all, the check of redis-server wraps around and finds them too large.
    const bool wraps = sets && operation.bits < 64 && value <= INT64_MIN + greatest;
    if (operation.overflow == Overflow::saturate) value = value < least && !wraps ? least : greatest;
  }
  const uint64_t mask = operation.bits == 64 ? UINT64_MAX : (uint64_t{1} << operation.bits) - 1;
  return static_cast<uint64_t>(value) & mask;
}

void write_field(Call& call, const Key& key, const FieldOperation& operation, uint64_t field) {
  constexpr size_t kBytesMax = 9;  // that 64 bits lie in
  TextScratch scratch;
  const std::string_view text = call.store.find(key)->text(scratch);
  const uint64_t first = operation.offset / 8;
  const uint64_t last = (operation.offset + operation.bits - 1) / 8;
  char bytes[kBytesMax] = {};
  for (uint64_t i = first; i <= last; ++i) bytes[i - first] = i < text.size() ? text[i] : '\0';
  for (uint32_t i = 0; i < operation.bits; ++i) {
    const uint64_t at = operation.offset + i - first * 8;
    const auto mask = static_cast<char>(0x80 >> (at % 8));
    const bool is_set = (field >> (operation.bits - 1 - i) & 1) != 0;
    bytes[at / 8] = static_cast<char>(is_set ? bytes[at / 8] | mask : bytes[at / 8] & ~mask);
  }
  call.overwrite(key, first, {bytes, last - first + 1});
}

// The string reaches as far as the operations write, also when they fail.
bool make_room(Call& call, const Key& key, const Entry* entry, const std::vector<FieldOperation>& operations) {
  uint64_t size = 0;
  uint64_t writes = 0;
  for (const FieldOperation& operation : operations) {
    if (operation.kind == FieldOperation::Kind::get) continue;
    ++writes;
    size = std::max(size, (operation.offset + operation.bits - 1) / 8 + 1);
  }
  if (size > kStringBytesMax) return refuse(call, kStringTooLong);
  call.expect_change(writes, writes * key.text.size());  // each has an op
  if (entry == nullptr) call.set(key, {}, kNoDeadline);
  if (entry == nullptr || entry->text_size() < size) call.overwrite(key, size - 1, std::string_view("\0", 1));
  return true;
}

void run_operations(Call& call, const std::vector<FieldOperation>& operations, bool writes) {
  const Key key = call.key(1);
  const Entry* entry = writes ? call.find(key) : call.find_to_read(key);
  if (!call.is_string_or_absent(entry)) return;
  const bool was_compressed = entry != nullptr && entry->encoding() == Encoding::compressed;
  if (writes && !make_room(call, key, entry, operations)) return;
  call.reply.array(operations.size());
  for (const FieldOperation& operation : operations) {
    call.step();
    if (was_compressed) call.store.reshaper().after_reading(key);
    entry = call.store.find(key);
    TextScratch scratch;
    const std::string_view text =
        entry == nullptr ? std::string_view() : entry->text_part(operation.offset / 8, sizeof(uint64_t) + 1, scratch);
    const uint64_t old = read_field(text, operation.offset % 8, operation.bits);
    if (operation.kind == FieldOperation::Kind::get) {
      call.reply.integer(as_number(old, operation));
      continue;
    }
    const auto changed = changed_field(old, operation);
    if (!changed) {
      call.reply.null();
      continue;
    }
    call.reply.integer(as_number(operation.kind == FieldOperation::Kind::set ? old : *changed, operation));
    if (*changed != old) write_field(call, key, operation, *changed);
  }
}

bool only_gets(const std::vector<FieldOperation>& operations) {
  return std::all_of(operations.begin(), operations.end(),
                     [](const FieldOperation& operation) { return operation.kind == FieldOperation::Kind::get; });
}

void bitfield(Call& call) {
  if (const auto operations = parse_operations(call)) run_operations(call, *operations, !only_gets(*operations));
}

void bitfield_ro(Call& call) {
  const auto operations = parse_operations(call);
  if (!operations) return;
  if (!only_gets(*operations)) return call.reply.error("ERR BITFIELD_RO only supports the GET subcommand");
  run_operations(call, *operations, false);
}

}  // namespace

void register_bitfield_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::bitfield, bitfield);
  dispatch.add(CommandId::bitfield_ro, bitfield_ro);
}

}  // namespace chainring::engine
