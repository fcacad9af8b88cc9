// The loops over the bytes of bitmaps and HyperLogLogs. Each is written once, and the compiler turns it into vector
// instructions. On x86-64 it does so for several generations of processors, and the program chooses one at its start.
//
// Thread-safety: pure functions. REQUIRES: the arguments of a call do not overlap.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace chainring::engine {

// The operations of BITOP. Ops contain these numbers [log-format].
enum class BitOperation : uint8_t {
  combine_and,
  combine_or,
  combine_xor,
  invert,
  first_only,        // DIFF: the bit is set in the first source and in no other
  others_only,       // DIFF1: in another source and not in the first
  first_and_others,  // ANDOR: in the first source and in another
  exactly_one,       // ONE
};

[[nodiscard]] uint64_t count_bits(std::string_view text);

// Combines text.size() bytes of `result` with the text. The operations that set the first source apart expect it in
// `text`, and the union of the others in `result`. Only ONE uses `seen`, which has the bits of all sources so far.
void combine_bytes(BitOperation operation, std::string_view text, char* result, char* seen);

inline constexpr size_t kRegisterCount = 16384;
inline constexpr uint32_t kRegisterBits = 6;
using Registers = std::array<uint8_t, kRegisterCount>;               // of a HyperLogLog
using RegisterHistogram = std::array<uint32_t, 1 << kRegisterBits>;  // how many registers have each value

// `packed` has all registers in kRegisterBits each, the low bits first. REQUIRES of the first function:
// kBytesBeforePacked before it may be read.
inline constexpr size_t kBytesBeforePacked = 4;
void raise_to_packed(const char* packed, Registers& registers);
void pack_registers(const Registers& registers, char* packed);
[[nodiscard]] RegisterHistogram histogram_of(const Registers& registers);

}  // namespace chainring::engine
