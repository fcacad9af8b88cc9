// One pass over the elements of a frozen hash, set or sorted set. A file may have them in any order, so an element that
// is about to change is simply written early [long-values-stream].
//
// Thread-safety: none. Lifetime: as of FrozenValue. A value that has a hash table keeps it at the same address.
#pragma once

#include <functional>
#include <string_view>
#include <utility>

#include "engine/snapshot/frozen_value.h"
#include "engine/snapshot/unread_items.h"

namespace chainring::engine {

using NameVisitor = std::function<void(std::string_view)>;

template <class Item>
class FrozenTable final : public FrozenValue {
 public:
  // Visits the names of the elements that an op may add, change or remove.
  using EachChanged = void (*)(const Entry& entry, const ValueChange& change, const NameVisitor& visit);
  using Write = std::function<void(RdbWriter& writer, const Item& item)>;

  FrozenTable(const HashTable<Item>& table, QueuedTexts& texts, EachChanged each_changed, Write write)
      : table_(table),
        texts_(texts),
        unread_(table.size()),
        writer_(written_.writer(texts)),
        each_changed_(each_changed),
        write_(std::move(write)) {}

  void before_change(const Entry& entry, const ValueChange& change) override {
    each_changed_(entry, change, [this](std::string_view name) {
      unread_.visit_cell(table_, table_.hash_of(name), [this](const Item& item) {
        texts_.count_copy(bytes_in_place(item.memory_bytes()));
        write_(writer_, item);
      });
    });
  }
  bool read(const Entry&, size_t work, RdbQueue& out) override {
    const auto bytes_of = [](const Item& item) { return bytes_in_place(item.memory_bytes()); };
    unread_.visit_next(table_, work, bytes_of, [this](const Item& item) { write_(writer_, item); });
    out.append(written_);
    return !unread_.empty();
  }
  [[nodiscard]] uint64_t held_bytes() const override { return unread_.held_bytes() + written_.held_bytes(); }
  bool free_some() override { return written_.free_some(); }

 private:
  const HashTable<Item>& table_;
  QueuedTexts& texts_;
  UnreadItems unread_;
  RdbQueue written_;
  RdbWriter writer_;
  EachChanged each_changed_;
  Write write_;
};

}  // namespace chainring::engine
