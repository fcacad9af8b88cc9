// Tells the words of a key's name from its ids, without knowing how the application names its keys [kinds-of-keys].
//
// The *kind* of a key is its name with `*` in place of each id, such as user:*:feed. Ids that look like words can be
// recognized only among many keys, which protocol/usage/kind_table.h does.
//
// Thread-safety: pure functions. Limits: they read the first kPlacementKeyBytesMax bytes of a name.
#pragma once

#include <boost/container/small_vector.hpp>
#include <string>
#include <string_view>

namespace chainring::protocol {

inline constexpr size_t kKindBytesMax = 128;  // a longer kind is cut, and ends with `*`

// A word or an id, as a range of bytes. An id has no colon, but may have other separators, as a UUID or a date does.
struct NamePart {
  size_t begin = 0, end = 0;
  bool is_id = false;
};
using NameParts = boost::container::small_vector<NamePart, 16>;

// All of ASCII but letters and digits.
[[nodiscard]] bool is_separator(char byte);
[[nodiscard]] NameParts parts_of_name(std::string_view name);
[[nodiscard]] std::string kind_of_key(std::string_view name);

// Whether all keys of `narrow` also belong to `wide`.
[[nodiscard]] bool kind_covers(std::string_view wide, std::string_view narrow);
// The "app:" of "app:user:*". It ends with the first colons, slashes or bars after a word, and is empty without any.
[[nodiscard]] std::string_view first_prefix(std::string_view kind);

}  // namespace chainring::protocol
