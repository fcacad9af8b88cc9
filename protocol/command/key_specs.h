// The key specifications of a command, by which clients find the keys of a request themselves. COMMAND INFO reports
// them in Redis' form.
//
// Thread-safety: pure functions. Lifetime: views into the command table.
#pragma once

#include <string_view>
#include <vector>

#include "protocol/command/command.h"
#include "protocol/reply.h"

namespace chainring::protocol {

struct KeySpec {
  enum class Keys {
    range,    // from the first key to `last`, by `step`
    counted,  // the first position has their number
    unknown,  // only the command itself can tell
  };
  std::string_view use = {};      // "RW access update"
  std::string_view keyword = {};  // the first key stands behind this word, which is looked for from `first` on
  int first = 0;                  // without a keyword: the position of the first key, or of the keys' number
  Keys keys = Keys::range;
  int last = 0;  // relative to the first key; when negative, relative to the end of the arguments
  int step = 1;
  int limit = 0;  // 2: only the first half of the arguments up to `last` are keys
};

// In the order of the keys. Empty for commands without keys.
[[nodiscard]] std::vector<KeySpec> key_specs(const CommandSpec& command);

void write_key_spec(const KeySpec& spec, ReplyWriter& reply);

// What the request does to the `index`-th key that key_positions() finds. Arguments of SET, DELEX and BITFIELD decide
// whether they read or write.
[[nodiscard]] std::string_view use_of_key(const CommandSpec& command, std::span<const std::string_view> request,
                                          const std::vector<KeySpec>& specs, size_t index);

}  // namespace chainring::protocol
