// Reads one file of an import to its end, checks it, and notes what it adds to the plan.
//
// Thread-safety: none; the calls block.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "transfer/import_plan.h"
#include "transfer/open_transactions.h"
#include "transfer/time_limit.h"

namespace chainring::transfer {

struct RdbEnd {
  uint64_t offset = 0;
  std::string bytes_after;  // as far as they have been taken from the source
  engine::RdbVersion version = {};
};
// Gives `take` the selected records of the RDB data with which the source begins, except for slots that are left out.
[[nodiscard]] Result<RdbEnd> read_records(const ImportFile& file, const engine::RdbSource& source, bool payloads,
                                          const TakeRecord& take);

enum class FileRole : uint8_t {
  alone,      // the operator has named it
  part,       // a manifest lists it, and further files after it
  last_part,  // a manifest lists it last
  slots,      // a node has saved it
  snapshot,   // a server has sent it to its replica
};

class FileSurvey {
 public:
  // `follows_other_server`: the data of another server is imported before this file. Lifetime: that of `checks`.
  FileSurvey(const ImportChecks& checks, FileRole role, bool follows_other_server)
      : checks_(checks), role_(role), follows_other_server_(follows_other_server) {}

  // Fills the members below. REQUIRES: `limit`, `file.input` and `file.left_out` are set; it is the first call.
  [[nodiscard]] Status read(const engine::RdbSource& source);

  TimeLimit* limit = nullptr;  // of the file's server, for `--until`; not owned
  ImportFile file;
  ImportSlots slots, noted;  // that it has; that have the intent record of a transaction
  OpenTransactions transactions;
  uint64_t keys = 0;          // that are selected
  bool has_commands = false;  // it is an append-only file, or a part of one
  uint64_t token_bound = 0;
  std::set<std::string> modules;
  std::vector<std::string> warnings;

 private:
  [[nodiscard]] Status read_after_rdb(RdbEnd end, const engine::RdbSource& source);
  [[nodiscard]] Status read_commands(RdbEnd begin, const engine::RdbSource& source);
  [[nodiscard]] Status take(const engine::RdbRecord& record);
  [[nodiscard]] Status take_key(const engine::RdbRecord& record);
  void take_aux(std::string_view name, std::string_view text);
  [[nodiscard]] Status take_command(std::span<const std::string_view> words);
  [[nodiscard]] Status take_restore(std::string_view key, std::string_view payload);
  void note_version(engine::RdbVersion version);
  [[nodiscard]] Status fault(ErrorCode code, std::string message) const;

  const ImportChecks& checks_;
  const FileRole role_;
  const bool follows_other_server_;
  bool has_newer_version_ = false;
  bool is_base_ = false;  // its server has marked it as the base of an append-only directory
};

}  // namespace chainring::transfer
