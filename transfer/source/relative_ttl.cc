#include "transfer/source/relative_ttl.h"

#include <algorithm>

#include "base/text.h"

namespace chainring::transfer {

std::optional<Millis> relative_ttl(protocol::CommandId id, std::span<const std::string_view> words) {
  using protocol::CommandId;
  const auto time_at = [&](size_t position, Millis unit) -> std::optional<Millis> {
    const int64_t count = position < words.size() ? parse_int(words[position]).value_or(0) : 0;
    if (count <= 0 || count > INT64_MAX / unit) return std::nullopt;
    return count * unit;
  };
  const auto option_at = [&](size_t position, std::string_view name) {
    while (position < words.size() && !equals_ignoring_case(words[position], name)) ++position;
    return position;
  };
  if (id == CommandId::expire || id == CommandId::setex) return time_at(2, kMillisPerSecond);
  if (id == CommandId::pexpire || id == CommandId::psetex) return time_at(2, 1);
  if (id == CommandId::restore && option_at(4, "absttl") == words.size()) return time_at(2, 1);
  if (id != CommandId::set) return std::nullopt;
  const std::optional<Millis> ttl = time_at(option_at(3, "ex") + 1, kMillisPerSecond);
  return ttl ? ttl : time_at(option_at(3, "px") + 1, 1);
}

Millis deadline_after(Millis now, Millis ttl) { return now + std::min(ttl, INT64_MAX - 1 - now); }

}  // namespace chainring::transfer
