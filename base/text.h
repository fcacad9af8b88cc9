// Small text helpers: joining, strict number parsing, case-insensitive compare.
// Thread-safety: pure functions.
#pragma once

#include <charconv>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

namespace chainring {

namespace text_detail {
template <class T>
concept Integer = std::is_integral_v<T> && !std::is_same_v<T, char> && !std::is_same_v<T, bool>;

inline void append_one(std::string& out, std::string_view part) { out.append(part); }
inline void append_one(std::string& out, char part) { out.push_back(part); }
template <Integer Int>
void append_one(std::string& out, Int part) {
  char digits[24];
  const auto end = std::to_chars(digits, digits + sizeof digits, part).ptr;
  out.append(digits, static_cast<size_t>(end - digits));
}

// One argument of concat(). It borrows a string, and copies a character or an integer.
//
// Almost every call of concat() has argument types of its own. The template only makes a list of parts, so that the
// code which formats them is compiled once and not a thousand times.
class Part {
 public:
  explicit Part(std::string_view text) : text_(text.data()), value_(text.size()), kind_(Kind::text) {}
  explicit Part(char character) : value_(static_cast<unsigned char>(character)), kind_(Kind::character) {}
  template <Integer Int>
  explicit Part(Int number)
      : value_(static_cast<uint64_t>(number)), kind_(std::is_signed_v<Int> ? Kind::integer : Kind::unsigned_integer) {}

  [[nodiscard]] static std::string join(std::initializer_list<Part> parts);

 private:
  enum class Kind : uint8_t { text, character, integer, unsigned_integer };

  const char* text_ = nullptr;
  uint64_t value_;  // the size of the text, the character or the integer
  Kind kind_;
};

[[nodiscard]] bool parse_signed(std::string_view text, int64_t& value);
}  // namespace text_detail

// Appends strings, characters and integers to `out`.
template <class... Parts>
void append_text(std::string& out, const Parts&... parts) {
  (text_detail::append_one(out, parts), ...);
}

// It is not inlined, because most callers make an error text with it, and their usual path should stay short.
template <class... Parts>
[[nodiscard, gnu::noinline]] std::string concat(const Parts&... parts) {
  return text_detail::Part::join({text_detail::Part(parts)...});
}

// Appends an item to a list such as "n1, n2". The parts make up the item.
void append_listed(std::string& list, const auto&... parts) { append_text(list, list.empty() ? "" : ", ", parts...); }

[[nodiscard]] std::string join_with(std::string_view separator, const auto& parts) {
  std::string text;
  for (const auto& part : parts) append_text(text, text.empty() ? "" : separator, part);
  return text;
}

// Lower-case hexadecimal without leading zeros.
[[nodiscard]] std::string hex(uint64_t value);

// Redis' strict rule for integers: no spaces, no '+', no leading zeros, the whole text. "-0" is refused.
[[nodiscard]] inline std::optional<int64_t> parse_int(std::string_view text) {
  // Every stored text is tried as a number. The first byte settles it for most of them.
  int64_t value = 0;
  if (text.empty() || text.front() > '9' || !text_detail::parse_signed(text, value)) return std::nullopt;
  return value;
}
[[nodiscard]] std::optional<uint64_t> parse_uint(std::string_view text);

// ASCII only, as command and option names are.
[[nodiscard]] bool equals_ignoring_case(std::string_view a, std::string_view b);
[[nodiscard]] std::string to_lower(std::string_view text);
[[nodiscard]] std::string to_upper(std::string_view text);

}  // namespace chainring
