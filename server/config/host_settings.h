// The settings of `chainring host`. They are those of `up`, with other defaults, a few exceptions, and the key `hosts`.
//
// **[certificate-is-enough]** Under `chainring host`, `tls-cert-file` changes two defaults. `tls-cluster` becomes
// `yes`, and `tls-auth-clients` becomes `no` if no authority is set. So a rolling restart switches TLS on. With an
// authority, clients still need certificates. Release 0.6.0 refused a certificate without an authority or
// `tls-auth-clients`, so none of its configurations is less strict under these defaults. A value in the file of a
// former unit counts as set.
//
// Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/settings/settings.h"

namespace chainring::server {

inline constexpr std::string_view kHostsKey = "hosts";
inline constexpr size_t kHostsMax = 64;             // as many as the setting `coordinators` takes
inline constexpr int kCoordinatorPortOffset = -78;  // from the port of the router, also under `up`
inline constexpr int kNodePortOffset = 22;          // the same for the first node

// Begins the names in the setting `coordinators` of a host that has no cluster yet (supervisor/host/admission.h).
inline constexpr std::string_view kProposedPrefix = "new-host.";

struct HostDefault {
  Setting id;
  std::string_view value;
};
inline constexpr HostDefault kHostDefaults[] = {
    {Setting::dir, "/var/lib/chainring"},  {Setting::maxmemory, "auto"},
    {Setting::outage_reply, "loading"},    {Setting::join, "yes"},
    {Setting::initial_appendonly, "auto"}, {Setting::readmit_coordinator, "yes"}};
[[nodiscard]] Settings default_host_settings();

// The port of a role under `chainring host`, or that of its first worker.
[[nodiscard]] int port_under_host(const Settings& host, Role role);
// The address at which a process with these settings is reached from its own machine.
[[nodiscard]] std::string local_address(const Settings& process);

// Sets what a certificate implies under `host`, unless it was set, and returns those settings [certificate-is-enough].
std::vector<Setting> imply_tls_settings(Settings& settings);

// Returns an empty text if `host` takes the setting.
[[nodiscard]] std::string_view why_host_refuses(const SettingSpec& spec);

// Parses a comma-separated list of host names and IP addresses. The results are in lower case, without brackets.
[[nodiscard]] Result<std::vector<std::string>> parse_hosts(std::string_view list);

// Names the entries that parse_hosts() takes for something else than they seem, such as 10.9.0.010 for 10.9.0.8. The
// result is empty if there are none.
[[nodiscard]] std::string flaws_of_hosts(std::string_view list);

}  // namespace chainring::server
