// The slot of a key is the CRC16 (XMODEM) of the key or of its {hash tag}, as in the Redis Cluster specification.
//
// We compute the CRC ourselves, because every request needs it. This code takes four bytes per step, where Boost.CRC
// takes one.
//
// Thread-safety: pure functions.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/ids.h"

namespace chainring::protocol {

// Both ends belong to the range.
struct SlotRange {
  Slot first = 0;
  Slot last = 0;
  void fields(auto& a) { a(first, last); }
  friend bool operator==(const SlotRange&, const SlotRange&) = default;
};
inline constexpr std::array kAllSlots = {SlotRange{0, kSlotCount - 1}};

[[nodiscard]] uint16_t crc16(std::string_view bytes);
// The bytes that decide the slot: the part between the first '{' and the next '}' when it is not empty, else the whole
// key.
[[nodiscard]] inline std::string_view hash_tag(std::string_view key) {
  const size_t open = key.find('{');
  if (open == std::string_view::npos) return key;
  const size_t close = key.find('}', open + 1);
  if (close == std::string_view::npos || close == open + 1) return key;
  return key.substr(open + 1, close - open - 1);
}
// By Redis' rule alone. Code that serves requests uses a Placement (protocol/placement_rules.h), which also applies the
// placement rules.
[[nodiscard]] Slot slot_of(std::string_view key);
[[nodiscard]] Slot slot_of_tag(std::string_view tag);

// XXH3 without a seed, the same on every machine. Clients can make up texts with the same hash, so nothing may rely on
// two texts having different hashes. Members compare keys by a seeded hash (engine::hash_key).
[[nodiscard]] uint64_t key_hash(std::string_view key);

}  // namespace chainring::protocol
