// Lua's virtual machine notes in each call frame how many results the caller wants, but no function of its API returns
// that number. Distributions do not ship Lua's private headers, so the beginnings of their structs are repeated here.
// They are the same in all releases of Lua 5.1, which is no longer developed.
#include "engine/script/ignored_results.h"

#include <cstddef>
#include <cstring>

#include <lua5.1/lua.hpp>

namespace chainring::engine {
namespace {

static_assert(LUA_VERSION_NUM == 501);

struct LuaStackValue {  // TValue
  lua_Number value;
  int type;
};

struct LuaCallFrame {  // CallInfo
  const LuaStackValue* base;
  const LuaStackValue* function;
  const LuaStackValue* top;
  const void* saved_instruction;
  int wanted_results;
};

struct LuaThreadHead {  // lua_State
  const void* next;
  unsigned char type, marked, status;
  const LuaStackValue* top;
  const LuaStackValue* base;
  const void* shared;
  const void* frame;
};

}  // namespace

// A library with another layout fails the comparisons, and then every call counts as used.
bool ignores_results(lua_State* lua) {
  LuaThreadHead thread{};
  std::memcpy(&thread, static_cast<const void*>(lua), sizeof(thread));
  if (thread.type != LUA_TTHREAD || thread.top - thread.base != lua_gettop(lua)) return false;
  LuaCallFrame frame{};
  std::memcpy(&frame, thread.frame, sizeof(frame));
  return frame.base == thread.base && frame.function + 1 == frame.base && frame.wanted_results == 0;
}

}  // namespace chainring::engine
