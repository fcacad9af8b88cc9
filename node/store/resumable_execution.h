// The execution of a command or transaction in one slot that may take long. It is suspended when its budget is used up,
// and its owner resumes it in a later turn [long-command]. What it has changed can be undone until its record is made
// [abort-undoes].
//
// Thread-safety: none; one owner. The database is not owned and outlives it. Memory: what Fiber says; run again after
// it has ended, it takes no new memory for short commands.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/shared_bytes.h"
#include "engine/keyspace/undo.h"
#include "node/execution/paced_fiber.h"
#include "node/execution/run_times.h"
#include "node/store/script_keys.h"
#include "protocol/wire/transaction.h"
#include "protocol/wire/transaction_messages.h"
#include "session/quarantine/request_digest.h"

namespace chainring::node {

class ResumableExecution final : private engine::Pacer {
 public:
  explicit ResumableExecution(engine::Database& database) : database_(database) {}
  ~ResumableExecution() override;  // REQUIRES: it is not suspended, and what it did was settled

  // Executes one command, or all commands of a transaction, and keeps the arguments. Returns whether it has ended, like
  // resume() and wind_up(). An undo log costs time, so without `undoable` there is one only for a large change; after
  // any other change the command is not suspended any more. REQUIRES: the last run has ended, and was settled.
  bool start(const Execution& execution, const engine::ExecContext& context, bool undoable, size_t budget);
  bool start(const protocol::Transaction& transaction, const RequestContext& request,
             const engine::ExecContext& context, size_t budget);
  bool resume(size_t budget);
  // Ends it wherever it is suspended.
  void cancel();
  // After the end: takes its changes back bit by bit, and then does `then`, if there is one, on its fiber.
  bool wind_up(std::function<void()> then, size_t budget);
  // The same at once. Or its changes stay.
  void undo() { database_.roll_back(undo_); }
  // Returns the owner of large arguments. commands() and digest() stay valid while the caller keeps it.
  std::shared_ptr<const OfferedMemory> settle();
  // After the end: see RunTimes::report().
  void report_times();

  [[nodiscard]] PacedFiber& fiber() { return fiber_; }
  [[nodiscard]] bool undoable() const { return undoable_; }
  [[nodiscard]] uint64_t first_cut() const { return undo_.cut(); }  // of the changes that can be undone
  // After the end: whether it holds little memory, and `ending` is as new.
  [[nodiscard]] bool is_reusable() const;
  [[nodiscard]] bool winds_up() const { return winds_up_; }
  [[nodiscard]] uint64_t bytes() const;  // of its ops and undo log
  // The memory that its arguments keep alive. The part of a large buffer that a request leaves empty takes no pages.
  [[nodiscard]] uint64_t argument_bytes() const;
  [[nodiscard]] const engine::ExecContext& context() const { return context_; }
  [[nodiscard]] std::span<const protocol::QueuedCommand> commands() const { return commands_; }
  [[nodiscard]] RequestDigest digest() const { return session::digest_of(commands()); }
  [[nodiscard]] protocol::CommandId command() const {
    return transaction_ ? protocol::CommandId::exec : commands_.front().spec->id;
  }

  // The request; its destination may change while the run is suspended.
  RequestContext requested;
  const protocol::CommandSpec* script = nullptr;  // EVAL and the like, alone or in a transaction
  bool finds_keys = false;                        // it uses keys that it does not name: scripts, and SORT with patterns
  ScriptKeys script_keys;                         // REQUIRES: begun before a run that finds keys
  uint64_t rules_number = 0;                      // of the placement rules when it began
  bool member_read = false;                       // a read at a member that is not the head
  bool was_suspended = false;
  Micros first_resumed_at = 0;  // REQUIRES: was_suspended

  // What came of it, when it has ended.
  std::string reply;
  engine::Ops ops;
  std::vector<uint64_t> key_hashes;  // the owner's, like the next one
  struct Ending {
    bool undone = false;
    std::string error;                             // for the client of an undone one; empty: it may run again
    size_t too_long = 0;                           // see ReplyReceiver::too_long()
    std::optional<Slot> wanted;                    // see ReplyReceiver::undone()
    std::optional<protocol::TransactionId> noted;  // its change goes in pieces, under this id [short-records]
  } ending;

 private:
  void share_arguments(size_t request_bytes);
  void copy_arguments();
  [[nodiscard]] const char* argument_to_lend() const;  // see ExecContext::lent
  void execute();
  void execute_commands();
  void begin_timing(uint32_t command);
  void pace(size_t elements) override;
  void expect_large_change() override;
  void await(const std::function<bool()>& condition) override;
  bool begin(const RequestContext& request, const engine::ExecContext& context, size_t budget);
  template <class Enter>
  bool recording(Enter&& enter_fiber);

  engine::Database& database_;
  PacedFiber fiber_;
  RunTimes times_;
  uint32_t timed_command_ = 0;  // the position of the command that runs, or protocol::kWholeRequest
  Micros timed_until_ = 0;      // of fiber_.worked()
  engine::Undo undo_;
  engine::ExecContext context_;
  std::vector<protocol::QueuedCommand> commands_;
  std::string arguments_;                        // of all commands,
  std::shared_ptr<const OfferedMemory> shared_;  // unless they are here
  size_t parsed_bytes_ = 0;                      // the memory of commands_
  std::string scratch_;
  bool transaction_ = false;
  bool undoable_ = false;
  bool winds_up_ = false;
};

// Executes the commands of a transaction one after the other, and writes the array of their replies. Beyond a limit of
// all replies, reads are not executed and writes are answered by an error. `begins` gets the position of each command.
// Returns false if a reply is missing because of its size.
bool execute_all(engine::Database& database, std::span<const protocol::QueuedCommand> commands,
                 engine::ExecContext context, protocol::RespVersion resp, std::string& reply, engine::Ops& ops,
                 const std::function<void(uint32_t)>& begins = {});

}  // namespace chainring::node
