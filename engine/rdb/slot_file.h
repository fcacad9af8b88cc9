// Slots as an RDB file, from which they come back exactly: all databases and the notes, with what has expired.
// redis-server loads such a file, too. Neither way makes ops, events or statistics.
//
// Thread-safety: none. Whatever the pacer, the sink or the source throws passes through.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/result.h"
#include "engine/database.h"
#include "engine/pacer.h"
#include "engine/rdb/rdb_file.h"

namespace chainring::engine {

class SlotFileWriter {
 public:
  // `sink` gets pieces of some 256 KiB, and may suspend. Lifetime: that of the database and the pacer.
  SlotFileWriter(Database& database, Pacer& pacer, const SlotFileHead& head, std::function<void(std::string)> sink);
  ~SlotFileWriter();
  SlotFileWriter(const SlotFileWriter&) = delete;
  SlotFileWriter& operator=(const SlotFileWriter&) = delete;

  // Returns the number of keys, without notes. `state` is the caller's. REQUIRES: the slot does not change meanwhile,
  // not by compression either.
  uint64_t add(Slot slot, std::string_view state);
  void finish();
  // The memory of the keys and values that were added so far. The sink may ask for it.
  [[nodiscard]] uint64_t entry_bytes() const { return entry_bytes_; }

 private:
  struct State;
  uint64_t entry_bytes_ = 0;
  std::unique_ptr<State> state_;
};

// `on_slot` is called before a slot's keys; false skips them. The checksum is known only at the end: after an error or
// an exception the caller clears the slots. REQUIRES: they are empty, and nothing else changes the one being loaded.
[[nodiscard]] Status load_slot_file(Database& database, Pacer& pacer, const RdbSource& source,
                                    const std::function<Status(const SlotFileHead&)>& on_head,
                                    const std::function<bool(Slot, std::string_view state)>& on_slot);

}  // namespace chainring::engine
