// The rules between settings: what validate() demands of them together.

#include <algorithm>
#include <string>
#include <utility>

#include "base/settings/loopback.h"
#include "base/settings/master_names.h"
#include "base/settings/process_name.h"
#include "base/settings/settings.h"
#include "base/settings/typed_list.h"
#include "base/text.h"

namespace chainring {
namespace {

using S = Setting;

constexpr int64_t kTwoFsyncsMs = 20;  // how long a coordinator's disk may take within one lease [times-fit]
constexpr int64_t kGreatestPort = 65535;
constexpr std::string_view kDerived = "auto";  // of http-port

// Collects the violations of validate(), one per line.
class Violations {
 public:
  template <class... Parts>
  void require(bool holds, const Parts&... parts) {
    if (holds) return;
    if (!lines_.empty()) lines_.push_back('\n');
    append_text(lines_, parts...);
  }
  [[nodiscard]] Status status() && {
    return lines_.empty() ? Status() : Status(ErrorCode::invalid_argument, std::move(lines_));
  }

 private:
  std::string lines_;
};

void check_identity(const Settings& settings, Violations& violations) {
  const std::string_view name = settings.text(S::name);
  violations.require(!name.empty(), "name: is missing; give this process a name of its own, for example --name n1");
  violations.require(name.empty() || is_name(name), "name: '", name,
                     "' is not allowed: 1 to 64 of the characters A-Z a-z 0-9 _ . -");
  const auto coordinators = settings.addresses(S::coordinators);
  violations.require(!coordinators.empty(),
                     "coordinators: is missing; name them all, for example "
                     "--coordinators c1=127.0.0.1:7301,c2=127.0.0.1:7302,c3=127.0.0.1:7303");
  bool all_named = true;
  for (const auto& coordinator : coordinators) {
    all_named = all_named && !coordinator.name.empty();
  }
  if (settings.role() != kCoordinatorRole || coordinators.empty()) return;
  violations.require(all_named,
                     "coordinators: every one needs its name, as in c1=127.0.0.1:7301, unless the first label of its "
                     "host name is that name");
}

void check_secrets(const Settings& settings, Violations& violations) {
  const auto is_set = [&settings](Setting id) { return !settings.text(id).empty(); };
  violations.require(is_set(S::requirepass) || !is_set(S::requirepass_previous),
                     "requirepass-previous: requires requirepass");
}

void check_exposure(const Settings& settings, Violations& violations) {
  const std::string_view bind = settings.text(S::bind);
  violations.require(
      settings.text(S::http_port) != kDerived || settings.number(S::port) + kHttpPortOffset <= kGreatestPort,
      "http-port: port + ", kHttpPortOffset, " is not a valid port; give a port, or none");
  // In Redis, this pair of settings leaves the permissions of the socket as the only way in.
  violations.require(settings.text(S::unixsocket).empty() || settings.number(S::port) != 0,
                     "port: 0 does not turn TCP off, because a router needs a port beside its unixsocket; give a port, "
                     "and set requirepass to keep other users of this machine out");
  if (is_loopback(bind)) return;
  violations.require(!settings.text(S::requirepass).empty(), "bind: refusing to listen on ", bind,
                     ", which others can reach, without a password: set requirepass, or bind to 127.0.0.1");
  if (settings.flag(S::container)) return;  // `up` then generates the peer secret
  violations.require(!settings.text(S::peer_secret).empty(), "bind: refusing to listen on ", bind,
                     ", which others can reach, without a peer secret: set peer-secret to the same text at "
                     "every process of the cluster, or bind to 127.0.0.1");
}

// An IPv6 address has at least two colons.
void check_announced_host(const Settings& settings, Violations& violations) {
  const std::string_view host = settings.text(S::announce_host);
  violations.require(std::ranges::count(host, ':') != 1, "announce-host: '", host,
                     "' must not include a port; give the port in announce-port");
}

void check_announced_port(const Settings& settings, Violations& violations) {
  const int64_t announced = settings.number(S::announce_port);
  if (announced == 0) return;
  violations.require(settings.number(S::port) != 0, "announce-port: requires a port other than 0");
  violations.require(announced + settings.number(S::replica_port_offset) <= kGreatestPort, "announce-port: ", announced,
                     " plus replica-port-offset exceeds ", kGreatestPort);
}

void check_sentinel(const Settings& settings, Violations& violations) {
  const std::vector<std::string_view> names = list_items(settings.text(S::sentinel_master_names));
  violations.require(!names.empty() && names.size() <= kMasterNamesMax && std::ranges::all_of(names, is_master_name),
                     "sentinel-master-names: expected 1 to ", kMasterNamesMax,
                     " names with commas between them, each of 1 to ", kMasterNameBytesMax, " bytes without spaces");
  const int64_t port = settings.number(S::sentinel_port);
  violations.require(port == 0 || (port != settings.number(S::port) && port != settings.http_port().value_or(0)),
                     "sentinel-port: ", port, " must differ from port and http-port");
}

void check_tls(const Settings& settings, Violations& violations) {
  const auto is_set = [&settings](Setting id) { return !settings.text(id).empty(); };
  violations.require(is_set(S::tls_key_file) || !is_set(S::tls_cert_file), "tls-cert-file: requires tls-key-file");
  violations.require(is_set(S::tls_cert_file) || !is_set(S::tls_key_file), "tls-key-file: requires tls-cert-file");
  violations.require(!is_set(S::tls_cert_file) || settings.text(S::tls_auth_clients) == "no" ||
                         is_set(S::tls_ca_cert_file) || is_set(S::tls_ca_cert_dir),
                     "tls-auth-clients: ", settings.text(S::tls_auth_clients),
                     " requires tls-ca-cert-file or tls-ca-cert-dir; set it to no if clients have no certificates");
  const int64_t port = settings.number(S::tls_port);
  if (port == 0) return;
  const bool has_clients = settings.role() != kCoordinatorRole;
  violations.require(is_set(S::tls_cert_file) || !has_clients, "tls-port: requires tls-cert-file and tls-key-file");
  violations.require(port != settings.number(S::sentinel_port) && port != settings.http_port().value_or(0),
                     "tls-port: ", port, " must differ from sentinel-port and http-port");
  violations.require(!settings.is_tls_only() || settings.flag(S::tls_cluster),
                     "tls-cluster: must be yes, because with this port and tls-port no port accepts plain TCP");
}

// These rules hold for every role, because the requests of every process wait while a node or a leader is replaced.
void check_times(const Settings& settings, Violations& violations) {
  const int64_t lease = settings.number(S::lease_ms);
  const int64_t heartbeat = settings.number(S::heartbeat_ms);
  const int64_t election = settings.number(S::election_ms);
  violations.require(settings.number(S::drift_margin_ms) < lease,
                     "drift-margin-ms: ", settings.number(S::drift_margin_ms), " must be less than lease-ms, ", lease);
  violations.require(lease > heartbeat + 2 * election + kTwoFsyncsMs, "lease-ms: ", lease,
                     " must be more than heartbeat-ms (", heartbeat, ") + 2 x election-ms (", 2 * election, ") + ",
                     kTwoFsyncsMs, " ms for the coordinators' disks, or nodes lose their leases when the leader fails");
  const int64_t pause = 2 * election + lease + settings.number(S::drift_margin_ms);
  violations.require(settings.number(S::request_timeout_ms) > pause,
                     "request-timeout-ms: ", settings.number(S::request_timeout_ms),
                     " must be more than 2 x election-ms + lease-ms + drift-margin-ms (", pause,
                     "), or requests time out during a failover");
}

void check_coordination(const Settings& settings, Violations& violations) {
  const int64_t lease = settings.number(S::lease_ms);
  const int64_t election = settings.number(S::election_ms);
  const int64_t raft_heartbeat = settings.number(S::raft_heartbeat_ms);
  violations.require(2 * raft_heartbeat < election, "raft-heartbeat-ms: ", raft_heartbeat,
                     " must be less than half of election-ms, ", election);
  violations.require(settings.number(S::repair_after_ms) >= lease,
                     "repair-after-ms: ", settings.number(S::repair_after_ms), " must not be less than lease-ms, ",
                     lease);
}

// Such a small number was probably meant as megabytes.
void check_memory_limit(const Settings& settings, Violations& violations) {
  const int64_t limit = settings.number(S::memory_limit);
  violations.require(limit == 0 || limit >= kOtherProcessBaseBytes, "memory-limit: no process fits into ", limit,
                     " bytes; give a size with its unit, such as 512mb");
}

}  // namespace

Status Settings::validate() const {
  Violations violations;
  check_secrets(*this, violations);
  check_exposure(*this, violations);
  check_announced_host(*this, violations);
  check_announced_port(*this, violations);
  if (role_ != kUpCommand) check_identity(*this, violations);
  if (role_ == kRouterRole || role_ == kUpCommand) check_sentinel(*this, violations);
  check_tls(*this, violations);
  check_times(*this, violations);
  check_memory_limit(*this, violations);
  if (role_ == kCoordinatorRole || role_ == kUpCommand) check_coordination(*this, violations);
  return std::move(violations).status();
}

}  // namespace chainring
