#include "base/text.h"

namespace chainring {
namespace {

char lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + ('a' - 'A')) : c; }
char upper(char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - ('a' - 'A')) : c; }

// Reads digits without a leading zero.
inline bool parse_digits(std::string_view digits, uint64_t& value) {
  if (digits.empty() || (digits.front() == '0' && digits.size() > 1)) return false;
  uint64_t sum = 0;
  for (const char c : digits) {
    const auto digit = static_cast<unsigned char>(c - '0');
    if (digit > 9 || __builtin_mul_overflow(sum, 10U, &sum) || __builtin_add_overflow(sum, digit, &sum)) return false;
  }
  value = sum;
  return true;
}

}  // namespace

std::string text_detail::Part::join(std::initializer_list<Part> parts) {
  std::string out;
  for (const Part& part : parts) {
    switch (part.kind_) {
      case Kind::text:
        out.append(part.text_, part.value_);
        break;
      case Kind::character:
        append_one(out, static_cast<char>(part.value_));
        break;
      case Kind::integer:
        append_one(out, static_cast<int64_t>(part.value_));
        break;
      case Kind::unsigned_integer:
        append_one(out, part.value_);
        break;
    }
  }
  return out;
}

std::string hex(uint64_t value) {
  char digits[16];
  return {digits, std::to_chars(digits, digits + sizeof digits, value, 16).ptr};
}

bool text_detail::parse_signed(std::string_view text, int64_t& value) {
  const bool negative = text.starts_with('-');
  if (negative) text.remove_prefix(1);
  uint64_t magnitude = 0;
  if (!parse_digits(text, magnitude)) return false;
  value = static_cast<int64_t>(negative ? 0 - magnitude : magnitude);
  return (value < 0) == negative;  // otherwise it is out of range, or "-0"
}

std::optional<uint64_t> parse_uint(std::string_view text) {
  uint64_t value = 0;
  if (!parse_digits(text, value)) return std::nullopt;
  return value;
}

bool equals_ignoring_case(std::string_view a, std::string_view b) {
  if (a.size() != b.size()) return false;
  for (size_t i = 0; i < a.size(); ++i) {
    if (lower(a[i]) != lower(b[i])) return false;
  }
  return true;
}

std::string to_lower(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = lower(c);
  return out;
}

std::string to_upper(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = upper(c);
  return out;
}

}  // namespace chainring
