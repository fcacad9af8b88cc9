// The execution of a command or transaction that may take long, on a stack of its own. It is suspended when its steps
// are used up, and its owner resumes it in a later turn (R50). What it has changed can be undone until its record is
// made (R51).
//
// Steps are the elements that commands say they look at (Call::pace), not time, so that the same requests are suspended
// at the same places each time. A command that has changed something without Undo is not suspended any more: what
// remains is bounded as the record is (R36).
//
// Thread-safety: none; one owner. The database is not owned and outlives it. Memory: what Fiber says; run again after
// it has ended, it takes no new memory for short commands.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/fiber.h"
#include "engine/database.h"
#include "engine/keyspace/undo.h"
#include "engine/pacer.h"
#include "node/serve/execution.h"
#include "node/serve/script_keys.h"
#include "protocol/transaction.h"

namespace chainring::node {

class PacedRun final : private engine::Pacer, private Fiber::Task {
 public:
  // What becomes of changes when the run is given up.
  enum class Changes : uint8_t {
    stand,   // so the run is not suspended once it has changed something
    undone,  // by the run's owner: see undo()
    own,     // a script undoes its changes itself
  };

  enum class State : uint8_t {
    suspended,
    done,      // reply, ops and key_hashes are set
    too_long,  // it changed more than a record may hold
    given_up,  // by give_up()
  };

  explicit PacedRun(engine::Database& database) : database_(database) {}
  ~PacedRun() override;  // REQUIRES: it is not suspended, and what it did was settled

  // Executes one command, or all commands of a transaction. Copies the arguments. REQUIRES: the last run has ended, and
  // was settled.
  State start(const Execution& execution, const engine::ExecContext& context, Changes changes, size_t steps);
  State start(const protocol::Transaction& transaction, const RequestContext& request,
              const engine::ExecContext& context, Changes changes, size_t steps);
  State resume(size_t steps);
  // Ends a suspended run, wherever it is. settle() or undo() follows.
  void give_up();

  // After the end: its changes stay, or are taken back.
  void settle() { database_.forget(undo_); }
  void undo() { database_.roll_back(undo_); }

  [[nodiscard]] const engine::ExecContext& context() const { return context_; }
  [[nodiscard]] std::span<const protocol::QueuedCommand> commands() const { return commands_; }
  [[nodiscard]] protocol::CommandId command() const {
    return transaction_ ? protocol::CommandId::exec : commands_.front().spec->id;
  }
  // Steps that were not used.
  [[nodiscard]] size_t steps_left() const { return steps_left_; }

  // The request; its destination may change while the run is suspended.
  RequestContext requested;
  const protocol::CommandSpec* script = nullptr;  // EVAL and the like, alone or in a transaction
  bool finds_keys = false;                        // it uses keys that it does not name: scripts, and SORT with patterns
  ScriptKeys script_keys;                         // REQUIRES: begun before a run that finds keys
  uint64_t rules_number = 0;                      // of the placement rules when it began
  bool member_read = false;                       // a read at a member that is not the head
  bool was_suspended = false;
  bool killed = false;   // by SCRIPT KILL, when it is given up
  uint64_t dry_run = 0;  // the owner's number for a run whose changes are taken back; 0: they stay
  // What came of it, when it has ended.
  std::string reply;
  engine::Ops ops;
  std::vector<uint64_t> key_hashes;  // the owner's

 private:
  void run() override;
  void pace(size_t elements) override;
  void copy_arguments(size_t at_command, std::span<const std::string_view> args);
  State begin(const RequestContext& request, const engine::ExecContext& context, Changes changes, size_t steps);
  template <class Enter>
  State enter(size_t steps, Enter&& enter_fiber);
  [[nodiscard]] bool is_too_long() const;

  engine::Database& database_;
  Fiber fiber_;
  engine::Undo undo_;
  engine::ExecContext context_;
  std::vector<protocol::QueuedCommand> commands_;
  std::string arguments_;  // of all commands
  std::string scratch_;
  bool transaction_ = false;
  Changes changes_ = Changes::stand;
  size_t steps_left_ = 0;
  State state_ = State::done;
};

// Executes the commands of a transaction one after the other, and writes the array of their replies. Beyond a limit of
// all replies, reads are not executed and writes are answered by an error.
void execute_all(engine::Database& database, std::span<const protocol::QueuedCommand> commands,
                 engine::ExecContext context, protocol::RespVersion resp, std::string& reply, engine::Ops& ops);

}  // namespace chainring::node
