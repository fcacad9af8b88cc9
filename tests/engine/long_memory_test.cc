#include "engine/allocated_bytes.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

TEST_CASE("resize_long: what was there is there, however it was allocated") {
  size_t bytes = 1000;
  auto* memory = static_cast<unsigned char*>(resize_long(nullptr, 0, bytes));
  for (size_t at = 0; at < bytes; ++at) memory[at] = static_cast<unsigned char>(at % 251);
  for (const size_t wanted : {size_t{5000}, kMappedBytes - 1, kMappedBytes, 3 * kMappedBytes + 5, size_t{1000}}) {
    memory = static_cast<unsigned char*>(resize_long(memory, bytes, wanted));
    bytes = wanted;
    for (size_t at = 0; at < 1000; ++at) REQUIRE(memory[at] == at % 251);
    memory[bytes - 1] = static_cast<unsigned char>((bytes - 1) % 251);  // all of it is ours
  }
  free_long(memory, bytes);
}

}  // namespace
}  // namespace chainring::engine
