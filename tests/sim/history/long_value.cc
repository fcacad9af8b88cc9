#include "tests/sim/history/long_value.h"

#include "base/text.h"

namespace chainring::sim {
namespace {

constexpr char kBetween = ',';

}  // namespace

std::vector<std::string> parts_of(const std::string& value) {
  std::vector<std::string> parts;
  for (size_t from = 0;;) {
    const size_t end = value.find(kBetween, from);
    parts.push_back(value.substr(from, end - from));
    if (end == std::string::npos) return parts;
    from = end + 1;
  }
}

std::string joined_parts(const std::vector<std::string>& parts) {
  std::string value;
  for (const std::string& part : parts) {
    if (!value.empty()) value.push_back(kBetween);
    value.append(part);
  }
  return value;
}

std::string spelled_out(const std::string& value) {
  std::string bytes;
  const std::vector<std::string> parts = parts_of(value);
  bytes.reserve(parts.size() * kLongPartBytes);
  for (const std::string& part : parts) {
    const std::string word = part == kZeros ? std::string(1, '\0') : part + kBetween;
    const size_t end = bytes.size() + kLongPartBytes;
    while (bytes.size() < end) bytes.append(word, 0, end - bytes.size());
  }
  return bytes;
}

std::optional<std::string> summed_up(std::string_view bytes) {
  if (bytes.empty() || bytes.size() % kLongPartBytes != 0) return std::nullopt;
  std::vector<std::string> parts;
  for (; !bytes.empty(); bytes.remove_prefix(kLongPartBytes)) {
    const std::string_view part = bytes.substr(0, kLongPartBytes);
    const bool zeros = part.front() == '\0';
    const size_t period = zeros ? 1 : part.find(kBetween) + 1;
    if (period == 0 || part.substr(period) != part.substr(0, part.size() - period)) return std::nullopt;
    parts.emplace_back(zeros ? kZeros : part.substr(0, period - 1));
  }
  return joined_parts(parts);
}

}  // namespace chainring::sim
