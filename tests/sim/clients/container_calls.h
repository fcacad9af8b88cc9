// What simulated clients do with containers: lists, hashes, sets, sorted sets and streams. Their keys come in groups of
// two, ":a" and ":b", in one slot. A group has one history, since commands move elements between its keys.
//
// Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "tests/sim/history/history.h"

namespace chainring::sim {

[[nodiscard]] std::vector<std::string> container_groups();
[[nodiscard]] std::vector<std::string> long_container_groups();  // thousands of elements, in some worlds
[[nodiscard]] bool is_container_group(const std::string& group);
[[nodiscard]] bool is_long_container_group(const std::string& group);

// A command on the group's keys. `value` is a word that no other call uses.
[[nodiscard]] Operation::Command draw_container_command(const std::string& group, const std::string& value,
                                                        Random& random);
// Commands that read everything in the group.
[[nodiscard]] std::vector<Operation::Command> container_reads(const std::string& group);

// Whether the command changes something whenever it is not refused.
[[nodiscard]] bool always_changes(const Operation::Command& command);

}  // namespace chainring::sim
