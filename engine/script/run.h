// One execution of a script or of a library's function: it carries out redis.call(), keeps within its bounds, and is
// undone wholly when it exceeds one or is given up [abort-undoes]. What Redis keeps after an error half way stays.
//
// Thread-safety: none. Lifetime: one command. The command may be suspended within execute(); other commands, and other
// scripts in other interpreters, may run on the same database meanwhile.
#pragma once

#include <exception>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/absent_keys.h"
#include "engine/call.h"
#include "engine/pacer.h"
#include "engine/script/host.h"
#include "engine/script/interpreter.h"
#include "engine/script/script.h"

namespace chainring::engine {

class Run final : public Activity, private Pacer {
 public:
  // Instructions of a script that nobody paces: some 50 ms.
  static constexpr size_t kInstructionsMax = 10'000'000;

  // `name` stands in errors: the script's SHA-1, or the function's name. `flags`: of ScriptFlag. `arguments`: the keys,
  // then the others.
  Run(Call& call, Interpreter& interpreter, std::string_view name, uint8_t flags, size_t key_count,
      std::span<const std::string_view> arguments);

  // Writes the reply. Throws what the pacer threw to give the command up.
  void execute(const Script& script);
  void execute(const std::shared_ptr<const FunctionLibrary>& library);
  // Whether the script's text could be compiled. REQUIRES: it was executed.
  [[nodiscard]] bool compiled() const { return compiled_; }

  // For the functions of the library "redis". ----------------------------------------------------------------------

  // redis.call() and redis.pcall(): runs the command whose arguments are on the stack, and pushes its reply.
  int call(lua_State* lua, bool raises);
  // redis.acl_check_cmd(): pushes whether the user may run the command whose arguments are on the stack.
  int check(lua_State* lua);
  void set_version(protocol::RespVersion version) { version_ = version; }
  void log(int level, std::string_view text) {
    if (host_ != nullptr) host_->log(level, text);
  }

  [[nodiscard]] bool spend(size_t instructions) override;
  [[nodiscard]] uint64_t random() override { return context_.random == nullptr ? 0 : context_.random->next(); }
  [[nodiscard]] Micros clock() const override;
  [[nodiscard]] size_t memory_max() const override { return context_.script_bytes_max; }

 private:
  void pace(size_t elements) override;  // of the commands that the script calls
  void await(const std::function<bool()>& condition) override { call_.context.pacer->await(condition); }
  [[nodiscard]] bool give_way(size_t elements);

  void execute(lua_CFunction body);
  void report_failed_calls();
  static int run_script(lua_State* lua);
  static int run_function(lua_State* lua);
  void push_arguments(lua_State* lua, size_t from, size_t to);
  void finish(lua_State* lua);

  [[nodiscard]] std::string_view read_arguments(lua_State* lua);
  [[nodiscard]] std::string_view refusal(const protocol::CommandSpec* command) const;
  [[nodiscard]] std::optional<protocol::Denial> judge(const protocol::CommandSpec& command) const;
  [[nodiscard]] bool needs_memory(const protocol::CommandSpec& command) const;
  [[nodiscard]] bool may_touch_keys(const protocol::CommandSpec& command);
  [[nodiscard]] bool run_command(lua_State* lua, const protocol::CommandSpec& command, bool raises);
  [[nodiscard]] bool count_change();
  [[nodiscard]] size_t ops_bytes() const;
  // Makes `error` the reply to the whole script, which then has to end.
  void refuse(std::string_view error);

  Call& call_;
  ScriptHost* host_;
  ScriptExecutor* executor_;
  const protocol::UserRef user_;  // nullptr: not limited
  Interpreter& interpreter_;
  std::string_view name_;
  uint8_t flags_;
  size_t key_count_;
  std::span<const std::string_view> arguments_;
  const Script* script_ = nullptr;
  std::shared_ptr<const FunctionLibrary> library_;

  FailedCalls failed_calls_;
  AbsentKeys found_absent_;
  ExecContext context_;  // of the commands that it calls; SELECT changes it
  protocol::RespVersion version_ = protocol::RespVersion::resp2;
  size_t reply_begin_;
  size_t ops_bytes_before_ = 0;
  uint64_t changes_ = 0;
  std::optional<uint64_t> microseconds_;  // once the script has asked for the time
  size_t instructions_ = 0;               // with the work of commands
  bool compiled_ = true;
  Undo* outer_undo_ = nullptr;  // gets the steps of the script at its end; may be null
  std::exception_ptr given_up_;
};

}  // namespace chainring::engine
