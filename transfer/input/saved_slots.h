// Turns keys that an import has built in its own memory into a file that it can read like any other.
//
// Thread-safety: none; the call blocks.
#pragma once

#include <memory>
#include <span>

#include "engine/database.h"
#include "transfer/input/temporary_file.h"

namespace chainring::transfer {

struct NoPauses final : engine::Pacer {
  void pace(size_t /*elements*/) override {}
};

// The file has the form of engine/rdb/slot_file.h.
[[nodiscard]] Result<std::shared_ptr<TemporaryFile>> save_slots(engine::Database& database,
                                                                std::span<const Slot> slots);

}  // namespace chainring::transfer
