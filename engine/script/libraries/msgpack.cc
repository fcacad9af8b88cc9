// The `cmsgpack` library of scripts: MessagePack with the same results and errors as in Redis.
//
// We do not use lua-cmsgpack itself, because it cannot yield to the event loop, and scripts have used it to overflow
// Redis' stack and heap (docs/scripts.md). This version checks the Lua stack and the script's memory limit.
#include <bit>
#include <cmath>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "engine/script/environment.h"
#include "engine/script/interpreter.h"

namespace chainring::engine {
namespace {

constexpr int kPackedDepthMax = 16;  // deeper tables become nil

// The bytes that begin a value; those of small numbers, strings, arrays and maps carry them too.
enum Tag : uint8_t {
  kFixMap = 0x80,
  kFixArray = 0x90,
  kFixString = 0xa0,
  kNil = 0xc0,
  kFalse = 0xc2,
  kTrue = 0xc3,
  kFloat = 0xca,
  kDouble = 0xcb,
  kUint8 = 0xcc,
  kInt8 = 0xd0,
  kString8 = 0xd9,
  kString16 = 0xda,
  kArray16 = 0xdc,
  kMap16 = 0xde,
  kNegativeFix = 0xe0,
};

class Packer {
 public:
  explicit Packer(lua_State* lua) : lua_(lua) {}

  [[nodiscard]] const std::string& bytes() const { return out_; }

  // Takes the value on top of the stack.
  void pack_top(int depth) {
    Interpreter::of(lua_).append(lua_, out_, {});  // makes room for a tag and a number
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING:
        pack_string();
        break;
      case LUA_TBOOLEAN:
        put(lua_toboolean(lua_, -1) != 0 ? kTrue : kFalse);
        break;
      case LUA_TNUMBER:
        pack_number(lua_tonumber(lua_, -1));
        break;
      case LUA_TTABLE:
        if (depth == kPackedDepthMax) {
          put(kNil);
        } else {
          pack_table(depth);
        }
        break;
      default:
        put(kNil);
    }
    lua_pop(lua_, 1);
  }

 private:
  void put(uint8_t byte) { out_.push_back(static_cast<char>(byte)); }
  void put_number(uint64_t value, int bytes) {
    for (int shift = 8 * (bytes - 1); shift >= 0; shift -= 8) put(static_cast<uint8_t>(value >> shift));
  }
  // A length of 16 or 32 bits; `tag` is that of 16.
  void put_long_size(uint8_t tag, size_t size) {
    const bool fits = size <= UINT16_MAX;
    put(static_cast<uint8_t>(fits ? tag : tag + 1));
    put_number(size, fits ? 2 : 4);
  }

  void pack_string() {
    size_t size = 0;
    const char* bytes = lua_tolstring(lua_, -1, &size);
    if (size < 32) {
      put(static_cast<uint8_t>(kFixString | size));
    } else if (size <= UINT8_MAX) {
      put(kString8);
      put(static_cast<uint8_t>(size));
    } else {
      put_long_size(kString16, size);
    }
    Interpreter::of(lua_).append(lua_, out_, {bytes, size});
  }

  void pack_number(double value) {
    constexpr double kIntegerEnd = 9223372036854775808.0;  // 2^63
    if (value >= -kIntegerEnd && value < kIntegerEnd && value == std::floor(value)) {
      return pack_integer(static_cast<int64_t>(value));
    }
    const auto shorter = static_cast<float>(value);
    if (static_cast<double>(shorter) == value) {
      put(kFloat);
      put_number(std::bit_cast<uint32_t>(shorter), 4);
    } else {
      put(kDouble);
      put_number(std::bit_cast<uint64_t>(value), 8);
    }
  }

