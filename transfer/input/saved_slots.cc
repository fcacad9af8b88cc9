#include "transfer/input/saved_slots.h"

#include "engine/rdb/slot_file.h"

namespace chainring::transfer {

Result<std::shared_ptr<TemporaryFile>> save_slots(engine::Database& database, std::span<const Slot> slots) {
  Result<std::shared_ptr<TemporaryFile>> file = TemporaryFile::create();
  if (!file) return file;
  NoPauses pacer;
  Status written;
  engine::SlotFileWriter writer(database, pacer, {}, [&](const std::string& bytes) {
    if (written.ok()) written = (*file)->append(bytes);
  });
  for (const Slot slot : slots) writer.add(slot, {});
  writer.finish();
  if (!written.ok()) return written;
  return file;
}

}  // namespace chainring::transfer
