#include "coordinator/report/log_text.h"

#include <algorithm>
#include <chrono>

#include "base/text.h"
#include "base/text_table.h"
#include "base/utf8.h"

namespace chainring::coordinator {
namespace {

// REQUIRES: the number has at most `width` digits, and is not negative.
std::string with_zeros(int64_t number, size_t width) {
  const std::string digits = concat(number);
  return std::string(width - digits.size(), '0') + digits;
}

std::string_view whether_it_counts(LogVerdict verdict) {
  if (verdict == LogVerdict::counts || verdict == LogVerdict::doubtful) return "yes";
  if (verdict == LogVerdict::incomplete) return "in part";
  return verdict == LogVerdict::awaited || verdict == LogVerdict::unread ? "unknown" : "no";
}

}  // namespace

std::string utc_text(Millis time) {
  constexpr Millis kEndOfYear9999 = 253'402'300'799'999;
  const std::chrono::sys_time<std::chrono::milliseconds> shown{
      std::chrono::milliseconds(std::clamp<Millis>(time, 0, kEndOfYear9999))};
  const auto midnight = std::chrono::floor<std::chrono::days>(shown);
  const std::chrono::year_month_day date(midnight);
  const std::chrono::hh_mm_ss of_day(shown - midnight);
  return concat(static_cast<int>(date.year()), '-', with_zeros(static_cast<unsigned>(date.month()), 2), '-',
                with_zeros(static_cast<unsigned>(date.day()), 2), ' ', with_zeros(of_day.hours().count(), 2), ':',
                with_zeros(of_day.minutes().count(), 2), ':', with_zeros(of_day.seconds().count(), 2), '.',
                with_zeros(of_day.subseconds().count(), 3), " UTC");
}

std::string to_text(const LogWaitReport& wait) {
  TextTable table({"NODE", "LOG ENDS", "COUNTS", "REMARK"});
  for (const LogWaitReport::Log& log : wait.logs) {
    table.add({printable(log.node), log.ends_at_ms ? utc_text(*log.ends_at_ms) : "-",
               std::string(whether_it_counts(log.verdict)), printable(log.text)});
  }
  return table.text();
}

}  // namespace chainring::coordinator
