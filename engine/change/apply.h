// Carries out ops on the members behind the head: without conditions, a clock or a reply [ops-never-fail]. An error
// means that the two members differ, for example when a key that an op needs is missing, or that the ops are malformed.
//
// Thread-safety: none.
#pragma once

#include <string_view>

#include "base/result.h"
#include "engine/keyspace/key_store.h"

namespace chainring::engine {

// On an error the ops before the faulty one have been carried out.
[[nodiscard]] Status apply_ops(KeyStore& store, Slot slot, std::string_view ops);
// The same, and the hashes and lists that the ops create are compressed afterwards [loads-compressed].
[[nodiscard]] Status apply_ops_compressing(KeyStore& store, Slot slot, std::string_view ops);

}  // namespace chainring::engine
