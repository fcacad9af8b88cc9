// A Lua state that is used again and again: its memory is bounded, and whoever runs something in it is asked again and
// again whether to go on. What scripts find in it is made by engine/script/environment.h.
//
// Lua is compiled as C++, so that its errors are exceptions and the frames that they pass free what they hold. No other
// exception may pass through Lua, which would swallow it.
//
// Thread-safety: none. Lifetime: `lua_State*` and references until the interpreter is destroyed.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include <lua5.1/lua.hpp>

#include "base/result.h"
#include "base/time.h"
#include "engine/keyspace/undo.h"
#include "engine/paced_copy.h"
#include "engine/script/catalogue.h"
#include "engine/script/libraries/json.h"
#include "protocol/users/users.h"

namespace chainring::engine {

// What runs in an interpreter at the moment.
class Activity {
 public:
  virtual ~Activity() = default;
  // About so many instructions have run since the last time. Returns whether to go on. May not throw.
  // Lua's allocator calls it too, so it may not use the interpreter.
  [[nodiscard]] virtual bool spend(size_t instructions) = 0;
  [[nodiscard]] virtual uint64_t random() = 0;
  // For os.clock(): the processor's time, which goes on with the instructions.
  [[nodiscard]] virtual Micros clock() const = 0;
  // Of its strings and tables. When it needs more, it gets Lua's error "not enough memory".
  [[nodiscard]] virtual size_t memory_max() const { return size_t{128} << 20; }
};

// A function that a library has registered while it was loaded.
struct RegisteredFunction {
  LibraryFunction function;
  int reference = LUA_NOREF;
};
using RegisteredFunctions = std::map<std::string, RegisteredFunction>;  // by name

class Interpreter {
 public:
  Interpreter();
  ~Interpreter();
  Interpreter(const Interpreter&) = delete;
  Interpreter& operator=(const Interpreter&) = delete;

  [[nodiscard]] static Interpreter& of(lua_State* lua) {
    void* self = nullptr;
    lua_getallocf(lua, &self);
    return *static_cast<Interpreter*>(self);
  }
  [[nodiscard]] lua_State* lua() const { return lua_; }
  [[nodiscard]] size_t memory_bytes() const { return used_; }
  // The text that a C function is putting together outside of Lua's memory.
  [[nodiscard]] size_t text_bytes() const { return text_bytes_; }
  // What the activity may use. Texts that are put together outside of Lua's memory have the same limit.
  [[nodiscard]] size_t memory_max() const { return limit_; }
  // Frees a part of what no script can reach any more. Returns whether that ended a round over all memory.
  bool collect_some();
  // How many rounds have ended since the last run.
  [[nodiscard]] int rounds() const { return rounds_; }

  // The error of a call, as Redis' clients get to see it.
  struct Failure {
    std::string message;  // with its code: "ERR user_script:1: ..."
    std::string source;   // "@user_script", or empty when it is not known
    int line = 0;
  };
  // Runs `body` with `argument` as a light userdata. Returns whether it came to its end; else failure() says more, or
  // ended() that the activity did not want to go on.
  [[nodiscard]] bool run(Activity& activity, lua_CFunction body, void* argument);
  [[nodiscard]] const Failure& failure() const { return failure_; }

  // Once it has ended, nothing that the script does may catch errors: pcall and the like pass them on.
  [[nodiscard]] bool ended() const { return ended_; }
  // Raises a Lua error that ends the activity.
  int end(lua_State* lua);
  // A C function that may take long says how much it has done, in units of about an instruction.
  void work(lua_State* lua, size_t amount) {
    if (!goes_on(amount)) end(lua);
  }
  // The same as work(), for callers that must not raise an error. Returns false once the activity has ended.
  bool goes_on(size_t amount) {
    constexpr size_t kWorkPiece = 10'000;  // the activity is told so much at once
    worked_ += amount;
    return worked_ < kWorkPiece || tell_work();
  }
  static constexpr size_t kWorkPerValue = 4;   // that is read, written, allocated or freed
  static constexpr size_t kBytesPerWork = 64;  // that are copied
  // For texts that are put together outside of Lua's memory. It counts as the work on one value, and on its bytes.
  void append(lua_State* lua, std::string& out, std::string_view text) {
    if (out.size() + text.size() > limit_) luaL_error(lua, "not enough memory");
    text_bytes_ = out.size() + text.size();
    const size_t last = append_in_parts(out, text, [&] { work(lua, kBytesPerPace / kBytesPerWork); });
    work(lua, kWorkPerValue + last / kBytesPerWork);
  }

