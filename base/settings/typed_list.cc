#include "base/settings/typed_list.h"

#include <algorithm>
#include <charconv>
#include <cstdint>

#include "base/hex_bytes.h"
#include "base/text.h"

namespace chainring {
namespace {

// Word processors and web pages produce the typographic marks and the no-break space.
constexpr std::string_view kStrayMarks[] = {"\"", "'", "`", "\u201c", "\u201d", "\u2018", "\u2019", "\u00a0"};

// In `"a","b"`, the first mark and the last one are not a pair.
std::string_view without_list_quotes(std::string_view text) {
  const std::string_view inner = unquoted(text);
  return inner.size() < text.size() && inner.find(text.front()) == std::string_view::npos ? trimmed(inner) : text;
}

// An array has its items in quotation marks, unlike an IPv6 address.
std::string_view without_array_brackets(std::string_view text) {
  if (!text.starts_with('[') || !text.ends_with(']')) return text;
  const std::string_view inner = trimmed(text.substr(1, text.size() - 2));
  return inner.empty() || inner.front() == '"' || inner.front() == '\'' ? inner : text;
}

std::vector<std::string_view> items_between(std::string_view text, std::string_view separators) {
  text = without_array_brackets(without_list_quotes(trimmed(text)));
  std::vector<std::string_view> items;
  while (!text.empty()) {
    const size_t end = std::min(text.find_first_of(separators), text.size());
    if (const std::string_view item = unquoted(trimmed(text.substr(0, end))); !item.empty()) items.push_back(item);
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return items;
}

// The brackets in `[app]:` and `app[1]` belong to the item.
std::string_view without_outer_marks(std::string_view item) {
  if (item.starts_with('[') && item.find(']') >= item.size() - 1) item.remove_prefix(1);
  if (item.ends_with(']') && item.find('[') == std::string_view::npos) item.remove_suffix(1);
  for (const std::string_view mark : kStrayMarks) {
    if (item.starts_with(mark)) item.remove_prefix(mark.size());
    if (item.ends_with(mark)) item.remove_suffix(mark.size());
  }
  return item;
}

}  // namespace

std::string_view trimmed(std::string_view text) {
  constexpr std::string_view kBlank = " \t\r\n";
  const size_t first = text.find_first_not_of(kBlank);
  return first == std::string_view::npos ? "" : text.substr(first, text.find_last_not_of(kBlank) + 1 - first);
}

std::string_view unquoted(std::string_view text) {
  const bool quoted = text.size() > 1 && (text.front() == '"' || text.front() == '\'') && text.back() == text.front();
  return quoted ? text.substr(1, text.size() - 2) : text;
}

std::vector<std::string_view> split_exactly(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (size_t at = 0; !text.empty() && at <= text.size(); at += parts.back().size() + 1)
    parts.push_back(text.substr(at, text.find(separator, at) - at));
  return parts;
}

std::vector<std::string_view> list_items(std::string_view text) { return items_between(text, ",\r\n"); }

std::vector<std::string_view> guessed_items(std::string_view text) {
  std::vector<std::string_view> items = items_between(text, ",\r\n \t;");
  for (std::string_view& item : items) {
    while (has_stray_mark(item)) item = without_outer_marks(item);
  }
  // YAML begins each item of a list with a dash.
  std::erase_if(items, [](std::string_view item) { return item.empty() || item == "-"; });
  return items;
}

bool has_stray_mark(std::string_view item) { return without_outer_marks(item).size() != item.size(); }

std::optional<std::string_view> keyword_value(std::string_view item, std::string_view keyword) {
  const size_t equals = item.find('=');
  if (equals == std::string_view::npos || !equals_ignoring_case(trimmed(item.substr(0, equals)), keyword))
    return std::nullopt;
  return unquoted(trimmed(item.substr(equals + 1)));
}

std::optional<std::string> read_prefix(std::string_view typed) {
  // Whoever writes a star may also mean other wildcards, or a regular expression.
  if (typed.ends_with('*') && (typed.find_first_of("?[^") != std::string_view::npos || typed.ends_with(":.*")))
    return std::nullopt;
  while (typed.ends_with('*')) typed.remove_suffix(1);
  if (typed.empty() || typed.find_first_of("*; \t\r\n") != std::string_view::npos || has_stray_mark(typed))
    return std::nullopt;
  return hex_unescaped(typed);
}

std::string prefix_spelling(std::string_view prefix) { return hex_escaped(prefix, ",*; \"'`[]="); }

std::string hex_escaped(std::string_view text, std::string_view bytes) {
  std::string escaped;
  for (const char one : text) {
    if (one >= ' ' && one <= '~' && one != '\\' && bytes.find(one) == std::string_view::npos) {
      escaped += one;
    } else {
      append_text(escaped, "\\x", hex_of_bytes(std::string_view(&one, 1)));
    }
  }
  return escaped;
}

std::string hex_unescaped(std::string_view text) {
  std::string bytes;
  while (!text.empty()) {
    uint8_t byte = 0;
    const bool is_escape = text.size() >= 4 && text.starts_with("\\x") &&
                           std::from_chars(text.data() + 2, text.data() + 4, byte, 16).ptr == text.data() + 4;
    bytes += is_escape ? static_cast<char>(byte) : text.front();
    text.remove_prefix(is_escape ? 4 : 1);
  }
  return bytes;
}

}  // namespace chainring
