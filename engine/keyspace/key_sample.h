// Draws a sample in which every key is about equally likely, however unevenly the keys are spread over the slots.
//
// **[spread-sample]** A sample consists of runs of about 16 keys from all over a table. One long run would make its
// region lose a tenth of its keys, even if an earlier sample had just taken the cold ones there.
//
// Thread-safety: none. Lifetime of the entries: until the store changes.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/random.h"
#include "engine/keyspace/key_store.h"
#include "protocol/slot.h"

namespace chainring::engine {

struct SampledKey {
  const Entry* entry;
  Slot slot;
  uint8_t db;
};

// The last two leave out kept keys [kept-keys].
enum class Sampled : uint8_t { all_keys, evictable_keys, expiring_keys };

// Counts the keys of the clients' databases. It takes about a nanosecond for each slot.
[[nodiscard]] uint64_t count_keys(const KeyStore& store, std::span<const protocol::SlotRange> slots, Sampled which);

// Returns about `wanted` different keys, at least one if there is any, and all keys if there are no more than that.
// It returns fewer if it would have to pass very many kept keys, or while these are being counted.
// REQUIRES: `total` is count_keys() of the same slots, and wanted > 0.
[[nodiscard]] std::vector<SampledKey> sample_keys(const KeyStore& store, std::span<const protocol::SlotRange> slots,
                                                  Sampled which, uint64_t total, uint64_t wanted, Random& random);

}  // namespace chainring::engine
