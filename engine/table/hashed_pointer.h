// A pointer to an item of a hash table, with 16 bits of the item's hash in the part of it that no address uses. By them
// a table that grows knows where the item goes. The item itself is mostly not in the processor's cache: to read the key
// of each would take most of the time, and others would wait for that.
//
// Thread-safety: plain values. Ownership: none.
#pragma once

#include <bit>
#include <cstdint>

#include "base/check.h"

namespace chainring::engine {

template <class Item>
class HashedPointer {
 public:
  HashedPointer() = default;
  HashedPointer(Item* item, uint16_t hash_bits) : word_(address_of(item) | uint64_t{hash_bits} << kAddressBits) {}

  // Another item with the same key.
  HashedPointer& operator=(Item* item) {
    word_ = address_of(item) | uint64_t{hash_bits()} << kAddressBits;
    return *this;
  }

  operator Item*() const { return std::bit_cast<Item*>(word_ & kAddressMask); }
  Item* operator->() const { return *this; }
  [[nodiscard]] uint16_t hash_bits() const { return static_cast<uint16_t>(word_ >> kAddressBits); }

 private:
  // Linux gives a program no higher address, unless it asks for one.
  static constexpr int kAddressBits = 48;
  static constexpr uint64_t kAddressMask = (uint64_t{1} << kAddressBits) - 1;
  static_assert(sizeof(Item*) == sizeof(uint64_t));

  static uint64_t address_of(Item* item) {
    const auto address = std::bit_cast<uint64_t>(item);
    ASSERT(address <= kAddressMask, "addresses have 48 bits");
    return address;
  }

  uint64_t word_;
};

}  // namespace chainring::engine
