// **[paged-keys]** KEYS and RANDOMKEY walk a large slot in pages, between which the head serves other requests.
// RANDOMKEY needs pages only when it meets nothing but expired keys. Each page has its own request-timeout-ms.
//
// A request names a position in its first slot (ExecContext::page). If the page ends within that slot, the reply begins
// with an integer, which is the next position. Such a reply covers no slot completely. Positions are those of SCAN, so
// another head can continue. Each key belongs to exactly one page.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_set.hpp>

#include "protocol/command/command.h"

namespace chainring::engine {

// About the length of a page of KEYS whose names all match.
inline constexpr size_t kKeyPageBytes = size_t{2} << 20;

inline constexpr size_t kKeysPerPage = 65536;  // it takes some milliseconds [short-turns]

[[nodiscard]] inline bool has_pages(protocol::CommandId command) {
  return command == protocol::CommandId::keys || command == protocol::CommandId::randomkey;
}

// Removes the next position from the reply, and returns it. Returns nullopt if the reply covers whole slots.
[[nodiscard]] std::optional<uint64_t> take_next_page(std::string_view& reply);

// Appends to the gathered names. A long list gets room for `bytes_max` at once, because copying it again would take too
// long. The unused part takes no pages.
void append_names(std::string& names, std::string_view more, size_t bytes_max);

// Removes the names that several passes of KEYS repeat, one reply at a time [walks-repeat]. It does nothing, and takes
// no memory, while no keys move.
class UniqueNames {
 public:
  explicit UniqueNames(uint64_t era);

  // Call it before filter(). If it returns true, drop the names found so far: the next pass finds them again.
  [[nodiscard]] bool begins_again(uint64_t era);
  // Returns the array without the names of earlier calls. Other replies are unchanged. Lifetime: that of `reply`, and
  // until the next call.
  [[nodiscard]] std::string_view filter(std::string_view reply);

 private:
  const uint64_t first_era_;
  // Hashes of 128 bits. There are many sets, so that none takes long to grow.
  std::vector<boost::unordered_flat_set<std::pair<uint64_t, uint64_t>>> seen_;
  std::string filtered_;
};

}  // namespace chainring::engine
