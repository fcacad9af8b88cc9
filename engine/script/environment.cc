#include "engine/script/environment.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/script/chunk.h"
#include "engine/script/interpreter.h"

extern "C" int luaopen_bit(lua_State* lua);  // its header forgets that it is in C

namespace chainring::engine {
namespace {

using Original = Interpreter::Original;

// Keys of registry entries and marks: only their addresses count.
const char kRealTable = 0;
const char kScriptGlobals = 0;
const char kLibraryEnvironment = 0;

constexpr const char* kReadOnly = "Attempt to modify a readonly table";

int refuse_write(lua_State* lua) { return luaL_error(lua, kReadOnly); }

// Lua's own function, unless it is about a read-only table.
template <Original which>
int write_unless_read_only(lua_State* lua) {
  check_writable(lua);
  return Interpreter::of(lua).original(which)(lua);
}

int raw_get(lua_State* lua) {
  if (push_real_table(lua, 1)) lua_replace(lua, 1);
  return Interpreter::of(lua).original(Original::raw_get)(lua);
}

int get_metatable(lua_State* lua) {
  luaL_checkany(lua, 1);
  if (!push_real_table(lua, 1)) return Interpreter::of(lua).original(Original::get_metatable)(lua);
  lua_pushnil(lua);
  return 1;
}

int next_pair(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_settop(lua, 2);
  if (push_real_table(lua, 1)) lua_replace(lua, 1);
  if (lua_next(lua, 1) != 0) return 2;
  lua_pushnil(lua);
  return 1;
}

int all_pairs(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_pushvalue(lua, lua_upvalueindex(1));  // next_pair
  lua_pushvalue(lua, 1);
  lua_pushnil(lua);
  return 3;
}

// Passes the error on when the script has ended. Errors of redis.call() are tables; pcall returns their text.
int call_protected(lua_State* lua) {
  luaL_checkany(lua, 1);
  const int status = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0);
  if (status == 0) {
    lua_pushboolean(lua, 1);
    lua_insert(lua, 1);
    return lua_gettop(lua);
  }
  if (Interpreter::of(lua).ended()) return lua_error(lua);
  if (lua_istable(lua, -1)) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, -2);
    if (lua_isstring(lua, -1)) {
      lua_replace(lua, -2);
    } else {
      lua_pop(lua, 1);
    }
  }
  lua_pushboolean(lua, 0);
  lua_insert(lua, -2);
  return 2;
}

// The handler runs after the call, not within it: there it would not be counted.
int call_with_handler(lua_State* lua) {
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  lua_pushvalue(lua, 1);
  if (lua_pcall(lua, 0, LUA_MULTRET, 0) == 0) {
    lua_pushboolean(lua, 1);
    lua_replace(lua, 2);
    return lua_gettop(lua) - 1;
  }
  const Interpreter& interpreter = Interpreter::of(lua);
  if (interpreter.ended()) return lua_error(lua);
  lua_pushvalue(lua, 2);
  lua_insert(lua, -2);
  if (lua_pcall(lua, 1, 1, 0) != 0 && interpreter.ended()) return lua_error(lua);
  lua_pushboolean(lua, 0);
  lua_insert(lua, -2);
  return 2;
}

