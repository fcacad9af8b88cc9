// Strings as bitmaps. Bit 0 is the highest one of the first byte. commands_bitfield.cc has BITFIELD.
#include <algorithm>
#include <bit>
#include <vector>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/string/bits.h"
#include "engine/string/combination.h"
#include "engine/string/kernels.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

// Reading so many bytes takes as long as looking at an element.
constexpr size_t kScannedPerElement = 4 * kBytesPerElement;

// Text of a string's entry; empty when there is none.
std::string_view text_of(const Entry* entry, TextScratch& scratch) {
  return entry == nullptr ? std::string_view() : entry->text(scratch);
}

// A compressed bitmap that is used often is expanded. Takes and returns the entry of the first key, which may be null.
const Entry* count_use_of_bits(Call& call, const Entry* entry) {
  if (entry == nullptr || entry->encoding() != Encoding::compressed) return entry;
  call.store.reshaper().after_reading(call.key(1));
  return call.store.find(call.key(1));
}

// START and END of BITCOUNT and BITPOS, and their unit.
struct BitRange {
  int64_t first = 0;
  int64_t last = -1;
  bool in_bits = false;

  // Makes the range absolute, in bits, within a string of so many bytes. Returns false when it is empty.
  [[nodiscard]] bool resolve(size_t bytes) {
    const auto units = static_cast<int64_t>(in_bits ? bytes * 8 : bytes);
    if (first < 0) first = std::max<int64_t>(first + units, 0);
    if (last < 0) last = std::max<int64_t>(last + units, 0);
    last = std::min(last, units - 1);
    if (first > last) return false;
    if (!in_bits) {
      first *= 8;
      last = last * 8 + 7;
    }
    return true;
  }
};

// Argument `arg` is BYTE or BIT.
bool parse_unit(Call& call, size_t arg, BitRange& range) {
  range.in_bits = call.option(arg, "bit");
  if (range.in_bits || call.option(arg, "byte")) return true;
  return refuse(call, protocol::errors::kSyntax);
}

uint64_t bits_set(Call& call, std::string_view text) {
  if (text.size() > kBytesPerPace && call.context.pacer != nullptr)
    call.context.pacer->expect_elements(text.size() / kScannedPerElement);
  uint64_t count = 0;
  for (size_t at = 0; at < text.size(); at += kBytesPerPace) {
    const std::string_view piece = text.substr(at, kBytesPerPace);
    count += count_bits(piece);
    call.step(piece.size() / kScannedPerElement * kBytesPerElement);
  }
  return count;
}

void bitcount(Call& call) {
  BitRange range;
  if (call.args.size() > 5) return call.reply.error(protocol::errors::kSyntax);
  if (call.args.size() > 2 && !call.integer(2, range.first)) return;
  if (call.args.size() > 3 && !call.integer(3, range.last)) return;
  if (call.args.size() == 5 && !parse_unit(call, 4, range)) return;
  const Entry* entry = count_use_of_bits(call, call.find_to_read(call.key(1)));
  if (!call.is_string_or_absent(entry)) return;
  TextScratch scratch;
  const std::string_view text = text_of(entry, scratch);
  const bool is_backwards = range.first < 0 && range.last < 0 && range.first > range.last;
  if (is_backwards || !range.resolve(text.size())) return call.reply.integer(0);
  const auto first = static_cast<size_t>(range.first / 8);
  const auto last = static_cast<size_t>(range.last / 8);
  uint64_t count = bits_set(call, text.substr(first, last - first + 1));
  // Without those of the first and the last byte that are not in the range.
  count -= static_cast<uint64_t>(std::popcount(static_cast<uint8_t>(text[first] & ~(0xff >> (range.first % 8)))));
  count -= static_cast<uint64_t>(std::popcount(static_cast<uint8_t>(text[last] & (0x7f >> (range.last % 8)))));
  call.reply.integer(static_cast<int64_t>(count));
}

