// Tells the words of a key's name from its ids, without knowing how the application names its keys.
//
// **[kinds-of-keys]** Each key counts for exactly one *kind*, which is its name with `*` in place of each id, such as
// user:*:feed. Numbers, digests, UUIDs and random tokens are recognized by their form. Ids that look like words are
// recognized because many rare words follow the same beginning (protocol/usage/kind_table.h). Nodes, routers and
// `chainring top` all fold such words into `*` until their lists are short enough. What still does not fit counts as
// the rest, so the rows add up to the whole.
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
