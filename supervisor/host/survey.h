// Asks hosts which coordinators they know. Each has a thread, so that a silent host delays no report of a node's exit.
//
// Thread-safety: none; one owner. The destructor waits for the threads, each of whose round trips has a time limit.
#pragma once

#include <future>
#include <optional>
#include <vector>

#include "client/redis_endpoint.h"
#include "supervisor/host/admission.h"

namespace chainring::supervisor {

// Runs a peer::CallListener at the ports of the host's coordinator and node, and blocks for up to `duration`. Returns
// claim_of() its caller, or an empty text.
[[nodiscard]] Result<std::string> listen_for_claim(const Settings& host, const HostList& list, uint16_t node_port,
                                                   Micros duration, Log& log);

class HostSurvey {
 public:
  void ask(const client::RedisEndpoint& router, int coordinator_port);
  [[nodiscard]] bool is_running() const { return !answers_.empty(); }
  // Returns the answers once, when all are there. Does not block.
  [[nodiscard]] std::optional<std::vector<HostAnswer>> take();

 private:
  std::vector<std::future<HostAnswer>> answers_;
};

}  // namespace chainring::supervisor
