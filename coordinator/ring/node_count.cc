#include "coordinator/ring/node_count.h"

#include <charconv>

#include "base/text.h"
#include "base/utf8.h"
#include "coordinator/state/members.h"

namespace chainring::coordinator {
namespace {

// Takes leading zeros, as in node-007, but no sign.
std::optional<uint64_t> parse_digits(std::string_view digits) {
  uint64_t number = 0;
  const auto parsed = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  return parsed.ec == std::errc() && parsed.ptr == digits.data() + digits.size() ? std::optional(number) : std::nullopt;
}

}  // namespace

// The text of the file is not quoted: the status is public, and the setting may name a wrong file.
NodeCount parse_node_count(std::string_view path, const Result<std::string>& contents) {
  using enum NodeCount::State;
  const std::string file = concat("the count file ", printable(path));
  if (!contents && contents.status().code() == ErrorCode::not_found)
    return {missing, 0, concat(file, " does not exist")};
  if (!contents) return {unusable, 0, concat(file, " cannot be read: ", printable(contents.status().message()))};
  constexpr std::string_view kBlanks = " \t\r\n", kUtf8Mark = "\xef\xbb\xbf";
  std::string text = decode_file(*contents);
  if (text.starts_with(kUtf8Mark)) text.erase(0, kUtf8Mark.size());
  text.erase(text.find_last_not_of(kBlanks) + 1);
  text.erase(0, text.find_first_not_of(kBlanks));
  const std::optional<uint64_t> nodes = parse_digits(text);
  if (nodes && *nodes <= kMembersMax) return {known, static_cast<uint32_t>(*nodes)};
  return {unusable, 0, concat(file, " does not hold a number from 0 to ", kMembersMax)};
}

std::optional<uint64_t> ordinal_of(std::string_view node) {
  return parse_digits(node.substr(node.find_last_not_of("0123456789") + 1));
}

}  // namespace chainring::coordinator
