// Chooses the kinds of keys that `chainring top` shows. Each key counts in one row, and a last row has the keys of all
// other kinds [kinds-of-keys].
//
// Thread-safety: pure functions.
#pragma once

#include "protocol/wire/usage_messages.h"

namespace chainring::cli {

struct KindRow {
  std::string kind;                             // empty for the rest
  protocol::NamedCounts::Counts contents = {};  // protocol::ContentCount
  protocol::NamedCounts::Counts reads = {};     // protocol::ReadCount
  std::vector<KindRow> parts = {};
};

// At most `count` kinds, with the most memory first, and then the rest if there is any.
[[nodiscard]] std::vector<KindRow> kind_rows(const protocol::TopReport& report, size_t count);
// The same, but kinds with the same first prefix are the parts of one row.
[[nodiscard]] std::vector<KindRow> prefix_rows(const protocol::TopReport& report, size_t count);

}  // namespace chainring::cli
