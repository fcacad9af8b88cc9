#include "base/settings/settings.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <cstdlib>
#include <fstream>
#include <set>
#include <sstream>

#include "tests/support/source_path.h"

namespace chainring {
namespace {

std::string message_of(const Status& status) { return std::string(status.message()); }

// Settings that validate() accepts.
Settings valid(Role role) {
  Settings settings(role);
  if (role == kUpCommand) return settings;
  REQUIRE(settings.set(Setting::name, "c1").ok());
  REQUIRE(settings.set(Setting::coordinators, "c1=127.0.0.1:7301,c2=127.0.0.1:7302").ok());
  return settings;
}

bool mentions(const Status& status, std::string_view text) {
  return status.message().find(text) != std::string_view::npos;
}

}  // namespace

TEST_CASE("Settings: every row has a name of its own, a sentence and at least one role") {
  std::set<std::string_view> names;
  for (const SettingSpec& spec : setting_table()) {
    INFO(spec.name);
    CHECK(names.insert(spec.name).second);
    CHECK(spec.name.find_first_not_of("abcdefghijklmnopqrstuvwxyz-") == std::string_view::npos);
    CHECK(spec.doc.ends_with('.'));
    CHECK(spec.roles != 0);
    CHECK(spec.least <= spec.greatest);
    CHECK(find_setting(spec.name) == &spec);
    CHECK_FALSE((spec.live && spec.fixed));
  }
  CHECK(names.size() == kSettingCount);
  CHECK(find_setting("lease_ms") == nullptr);
  CHECK(find_setting("LEASE-MS") != nullptr);
}

TEST_CASE("Settings: defaults are those of each role") {
  CHECK(Settings(kRouterRole).number(Setting::port) == 7379);
  CHECK(Settings(kNodeRole).number(Setting::port) == 7401);
  CHECK(Settings(kCoordinatorRole).number(Setting::port) == 7301);
  CHECK(Settings(kRouterRole).text(Setting::cluster_enabled) == "no");
  CHECK(Settings(kNodeRole).text(Setting::cluster_enabled) == "yes");
  CHECK(Settings(kNodeRole).flag(Setting::cluster_enabled));
  CHECK(Settings(kUpCommand).text(Setting::dir) == "./chainring-data");
}

TEST_CASE("Settings: what Redis clients ask for reads as in Redis") {
  const Settings settings(kRouterRole);
  const auto read = [&](std::string_view name) { return settings.text(find_setting(name)->id); };
  CHECK(read("save").empty());
  CHECK(read("appendonly") == "no");
  CHECK(read("maxmemory") == "0");
  CHECK(read("maxmemory-policy") == "noeviction");
  CHECK(read("databases") == "16");
  CHECK(read("timeout") == "0");
  CHECK(read("maxclients") == "10000");
  CHECK(read("proto-max-bulk-len") == "536870912");
  CHECK(read("client-query-buffer-limit") == "1073741824");
  CHECK(read("notify-keyspace-events").empty());
  CHECK(read("replica-read-only") == "yes");
  CHECK(read("requirepass").empty());
}

TEST_CASE("Settings.limit_clients: maxclients is what the system has room for, at most") {
  Settings settings(kNodeRole);
  settings.limit_clients(20'000);
  CHECK(settings.number(Setting::maxclients) == 10'000);
  settings.limit_clients(20);
  CHECK(settings.text(Setting::maxclients) == "20");
  CHECK(settings.set(Setting::maxclients, "21").message() ==
        "The operating system is not able to handle the specified number of clients, try with 20");
  CHECK(settings.set(Setting::maxclients, "19").ok());
}

TEST_CASE("Settings.set: sizes take Redis' units and read back as bytes") {
  Settings settings(kNodeRole);
  const std::pair<std::string_view, int64_t> sizes[] = {
      {"100", 100},      {"5b", 5},        {"1k", 1000},          {"1kb", 1024},
      {"2m", 2'000'000}, {"2MB", 2 << 20}, {"1g", 1'000'000'000}, {"512Mi", 512 << 20},
      {"1Gb", 1 << 30}};
  for (const auto& [text, size] : sizes) {
    INFO(text);
    REQUIRE(settings.set(Setting::maxmemory, text).ok());
    CHECK(settings.number(Setting::maxmemory) == size);
    CHECK(settings.text(Setting::maxmemory) == std::to_string(size));
  }
  for (const std::string_view text : {"", "kb", "1tb", "-1", "1.5gb", "9223372036854775807kb", "1 kb"}) {
    INFO(text);
    CHECK_FALSE(settings.set(Setting::maxmemory, text).ok());
  }
  CHECK(settings.number(Setting::maxmemory) == 1 << 30);  // a refused value changes nothing
}

TEST_CASE("Settings: auto and percentages in maxmemory refer to the process's share of the memory", "[auto-fits]") {
  constexpr int64_t kLimit = 2'000'000'000;
  Settings settings(kNodeRole);
  const MemoryBudget& budget = settings.memory_budget();
  REQUIRE(settings.set(Setting::maxmemory, "AUTO").ok());
  CHECK(settings.text(Setting::maxmemory) == "auto");
  settings.set_system_memory({kLimit, true});
  CHECK(budget.data > kLimit / 2);
  CHECK(kNodeBaseBytes + budget.data + budget.transactions + budget.clients + 2 * budget.in_flight + budget.free_pages +
            budget.sockets <
        kLimit);
  CHECK(settings.fitting_maxmemory() == 0);

  REQUIRE(settings.set(Setting::maxmemory, "25%").ok());
  REQUIRE(settings.set(Setting::memory_share, "50").ok());
  CHECK(budget.data == kLimit / 8);
  for (const std::string_view too_much : {"0", "90%", "900mb"}) {
    REQUIRE(settings.set(Setting::maxmemory, too_much).ok());
    CHECK(settings.fitting_maxmemory() == automatic_maxmemory(kLimit / 2));
  }
  // With a size in bytes, clients wait as they do with `auto`, but nothing is refused.
  CHECK(budget.clients == node_budget(kLimit / 2, automatic_maxmemory(kLimit / 2)).clients);
  CHECK(budget.one_client() == MemoryBudget::kUnlimited);
  CHECK(budget.transactions == MemoryBudget::kUnlimited);
  settings.set_system_memory({kLimit, false});
  CHECK(settings.fitting_maxmemory() == 0);
  CHECK_FALSE(settings.set(Setting::maxmemory_clients, "auto").ok());
}

TEST_CASE("Settings.memory_budget: workers share maxmemory equally", "[auto-fits]") {
  constexpr int64_t kLimit = 4'000'000'000;
  Settings settings(kNodeRole);
  settings.set_system_memory({kLimit, true});
  for (const char* wrong : {"0", "257", "many"}) CHECK_FALSE(settings.set(Setting::workers, wrong).ok());
  REQUIRE(settings.set(Setting::workers, "4").ok());
  CHECK(settings.fitting_maxmemory() == 4 * automatic_maxmemory(kLimit / 4));
  const auto part_of = [&](const char* maxmemory) {
    REQUIRE(settings.set(Setting::maxmemory, maxmemory).ok());
    return settings.memory_budget().data;
  };
  CHECK(part_of("4000") == 1000);
  CHECK(part_of("1") == 1);
  CHECK(part_of("0") == 0);
  CHECK(part_of("50%") == kLimit / 8);
  CHECK(part_of("auto") == automatic_maxmemory(kLimit / 4));
}

TEST_CASE("Settings.set: dbfilename is a name, and no path") {
  Settings settings(kRouterRole);
  CHECK(settings.set(Setting::dbfilename, "my cache.rdb").ok());
  for (const char* wrong : {"", ".", "..", "a/b.rdb", "a\nb"})
    CHECK_FALSE(settings.set(Setting::dbfilename, wrong).ok());
  CHECK_FALSE(settings.set(Setting::dbfilename, std::string(129, 'a')).ok());
}

TEST_CASE("Settings.set: a refusal names the setting, what was given and what is allowed") {
  Settings settings(kCoordinatorRole);
  CHECK(message_of(settings.set(Setting::port, "70000")) ==
        "port: '70000' is not allowed: expected a whole number from 0 to 65535");
  CHECK(message_of(settings.set(Setting::on_loss, "panic")) ==
        "on-loss: 'panic' is not allowed: expected auto, wait, empty");
  CHECK(message_of(settings.set(Setting::save, "60 1")) == "save: '60 1' is not allowed: it is always ''");
  CHECK(message_of(settings.set(Setting::coordinators, "c1")) ==
        "coordinators: 'c1' is not allowed: expected name=host:port,name=host:port, at most 64 of them");
  CHECK_FALSE(settings.set(Setting::port, "7 379").ok());
  CHECK_FALSE(settings.set(Setting::cluster_enabled, "yes").ok());
  CHECK_FALSE(settings.set(Setting::dir, std::string(5000, 'd')).ok());
  CHECK_FALSE(settings.set(Setting::dir, std::string_view("a\0b", 3)).ok());
  CHECK(settings.set(Setting::on_loss, "EMPTY").ok());
  CHECK(settings.text(Setting::on_loss) == "empty");
  CHECK(settings.set(Setting::databases, "16").ok());
}

TEST_CASE("Settings.set: a list is kept in its plain form", "[typed-lists]") {
  const auto plain = [](Setting id, std::string_view typed) {
    Settings settings(kRouterRole);
    CHECK(settings.set(id, typed).ok());
    return std::string(settings.text(id));
  };
  CHECK(plain(Setting::coordinators, "[::1]:1, c2=b:2,\n") == "[::1]:1,c2=b:2");
  CHECK(plain(Setting::split_commands, "'DEL, Mget,'") == "del,mget");
  CHECK(plain(Setting::split_commands, "[]").empty());
  CHECK(plain(Setting::sentinel_master_names, "['Shop', 'cache']") == "Shop,cache");
  CHECK(plain(Setting::appendonly_stop_at, "1f:0\r\n2e:ff") == "1f:0,2e:ff");
}

TEST_CASE("Settings.validate: a memory-limit that lacks its unit is refused") {
  Settings settings = valid(kNodeRole);
  REQUIRE(settings.set(Setting::memory_limit, "512").ok());
  CHECK(mentions(settings.validate(), "such as 512mb"));
}

TEST_CASE("Settings.addresses: names, hosts and ports come apart") {
  Settings settings(kNodeRole);
  CHECK(settings.addresses(Setting::coordinators).empty());
  REQUIRE(settings.set(Setting::coordinators, "c1=10.0.0.1:7301,host-2:7302,c3=[fe80::1]:7303").ok());
  const auto addresses = settings.addresses(Setting::coordinators);
  REQUIRE(addresses.size() == 3);
  CHECK(addresses[0].name == "c1");
  CHECK(addresses[0].host == "10.0.0.1");
  CHECK(addresses[0].port == 7301);
  CHECK(addresses[1].name == "host-2");
  CHECK(addresses[1].host == "host-2");
  CHECK(addresses[2].host == "fe80::1");
  CHECK(addresses[2].port == 7303);
  for (const std::string_view bad : {"c1=", ":7301", "h:0", "h:65536", "h:1 g:2", "fe80::1:7301", "c 1=h:1", "h"}) {
    INFO(bad);
    CHECK_FALSE(settings.set(Setting::coordinators, bad).ok());
  }
}

TEST_CASE("Settings.validate: the defaults of every role hold, and promise less than a second") {
  for (const Role role : {kNodeRole, kRouterRole, kCoordinatorRole, kUpCommand}) {
    INFO(int(role));
    CHECK(message_of(valid(role).validate()).empty());
  }
  const Settings settings(kCoordinatorRole);
  CHECK(2 * settings.number(Setting::election_ms) + settings.number(Setting::lease_ms) +
            settings.number(Setting::drift_margin_ms) <
        1000);
}

TEST_CASE("Settings.set: appendonly-stop-at takes only places as nodes print them", "[log-stop-at]") {
  Settings settings(kNodeRole);
  for (const char* places : {"", "51f09c3e7a2b44d8:00000000000186a0", "1f:0,2e:ff"}) {
    CHECK(message_of(settings.set(Setting::appendonly_stop_at, places)).empty());
  }
  for (const char* wrong : {"186a0", "1f:", ":1f", "1f:2:3", "1f:2;", "1F:2", "1f:10000000000000000"}) {
    INFO(wrong);
    CHECK(mentions(settings.set(Setting::appendonly_stop_at, wrong), "expected places as a node prints them"));
  }
}

TEST_CASE("Settings.validate: a lease outlasts heartbeat, election and two fsyncs", "[times-fit]") {
  Settings settings = valid(kCoordinatorRole);
  REQUIRE(settings.set(Setting::lease_ms, "420").ok());
  CHECK(mentions(settings.validate(), "lease-ms: 420 must be more than heartbeat-ms (100) + 2 x election-ms (300)"));
  REQUIRE(settings.set(Setting::lease_ms, "421").ok());
  CHECK(settings.validate().ok());
  REQUIRE(settings.set(Setting::lease_ms, "2000").ok());  // slower than a second is the operator's choice
  CHECK(settings.validate().ok());

  for (const Role role : {kNodeRole, kRouterRole, kUpCommand}) {
    Settings other = valid(role);
    REQUIRE(other.set(Setting::lease_ms, "420").ok());
    CHECK(mentions(other.validate(), "lease-ms: 420 must be more than heartbeat-ms (100) + 2 x election-ms (300)"));
  }
}

TEST_CASE("Settings.validate: requests outwait the loss of a node, whoever holds them", "[times-fit]") {
  for (const Role role : {kNodeRole, kRouterRole, kCoordinatorRole, kUpCommand}) {
    INFO(int(role));
    Settings settings = valid(role);
    REQUIRE(settings.set(Setting::request_timeout_ms, "770").ok());
    CHECK(mentions(settings.validate(), "request-timeout-ms: 770 must be more than 2 x election-ms + lease-ms"));
    REQUIRE(settings.set(Setting::request_timeout_ms, "771").ok());
    CHECK(settings.validate().ok());
    REQUIRE(settings.set(Setting::drift_margin_ms, "21").ok());
    CHECK_FALSE(settings.validate().ok());
  }
}

TEST_CASE("Settings.validate: names of masters are single words, and sentinel-port is a port of its own") {
  Settings settings = valid(kRouterRole);
  for (const std::string_view names : {"", ",", "a b", "a\tb"}) {
    REQUIRE(settings.set(Setting::sentinel_master_names, names).ok());
    CHECK(mentions(settings.validate(), "sentinel-master-names: expected"));
  }
  REQUIRE(settings.set(Setting::sentinel_master_names, "shop,cache:1").ok());
  REQUIRE(settings.set(Setting::port, "7379").ok());
  for (const std::string_view port : {"7379", "8379", "26379"}) {
    REQUIRE(settings.set(Setting::sentinel_port, port).ok());
    CHECK(settings.validate().ok() == (port == "26379"));
  }
}

TEST_CASE("Settings.validate: the other times fit each other, and every violation is told") {
  Settings settings = valid(kCoordinatorRole);
  REQUIRE(settings.set(Setting::raft_heartbeat_ms, "75").ok());
  REQUIRE(settings.set(Setting::drift_margin_ms, "450").ok());
  REQUIRE(settings.set(Setting::repair_after_ms, "449").ok());
  REQUIRE(settings.set(Setting::request_timeout_ms, "1000").ok());
  const Status status = settings.validate();
  CHECK(mentions(status, "raft-heartbeat-ms: 75"));
  CHECK(mentions(status, "drift-margin-ms: 450"));
  CHECK(mentions(status, "repair-after-ms: 449"));
  CHECK(mentions(status, "request-timeout-ms: 1000"));
  CHECK(std::count(status.message().begin(), status.message().end(), '\n') == 3);
}

TEST_CASE("Settings.validate: listening where others can reach needs a password and a secret") {
  Settings settings = valid(kRouterRole);
  for (const std::string_view loopback : {"127.0.0.1", "127.1.2.3", "::1", "localhost"}) {
    REQUIRE(settings.set(Setting::bind, loopback).ok());
    CHECK(settings.validate().ok());
  }
  for (const std::string_view reachable : {"10.0.0.1", "0.0.0.0", "::", "example.org", "127.0.0.1.example.org", ""}) {
    INFO(reachable);
    REQUIRE(settings.set(Setting::bind, reachable).ok());
    CHECK(mentions(settings.validate(), "set requirepass, or bind to 127.0.0.1"));
    CHECK(mentions(settings.validate(), "set peer-secret"));
  }
  REQUIRE(settings.set(Setting::requirepass, "secret").ok());
  REQUIRE(settings.set(Setting::peer_secret, "other").ok());
  REQUIRE(settings.set(Setting::bind, "10.0.0.1").ok());
  CHECK(settings.validate().ok());
  REQUIRE(settings.set(Setting::bind, "0.0.0.0").ok());
  CHECK(settings.validate().ok());  // the program chooses the announced address
}

TEST_CASE("Settings.validate: a process has a name, and a coordinator knows those of the others") {
  Settings settings(kCoordinatorRole);
  CHECK(mentions(settings.validate(), "name: is missing"));
  CHECK(mentions(settings.validate(), "coordinators: is missing"));
  REQUIRE(settings.set(Setting::coordinators, "c1=127.0.0.1:7301").ok());
  for (const std::string& bad : {std::string("c 1"), std::string("c/1"), std::string(65, 'c')}) {
    REQUIRE(settings.set(Setting::name, bad).ok());
    CHECK(mentions(settings.validate(), "1 to 64 of the characters"));
  }
  REQUIRE(settings.set(Setting::name, "c2").ok());
  CHECK(settings.validate().ok());  // one that is added later
  REQUIRE(settings.set(Setting::coordinators, "127.0.0.1:7301").ok());
  CHECK(mentions(settings.validate(), "every one needs its name"));
}

TEST_CASE("Settings.addresses: a host name gives the name, if no other address has it") {
  Settings settings(kCoordinatorRole);
  const auto names = [&](std::string_view list) {
    REQUIRE(settings.set(Setting::coordinators, list).ok());
    std::string text;
    for (const auto& one : settings.addresses(Setting::coordinators)) text += one.name + ";";
    return text;
  };
  CHECK(names("C0.svc:1,x=c1.svc:1,c2:1,a+b.svc:1") == "c0;x;c2;a-b;");
  CHECK(names("10.0.0.1:1,[fd00::1]:1,localhost:1") == ";;;");
  CHECK(names("a.east:1,a.west:1,b.east:1,b=c:1") == ";;;b;");
}

TEST_CASE("Settings.announced_port: announce-port replaces a fixed port") {
  Settings settings(kNodeRole);
  CHECK(settings.announced_port(7401) == 7401);
  REQUIRE(settings.set(Setting::announce_port, "65500").ok());
  CHECK(settings.announced_port(7401) == 65500);
  REQUIRE(settings.set(Setting::replica_port_offset, "100").ok());
  CHECK(mentions(settings.validate(), "announce-port: 65500 plus replica-port-offset exceeds 65535"));
  REQUIRE(settings.set(Setting::port, "0").ok());
  CHECK(mentions(settings.validate(), "announce-port: requires a port other than 0"));
}

TEST_CASE("Settings.http_port: port + 1000 unless told, or none") {
  Settings settings(kRouterRole);
  CHECK(settings.http_port() == 8379);
  REQUIRE(settings.set(Setting::port, "0").ok());
  CHECK(settings.http_port() == 0);
  REQUIRE(settings.set(Setting::http_port, "9000").ok());
  CHECK(settings.http_port() == 9000);
  REQUIRE(settings.set(Setting::http_port, "None").ok());
  CHECK(settings.http_port() == std::nullopt);
  for (const std::string_view bad : {"65536", "-1", "", "off"}) CHECK_FALSE(settings.set(Setting::http_port, bad).ok());

  Settings high = valid(kNodeRole);
  REQUIRE(high.set(Setting::port, "64536").ok());
  CHECK(mentions(high.validate(), "http-port: port + 1000 is not a valid port"));
  REQUIRE(high.set(Setting::http_port, "none").ok());
  CHECK(high.validate().ok());
}

TEST_CASE("settings_markdown: docs/settings.md is what the table says") {
  const std::string path = testing::source_path("docs/settings.md");
  if (std::getenv("CHAINRING_REWRITE") != nullptr) std::ofstream(path) << settings_markdown();
  std::ifstream file(path);
  std::stringstream text;
  text << file.rdbuf();
  INFO("regenerate it with CHAINRING_REWRITE=1");
  CHECK(text.str() == settings_markdown());
}

TEST_CASE("Settings.set: control characters do not reach other processes") {
  Settings settings(kNodeRole);
  for (const Setting id : {Setting::announce_host, Setting::failure_host, Setting::failure_zone, Setting::bind}) {
    const Status refused = settings.set(id, "z1\n\x1b[2Jn9");
    REQUIRE_FALSE(refused.ok());
    CHECK(refused.message().ends_with("'z1\\n\\x1b[2Jn9' is not allowed: it contains control characters"));
    CHECK(settings.set(id, "zür-1").ok());
  }
  CHECK_FALSE(settings.set(Setting::coordinators, "c1=a\nb:7301").ok());
  CHECK(settings.set(Setting::requirepass, "any\nbytes\xff").ok());
  CHECK(settings.set(Setting::lock_prefixes, "\x01:").ok());
}

}  // namespace chainring
