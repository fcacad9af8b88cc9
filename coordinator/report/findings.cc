#include "coordinator/report/findings.h"

#include <algorithm>
#include <utility>

namespace chainring::coordinator {

void Findings::add(Problem problem, std::string what, std::string next) {
  const protocol::ProblemSpec& spec = protocol::spec_of(problem);
  found_.emplace(problem, StatusSummary::Problem{std::string(spec.kind), std::move(what), std::move(next),
                                                 std::string(protocol::severity_name(spec.severity))});
}

std::vector<StatusSummary::Problem> Findings::listed(bool is_info) const {
  std::vector<StatusSummary::Problem> entries;
  for (const auto& [problem, entry] : found_) {
    if ((protocol::spec_of(problem).severity == protocol::Severity::info) == is_info) entries.push_back(entry);
  }
  return entries;
}

void Findings::write(MetricsWriter& out) const {
  for (const protocol::ProblemSpec& spec : protocol::problem_table()) {
    if (!spec.has_metric) continue;
    out.value(Metric::coordinator_problem, found_.contains(spec.id) ? 1 : 0,
              {spec.kind, protocol::severity_name(spec.severity)});
  }
}

bool is_kind(const StatusSummary::Problem& entry, Problem problem) {
  return entry.kind == protocol::spec_of(problem).kind;
}

bool has_problem(const StatusSummary& status, Problem problem) {
  const auto matches = [&](const StatusSummary::Problem& entry) { return is_kind(entry, problem); };
  return std::ranges::any_of(status.problems, matches) || std::ranges::any_of(status.warnings, matches);
}

}  // namespace chainring::coordinator
