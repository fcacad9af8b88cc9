// Computes the results of BITOP. COPY of a long string is the union of one source. A dense result of PFMERGE takes the
// same way.
//
// **[combined-everywhere]** A long result does not travel down the chain. Each op names a range and up to 16 source
// keys of the slot, and every member computes that range itself. An unfinished copy of the slot may lack the sources,
// so it gets the bytes. The head sends the bytes too while stream-backlog is on, because followers cannot run such an
// op. The size of the ops shows neither the memory nor the time that they take. So only the first change of a record is
// combined, and KeyStore::combined_nanos() counts for the turns of members, the pace of a load and the passes of a log.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/call.h"
#include "engine/string/kernels.h"

namespace chainring::engine {

// Returns the bytes of the source with this index that correspond to the result. Missing bytes count as zeros.
using SourceBytes = std::function<std::string_view(size_t, TextScratch&)>;
// REQUIRES: sources > 0, and none has more bytes than the result.
void combine_sources(BitOperation operation, size_t sources, const SourceBytes& bytes_of, std::span<char> result);

// The payload of kStringCombine. The op writes `size` bytes at `offset` of its key, which it computes from the same
// range of the sources. These are strings of the same slot, or absent. The key may be one of them.
// Without an operation, the key becomes the dense HyperLogLog that merges the sources. It keeps its own header.
struct Combination {
  std::optional<BitOperation> operation;
  uint8_t db = 0;  // of the sources
  uint32_t offset = 0;
  uint32_t size = 0;
  std::vector<std::string_view> sources;
  void fields(auto& a) { a(operation, db, offset, size, sources); }

  // Returns nullopt if the payload is malformed or exceeds the limits. Lifetime: that of the payload.
  [[nodiscard]] static std::optional<Combination> parse(std::string_view payload);
  [[nodiscard]] uint64_t nanos() const;  // about how long a member takes
};

// REQUIRES: the key holds a string.
[[nodiscard]] Status apply_combination(KeyStore& store, const Key& key, std::string_view payload);

// Gives `to` the combination of the sources, which has `size` bytes, by kStringCombine ops. Returns false, and does
// nothing, if the result has to travel instead. REQUIRES: the sources are strings or absent, have not expired, and are
// in one database. The command has changed nothing yet.
[[nodiscard]] bool combine_everywhere(Call& call, std::optional<BitOperation> operation, std::span<const Key> sources,
                                      const Key& to, size_t size, Millis deadline);

}  // namespace chainring::engine
