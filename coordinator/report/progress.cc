#include "coordinator/report/progress.h"

#include <algorithm>

#include "base/quantity.h"
#include "base/utf8.h"

namespace chainring::coordinator {
namespace {

constexpr double kMicros = kMicrosPerSecond;

int64_t done(const ReshardReport& report) {
  return std::clamp<int64_t>(report.slots_total - report.slots_left, 0, std::max<int64_t>(report.slots_total, 0));
}

}  // namespace

void RateMeter::add(const ReshardReport& report, Micros now) {
  const bool another_move =
      report.slots_total != total_ ||
      (!samples_.empty() && (report.slots_left > samples_.back().left || report.bytes_copied < samples_.back().bytes));
  if (another_move) samples_.clear();
  total_ = report.slots_total;
  samples_.push_back({now, report.slots_left, report.bytes_copied});
  while (samples_.size() > kSamplesMax || samples_.front().at < now - kWindow) samples_.pop_front();
  const double seconds = static_cast<double>(report.running_ms) / 1000;
  average_ = seconds > 0 ? Rates{static_cast<double>(done(report)) / seconds,
                                 static_cast<double>(report.bytes_copied) / seconds}
                         : Rates{};
}

RateMeter::Rates RateMeter::rates() const {
  if (samples_.size() < 2 || samples_.back().at == samples_.front().at) return average_;
  const Sample& first = samples_.front();
  const Sample& last = samples_.back();
  const double seconds = static_cast<double>(last.at - first.at) / kMicros;
  return {static_cast<double>(first.left - last.left) / seconds,
          static_cast<double>(last.bytes - first.bytes) / seconds};
}

std::optional<Micros> RateMeter::time_left() const {
  const double speed = rates().slots_per_second;
  if (samples_.empty() || speed <= 0) return std::nullopt;
  return static_cast<Micros>(static_cast<double>(samples_.back().left) / speed * kMicros);
}

std::string progress_line(std::string_view label, const ReshardReport& report, const RateMeter& meter) {
  const int64_t part = done(report);
  std::string line = concat(label, label.empty() ? "" : " ", progress_bar(part, report.slots_total), "  ", part, " of ",
                            report.slots_total, " slots");
  // Until the leader has computed the new move, it still reports the bytes of the previous one.
  const bool has_begun = report.slots_total > 0;
  if (has_begun) append_text(line, "  ", bytes_text(report.bytes_copied));
  if (report.state == ReshardState::paused) return concat(line, "  paused");
  if (!report.trouble.empty()) {
    return concat(line, report.trouble.starts_with("waiting ") ? "  " : "  waiting: ", printable(report.trouble));
  }
  if (!has_begun) return line;
  const RateMeter::Rates rates = meter.rates();
  append_text(line, "  ", bytes_text(static_cast<int64_t>(rates.bytes_per_second)), "/s");
  if (const auto left = meter.time_left()) append_text(line, "  ", duration_text(*left), " left");
  return line;
}

std::string reshard_text(const ReshardReport& report) {
  if (report.idle()) {
    return report.trouble.empty() ? "idle"
                                  : concat("idle, but chains are not as they should be: ", printable(report.trouble));
  }
  RateMeter meter;
  meter.add(report, 0);
  return progress_line(report.change.empty() ? "repair" : report.change, report, meter);
}

}  // namespace chainring::coordinator
