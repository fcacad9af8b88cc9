// The `cjson` library of scripts. It gives the same results and errors as lua-cjson 2.1.0, which Redis uses.
//
// We do not use lua-cjson itself, because it cannot yield to the event loop. It also allocates its buffers outside the
// script's memory limit, and leaks them when a Lua error unwinds through it.
//
// Thread-safety: none. Errors: Lua's. REQUIRES: within Interpreter::run().
#pragma once

#include <string_view>

#include <lua5.1/lua.hpp>

namespace chainring::engine {

// By the names of the functions that change them.
struct JsonSettings {
  enum Switch : int { off, on, null };
  Switch encode_sparse_convert = off;
  int encode_sparse_ratio = 2;
  int encode_sparse_safe = 10;
  int encode_max_depth = 1000;
  int decode_max_depth = 1000;
  int encode_number_precision = 14;
  Switch encode_keep_buffer = on;  // changes nothing here
  Switch encode_invalid_numbers = off;
  Switch decode_invalid_numbers = on;
};

// Pushes the text of the value on top of the stack. Limit: 64 MiB.
void push_json_text(lua_State* lua, const JsonSettings& settings);
// Pushes the value of the text. REQUIRES: a zero byte follows the text, as it follows every string of Lua.
void push_json_value(lua_State* lua, const JsonSettings& settings, std::string_view text);

}  // namespace chainring::engine
