// Finds the keys that eviction removes [cold-first].
//
// The coldest tenth of a sample, measured in bytes, becomes the victims. The sample grows with the debt, so it includes
// large values even when they are few. A small sample whose keys are far smaller than the average has missed these
// values, so a larger one is drawn. The random policies give each key a random coldness, and volatile-ttl ranks keys by
// their remaining TTL.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <span>

#include "base/random.h"
#include "engine/eviction/victim.h"
#include "engine/keyspace/key_store.h"
#include "engine/keyspace/protection.h"
#include "protocol/slot.h"

namespace chainring::engine {

// Samples the keys that the policy may evict in these slots, and returns the coldest tenth of the sample by bytes.
// `samples` is maxmemory-samples: 5 makes it a tenth, and 10 a twentieth. The sample is large enough for victims of
// about `bytes`, but takes at most about a millisecond. REQUIRES: a policy other than noeviction.
[[nodiscard]] Victims find_victims(const KeyStore& store, Protection& protection,
                                   std::span<const protocol::SlotRange> slots, uint64_t bytes, uint32_t samples,
                                   Random& random, const HeldKeys& held = {});

// The victim's entry, or nullptr if the key is gone, has been used since it was sampled, or may not be evicted any
// more.
[[nodiscard]] const Entry* entry_of(const KeyStore& store, const Protection& protection, const Victim& victim);

}  // namespace chainring::engine
