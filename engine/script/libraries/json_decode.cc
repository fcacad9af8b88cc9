#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <optional>
#include <string>

#include "base/text.h"
#include "engine/script/interpreter.h"
#include "engine/script/libraries/json.h"

namespace chainring::engine {
namespace {

// The code unit of "\uXXXX" at the front of the text.
std::optional<uint32_t> escaped_code_unit(std::string_view text) {
  uint32_t unit = 0;
  if (text.size() < 6 || !text.starts_with("\\u")) return std::nullopt;
  if (std::from_chars(text.data() + 2, text.data() + 6, unit, 16).ptr != text.data() + 6) return std::nullopt;
  return unit;
}

void append_utf8(std::string& out, uint32_t code) {
  if (code < 0x80) return out.push_back(static_cast<char>(code));
  int following = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  out.push_back(static_cast<char>((0xff80u >> following) | (code >> (6 * following))));
  while (following-- > 0) out.push_back(static_cast<char>(0x80 | ((code >> (6 * following)) & 0x3f)));
}

// Whether the text begins like a number that strtod() reads and JSON does not have.
bool is_lax_number(std::string_view text) {
  if (text.starts_with('+')) return true;
  if (text.starts_with('-')) text.remove_prefix(1);
  if (text.starts_with('0')) return text.substr(1, 1).find_first_of("xX0123456789") == 0;
  return equals_ignoring_case(text.substr(0, 3), "inf") || equals_ignoring_case(text.substr(0, 3), "nan");
}

class JsonDecoder {
 public:
  JsonDecoder(lua_State* lua, const JsonSettings& settings, std::string_view text)
      : lua_(lua),
        interpreter_(Interpreter::of(lua)),
        settings_(settings),
        begin_(text.data()),
        at_(begin_),
        end_(begin_ + text.size()) {}

  void push_all() {
    push_value(next(), 0);
    expect(next(), Token::end, "the end");
  }

 private:
  enum class Token : uint8_t {
    object_begin,
    object_end,
    array_begin,
    array_end,
    colon,
    comma,
    end,
    string,
    number,
    boolean,
    null,
    error
  };

  [[nodiscard]] std::string_view rest() const { return {at_, end_}; }

  void refuse(Token found, const char* expected) {
    const char* const names[] = {"T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END", "T_COLON", "T_COMMA",
                                 "T_END",       "T_STRING",  "T_NUMBER",    "T_BOOLEAN", "T_NULL",  error_};
    luaL_error(lua_, "Expected %s but found %s at character %d", expected, names[static_cast<size_t>(found)],
               static_cast<int>(token_at_ - begin_ + 1));
  }
  void expect(Token found, Token wanted, const char* expected) {
    if (found != wanted) refuse(found, expected);
  }
  Token fail(const char* error) {
    error_ = error;
    token_at_ = at_;
    return Token::error;
  }
  Token take(size_t bytes, Token token) {
    at_ += bytes;
    return token;
  }

  Token next() {
    interpreter_.work(lua_, Interpreter::kWorkPerValue);
    for (; *at_ == ' ' || *at_ == '\n' || *at_ == '\t' || *at_ == '\r'; ++at_) interpreter_.work(lua_, 1);
    token_at_ = at_;
    switch (*at_) {
      case '{':
        return take(1, Token::object_begin);
      case '}':
        return take(1, Token::object_end);
      case '[':
        return take(1, Token::array_begin);
      case ']':
        return take(1, Token::array_end);
      case ':':
        return take(1, Token::colon);
      case ',':
        return take(1, Token::comma);
      case '"':
        return read_string();
      case '\0':
        return Token::end;
      default:
        break;
    }
    if (rest().starts_with("true")) return take(4, Token::boolean);
    if (rest().starts_with("false")) return take(5, Token::boolean);
    return rest().starts_with("null") ? take(4, Token::null) : read_number();
  }

  Token read_number() {
    const bool allows_lax = settings_.decode_invalid_numbers == JsonSettings::on;
    const bool begins_well = *at_ == '-' || (*at_ >= '0' && *at_ <= '9');
    if (!begins_well && !(allows_lax && is_lax_number(rest()))) return fail("invalid token");
    char* end = nullptr;
    number_ = std::strtod(at_, &end);
    if (end == at_ || (!allows_lax && is_lax_number(rest()))) return fail("invalid number");
    return take(static_cast<size_t>(end - at_), Token::number);
  }

