// Files of slots in memory, for tests and fuzzing. Thread-safety: none.
#pragma once

#include <algorithm>
#include <span>
#include <string>
#include <string_view>

#include "engine/rdb/slot_file.h"

namespace chainring::engine {

inline constexpr SlotFileHead kTestHead{11, 22, 33, 44};

struct CountingPacer final : Pacer {
  void pace(size_t elements) override {
    most = std::max(most, elements);
    if (++paces >= gives_up_at) throw GivenUp();
  }
  size_t paces = 0;
  size_t most = 0;
  size_t gives_up_at = SIZE_MAX;
};

// Lifetime: that of the bytes.
inline RdbSource source_of(std::string_view bytes, size_t each = 100'000) {
  return [bytes, each]() mutable -> Result<std::string> {
    const std::string_view part = bytes.substr(0, each);
    bytes.remove_prefix(part.size());
    return std::string(part);
  };
}

inline std::string saved_slots(Database& database, std::span<const Slot> slots) {
  std::string file;
  CountingPacer pacer;
  SlotFileWriter writer(database, pacer, kTestHead, [&](const std::string& piece) {
    ASSERT(piece.size() < kBytesPerPace + 100, "pieces are bounded, however long a value is");
    file += piece;
  });
  for (const Slot slot : slots) writer.add(slot, std::to_string(slot));
  writer.finish();
  return file;
}

inline Status load_slots(Database& database, const RdbSource& source, CountingPacer* pacer = nullptr) {
  CountingPacer own;
  return load_slot_file(
      database, pacer != nullptr ? *pacer : own, source, [](const SlotFileHead&) { return Status(); },
      [](Slot, std::string_view) { return true; });
}

// A file that gives these records to one slot.
inline std::string as_slot_file(Slot slot, std::string_view records) {
  RdbFileWriter file;
  file.aux(kAuxHead, encode(kTestHead));
  file.aux(kAuxSlot, encode(slot));
  file.records(records);
  file.finish();
  return file.take();
}

// Calls visit(record) up to the end, or an error.
template <class Visit>
Status read_records(const RdbSource& source, const RdbReadOptions& options, const Visit& visit) {
  for (RdbFileReader reader(source, options);; visit(reader.record())) {
    Status read = reader.next();
    if (!read || reader.record().kind == RdbRecord::Kind::end) return read;
  }
}

}  // namespace chainring::engine
