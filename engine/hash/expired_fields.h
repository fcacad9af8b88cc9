// Marks in the ops that fields of a hash have expired, for the event hexpired (engine/change/events.h).
// Thread-safety: that of the Call.
#pragma once

#include "engine/call.h"
#include "engine/hash/hash_ops.h"

namespace chainring::engine {

// This op names no field, so it changes nothing.
[[nodiscard]] inline Op expired_fields_op(const Key& key) { return {kHashRemove, key.db, key.text, {}}; }

// A command calls this when it finds that fields have expired: after the ops that remove them, the first of which it
// has marked, or else before it removes the whole key.
[[gnu::noinline]] inline void note_expired_fields(Call& call, const Key& key) {
  if (call.context.events == 0) return;
  call.ops.mark(key.slot);
  call.ops.add(key.slot, expired_fields_op(key));
}

}  // namespace chainring::engine
