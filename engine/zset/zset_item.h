// A member of a large sorted set with its score, in one allocation:
//   [score 8 bytes][size 1, or 255 and the size 4][member]
// A very long member is a pointer (engine/long_texts.h).
//
// Thread-safety: none. Ownership: make() makes an item, destroy() frees it.
#pragma once

#include <cstdint>
#include <cstring>
#include <new>
#include <string_view>

#include "engine/allocated_bytes.h"
#include "engine/long_texts.h"

namespace chainring::engine {

class ZsetItem {
 public:
  [[nodiscard]] static ZsetItem* make(std::string_view member, double score) {
    const bool is_long = member.size() >= kLong;
    const size_t header = is_long ? kLongHeaderBytes : kHeaderBytes;
    void* memory = ::operator new(allocated_bytes(header + bytes_in_place(member.size())));
    auto* item = new (memory) ZsetItem(score);
    char* at = static_cast<char*>(memory);
    at[sizeof(ZsetItem)] = static_cast<char>(is_long ? kLong : member.size());
    const auto size = static_cast<uint32_t>(member.size());
    if (is_long) std::memcpy(at + kHeaderBytes, &size, sizeof size);
    store_text(at + header, member);
    return item;
  }
  static void destroy(ZsetItem* item) {
    const size_t size = item->key().size();
    if (size >= kLong) release_text(reinterpret_cast<const char*>(item) + kLongHeaderBytes, size);
    ::operator delete(item);
  }

  [[nodiscard]] std::string_view key() const {  // the member, as HashTable names it
    const char* at = reinterpret_cast<const char*>(this);
    const auto short_size = static_cast<uint8_t>(at[sizeof(ZsetItem)]);
    if (short_size != kLong) return {at + kHeaderBytes, short_size};
    uint32_t size;
    std::memcpy(&size, at + kHeaderBytes, sizeof size);
    return stored_text(at + kLongHeaderBytes, size);
  }
  [[nodiscard]] double score() const { return score_; }
  void set_score(double score) { score_ = score; }
  [[nodiscard]] uint64_t memory_bytes() const {
    const size_t size = key().size();
    if (size < kLong) return allocated_bytes(kHeaderBytes + size);
    return allocated_bytes(kLongHeaderBytes + bytes_in_place(size)) + bytes_elsewhere(size);
  }

 private:
  explicit ZsetItem(double score) : score_(score) {}

  static constexpr uint8_t kLong = 255;
  static constexpr size_t kHeaderBytes = sizeof(double) + 1;
  static constexpr size_t kLongHeaderBytes = kHeaderBytes + sizeof(uint32_t);

  double score_;
};
static_assert(sizeof(ZsetItem) == sizeof(double), "the size stands right behind the score");

}  // namespace chainring::engine
