// A transaction on the wire: the commands between MULTI and EXEC, as one request to the process that executes them. The
// payload follows a Request with kRequestTransaction. It is a TransactionHead, then the commands' own bytes.
//
// Thread-safety: plain values, except for LazyTransaction.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "protocol/command/command.h"
#include "protocol/resp.h"

namespace chainring::protocol {

// Limits of one transaction. It is one message, and so is its reply.
inline constexpr size_t kTransactionCommandsMax = kParsedBytesMax / kParsedCommandBytes;
inline constexpr size_t kTransactionBytesMax = size_t{64} << 20;
inline constexpr size_t kWatchedKeysMax = 65'536;  // of one client
// Routers recognize this error of a node, so its text must not change.
inline constexpr std::string_view kNeedsTooMuchMemory =
    "OOM the command needs more than maxmemory-transactions; rolled back";

// A SELECT that was queued: commands from index `from` on use database `db`.
struct DatabaseChange {
  uint32_t from = 0;
  uint8_t db = 0;
  void fields(auto& a) { a(from, db); }
};

struct TransactionHead {
  // The marks that the executing process returned to WATCH; only that process can read them. The transaction runs only
  // if all of them still hold.
  std::vector<std::string> marks;
  std::vector<DatabaseChange> databases;  // by ascending `from`
  uint32_t commands = 0;
  void fields(auto& a) { a(marks, databases, commands); }
};

// One queued command. Lifetime of the views: the payload's.
struct QueuedCommand {
  const CommandSpec* spec = nullptr;
  std::vector<std::string_view> args;
  uint8_t db = 0;
};
struct Transaction {
  std::vector<std::string> marks;
  std::vector<QueuedCommand> commands;

  [[nodiscard]] uint64_t flags() const;  // the flags of all commands, combined
};

// `db` is the request's database. All commands in the result are in the command table and their arity fits. The error
// says why the payload is malformed. `pace` is called for each command.
[[nodiscard]] Result<Transaction> parse_transaction(std::string_view payload, uint8_t db,
                                                    const std::function<void()>& pace = {});

// A payload that is parsed when it is first needed, and at most once.
//
// Ownership: the payload is not owned. It must outlive this object and must not change.
// Thread-safety: none, even for const calls.
class LazyTransaction {
 public:
  // `database` is the request's database.
  LazyTransaction(std::string_view bytes, uint8_t database) : payload_(bytes), db_(database) {}
  LazyTransaction(const LazyTransaction&) = delete;
  LazyTransaction& operator=(const LazyTransaction&) = delete;

  [[nodiscard]] std::string_view payload() const { return payload_; }
  [[nodiscard]] uint8_t db() const { return db_; }
  // Returns the result of parse_transaction(). It lives as long as this object.
  [[nodiscard]] const Result<Transaction>& parsed() const;

 private:
  std::string_view payload_;
  uint8_t db_;
  mutable std::optional<Result<Transaction>> parsed_;
};

}  // namespace chainring::protocol
