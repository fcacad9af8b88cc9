// The library "redis" of scripts and functions.
#include "engine/script/redis_library.h"

#include <cmath>
#include <string>

#include "base/text.h"
#include "engine/script/environment.h"
#include "engine/script/library.h"
#include "engine/script/run.h"
#include "engine/script/sha1.h"
#include "protocol/redis_version.h"

namespace chainring::engine {
namespace {

constexpr int kLogLevels = 4;
constexpr int kReplicationFlags = 3;  // REPL_ALL

int raise(lua_State* lua, std::string_view text) {
  push_error(lua, concat("ERR ", text));
  return lua_error(lua);
}

// The run that the function `name` is called in. While a library is loaded, it does not exist.
Run& running(lua_State* lua, const char* name) {
  Interpreter& interpreter = Interpreter::of(lua);
  if (interpreter.registering != nullptr) {
    luaL_error(lua, "Script attempted to access nonexistent global variable '%s'", name);
  }
  return static_cast<Run&>(interpreter.activity());
}

std::string_view bytes_at(lua_State* lua, int index) {
  size_t size = 0;
  const char* bytes = lua_tolstring(lua, index, &size);
  return {bytes, size};
}

int call_command(lua_State* lua) { return running(lua, "call").call(lua, true); }
int call_command_protected(lua_State* lua) { return running(lua, "pcall").call(lua, false); }

int log_text(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count < 2) return raise(lua, "redis.log() requires two arguments or more.");
  if (lua_isnumber(lua, 1) == 0) return raise(lua, "First argument must be a number (log level).");
  const double level = lua_tonumber(lua, 1);
  if (!(level >= 0 && level < kLogLevels)) return raise(lua, "Invalid debug level.");
  std::string text;
  for (int i = 2; i <= count; ++i) {
    if (lua_isstring(lua, i) == 0) continue;
    if (i > 2) text.push_back(' ');
    Interpreter::of(lua).append(lua, text, bytes_at(lua, i));
  }
  if (Interpreter::of(lua).registering == nullptr) running(lua, "log").log(static_cast<int>(level), text);
  return 0;
}

int digest_text(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise(lua, "wrong number of arguments");
  const std::string digest = sha1_hex(lua_isstring(lua, 1) != 0 ? bytes_at(lua, 1) : std::string_view(),
                                      [lua] { Interpreter::of(lua).work(lua, Interpreter::kWorkPerValue); });
  lua_pushlstring(lua, digest.data(), digest.size());
  return 1;
}

// Both return their error instead of raising it.
bool has_one_string(lua_State* lua) {
  if (lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING) return true;
  push_error(lua, "ERR wrong number or type of arguments");
  return false;
}

// An error has a code: its first word, if there are two.
int error_reply(lua_State* lua) {
  if (!has_one_string(lua)) return 1;
  std::string_view text = bytes_at(lua, 1);
  if (text.starts_with('-')) text.remove_prefix(1);
  push_error(lua, text.find(' ') == std::string_view::npos ? concat("ERR ", text) : std::string(text));
  return 1;
}

int status_reply(lua_State* lua) {
  if (!has_one_string(lua)) return 1;
  lua_createtable(lua, 0, 1);
  lua_pushvalue(lua, 1);
  lua_setfield(lua, -2, "ok");
  return 1;
}

int set_version(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise(lua, "redis.setresp() requires one argument.");
  const double version = lua_tonumber(lua, 1);
  if (version != 2 && version != 3) return raise(lua, "RESP version must be 2 or 3.");
  running(lua, "setresp").set_version(version == 3 ? protocol::RespVersion::resp3 : protocol::RespVersion::resp2);
  return 0;
}

// What a script changes is always sent to all members.
int set_replication(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise(lua, "redis.set_repl() requires two arguments.");
  const double flags = std::trunc(lua_tonumber(lua, 1));
  if (flags >= 0 && flags <= kReplicationFlags) return 0;
  return raise(lua, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
}

int replicate_commands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

// Nobody debugs: no breakpoint is reached.
int reach_breakpoint(lua_State* lua) {
  lua_pushboolean(lua, 0);
  return 1;
}

int debug_text(lua_State*) { return 0; }

int check_command(lua_State* lua) { return running(lua, "acl_check_cmd").check(lua); }

constexpr luaL_Reg kForAll[] = {
    {"call", call_command},   {"pcall", call_command_protected}, {"log", log_text},
    {"sha1hex", digest_text}, {"error_reply", error_reply},      {"status_reply", status_reply},
    {"setresp", set_version}, {"set_repl", set_replication},     {"acl_check_cmd", check_command},
    {nullptr, nullptr}};
constexpr luaL_Reg kForScripts[] = {{"replicate_commands", replicate_commands},
                                    {"breakpoint", reach_breakpoint},
                                    {"debug", debug_text},
                                    {nullptr, nullptr}};
constexpr luaL_Reg kForFunctions[] = {{"register_function", register_function}, {nullptr, nullptr}};

struct Constant {
  const char* name;
  int value;
};
constexpr Constant kConstants[] = {{"LOG_DEBUG", 0},  {"LOG_VERBOSE", 1},
                                   {"LOG_NOTICE", 2}, {"LOG_WARNING", 3},
                                   {"REPL_NONE", 0},  {"REPL_AOF", 1},
                                   {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2},
                                   {"REPL_ALL", 3},   {"REDIS_VERSION_NUM", protocol::kRedisVersionNumber}};

void push_library(lua_State* lua, const luaL_Reg* more) {
  lua_newtable(lua);
  luaL_register(lua, nullptr, kForAll);
  luaL_register(lua, nullptr, more);
  for (const auto& [name, value] : kConstants) {
    lua_pushinteger(lua, value);
    lua_setfield(lua, -2, name);
  }
  lua_pushlstring(lua, protocol::kRedisVersion.data(), protocol::kRedisVersion.size());
  lua_setfield(lua, -2, "REDIS_VERSION");
}

}  // namespace

void push_error(lua_State* lua, std::string_view text) {
  lua_createtable(lua, 0, 2);
  lua_pushlstring(lua, text.data(), text.size());
  lua_setfield(lua, -2, "err");
  // Redis has this field too; scripts that print errors show it.
  lua_pushboolean(lua, 1);
  lua_setfield(lua, -2, "ignore_error_stats_update");
}

void push_redis_library(lua_State* lua) { push_library(lua, kForScripts); }
void push_redis_library_for_functions(lua_State* lua) { push_library(lua, kForFunctions); }

}  // namespace chainring::engine