int load_text(lua_State* lua, std::string_view text, const char* name) {
  if (compile_chunk(lua, text, name) == ChunkResult::compiled) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

int load_string(lua_State* lua) {
  size_t size = 0;
  const char* text = luaL_checklstring(lua, 1, &size);
  return load_text(lua, {text, size}, luaL_optstring(lua, 2, text));
}

// Reads all pieces first, so that no script code runs while Lua's parser is active (CVE-2025-49844).
int load_pieces(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  const char* name = luaL_optstring(lua, 2, "=(load)");
  std::string text;
  while (true) {
    {
      const Interpreter::HeldText held(Interpreter::of(lua), text);
      lua_pushvalue(lua, 1);
      lua_call(lua, 0, 1);
    }
    if (lua_isnil(lua, -1)) break;
    size_t size = 0;
    const char* piece = lua_tolstring(lua, -1, &size);
    if (piece == nullptr) return luaL_error(lua, "reader function must return a string");
    if (size == 0) break;
    Interpreter::of(lua).append(lua, text, {piece, size});
    lua_pop(lua, 1);
  }
  return load_text(lua, text, name);
}

// Scripts may ask for the memory in use. The collector stays as it is, since the next script uses it too.
int collect_garbage(lua_State* lua) {
  static const char* const kOptions[] = {"collect", "stop",     "restart",    "count",
                                         "step",    "setpause", "setstepmul", nullptr};
  const std::string_view option = kOptions[luaL_checkoption(lua, 1, "collect", kOptions)];
  if (option == "count") {
    lua_pushnumber(lua, lua_gc(lua, LUA_GCCOUNT, 0) + lua_gc(lua, LUA_GCCOUNTB, 0) / 1024.0);
  } else if (option == "step") {
    lua_pushboolean(lua, 1);
  } else {
    lua_pushinteger(lua, 0);
  }
  return 1;
}

// Lua's own function, which goes once over the string that it gets first.
template <Original which, size_t items_per_work>
int counted(lua_State* lua) {
  Interpreter& interpreter = Interpreter::of(lua);
  interpreter.work(lua, lua_objlen(lua, 1) / items_per_work);
  return interpreter.original(which)(lua);
}

// bit.tohex negates a negative number of digits. For -2^31 that overflows, and the function writes far outside its
// buffer (CVE-2024-31449). It prints 8 digits at most, so clamping the number changes no other result.
int to_hex(lua_State* lua) {
  constexpr int32_t kDigitsMax = 8;
  if (lua_isnumber(lua, 2) != 0) {
    // The bit library's conversion: after this addition, the low 32 bits of the double are the number modulo 2^32.
    constexpr double kShift = 0x1.8p52;
    const auto digits = static_cast<int32_t>(std::bit_cast<uint64_t>(lua_tonumber(lua, 2) + kShift));
    lua_pushinteger(lua, std::clamp(digits, -kDigitsMax, kDigitsMax));
    lua_replace(lua, 2);
  }
  return Interpreter::of(lua).original(Original::to_hex)(lua);
}

// The generator of POSIX' drand48(), as Redis' scripts have it: the same seeds give the same numbers.
double next_random(Interpreter& interpreter) {
  constexpr uint64_t kStateMask = (uint64_t{1} << 48) - 1;
  if (!interpreter.random_seeded) {
    interpreter.random_seeded = true;
    interpreter.random_state = interpreter.activity().random() & kStateMask;
  }
  interpreter.random_state = (interpreter.random_state * 0x5deece66d + 0xb) & kStateMask;
  return static_cast<double>((interpreter.random_state >> 17) % INT32_MAX) / INT32_MAX;
}

int random_number(lua_State* lua) {
  const double random = next_random(Interpreter::of(lua));
  const int count = lua_gettop(lua);
  if (count == 0) {
    lua_pushnumber(lua, random);
    return 1;
  }
  if (count > 2) return luaL_error(lua, "wrong number of arguments");
  const double least = count == 2 ? luaL_checkint(lua, 1) : 1;
  const double greatest = luaL_checkint(lua, count);
  luaL_argcheck(lua, least <= greatest, count, "interval is empty");
  lua_pushnumber(lua, std::floor(random * (greatest - least + 1)) + least);
  return 1;
}

int seed_random(lua_State* lua) {
  Interpreter& interpreter = Interpreter::of(lua);
  interpreter.random_state = uint64_t{static_cast<uint32_t>(luaL_checkint(lua, 1))} << 16 | 0x330e;
  interpreter.random_seeded = true;
  return 0;
}

int clock_seconds(lua_State* lua) {
  lua_pushnumber(lua, static_cast<double>(Interpreter::of(lua).activity().clock()) / kMicrosPerSecond);
  return 1;
}

int missing_global(lua_State* lua) {
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'", lua_tostring(lua, 2));
}

struct NamedFunction {
  const char* name;
  lua_CFunction function;
};

template <size_t count>
void set_functions(lua_State* lua, const NamedFunction (&functions)[count]) {
  for (const auto& [name, function] : functions) {
    lua_pushcfunction(lua, function);
    lua_setfield(lua, -2, name);
  }
}

void remember(lua_State* lua, Original which, const char* library, const char* name) {
  lua_getglobal(lua, library);
  lua_getfield(lua, -1, name);
  Interpreter::of(lua).originals[static_cast<size_t>(which)] = lua_tocfunction(lua, -1);
  lua_pop(lua, 2);
}

void remember_originals(lua_State* lua) {
  remember(lua, Original::get_metatable, "_G", "getmetatable");
  remember(lua, Original::set_metatable, "_G", "setmetatable");
  remember(lua, Original::raw_set, "_G", "rawset");
  remember(lua, Original::raw_get, "_G", "rawget");
  remember(lua, Original::create, "coroutine", "create");
  remember(lua, Original::sort, "table", "sort");
  remember(lua, Original::for_each, "table", "foreach");
  remember(lua, Original::for_each_index, "table", "foreachi");
  remember(lua, Original::to_hex, "bit", "tohex");
  remember(lua, Original::upper, "string", "upper");
  remember(lua, Original::lower, "string", "lower");
  remember(lua, Original::reverse, "string", "reverse");
}

void open_library(lua_State* lua, const char* name, lua_CFunction open) {
  lua_pushcfunction(lua, open);
  lua_pushstring(lua, name);
  lua_call(lua, 1, 0);
}

// Opens Lua's own libraries and replaces what scripts may not have as it is.
void open_libraries(lua_State* lua) {
  open_library(lua, "", luaopen_base);
  open_library(lua, LUA_STRLIBNAME, luaopen_string);
  open_library(lua, LUA_TABLIBNAME, luaopen_table);
  open_library(lua, LUA_MATHLIBNAME, luaopen_math);
  open_library(lua, "bit", luaopen_bit);
  remember_originals(lua);

  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  set_functions(lua, {{"setmetatable", write_unless_read_only<Original::set_metatable>},
                      {"rawset", write_unless_read_only<Original::raw_set>},
                      {"getmetatable", get_metatable},
                      {"rawget", raw_get},
                      {"next", next_pair},
                      {"unpack", unpack_elements},
                      {"pcall", call_protected},
                      {"xpcall", call_with_handler},
                      {"load", load_pieces},
                      {"loadstring", load_string},
                      {"collectgarbage", collect_garbage}});
  lua_pushcfunction(lua, next_pair);
  lua_pushcclosure(lua, all_pairs, 1);
  lua_setfield(lua, -2, "pairs");
  lua_pop(lua, 1);

  lua_getglobal(lua, "coroutine");
  replace_resuming_functions(lua);
  lua_getglobal(lua, "table");
  replace_table_functions(lua);
  lua_getglobal(lua, "bit");
  set_functions(lua, {{"tohex", to_hex}});
  lua_getglobal(lua, "math");
  set_functions(lua, {{"random", random_number}, {"randomseed", seed_random}});
  lua_newtable(lua);
  set_functions(lua, {{"clock", clock_seconds}});
  lua_setglobal(lua, "os");
  lua_getglobal(lua, "string");
  replace_searching_functions(lua);
  constexpr size_t kMappedPerWork = 8;  // bytes
  set_functions(lua, {{"upper", counted<Original::upper, kMappedPerWork>},
                      {"lower", counted<Original::lower, kMappedPerWork>},
                      {"reverse", counted<Original::reverse, kMappedPerWork>}});
  lua_pushnil(lua);
  lua_setfield(lua, -2, "dump");
  lua_pop(lua, 5);
}

constexpr const char* kLibraries[] = {"string", "table", "math",     "bit",   "coroutine",
                                      "os",     "cjson", "cmsgpack", "struct"};
constexpr const char* kFunctions[] = {
    "_VERSION", "assert", "collectgarbage", "error",  "gcinfo",   "getmetatable", "ipairs", "load",
    "next",     "pairs",  "loadstring",     "pcall",  "rawequal", "rawget",       "rawset", "select",
    "tonumber", "type",   "setmetatable",   "unpack", "tostring", "xpcall"};

// Pushes the real table of globals, and puts its read-only table behind it. The library "redis" is on top before.
void make_globals(lua_State* lua) {
  lua_newtable(lua);
  lua_insert(lua, -2);
  make_read_only(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -3, "server");  // Valkey's name for the same table
  lua_setfield(lua, -2, "redis");
  for (const char* name : kFunctions) {
    lua_getglobal(lua, name);
    lua_setfield(lua, -2, name);
  }
  for (const char* name : kLibraries) {
    lua_getglobal(lua, name);
    lua_setfield(lua, -2, name);
  }
  lua_newtable(lua);
  lua_pushcfunction(lua, missing_global);
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, -2);
  lua_pushvalue(lua, -1);
  make_read_only(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -3, "_G");
}

