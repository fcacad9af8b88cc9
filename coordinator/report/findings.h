// Collects the problems that the checks find. Every entry of the status is made here, from a row of the table of
// problems [one-problem-table].
//
// **[one-problem-table]** Each kind of problem is one row of a table, with its severity and its meaning. The status,
// the dashboard, one metric and the reference page follow from the rows, and each severity has an alert. A node reports
// its own problems in its heartbeats, as pairs of a kind and a figure. The leader skips the kinds that it does not
// know.
//
// Thread-safety: a value type.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/metrics/metrics.h"
#include "coordinator/report/reports.h"
#include "protocol/wire/problems.h"

namespace chainring::coordinator {

using protocol::Problem;

class Findings {
 public:
  // `what` describes the problem and `next` advises the operator [advice-works]. Neither ends with a full stop. A kind
  // may be added several times.
  void add(Problem problem, std::string what, std::string next);
  void add(const Findings& more) { found_.insert(more.found_.begin(), more.found_.end()); }

  // The two lists of the status, in the order of the table.
  [[nodiscard]] std::vector<StatusSummary::Problem> problems() const { return listed(false); }
  [[nodiscard]] std::vector<StatusSummary::Problem> warnings() const { return listed(true); }
  // Writes a sample for each kind, also for those that were not found.
  void write(MetricsWriter& out) const;

 private:
  [[nodiscard]] std::vector<StatusSummary::Problem> listed(bool is_info) const;

  std::multimap<Problem, StatusSummary::Problem> found_;
};

[[nodiscard]] bool is_kind(const StatusSummary::Problem& entry, Problem problem);
[[nodiscard]] bool has_problem(const StatusSummary& status, Problem problem);  // in either list

}  // namespace chainring::coordinator
