// The hash templates of Redis 8.10. A template is a list of field names that many hashes share. Chainring reads such
// hashes as ordinary ones. The layouts are:
//
//   RdbOpcode::hash_template    [id][count][name]...
//   hash_template_listpack      [names][a listpack of an unused id and the values]
//   hash_template_listpack_ref  [a listpack of the id and the values]
//   hash_template_array         [names][value]...
//   hash_template_array_ref     [id][value]...
//
// [names] is [0][a listpack] or [1][count][name]...
//
// Thread-safety: none. Memory: about kRdbPackedBytesMax at most. A fault is the reader's.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "engine/rdb/compact.h"
#include "engine/rdb/rdb_format.h"
#include "engine/rdb/rdb_reader.h"

namespace chainring::engine {

[[nodiscard]] constexpr bool has_template(RdbForm form) {
  return form >= RdbForm::hash_template_listpack && form <= RdbForm::hash_template_array_ref;
}

// The templates of one file. A payload of DUMP has none.
class HashTemplates {
 public:
  // Reads what follows RdbOpcode::hash_template.
  void read_template(RdbReader& reader);
  // Returns each field with its value after it. REQUIRES: has_template(form), and the reader stands at the value.
  [[nodiscard]] Texts read_hash(RdbReader& reader, RdbForm form) const;

 private:
  [[nodiscard]] Texts names_of(uint64_t id, RdbReader& reader) const;

  std::map<uint64_t, std::vector<std::string>> names_;  // by id
  uint64_t bytes_ = 0;
};

}  // namespace chainring::engine
