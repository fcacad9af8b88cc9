// The kinds of problem that a cluster reports about itself. Each is declared once, in protocol/wire/problem_rows.inc.
// That table drives the status, the dashboard, the metric behind the alerts, and docs/status.md [one-problem-table].
//
// Thread-safety: constants.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace chainring::protocol {

// The numbers change with the table, so only the names may be sent or stored.
enum class Problem : uint8_t {
#define PROBLEM(kind, ...) kind,
#include "protocol/wire/problem_rows.inc"
#undef PROBLEM
};

enum class Severity : uint8_t {
  critical,  // keys are lost, unavailable, or about to be lost
  warning,   // it can wait until the morning
  info,      // a risk that the operator may have accepted; the status lists it under `warnings`
};

struct ProblemSpec {
  Problem id;
  std::string_view kind;
  Severity severity;
  std::string_view meaning;
  bool has_metric = true;  // false if the leader cannot know it, or must not show it without a login
};

[[nodiscard]] std::span<const ProblemSpec> problem_table();
[[nodiscard]] const ProblemSpec& spec_of(Problem problem);
[[nodiscard]] std::string_view severity_name(Severity severity);

}  // namespace chainring::protocol
