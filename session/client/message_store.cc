#include "session/client/message_store.h"

#include <algorithm>
#include <string>
#include <utility>

namespace chainring::session {

struct MessageStore::Block {
  static constexpr size_t kOverheadBytes = 192;
  static constexpr size_t kBytesMax = size_t{256} << 10;

  Block(std::shared_ptr<Sizes> all, size_t bytes)
      : sizes(std::move(all)), size(sizes->each.insert(bytes + kOverheadBytes)) {
    sizes->sum += *size;
  }
  Block(const Block&) = delete;
  Block& operator=(const Block&) = delete;
  ~Block() {
    sizes->sum -= *size;
    sizes->each.erase(size);
  }

  const std::shared_ptr<Sizes> sizes;
  const std::multiset<size_t>::iterator size;
  uint64_t audience = 0;
  std::string short_messages;  // never grows beyond its first capacity
  SharedBytes long_message;
};

const SharedBytes& MessageStore::store(CommonMessage& message) {
  if (message.stored.is_common()) return message.stored;
  const size_t size = message.bytes.size();
  if (size > kUnsharedBytesMax) {
    const auto block = std::make_shared<Block>(sizes_, size);
    block->long_message.assign(message.bytes);
    return message.stored = SharedBytes::common(block, block->long_message);
  }
  std::weak_ptr<Block>& open = open_[message.audience % open_.size()];
  std::shared_ptr<Block> block = open.lock();
  const bool follows = block != nullptr && block->audience == message.audience;
  const size_t filled = follows ? block->short_messages.size() : 0;
  if (!follows || filled + size > block->short_messages.capacity()) {
    const size_t capacity = std::clamp(2 * filled, size, Block::kBytesMax);
    open = block = std::make_shared<Block>(sizes_, capacity);
    block->audience = message.audience;
    block->short_messages.reserve(capacity);
  }
  const std::string_view all = block->short_messages.append(message.bytes);
  return message.stored = SharedBytes::common(std::move(block), all.substr(all.size() - size));
}

}  // namespace chainring::session
