#include "engine/script/run.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

#include "base/text.h"
#include "engine/change/events.h"
#include "engine/dispatch.h"
#include "engine/script/conversion.h"
#include "engine/script/environment.h"
#include "engine/script/ignored_results.h"
#include "engine/script/library.h"
#include "engine/script/redis_library.h"
#include "engine/script/runtime.h"
#include "engine/script/session_commands.h"
#include "protocol/command/differences.h"
#include "protocol/command/version_gate.h"
#include "protocol/slot.h"

namespace chainring::engine {
namespace {

constexpr std::string_view kTookTooLong = "ERR the script ran too long; rolled back";
constexpr std::string_view kResultTooLong = "ERR the script's result is too long; rolled back";
constexpr std::string_view kOutgrowsBudget = "OOM the script needs more memory than this node has for it; rolled back";
constexpr std::string_view kKilled = "ERR Script killed by user with SCRIPT KILL... script: ";
constexpr std::string_view kOtherSlot =
    "ERR Script attempted to access keys that do not hash to the same slot; rolled back";
constexpr std::string_view kWriteInReadOnly = "ERR Write commands are not allowed from read-only scripts.";

constexpr std::string_view kUnknownInScript = "ERR Unknown Redis command called from script";
constexpr std::string_view kNotAllowed = "ERR This Redis command is not allowed from script";
constexpr std::string_view kArgumentsTooLong = "ERR Lua redis lib command arguments are too long";
// Room for replies that an interpreter keeps.
constexpr size_t kKeptReplyBytesMax = size_t{1} << 20;
// Compiled scripts that an interpreter keeps.
constexpr size_t kCompiledMax = 1000;
// Instructions of Lua that take about as long as a command's work on one element.
constexpr size_t kInstructionsPerElement = 10;

// Ends a command whose reply the script could not hold.
struct ReplyOutgrowsScript {};

// Whether the memory budget of a node limits the script [reply-fits]. Scripts on Raft locks protect no keys, and have a
// fixed limit.
bool has_budget(const ExecContext& context) {
  return context.pacer != nullptr && context.scripts != nullptr && context.protects &&
         context.script_bytes_max < ExecContext().script_bytes_max;
}

// Redis' form of numbers as arguments: that of replies, but zero has no sign, and what is not a number has one.
std::string number_text(double value) {
  std::string text;
  if (std::isnan(value) && std::signbit(value)) text.push_back('-');
  protocol::append_number(text, value == 0 ? 0 : value);
  return text;
}

bool covers_all_slots(const protocol::CommandSpec& command) {
  return protocol::covers_keyspace(command) || command.id == protocol::CommandId::info;
}

// `command` is what find_command() has found. For an unknown subcommand, that is its container.
bool is_unknown(const protocol::CommandSpec* command, std::span<const std::string_view> args) {
  return command == nullptr || (command->has(protocol::kContainer) && args.size() > 1);
}

// Pushes the compiled script. Returns false, with the error on the stack, when it cannot be compiled.
bool push_compiled(lua_State* lua, const Script& script) {
  std::unordered_map<uint64_t, int>& compiled = Interpreter::of(lua).scripts;
  if (const auto at = compiled.find(script.number); at != compiled.end()) {
    lua_rawgeti(lua, LUA_REGISTRYINDEX, at->second);
    return true;
  }
  const std::string_view code = std::string_view(script.text).substr(script.code_begin);
  if (!load_source(lua, code, "@user_script")) return false;
  if (compiled.size() >= kCompiledMax) {
    for (const auto& [number, reference] : compiled) luaL_unref(lua, LUA_REGISTRYINDEX, reference);
    compiled.clear();
  }
  lua_pushvalue(lua, -1);
  compiled.emplace(script.number, luaL_ref(lua, LUA_REGISTRYINDEX));
  return true;
}

}  // namespace

Run::Run(Call& call, Interpreter& interpreter, std::string_view name, uint8_t flags, size_t key_count,
         std::span<const std::string_view> arguments)
    : call_(call),
      host_(call.context.scripts),
      executor_(host_ == nullptr ? nullptr : host_->executor()),
      user_(host_ == nullptr ? nullptr : host_->user()),
      interpreter_(interpreter),
      name_(name),
      flags_(flags),
      key_count_(key_count),
      arguments_(arguments),
      context_(call.context),
      reply_begin_(call.reply.out().size()) {
  if (context_.pacer != nullptr) context_.pacer = this;
  context_.found_absent = &found_absent_;
  context_.no_touch |= (flags & kLeavesKeysIdle) != 0;
}

void Run::execute(const Script& script) {
  script_ = &script;
  execute(run_script);
  report_failed_calls();
}

void Run::execute(const std::shared_ptr<const FunctionLibrary>& library) {
  library_ = library;
  execute(run_function);
  report_failed_calls();
}

// A script that was undone may run again, and would then be counted twice.
void Run::report_failed_calls() {
  if (failed_calls_.all().empty() || host_ == nullptr || interpreter_.ended()) return;
  failed_calls_.note_reply(std::string_view(call_.reply.out()).substr(reply_begin_));
  host_->calls_failed(failed_calls_);
}

void Run::execute(lua_CFunction body) {
  KeyStore& store = call_.store;
  Undo& undo = interpreter_.room.undo;
  Undo* const outer_undo = outer_undo_ = store.recording();
  if (outer_undo != nullptr) undo.follow(*outer_undo);
  const Ops::Sizes ops_before = call_.ops.sizes();
  ops_bytes_before_ = ops_bytes();
  if (executor_ == nullptr) store.record(&undo);  // an executor suspends the script, and others go on meanwhile
  const bool done = interpreter_.run(*this, body, this);
  store.record(nullptr);
  const bool lacks_memory =
      !done && has_budget(context_) && interpreter_.failure().message.ends_with("not enough memory");
  if (lacks_memory) refuse(kOutgrowsBudget);
  const bool is_undone = interpreter_.ended() || lacks_memory;
  // Who gives a script up and has an undo log takes its changes back, bit by bit.
  if (is_undone && (given_up_ == nullptr || outer_undo == nullptr)) {
    store.roll_back(undo);
    call_.ops.cut_back(ops_before);
  } else if (outer_undo != nullptr) {
    outer_undo->append(undo);
  } else {
    store.forget(undo);
  }
  store.record(outer_undo);
  if (given_up_ != nullptr) {
    const Interpreter::Failure& at = interpreter_.failure();
    refuse(concat(kKilled, name_, ", on ", at.source, ':', at.line, '.'));  // for an owner whose client asked for it
    std::rethrow_exception(std::exchange(given_up_, nullptr));
  }
  if (is_undone && executor_ != nullptr && changes_ > 0) {
    const std::string_view error = std::string_view(call_.reply.out()).substr(reply_begin_);
    executor_->undo(error.substr(1, error.size() - 3));
  }
  if (done || is_undone) return;

  const Interpreter::Failure& failure = interpreter_.failure();
  std::string text = concat(failure.message, " script: ", name_);
  if (!failure.source.empty()) append_text(text, ", on ", failure.source, ':', failure.line, '.');
  // The error replaces a result that was written in part.
  refuse(std::string_view(text).substr(0, context_.reply_bytes_max));
}

void Run::refuse(std::string_view error) {
  call_.reply.out().resize(reply_begin_);
  call_.reply.error(error);
}

// ---- in Lua -------------------------------------------------------------------------------------------------------

int Run::run_script(lua_State* lua) {
  Run& run = *static_cast<Run*>(lua_touserdata(lua, 1));
  lua_pushvalue(lua, lua_upvalueindex(kGlobalsTable));
  lua_pushvalue(lua, lua_upvalueindex(kNameKeys));
  run.push_arguments(lua, 0, run.key_count_);
  lua_rawset(lua, -3);
  lua_pushvalue(lua, lua_upvalueindex(kNameArgv));
  run.push_arguments(lua, run.key_count_, run.arguments_.size());
  lua_rawset(lua, -3);
  if (!push_compiled(lua, *run.script_)) {
    run.compiled_ = false;
    run.refuse(concat("ERR Error compiling script (new function): ", lua_tostring(lua, -1)));
    return run.interpreter_.end(lua);
  }
  lua_call(lua, 0, 1);
  run.finish(lua);
  return 0;
}

int Run::run_function(lua_State* lua) {
  Run& run = *static_cast<Run*>(lua_touserdata(lua, 1));
  // Code that a function compiles with loadstring() has the globals of scripts. They still hold the arguments of the
  // last script, which may be another user's [scripts-apart].
  for (const int name : {kNameKeys, kNameArgv}) {
    lua_pushvalue(lua, lua_upvalueindex(name));
    lua_pushnil(lua);
    lua_rawset(lua, lua_upvalueindex(kGlobalsTable));
  }
  push_library_function(lua, run.library_, run.name_, run.user_);
  run.push_arguments(lua, 0, run.key_count_);
  run.push_arguments(lua, run.key_count_, run.arguments_.size());
  lua_call(lua, 2, 1);
  run.finish(lua);
  return 0;
}

void Run::push_arguments(lua_State* lua, size_t from, size_t to) {
  lua_createtable(lua, static_cast<int>(to - from), 0);
  for (size_t i = from; i < to; ++i) {
    lua_pushlstring(lua, arguments_[i].data(), arguments_[i].size());
    lua_rawseti(lua, -2, static_cast<int>(i - from + 1));
  }
}

void Run::finish(lua_State* lua) {
  ResultWriter writer(lua, call_.reply, version_ == protocol::RespVersion::resp3, context_.reply_bytes_max);
  if (writer.write()) return;
  refuse(kResultTooLong);
  interpreter_.end(lua);
}

// ---- redis.call() -------------------------------------------------------------------------------------------------

int Run::call(lua_State* lua, bool raises) {
  Interpreter::Room& room = interpreter_.room;
  std::string_view error = read_arguments(lua);
  const protocol::CommandSpec* command = error.empty() ? protocol::find_command(room.args) : nullptr;
  const bool is_call = error.empty();
  if (is_call) error = refusal(command);
  if (error.empty() && executor_ == nullptr && covers_all_slots(*command)) {
    if (host_ != nullptr && host_->leaves_for_all_slots()) {
      refuse(kOtherSlot);
      return interpreter_.end(lua);
    }
    if (context_.slots.empty()) error = "ERR This command needs all slots, but the script runs in one slot";
    if (!Database::runs(command->id)) error = kNotAllowed;
  }
  const bool runs = error.empty();
  if (runs) {
    if (!may_touch_keys(*command) || !run_command(lua, *command, raises)) return interpreter_.end(lua);
    lua_settop(lua, 0);  // as many arguments as unpack() gives leave no room for the reply
    if (!room.reply.starts_with('-')) {
      push_reply(lua, room.reply);
      if (room.reply.capacity() > kKeptReplyBytesMax) std::string().swap(room.reply);
      return 1;
    }
    error = std::string_view(room.reply).substr(1, room.reply.size() - 3);
  }
  if (is_call) failed_calls_.note(command, runs, error);
  push_error(lua, error);
  return raises ? lua_error(lua) : 1;
}

int Run::check(lua_State* lua) {
  const std::string_view error = read_arguments(lua);
  const std::vector<std::string_view>& args = interpreter_.room.args;
  const protocol::CommandSpec* const command = error.empty() ? protocol::find_command(args) : nullptr;
  if (is_unknown(command, args)) {
    push_error(lua, error.empty() ? "ERR Invalid command passed to redis.acl_check_cmd()" : error);
    return lua_error(lua);
  }
  // Without its arguments, only the command can be judged.
  const bool is_complete = protocol::arity_fits(*command, args.size());
  const bool is_allowed = is_complete ? !judge(*command) : user_ == nullptr || user_->rights().allows(*command);
  lua_pushboolean(lua, is_allowed ? 1 : 0);
  return 1;
}

// Returns an error, or nothing.
std::string_view Run::read_arguments(lua_State* lua) {
  std::vector<std::string_view>& args = interpreter_.room.args;
  args.clear();
  const int count = lua_gettop(lua);
  if (count == 0) return "ERR Please specify at least one argument for this redis lib call";
  size_t total_bytes = 0;
  for (int i = 1; i <= count; ++i) {
    const int type = lua_type(lua, i);
    if (type == LUA_TNUMBER) {
      const std::string text = number_text(lua_tonumber(lua, i));
      lua_pushlstring(lua, text.data(), text.size());
      lua_replace(lua, i);
    } else if (type != LUA_TSTRING) {
      return "ERR Lua redis lib command arguments must be strings or integers";
    }
    size_t size = 0;
    const char* bytes = lua_tolstring(lua, i, &size);
    if (size > protocol::kBulkBytesMax) return kArgumentsTooLong;
    total_bytes += size;
    args.emplace_back(bytes, size);
  }
  // A script can pass one string thousands of times, and the command would copy each.
  if (total_bytes > std::min<size_t>(protocol::kRequestBytesMax, context_.script_bytes_max)) return kArgumentsTooLong;
  return {};
}

// Why the script may not run the command; empty when it may. The text lives until the script's next call.
std::string_view Run::refusal(const protocol::CommandSpec* command) const {
  const std::vector<std::string_view>& args = interpreter_.room.args;
  if (is_unknown(command, args)) {
    std::string& error = interpreter_.room.reply;
    error = protocol::explain_absent(std::string(kUnknownInScript), args);
    return error;
  }
  if (command->has(protocol::kContainer) || !protocol::arity_fits(*command, args.size())) {
    return "ERR Wrong number of args calling Redis command from script";
  }
  if (command->has(protocol::kNoScript)) return kNotAllowed;
  if (call_.version().is_behind()) {
    const std::string_view name = protocol::new_name_in(call_.version().release(), *command, args);
    if (!name.empty()) return interpreter_.room.reply = protocol::needs_finished_upgrade(name);
  }
  if (const std::optional<protocol::Denial> denial = judge(*command)) {
    host_->refused(*denial);
    std::string& error = interpreter_.room.reply;
    error = concat("ERR ACL failure in script: ", denial->text(user_->name()));
    return error;
  }
  // In Redis, PFCOUNT may write what it has counted, and replicas get messages.
  const bool writes = protocol::may_write(*command) || command->id == protocol::CommandId::pfcount;
  if ((flags_ & kNoWrites) != 0 && writes) {
    return kWriteInReadOnly;
  }
  if (!Database::runs(command->id) && !runs_in_session(command->id) && !covers_all_slots(*command)) return kNotAllowed;
  if (command->has(protocol::kWrite) && host_ != nullptr) {
    if (const std::string_view error = host_->write_refusal(); !error.empty()) return error;
  }
  const bool is_full = executor_ == nullptr && host_ != nullptr && host_->out_of_memory();
  return is_full && needs_memory(*command) ? host_->memory_error() : std::string_view();
}

// Judges the call whose arguments are in the room [scripts-judged].
std::optional<protocol::Denial> Run::judge(const protocol::CommandSpec& command) const {
  if (user_ == nullptr) return std::nullopt;
  return user_->rights().judge(command, interpreter_.room.args);
}

// A script that has begun to write goes on.
bool Run::needs_memory(const protocol::CommandSpec& command) const {
  return command.has(protocol::kDenyOom) && (flags_ & kAllowOom) == 0 && changes_ == 0;
}

bool Run::may_touch_keys(const protocol::CommandSpec& command) {
  if (host_ == nullptr && !context_.slot) return true;
  Interpreter::Room& room = interpreter_.room;
  protocol::key_positions(command, room.args, room.positions);
  for (const size_t position : room.positions) {
    const std::string_view key = room.args[position];
    if (host_ == nullptr) {
      if (protocol::slot_of(key) == *context_.slot) continue;
      refuse(kOtherSlot);
      return false;
    }
    const Status admitted =
        protocol::may_name_database(command) ? host_->admit_anywhere(key, context_.db) : host_->admit(key, context_.db);
    if (!admitted.ok()) {
      refuse(admitted.message());
      return false;
    }
  }
  return true;
}

// Leaves the command's reply in the room. Returns false when the script has to end.
bool Run::run_command(lua_State* lua, const protocol::CommandSpec& command, bool raises) {
  Interpreter::Room& room = interpreter_.room;
  if (host_ != nullptr) host_->calls(command, room.args, context_.db);
  room.reply.clear();
  room.scratch.clear();
  protocol::ReplyWriter reply(room.reply, version_);
  Call inner{command,          room.args, context_,     reply,        call_.store,
             call_.statistics, call_.ops, room.scratch, call_.scripts};
  if (runs_in_session(command.id)) {
    if (command.id == protocol::CommandId::time && !microseconds_) {
      microseconds_ = call_.scripts->microseconds(context_.now + context_.wall_ahead);
    }
    run_in_session(inner, context_, microseconds_.value_or(0));
    return true;
  }
  // Nothing but Lua's errors may pass through Lua.
  try {
    if (executor_ == nullptr) {
      run_observed(inner, dispatch().find(command.id));
    } else {
      room.reply = executor_->execute({command, room.args, context_.db, version_, needs_memory(command),
                                       (flags_ & kNoWrites) == 0, ignores_results(lua), raises});
      if (room.reply.starts_with("-OOM ")) return true;
    }
  } catch (const ReplyOutgrowsScript&) {
    std::string().swap(room.reply);
    refuse(kOutgrowsBudget);
    return false;
  } catch (...) {
    std::string().swap(room.reply);
    if (given_up_ == nullptr) given_up_ = std::current_exception();
    return false;
  }
  return !command.has(protocol::kWrite) || count_change();
}

size_t Run::ops_bytes() const {
  size_t bytes = 0;
  for (const Ops::OfSlot& of_slot : call_.ops.slots()) bytes += of_slot.bytes.size();
  return bytes;
}

// A script that nobody paces pays for its ops with instructions, so that these have a bound too.
bool Run::count_change() {
  constexpr size_t kBytesPerInstruction = 8;
  ++changes_;
  if (call_.context.pacer != nullptr) return true;
  const size_t before = std::exchange(ops_bytes_before_, ops_bytes());
  return spend((ops_bytes_before_ - before) / kBytesPerInstruction);
}

// ---- bounds -------------------------------------------------------------------------------------------------------

bool Run::spend(size_t instructions) {
  instructions_ += instructions;
  if (call_.context.pacer != nullptr) return give_way(instructions / kInstructionsPerElement + 1);
  if (instructions_ <= kInstructionsMax) return true;
  refuse(kTookTooLong);
  return false;
}

// Others may change other slots meanwhile, and that is not to be undone with this script.
bool Run::give_way(size_t elements) {
  Undo* const undo = call_.store.recording();
  // A backup asks the outer log whether a suspended script has changes from before its cut [backup-decided].
  if (undo != nullptr && outer_undo_ != nullptr && outer_undo_->empty()) outer_undo_->follow(*undo);
  call_.store.record(nullptr);
  try {
    call_.context.pacer->pace(elements);
  } catch (...) {
    given_up_ = std::current_exception();
  }
  call_.store.record(undo);
  return given_up_ == nullptr;
}

// Processors run about so many instructions of Lua.
Micros Run::clock() const {
  constexpr size_t kInstructionsPerMicro = 100;
  constexpr Millis kDay = Millis{24} * 3600 * kMillisPerSecond;
  return context_.now % kDay * kMicrosPerMilli + static_cast<Micros>(instructions_ / kInstructionsPerMicro);
}

void Run::pace(size_t elements) {
  if (interpreter_.room.reply.size() > context_.script_bytes_max && has_budget(context_)) throw ReplyOutgrowsScript();
  instructions_ += elements * kInstructionsPerElement;
  if (!give_way(elements)) throw GivenUp();
}

}  // namespace chainring::engine
