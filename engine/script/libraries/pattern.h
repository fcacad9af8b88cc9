// Lua's pattern matching, for string.find() and related functions.
//
// We do not use Lua's own matcher, because it can run almost forever on a short string, or overflow the stack. This one
// limits its recursion and counts its work, so the script can yield to the event loop and can be killed.
//
// Thread-safety: none. Lifetime: the text's and the pattern's. All functions may raise Lua errors.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

#include <lua5.1/lua.hpp>

namespace chainring::engine {

class Pattern {
 public:
  // A pattern ends at its first zero byte, as in Lua 5.1.
  Pattern(lua_State* lua, std::string_view text, std::string_view pattern);

  // Takes the '^' off the front; returns whether there was one.
  bool take_anchor();
  // The end of the match that begins at `from`; nullptr when there is none.
  [[nodiscard]] const char* match_at(const char* from);

  // Of the last match.
  // Pushes capture `index`, or the whole match from `begin` to `end` as the first one when the pattern has none.
  void push_capture(int index, const char* begin, const char* end);
  // Pushes all; returns their number.
  int push_captures(const char* begin, const char* end);

 private:
  static constexpr int kCapturesMax = 32;
  static constexpr int kDepthMax = 200;
  static constexpr ptrdiff_t kOpen = -1;
  static constexpr ptrdiff_t kPosition = -2;
  struct Capture {
    const char* begin;
    ptrdiff_t size;  // or kOpen, kPosition
  };

  const char* match(const char* at, const char* item);
  const char* match_items(const char* at, const char* item);
  const char* match_longest(const char* at, const char* item, const char* item_end);
  const char* match_shortest(const char* at, const char* item, const char* item_end);
  const char* match_balanced(const char* at, const char* pair);
  const char* match_capture(const char* at, char digit);
  const char* open_capture(const char* at, const char* item, ptrdiff_t size);
  const char* close_capture(const char* at, const char* item);
  [[nodiscard]] bool at_frontier(const char* at, const char* set, const char* set_end);
  [[nodiscard]] bool fits(const char* at, const char* item, const char* item_end);
  const char* end_of_item(const char* item);
  void count(size_t steps = 1);
  int fail(const char* message) { return luaL_error(lua_, "%s", message); }

  lua_State* lua_;
  const char* text_;
  const char* text_end_;
  const char* pattern_;
  const char* pattern_end_;
  std::array<Capture, kCapturesMax> capture_;
  int captures_ = 0;
  int depth_ = 0;
  size_t steps_ = 0;
};

}  // namespace chainring::engine
