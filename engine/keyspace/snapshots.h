// Connects a KeyStore with its snapshots. The store reports its changes here, and offers what it is about to free. It
// has this object only while it has a snapshot.
//
// An entry is *pinned* while a snapshot reads its value in steps. The pin follows the entry to another name, into an
// undo log and back. A pinned entry is not freed, replaced in place, compressed, expanded or repacked.
//
// Thread-safety: none. Ownership: of the pinned entries that the store has dropped.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <unordered_map>
#include <vector>

#include "base/shared_bytes.h"
#include "engine/keyspace/key_store.h"

namespace chainring::engine {

// An op, or a write of `payload` at `offset` of a string.
struct ValueChange {
  OpCode code = kStringWrite;
  std::string_view payload;
  size_t offset = 0;
};

// Knows which long texts the RdbQueues of all snapshots of a store share, and limits what they copy for one op. The
// queues may outlive it.
class QueuedTexts {
 public:
  // Returns nullptr if the text is not in offered memory.
  [[nodiscard]] std::shared_ptr<const void> share(std::string_view text);
  // The memory of the texts that only queues keep alive.
  [[nodiscard]] uint64_t held_bytes();

  // One op may remove most of a long value. Its frozen readers count what they copy, so that they stop before they have
  // outgrown the memory or made the turn long [backup-yields].
  struct NoRoom {};
  static constexpr uint64_t kCopiedPerOpMax = uint64_t{64} << 20;
  void begin_op() { copied_ = 0; }
  void set_room(uint64_t bytes) { room_ = std::min(bytes, kCopiedPerOpMax); }  // of the next reader
  void count_copy(uint64_t bytes) {
    copied_ += bytes;
    if (copied_ > room_) throw NoRoom();
  }

 private:
  using Share = std::shared_ptr<const OfferedMemory>;  // all queues have one together
  std::map<const OfferedMemory*, std::weak_ptr<Share>> shares_;
  uint64_t copied_ = 0;
  uint64_t room_ = 0;
};

class Snapshots {
 public:
  // One snapshot.
  class Reader {
   public:
    virtual ~Reader() = default;
    [[nodiscard]] virtual uint64_t cut() const = 0;
    virtual void before_key_change(const Key& key, bool is_late) = 0;
    virtual void before_database_change(Slot slot, uint8_t db, bool is_late) = 0;
    virtual void on_swapped(Slot slot, const Keyspace& one, const Keyspace& other) = 0;
    [[nodiscard]] virtual bool reads(Slot slot, const Keyspace& keys) = 0;
    // The keys are in `kept` now, which is nullptr if there were none. REQUIRES: reads(slot, keys).
    virtual void on_dropped(Slot slot, const Keyspace& keys, const std::shared_ptr<Keyspace>& kept) = 0;
    virtual void check_limit() = 0;
  };
  class Pin {
   public:
    virtual ~Pin() = default;
    virtual void before_value_change(const ValueChange& change) = 0;
    virtual void on_dropped() = 0;
    const Entry* entry = nullptr;  // while it is pinned
  };

  explicit Snapshots(KeyStore& store) : store_(store) {}

  // ---- For snapshots

  // Lifetime of the result: until the reader leaves.
  static Snapshots& join(KeyStore& store, Reader& reader);
  static void leave(KeyStore& store, Reader& reader);  // REQUIRES: it has no pins and no kept keys
  void pin(Pin& pin, const Entry& entry);
  void unpin(Pin& pin);
  // Frees about `keys_max` keys before `position` in a table that the store has dropped [freed-in-steps].
  // REQUIRES: no reader needs these keys, and position < kEndPosition.
  void free_before(Keyspace& kept, uint64_t position, size_t keys_max);  // does nothing if it has no entry
  [[nodiscard]] QueuedTexts& texts() { return texts_; }
  // KeyStore::free_some() calls `free_part` until that returns false. The store does not count the memory meanwhile,
  // because it would refuse writes for it [backup-yields].
  void free_later(std::function<bool()> free_part);

  // ---- For the store

  [[nodiscard]] bool has_one_after(uint64_t cut) const;
  [[nodiscard]] bool is_pinned(const Entry* entry) const { return pinned_.contains(entry); }
  void before_key_change(const Key& key);
  void before_value_change(const Key& key, const ValueChange& change);  // includes before_key_change()
  void before_database_change(Slot slot, uint8_t db);
  void on_moved(const Entry* from, const Entry* to);
  void on_swapped(Slot slot, const Keyspace& one, const Keyspace& other);
  // Returns whether it has taken the entry.
  [[nodiscard]] bool take_if_pinned(Entry* entry);
  // Call it before a keyspace is cleared or destroyed. Returns whether it has taken the keys out.
  bool take_if_unread(Slot slot, Keyspace& keys);

 private:
  struct Pinned {
    std::vector<Pin*> pins;
    Entry* dropped = nullptr;
  };
  void free_later(const std::shared_ptr<Garbage>& dropped);
  [[nodiscard]] bool is_late_for(const Reader& reader) const;

  KeyStore& store_;
  std::vector<Reader*> readers_;
  std::unordered_map<const Entry*, Pinned> pinned_;  // never iterated
  QueuedTexts texts_;
};

}  // namespace chainring::engine
