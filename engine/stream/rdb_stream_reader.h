// Reads streams in Redis' RDB format. Thread-safety: none.
#pragma once

#include <cstdint>

#include "engine/rdb/rdb_format.h"
#include "engine/rdb/rdb_reader.h"
#include "engine/rdb/rdb_stream.h"

namespace chainring::engine {

// Reads a stream's parts in their order: listpacks of entries, counters, groups, and our AUX fields with active times.
// Lifetime: that of the reader.
class RdbStreamReader {
 public:
  RdbStreamReader(RdbReader& reader, RdbForm form, bool keeps_packed)
      : reader_(reader), form_(form), keeps_packed_(keeps_packed) {}

  // Adds the next part to `stream`, and the memory that its entries take to `bytes`. Returns false when the bytes are
  // malformed; the reader may have failed, too. REQUIRES: !done(), and the same `stream` each time.
  [[nodiscard]] bool read_part(RdbStream& stream, uint64_t& bytes);
  [[nodiscard]] bool done() const { return stage_ == Stage::done; }

 private:
  enum class Stage : uint8_t { begin, nodes, groups, active_times, done };

  bool read_node(RdbStream& stream, uint64_t& bytes);
  bool read_counters(RdbStream& stream);
  bool read_group(const RdbStream& stream, RdbStream::Group& group);
  bool read_consumers(RdbStream::Group& group);
  [[nodiscard]] int64_t entries_up_to(const RdbStream& stream, const RdbStreamId& id) const;
  void skip_producers();
  bool read_active_times(RdbStream& stream);

  RdbReader& reader_;
  RdbForm form_;
  bool keeps_packed_;
  Stage stage_ = Stage::begin;
  uint64_t left_ = 0;   // nodes or groups
  RdbStreamId bottom_;  // these three: of the entries so far
  RdbStreamId top_;
  uint64_t entries_ = 0;
};

}  // namespace chainring::engine
