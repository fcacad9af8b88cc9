// Checks and rewrites commands on the lock keyspace before they run: which commands and keys are allowed, and how
// wall-clock times become durations [agreed-slot, lock-time].
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "protocol/command/command.h"
#include "protocol/resp.h"
#include "protocol/wire/transaction.h"
#include "protocol/wire/transaction_messages.h"

namespace chainring::coordinator {

// Locks are small: a few identifiers and their owner. These bounds keep log entries and snapshots small too.
inline constexpr size_t kLockCommandBytesMax = 1 << 20;  // all arguments of one command or transaction, as received
inline constexpr size_t kLockValueBytesMax = 64 << 10;   // of the value of one lock
inline constexpr size_t kLockKeyBytesMax = 4 << 10;
inline constexpr int64_t kLockTtlMsMax = int64_t{1} << 53;
// A reply has to fit into one frame. The reply to a transaction is also kept by every coordinator and in snapshots.
inline constexpr size_t kLockReplyBytesMax = size_t{64} << 20;  // of one command
// Of a transaction; beyond it, each command gets one short error.
inline constexpr size_t kLockTransactionReplyBytesMax = size_t{1} << 20;

// One command. Lifetime of the views: the caller's.
struct LockCommand {
  const protocol::CommandSpec* spec = nullptr;
  std::span<const std::string_view> args;
  uint8_t db = 0;
  protocol::RespVersion resp = protocol::RespVersion::resp2;

  [[nodiscard]] bool writes() const { return protocol::may_write(*spec); }
  [[nodiscard]] std::vector<std::string_view> keys() const;
  // The same with each key's database, since COPY may write into another one.
  struct PlacedKey {
    uint8_t db;
    std::string_view key;
  };
  [[nodiscard]] std::vector<PlacedKey> placed_keys() const;
};

// Whether the leader runs the command first, and proposes what it changed [leader-runs]: scripts, and writes whose
// outcome depends on chance, on encodings or on much memory. All others are proposed as they are.
[[nodiscard]] bool is_attempted(const protocol::CommandSpec& command);

// The error to answer, or empty when coordinators run the command. Checked when the command arrives, and again when its
// entry is applied, where a refusal ends the process. So the result must not depend on anything that with_durations()
// changes. REQUIRES: the arity fits.
[[nodiscard]] std::string refuse_lock_command(const LockCommand& command, const std::vector<std::string>& prefixes);

// The same for a command queued between MULTI and EXEC. Fewer commands are allowed there: only those with the same
// outcome on every coordinator, and whose reply does not depend on when it is sent. REQUIRES: the arity fits.
[[nodiscard]] std::string refuse_in_transaction(const LockCommand& command, const std::vector<std::string>& prefixes);
// The same for a whole transaction. Also checked twice, as refuse_lock_command().
[[nodiscard]] std::string refuse_lock_transaction(const protocol::Transaction& transaction,
                                                  const std::vector<std::string>& prefixes);
// The error for a request that is too long or names too many keys (protocol/lock_keys.h), or empty. Checked only when
// the request arrives, because with_durations() may make it a little longer.
[[nodiscard]] std::string refuse_too_long(const LockCommand& command);
[[nodiscard]] std::string refuse_too_long(const protocol::Transaction& transaction);
[[nodiscard]] std::string lock_transaction_too_long();
// The error for a step that locks do not answer, or empty.
[[nodiscard]] std::string refuse_lock_step(const protocol::Step& step, const std::vector<std::string>& prefixes);
// The locks that a step reads or changes. REQUIRES: it was not refused.
[[nodiscard]] std::vector<LockCommand::PlacedKey> placed_keys(const protocol::Step& step);
// The payload of the transaction to propose, with_durations() applied to each command.
[[nodiscard]] std::string with_durations(const protocol::Transaction& transaction, uint8_t db, Millis wall);

// The arguments to propose. EXAT, PXAT, EXPIREAT and PEXPIREAT are converted to PX and PEXPIRE by the leader's wall
// clock, because the lock keyspace has a time of its own [lock-time]. Malformed arguments stay as they are, and the
// engine words the error.
[[nodiscard]] std::vector<std::string> with_durations(const LockCommand& command, Millis wall);

// The condition of a well-formed SET: NX, XX or IFEQ.
struct SetCondition {
  enum class Kind { none, absent, present, equal } kind = Kind::none;
  std::string_view expected;  // of equal
};
[[nodiscard]] SetCondition set_condition(std::span<const std::string_view> args);

// The milliseconds behind TTL in LOCK ACQUIRE and LOCK RENEW. 0 when malformed, with `error` set.
[[nodiscard]] int64_t lock_ttl_ms(std::span<const std::string_view> args, std::string& error);

}  // namespace chainring::coordinator
