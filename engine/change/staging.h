// Sends an op that cannot be cut, such as one with a single long element or message, in short ops.
//
// **[long-elements]** Ordinary string ops write the payload into a note of the slot, piece by piece. A last short op
// (OpCode::staged) removes the note and runs the original op with its text. Values share that text instead of copying
// it (engine/long_texts.h). Because the note is a string, it is replicated, copied and saved like any other, and a new
// head can continue where the old one stopped. A slot that is copied to a new member stages such ops in the same way.
//
// Thread-safety: pure functions. Lifetime: that of the views.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/ops.h"

namespace chainring::engine {

// The names of notes with staged payloads begin with this byte, and no other names of notes do.
inline constexpr char kStagedNotePrefix = 's';

// The payload of RENAME and COPY names a key, which those who read a record must be able to see.
[[nodiscard]] constexpr bool can_be_staged(OpCode code) {
  return code != OpCode::staged && code != OpCode::rename && code != OpCode::copy && !changes_whole_slot(code);
}

// The name of the note that has the op's payload. REQUIRES: op.code == OpCode::staged.
[[nodiscard]] inline std::string_view staged_note(const Op& op) { return op.payload.substr(1); }

struct StagedOp {
  OpCode code;
  uint8_t db;
  std::string_view key;
  size_t payload_bytes;
  std::string_view note;

  // Appends the ops for the next bytes of the payload, which begin at `offset`, and advances the offset. Returns true
  // if these were the last bytes; then the op that runs the payload has been appended too. REQUIRES: !bytes.empty().
  [[nodiscard]] bool append_next(std::string_view bytes, size_t& offset, std::string& out) const;
};

}  // namespace chainring::engine
