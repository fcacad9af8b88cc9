// The library "cjson": its functions, and its settings, which are set back after each script.
#include "engine/script/libraries/json.h"

#include <climits>
#include <new>

#include "engine/script/environment.h"
#include "engine/script/interpreter.h"

namespace chainring::engine {
namespace {

// The upvalue of each function.
JsonSettings& json_settings(lua_State* lua) {
  return *static_cast<JsonSettings*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

int call_encode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  push_json_text(lua, json_settings(lua));
  return 1;
}

int call_decode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  size_t size = 0;
  const char* text = luaL_checklstring(lua, 1, &size);
  push_json_value(lua, json_settings(lua), {text, size});
  return 1;
}

JsonSettings& settings_to_change(lua_State* lua, int arguments) {
  luaL_argcheck(lua, lua_gettop(lua) <= arguments, arguments + 1, "found too many arguments");
  lua_settop(lua, arguments);
  return json_settings(lua);
}

// These change a setting unless the argument is nil, and push what it is then.

void change_number(lua_State* lua, int arg, int& setting, int least, int greatest) {
  if (!lua_isnil(lua, arg)) {
    const int value = luaL_checkint(lua, arg);
    if (value < least || value > greatest) {
      luaL_argerror(lua, 1, lua_pushfstring(lua, "expected integer between %d and %d", least, greatest));
    }
    setting = value;
  }
  lua_pushinteger(lua, setting);
}

void change_switch(lua_State* lua, JsonSettings::Switch& setting, bool has_null) {
  const char* const names[] = {"off", "on", has_null ? "null" : nullptr, nullptr};
  if (!lua_isnil(lua, 1)) {
    const int value = lua_isboolean(lua, 1) ? lua_toboolean(lua, 1) : luaL_checkoption(lua, 1, nullptr, names);
    setting = static_cast<JsonSettings::Switch>(value);
  }
  setting == JsonSettings::null ? lua_pushliteral(lua, "null") : lua_pushboolean(lua, setting);
}

template <int JsonSettings::* setting, int greatest = INT_MAX>
int configure_number(lua_State* lua) {
  change_number(lua, 1, settings_to_change(lua, 1).*setting, 1, greatest);
  return 1;
}

template <JsonSettings::Switch JsonSettings::* setting, bool has_null = false>
int configure_switch(lua_State* lua) {
  change_switch(lua, settings_to_change(lua, 1).*setting, has_null);
  return 1;
}

int configure_sparse_arrays(lua_State* lua) {
  JsonSettings& settings = settings_to_change(lua, 3);
  change_switch(lua, settings.encode_sparse_convert, false);
  change_number(lua, 2, settings.encode_sparse_ratio, 0, INT_MAX);
  change_number(lua, 3, settings.encode_sparse_safe, 0, INT_MAX);
  return 3;
}

int make_another(lua_State* lua);

// Replaces the settings on top of the stack by a library that has them.
void make_json_library(lua_State* lua) {
  static constexpr luaL_Reg kJsonFunctions[] = {
      {"encode", call_encode},
      {"decode", call_decode},
      {"encode_sparse_array", configure_sparse_arrays},
      {"encode_max_depth", configure_number<&JsonSettings::encode_max_depth>},
      {"decode_max_depth", configure_number<&JsonSettings::decode_max_depth>},
      {"encode_number_precision", configure_number<&JsonSettings::encode_number_precision, 14>},
      {"encode_keep_buffer", configure_switch<&JsonSettings::encode_keep_buffer>},
      {"encode_invalid_numbers", configure_switch<&JsonSettings::encode_invalid_numbers, true>},
      {"decode_invalid_numbers", configure_switch<&JsonSettings::decode_invalid_numbers>},
      {"new", make_another},
  };
  lua_newtable(lua);
  for (const auto& [name, function] : kJsonFunctions) {
    lua_pushvalue(lua, -2);
    lua_pushcclosure(lua, function, 1);
    lua_setfield(lua, -2, name);
  }
  lua_remove(lua, -2);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  lua_pushliteral(lua, "cjson");
  lua_setfield(lua, -2, "_NAME");
  lua_pushliteral(lua, "2.1.0");  // whose behaviour this has
  lua_setfield(lua, -2, "_VERSION");
}

// cjson.new(): a library with settings of its own.
int make_another(lua_State* lua) {
  new (lua_newuserdata(lua, sizeof(JsonSettings))) JsonSettings;
  make_json_library(lua);
  return 1;
}

}  // namespace

void push_json_library(lua_State* lua) {
  lua_pushlightuserdata(lua, &Interpreter::of(lua).json_settings);
  make_json_library(lua);
}

}  // namespace chainring::engine
