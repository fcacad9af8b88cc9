// The keys of some slots as they were at one cut, read as RDB records while the slots keep changing [old-state-first].
//
// Each change of a key has a cut number (KeyStore::set_cut). A change is *late* if its number is at least that of the
// snapshot. Before the first late change of a key that has not been read, the snapshot saves the key. A short value is
// saved as its record. Of a long value, only the elements that change are saved [long-values-stream]. A long value that
// is deleted, and the keys of a slot that is flushed or dropped, stay in memory until they are read.
//
// A slot is *unsettled* while it may still get changes with lower numbers. These belong to a transaction that was
// decided before the cut, or to an undo log that was open at the cut and will be rolled back. They save nothing, and
// never concern a key between its late changes unless they are rolled back. Of an unsettled slot, the snapshot reads
// only the keys that get late changes. Only settle() ends that state. A late flush or swap fixes the keys of its own
// databases, which must then get no early change. The other databases still may [flush-locks-its-databases].
//
// Thread-safety: none. Lifetime: it must not outlive the store. A store may have several snapshots. Memory: see
// held_bytes(). No call takes time in proportion to the number of keys, or to the length of a value. Only these are
// copied in one step: the name of a key, a listpack or intset, and the names of a stream's groups and consumers.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "protocol/slot.h"

namespace chainring::engine {

class KeyStore;

class Snapshot {
 public:
  struct Start {
    uint64_t cut = 0;
    std::span<const protocol::SlotRange> slots;
    std::span<const Slot> unsettled;  // among `slots`
    Millis expired_by = 0;            // keys and hash fields that have expired by this time of keys are left out
    // A late change copies a key of up to this size at once. REQUIRES: it is from 1 to whole_bytes_max.
    size_t copied_bytes_max = size_t{16} << 10;
    size_t whole_bytes_max = size_t{256} << 10;  // a larger key is given out by read_long()
    bool tells_deadlines = false;                // see Piece::deadline_ops
  };

  // Both strings select their own databases, so other records may stand between two pieces.
  struct Piece {
    std::string records;  // whole keys
    // The next bytes of one long key. Until its end, nothing else may follow them in the file.
    std::string long_part;
    // Ops that give hash fields their deadlines, for a server that skips those in the file. Each deadline is in one
    // piece.
    std::string deadline_ops;
    uint64_t keys = 0;  // that are complete with this piece
    uint64_t hashes_with_deadlines = 0;
  };

  enum class Fault : uint8_t {
    none,
    too_large,     // held_bytes() has exceeded the limit
    early_change,  // a change from before the cut came after settle(), or after a late change of its whole database
  };

  // REQUIRES: the store has made no late change.
  Snapshot(KeyStore& store, const Start& start);
  ~Snapshot();  // leaves what it holds to KeyStore::free_some()
  Snapshot(const Snapshot&) = delete;
  Snapshot& operator=(const Snapshot&) = delete;

  // Does nothing if the slot is settled.
  void settle(Slot slot);

  // Moves about `bytes` of the records that late changes have saved into the piece.
  void take_saved(size_t bytes, Piece& piece);
  // Reads further keys, for about the time that copying `bytes` of short strings takes, and at most about so many
  // bytes. It begins with those that only the snapshot keeps in memory. A key that is too long for a piece waits for
  // read_long().
  void read(size_t bytes, Piece& piece);
  // Begins or continues one long key, within the same limits. A call may add no bytes. REQUIRES: has_long().
  void read_long(size_t bytes, Piece& piece);

  [[nodiscard]] bool has_long() const;        // a long key is waiting or has begun
  [[nodiscard]] bool is_within_long() const;  // one has begun
  [[nodiscard]] bool is_done() const;         // all slots are settled, and all keys have been given out

  // The memory that would be free without the snapshot. It is no part of KeyStore::memory_bytes().
  [[nodiscard]] uint64_t held_bytes() const;
  // The snapshot fails as soon as the store's memory_bytes() and held_bytes() together exceed `total`, unless it holds
  // at most `least`. At first there is no limit. This call and each change of a key check it; reading never fails.
  void set_limit(uint64_t total, uint64_t least);
  // After a fault, the snapshot saves and holds nothing, and must not be read.
  [[nodiscard]] Fault fault() const;

 private:
  class State;
  std::unique_ptr<State> state_;
};

}  // namespace chainring::engine