  // While a C function calls back into the script, the text that it has built so far counts against the script's
  // memory. Otherwise each of 200 nested calls could hold a text as large as the limit.
  class HeldText {
   public:
    HeldText(Interpreter& interpreter, const std::string& text)
        : interpreter_(interpreter), bytes_(std::min(text.size(), interpreter.limit_)) {
      interpreter_.limit_ -= bytes_;
    }
    ~HeldText() { interpreter_.limit_ += bytes_; }
    HeldText(const HeldText&) = delete;
    HeldText& operator=(const HeldText&) = delete;

   private:
    Interpreter& interpreter_;
    size_t bytes_;
  };

  // Like lua_checkstack(), but it raises no error, so it is safe for a coroutine that is not running. The stack may
  // grow beyond memory_max(). Returns false if Lua allows no such number of values.
  [[nodiscard]] bool reserve_stack(lua_State* thread, int values);

  [[nodiscard]] Activity& activity() const { return *activity_; }

  // While a thread (coroutine) runs, it is the one whose instructions are counted.
  class RunningThread {
   public:
    RunningThread(Interpreter& interpreter, lua_State* thread)
        : interpreter_(interpreter), before_(interpreter.thread_) {
      interpreter.thread_ = thread;
    }
    ~RunningThread() { interpreter_.thread_ = before_; }
    RunningThread(const RunningThread&) = delete;
    RunningThread& operator=(const RunningThread&) = delete;

   private:
    Interpreter& interpreter_;
    lua_State* before_;
  };

  // For the functions of engine/script/environment.h. -------------------------------------------------------------

  // Lua's own functions, which stand behind some of ours.
  enum class Original : uint8_t {
    get_metatable,
    set_metatable,
    raw_set,
    raw_get,
    create,
    sort,
    for_each,
    for_each_index,
    to_hex,
    upper,
    lower,
    reverse,
    count_
  };
  std::array<lua_CFunction, static_cast<size_t>(Original::count_)> originals{};
  [[nodiscard]] lua_CFunction original(Original which) const { return originals[static_cast<size_t>(which)]; }
  // The state of math.random, and whether it has one: each script begins anew.
  uint64_t random_state = 0;
  bool random_seeded = false;
  JsonSettings json_settings;  // each script begins anew
  // Where redis.register_function adds; nullptr: no library is being loaded.
  RegisteredFunctions* registering = nullptr;

  // For engine/script/run.h, so that each script finds room that is there already. --------------------------------
  struct Room {
    std::vector<std::string_view> args;
    std::vector<size_t> positions;
    std::string reply;
    std::string scratch;
    Undo undo;
  };
  Room room;
  std::unordered_map<uint64_t, int> scripts;  // references to compiled scripts, by Script::number
  struct Library {
    std::shared_ptr<const FunctionLibrary> library;
    protocol::UserRef user;                          // for whom it was loaded; nullptr: for all who are not limited
    std::unordered_map<std::string, int> functions;  // references, by name
  };
  std::unordered_map<std::string, Library> libraries;  // by their names, followed by the name of a limited user

 private:
  static void* allocate(void* self, void* block, size_t old_size, size_t new_size);
  static void count(lua_State* lua, lua_Debug* info);
  static int note_failure(lua_State* lua);
  static int prepare(lua_State* lua);
  void drop_arguments();
  [[nodiscard, gnu::noinline]] void* grow_in_parts(void* block, size_t old_size, size_t new_size);
  void count_next_instruction();
  [[gnu::noinline]] bool tell_work();

  lua_State* lua_ = nullptr;
  lua_State* thread_ = nullptr;
  Activity* activity_ = nullptr;
  size_t used_ = 0;
  size_t text_bytes_ = 0;    // 0 again when instructions are counted
  size_t limit_ = SIZE_MAX;  // SIZE_MAX: the allocator refuses nothing
  size_t alarm_ = SIZE_MAX;  // when more is used, the next instruction is counted
  int period_ = 0;           // instructions between two counts
  size_t worked_ = 0;
  int rounds_ = 0;
  lua_CFunction body_ = nullptr;  // on the stack, with its upvalues
  bool ended_ = false;
  Failure failure_;
};

}  // namespace chainring::engine
