// The keys that a snapshot has visited and not given out yet. A short key waits as its record, and a longer one as a
// frozen value.
//
// Thread-safety: none. Lifetime: that of `snapshots`. REQUIRES: it is empty when it is destroyed.
#pragma once

#include <cstdint>
#include <list>
#include <memory>

#include "engine/keyspace/snapshots.h"
#include "engine/rdb/rdb_value.h"
#include "engine/snapshot/deadline_ops.h"
#include "engine/snapshot/frozen_value.h"
#include "engine/snapshot/snapshot.h"

namespace chainring::engine {

class SavedKeys {
 public:
  SavedKeys(Snapshots& snapshots, const Snapshot::Start& start)
      : snapshots_(snapshots),
        clock_{.now = start.expired_by},
        copied_bytes_max_(start.copied_bytes_max),
        whole_bytes_max_(start.whole_bytes_max),
        tells_deadlines_(start.tells_deadlines) {}

  // Appends records to one piece. Lifetime: nobody else may append to the piece meanwhile.
  struct Output {
    explicit Output(Snapshot::Piece& to) : piece(to), writer(to.records) {}
    Snapshot::Piece& piece;
    RdbWriter writer;
    uint8_t selected = kDatabaseCount;
  };

  // Both leave out a key that has expired. The second one saves only a long key.
  void save(const Entry& entry, uint8_t db);
  void write_or_save(const Entry& entry, uint8_t db, Output& out);
  // About how many bytes write_or_save() copies.
  [[nodiscard]] size_t written_bytes(const Entry& entry) const;

  size_t take_whole(size_t work_max, Snapshot::Piece& piece);  // returns its work
  void take_long(size_t work_max, Snapshot::Piece& piece);     // REQUIRES: has_long()
  void clear();                                                // leaves the memory to KeyStore::free_some()

  // Limits what the next op may make it copy. When an op has needed more, only clear() may follow.
  void set_room(uint64_t bytes) { room_ = bytes; }
  [[nodiscard]] bool has_lacked_room() const { return has_lacked_room_; }

  [[nodiscard]] bool has_long() const { return !long_.empty(); }
  [[nodiscard]] bool is_within_long() const { return is_within_long_; }
  [[nodiscard]] bool empty() const { return batches_.empty() && whole_.empty() && long_.empty(); }
  [[nodiscard]] uint64_t held_bytes() const { return held_bytes_; }

 private:
  struct Batch {
    Snapshot::Piece piece;
    Output out{piece};
  };
  struct FrozenKey final : Snapshots::Pin {
    explicit FrozenKey(SavedKeys& keys) : owner(keys) {}
    void before_value_change(const ValueChange& change) override;
    void on_dropped() override;
    void read(size_t work);
    void recount();

    SavedKeys& owner;
    std::list<FrozenKey>::iterator place;
    bool is_long = false;
    bool has_deadlines = false;  // of fields
    RdbQueue written;            // the next bytes of the record
    DeadlineOps deadline_ops;
    std::unique_ptr<FrozenValue> value;  // nullptr when all of it is written
    uint64_t dropped_bytes = 0;          // of the entry, if only snapshots keep it
    uint64_t counted_bytes = 0;          // its part of held_bytes()
  };

  void write(const Entry& entry, uint8_t db, Output& out) const;
  void freeze(const Entry& entry, uint8_t db);
  void prefer(const FrozenKey& key);
  void finish_first(std::list<FrozenKey>& keys, Snapshot::Piece& piece);

  Snapshots& snapshots_;
  const FieldClock clock_;
  const size_t copied_bytes_max_;
  const size_t whole_bytes_max_;
  const bool tells_deadlines_;
  std::list<Batch> batches_;
  std::list<FrozenKey> whole_;
  std::list<FrozenKey> long_;
  bool is_within_long_ = false;
  bool has_lacked_room_ = false;
  uint64_t room_ = 0;
  uint64_t held_bytes_ = 0;
};

}  // namespace chainring::engine