  Token read_string() {
    constexpr std::string_view kNames = "\"\\/bfnrt";
    constexpr std::string_view kNamed = "\"\\/\b\f\n\r\t";
    string_.clear();
    for (++at_;;) {
      const std::string_view part = rest().substr(0, kBytesPerPace);
      const auto is_special = [](char c) { return c == '"' || c == '\\' || c == '\0'; };
      const std::string_view plain(part.begin(), std::find_if(part.begin(), part.end(), is_special));
      interpreter_.append(lua_, string_, plain);
      at_ += plain.size();
      if (*at_ == '"') return take(1, Token::string);
      if (*at_ == '\0') return fail("unexpected end of string");
      if (*at_ != '\\') continue;
      if (const size_t named = kNames.find(at_[1]); named != std::string_view::npos) {
        string_.push_back(kNamed[named]);
        at_ += 2;
      } else if (!read_code_point()) {
        return fail(at_[1] == 'u' ? "invalid unicode escape code" : "invalid escape code");
      }
    }
  }

  // One code unit of UTF-16, or a pair of surrogates.
  bool read_code_point() {
    constexpr size_t kUnitBytes = 6;
    const std::optional<uint32_t> first = escaped_code_unit(rest());
    if (!first) return false;
    uint32_t code = *first;
    if ((code & 0xf800) == 0xd800) {
      const uint32_t low = escaped_code_unit(rest().substr(kUnitBytes)).value_or(0);
      if (code >= 0xdc00 || (low & 0xfc00) != 0xdc00) return false;
      code = 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff));
      at_ += kUnitBytes;
    }
    at_ += kUnitBytes;
    append_utf8(string_, code);
    return true;
  }

  void push_value(Token token, int depth) {
    switch (token) {
      case Token::string:
        return lua_pushlstring(lua_, string_.data(), string_.size());
      case Token::number:
        return lua_pushnumber(lua_, number_);
      case Token::boolean:
        return lua_pushboolean(lua_, *token_at_ == 't' ? 1 : 0);
      case Token::null:
        return lua_pushlightuserdata(lua_, nullptr);
      case Token::object_begin:
        return push_object(depth + 1);
      case Token::array_begin:
        return push_array(depth + 1);
      default:
        return refuse(token, "value");
    }
  }

  void push_table(int depth) {
    if (depth > settings_.decode_max_depth || lua_checkstack(lua_, 3) == 0) {
      luaL_error(lua_, "Found too many nested data structures (%d) at character %d", depth,
                 static_cast<int>(at_ - begin_));
    }
    lua_newtable(lua_);
  }

  void push_object(int depth) {
    push_table(depth);
    Token token = next();
    if (token == Token::object_end) return;
    for (;; token = next()) {
      expect(token, Token::string, "object key string");
      push_value(token, depth);
      expect(next(), Token::colon, "colon");
      push_value(next(), depth);
      lua_rawset(lua_, -3);
      token = next();
      if (token == Token::object_end) return;
      expect(token, Token::comma, "comma or object end");
    }
  }

  void push_array(int depth) {
    push_table(depth);
    Token token = next();
    if (token == Token::array_end) return;
    for (int i = 1;; ++i, token = next()) {
      push_value(token, depth);
      lua_rawseti(lua_, -2, i);
      token = next();
      if (token == Token::array_end) return;
      expect(token, Token::comma, "comma or array end");
    }
  }

  lua_State* lua_;
  Interpreter& interpreter_;
  const JsonSettings& settings_;
  const char* begin_;
  const char* at_;
  const char* end_;
  // Of the last token.
  const char* token_at_ = nullptr;
  const char* error_ = nullptr;
  std::string string_;
  double number_ = 0;
};

}  // namespace

void push_json_value(lua_State* lua, const JsonSettings& settings, std::string_view text) {
  if (text.size() >= 2 && (text[0] == '\0' || text[1] == '\0')) {
    luaL_error(lua, "JSON parser does not support UTF-16 or UTF-32");
  }
  JsonDecoder(lua, settings, text).push_all();
}

}  // namespace chainring::engine
