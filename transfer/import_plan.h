// What an import will read. Making the plan reads every such file to its end, so damage shows before the first write.
// Of the data it keeps only the groups of long streams.
//
// Thread-safety: none; the calls block.
#pragma once

#include <bitset>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/rdb/backup_config.h"
#include "engine/rdb/rdb_file.h"
#include "transfer/import_locks.h"
#include "transfer/input/command_reader.h"
#include "transfer/input/input_file.h"
#include "transfer/key_selection.h"
#include "transfer/logged_command.h"

namespace chainring::transfer {

using ImportSlots = std::bitset<kSlotCount>;

// A file has an RDB part, commands, or both in this order.
struct ImportFile {
  [[nodiscard]] Scripts scripts() const { return input.is_followed ? Scripts::allowed : Scripts::refused; }

  InputFile input;
  bool has_rdb = true;
  uint64_t commands_end = 0;  // the offset up to which its commands are imported; 0 if it has none
  uint64_t stream_db = 0;     // in which the stream behind a snapshot begins; a replica sends no SELECT first
  ImportSlots left_out;       // slots that come from other files
  KeySelection selection;
  // The streams that take several records, by their offset, without their entries.
  std::map<uint64_t, engine::RdbStream> long_streams;
};

struct ImportPlan {
  std::vector<ImportFile> files;
  uint64_t keys = 0;
  uint64_t fingerprint = 0;       // of the selection, the time limit, and the files' contents in their order
  size_t missing_slots = 0;       // that no file in the directories has
  bool has_commands = false;      // some file is an append-only file
  uint64_t token_bound = 0;       // no fencing token of the exported clusters is greater; 0 for other files
  std::set<std::string> modules;  // the first few module types that have data outside of keys
  std::vector<std::string> warnings;
  std::vector<std::string> notes;
  std::optional<engine::BackupConfig> config;  // of all files that have one
  bool keeps_config = false;                   // as in ImportChecks
};

struct ImportChecks {
  LockNames locks;
  engine::BackupConfig rules;   // of the cluster; with the config of a backup, they replace `locks`
  bool keeps_config = false;    // the config of a backup will not be applied
  KeySelection selection;       // unless it is all, the plan has no config, and its commands must not be sent
  std::optional<Millis> until;  // of day; commands from this time on are left out
  Millis now = 0;               // the size of a lock that has expired by this time of day does not matter
  // Whether the plan may have keys of unknown types, locks that are too large, and unknown commands.
  bool skip_unsupported = false;
  std::function<void(std::string_view line)> on_skipped = [](std::string_view) {};  // for each such key
  std::function<void(uint64_t bytes)> on_progress = [](uint64_t) {};                // gets the bytes read so far
};

// Each of the `paths` is an RDB file, an append-only file, an append-only directory or its manifest, or "-". Files may
// be compressed with gzip. As in Redis, an incomplete command or transaction at the end of the last file is left out.
//
// The folder of `export --follow` counts as the append-only directory of the period that `until` is in.
//
// Otherwise all `paths` are directories with the slot files or logs of nodes, of which each slot's newest counts.
// A damaged one among these is passed over only when all slots have whole files that are as new.
[[nodiscard]] Result<ImportPlan> plan_import(const std::vector<std::string>& paths, const ImportChecks& checks);
// The plan for one RDB file of Chainring, with its config.
[[nodiscard]] Result<ImportPlan> plan_backup(const InputFile& backup, const ImportChecks& checks);
// The plan for RDB files from running servers. It has one file for each, in their order.
[[nodiscard]] Result<ImportPlan> plan_snapshots(const std::vector<InputFile>& snapshots, const ImportChecks& checks);

// Gives `take` the selected records, with payloads and with the one of kind `end`, except for slots that are left out.
// Then gives `take_command` the commands. Stops at the first error. Refuses a file that has changed since the plan.
// REQUIRES: `take_command` is set if the file has commands.
using TakeRecord = std::function<Status(const engine::RdbRecord&)>;
[[nodiscard]] Status read_planned(const ImportFile& file, const TakeRecord& take, const TakeCommand& take_command = {});

}  // namespace chainring::transfer