  // The shortest form. The tags of 1, 2, 4 and 8 bytes follow each other.
  void pack_integer(int64_t value) {
    if (value >= -32 && value <= INT8_MAX) return put(static_cast<uint8_t>(value));
    const auto bits = static_cast<uint64_t>(value);
    int exponent = 0;  // of the number of bytes
    if (value >= 0) {
      while (exponent < 3 && bits >> (8 << exponent) != 0) ++exponent;
    } else {
      while (exponent < 3 && value < -(int64_t{1} << ((8 << exponent) - 1))) ++exponent;
    }
    put(static_cast<uint8_t>((value >= 0 ? kUint8 : kInt8) + exponent));
    put_number(bits, 1 << exponent);
  }

  // Whether the keys are 1, 2, 3 ... without a gap. Also counts them.
  bool is_array(size_t& count) {
    double greatest = 0;
    bool only_indexes = true;
    count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      ++count;
      Interpreter::of(lua_).work(lua_, Interpreter::kWorkPerValue);
      const double key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      only_indexes = only_indexes && key > 0 && key == std::floor(key);
      if (key > greatest) greatest = key;
    }
    return only_indexes && greatest == static_cast<double>(count);
  }

  void pack_table(int depth) {
    luaL_checkstack(lua_, 5, "in function 'pack'");
    size_t count = 0;
    if (is_array(count)) {
      put_table_size(kFixArray, kArray16, count);
      for (size_t i = 1; i <= count; ++i) {
        lua_rawgeti(lua_, -1, static_cast<int>(i));
        pack_top(depth + 1);
      }
      return;
    }
    put_table_size(kFixMap, kMap16, count);
    lua_pushnil(lua_);
    while (lua_next(lua_, -2) != 0) {
      lua_pushvalue(lua_, -2);
      pack_top(depth + 1);
      pack_top(depth + 1);
    }
  }

  void put_table_size(uint8_t short_tag, uint8_t long_tag, size_t count) {
    if (count < 16) return put(static_cast<uint8_t>(short_tag | count));
    put_long_size(long_tag, count);
  }

  lua_State* lua_;
  std::string out_;
};

class Unpacker {
 public:
  Unpacker(lua_State* lua, std::string_view bytes) : lua_(lua), rest_(bytes) {}

  [[nodiscard]] std::string_view rest() const { return rest_; }

  void push_next() {
    luaL_checkstack(lua_, 4, "too many return values at once; use unpack_one or unpack_limit instead.");
    if (++depth_ > kDepthMax) malformed();
    const uint8_t tag = static_cast<uint8_t>(take(1).front());
    const size_t before = rest_.size();
    push_value(tag);
    Interpreter::of(lua_).work(lua_, Interpreter::kWorkPerValue + (lua_istable(lua_, -1) ? 0 : before - rest_.size()) /
                                                                      Interpreter::kBytesPerWork);
    --depth_;
  }

 private:
  static constexpr int kDepthMax = 1000;

  int malformed() { return luaL_error(lua_, "Bad data format in input."); }

  std::string_view take(size_t size) {
    if (size > rest_.size()) luaL_error(lua_, "Missing bytes in input.");
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }

  uint64_t number(int bytes) {
    uint64_t value = 0;
    for (const char byte : take(static_cast<size_t>(bytes))) value = value << 8 | static_cast<uint8_t>(byte);
    return value;
  }

  void push_value(uint8_t tag) {
    if (tag < kFixMap || tag >= kNegativeFix) return lua_pushnumber(lua_, static_cast<int8_t>(tag));
    if (tag < kFixArray) return push_map(tag & 15);
    if (tag < kFixString) return push_array(tag & 15);
    if (tag < kNil) return push_string(tag & 31);
    switch (tag) {
      case kNil:
        return lua_pushnil(lua_);
      case kFalse:
      case kTrue:
        return lua_pushboolean(lua_, tag == kTrue ? 1 : 0);
      case kFloat:
        return lua_pushnumber(lua_, std::bit_cast<float>(static_cast<uint32_t>(number(4))));
      case kDouble:
        return lua_pushnumber(lua_, std::bit_cast<double>(number(8)));
      case kString8:
        return push_string(number(1));
      case kString16:
      case kString16 + 1:
        return push_string(number(tag == kString16 ? 2 : 4));
      case kArray16:
      case kArray16 + 1:
        return push_array(number(tag == kArray16 ? 2 : 4));
      case kMap16:
      case kMap16 + 1:
        return push_map(number(tag == kMap16 ? 2 : 4));
      default:
        return push_integer(tag);
    }
  }

