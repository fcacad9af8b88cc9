// Keys that a client could make up to have the same hash: XXH3 of 17 to 32 bytes multiplies the first eight bytes,
// after an XOR with a constant and the seed, by the next eight. Where the XOR gives 0, the next eight bytes do not
// count.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/check.h"
#include "engine/table/hash_table.h"

namespace chainring::node::testing {

// A key for each text of eight bytes; all of them have the same hash with this seed.
inline std::string colliding_key(std::string_view text, uint64_t seed) {
  constexpr uint64_t kFirstOfSecret = 0xbe4ba423396cfeb8;  // of XXH3's default secret
  ASSERT(text.size() == 8, "eight bytes do not count");
  std::string key;
  ByteWriter writer(key);
  writer(kFirstOfSecret + seed);
  key.append(text);
  key.append("and_so_many_more");
  return key;
}

}  // namespace chainring::node::testing
