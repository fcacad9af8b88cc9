#include "client/find_cluster.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <system_error>

#include "base/settings/loopback.h"
#include "base/settings/typed_list.h"
#include "base/text.h"
#include "base/utf8.h"
#include "client/control_socket.h"
#include "client/coordinator_survey.h"
#include "client/own_services.h"
#include "io/net/own_addresses.h"
#include "peer/peer_secrets.h"
#include "protocol/error_kind.h"
#include "protocol/users/user.h"
#include "server/config/environment.h"
#include "server/config/environment_file.h"
#include "server/config/host_settings.h"

namespace chainring::client {
namespace {

constexpr char kDefaultHost[] = "127.0.0.1";
constexpr uint16_t kDefaultPort = 7379;
constexpr Millis kFindUpTimeout = 5000;
constexpr Millis kFindLeaderTimeout = 5000;
constexpr Millis kTryTimeout = 1000;

bool is_listed(const auto& list, const auto& item) { return std::find(list.begin(), list.end(), item) != list.end(); }

struct EnvironmentSecrets {
  std::string password, peer_secret, previous_peer_secret;
};

Result<EnvironmentSecrets> read_environment_secrets() {
  EnvironmentSecrets secrets;
  for (const auto& [id, secret] : {std::pair{Setting::requirepass, &secrets.password},
                                   {Setting::peer_secret, &secrets.peer_secret},
                                   {Setting::peer_secret_previous, &secrets.previous_peer_secret}}) {
    Result<std::string> value = server::setting_in_environment(id);
    if (!value) return value.status();
    *secret = *std::move(value);
  }
  return secrets;
}

// The coordinators that the environment gives to the processes of this machine or container.
Result<std::vector<FoundCluster>> coordinators_in_environment() {
  const std::string name = environment_name(setting_table()[static_cast<size_t>(Setting::coordinators)]);
  Settings settings(kNodeRole);
  if (const Status set = settings.set(Setting::coordinators, server::read_variable(name).value_or("")); !set.ok()) {
    return Status(set.code(), concat(name, ": ", set.message()));
  }
  std::vector<FoundCluster> found;
  for (const Settings::NamedAddress& at : settings.addresses(Setting::coordinators)) {
    found.push_back({{at.host, at.port, ""}, concat("as ", name, " says"), std::nullopt, ""});
  }
  return found;
}

std::string first_of(std::string_view first, std::string_view second) {
  return std::string(first.empty() ? second : first);
}

// Appends a secret to those that a login tries.
void add_secret(std::vector<std::string>& secrets, std::string_view secret) {
  if (!secret.empty() && !is_listed(secrets, secret)) secrets.emplace_back(secret);
}

// A process whose secrets `secret` returns by their setting.
FoundCluster found_with(std::string_view host, int64_t port, const auto& secret, std::string origin) {
  FoundCluster found{{std::string(host), static_cast<uint16_t>(port), std::string(secret(Setting::requirepass))},
                     std::move(origin),
                     std::nullopt,
                     std::string(secret(Setting::peer_secret))};
  add_secret(found.endpoint.peer_secrets, found.peer_secret);
  add_secret(found.endpoint.peer_secrets, secret(Setting::peer_secret_previous));
  return found;
}

// The routers and coordinators in the file of `chainring host`. A former unit may still have the secrets in its file.
std::vector<FoundCluster> listed_hosts(const Installation& installed, const auto& secret) {
  const bool has_router = !installed.units.empty() && installed.units.front().settings.role() == kRouterRole;
  const Settings unit = has_router ? installed.units.front().settings : Settings(kRouterRole);
  server::HostFile file = installed.host;
  const Settings& settings = file.settings;
  std::vector<std::string> own = io::own_addresses();
  own.emplace_back(settings.announced_host());
  std::ranges::stable_partition(file.hosts, [&](const std::string& host) { return is_listed(own, host); });
  std::vector<FoundCluster> found;
  for (const std::string& host : file.hosts) {
    for (const Role role : {kRouterRole, kCoordinatorRole}) {
      found.push_back(found_with(
          host, server::port_under_host(settings, role),
          [&](Setting id) { return secret(file.given.contains(id) ? settings : unit, id); },
          concat("as ", installed.host_path, " says")));
    }
  }
  return found;
}

// Options come before the environment, and that comes before the files, whose secrets `endpoint` has. Both peer secrets
// are tried, because a variable may be left from before `chainring secret`.
RedisEndpoint with_options(RedisEndpoint endpoint, const LoginOptions& options, const EnvironmentSecrets& environment) {
  endpoint.user = options.user;
  endpoint.tls = options.tls;
  endpoint.typed_options = options.typed_options;
  const bool is_default = options.user.empty() || options.user == protocol::kDefaultUser;
  endpoint.password = first_of(options.password, is_default ? first_of(environment.password, endpoint.password) : "");
  std::vector<std::string> secrets;
  add_secret(secrets, environment.peer_secret);
  for (const std::string& secret : endpoint.peer_secrets) add_secret(secrets, secret);
  add_secret(secrets, environment.previous_peer_secret);
  endpoint.peer_secrets = std::move(secrets);
  return endpoint;
}

// The peer secrets of this host's services, as far as their files can be read.
std::vector<std::string> secrets_of(const std::vector<FoundCluster>& services) {
  const auto first = std::ranges::find_if(services, [](const FoundCluster& one) { return !one.peer_secret.empty(); });
  return first == services.end() ? std::vector<std::string>() : first->endpoint.peer_secrets;
}

// The cluster that `up` runs in the directory; not_found when no `up` runs there. Its router's file has the secrets.
Result<FoundCluster> find_up(const std::string& directory) {
  Result<RedisClient> up = ControlSocket::connect(directory, kFindUpTimeout);
  if (!up) {
    return Status(ErrorCode::not_found,
                  concat("no `chainring up` runs in ", directory, " (", up.status().message(),
                         "); start it, or name another cluster with --dir, or with --host and --port"));
  }
  Result<UpReport> report = parsed(up->command({"CLUSTER"}), parse_up);
  if (!report || report->routers.empty()) {
    return Status(ErrorCode::unavailable, concat("the `chainring up` in ", directory, " does not answer: ",
                                                 report ? "it names no router" : report.status().message()));
  }
  const Settings router = settings_in(concat(directory, "/r1/config.toml"), kRouterRole);
  FoundCluster found = found_with(
      report->host, report->routers.front(), [&](Setting id) { return router.text(id); },
      concat("of `chainring up` in ", directory));
  found.up = *std::move(report);
  return found;
}

bool answers(const FoundCluster& found) {
  return RedisClient::connect({found.endpoint.host, found.endpoint.port, ""}, kTryTimeout).ok();
}

bool speaks_resp(const FoundCluster& found) {
  Result<RedisClient> client = RedisClient::connect({found.endpoint.host, found.endpoint.port, ""}, kTryTimeout);
  if (!client) return false;
  const Status pong = client->command({"PING"}).status();
  return pong.ok() || pong.code() != ErrorCode::outcome_unknown;
}

// Whether the options mean a process of this `up`.
bool fits(const ClusterOptions& options, const FoundCluster& found) {
  if (options.host && *options.host != found.up->host) return false;
  return !options.port || is_listed(found.up->routers, *options.port) ||
         is_listed(found.up->coordinators, *options.port);
}

// Chooses one of the own_service_hosts() for a port that is given alone. A running `up` in the directory comes before
// the installed services.
std::string own_host_with(std::vector<std::string> hosts, uint16_t port, bool has_up) {
  if (has_up) std::ranges::stable_partition(hosts, [](const std::string& host) { return host == kDefaultHost; });
  if (hosts.size() == 1) return hosts.front();
  const auto listening = std::ranges::find_if(
      hosts, [&](const std::string& host) { return RedisClient::connect({host, port, ""}, kTryTimeout).ok(); });
  return listening == hosts.end() ? hosts.front() : *listening;
}

bool is_port_of_host(const server::HostFile& file, uint16_t port) {
  const auto has_port = [&](Role role) { return server::port_under_host(file.settings, role) == port; };
  return !file.hosts.empty() && std::ranges::any_of(std::array{kRouterRole, kNodeRole, kCoordinatorRole}, has_port);
}

Result<FoundCluster> find_by_place(const ClusterOptions& options) {
  Result<FoundCluster> up = find_up(options.directory);
  if (up && fits(options, *up)) return up;
  if (options.directory_given && !options.port) {
    if (up && options.host) up->endpoint.host = *options.host;  // another name for its machine
    return up;
  }
  const Installation installed = read_installation();
  std::vector<FoundCluster> possible = clusters_in(installed);
  if (options.host || options.port) {  // then the files may only tell the secrets
    const uint16_t port = options.port.value_or(kDefaultPort);
    const bool means_own_host = !options.host && !options.directory_given;
    const std::vector<std::string> own = means_own_host ? own_service_hosts(installed) : std::vector<std::string>();
    const std::string host = means_own_host ? own_host_with(own, port, up.ok()) : options.host.value_or(kDefaultHost);
    for (FoundCluster& named : possible) {
      if (named.endpoint.host == host && named.endpoint.port == port) return std::move(named);
    }
    // A process of this machine's `chainring host` may get the password.
    if (means_own_host && !possible.empty() && host == own.front() && is_port_of_host(installed.host, port)) {
      possible.front().endpoint.host = host;
      possible.front().endpoint.port = port;
      return std::move(possible.front());
    }
    // It may be a node. Unlike a password, a peer secret is never sent, so the wrong process learns only a proof.
    FoundCluster unlisted{{host, port, ""}, "", std::nullopt, ""};
    if (up) unlisted.endpoint.peer_secrets = up->endpoint.peer_secrets;
    if (!up && !options.directory_given) unlisted.endpoint.peer_secrets = secrets_of(possible);
    return unlisted;
  }
  if (up.status().code() != ErrorCode::not_found) return up;  // it runs, so it is the one that is meant
  if (const std::vector<std::string> own = own_service_hosts(installed); own.front() != kDefaultHost)
    std::ranges::stable_partition(possible, [&](const FoundCluster& one) { return one.endpoint.host == own.front(); });
  if (const auto first = std::ranges::find_if(possible, answers); first != possible.end()) return *first;
  const Result<std::vector<FoundCluster>> coordinators = coordinators_in_environment();
  const bool has_coordinators = coordinators && !coordinators->empty();
  const FoundCluster by_default{{kDefaultHost, kDefaultPort, ""}, "the default", std::nullopt, ""};
  std::error_code missing;
  const bool has_default = !std::filesystem::exists(shape_path(options.directory), missing);
  // A router at Redis' port 6379 serves HTTP at the default port, and that must not hide the coordinators.
  if (has_default && (has_coordinators ? speaks_resp(by_default) : answers(by_default))) return by_default;
  if (!coordinators) return coordinators.status();
  if (const auto first = std::ranges::find_if(*coordinators, answers); first != coordinators->end()) return *first;
  // Nothing answers. The command fails or waits at the address that is most likely meant.
  if (!possible.empty()) return possible.front();
  if (has_coordinators) return coordinators->front();
  if (has_default) return by_default;
  return up;
}

// REQUIRES: the options name at most one host.
Result<FoundCluster> find_one_address(const ClusterOptions& options) {
  const Result<EnvironmentSecrets> environment = read_environment_secrets();
  if (!environment) return environment.status();
  Result<FoundCluster> placed = find_by_place(options);
  if (!placed) return placed;
  FoundCluster found = *std::move(placed);
  if (options.port) found.endpoint.port = *options.port;  // another process of the same `up`
  if (options.host || options.port) found.origin.clear();
  found.endpoint = with_options(std::move(found.endpoint), options, *environment);
  found.peer_secret = first_of(environment->peer_secret, found.peer_secret);
  return found;
}

// The options for each entry of their list of hosts.
Result<std::vector<ClusterOptions>> split_hosts(const ClusterOptions& options) {
  std::vector<ClusterOptions> each;
  const std::string list = options.host.value_or("");
  if (list.find('@') != std::string::npos) {
    return Status(ErrorCode::invalid_argument,
                  "--host: expected HOST or HOST:PORT; give the login with --user and REDISCLI_AUTH");
  }
  for (const std::string_view entry : list_items(list)) {
    ClusterOptions& one = each.emplace_back(options);
    one.host = entry;
    if (std::ranges::count(entry, ':') != 1 && !entry.starts_with('['))
      continue;  // a bare IPv6 address has more colons
    const std::optional<Settings::NamedAddress> address = parse_address(entry);
    if (!address)
      return Status(ErrorCode::invalid_argument, concat("--host: '", printable(entry), "' is not HOST or HOST:PORT"));
    one.host = address->host;
    one.port = address->port;
  }
  if (each.empty()) each.push_back(options);
  return each;
}

}  // namespace

Result<std::vector<FoundCluster>> find_addresses(const ClusterOptions& options) {
  const Result<std::vector<ClusterOptions>> each = split_hosts(options);
  if (!each) return each.status();
  std::vector<FoundCluster> addresses;
  for (const ClusterOptions& one : *each) {
    Result<FoundCluster> found = find_one_address(one);
    if (!found) return found.status();
    addresses.push_back(*std::move(found));
  }
  return addresses;
}

Result<FoundCluster> find_cluster(const ClusterOptions& options) {
  const Result<std::vector<FoundCluster>> addresses = find_addresses(options);
  if (!addresses) return addresses.status();
  const FoundCluster* loading = nullptr;  // it serves no keys, but answers the operator
  for (const FoundCluster& found : *addresses) {
    // The last choice needs no probe, because the command itself reports a failure there.
    if (&found == &addresses->back() && loading == nullptr) break;
    const Status status = ask_once(found.endpoint, {"PING"}, kTryTimeout).status();
    if (status.ok() || status.code() == ErrorCode::invalid_argument) return found;
    if (loading == nullptr && status.is(ErrorKind::loading)) loading = &found;
  }
  return loading != nullptr ? *loading : addresses->back();
}

Result<FoundCluster> find_cluster_for_users(const ClusterOptions& options) {
  Result<FoundCluster> found = find_cluster(options);
  if (!found || !ask_coordinator(found->endpoint).state) return found;
  if (std::optional<RedisEndpoint> leader = find_leader(found->endpoint, kFindLeaderTimeout)) {
    found->endpoint = *std::move(leader);
    found->origin = "the leading coordinator";
  }
  // If the login fails there, the command itself explains why.
  if (const SurveyedCoordinator asked = ask_coordinator(found->endpoint); !asked.state || asked.has_cluster())
    return found;
  return Status(ErrorCode::unavailable, concat("the coordinator at ", found->endpoint.host, ':', found->endpoint.port,
                                               " does not know the users of the cluster; see `chainring status`"));
}

Result<RedisEndpoint> find_login(const LoginOptions& options) {
  const Result<EnvironmentSecrets> environment = read_environment_secrets();
  if (!environment) return environment.status();
  RedisEndpoint login;
  login.peer_secrets = secrets_of(clusters_in(read_installation()));
  return with_options(std::move(login), options, *environment);
}

RedisEndpoint parent_login(const Settings& settings) {
  RedisEndpoint login;
  login.password = settings.text(Setting::requirepass);
  login.peer_secrets = peer::PeerSecrets(settings).accepted();
  login.tls.enabled = settings.is_tls_only();
  return login;
}

std::vector<FoundCluster> clusters_in(const Installation& installed) {
  const auto secret = [&](const Settings& settings, Setting id) {
    return first_of(server::setting_in(installed.variables, id), settings.text(id));
  };
  std::vector<FoundCluster> own = listed_hosts(installed, secret), others;
  for (const auto& [path, settings] : installed.units) {
    const auto add = [&](std::vector<FoundCluster>& to, std::string_view host, int64_t port) {
      to.push_back(found_with(
          is_wildcard_host(host) || host.empty() ? kDefaultHost : host, port,
          [&](Setting id) { return secret(settings, id); }, concat("as ", path, " says")));
    };
    const auto port = static_cast<uint16_t>(settings.number(Setting::port));
    const bool is_announced = !settings.text(Setting::announce_host).empty();
    if (settings.role() != kNodeRole)
      add(own, settings.announced_host(), is_announced ? settings.announced_port(port) : port);
    for (const Settings::NamedAddress& at : settings.addresses(Setting::coordinators)) add(others, at.host, at.port);
  }
  own.insert(own.end(), others.begin(), others.end());
  return own;
}

}  // namespace chainring::client
