#include "engine/script/interpreter.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "engine/script/conversion.h"
#include "engine/script/environment.h"
#include "engine/script/long_strings.h"

namespace chainring::engine {
namespace {

// A single instruction may go over all that the script has in memory. So the more that is, the more often the
// instructions are counted.
constexpr int kPeriodMax = 1000;
constexpr size_t kSmallMemory = size_t{512} << 10;

int period_for(size_t memory) {
  if (memory <= kSmallMemory) return kPeriodMax;
  return std::max(1, static_cast<int>(kPeriodMax * kSmallMemory / memory));
}

// A larger block takes a millisecond or more to be moved, or to get its pages.
constexpr size_t kLargeBlockBytes = size_t{4} << 20;

// The stack's lowest places, which stay.
constexpr int kFailureHandler = 1;
constexpr int kBody = 2;

// As many steps of Lua's collector as take less than a millisecond.
constexpr int kCollectedKilobytes = 100;

}  // namespace

// Lua's collector, its compiler and its own C functions run no instructions. They give way here.
void* Interpreter::allocate(void* self, void* block, size_t old_size, size_t new_size) {
  if (block == nullptr && new_size == 0) return nullptr;  // the parts that a table does not have
  auto& interpreter = *static_cast<Interpreter*>(self);
  interpreter.goes_on(kWorkPerValue + (new_size < kLargeBlockBytes ? new_size / kBytesPerWork : 0));
  if (new_size == 0) {
    std::free(block);
    interpreter.used_ -= old_size;
    return nullptr;
  }
  const size_t used = interpreter.used_ - old_size + new_size;
  if (new_size > old_size && used > interpreter.limit_) return nullptr;
  const bool in_parts = new_size >= kLargeBlockBytes && new_size > old_size && interpreter.limit_ != SIZE_MAX;
  void* moved = in_parts           ? interpreter.grow_in_parts(block, old_size, new_size)
                : block == nullptr ? std::malloc(new_size)
                                   : std::realloc(block, new_size);
  if (moved == nullptr) return new_size > old_size ? nullptr : block;
  interpreter.used_ = used;
  if (used > interpreter.alarm_) {
    interpreter.alarm_ = 2 * used;
    interpreter.count_next_instruction();
  }
  return moved;
}

// Lua fills the block at once, which is several times faster when its pages are there. nullptr: the activity has ended.
void* Interpreter::grow_in_parts(void* block, size_t old_size, size_t new_size) {
  constexpr size_t kPageBytes = 4096;  // no system has smaller pages, so each page is touched
  auto* const grown = static_cast<char*>(std::malloc(new_size));
  if (grown == nullptr) return nullptr;
  for (size_t at = 0; at < new_size; at += kPageBytes) {
    grown[at] = 0;
    if (at < old_size) std::memcpy(grown + at, static_cast<char*>(block) + at, std::min(kPageBytes, old_size - at));
    if (goes_on(kPageBytes / kBytesPerWork)) continue;
    std::free(grown);
    return nullptr;
  }
  std::free(block);
  return grown;
}

bool Interpreter::reserve_stack(lua_State* thread, int values) {
  const size_t limit = std::exchange(limit_, SIZE_MAX);
  const bool fits = lua_checkstack(thread, values) != 0;
  limit_ = limit;
  return fits;
}

void Interpreter::count_next_instruction() {
  period_ = 1;
  lua_sethook(thread_, count, LUA_MASKCOUNT, 1);
}

Interpreter::Interpreter() {
  lua_ = lua_newstate(allocate, this);
  ASSERT(lua_ != nullptr, "there is memory for an empty state");
  const int status = lua_cpcall(lua_, prepare, nullptr);
  ASSERT(status == 0, "the environment can be made");
  thread_ = lua_;
  period_ = kPeriodMax;
  lua_sethook(lua_, count, LUA_MASKCOUNT, period_);
  lua_pushcfunction(lua_, note_failure);
  lua_pushnil(lua_);  // kBody
}

int Interpreter::prepare(lua_State* lua) {
  check_string_table(lua);
  // Lua creates these messages outside of any protected call, and calls exit() if that fails for lack of memory.
  // Strings are interned, so creating one that the registry already holds allocates nothing.
  for (const char* message : {"error in error handling", "C stack overflow"}) {
    lua_pushboolean(lua, 1);
    lua_setfield(lua, LUA_REGISTRYINDEX, message);
  }
  make_environment(lua);
  return 0;
}

Interpreter::~Interpreter() {
  alarm_ = SIZE_MAX;
  lua_close(lua_);
}

bool Interpreter::collect_some() {
  const bool ended_round = lua_gc(lua_, LUA_GCSTEP, kCollectedKilobytes) != 0;
  if (ended_round) ++rounds_;
  return ended_round;
}

bool Interpreter::run(Activity& activity, lua_CFunction body, void* argument) {
  ASSERT(activity_ == nullptr, "an interpreter runs one script at a time");
  activity_ = &activity;
  ended_ = false;
  random_seeded = false;
  json_settings = {};
  worked_ = 0;
  text_bytes_ = 0;
  failure_.message.clear();
  rounds_ = 0;
  if (body != body_) {
    push_names(lua_);
    lua_pushcclosure(lua_, body, kNameUpvalues);
    lua_replace(lua_, kBody);
    body_ = body;
  }
  lua_pushvalue(lua_, kBody);
  lua_pushlightuserdata(lua_, argument);
  limit_ = activity.memory_max();
  alarm_ = std::max(2 * used_, kSmallMemory);
  const int status = lua_pcall(lua_, 1, 0, kFailureHandler);
  // Without a message the handler was not called: there was no memory, or no stack for it.
  if (status != 0 && !ended_ && failure_.message.empty()) {
    const char* message = lua_tostring(lua_, -1);
    failure_ = {concat("ERR ", message == nullptr ? "the script failed" : message), {}, 0};
  }
  lua_settop(lua_, kBody);
  // Outside of a call, Lua would end the process when it gets no memory.
  limit_ = SIZE_MAX;
  alarm_ = SIZE_MAX;
  activity_ = nullptr;
  if (used_ > kSmallMemory) drop_arguments();
  return status == 0 && !ended_;
}

// Otherwise long ones would stay until the next script has its own.
void Interpreter::drop_arguments() {
  push_script_globals(lua_);
  for (const char* name : {"KEYS", "ARGV"}) {
    lua_pushstring(lua_, name);
    lua_pushnil(lua_);
    lua_rawset(lua_, -3);
  }
  lua_settop(lua_, kBody);
}

// Called with the error where it is raised, so that the line is still known.
int Interpreter::note_failure(lua_State* lua) {
  Interpreter& self = of(lua);
  Failure& failure = self.failure_;
  failure = {};
  lua_Debug where;
  bool known = lua_getstack(lua, 1, &where) != 0 && lua_getinfo(lua, "Sl", &where) != 0;
  if (known && std::string_view(where.what) == "C") {
    known = lua_getstack(lua, 2, &where) != 0 && lua_getinfo(lua, "Sl", &where) != 0;
  }
  if (known) {
    failure.source = where.source;
    failure.line = where.currentline;
  }
  if (self.ended_) return 1;
  if (lua_istable(lua, 1)) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, 1);
    const char* message = lua_tostring(lua, -1);
    failure.message = message == nullptr ? "ERR the script raised a table that has no 'err' field" : message;
    return 1;
  }
  const char* message = lua_tostring(lua, 1);
  failure.message = concat("ERR ", message == nullptr ? luaL_typename(lua, 1) : message);
  return 1;
}

void Interpreter::count(lua_State* lua, lua_Debug*) {
  Interpreter& self = of(lua);
  self.text_bytes_ = 0;
  const int period = period_for(self.used_);
  const auto spent = static_cast<size_t>(self.period_);
  if (period != self.period_) {
    self.period_ = period;
    lua_sethook(lua, count, LUA_MASKCOUNT, period);
  }
  if (self.ended_ || !self.activity_->spend(spent)) self.end(lua);
}

int Interpreter::end(lua_State* lua) {
  ended_ = true;
  lua_pushliteral(lua, "the script was ended");
  return lua_error(lua);
}

bool Interpreter::tell_work() {
  if (activity_ == nullptr || (!ended_ && activity_->spend(worked_))) {
    worked_ = 0;
    return true;
  }
  // The allocator cannot raise an error. The next instruction or work() does.
  ended_ = true;
  count_next_instruction();
  return false;
}

}  // namespace chainring::engine
