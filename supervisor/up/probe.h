// Checks from outside, as a client, whether a cluster serves. All functions block for a bounded time.
// `login` is the parent_login() of the settings of `up`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/status_report.h"
#include "protocol/wire/messages.h"
#include "supervisor/up/cluster_plan.h"

namespace chainring::supervisor {

struct Probe {
  // What the cluster still waits for. It is empty when all nodes are up, all slots are served, every router answers,
  // and a key could be written, read and removed.
  client::WaitReason reason;
  std::optional<client::StatusReport> report = {};  // always there when `reason` is empty, and then newer than that key
  std::string refusal = {};  // the MISCONF error for that key, which does not keep the cluster from being ready
};
// It waits up to `request_timeout` for the write only while the logs of some slot are all behind.
[[nodiscard]] Probe probe_cluster(const ClusterPlan& plan, const client::RedisEndpoint& login, Millis request_timeout);

// The lock-prefixes that are in force, as the first router reports them.
[[nodiscard]] Result<std::string> lock_prefixes_in_force(const ClusterPlan& plan, const client::RedisEndpoint& login);

// What a client needs in order to write a key, as the first router reports it.
enum class ClientLogin { nothing, password, user };
[[nodiscard]] Result<ClientLogin> client_login(const ClusterPlan& plan, const client::RedisEndpoint& login);

// The status from the first process of this role that answers.
[[nodiscard]] Result<client::StatusReport> ring_status(const ClusterPlan& plan, const client::RedisEndpoint& login,
                                                       Role asked = kRouterRole);

// Sets memory-share at all nodes that answer, to their part in this plan.
void share_memory(const ClusterPlan& plan, const Settings& settings);

// The answers to RING TABLE of all nodes that answer.
[[nodiscard]] std::vector<protocol::TableStatement> node_statements(const ClusterPlan& plan,
                                                                    const client::RedisEndpoint& login);

// Tells the leading coordinator that all processes stop now [orderly-stop]. Repeat it while the nodes are `saving`.
struct Shutdown {
  enum class State {
    confirmed,  // all that is to be kept is on disk
    saving,
    refused,     // some slots could not be saved, and the cluster serves on
    unanswered,  // no leader was reached
  };
  State state = State::confirmed;
  std::string text;  // for the operator; may be empty
};
// It asks no further coordinator after `give_up_at`, a time of io::read_mono().
[[nodiscard]] Shutdown announce_shutdown(const ClusterPlan& plan, const client::RedisEndpoint& login,
                                         Micros give_up_at);

}  // namespace chainring::supervisor
