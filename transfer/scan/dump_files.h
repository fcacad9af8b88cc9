// Puts the payloads of DUMP together into temporary RDB files, which are then checked and imported like any others.
// The meaning of a payload depends on its RDB version, so there is one file for each version.
//
// Thread-safety: none; the calls block.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "transfer/input/buffered_file.h"
#include "transfer/input/input_file.h"
#include "transfer/source/key_reader.h"

namespace chainring::transfer {

class DumpFiles {
 public:
  // REQUIRES: the key is present.
  [[nodiscard]] Status add(const DumpedKey& key);
  [[nodiscard]] Status add_library(std::string_view code);
  // Ends the files. No call may follow.
  [[nodiscard]] Result<std::vector<InputFile>> finish();

 private:
  [[nodiscard]] Status append(uint64_t version, std::string_view bytes);

  std::map<uint64_t, BufferedFile> files_;  // by version
  std::string record_;                      // kept for its memory
};

}  // namespace chainring::transfer