// How many bytes at the front of the text have this value. The C library compares with vector instructions.
size_t count_leading(std::string_view text, char byte) {
  constexpr size_t kBlockBytes = 512;
  size_t at = 0;
  // All bytes of a block are equal if each one equals the next.
  while (at + kBlockBytes < text.size() && text[at] == byte &&
         text.substr(at, kBlockBytes) == text.substr(at + 1, kBlockBytes))
    at += kBlockBytes;
  return std::min(text.find_first_not_of(byte, at), text.size());
}

// The first bit of this value from `first` to `last`, or -1.
int64_t find_bit(Call& call, std::string_view text, int64_t first, int64_t last, bool wanted) {
  const char skipped = wanted ? '\0' : '\xff';
  for (int64_t at = first; at <= last;) {
    if (at % 8 == 0) {  // whole bytes without such a bit
      const size_t from = static_cast<size_t>(at / 8);
      const size_t end = std::min(static_cast<size_t>(last / 8) + 1, from + kBytesPerPace);
      const size_t byte = from + count_leading(text.substr(from, end - from), skipped);
      at = static_cast<int64_t>(byte) * 8;
      if (byte == end) {
        call.step((end - from) / kScannedPerElement * kBytesPerElement);
        continue;
      }
    }
    for (const int64_t end = std::min(last, at | 7); at <= end; ++at) {
      if (read_bit(text, static_cast<uint64_t>(at)) == wanted) return at;
    }
  }
  return -1;
}

void bitpos(Call& call) {
  int64_t bit = 0;
  if (!call.integer(2, bit)) return;
  if (bit != 0 && bit != 1) return call.reply.error("ERR The bit argument must be 1 or 0.");
  BitRange range;
  if (call.args.size() > 3 && !call.integer(3, range.first)) return;
  if (call.args.size() > 6) return call.reply.error(protocol::errors::kSyntax);
  if (call.args.size() == 6 && !parse_unit(call, 5, range)) return;
  if (call.args.size() > 4 && !call.integer(4, range.last)) return;
  const Entry* entry = count_use_of_bits(call, call.find_to_read(call.key(1)));
  if (!call.is_string_or_absent(entry)) return;
  if (entry == nullptr) return call.reply.integer(bit == 1 ? -1 : 0);  // an endless row of zeros
  TextScratch scratch;
  const std::string_view text = text_of(entry, scratch);
  if (!range.resolve(text.size())) return call.reply.integer(-1);
  const int64_t found = find_bit(call, text, range.first, range.last, bit == 1);
  // Without an end, zeros follow the string.
  const bool follows = found == -1 && bit == 0 && call.args.size() < 5;
  call.reply.integer(follows ? static_cast<int64_t>(text.size()) * 8 : found);
}

void getbit(Call& call) {
  uint64_t offset = 0;
  if (!parse_bit_offset(call, call.args[2], 1, offset)) return;
  const Entry* entry = count_use_of_bits(call, call.find_to_read(call.key(1)));
  if (!call.is_string_or_absent(entry)) return;
  TextScratch scratch;
  call.reply.integer(entry != nullptr && read_bit(entry->text_part(offset / 8, 1, scratch), offset % 8));
}

void setbit(Call& call) {
  uint64_t offset = 0;
  if (!parse_bit_offset(call, call.args[2], 1, offset)) return;
  const auto bit = parse_int(call.args[3]);
  if (!bit || (*bit != 0 && *bit != 1)) return call.reply.error("ERR bit is not an integer or out of range");
  const Key key = call.key(1);
  const Entry* entry = count_use_of_bits(call, call.find(key));
  if (!call.is_string_or_absent(entry)) return;
  TextScratch scratch;
  const std::string_view text = text_of(entry, scratch);
  const size_t byte = offset / 8;
  const bool old = read_bit(text, offset);
  call.reply.integer(old);
  if (entry != nullptr && byte < text.size() && old == (*bit == 1)) return;
  const auto mask = static_cast<uint8_t>(0x80 >> (offset % 8));
  const auto there = byte < text.size() ? static_cast<uint8_t>(text[byte]) : uint8_t{0};
  const char changed = static_cast<char>(*bit == 1 ? there | mask : there & ~mask);
  if (entry == nullptr) call.set(key, {}, kNoDeadline);
  call.overwrite(key, byte, {&changed, 1});
}

