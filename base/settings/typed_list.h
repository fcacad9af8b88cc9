// Reads the lists in settings as people type them [typed-lists].
//
// Commas and line ends separate the items. Blanks around an item and empty items are ignored. So are quotation marks
// around an item or around the list, and the brackets of an array. Quotation marks protect nothing, because a shell or
// an environment file may or may not have removed them. In a key prefix, \xHH stands for any byte instead.
//
// **[typed-lists]** This one parser reads all lists in settings. A spelling is either understood, or refused with the
// right one. A leader whose `lock-prefixes` or `placement-rules` is ambiguous exits instead of bootstrapping a cluster.
// A router sends a cluster-wide list to the leader in its plain form, which every release reads.
//
// **[stored-lists-stay]** The parser never reads a list that the cluster has stored. So all releases agree on where a
// key is, and on whether it may be evicted. The processes of an existing cluster start even if their own values are
// ambiguous, and the status names a stored value that is probably mistyped.
//
// Thread-safety: pure functions. The returned views point into the argument.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace chainring {

// Returns the text without the blanks and line ends around it.
[[nodiscard]] std::string_view trimmed(std::string_view text);
// Returns the text without a pair of plain quotation marks around it, if it has one.
[[nodiscard]] std::string_view unquoted(std::string_view text);
// Returns the exact parts between the separators, including empty ones. An empty text has none.
[[nodiscard]] std::vector<std::string_view> split_exactly(std::string_view text, char separator);

// Returns the items of a typed list. None of them is empty.
[[nodiscard]] std::vector<std::string_view> list_items(std::string_view text);
// Returns the items that an ambiguous text probably means, for a message. Blanks and semicolons separate them too, and
// stray quotation marks and brackets are left out.
[[nodiscard]] std::vector<std::string_view> guessed_items(std::string_view text);
// Whether the item begins or ends with a quotation mark or a bracket that seems to belong to the list.
[[nodiscard]] bool has_stray_mark(std::string_view item);
// Returns VALUE if the item is KEYWORD=VALUE. The keyword may be in any case.
[[nodiscard]] std::optional<std::string_view> keyword_value(std::string_view item, std::string_view keyword);

// Returns the bytes of a typed key prefix, without its final stars. Returns nullopt if the prefix is empty, or may be
// meant as a pattern or as several items.
[[nodiscard]] std::optional<std::string> read_prefix(std::string_view typed);
// Returns printable ASCII that a list reads as exactly this prefix.
[[nodiscard]] std::string prefix_spelling(std::string_view prefix);

// Writes these bytes, backslashes, and all that is not printable ASCII as \xHH.
[[nodiscard]] std::string hex_escaped(std::string_view text, std::string_view bytes);
// Decodes each \xHH. Any other backslash stands for itself, as in the names of PHP classes.
[[nodiscard]] std::string hex_unescaped(std::string_view text);

}  // namespace chainring