// ("").x is string.x. What getmetatable("") returns can be read as in Redis.
void protect_strings(lua_State* lua) {
  lua_pushliteral(lua, "");
  lua_getmetatable(lua, -1);
  lua_newtable(lua);
  lua_getglobal(lua, "string");
  lua_setfield(lua, -2, "__index");
  make_read_only(lua);
  lua_setfield(lua, -2, "__metatable");
  lua_pop(lua, 2);
}

void push_registered(lua_State* lua, const char& key) {
  lua_pushlightuserdata(lua, const_cast<char*>(&key));
  lua_rawget(lua, LUA_REGISTRYINDEX);
}

void register_top(lua_State* lua, const char& key) {
  lua_pushlightuserdata(lua, const_cast<char*>(&key));
  lua_insert(lua, -2);
  lua_rawset(lua, LUA_REGISTRYINDEX);
}

}  // namespace

bool push_real_table(lua_State* lua, int index) {
  if (lua_getmetatable(lua, index) == 0) return false;
  lua_pushlightuserdata(lua, const_cast<char*>(&kRealTable));
  lua_rawget(lua, -2);
  lua_remove(lua, -2);
  if (lua_istable(lua, -1)) return true;
  lua_pop(lua, 1);
  return false;
}

void check_writable(lua_State* lua) {
  if (!push_real_table(lua, 1)) return;
  lua_pushstring(lua, kReadOnly);
  lua_error(lua);
}

