#include "base/quantity.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>
#include <ctime>

namespace chainring {
namespace {

constexpr int64_t kBarWidth = 20;

std::string date_text(Millis wall, bool has_milliseconds) {
  constexpr Millis kEndOfYear9999 = 253'402'300'799'999;
  wall = std::clamp<Millis>(wall, 0, kEndOfYear9999);
  const std::time_t seconds = wall / kMillisPerSecond;
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 32> date{};
  std::string text(date.data(), std::strftime(date.data(), date.size(), "%F %T", &parts));
  if (has_milliseconds) append_text(text, '.', concat(kMillisPerSecond + wall % kMillisPerSecond).substr(1));
  return text + " UTC";
}

std::string one_decimal(double value) {
  char text[32];
  std::snprintf(text, sizeof text, "%.1f", value);
  return text;
}

}  // namespace

std::string progress_bar(int64_t part, int64_t whole) {
  const int64_t filled = whole > 0 ? kBarWidth * part / whole : 0;
  return concat('[', std::string(static_cast<size_t>(filled), '#'),
                std::string(static_cast<size_t>(kBarWidth - filled), '.'), "] ", whole > 0 ? 100 * part / whole : 0,
                " %");
}

std::string percent_text(double share) {
  return concat(std::min(std::lround(100 * share), share < 1 ? 99L : 100L), " %");
}

std::string bytes_text(int64_t bytes) {
  if (bytes < 1000) return concat(bytes, " B");
  double value = static_cast<double>(bytes);
  for (const char* unit : {"kB", "MB", "GB"}) {
    value /= 1000;
    if (value < 999.95) return concat(one_decimal(value), ' ', unit);
  }
  return concat(one_decimal(value / 1000), " TB");
}

std::string duration_text(Micros duration) {
  const double seconds = static_cast<double>(duration) / kMicrosPerSecond;
  if (seconds < 9.95) return concat(one_decimal(seconds), " s");
  const auto whole = static_cast<int64_t>(std::llround(seconds));
  if (whole < 60) return concat(whole, " s");
  if (whole < 3600) return concat(whole / 60, " min ", whole % 60, " s");
  return concat(whole / 3600, " h ", whole % 3600 / 60, " min");
}

std::string utc_text(Millis wall) { return date_text(wall, false); }

std::string precise_utc_text(Millis wall) { return date_text(wall, true); }

}  // namespace chainring
