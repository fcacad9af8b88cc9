// Keeps the bytes of a message once, however many clients have yet to read it.
//
// **[stored-once]** A process stores and counts a message once. Only a short output gets a copy, and these copies take
// at most a sixteenth of the budget. client-output-buffer-limit still counts all that a client has not read.
//
// Short messages for the same clients follow each other in one block, so a client that is behind needs one share for
// many of them. A block is freed when its last share ends, which may be after the end of the store.
//
// Thread-safety: none. Units: bytes. MessageBacklog limits its size.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <set>
#include <string_view>

#include "base/shared_bytes.h"

namespace chainring::session {

// Bytes that are pushed to several clients. They are stored when the first of these cannot take a copy.
struct CommonMessage {
  std::string_view bytes;
  uint64_t audience = 0;  // a hash of its receivers; a collision only costs memory
  SharedBytes stored = {};
};

class MessageStore {
 public:
  // Returns message.stored, which is common from now on.
  const SharedBytes& store(CommonMessage& message);
  [[nodiscard]] size_t bytes() const { return sizes_->sum; }
  [[nodiscard]] size_t largest_block() const { return sizes_->each.empty() ? 0 : *sizes_->each.rbegin(); }

 private:
  static constexpr size_t kOpenBlocksMax = 251;
  struct Sizes {
    size_t sum = 0;
    std::multiset<size_t> each;
  };
  struct Block;

  std::shared_ptr<Sizes> sizes_ = std::make_shared<Sizes>();
  std::array<std::weak_ptr<Block>, kOpenBlocksMax> open_;  // by audience
};

}  // namespace chainring::session
