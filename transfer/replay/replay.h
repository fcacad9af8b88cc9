// Writes a snapshot and the commands that follow it into a cluster. Append-only files and a running server both use it.
//
// From begin() to finish() nothing expires in the cluster, because a later command may extend a TTL that has passed by
// now [import-holds-expiry]. The hold belongs to the router connection. The replay fails if the hold had a gap, or if a
// key was evicted without permission. It cannot be resumed, because commands such as INCR must not run twice
// [import-once].
//
// Thread-safety: none; the calls block. After an error, no further call is allowed.
#pragma once

#include <span>
#include <string_view>

#include "transfer/import_plan.h"
#include "transfer/import_requests.h"
#include "transfer/import_target.h"
#include "transfer/pipeline.h"
#include "transfer/replay/replay_requests.h"

namespace chainring::transfer {

// Tells the operator what a failed replay has left in the cluster.
[[nodiscard]] Status with_restart_advice(const Status& failure);

class Replay {
 public:
  // With `allowed`, the caller mends the keys that commands have changed after their eviction [import-evicts].
  enum class Evictions : uint8_t { fail, allowed };

  // Lifetime: the target must outlive the object.
  Replay(ImportTarget& target, bool skip_unsupported, Evictions evictions = Evictions::fail);

  // Fails if the cluster has keys and `flush` is false. It changes nothing.
  [[nodiscard]] Status check_empty(bool flush);
  // Empties the cluster if `flush` is set, holds expiry, and writes the contents of the files.
  [[nodiscard]] Status begin(const ImportPlan& plan, bool flush);
  // Sends one more command, usually without waiting for its reply.
  [[nodiscard]] Status add(std::span<const std::string_view> words, Scripts scripts = Scripts::refused);
  [[nodiscard]] Status add(const LoggedCommand& command,
                           std::span<const std::string_view> words);  // classified already
  // Waits until all commands are answered. Call it at least every few seconds while there is nothing to add.
  [[nodiscard]] Status settle();
  // Writes the locks, and lets keys expire again. The cluster is then ready for clients.
  [[nodiscard]] Status finish();
  // The keys and libraries are counted in the cluster. REQUIRES: finish() has succeeded.
  [[nodiscard]] ImportTotals totals();

  // Brings evicted_keys() up to date. REQUIRES: all requests are answered.
  [[nodiscard]] Status check_evictions();
  [[nodiscard]] uint64_t evicted_keys() const { return evicted_since_begin_; }
  [[nodiscard]] const LockStandIns& stand_ins() const { return stand_ins_; }

 private:
  [[nodiscard]] Status on_reply(std::string_view reply);
  [[nodiscard]] Status load(const ImportFile& file);
  [[nodiscard]] Status write_locks();
  [[nodiscard]] Status write_locks_of(uint64_t db, std::span<const std::string_view> names, ImportOptions options);
  [[nodiscard]] ImportOptions import_options() const;
  [[nodiscard]] bool is_time_to_watch();
  // REQUIRES: all requests are answered.
  [[nodiscard]] Status watch();

  ImportTarget& target_;
  const bool skip_unsupported_;
  const Evictions evictions_;
  LockStandIns stand_ins_;
  ImportTotals totals_;
  Pipeline pipeline_;
  ReplayRequests requests_;
  uint64_t evicted_ = 0;  // the cluster's counter at the last look
  uint64_t evicted_since_begin_ = 0;
  Status missed_key_;  // the first refusal that an eviction would explain
  uint64_t steps_ = 0;
  Micros watch_at_ = 0;
};

}  // namespace chainring::transfer
