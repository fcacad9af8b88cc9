// The names of workers. The workers of the node or router n1 are n1-1 to n1-N.
//
// A name alone does not prove that a process is a worker, because an operator may call two separate nodes cache-1 and
// cache-2. Workers therefore report their number in their heartbeats.
//
// Thread-safety: pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/settings/settings.h"
#include "base/text.h"

namespace chainring {

[[nodiscard]] inline std::string worker_name(std::string_view parent, int number) {
  return concat(parent, '-', number);
}

struct WorkerName {
  std::string_view parent;  // points into the parsed name
  int number = 0;           // 1 to kWorkersMax
};

// Returns nullopt for a name that worker_name() does not produce.
[[nodiscard]] inline std::optional<WorkerName> parse_worker_name(std::string_view name) {
  const size_t dash = name.rfind('-');
  if (dash == std::string_view::npos || dash == 0) return std::nullopt;
  const std::string_view digits = name.substr(dash + 1);
  const std::optional<uint64_t> number = parse_uint(digits);
  if (!number || digits.starts_with('0') || *number > kWorkersMax) return std::nullopt;
  return WorkerName{name.substr(0, dash), static_cast<int>(*number)};
}

// The number of a worker of `parent`, or 0 if `name` is not the name of such a worker.
[[nodiscard]] inline int worker_number(std::string_view name, std::string_view parent) {
  const std::optional<WorkerName> parsed = parse_worker_name(name);
  return parsed && parsed->parent == parent ? parsed->number : 0;
}

}  // namespace chainring
