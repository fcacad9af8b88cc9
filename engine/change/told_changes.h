// Which changes clients are told of, as Redis has it: those who WATCH a key, and those who cache it (CLIENT TRACKING).
//
// Thread-safety: pure functions.
#pragma once

#include <string_view>

#include "engine/ops.h"
#include "engine/stream/changes.h"

namespace chainring::engine {

// What a stream keeps of its consumer groups is no part of what its readers see.
[[nodiscard]] constexpr bool changes_value(OpCode code) {
  if (!is_op_of(ValueType::stream, code)) return !is_message(code);
  return code == stream_op(StreamOp::append) || code == stream_op(StreamOp::block) ||
         code == stream_op(StreamOp::erase) || code == stream_op(StreamOp::trim);
}

// Calls changed(database, key) for each of these keys, and changed_all() when an op changes all keys of the slot.
// REQUIRES: as for_each_op().
template <class Changed, class ChangedAll>
void for_each_told_change(std::string_view ops, Changed&& changed, ChangedAll&& changed_all) {
  for_each_op(ops, [&](const Op& op, std::string_view) {
    if (changes_whole_slot(op.code)) return changed_all();
    if (op.db == kNotesDatabase || !changes_value(effective_code(op))) return;
    for_each_changed_key(op, [&](uint8_t db, std::string_view key) {
      if (!holds_traces(db)) changed(db, key);
    });
  });
}

}  // namespace chainring::engine
