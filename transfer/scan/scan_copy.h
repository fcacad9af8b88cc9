// Copies a source that cannot be followed into temporary files, and later tells what the copy lacks.
//
// **[import-scans]** Without PSYNC, the import reads each key with DUMP into a temporary RDB file, and imports that. It
// then reports which keys have changed at the source. Unless the source's counters show no write, that takes a second
// scan.
//
// Thread-safety: none; the calls block. Lifetime: the target and the source must outlive the object.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "transfer/import_target.h"
#include "transfer/scan/key_digests.h"
#include "transfer/source/source.h"

namespace chainring::transfer {

class ScanCopy {
 public:
  ScanCopy(ImportTarget& target, Source& source) : target_(target), source_(source) {}

  // Reads all keys and functions into RDB files, and shows its progress. It writes nothing to the cluster.
  [[nodiscard]] Result<std::vector<InputFile>> read(bool skip_unsupported);
  // Fails if the source differs from the copy by now, or if that is unknown. The error names some keys.
  // REQUIRES: read() has succeeded.
  [[nodiscard]] Status check_unchanged();

 private:
  struct Databases {
    std::set<uint64_t> numbers = {0};
    uint64_t keys = 0;  // 0 if the server does not tell
  };

  [[nodiscard]] Result<Databases> databases_of(OldServer& server);
  [[nodiscard]] Status scan_all(std::string_view activity, const KeyReader::Take& take);
  [[nodiscard]] std::set<std::string> read_libraries();
  // A text that changes with each write at the source. It is empty if a server does not count its writes.
  [[nodiscard]] std::string write_counters();
  void warn_once(const std::string& text);

  ImportTarget& target_;
  Source& source_;
  std::string counters_;  // from before the copy
  KeyDigests digests_;
  std::set<std::string> libraries_;  // their code
  std::set<std::string> warnings_;
};

}  // namespace chainring::transfer
