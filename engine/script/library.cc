#include "engine/script/library.h"

#include <string>
#include <utility>

#include <lua5.1/lua.hpp>

#include "base/check.h"
#include "base/text.h"
#include "engine/script/chunk.h"
#include "engine/script/environment.h"
#include "engine/script/first_line.h"
#include "engine/script/interpreter.h"
#include "engine/script/redis_library.h"

namespace chainring::engine {
namespace {

constexpr const char* kSourceName = "@user_function";
constexpr size_t kLibrariesMax = 1000;  // that an interpreter keeps loaded, with those that were deleted

// While a library's text runs, its functions are collected.
class Registering {
 public:
  Registering(Interpreter& interpreter, RegisteredFunctions& functions) : interpreter_(interpreter) {
    interpreter.registering = &functions;
  }
  ~Registering() { interpreter_.registering = nullptr; }
  Registering(const Registering&) = delete;
  Registering& operator=(const Registering&) = delete;

 private:
  Interpreter& interpreter_;
};

void drop_library(lua_State* lua, Interpreter::Library& library) {
  for (const auto& [name, reference] : library.functions) luaL_unref(lua, LUA_REGISTRYINDEX, reference);
  library = {};
}

// Runs the compiled text on top of the stack.
RegisteredFunctions run_library(lua_State* lua) {
  RegisteredFunctions functions;
  push_library_environment(lua);
  lua_setfenv(lua, -2);
  const Registering registering(Interpreter::of(lua), functions);
  lua_call(lua, 0, 0);
  return functions;
}

// ---- redis.register_function() ------------------------------------------------------------------------------------

// Text and numbers are both taken for text.
std::string text_at(lua_State* lua, int index) {
  size_t size = 0;
  const char* bytes = lua_tolstring(lua, index, &size);
  return {bytes, size};
}

int refuse(lua_State* lua, std::string_view why) {
  push_error(lua, concat("ERR ", why));
  return lua_error(lua);
}

uint8_t read_flags(lua_State* lua, int table) {
  uint8_t flags = 0;
  for (int i = 1;; ++i) {
    lua_rawgeti(lua, table, i);
    if (lua_isnil(lua, -1)) break;
    const uint8_t flag = lua_type(lua, -1) == LUA_TSTRING ? script_flag(text_at(lua, -1)) : uint8_t{0};
    if (flag == 0) refuse(lua, "unknown flag given");
    flags |= flag;
    lua_pop(lua, 1);
  }
  lua_pop(lua, 1);
  return flags;
}

// Reads one argument of the form {function_name = ..., callback = ...}. The callback is left on top of the stack.
LibraryFunction read_named_arguments(lua_State* lua) {
  LibraryFunction function;
  bool named = false;
  lua_settop(lua, 1);
  lua_pushnil(lua);  // the callback's place
  for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
    const std::string name = lua_type(lua, 3) == LUA_TSTRING ? text_at(lua, 3) : std::string();
    const bool is_text = lua_isstring(lua, 4) != 0;
    if (name == "function_name") {
      if (!is_text) refuse(lua, "function_name argument given to redis.register_function must be a string");
      function.name = text_at(lua, 4);
      named = true;
    } else if (name == "description") {
      if (!is_text) refuse(lua, "description argument given to redis.register_function must be a string");
      function.description = text_at(lua, 4);
    } else if (name == "callback") {
      if (!lua_isfunction(lua, 4)) {
        refuse(lua, "callback argument given to redis.register_function must be a function");
      }
      lua_pushvalue(lua, 4);
      lua_replace(lua, 2);
    } else if (name == "flags") {
      if (!lua_istable(lua, 4)) {
        refuse(lua, "flags argument to redis.register_function must be a table representing function flags");
      }
      function.flags = read_flags(lua, 4);
    } else {
      refuse(lua, "unknown argument given to redis.register_function");
    }
  }
  if (!named) refuse(lua, "redis.register_function must get a function name argument");
  if (lua_isnil(lua, 2)) refuse(lua, "redis.register_function must get a callback argument");
  return function;
}

LibraryFunction read_arguments(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count < 1 || count > 2) refuse(lua, "wrong number of arguments to redis.register_function");
  if (count == 1) {
    if (lua_istable(lua, 1)) return read_named_arguments(lua);
    refuse(lua,
           "calling redis.register_function with a single argument is only applicable to Lua table (representing named "
           "arguments).");
  }
  if (lua_isstring(lua, 1) == 0) refuse(lua, "first argument to redis.register_function must be a string");
  if (!lua_isfunction(lua, 2)) refuse(lua, "second argument to redis.register_function must be a function");
  return {text_at(lua, 1), std::nullopt, 0};
}

// ---- checks without a database ------------------------------------------------------------------------------------

// Gives a text some milliseconds.
class ShortRun final : public Activity {
 public:
  bool spend(size_t instructions) override {
    spent_ += instructions;
    return spent_ <= kInstructionsMax;
  }
  uint64_t random() override { return 0; }
  Micros clock() const override { return static_cast<Micros>(spent_); }

