// Takes the names of a node's files apart. They are read from the end, because a node's name may have dashes.
//
// Thread-safety: pure functions.
#pragma once

#include <charconv>
#include <string_view>

namespace chainring::node {

// Both remove something from the end of `name`, and return false when it is not there.
[[nodiscard]] inline bool take_suffix(std::string_view& name, std::string_view suffix) {
  if (!name.ends_with(suffix)) return false;
  name.remove_suffix(suffix.size());
  return true;
}
// A dash and a number.
template <class Number>
[[nodiscard]] bool take_last_number(std::string_view& name, int base, Number& number) {
  const size_t dash = name.rfind('-');
  if (dash == std::string_view::npos) return false;
  const char* const end = name.data() + name.size();
  const auto [stop, error] = std::from_chars(name.data() + dash + 1, end, number, base);
  name = name.substr(0, dash);
  return error == std::errc() && stop == end;
}

}  // namespace chainring::node
