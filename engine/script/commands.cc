// EVAL, FCALL and their like.
#include <memory>
#include <optional>

#include "base/text.h"
#include "engine/dispatch.h"
#include "engine/script/host.h"
#include "engine/script/run.h"
#include "engine/script/runtime.h"
#include "protocol/command/describing_script.h"

namespace chainring::engine {
namespace {

constexpr size_t kKeyCountArg = 2;
constexpr std::string_view kNoScript = "NOSCRIPT No matching script. Please use EVAL.";
constexpr std::string_view kWritesInReadOnly = "ERR Can not execute a script with write flag using *_ro command.";

ScriptRuntime& runtime_of(Call& call) {
  if (call.scripts == nullptr) call.scripts = std::make_shared<ScriptRuntime>();
  if (call.context.scripts != nullptr) call.scripts->follow(call.context.scripts->catalogue());
  return *call.scripts;
}

const Catalogue* catalogue_of(const Call& call) {
  return call.context.scripts == nullptr ? nullptr : &call.context.scripts->catalogue();
}

// How many of the arguments behind it are keys. Writes the error when that cannot be.
std::optional<size_t> key_count(Call& call, std::string_view not_a_number) {
  const auto given = parse_int(call.args[kKeyCountArg]);
  const auto others = static_cast<int64_t>(call.args.size() - kKeyCountArg - 1);
  if (given && *given >= 0 && *given <= others) return static_cast<size_t>(*given);
  if (!given) {
    call.reply.error(not_a_number);
  } else if (*given < 0) {
    call.reply.error("ERR Number of keys can't be negative");
  } else {
    call.reply.error("ERR Number of keys can't be greater than number of args");
  }
  return std::nullopt;
}

// What a script or function has declared is judged before it begins. Writes the error.
bool may_begin(Call& call, uint8_t flags, bool read_only) {
  if (read_only && (flags & kNoWrites) == 0) {
    call.reply.error(kWritesInReadOnly);
    return false;
  }
  if ((flags & kNoWrites) == 0 && call.context.scripts != nullptr && !call.context.scripts->write_refusal().empty()) {
    call.reply.error(call.context.scripts->write_refusal());
    return false;
  }
  const bool needs_memory = (flags & (kNoWrites | kAllowOom)) == 0;
  if (needs_memory && call.context.scripts != nullptr && call.context.scripts->out_of_memory()) {
    call.reply.error(call.context.scripts->memory_error());
    return false;
  }
  return true;
}

void run(Call& call, const ScriptRuntime::Found& script, size_t keys, bool read_only) {
  if (script->declares_flags && !may_begin(call, script->flags, read_only)) return;
  const auto flags =
      static_cast<uint8_t>(script->flags | (read_only ? kNoWrites : 0) |
                           (read_only && call.args[1] == protocol::kDescribingScript ? kLeavesKeysIdle : 0));
  ScriptRuntime& runtime = *call.scripts;
  const ScriptRuntime::Lease interpreter(runtime);
  Run running(call, *interpreter, script->sha1, flags, keys, call.args.subspan(kKeyCountArg + 1));
  running.execute(*script);
  if (running.compiled()) runtime.remember(script, call.context.script_bytes_max);
}

void eval_text(Call& call, bool read_only) {
  const auto keys = key_count(call, protocol::errors::kNotInteger);
  if (!keys) return;
  const auto script = runtime_of(call).by_text(call.args[1]);
  if (!script.ok()) return call.reply.error(script.status().message());
  run(call, *script, *keys, read_only);
}

void eval_sha1(Call& call, bool read_only) {
  const ScriptRuntime::Found script = runtime_of(call).by_sha1(call.args[1], catalogue_of(call));
  if (script == nullptr && call.args[1].size() != 40) return call.reply.error(kNoScript);
  const auto keys = key_count(call, protocol::errors::kNotInteger);
  if (!keys) return;
  if (script == nullptr) return call.reply.error(kNoScript);
  run(call, script, *keys, read_only);
}

void call_function(Call& call, bool read_only) {
  ScriptRuntime& runtime = runtime_of(call);
  const Catalogue* catalogue = catalogue_of(call);
  const auto library = catalogue == nullptr ? nullptr : catalogue->library_of(call.args[1]);
  if (library == nullptr) return call.reply.error("ERR Function not found");
  const auto keys = key_count(call, "ERR Bad number of keys provided");
  if (!keys) return;
  const LibraryFunction* function = nullptr;
  for (const LibraryFunction& each : library->functions) {
    if (equals_ignoring_case(each.name, call.args[1])) function = &each;
  }
  if (!may_begin(call, function->flags, read_only)) return;
  const ScriptRuntime::Lease interpreter(runtime);
  Run running(call, *interpreter, function->name, function->flags, *keys, call.args.subspan(kKeyCountArg + 1));
  running.execute(library);
}

void eval(Call& call) { eval_text(call, false); }
void eval_ro(Call& call) { eval_text(call, true); }
void evalsha(Call& call) { eval_sha1(call, false); }
void evalsha_ro(Call& call) { eval_sha1(call, true); }
void fcall(Call& call) { call_function(call, false); }
void fcall_ro(Call& call) { call_function(call, true); }

}  // namespace

void register_script_commands(Dispatch& dispatch) {
  dispatch.add(protocol::CommandId::eval, eval);
  dispatch.add(protocol::CommandId::eval_ro, eval_ro);
  dispatch.add(protocol::CommandId::evalsha, evalsha);
  dispatch.add(protocol::CommandId::evalsha_ro, evalsha_ro);
  dispatch.add(protocol::CommandId::fcall, fcall);
  dispatch.add(protocol::CommandId::fcall_ro, fcall_ro);
}

}  // namespace chainring::engine
