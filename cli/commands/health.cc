#include "cli/commands/health.h"

#include <algorithm>
#include <charconv>
#include <csignal>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"
#include "base/utf8.h"
#include "client/own_services.h"
#include "client/redis_client.h"
#include "client/up_report.h"
#include "console/print.h"
#include "io/real_clock.h"
#include "io/whole_file.h"
#include "server/config/environment.h"
#include "server/config/host_settings.h"
#include "supervisor/up/cluster_plan.h"

namespace chainring::cli {
namespace {

struct HealthCommand {
  std::optional<std::string> host;    // none: this machine
  std::optional<uint16_t> http_port;  // none: the default ports of all roles
  std::string probe = "ready";
  std::string path;  // of the probe
};

constexpr Millis kProbeTimeout = 5 * kMillisPerSecond;
constexpr size_t kProbeResponseBytesMax = 4096;

struct ProbeAnswer {
  bool is_ok = false;
  std::string text;
};

// The error is `unavailable` if no connection could be made, and otherwise `outcome_unknown`.
Result<std::string> fetch_probe(const Address& address, std::string_view path,
                                const std::optional<io::TlsClientOptions>& tls) {
  Result<client::RedisClient> connection = client::RedisClient::open(address, tls, kProbeTimeout);
  if (!connection) return connection.status();
  const std::string request = concat("GET ", path, " HTTP/1.0\r\n\r\n");
  std::string_view unsent = request;
  std::string response;
  const Micros deadline = io::read_mono() + kProbeTimeout * kMicrosPerMilli;
  // A Redis port answers with an error, and keeps the connection open.
  while (response.size() < kProbeResponseBytesMax && (response.empty() || response.starts_with('H'))) {
    const Millis left = (deadline - io::read_mono()) / kMicrosPerMilli;
    if (left <= 0) return client::no_answer_in_time();
    if (!connection->exchange(unsent, response, left)) break;  // the server closes the connection after its response
  }
  return response;
}

Result<ProbeAnswer> ask_probe(const Address& address, std::string_view path) {
  const auto is_http = [](const Result<std::string>& response) { return response && response->starts_with("HTTP/1."); };
  Result<std::string> response = fetch_probe(address, path, std::nullopt);
  if (!response) return response.status();
  // The port may accept only TLS. The request has no secret, so the certificate need not be checked.
  if (!is_http(response)) response = fetch_probe(address, path, io::TlsClientOptions{.verifies = false});
  if (!is_http(response))
    return Status(ErrorCode::outcome_unknown, "it is not an HTTP port; see the setting http-port");
  constexpr std::string_view kEndOfHeaders = "\r\n\r\n";
  const size_t headers = response->find(kEndOfHeaders);
  const std::string body = headers == std::string::npos ? "" : response->substr(headers + kEndOfHeaders.size());
  const std::string_view status_line = std::string_view(*response).substr(0, response->find('\r'));
  return ProbeAnswer{status_line.find(" 200 ") != std::string_view::npos, printable(body.substr(0, body.find('\n')))};
}

bool is_unreachable(const Result<ProbeAnswer>& answer) {
  return !answer && answer.status().code() == ErrorCode::unavailable;
}

// It asks the first of the hosts that listens on the port.
int ask_one_port(const std::vector<std::string>& hosts, uint16_t port, std::string_view path) {
  Address address{hosts.front(), port};
  Result<ProbeAnswer> answer = ask_probe(address, path);
  for (size_t i = 1; i < hosts.size() && is_unreachable(answer); ++i) {
    Result<ProbeAnswer> other = ask_probe({hosts[i], port}, path);
    if (is_unreachable(other)) continue;
    address.host = hosts[i];
    answer = std::move(other);
  }
  if (answer) {
    console::print_now(concat(answer->text, '\n'));
  } else if (is_unreachable(answer)) {
    console::print_now(concat(answer.status().message(), '\n'));
  } else {
    console::print_now(concat(address.host, ':', address.port, ": ", answer.status().message(), '\n'));
  }
  return answer && answer->is_ok ? console::kDone : console::kFailed;
}

// A container runs one role, and `up` or a host may run all three. The ports follow from the router's port in `ports`.
// Returns nullopt if no process listens.
std::optional<int> ask_all_roles(const std::string& host, const Settings& ports, std::string_view path) {
  std::optional<int> status;
  for (const Role role : {kRouterRole, kNodeRole, kCoordinatorRole}) {
    const auto port = static_cast<uint16_t>(server::port_under_host(ports, role) + kHttpPortOffset);
    const Result<ProbeAnswer> answer = ask_probe({host, port}, path);
    if (is_unreachable(answer)) continue;
    status = answer && answer->is_ok ? status.value_or(console::kDone) : console::kFailed;
    console::print_now(concat(server::role_name(role), ": ", answer ? answer->text : answer.status().message(), '\n'));
  }
  return status;
}

// The hosts of the installed cluster have its ports, and all others have the default ones.
int ask_default_ports(const server::HostFile& installed, const std::vector<std::string>& hosts, bool is_own,
                      std::string_view path) {
  const Settings usual(kRouterRole);
  for (const std::string& host : hosts) {
    const bool is_installed = is_own ? !installed.hosts.empty() : std::ranges::contains(installed.hosts, host);
    if (const auto status = ask_all_roles(host, is_installed ? installed.settings : usual, path)) return *status;
  }
  console::print_now(
      concat("no process listens on a default HTTP port of ", hosts.front(), "; give --host or --http-port\n"));
  return console::kFailed;
}

// The clients of `up` need its router, so the answers of the other processes must not stand in for that one.
std::optional<uint16_t> http_port_of_up() {
  const Result<std::string> directory = server::setting_in_environment(Setting::dir);
  if (!directory || directory->empty()) return std::nullopt;
  const std::string file = client::shape_path(*directory);
  const Result<std::string> text = io::read_file(file);
  if (!text) return std::nullopt;
  const Result<supervisor::ClusterShape> shape = supervisor::shape_from_toml(*text, file);
  return shape ? std::optional(static_cast<uint16_t>(shape->port + kHttpPortOffset)) : std::nullopt;
}

// Returns the exit status, which is kDone only if every process that was asked has answered with status 200.
int run_health(const HealthCommand& command) {
  std::signal(SIGPIPE, SIG_IGN);
  if (const std::optional<uint16_t> port = command.http_port ? std::nullopt : http_port_of_up())
    return ask_one_port({command.host.value_or("127.0.0.1")}, *port, command.path);
  const client::Installation installed = client::read_installation();
  const std::vector<std::string> hosts =
      command.host ? std::vector{*command.host} : client::own_service_hosts(installed);
  if (command.http_port) return ask_one_port(hosts, *command.http_port, command.path);
  return ask_default_ports(installed.host, hosts, !command.host, command.path);
}

// The variable may also be `auto` or `none`.
std::optional<uint16_t> http_port_of_environment() {
  const std::string text = server::read_variable("CHAINRING_HTTP_PORT").value_or("");
  uint16_t port = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  return error == std::errc() && end == text.data() + text.size() && port != 0 ? std::optional(port) : std::nullopt;
}

Result<console::Invocation> health_invocation(HealthCommand& command) {
  if (!command.http_port) command.http_port = http_port_of_environment();
  if (command.probe == "live") command.path = "/livez";
  if (command.probe == "ready") command.path = "/readyz";
  if (command.probe == "serving") command.path = "/healthz";
  if (!command.path.empty()) return console::Invocation(std::move(command), run_health);
  return console::wrong_usage("health",
                              concat("'", printable(command.probe), "' is not a probe: use live, ready or serving"));
}

}  // namespace

console::CommandParser define_health(console::CommandBuilder app) {
  app.description("Ask a process whether it is alive, ready or serving.");
  const auto command = std::make_shared<HealthCommand>();
  app.add_option("PROBE", command->probe, "live asks /livez, ready asks /readyz, and serving asks /healthz. [ready]")
      .type_name("live|ready|serving");
  app.add_option("--host", command->host, "The address of the process. [that of the installed services, or 127.0.0.1]")
      .type_name("HOST");
  app.add_option("--http-port", command->http_port, "Its HTTP port. [$CHAINRING_HTTP_PORT]").type_name("N");
  app.footer(
      "Without a port, the command asks every process that listens on a default HTTP port (8379, 8401 and 8301).\n"
      "On an installed host, these ports move with the setting port in host.toml.\n"
      "If $CHAINRING_DIR is the directory of a `chainring up`, it asks the first router of that cluster instead.\n"
      "The exit status is 0 if the answer is ok, and otherwise 1. No password is needed.");
  return console::parser_for(command, health_invocation);
}

}  // namespace chainring::cli
