// The wanted number of nodes, as the file `node-count-file` gives it, and the ordinals that it is compared with
// [count-removes].
//
// The file holds one decimal number, and blanks, line ends and a byte order mark around it are ignored.
//
// Thread-safety: value types and pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace chainring::coordinator {

inline constexpr size_t kCountFileBytesMax = 256;

struct NodeCount {
  enum class State {
    off,       // no file is configured
    unread,    // the process has only just started
    missing,   // the file does not exist, which means that there is no count
    unusable,  // the file cannot be read, or holds something else than a count
    known,
  };
  State state = State::off;
  uint32_t nodes = 0;        // if it is known
  std::string trouble = {};  // if it is missing or unusable: one sentence without a final full stop

  [[nodiscard]] std::optional<uint32_t> wanted() const {
    return state == State::known ? std::optional(nodes) : std::nullopt;
  }
  // Whether the file may hold a count that is not known here.
  [[nodiscard]] bool is_in_doubt() const { return state == State::unread || state == State::unusable; }
  friend bool operator==(const NodeCount&, const NodeCount&) = default;
};

// `contents` is the result of reading the file; not_found means that it does not exist.
[[nodiscard]] NodeCount parse_node_count(std::string_view path, const Result<std::string>& contents);

// The number at the end of a node's name, or nullopt if there is none.
[[nodiscard]] std::optional<uint64_t> ordinal_of(std::string_view node);

}  // namespace chainring::coordinator
