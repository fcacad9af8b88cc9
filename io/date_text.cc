#include "io/date_text.h"

#include <ctime>

#include "base/text.h"

namespace chainring::io {

std::optional<Millis> parse_date(std::string text) {
  constexpr uint64_t kSecondsMax = 253'402'300'799;  // the end of the year 9999; a greater number has milliseconds
  if (const std::optional<uint64_t> seconds = parse_uint(text))
    return *seconds <= kSecondsMax ? std::optional(static_cast<Millis>(*seconds) * kMillisPerSecond) : std::nullopt;
  if (text.ends_with("UTC")) text.replace(text.size() - 3, 3, "Z");
  if (const size_t between = text.find('T'); between != std::string::npos) text[between] = ' ';
  std::tm parts{};
  const char* rest = ::strptime(text.c_str(), "%Y-%m-%d %H:%M:%S", &parts);
  const bool has_zone = rest != nullptr && *rest != '\0';
  if (has_zone) rest = ::strptime(rest, "%z", &parts);
  if (rest == nullptr || *rest != '\0') return std::nullopt;
  const std::tm typed = parts;
  parts.tm_isdst = -1;
  const std::time_t seconds = has_zone ? ::timegm(&parts) - typed.tm_gmtoff : std::mktime(&parts);
  if (parts.tm_mday != typed.tm_mday || parts.tm_hour != typed.tm_hour) return std::nullopt;  // no such day or hour
  return Millis{seconds} * kMillisPerSecond;
}

}  // namespace chainring::io