  // Numbers of 64 bits without a sign count as if they had one, as in Redis.
  void push_integer(uint8_t tag) {
    if (tag < kUint8 || tag >= kInt8 + 4) {
      malformed();
      return;
    }
    const int bytes = 1 << (tag & 3);
    const uint64_t bits = number(bytes);
    const int unused = tag >= kInt8 || bytes == 8 ? 64 - 8 * bytes : 0;
    lua_pushnumber(lua_, static_cast<double>(static_cast<int64_t>(bits << unused) >> unused));
  }

  void push_string(uint64_t size) {
    const std::string_view bytes = take(size);
    lua_pushlstring(lua_, bytes.data(), bytes.size());
  }

  void push_array(uint64_t count) {
    lua_newtable(lua_);
    for (uint64_t i = 1; i <= count; ++i) {
      push_next();
      lua_rawseti(lua_, -2, static_cast<int>(i));
    }
  }

  void push_map(uint64_t count) {
    lua_newtable(lua_);
    for (; count > 0; --count) {
      push_next();
      push_next();
      lua_settable(lua_, -3);
    }
  }

  lua_State* lua_;
  std::string_view rest_;
  int depth_ = 0;
};

int pack(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) return luaL_argerror(lua, 0, "MessagePack pack needs input.");
  luaL_checkstack(lua, 1, "Too many arguments for MessagePack pack.");
  Packer packer(lua);
  for (int i = 1; i <= count; ++i) {
    lua_pushvalue(lua, i);
    packer.pack_top(0);
  }
  lua_pushlstring(lua, packer.bytes().data(), packer.bytes().size());
  return 1;
}

// With a limit, the place to go on at comes before the values: -1 at the end.
int unpack_from(lua_State* lua, int limit, int offset) {
  size_t size = 0;
  const char* bytes = luaL_checklstring(lua, 1, &size);
  if (offset < 0 || limit < 0) {
    return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.", offset,
                      static_cast<int>(size));
  }
  if (static_cast<size_t>(offset) > size) {
    return luaL_error(lua, "Start offset %d greater than input length %d.", offset, static_cast<int>(size));
  }
  lua_settop(lua, 1);
  if (limit > 0) lua_pushnil(lua);  // the place
  Unpacker unpacker(lua, std::string_view(bytes, size).substr(static_cast<size_t>(offset)));
  int count = 0;
  while (!unpacker.rest().empty() && (limit == 0 || count < limit)) {
    unpacker.push_next();
    ++count;
  }
  if (limit == 0) return count;
  const size_t place = size - unpacker.rest().size();
  lua_pushinteger(lua, unpacker.rest().empty() ? -1 : static_cast<lua_Integer>(place));
  lua_replace(lua, 2);
  return count + 1;
}

int unpack_all(lua_State* lua) { return unpack_from(lua, 0, 0); }
int unpack_one(lua_State* lua) { return unpack_from(lua, 1, luaL_optint(lua, 2, 0)); }
int unpack_limit(lua_State* lua) { return unpack_from(lua, luaL_checkint(lua, 2), luaL_optint(lua, 3, 0)); }

}  // namespace

void push_msgpack_library(lua_State* lua) {
  lua_newtable(lua);
  const luaL_Reg functions[] = {{"pack", pack},
                                {"unpack", unpack_all},
                                {"unpack_one", unpack_one},
                                {"unpack_limit", unpack_limit},
                                {nullptr, nullptr}};
  luaL_register(lua, nullptr, functions);
  lua_pushliteral(lua, "cmsgpack");
  lua_setfield(lua, -2, "_NAME");
  lua_pushliteral(lua, "lua-cmsgpack 0.4.0");  // whose behaviour this has
  lua_setfield(lua, -2, "_VERSION");
}

}  // namespace chainring::engine
