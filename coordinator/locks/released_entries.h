// Applies the lock entries that released programs have written, so that their directories open whole. Most of these
// entries are commands, which every coordinator ran. No program writes them any more, and what they do must never
// change: logs have digests of their outcomes [deterministic-apply].
//
// Thread-safety: none. Lifetime: one entry. The space is not owned.
#pragma once

#include "coordinator/locks/lock_space.h"

namespace chainring::coordinator {

class ReleasedLockEntries {
 public:
  // Advances the space to the entry's time. When very many locks have expired, the space's time stays behind.
  ReleasedLockEntries(LockSpace& space, Millis time, uint64_t lock_count_max);

  // Whether a released program can have logged the command.
  [[nodiscard]] static bool is_known(const LockCommand& command);

  // REQUIRES of these two: all commands are known.
  [[nodiscard]] LockReply run(const LockCommand& command, size_t reply_bytes_max = kLockReplyBytesMax);
  [[nodiscard]] LockReply run(const protocol::Transaction& transaction, protocol::RespVersion resp);
  // nullopt: nothing was done, because a lock or a limit had changed; or the ops do not fit, as `fault` says.
  [[nodiscard]] std::optional<LockReply> carry_out(const LockChanges& changes, Status& fault);
  [[nodiscard]] bool keep_part(const protocol::TransactionId& id, const LockChanges& changes);
  [[nodiscard]] Status end_part(const protocol::TransactionId& id, bool committed);

 private:
  void advance();
  [[nodiscard]] std::string refuse_growth(const LockCommand& command) const;
  [[nodiscard]] LockReply run_native(const LockCommand& command);
  std::string execute(const LockCommand& command, size_t reply_bytes_max = kLockReplyBytesMax);

  LockSpace& space_;
  const Millis time_;
  const uint64_t lock_count_max_;
};

}  // namespace chainring::coordinator
