// What the chain protocol tells and asks the node's append-only log (docs/design/persistence.md).
//
// Thread-safety: an interface; all calls come from the owner's thread. They must not change the chains.
#pragma once

#include "node/chain/record.h"

namespace chainring::node {

class ChainLog {
 public:
  virtual ~ChainLog() = default;

  // Whether the next three have to be called. It is not virtual, because every write asks.
  [[nodiscard]] bool is_writing() const { return is_writing_; }
  // The database has just applied this record. Its `bytes` and `key_hashes` may be missing.
  virtual void applied(const protocol::RecordHead& head, const RecordBody& body) = 0;
  virtual void arrived(Slot slot) = 0;  // the slot was copied or loaded, and is complete
  virtual void dropped(Slot slot) = 0;

  // Whether the log lets this node say `learned`, or `stopped` for a chain that it is not in yet
  // [logged-before-joining]. With `is_served` the node has copied the slot from a chain. Otherwise it has loaded the
  // slot, or begins it empty.
  [[nodiscard]] virtual bool may_join(Slot slot, bool is_served) const = 0;

  // Whether records are held back until the owner calls Chains::note_synced() [sync-in-parallel].
  [[nodiscard]] bool holds_records() const { return holds_records_; }
  // The position that this call has to name for the record that was applied last. It never falls while records are
  // held.
  [[nodiscard]] virtual uint64_t position_to_sync() const = 0;
  // Whether records of the slot have to be on a disk, and the logs of all who would commit them are behind
  // [last-disk-stays].
  [[nodiscard]] virtual bool lacks_disk(Slot slot) const = 0;

 protected:
  void set_writing(bool is_writing) { is_writing_ = is_writing; }
  void set_holding(bool holds_records) { holds_records_ = holds_records; }

 private:
  bool is_writing_ = false;
  bool holds_records_ = false;
};

}  // namespace chainring::node
