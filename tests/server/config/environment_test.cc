#include "server/config/environment.h"

#include <fstream>

#include "base/text.h"
#include "cli/command_line.h"
#include "cli/commands/status.h"
#include "server/config/error_format.h"
#include "server/config/machine.h"
#include "server/config/mistyped_variables.h"
#include "server/role_command.h"
#include "supervisor/up/up.h"
#include "tests/support/fixtures.h"

namespace chainring::server {
namespace {

Result<console::Invocation> parse_node(const std::vector<std::string>& options = {}) {
  std::vector<std::string> arguments = {"node", "--coordinators", "c1=127.0.0.1:7301"};
  arguments.insert(arguments.end(), options.begin(), options.end());
  return cli::parse_command_line(arguments);
}

RoleCommand node_command(const std::vector<std::string>& options = {}) {
  const Result<console::Invocation> invocation = parse_node(options);
  INFO(invocation.status().message());
  REQUIRE(invocation.ok());
  return *invocation->options<RoleCommand>();
}

std::string node_refusal() { return std::string(parse_node().status().message()); }

}  // namespace

TEST_CASE("environment: options override variables, and variables override the file") {
  const TempDirectory directory;
  const std::string file = directory.path() + "/n.toml";
  std::ofstream(file) << "weight = 1\nlease-ms = 600\nmaxclients = 7\n";
  const EnvironmentVariable lease("CHAINRING_LEASE_MS", "700"), clients("CHAINRING_MAXCLIENTS", "8");
  const EnvironmentVariable memory("CHAINRING_MAXMEMORY", "512Mi");
  const RoleCommand command = node_command({"--config", file, "--maxclients", "9"});
  CHECK(command.settings.number(Setting::weight) == 1);
  CHECK(command.settings.number(Setting::lease_ms) == 700);
  CHECK(command.settings.number(Setting::maxclients) == 9);
  CHECK(command.settings.number(Setting::maxmemory) == 512 << 20);
  CHECK(command.from_environment.contains(Setting::lease_ms));
  CHECK_FALSE(command.from_environment.contains(Setting::weight));
  CHECK(cli::parse_command_line({"up"})->options<supervisor::UpCommand>()->given.contains(Setting::lease_ms));
}

TEST_CASE("environment: a mistyped variable is named with what was meant, and without its value") {
  for (const auto& [name, meant] : {std::pair{"CHAINRING_APPEND_ONLY", "'CHAINRING_APPENDONLY'"},
                                    {"CHAINRING_MAXMEMROY", "'CHAINRING_MAXMEMORY'"},
                                    {"CHAINRING_REQUIRE_PASS", "'CHAINRING_REQUIREPASS'"},
                                    {"CHAINRING_PEERSECRET_FILE", "'CHAINRING_PEER_SECRET_FILE'"},
                                    {"REDIS_PASSWORD", "'CHAINRING_REQUIREPASS'"},
                                    {"CHAINRING_NODES", "the option --nodes of `up`"}}) {
    const EnvironmentVariable variable(name, "value");
    CHECK(mistyped_variable_warnings() ==
          std::vector{
              concat("the variable ", name, " is ignored, because it names no setting; did you mean ", meant, '?')});
    CHECK(parse_node().ok());
  }
}

TEST_CASE("environment: variables that are known, unlike any setting, or from Kubernetes cause no warning") {
  for (const char* name : {"CHAINRING_MAXMEMORY", "CHAINRING_REQUIREPASS_FILE", "CHAINRING_PORT", "CHAINRING_HOST",
                           "CHAINRING_WORKER", "CHAINRING_BINARY", "CHAINRING_SERVICE_HOST", "CHAINRING_SERVICE_PORT",
                           "CHAINRING_SENTINEL_PORT_1_TCP", "MAXMEMROY"}) {
    INFO(name);
    CHECK_FALSE(is_mistyped_variable(name));
  }
  const EnvironmentVariable link("CHAINRING_HTTPS_PORT", "tcp://10.0.0.1:443");
  CHECK(mistyped_variable_warnings().empty());
}

TEST_CASE("environment: the announced host has no port, but may be an IPv6 address") {
  for (const char* host : {"10.0.0.1:7401", "cache.example:7401"}) {
    const EnvironmentVariable variable("CHAINRING_ANNOUNCE_HOST", host);
    CHECK(node_refusal().ends_with("must not include a port; give the port in announce-port"));
  }
  CHECK(parse_node({"--announce-host", "fd00::1"}).ok());
}

TEST_CASE("environment: every setting but port has a variable that means nothing else") {
  for (const SettingSpec& spec : setting_table()) {
    INFO(spec.name);
    const EnvironmentVariable variable(environment_name(spec), "value");
    CHECK(*setting_in_environment(spec.id) == (spec.id == Setting::port ? "" : "value"));
    CHECK(is_setting_variable(environment_name(spec)) == (spec.id != Setting::port));
    if (spec.type == SettingType::secret) CHECK(find_setting(concat(spec.name, "-file")) == nullptr);
  }
  for (const char* other :
       {"HOST", "USER", "TLS", "CACERT", "CERT", "KEY", "SNI", "LOCK", "LOCK_OWNER", "LOCK_TOKEN", "WORKER",
        "CHILD_INCARNATION", "FROM_USER", "FROM_PASSWORD", "BINARY", "SERVICE_HOST", "SERVICE_PORT"}) {
    CHECK_FALSE(is_setting_variable(concat("CHAINRING_", other)));
  }
  CHECK(is_setting_variable("CHAINRING_PEER_SECRET_FILE"));
}

TEST_CASE("environment: a wrong value is refused with its variable, unless the setting is of another role") {
  const EnvironmentVariable copies("CHAINRING_COPIES", "many");
  CHECK(node_refusal().empty());
  const EnvironmentVariable weight("CHAINRING_WEIGHT", "heavy");
  CHECK(node_refusal().starts_with("CHAINRING_WEIGHT: weight: 'heavy' is not allowed"));
}

TEST_CASE("environment: an empty variable is a value only for text") {
  const EnvironmentVariable lease("CHAINRING_LEASE_MS", ""), prefixes("CHAINRING_LOCK_PREFIXES", "");
  const EnvironmentVariable name("CHAINRING_NAME", "");
  const Settings settings = node_command().settings;
  CHECK(settings.number(Setting::lease_ms) == 450);
  CHECK(settings.text(Setting::lock_prefixes).empty());
  CHECK(settings.text(Setting::name) == default_process_name());
}

TEST_CASE("environment: the variables of Kubernetes' Services are ignored by roles and commands",
          "[service-links-ignored]") {
  const EnvironmentVariable port("CHAINRING_PORT", "tcp://10.0.0.1:6379"),
      tls("CHAINRING_TLS_PORT", "tcp://[fd00::1]:1");
  const EnvironmentVariable http("CHAINRING_HTTP_PORT", "tcp://10.0.0.2:80");
  const EnvironmentVariable announce("CHAINRING_ANNOUNCE_PORT", "udp://10.0.0.3:1");
  const EnvironmentVariable sentinel("CHAINRING_SENTINEL_PORT", "sctp://10.0.0.4:1");
  const EnvironmentVariable password("CHAINRING_REQUIREPASS", "tcp://a password");
  CHECK(node_command().from_environment == std::set{Setting::requirepass});
  CHECK(cli::parse_command_line({"up"}).ok());
  const Result<console::Invocation> status = cli::parse_command_line({"status"});
  REQUIRE(status.ok());
  CHECK_FALSE(status->options<cli::StatusCommand>()->port.has_value());
}

TEST_CASE("environment: CHAINRING_PORT does not move a role, and CHAINRING_DIR is the default of commands") {
  const EnvironmentVariable port("CHAINRING_PORT", "7000"), directory("CHAINRING_DIR", "/data");
  CHECK(node_command().settings.number(Setting::port) == 7401);
  const auto status = *cli::parse_command_line({"status"})->options<cli::StatusCommand>();
  CHECK(status.port == 7000);
  CHECK(status.directory == "/data");
  CHECK_FALSE(status.directory_given);
  CHECK(cli::parse_command_line({"status", "--dir", "other"})->options<cli::StatusCommand>()->directory == "other");
}

TEST_CASE("environment: a secret's file is taken without one final line break, and its faults are named") {
  const TempDirectory directory;
  const std::string file = directory.path() + "/password";
  const EnvironmentVariable path("CHAINRING_REQUIREPASS_FILE", file);
  CHECK(node_refusal().starts_with("CHAINRING_REQUIREPASS_FILE: cannot open " + file));
  for (const auto& [contents, secret] : {std::pair{" a b ", " a b "}, {"a\n", "a"}, {"a\r\n", "a"}, {"a\n\n", "a\n"}}) {
    std::ofstream(file) << contents;
    CHECK(node_command().settings.text(Setting::requirepass) == secret);
  }
  CHECK(node_command().from_secret_files == std::set{Setting::requirepass});
  std::ofstream(file) << std::string(100'000, 'x');
  CHECK(contains(node_refusal(), "is too long for a secret"));
  std::ofstream(file) << "a";
  const EnvironmentVariable empty("CHAINRING_REQUIREPASS", "");
  CHECK(node_command().settings.text(Setting::requirepass) == "a");
  const EnvironmentVariable both("CHAINRING_REQUIREPASS", "b");
  CHECK(node_refusal() == "CHAINRING_REQUIREPASS and CHAINRING_REQUIREPASS_FILE are both set; unset one of them");
}

TEST_CASE("environment: commands read the secrets' files, too") {
  const TempDirectory directory;
  const std::string file = directory.path() + "/secret";
  const EnvironmentVariable password("CHAINRING_REQUIREPASS_FILE", file), secret("CHAINRING_PEER_SECRET_FILE", file);
  client::ClusterOptions options;
  options.host = "127.0.0.1";  // with a host, nothing is connected to
  options.directory = directory.path();
  CHECK(contains(client::find_cluster(options).status().message(), "CHAINRING_REQUIREPASS_FILE: cannot open"));
  CHECK_FALSE(client::find_login(options).ok());
  std::ofstream(file) << "words\n";
  CHECK(client::find_cluster(options)->endpoint.password == "words");
  CHECK(client::find_cluster(options)->peer_secret == "words");
  CHECK(client::find_login(options)->peer_secrets.front() == "words");
}

TEST_CASE("settings_for_errors: the format is found although other settings are wrong") {
  const TempDirectory directory;
  const std::string file = directory.path() + "/n.toml";
  std::ofstream(file) << "nonsense = 1\nlog-format = \"json\"\nname = \"n7\"\n";
  const auto format = [](const std::vector<std::string>& arguments) {
    return std::string(settings_for_errors(arguments).text(Setting::log_format));
  };
  CHECK(format({"node", "--nonsense", "--log-format"}) == "text");
  CHECK(format({"node", "--nonsense", "--log-format=json"}) == "json");
  CHECK(format({"node", "--config", file}) == "json");
  CHECK(settings_for_errors({"node", "--config", file}).text(Setting::name) == "n7");
  const EnvironmentVariable json("CHAINRING_LOG_FORMAT", "json");
  CHECK(format({"router"}) == "json");
  CHECK(format({"router", "--log-format", "text"}) == "text");
  CHECK(format({"status"}) == "text");
  CHECK(format({}) == "text");
}

}  // namespace chainring::server
