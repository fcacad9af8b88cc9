// Runs one request on locks within a trial, and words its reply. The engine runs Redis' commands. The LOCK commands,
// WATCH and EXEC are here.
//
// Thread-safety: none. Lifetime: that of the trial. What the constructor gets is not owned.
#pragma once

#include <string>

#include "coordinator/locks/lock_lines.h"
#include "coordinator/locks/lock_trial.h"

namespace chainring::coordinator {

struct LockResult {
  enum class End : uint8_t {
    answered,
    misplaced,   // its keys are no locks, and its router has an older table
    spans,       // a script needs keys that are no locks
    conflict,    // it has to wait for the lock with `key_hash`
    joins_line,  // LOCK ACQUIRE has to wait
  };
  End end = End::answered;
  std::string reply = {};  // with its messages; empty when the effect is a grant or a flush
  LockEffect effect = {};
  bool is_first_grant = false;  // its owner held none of the names before
  uint64_t key_hash = 0;
  std::string broken = {};  // for the log: the lock that LOCK BREAK has freed
};

class LockRunner {
 public:
  LockRunner(LockContext& context, LockTrial& trial, const LockLines& lines)
      : context_(context), trial_(trial), lines_(lines) {}

  // `is_next`: the request comes from a line, where it was its turn. REQUIRES: it was not refused, it is no walk, and
  // none of the locks that it names is pinned, unless it ignores pins.
  [[nodiscard]] LockResult run(const LeaderRequest& request, bool is_next = false);

 private:
  [[nodiscard]] std::string run_command(const LeaderRequest& request, bool is_next);
  [[nodiscard]] std::string run_transaction(const LeaderRequest& request);
  [[nodiscard]] std::string run_in_engine(const LockCommand& command, size_t reply_bytes_max, bool may_span);
  [[nodiscard]] std::optional<std::string_view> first_that_is_no_lock(const LockCommand& command) const;

  [[nodiscard]] std::string acquire(const LeaderRequest& request, const protocol::LockCall& call, bool is_next);
  [[nodiscard]] std::string renew(const LeaderRequest& request, const protocol::LockCall& call);
  [[nodiscard]] std::string release(const LeaderRequest& request, const protocol::LockCall& call);
  [[nodiscard]] std::string break_lock(const LockCommand& command);
  [[nodiscard]] std::string token(const LockCommand& command);
  [[nodiscard]] std::string info(const LockCommand& command);
  [[nodiscard]] std::string watch(const LockCommand& command);
  void grant(uint8_t db, const protocol::LockCall& call, bool is_new, bool has_shared);

  LockContext& context_;
  LockTrial& trial_;
  const LockLines& lines_;
  LockResult result_;  // of the request that runs
};

}  // namespace chainring::coordinator
