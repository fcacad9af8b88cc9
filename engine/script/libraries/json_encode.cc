#include <algorithm>
#include <charconv>
#include <cmath>
#include <string>

#include "engine/script/interpreter.h"
#include "engine/script/libraries/json.h"

namespace chainring::engine {
namespace {

class JsonEncoder {
 public:
  JsonEncoder(lua_State* lua, const JsonSettings& settings)
      : lua_(lua), interpreter_(Interpreter::of(lua)), settings_(settings) {}

  [[nodiscard]] const std::string& text() const { return out_; }

  // Takes the value on top of the stack.
  void add_top(int depth) {
    const int type = lua_type(lua_, -1);
    if (type == LUA_TSTRING) {
      add_string(-1);
    } else if (type == LUA_TNUMBER) {
      add_number(-1);
    } else if (type == LUA_TBOOLEAN) {
      add(lua_toboolean(lua_, -1) != 0 ? "true" : "false");
    } else if (type == LUA_TTABLE) {
      add_table(depth + 1);
    } else if (type == LUA_TNIL || (type == LUA_TLIGHTUSERDATA && lua_touserdata(lua_, -1) == nullptr)) {
      add("null");
    } else {
      refuse(-1, "type not supported");
    }
    lua_pop(lua_, 1);
  }

 private:
  static constexpr size_t kTextBytesMax = size_t{64} << 20;

  void refuse(int index, const char* why) {
    luaL_error(lua_, "Cannot serialise %s: %s", luaL_typename(lua_, index), why);
  }

  void add(std::string_view text) {
    if (out_.size() + text.size() > kTextBytesMax) luaL_error(lua_, "Cannot serialise: the text would be too long");
    interpreter_.append(lua_, out_, text);
  }

  void add_escaped(char c) {
    constexpr std::string_view kNamed = "\"\\/\b\f\n\r\t";
    constexpr std::string_view kNames = "\"\\/bfnrt";
    constexpr std::string_view kDigits = "0123456789abcdef";
    const size_t named = kNamed.find(c);
    const size_t byte = static_cast<uint8_t>(c);
    if (named != std::string_view::npos) {
      out_ += {'\\', kNames[named]};
    } else {
      out_ += {'\\', 'u', '0', '0', kDigits[byte / 16], kDigits[byte % 16]};
    }
  }

  void add_string(int index) {
    const auto is_plain = [](uint8_t c) { return c >= ' ' && c != '"' && c != '\\' && c != '/' && c != 0x7f; };
    size_t size = 0;
    const char* at = lua_tolstring(lua_, index, &size);
    const char* const end = at + size;
    out_.push_back('"');
    do {
      const char* const part_end = at + std::min(static_cast<size_t>(end - at), kBytesPerPace);
      const char* const plain_end = std::find_if_not(at, part_end, is_plain);
      add({at, plain_end});
      at = plain_end;
      if (at != part_end) add_escaped(*at++);
    } while (at != end);
    out_.push_back('"');
  }

  void add_number(int index) {
    const double value = lua_tonumber(lua_, index);
    if (!std::isfinite(value)) {
      if (settings_.encode_invalid_numbers == JsonSettings::off) refuse(index, "must not be NaN or Inf");
      if (settings_.encode_invalid_numbers == JsonSettings::null) return add("null");
      if (std::isnan(value)) return add("nan");
    }
    char text[32];
    const int digits = settings_.encode_number_precision;
    add({text, std::to_chars(text, text + sizeof text, value, std::chars_format::general, digits).ptr});
  }

  // The greatest index of the table on top; 0 when it is written as an object.
  double array_length() {
    double greatest = 0;
    double count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      interpreter_.work(lua_, Interpreter::kWorkPerValue);
      const double key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      // lua-cjson counts in an int, which ids and times overflow. It writes an object then.
      if (key < 1 || key > INT32_MAX || key != std::floor(key)) {
        lua_pop(lua_, 2);
        return 0;
      }
      greatest = std::max(greatest, key);
      ++count;
    }
    const int ratio = settings_.encode_sparse_ratio;
    if (ratio == 0 || greatest <= count * ratio || greatest <= settings_.encode_sparse_safe) return greatest;
    if (settings_.encode_sparse_convert == JsonSettings::off) refuse(-1, "excessively sparse array");
    return 0;
  }

  void add_table(int depth) {
    if (depth > settings_.encode_max_depth || lua_checkstack(lua_, 3) == 0) {
      luaL_error(lua_, "Cannot serialise, excessive nesting (%d)", depth);
    }
    const auto length = static_cast<int>(array_length());
    if (length == 0) return add_object(depth);
    for (int i = 0; i < length; ++i) {
      out_.push_back(i == 0 ? '[' : ',');
      lua_rawgeti(lua_, -1, i + 1);
      add_top(depth);
    }
    out_.push_back(']');
  }

  void add_object(int depth) {
    add("{");
    lua_pushnil(lua_);
    for (bool first = true; lua_next(lua_, -2) != 0; first = false) {
      if (!first) out_.push_back(',');
      if (lua_type(lua_, -2) == LUA_TSTRING) {
        add_string(-2);
      } else {
        if (lua_type(lua_, -2) != LUA_TNUMBER) refuse(-2, "table key must be a number or string");
        out_.push_back('"');
        add_number(-2);
        out_.push_back('"');
      }
      out_.push_back(':');
      add_top(depth);
    }
    out_.push_back('}');
  }

  lua_State* lua_;
  Interpreter& interpreter_;
  const JsonSettings& settings_;
  std::string out_;
};

}  // namespace

void push_json_text(lua_State* lua, const JsonSettings& settings) {
  JsonEncoder encoder(lua, settings);
  lua_pushvalue(lua, -1);
  encoder.add_top(0);
  lua_pushlstring(lua, encoder.text().data(), encoder.text().size());
}

}  // namespace chainring::engine
