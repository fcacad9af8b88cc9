// Commands on the lock keyspace: their limits, and which of them the leader runs.
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/command/command.h"
#include "protocol/resp.h"
#include "protocol/wire/transaction.h"
#include "protocol/wire/transaction_messages.h"

namespace chainring::coordinator {

// Locks are small: a few identifiers and their owner. These bounds keep log entries and snapshots small too.
inline constexpr size_t kLockCommandBytesMax = 1 << 20;   // all arguments of one command or transaction
inline constexpr size_t kLockValueBytesMax = 64 << 10;    // of a lock that is a string
inline constexpr size_t kLockElementsBytesMax = 2 << 20;  // of one with elements, such as readers or waiters
inline constexpr size_t kLockKeyBytesMax = 4 << 10;
// A reply has to fit into one frame. The reply to a write is also kept by every coordinator and in snapshots.
inline constexpr size_t kLockReplyBytesMax = size_t{64} << 20;  // of a command that only reads
// Of a write or a transaction. Beyond it, each further command of a transaction gets one short error.
inline constexpr size_t kLockTransactionReplyBytesMax = size_t{1} << 20;

// One command. Lifetime of the views: the caller's.
struct LockCommand {
  const protocol::CommandSpec* spec = nullptr;
  std::span<const std::string_view> args;
  uint8_t db = 0;
  protocol::RespVersion resp = protocol::RespVersion::resp2;

  [[nodiscard]] bool writes() const { return protocol::may_write(*spec); }
  // KEYS, LOCK LIST, SCAN, DBSIZE and RANDOMKEY.
  [[nodiscard]] bool walks() const { return spec->has(protocol::kOnLocks) && !writes(); }
  // With the names after WITH, and without the channel of SPUBLISH.
  [[nodiscard]] std::vector<std::string_view> keys() const;
  // The same with each key's database, since COPY may write into another one.
  struct PlacedKey {
    uint8_t db;
    std::string_view key;
  };
  [[nodiscard]] std::vector<PlacedKey> placed_keys() const;
};

// These return the error to answer, or the empty text when the leader runs the command. They do not judge whether its
// keys are locks, because that may change while it waits. REQUIRES: the arity fits.
[[nodiscard]] std::string refuse_lock_command(const LockCommand& command);
[[nodiscard]] std::string refuse_in_transaction(const LockCommand& command);
[[nodiscard]] std::string refuse_lock_transaction(const protocol::Transaction& transaction);
[[nodiscard]] std::string refuse_lock_step(const protocol::Step& step);

// The locks that a step reads or changes. REQUIRES: it was not refused.
[[nodiscard]] std::vector<LockCommand::PlacedKey> placed_keys(const protocol::Step& step);

// Appends the reply to a transaction to `out`. `run` gets each command and the bytes that its reply may have. When the
// replies are too long, further reads are skipped, and further writes still run.
void run_queued(const protocol::Transaction& transaction, protocol::RespVersion resp, std::string& out,
                const std::function<std::string(const LockCommand&, size_t room)>& run);

[[nodiscard]] std::string null_reply(protocol::RespVersion resp);
// Errors.
[[nodiscard]] std::string lock_transaction_too_long();
[[nodiscard]] std::string lock_value_too_long(size_t bytes_max);
[[nodiscard]] std::string lock_key_too_long();

}  // namespace chainring::coordinator
