#include "coordinator/report/progress.h"

#include <algorithm>

#include "base/ids.h"
#include "base/quantity.h"
#include "base/utf8.h"

namespace chainring::coordinator {
namespace {

int64_t done(const ReshardReport& report) {
  return std::clamp<int64_t>(report.slots_total - report.slots_left, 0, std::max<int64_t>(report.slots_total, 0));
}

Micros reported_duration(int64_t ms) { return std::min(ms, INT64_MAX / 2 / kMicrosPerMilli) * kMicrosPerMilli; }

// Slots that are empty, or have missed no write, move without any bytes. Earlier releases report no rate.
std::string move_rate_text(const ReshardReport& report) {
  if (report.bytes_per_s == 0 && report.slots_per_s.value_or(0) > 0)
    return concat("  ", report.slots_per_s.value_or(0), " slots/s");
  if (report.bytes_per_s) return concat("  ", bytes_text(*report.bytes_per_s), "/s");
  if (report.running_ms <= 0 || report.bytes_copied < report.running_ms) return "";
  return concat("  ", bytes_text(std::min(report.bytes_copied / report.running_ms, INT64_MAX / 1000) * 1000), "/s");
}

// Returns a negative number if it is unknown. Earlier releases may report only how many slots have moved.
int64_t move_left_ms(const ReshardReport& report) {
  if (report.left_ms >= 0 || report.percent || report.running_ms <= 0 || done(report) == 0) return report.left_ms;
  return std::min(report.running_ms, INT64_MAX / kSlotCount) * std::clamp<int64_t>(report.slots_left, 0, kSlotCount) /
         done(report);
}

}  // namespace

std::string loading_text(const LoadingReport& loading) {
  if (loading.left_ms <= 0) return concat(loading.percent, " %");
  return concat(loading.percent, " %, about ", loading.left_ms / kMillisPerSecond + 1, " s more");
}

std::string progress_line(std::string_view label, const ReshardReport& report) {
  const int64_t part = done(report);
  const std::string bar = report.percent ? progress_bar(std::clamp<int64_t>(*report.percent, 0, 100), 100)
                                         : progress_bar(part, report.slots_total);
  std::string line = concat(label, label.empty() ? "" : " ", bar, "  ", part, " of ", report.slots_total, " slots");
  // Until the leader has computed the new move, it still reports the bytes of the previous one.
  const bool has_begun = report.slots_total > 0;
  if (has_begun) append_text(line, "  ", bytes_text(report.bytes_copied));
  if (report.state == ReshardState::paused) return concat(line, "  paused");
  if (!report.trouble.empty()) {
    return concat(line, report.trouble.starts_with("waiting ") ? "  " : "  waiting: ", printable(report.trouble));
  }
  if (!has_begun) return line;
  line += move_rate_text(report);
  if (const int64_t left = move_left_ms(report); left >= 0)
    append_text(line, "  ", duration_text(reported_duration(left)), " left");
  return line;
}

std::string reshard_text(const ReshardReport& report) {
  if (report.idle()) {
    return report.trouble.empty() ? "idle"
                                  : concat("idle, but chains are not as they should be: ", printable(report.trouble));
  }
  return progress_line(report.change.empty() ? "repair" : report.change, report);
}

}  // namespace chainring::coordinator