struct NamedBitOperation {
  std::string_view name;
  BitOperation operation;
  bool needs_two_sources = false;
};
constexpr NamedBitOperation kBitOperations[] = {{"AND", BitOperation::combine_and},
                                                {"OR", BitOperation::combine_or},
                                                {"XOR", BitOperation::combine_xor},
                                                {"NOT", BitOperation::invert},
                                                {"DIFF", BitOperation::first_only, true},
                                                {"DIFF1", BitOperation::others_only, true},
                                                {"ANDOR", BitOperation::first_and_others, true},
                                                {"ONE", BitOperation::exactly_one}};

const NamedBitOperation* parse_operation(Call& call) {
  const auto* const named = std::ranges::find_if(
      kBitOperations, [&](const NamedBitOperation& one) { return equals_ignoring_case(call.args[1], one.name); });
  const bool has_one_source = call.args.size() == 4;
  if (named == std::end(kBitOperations)) {
    call.reply.error(protocol::errors::kSyntax);
  } else if (named->operation == BitOperation::invert && !has_one_source) {
    call.reply.error("ERR BITOP NOT must be called with a single source key.");
  } else if (named->needs_two_sources && has_one_source) {
    call.reply.error(concat("ERR BITOP ", named->name, " must be called with at least two source keys."));
  } else {
    return named;
  }
  return nullptr;
}

std::string combination_of(Call& call, BitOperation operation, std::span<const Key> sources, size_t size) {
  std::string result;
  result.reserve(size);
  while (result.size() < size) {
    const size_t at = result.size();
    result.resize(std::min(size, at + kBytesPerPace));
    const auto bytes_of = [&](size_t index, TextScratch& scratch) {
      call.step(result.size() - at + sources[index].text.size());
      const Entry* const entry = call.store.find(sources[index]);
      return entry == nullptr ? std::string_view() : entry->text_part(at, kBytesPerPace, scratch);
    };
    combine_sources(operation, sources.size(), std::cref(bytes_of), std::span(result).subspan(at));
  }
  return result;
}

void bitop(Call& call) {
  const NamedBitOperation* const named = parse_operation(call);
  if (named == nullptr) return;
  std::vector<Key> sources;
  sources.reserve(call.args.size() - 3);
  size_t size = 0;
  for (size_t i = 3; i < call.args.size(); ++i) {
    const Entry* entry = call.find(sources.emplace_back(call.key(i)));
    if (!call.is_string_or_absent(entry)) return;
    if (entry != nullptr) size = std::max(size, entry->text_size());
  }
  const Key target = call.key(2);
  if (size == 0) {
    if (call.find(target) != nullptr) call.remove(target);
  } else if (!combine_everywhere(call, named->operation, sources, target, size, kNoDeadline)) {
    call.expect_change(1, size);
    call.set(target, combination_of(call, named->operation, sources, size), kNoDeadline);
  }
  call.reply.integer(static_cast<int64_t>(size));
}

}  // namespace

bool parse_bit_offset(Call& call, std::string_view text, uint64_t unit, uint64_t& offset) {
  const auto parsed = parse_int(text);
  if (parsed && *parsed >= 0 && static_cast<uint64_t>(*parsed) < kStringBytesMax * 8 / unit + 1) {
    offset = static_cast<uint64_t>(*parsed) * unit;
    if (offset / 8 < kStringBytesMax) return true;
  }
  return refuse(call, "ERR bit offset is not an integer or out of range");
}

void register_bitmap_commands(Dispatch& dispatch) {
  register_bitfield_commands(dispatch);
  dispatch.add(CommandId::bitcount, bitcount);
  dispatch.add(CommandId::bitop, bitop);
  dispatch.add(CommandId::bitpos, bitpos);
  dispatch.add(CommandId::getbit, getbit);
  dispatch.add(CommandId::setbit, setbit);
}

}  // namespace chainring::engine
