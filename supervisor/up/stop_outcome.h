// Decides whether a shutdown of `chainring up` kept the data [loss-is-reported].
// Thread-safety: value types and pure functions.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/status_report.h"
#include "protocol/wire/messages.h"

namespace chainring::supervisor {

struct StopFacts {
  bool save_on_stop = true;   // as given to `up`; CONFIG SET overrides it, which the reports show
  bool appendonly = false;    // the same
  bool may_hold_data = true;  // false: the cluster was never seen with a leader and slots since `up` started
  bool confirmed = false;     // RING SHUTDOWN was answered with OK
  std::string refusal = {};   // why RING SHUTDOWN was refused; empty if it was not
  bool forced = false;        // a second Ctrl-C killed the nodes
  // The leader's status when the shutdown began, and after the last node had exited.
  std::optional<client::StatusReport> before = {}, after = {};
  std::map<std::string, std::string> failed_nodes = {};  // see LocalCluster::failed()
  // What the running nodes knew just before they were asked to stop. They are asked only when no leader answers.
  std::vector<protocol::TableStatement> statements = {};
};

// Whether the operator wants the keys to survive the shutdown. With append-only logs, nodes always save.
[[nodiscard]] bool is_meant_to_keep(const StopFacts& facts);

// An error if keys that were meant to be kept are lost, or may be. Its message is the last line of `up`.
[[nodiscard]] Status judge_stop(const StopFacts& facts);

// Whether a running node may hold slots that a refused shutdown could not save, so that the operator can still rescue
// them. False when the refusal is explained by slots whose nodes have all exited. `running` are the names of nodes.
[[nodiscard]] bool can_be_rescued(const client::StatusReport& report, const std::set<std::string>& running);

[[nodiscard]] int64_t slots_with_one_copy(const client::StatusReport& report);

}  // namespace chainring::supervisor
