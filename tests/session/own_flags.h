// Thread-safety: a pure function.
#pragma once

#include <cstdint>

#include "protocol/wire/messages.h"

namespace chainring {

// The flags of the request itself, without what its header tells of other requests, of its client, and of who answers.
inline uint16_t own_flags(const protocol::Request& header) {
  uint16_t others = protocol::kRequestAllAnswered | protocol::kRequestHeadAnswers | protocol::kRequestAddressed;
  if (header.slot != protocol::kNoSlot && (header.flags & protocol::kRequestSpans) == 0)
    others |= protocol::kFirstOfClient;
  return static_cast<uint16_t>(header.flags & ~others);
}

}  // namespace chainring
