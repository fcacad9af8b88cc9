// Computes the first table of the next generation after all coordinators were lost ([next-generation];
// docs/design/coordinators.md). The input is the newest table that each node has applied.
//
// Pure. Thread-safety: plain functions over the caller's values.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/settings/settings.h"
#include "base/time.h"
#include "coordinator/report/reports.h"
#include "coordinator/state/entries/cluster_entries.h"
#include "protocol/wire/messages.h"

namespace chainring::coordinator {

inline constexpr uint64_t kGenerationMax = 8191;  // lock tokens stay below 2^53 [token-counter]

struct Recovery {
  using Node = RecoveryReport::Node;
  protocol::TableMessage table;                   // the first table
  uint64_t generation = 0;                        // the next one
  std::vector<Node> stated;                       // nodes whose statements were given
  std::vector<Node> silent;                       // nodes that hold slots by the table and gave no statement
  std::vector<protocol::SlotRange> uncovered;     // slots that none of the stated nodes holds
  WireVersion wire_version = 0;                   // the highest cluster version that any of them knows
  Micros lease_us = 0;                            // the longest lease that any of them was granted
  std::optional<std::vector<std::string>> users;  // the lines of the first list; nullopt: there never were users
  bool has_lost_users = false;                    // no node has the newest list, so `users` only switches `default` off
  protocol::TableStatement newest;  // only the users, settings and scripts, each from the process that knew best
  bool has_logs = false;            // some node has an append-only log

  // [recovery-replaces]
  uint64_t replaces = 0;  // the cluster that the coordinators have now, or 0
  uint64_t replaced_keys = 0;
  std::set<uint64_t> joined_clusters;  // the other clusters in which the stated nodes run
};

// `statements` are the nodes' replies to RING TABLE. The error names a statement that cannot be used, and why. A lease
// that is still valid, for example, shows that a coordinator lives.
[[nodiscard]] Result<Recovery> evaluate_statements(std::span<const std::string_view> statements);

// Replaces the users, settings and scripts of `newest` where the statement has newer ones.
void keep_newest(const protocol::TableStatement& statement, protocol::TableStatement& newest);
// The same for a recovery. REQUIRES: the statement is about its cluster.
void add_statement(const protocol::TableStatement& statement, Recovery& recovery);

// Checks that the sender may recover from these statements [users-recovered]. The built-in user always may. For others,
// the nodes must have signed them shortly before `now`, and the cluster must never have had users. The error is the
// text for the client.
[[nodiscard]] Status check_sender(std::span<const std::string_view> statements, bool is_built_in,
                                  const Settings& settings, Millis now);

// The ring of the next generation. `own` is the entry with which this coordinator would found a new cluster.
[[nodiscard]] RecoverEntry recover_entry(const Recovery& recovery, FoundEntry own);
// The first entry of the next generation: that ring, and what all processes share.
[[nodiscard]] RecoverWithSharedEntry first_entry(const Recovery& recovery, FoundEntry own, Millis lock_time);

// The reply to RING RECOVER PLAN (docs/status.md).
[[nodiscard]] std::string recovery_json(const Recovery& recovery);

}  // namespace chainring::coordinator