void make_read_only(lua_State* lua) {
  lua_newtable(lua);
  lua_createtable(lua, 0, 4);
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  lua_pushcfunction(lua, refuse_write);
  lua_setfield(lua, -2, "__newindex");
  lua_pushboolean(lua, 0);
  lua_setfield(lua, -2, "__metatable");
  lua_pushlightuserdata(lua, const_cast<char*>(&kRealTable));
  lua_pushvalue(lua, -4);
  lua_rawset(lua, -3);
  lua_setmetatable(lua, -2);
  lua_remove(lua, -2);
}

void push_script_globals(lua_State* lua) { push_registered(lua, kScriptGlobals); }
void push_library_environment(lua_State* lua) { push_registered(lua, kLibraryEnvironment); }

void make_environment(lua_State* lua) {
  open_libraries(lua);
  push_json_library(lua);
  lua_setglobal(lua, "cjson");
  push_msgpack_library(lua);
  lua_setglobal(lua, "cmsgpack");
  push_struct_library(lua);
  lua_setglobal(lua, "struct");
  for (const char* name : kLibraries) {
    lua_getglobal(lua, name);
    make_read_only(lua);
    lua_setglobal(lua, name);
  }
  protect_strings(lua);

  push_redis_library_for_functions(lua);
  make_globals(lua);
  register_top(lua, kLibraryEnvironment);
  lua_pop(lua, 1);

  push_redis_library(lua);
  make_globals(lua);
  lua_replace(lua, LUA_GLOBALSINDEX);
  register_top(lua, kScriptGlobals);
  // The table of loaded modules leads to the libraries as they were.
  lua_pushnil(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, "_LOADED");
}

}  // namespace chainring::engine
