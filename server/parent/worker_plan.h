// Plans the workers of a node or router: their names, ports and log files. Thread-safety: safe.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/settings/settings.h"

namespace chainring::server {

using SettingValues = std::map<std::string, std::string>;  // by the names of the settings

struct PlannedWorker {
  std::string name;
  uint16_t port = 0;       // 0: the system chooses one
  SettingValues settings;  // in which it differs from its parent, apart from the ports
  uint16_t tls_port = 0;   // a further port for TLS alone; 0: it has none
};

// Each process rotates its own file. "node.log" becomes "node.n1-2.log", which a pattern such as *.log still matches.
[[nodiscard]] std::string worker_log_file(const Settings& parent, const std::string& name);

// The `count` workers of the node or router that has these settings. A single worker has the name of its parent. Fails
// when their names would be too long, or their ports out of range or overlapping. REQUIRES: count > 0.
[[nodiscard]] Result<std::vector<PlannedWorker>> plan_workers(const Settings& parent, int count);

// A member that the node had with another number of workers, and that runs only to hand over its slots. It gets the
// port of the worker at `position`, counted from 0, if there is such a port. It serves no HTTP.
[[nodiscard]] PlannedWorker plan_former_worker(const Settings& parent, const std::string& name, int position);

// The value of announce-port for the worker that is planned at `port`. A port mapping keeps the distances between the
// workers' ports. The result is 0 if the parent has no announce-port, or if no mapping can exist for that port.
[[nodiscard]] uint16_t worker_announce_port(const Settings& parent, uint16_t port);

}  // namespace chainring::server
