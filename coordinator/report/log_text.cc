#include "coordinator/report/log_text.h"

#include "base/quantity.h"
#include "base/text.h"
#include "base/text_table.h"
#include "base/utf8.h"

namespace chainring::coordinator {
namespace {

std::string_view whether_it_counts(LogVerdict verdict) {
  if (verdict == LogVerdict::counts || verdict == LogVerdict::doubtful) return "yes";
  if (verdict == LogVerdict::incomplete) return "in part";
  return verdict == LogVerdict::awaited || verdict == LogVerdict::unread ? "unknown" : "no";
}

}  // namespace

std::string to_text(const LogWaitReport& wait) {
  TextTable table({"NODE", "LOG ENDS", "COUNTS", "REMARK"});
  for (const LogWaitReport::Log& log : wait.logs) {
    table.add({printable(log.node), log.ends_at_ms ? precise_utc_text(*log.ends_at_ms) : "-",
               std::string(whether_it_counts(log.verdict)), printable(log.text)});
  }
  return table.text();
}

}  // namespace chainring::coordinator
