#include "supervisor/up/cluster_plan.h"

#include "base/text.h"
#include "base/utf8.h"
#include "cli/command_line.h"
#include "server/config/config_file.h"
#include "supervisor/up/up.h"
#include "tests/support/fixtures.h"

namespace chainring::supervisor {
namespace {

UpCommand up_command(const std::vector<std::string>& arguments = {}) {
  std::vector<std::string> all{"up"};
  all.insert(all.end(), arguments.begin(), arguments.end());
  Result<console::Invocation> invocation = cli::parse_command_line(all);
  INFO(invocation.status().message());
  REQUIRE(invocation.ok());
  return *invocation->options<UpCommand>();
}

std::string endpoints(const ClusterPlan& plan) {
  std::string text;
  for (const PlannedProcess& process : plan.processes) text += process.name + ":" + std::to_string(process.port) + " ";
  return text;
}

ClusterPlan planned(const ClusterShape& shape, const UpCommand& up) {
  Result<ClusterPlan> plan = plan_cluster(shape, up.settings, "/d");
  REQUIRE(plan.ok());
  return *std::move(plan);
}

Settings settings_of(const ClusterPlan& plan, const PlannedProcess& process, const UpCommand& up) {
  Settings settings(process.role);
  std::set<Setting> given;
  REQUIRE(server::apply_config(child_settings(plan, process, up).config, "f", settings, given).ok());
  return settings;
}

}  // namespace

TEST_CASE("plan_cluster: ports are counted from the router's") {
  const UpCommand up = up_command();
  CHECK(endpoints(planned(ClusterShape{}, up)) == "c1:7301 c2:7302 c3:7303 n1:7401 n2:7402 n3:7403 r1:7379 ");
  CHECK(endpoints(planned({.nodes = {1}, .coordinators = 1, .routers = 2, .port = 9000}, up)) ==
        "c1:8922 n1:9022 r1:9000 r2:8999 ");
  CHECK(endpoints(planned({.nodes = {2, 5}, .coordinators = 1}, up)) == "c1:7301 n2:7402 n5:7405 r1:7379 ");
}

TEST_CASE("plan_cluster: ports that do not fit are refused") {
  const UpCommand up = up_command();
  for (const uint16_t port : {uint16_t{78}, uint16_t{65535}, uint16_t{64512}}) {
    const auto plan = plan_cluster({.port = port}, up.settings, "/d");
    REQUIRE_FALSE(plan.ok());
    CHECK(contains(plan.status().message(), "choose another port"));
  }
  CHECK(plan_cluster({.port = 79}, up.settings, "/d").ok());
  CHECK_FALSE(plan_cluster({.coordinators = 7, .routers = 80}, up.settings, "/d").ok());  // they would meet
}

TEST_CASE("resolve_shape: what is not asked for is remembered, else the default") {
  CHECK(*resolve_shape(up_command(), std::nullopt) == ClusterShape{});
  const ClusterShape made{.nodes = {1, 2, 3, 4, 5}, .coordinators = 1, .routers = 2, .copies = 2, .port = 9000};
  CHECK(*resolve_shape(
            up_command({"--nodes", "5", "--coordinators", "1", "--routers", "2", "--copies", "2", "--port", "9000"}),
            std::nullopt) == made);
  CHECK(*resolve_shape(up_command(), made) == made);
  CHECK(*resolve_shape(up_command({"--nodes", "5"}), made) == made);
  const ClusterShape grown{.nodes = {2, 3, 7}};
  CHECK(*resolve_shape(up_command({"--nodes", "3"}), grown) == grown);
}

TEST_CASE("resolve_shape: what contradicts the directory is refused, and all of it is told") {
  const auto settled = resolve_shape(up_command({"--nodes", "4", "--port", "7379", "--copies", "3"}),
                                     ClusterShape{.copies = 2, .port = 9000});
  REQUIRE_FALSE(settled.ok());
  CHECK(settled.status().message() ==
        "--nodes 4: the cluster in ./chainring-data has 3; to change that, start it and see `chainring reshard add` "
        "and `remove`, or give another directory with --dir\n"
        "--copies 3: the cluster in ./chainring-data has 2; to change that, start it and see `chainring reshard "
        "copies`, or give another directory with --dir\n"
        "--port 7379: the cluster in ./chainring-data has 9000; leave the option out, or give another directory with "
        "--dir");
}

TEST_CASE("ClusterShape: cluster.toml is read back, and one that was changed is refused") {
  const ClusterShape shape{.nodes = {1, 3, 4}, .coordinators = 5, .routers = 2, .copies = 1, .port = 1234};
  CHECK(*shape_from_toml(to_toml(shape), "f") == shape);
  for (const std::string_view bad :
       {"nodes = [\"n1\"]", "nodes = []", "x = 1", "nodes = \"n3\"", "nodes = [\"n2\", \"n1\"]", "nodes = [\"n0\"]",
        "nodes = [\"n201\"]", "port = 99999", "=", ""}) {
    INFO(bad);
    const auto read = shape_from_toml(bad, "f");
    REQUIRE_FALSE(read.ok());
    CHECK(contains(read.status().message(), "f:1: "));
  }
}

TEST_CASE("child_settings: a child finds in it all that it needs, and it is valid") {
  const UpCommand up = up_command({"--requirepass", "se\"cret", "--lease-ms", "600", "--repair-after-ms", "5000",
                                   "--on-loss", "empty", "--maxmemory", "1gb"});
  const ClusterPlan plan = planned(ClusterShape{}, up);
  for (const PlannedProcess& process : plan.processes) {
    INFO(process.name);
    Settings settings(process.role);
    std::set<Setting> given;
    const Status read = server::apply_config(child_settings(plan, process, up).config, "f", settings, given);
    INFO(read.message());
    REQUIRE(read.ok());
    CHECK(settings.validate().ok());
    CHECK(settings.text(Setting::name) == process.name);
    CHECK(settings.number(Setting::port) == process.port);
    CHECK(settings.text(Setting::dir) == "/d/" + process.name + "/data");
    CHECK(settings.text(Setting::logfile) == "/d/" + process.name + "/log");
    CHECK(settings.addresses(Setting::coordinators).size() == 3);
    CHECK(settings.text(Setting::requirepass) == "se\"cret");
    CHECK(settings.number(Setting::lease_ms) == 600);
    const bool coordinator = process.role == kCoordinatorRole;
    CHECK(settings.number(Setting::repair_after_ms) == (coordinator ? 5000 : 60000));
    CHECK(settings.text(Setting::on_loss) == (coordinator ? "empty" : "auto"));
    CHECK(settings.number(Setting::initial_nodes) == (coordinator ? 3 : 0));
    CHECK(settings.number(Setting::maxmemory) == (coordinator ? 0 : 1 << 30));
  }
}

TEST_CASE("child_settings: processes find each other at the announced host, in brackets when it has colons") {
  const UpCommand up = up_command({"--bind", "::1"});
  const ClusterPlan plan = planned({.coordinators = 1}, up);
  CHECK(contains(child_settings(plan, plan.processes[0], up).config, "coordinators = \"c1=[::1]:7301\""));
  const UpCommand open =
      up_command({"--bind", "0.0.0.0", "--announce-host", "10.1.1.1", "--requirepass", "p", "--peer-secret", "s"});
  const ClusterPlan wide = planned({.coordinators = 1}, open);
  const std::string text = child_settings(wide, wide.processes[1], open).config;
  CHECK(contains(text, "bind = \"0.0.0.0\""));
  CHECK(contains(text, "announce-host = \"10.1.1.1\""));
  CHECK(contains(text, "coordinators = \"c1=10.1.1.1:7301\""));
}

TEST_CASE("child_settings: in a container, only routers are open and announce the mapping", "[only-routers-are-open]") {
  const UpCommand up = up_command({"--container", "yes", "--requirepass", "p", "--bind", "0.0.0.0", "--port", "7379",
                                   "--announce-host", "10.1.1.1", "--announce-port", "6379"});
  const ClusterPlan plan = planned({.routers = 2}, up);
  for (const PlannedProcess& process : plan.processes) {
    INFO(process.name);
    const Settings settings = settings_of(plan, process, up);
    const bool router = process.role == kRouterRole;
    CHECK(plan.address(process.role).host == "127.0.0.1");
    CHECK(settings.text(Setting::bind) == (router ? "0.0.0.0" : "127.0.0.1"));
    CHECK(settings.announced_host() == (router ? "10.1.1.1" : "127.0.0.1"));
    CHECK(settings.number(Setting::announce_port) == (router ? process.port - 1000 : 0));
    CHECK(settings.addresses(Setting::coordinators).at(0).host == "127.0.0.1");
    CHECK(settings.text(Setting::logfile).empty());
  }
  const UpCommand low = up_command({"--port", "7379", "--announce-port", "1"});
  CHECK(contains(plan_cluster({.routers = 2}, low.settings, "/d").status().message(), "router r2 would announce"));
}

TEST_CASE("child_settings: routers drain within a fifth of stop-within, and nodes get what is left for certain") {
  const auto [given, of_router, of_others] =
      GENERATE(table<std::string, int, int>({{"0", 0, 0}, {"1", 1, 1}, {"10", 2, 6}, {"60", 12, 36}}));
  const UpCommand up = up_command({"--stop-within", given});
  const ClusterPlan plan = planned(ClusterShape{}, up);
  for (const PlannedProcess& process : plan.processes) {
    CHECK(settings_of(plan, process, up).number(Setting::stop_within) ==
          (process.role == kRouterRole ? of_router : of_others));
  }
}

TEST_CASE("child_settings: what is not UTF-8 goes beside the file, and no secret into the command line") {
  const UpCommand up = up_command({"--requirepass", "\xff\xfe", "--peer-secret", "plain", "--lock-prefixes", "l\xe9:"});
  const auto plan = plan_cluster(ClusterShape{}, up.settings, "/caf\xe9");
  REQUIRE(plan.ok());
  for (const PlannedProcess& process : plan->processes) {
    const ChildSettings child = child_settings(*plan, process, up);
    CHECK(is_utf8(child.config));
    CHECK(contains(child.config, "peer-secret = \"plain\""));
    CHECK(child.environment == std::vector<std::string>{"CHAINRING_REQUIREPASS=\xff\xfe"});
    CHECK(child.options ==
          std::vector<std::string>{"--dir=/caf\xe9/" + process.name + "/data",
                                   "--lock-prefixes=l\xe9:", "--logfile=/caf\xe9/" + process.name + "/log"});
  }
}

TEST_CASE("plan_cluster: workers get ports of their own") {
  ClusterShape shape{.nodes = {1, 3}, .coordinators = 1, .routers = 2};
  CHECK(endpoints(planned(shape, up_command({"--workers", "4"}))) == "c1:7301 n1:7401 n3:7409 r1:7379 r2:7375 ");
  CHECK(endpoints(planned(shape, up_command({"--workers", "30"}))) == "c1:7301 n1:7409 n3:7469 r1:7379 r2:7349 ");
  shape.routers = 4;
  CHECK_FALSE(plan_cluster(shape, up_command({"--workers", "30"}).settings, "/d").ok());
}

TEST_CASE("plan_cluster: the routers' Sentinel ports count up, and must not be the ports of other processes") {
  const ClusterShape shape{.nodes = {1}, .coordinators = 1, .routers = 2};
  const UpCommand up = up_command({"--sentinel-port", "26379"});
  const ClusterPlan plan = planned(shape, up);
  std::vector<uint16_t> ports;
  for (const PlannedProcess& process : plan.processes) ports.push_back(process.sentinel_port);
  CHECK(ports == std::vector<uint16_t>{0, 0, 26379, 26380});
  CHECK_THAT(child_settings(plan, plan.processes.back(), up).config,
             Catch::Contains("sentinel-port = 26380") && !Catch::Contains("26379"));
  CHECK_FALSE(plan_cluster(shape, up_command({"--sentinel-port", "7400"}).settings, "/d").ok());
  CHECK_FALSE(plan_cluster(shape, up_command({"--sentinel-port", "65535"}).settings, "/d").ok());
}

TEST_CASE("plan_cluster: tls-port is for the routers, or makes every process accept only TLS") {
  const ClusterShape shape{.nodes = {1}, .coordinators = 1, .routers = 2};
  const auto tls_ports = [&](const char* tls_port) {
    const UpCommand up = up_command({"--tls-port", tls_port, "--tls-cert-file", "a.crt", "--tls-key-file", "a.key",
                                     "--tls-auth-clients", "no", "--tls-cluster", "yes"});
    const Result<ClusterPlan> plan = plan_cluster(shape, up.settings, "/d");
    if (!plan) return std::string(plan.status().message());
    std::string ports;
    for (const PlannedProcess& process : plan->processes) {
      const std::string config = child_settings(*plan, process, up).config;
      const size_t at = config.find("tls-port = ");
      ports += at == std::string::npos ? "none " : config.substr(at + 11, 4) + " ";
      CHECK(contains(config, "a.crt"));
    }
    return ports;
  };
  CHECK(tls_ports("6380") == "none none 6380 6381 ");
  CHECK(tls_ports("7379") == "7301 7401 7379 7378 ");
  CHECK(contains(tls_ports("7400"), "tls-port: router r2 would need port 7401"));
}

TEST_CASE("plan_cluster: a replica port must not be the port of another process") {
  const ClusterShape shape{.nodes = {1, 2}, .coordinators = 1, .routers = 1};
  const auto fits = [&](const char* offset) {
    return plan_cluster(shape, up_command({"--workers", "2", "--replica-port-offset", offset}).settings, "/d").ok();
  };
  CHECK_FALSE(fits("3"));
  CHECK(fits("4"));
  CHECK_FALSE(fits("1000"));  // the HTTP ports
  CHECK_FALSE(fits("60000"));
}

TEST_CASE("child_settings: every setting that up does not assign reaches the children that have it") {
  for (const SettingSpec& spec : setting_table()) {
    const bool is_off_by_default = spec.name.ends_with("-port") || spec.id == Setting::workers ||
                                   spec.id == Setting::stop_within || spec.id == Setting::unixsocket;
    if (spec.fixed || !spec.under_up.empty() || is_off_by_default) continue;
    INFO(spec.name);
    const UpCommand up = up_command({concat("--", spec.name), std::string(default_value(spec, kUpCommand))});
    const ClusterPlan plan = planned({.nodes = {1}, .coordinators = 1}, up);
    for (const PlannedProcess& process : plan.processes) {
      Settings settings(process.role);
      std::set<Setting> given;
      CHECK(server::apply_config(child_settings(plan, process, up).config, "f", settings, given).message().empty());
      CHECK(given.contains(spec.id) == ((spec.roles & process.role) != 0));
    }
  }
}

TEST_CASE("child_settings: each router has a Unix socket of its own, and fixed settings are not passed on") {
  const UpCommand up = up_command({"--unixsocket", "/s", "--cluster-enabled", "no"});
  const ClusterPlan plan = planned({.nodes = {1}, .coordinators = 1, .routers = 2}, up);
  std::vector<std::string> paths;
  for (const PlannedProcess& process : plan.processes)
    paths.emplace_back(settings_of(plan, process, up).text(Setting::unixsocket));
  CHECK(paths == std::vector<std::string>{"", "", "/s", "/s.r2"});
}

}  // namespace chainring::supervisor
