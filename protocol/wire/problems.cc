#include "protocol/wire/problems.h"

#include <array>

#include "protocol/wire/load_messages.h"

namespace chainring::protocol {

std::span<const ProblemSpec> problem_table() {
  static constexpr ProblemSpec kProblemRows[] = {
#define PROBLEM(name, level, ...) \
  {.id = Problem::name, .kind = #name, .severity = Severity::level, .meaning = __VA_ARGS__},
#include "protocol/wire/problem_rows.inc"
#undef PROBLEM
  };
  return kProblemRows;
}

const ProblemSpec& spec_of(Problem problem) { return problem_table()[static_cast<size_t>(problem)]; }

std::string_view severity_name(Severity severity) {
  constexpr std::array<std::string_view, 3> kSeverityNames = {"critical", "warning", "info"};
  return kSeverityNames.at(static_cast<size_t>(severity));
}

void NodeLoad::report(Problem problem, uint64_t figure) {
  problems.push_back({std::string(spec_of(problem).kind), figure});
}

std::optional<uint64_t> NodeLoad::figure_of(Problem problem) const {
  for (const NodeProblem& one : problems) {
    if (one.kind == spec_of(problem).kind) return one.figure;
  }
  return std::nullopt;
}

}  // namespace chainring::protocol
