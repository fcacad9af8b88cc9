// What the owner of a database tells the scripts that run on it, and hears from them. The same for SORT, whose patterns
// name keys as scripts do: when they run.
//
// Thread-safety: that of the database.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "base/result.h"
#include "engine/script/catalogue.h"
#include "engine/script/failed_calls.h"
#include "protocol/command/command.h"
#include "protocol/reply.h"
#include "protocol/resp.h"
#include "protocol/users/users.h"

namespace chainring::engine {

// Runs the commands of a script whose keys are anywhere in the cluster.
class ScriptExecutor {
 public:
  virtual ~ScriptExecutor() = default;
  struct Called {
    const protocol::CommandSpec& command;
    std::span<const std::string_view> args;
    uint8_t db;
    protocol::RespVersion resp;
    bool needs_memory;  // it fails where memory is full
    bool script_may_write;
    bool is_ignored;  // the script does not look at the reply [run-ahead]
    bool raises;      // an error is raised in the script, as by redis.call()
  };
  // Returns the reply. For an ignored call it may return a made-up one, and then has to deal with an error by itself.
  // May suspend the caller, and throws to give the script up.
  [[nodiscard]] virtual std::string execute(const Called& called) = 0;
  // The script has ended by this error, and nothing may stay of what it has changed. Throws.
  virtual void undo(std::string_view error) = 0;
};

class ScriptHost {
 public:
  virtual ~ScriptHost() = default;

  // What is loaded. The database itself also remembers the latest scripts that EVAL told it.
  [[nodiscard]] virtual const Catalogue& catalogue() const = 0;
  // The user by whose rights each call of a script is judged [scripts-judged]; nullptr if that user is not limited. A
  // script asks once, when it begins.
  [[nodiscard]] virtual protocol::UserRef user() const = 0;
  // The script has tried a call that its user may not make. It may catch the error and go on.
  virtual void refused(const protocol::Denial& /*denial*/) {}
  // The script has ended, and these of its calls have got an error.
  virtual void calls_failed(const FailedCalls& /*failed*/) {}
  // A command of the script is about to use this key, declared or not [used-keys]. An error ends the script: all that
  // it did is undone, and the error's message is the reply. The host may note which slot the key is in, and let the
  // script run there. A key that is admitted is in ExecContext::slot, if there is one.
  [[nodiscard]] virtual Status admit(std::string_view key, uint8_t db) = 0;
  // The same for a MOVE or COPY, which may use any database.
  [[nodiscard]] virtual Status admit_anywhere(std::string_view key, uint8_t db) { return admit(key, db); }
  // The script is about to call KEYS, INFO or their like. Returns true when it is to end, undone, since the host lets
  // it begin again as a transaction over several slots.
  [[nodiscard]] virtual bool leaves_for_all_slots() { return false; }
  // Not owned. nullptr: the script's commands run on its own database.
  [[nodiscard]] virtual ScriptExecutor* executor() { return nullptr; }
  // The script calls this command, whose keys were admitted.
  virtual void calls(const protocol::CommandSpec& /*command*/, std::span<const std::string_view> /*args*/,
                     uint8_t /*db*/) {}
  // Whether commands that need memory are refused, in scripts that do not allow for it.
  [[nodiscard]] virtual bool out_of_memory() const = 0;
  [[nodiscard]] virtual std::string_view memory_error() const { return protocol::errors::kOutOfMemory; }
  // The error for each command that writes keys; empty if the script may write [standby-state].
  [[nodiscard]] virtual std::string_view write_refusal() const { return {}; }
  // The answer to WAIT: how many other processes have the script's writes when its client gets the reply.
  [[nodiscard]] virtual size_t replicas() const { return 0; }
  // redis.log(): `level` from 0 (debug) to 3 (warning). Clients can write as much as they like.
  virtual void log(int /*level*/, std::string_view /*text*/) {}
};

}  // namespace chainring::engine
