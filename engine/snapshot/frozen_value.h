// Writes a long value in steps, as it was when it was *frozen*, while the value keeps changing [long-values-stream].
// It is told of each op before the op runs, and saves the unread elements that the op is going to change. It is not
// told when a rollback puts removed elements back, because it has seen their removal.
//
// Thread-safety: none. Lifetime: only free_some() may be called once the value or the QueuedTexts are gone.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "engine/keyspace/entry.h"
#include "engine/snapshot/rdb_queue.h"

namespace chainring::engine {

// Work is counted in bytes that could be copied in its time. Finding a key or an element counts as so many.
inline constexpr size_t kItemWorkBytes = 32;
// About what an item of a std::map takes beside its contents.
inline constexpr size_t kMapNodeBytes = 64;

class FrozenValue {
 public:
  FrozenValue() = default;
  virtual ~FrozenValue() = default;
  FrozenValue(const FrozenValue&) = delete;
  FrozenValue& operator=(const FrozenValue&) = delete;

  // In both, `entry` is where the value is now. The first reports its copies to QueuedTexts::count_copy(), which may
  // throw. Only free_some() may follow then.
  virtual void before_change(const Entry& entry, const ValueChange& change) = 0;
  // Does about `work`, and appends the next bytes, if any. Returns whether it has more to do. REQUIRES: work > 0.
  virtual bool read(const Entry& entry, size_t work, RdbQueue& out) = 0;

  [[nodiscard]] virtual uint64_t held_bytes() const = 0;  // in O(1)
  [[nodiscard]] virtual bool has_written_deadlines() const { return false; }
  // Frees a little of what it has saved, and returns false if nothing was left. It cannot be read afterwards.
  virtual bool free_some() = 0;
};

// Returns false if the container is empty.
template <class Container>
bool erase_last(Container& items) {
  if (items.empty()) return false;
  items.erase(std::prev(items.end()));
  return true;
}

struct RdbWriting;  // engine/rdb/type_rdb.h

// What TypeRdb::freeze is for the other types.
[[nodiscard]] std::unique_ptr<FrozenValue> freeze_string(RdbWriting& out, QueuedTexts& texts);

}  // namespace chainring::engine
