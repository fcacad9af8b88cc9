// The cluster into which an import writes, reached over one router connection.
//
// Thread-safety: none; the calls block. REQUIRES of all calls: no Pipeline on router() has unanswered requests.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/find_cluster.h"
#include "transfer/import_locks.h"
#include "transfer/import_plan.h"

namespace chainring::transfer {

// Prints a warning to standard error.
void import_warns(std::string_view text);
// Prints nothing for 0.
void warn_of_evicted(uint64_t keys);
// Tells the operator that a failure has left the cluster as it was.
[[nodiscard]] Status with_nothing_written(const Status& failure);

// Gives the connection this name, and returns the ids of the cluster's other connections that have it.
[[nodiscard]] Result<std::vector<std::string>> namesakes(client::RedisClient& router, const std::string& name);

class ImportTarget {
 public:
  // Fails if another import is connected to the cluster.
  [[nodiscard]] static Result<ImportTarget> connect(const client::ClusterOptions& options);
  // For a connection that is no import. It passes an error on.
  [[nodiscard]] static Result<ImportTarget> over(Result<client::RedisClient> router);

  [[nodiscard]] client::RedisClient& router() { return router_; }
  [[nodiscard]] const LockNames& locks() const { return locks_; }
  // The lock prefixes, lock patterns and placement rules.
  [[nodiscard]] const engine::BackupConfig& rules() const { return rules_; }
  // Updates locks() and rules() from the cluster.
  [[nodiscard]] Status read_rules();

  // Runs a command whose reply does not matter.
  [[nodiscard]] Status run(const std::vector<std::string>& words) { return router_.command(words).status(); }
  [[nodiscard]] Result<Millis> time();  // of day
  // Counts the keys of all databases, without locks. Fails if some slots are unavailable.
  [[nodiscard]] Result<uint64_t> key_count();
  // The same for selected keys, other than `except` in database 0. It stops when it has found more than `enough`.
  [[nodiscard]] Result<uint64_t> key_count(const KeySelection& selection, std::string_view except, uint64_t enough);
  [[nodiscard]] Result<uint64_t> evicted_keys();
  // Deletes all keys, locks and functions.
  [[nodiscard]] Status flush();
  // Makes all later fencing tokens greater than `bound`. Does nothing for 0.
  [[nodiscard]] Status raise_tokens(uint64_t bound);
  // Sends a PING if the last one was long ago, because a router may close idle connections.
  void keep_alive();

  // Makes a plan for this cluster with `make`, and prints its progress and its warnings.
  using MakePlan = std::function<Result<ImportPlan>(const ImportChecks&)>;
  [[nodiscard]] Result<ImportPlan> plan(bool skip_unsupported, const MakePlan& make);

 private:
  explicit ImportTarget(client::RedisClient router) : router_(std::move(router)) {}

  client::RedisClient router_;
  engine::BackupConfig rules_;
  LockNames locks_;
  Micros ping_at_ = 0;
};

}  // namespace chainring::transfer
