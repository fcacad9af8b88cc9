#include "protocol/lock_keys.h"

#include <optional>
#include <utility>

#include "base/settings/typed_list.h"
#include "base/text.h"
#include "base/utf8.h"
#include "protocol/slot.h"

namespace chainring::protocol {

namespace {

// The keyword of evict-only is allowed too. CONFIG GET could not show a prefix with a comma or a zero byte.
std::optional<std::string> read_lock_prefix(std::string_view item) {
  std::optional<std::string> prefix = read_prefix(keyword_value(item, "prefix").value_or(item));
  if (prefix && prefix->find_first_of(std::string_view(",\0", 2)) != std::string::npos) return std::nullopt;
  return prefix;
}

std::string lock_prefix_advice(std::string_view item) {
  const std::string guess = join_with(",", guessed_items(item));
  const bool is_clear = !guess.empty() && parse_lock_prefixes(guess).size() == list_items(guess).size();
  std::string advice =
      is_clear
          ? concat("write '", printable(guess), '\'')
          : "a prefix has no comma and no wildcard but a final star, so use chainring lock pattern add for other names";
  if (const std::string literal = prefix_spelling(hex_unescaped(item)); read_lock_prefix(literal))
    append_text(advice, "; if locks begin with exactly these characters, write '", literal, '\'');
  return advice;
}

}  // namespace

std::vector<std::string> parse_lock_prefixes(std::string_view setting) {
  std::vector<std::string> prefixes;
  for (const std::string_view item : list_items(setting)) {
    if (std::optional<std::string> prefix = read_lock_prefix(item)) prefixes.push_back(*std::move(prefix));
  }
  return prefixes;
}

Status check_lock_prefixes(std::string_view setting) {
  for (const std::string_view item : list_items(setting)) {
    if (read_lock_prefix(item)) continue;
    return {ErrorCode::invalid_argument,
            concat("lock-prefixes: '", printable(item), "' is ambiguous: ", lock_prefix_advice(item))};
  }
  return {};
}

std::string pattern_of_prefix(std::string_view prefix) {
  std::string pattern;
  for (const char byte : prefix) {
    if (std::string_view("*()\\").find(byte) != std::string_view::npos) pattern += '\\';
    pattern += byte;
  }
  return pattern + "**";
}

std::string too_many_lock_keys() {
  return concat("ERR a command or transaction may name at most ", kLockKeysMax, " lock keys");
}

}  // namespace chainring::protocol
