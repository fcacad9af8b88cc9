// Chooses the address that a process announces when it listens on all addresses and has no announce-host.
//
// Thread-safety: none. Call it before the process has other threads, and before its event loop runs, because it blocks
// while names are looked up.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "base/settings/settings.h"
#include "base/world/transport.h"

namespace chainring::server {

// What the choice depends on. Addresses are numeric.
struct MachineNetwork {
  std::vector<std::string> addresses;  // see io::own_addresses()
  std::string host_name;
  std::function<std::optional<std::string>(const std::string& host)> look_up;
  std::function<std::optional<std::string>(const Address& destination)> source_address;
  std::function<std::vector<std::string>(const std::string& host)> look_up_all = {};
};
[[nodiscard]] MachineNetwork read_machine_network();

struct OwnAddress {
  std::string host;
  std::string reason;  // for the log
};

[[nodiscard]] bool lacks_announced_host(const Settings& settings);

// The first of these that exists:
//   1. for a coordinator, the IP address that `coordinators` lists for it;
//   2. the machine's only address;
//   3. the address from which the machine reaches a coordinator;
//   4. the machine's address that its host name stands for;
//   5. the loopback address, if the machine has no other, and no coordinator is elsewhere.
// With the bind address 0.0.0.0, only IPv4 addresses count. The error is `unavailable` if a later attempt may succeed,
// because a coordinator's name does not resolve or there is no route to it. REQUIRES: lacks_announced_host(settings).
[[nodiscard]] Result<OwnAddress> choose_own_address(const Settings& settings, const MachineNetwork& network);

// Sets announce-host if it is lacking, and logs the choice. It tries for up to a minute, or until a signal asks the
// process to stop.
[[nodiscard]] Status complete_announced_host(Settings& settings, Log& log);

}  // namespace chainring::server
