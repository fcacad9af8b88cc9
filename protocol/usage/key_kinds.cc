#include "protocol/usage/key_kinds.h"

#include <algorithm>

#include "base/utf8.h"
#include "protocol/placement_rules.h"

namespace chainring::protocol {
namespace {

constexpr size_t kShortWordBytes = 4;  // such as i18n, or a group of a UUID
constexpr size_t kDigestBytesMin = 16, kDigestBytesStep = 8;

// Describes a run of bytes between two separators.
struct NameToken {
  explicit NameToken(std::string_view text) : size(text.size()) {
    for (const char c : text) {
      const bool is_number = c >= '0' && c <= '9';
      digits += is_number ? 1 : 0;
      before_digits += digits == 0 ? 1 : 0;
      capitals += c >= 'A' && c <= 'Z' ? 1 : 0;
      hex_at_end = is_number || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F') ? hex_at_end + 1 : 0;
      is_ascii = is_ascii && static_cast<uint8_t>(c) < 0x80;
    }
  }

  // The length of the word with which it begins. The rest is an id.
  [[nodiscard]] size_t word_bytes(bool continues_id, bool ends_name) const {
    const bool is_hex = hex_at_end == size;
    if (digits == 0) {
      const bool is_random = size >= kDigestBytesMin && capitals > size / 4 && capitals < size;
      return is_random || (is_hex && (size >= kDigestBytesStep || (continues_id && size == kShortWordBytes))) ? 0
                                                                                                              : size;
    }
    if (before_digits == 0 || (is_hex && size >= kShortWordBytes)) return 0;
    if (before_digits + digits == size) return digits == 1 && !ends_name ? size : before_digits;  // oauth2, user17
    if (hex_at_end >= kDigestBytesMin)
      return std::min(before_digits, size - hex_at_end / kDigestBytesStep * kDigestBytesStep);
    return size <= kShortWordBytes && !is_hex ? size : 0;
  }

  size_t size, digits = 0, before_digits = 0, capitals = 0, hex_at_end = 0;
  bool is_ascii = true;
};

}  // namespace

bool is_separator(char byte) {
  return static_cast<uint8_t>(byte) < 0x80 && (byte < '0' || byte > '9') && (byte < 'a' || byte > 'z') &&
         (byte < 'A' || byte > 'Z');
}

NameParts parts_of_name(std::string_view name) {
  name = name.substr(0, kPlacementKeyBytesMax);
  NameParts parts;
  bool follows_id = false;  // without a colon between
  for (size_t begin = 0, end = 0; begin < name.size(); begin = end) {
    end = begin + 1;
    if (name[begin] == ':') follows_id = false;
    if (is_separator(name[begin])) continue;
    while (end < name.size() && !is_separator(name[end])) ++end;
    const std::string_view text = name.substr(begin, end - begin);
    const NameToken token(text);
    const bool is_binary = !token.is_ascii && !is_utf8(text);
    if (is_binary) end = std::min(name.find(':', end), name.size());
    const bool is_last = end == name.size();
    const size_t word = is_binary ? 0 : token.word_bytes(follows_id && !is_last && name[end] == '-', is_last);
    if (word > 0) parts.push_back({begin, begin + word, false});
    if (word == 0 && follows_id) {
      parts.back().end = end;
    } else if (begin + word < end) {
      parts.push_back({begin + word, end, true});
    }
    follows_id = parts.back().is_id;
  }
  return parts;
}

std::string kind_of_key(std::string_view name) {
  name = name.substr(0, kPlacementKeyBytesMax);
  std::string kind;
  size_t copied = 0;
  for (const NamePart& part : parts_of_name(name)) {
    if (!part.is_id) continue;
    kind.append(name.substr(copied, part.begin - copied)).push_back('*');
    copied = part.end;
  }
  kind.append(name.substr(copied));
  if (kind.size() > kKindBytesMax) kind.replace(kKindBytesMax - 1, std::string::npos, "*");
  return kind;
}

bool kind_covers(std::string_view wide, std::string_view narrow) {
  size_t at = 0, after_star = 0, star_end = 0;
  for (size_t read = 0; read < narrow.size();) {
    if (at < wide.size() && wide[at] == '*') {
      after_star = ++at;
      star_end = read;
    } else if (at < wide.size() && wide[at] == narrow[read]) {
      ++at;
      ++read;
    } else if (after_star != 0 && narrow[star_end] != ':') {
      at = after_star;
      read = ++star_end;
    } else {
      return false;
    }
  }
  return at == wide.size();
}

std::string_view first_prefix(std::string_view kind) {
  constexpr std::string_view kLevels = ":/|";
  const auto word = static_cast<size_t>(std::ranges::find_if_not(kind, is_separator) - kind.begin());
  const size_t level = kind.find_first_of(kLevels, word);
  return kind.substr(0, level == std::string_view::npos ? 0 : kind.find_first_not_of(kLevels, level));
}

}  // namespace chainring::protocol
