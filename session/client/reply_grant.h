// The room for one reply [reply-room]. ReplyRoom gives it.
//
// Thread-safety: a plain value. Units: bytes.
#pragma once

#include <cstdint>

namespace chainring::session {

struct ReplyGrant {
  uint32_t room = 0;
  uint32_t reserved = 0;  // of the budget, until ReplyRoom::release()
};

}  // namespace chainring::session
