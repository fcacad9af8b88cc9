// What an import will read. Making the plan reads every such file to its end, so damage shows before the first write.
// Of the data it keeps only the groups of long streams.
//
// Thread-safety: none; the calls block.
#pragma once

#include <bitset>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "engine/rdb/rdb_file.h"

namespace chainring::cli {

using ImportSlots = std::bitset<kSlotCount>;

struct ImportFile {
  std::string path;
  uint64_t bytes = 0;
  std::filesystem::file_time_type written;
  ImportSlots left_out;  // slots that come from other files
  // The streams that take several records, by their offset and without their entries.
  std::map<uint64_t, engine::RdbStream> long_streams;
};

struct ImportPlan {
  std::vector<ImportFile> files;
  uint64_t keys = 0;
  uint64_t fingerprint = 0;  // of the files' contents, in their order
  size_t missing_slots = 0;  // that no file in the directories has
  std::vector<std::string> warnings;
};

// `paths` is one RDB file, or directories with nodes' files, of which each slot's newest counts. A damaged one among
// these is passed over only when all slots have whole files that are as new. `on_progress` gets the bytes read so far.
using CheckProgress = std::function<void(uint64_t bytes)>;
[[nodiscard]] Result<ImportPlan> plan_import(const std::vector<std::string>& paths, const CheckProgress& on_progress);

// Gives `take` the records, with payloads and with the one of kind `end`, but for those of slots that are left out.
// Stops at the first error of either. Refuses a file that has changed since the plan.
using TakeRecord = std::function<Status(const engine::RdbRecord&)>;
[[nodiscard]] Status read_planned(const ImportFile& file, const TakeRecord& take);

}  // namespace chainring::cli