 private:
  static constexpr size_t kInstructionsMax = 2'000'000;
  size_t spent_ = 0;
};

// What one check is about.
struct Check {
  std::string_view code;
  std::string error;  // of compiling
  RegisteredFunctions functions;
};

int compile_only(lua_State* lua) {
  Check& check = *static_cast<Check*>(lua_touserdata(lua, 1));
  if (!load_source(lua, check.code, "@user_script")) check.error = text_at(lua, -1);
  return 0;
}

int compile_and_run(lua_State* lua) {
  Check& check = *static_cast<Check*>(lua_touserdata(lua, 1));
  if (load_source(lua, check.code, kSourceName)) {
    check.functions = run_library(lua);
  } else {
    check.error = text_at(lua, -1);
  }
  return 0;
}

Status rejected(std::string text) { return {ErrorCode::invalid_argument, std::move(text)}; }

}  // namespace

bool load_source(lua_State* lua, std::string_view code, const char* name) {
  const ChunkResult result = compile_chunk(lua, code, name);
  if (result == ChunkResult::refused) {
    lua_pushfstring(lua, "%s:1: %s", name + 1, lua_tostring(lua, -1));
    lua_remove(lua, -2);
  }
  return result == ChunkResult::compiled;
}

int register_function(lua_State* lua) {
  RegisteredFunctions* functions = Interpreter::of(lua).registering;
  if (functions == nullptr) refuse(lua, "redis.register_function can only be called on FUNCTION LOAD command");
  RegisteredFunction registered{read_arguments(lua), LUA_NOREF};
  if (!is_library_name(registered.function.name)) {
    push_error(lua, kBadLibraryName);
    return lua_error(lua);
  }
  const std::string name = registered.function.name;
  if (functions->contains(name)) refuse(lua, "Function already exists in the library");
  // The name and the description are copied out of the script's memory.
  const size_t copied = name.size() + (registered.function.description ? registered.function.description->size() : 0);
  Interpreter::of(lua).work(lua, copied / Interpreter::kBytesPerWork);
  lua_settop(lua, 2);
  registered.reference = luaL_ref(lua, LUA_REGISTRYINDEX);
  functions->emplace(name, std::move(registered));
  return 0;
}

void push_library_function(lua_State* lua, const std::shared_ptr<const FunctionLibrary>& library,
                           std::string_view function, const protocol::UserRef& user) {
  std::unordered_map<std::string, Interpreter::Library>& libraries = Interpreter::of(lua).libraries;
  const std::string key = user == nullptr ? library->name : concat(library->name, ' ', user->name());
  if (libraries.size() >= kLibrariesMax && !libraries.contains(key)) {
    for (auto& [name, old] : libraries) drop_library(lua, old);
    libraries.clear();
  }
  Interpreter::Library& loaded = libraries[key];
  if (loaded.library != library || loaded.user != user) {
    drop_library(lua, loaded);
    const Result<FirstLine> line = read_library_line(library->code);
    ASSERT(line.ok(), "load_library() has read this text");
    if (!load_source(lua, line->code, kSourceName)) lua_error(lua);
    for (const auto& [name, each] : run_library(lua)) loaded.functions.emplace(name, each.reference);
    loaded.library = library;
    loaded.user = user;
  }
  const auto at = loaded.functions.find(std::string(function));
  if (at == loaded.functions.end()) luaL_error(lua, "the library did not register this function when it was reloaded");
  lua_rawgeti(lua, LUA_REGISTRYINDEX, at->second);
}

Status check_script(std::string_view text) {
  const Result<FirstLine> line = read_script_line(text);
  if (!line.ok()) return line.status();
  Check check{line->code, {}, {}};
  Interpreter interpreter;
  ShortRun activity;
  const bool done = interpreter.run(activity, compile_only, &check);
  if (!done) check.error = interpreter.failure().message;
  if (check.error.empty()) return {};
  return rejected(concat("ERR Error compiling script (new function): ", check.error));
}

Result<FunctionLibrary> load_library(std::string_view code) {
  const Result<FirstLine> line = read_library_line(code);
  if (!line.ok()) return line.status();
  Check check{line->code, {}, {}};
  Interpreter interpreter;
  ShortRun activity;
  const bool done = interpreter.run(activity, compile_and_run, &check);
  if (!check.error.empty()) return rejected(concat("ERR Error compiling function: ", check.error));
  if (!done) {
    const std::string why = interpreter.ended() ? "ERR FUNCTION LOAD timeout" : interpreter.failure().message;
    return rejected(concat("ERR Error registering functions: ", why));
  }
  if (check.functions.empty()) return rejected("ERR No functions registered");
  FunctionLibrary library{line->library_name, std::string(code), {}};
  for (auto& [name, each] : check.functions) library.functions.push_back(std::move(each.function));
  return library;
}

}  // namespace chainring::engine
