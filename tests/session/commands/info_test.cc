// INFO: sections, fields that clients and frameworks read, and that the numbers are true.
#include <map>
#include <string>
#include <string_view>

#include "base/text.h"
#include "protocol/resp.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

std::string info(Rig& rig, ConnId conn, std::string_view sections = {}) {
  protocol::ReplyValue value;
  const std::string reply = rig.ask(conn, sections.empty() ? "INFO" : concat("INFO ", sections));
  REQUIRE(protocol::parse_reply(reply, value).state == protocol::ReplyExtent::State::ready);
  REQUIRE(value.kind == protocol::ReplyValue::Kind::bulk);
  return value.text;
}

std::string field(const std::string& text, std::string_view name) {
  const std::string start = concat("\r\n", name, ":");
  const size_t at = text.find(start);
  if (at == std::string::npos) return "(none)";
  return text.substr(at + start.size(), text.find("\r\n", at + 2) - at - start.size());
}

std::string titles(const std::string& text) {
  std::string found;
  for (size_t at = 0; (at = text.find("# ", at)) != std::string::npos; ++at) {
    found += text.substr(at + 2, text.find("\r\n", at) - at - 2) + ' ';
  }
  return found;
}

}  // namespace

TEST_CASE("INFO: sections by name, default, all and everything") {
  Rig rig;
  const ConnId conn = rig.connect();
  constexpr std::string_view kDefault =
      "Server Clients Memory Persistence Stats Replication CPU Modules Errorstats Cluster Chainring Keyspace ";
  constexpr std::string_view kAll =
      "Server Clients Memory Persistence Stats Replication CPU Modules Commandstats Errorstats Latencystats Cluster "
      "Chainring Keyspace ";
  CHECK(titles(info(rig, conn)) == kDefault);
  CHECK(titles(info(rig, conn, "default")) == kDefault);
  CHECK(titles(info(rig, conn, "ALL")) == kAll);
  CHECK(titles(info(rig, conn, "everything")) == kAll);
  CHECK(titles(info(rig, conn, "SERVER")) == "Server ");
  CHECK(titles(info(rig, conn, "keyspace server")) == "Server Keyspace ");
  CHECK(titles(info(rig, conn, "commandstats default latencystats")) == kAll);
  CHECK(info(rig, conn, "nothing").empty());
}

TEST_CASE("INFO: what clients read on connect") {
  Rig rig;
  rig.clients.set_port(7379);
  const ConnId conn = rig.connect();
  rig.pass(90'000 * kMicrosPerSecond);
  const std::string text = info(rig, conn);
  const std::map<std::string, std::string> expected = {{"redis_version", "7.4.6"},
                                                       {"redis_mode", "standalone"},
                                                       {"os", "Linux 6.1 x86_64"},
                                                       {"arch_bits", "64"},
                                                       {"process_id", "4711"},
                                                       {"run_id", std::string(40, 'a')},
                                                       {"tcp_port", "7379"},
                                                       {"uptime_in_seconds", "90005"},
                                                       {"uptime_in_days", "1"},
                                                       {"executable", "/usr/bin/chainring"},
                                                       {"chainring_version", "0.7.0"},
                                                       {"connected_clients", "1"},
                                                       {"blocked_clients", "0"},
                                                       {"maxclients", "10000"},
                                                       {"used_memory", "1536"},
                                                       {"used_memory_human", "1.50K"},
                                                       {"used_memory_rss_human", "3.00M"},
                                                       {"used_memory_peak_perc", "100.00%"},
                                                       {"used_memory_dataset_perc", "100.00%"},
                                                       {"total_system_memory_human", "8.00G"},
                                                       {"number_of_functions", "0"},
                                                       {"mem_fragmentation_ratio", "2048.00"},
                                                       {"maxmemory", "0"},
                                                       {"maxmemory_human", "0B"},
                                                       {"maxmemory_policy", "noeviction"},
                                                       {"loading", "0"},
                                                       {"rdb_bgsave_in_progress", "0"},
                                                       {"aof_enabled", "0"},
                                                       {"role", "master"},
                                                       {"connected_slaves", "2"},
                                                       {"master_repl_offset", "0"},
                                                       {"used_cpu_sys", "0.250000"},
                                                       {"used_cpu_user", "1.500000"},
                                                       {"cluster_enabled", "0"},
                                                       {"db0", "keys=1,expires=0,avg_ttl=0"}};
  for (const auto& [name, value] : expected) {
    INFO(name);
    CHECK(field(text, name) == value);
  }
}

TEST_CASE("INFO: redis-cli --stat finds used_memory before longer names that begin so") {
  Rig rig;
  const std::string text = info(rig, rig.connect());
  CHECK(text.find("used_memory") == text.find("used_memory:"));
}

TEST_CASE("INFO: commandstats has the time of each command, from its request to its reply, and its errors") {
  Rig rig;
  rig.backend.at_once = false;
  const ConnId conn = rig.connect();
  rig.send(conn, request("GET a") + request("GET b") + request("SET a 1"));
  rig.pass(250);
  rig.clients.complete(rig.backend.seen.at(1).ticket, "-MOVED 1 h:1\r\n");  // out of turn
  rig.clients.complete(rig.backend.seen.at(0).ticket, "$-1\r\n");
  rig.pass(50);
  rig.clients.complete(rig.backend.seen.at(2).ticket, "+OK\r\n");
  rig.transport.take_output(conn);
  const std::string text = info(rig, conn, "commandstats");
  CHECK(field(text, "cmdstat_get") == "calls=2,usec=500,usec_per_call=250.00,rejected_calls=0,failed_calls=1");
  CHECK(field(text, "cmdstat_set") == "calls=1,usec=300,usec_per_call=300.00,rejected_calls=0,failed_calls=0");
  // Between 256 and 512 us, as if the durations were spread over these evenly.
  CHECK(field(info(rig, conn, "latencystats"), "latency_percentiles_usec_set") ==
        "p50=384.000,p99=509.440,p99.9=511.744");
}

TEST_CASE("MEMORY STATS: names and figures") {
  Rig rig;
  const ConnId conn = rig.connect();
  protocol::ReplyValue reply;
  REQUIRE(protocol::parse_reply(rig.ask(conn, "MEMORY STATS"), reply).state == protocol::ReplyExtent::State::ready);
  REQUIRE(reply.items.size() % 2 == 0);
  std::map<std::string, int64_t> figures;
  for (size_t i = 0; i < reply.items.size(); i += 2) figures[reply.items[i].text] = reply.items[i + 1].integer;
  CHECK(figures.at("total.allocated") == 1536);
  CHECK(figures.at("keys.count") == 1);
  CHECK(figures.at("keys.bytes-per-key") == 1536);
}

TEST_CASE("INFO: a node speaks cluster") {
  Rig rig(kNodeTraits);
  const std::string text = info(rig, rig.connect());
  CHECK(field(text, "redis_mode") == "cluster");
  CHECK(field(text, "cluster_enabled") == "1");
}

TEST_CASE("INFO: counts connections, commands, errors and bytes") {
  Rig rig;
  const ConnId conn = rig.connect();
  const ConnId gone = rig.connect();
  rig.transport.disconnect(gone);
  rig.turn();
  const std::string asked = request("GET k") + request("FOO") + request("GET") + request("PING");
  const std::string got = rig.send(conn, asked);
  const std::string text = info(rig, conn, "all");
  CHECK(field(text, "total_connections_received") == "2");
  CHECK(field(text, "connected_clients") == "1");
  CHECK(field(text, "total_commands_processed") == "3");  // GET, PING, INFO
  CHECK(field(text, "total_error_replies") == "2");
  CHECK(field(text, "errorstat_ERR") == "count=2");
  CHECK(field(text, "cmdstat_get") == "calls=1,usec=0,usec_per_call=0.00,rejected_calls=1,failed_calls=0");
  CHECK(field(text, "total_net_input_bytes") == concat(asked.size()));
  CHECK(field(text, "total_net_output_bytes") == concat(got.size()));
  rig.ask(conn, "CONFIG RESETSTAT");
  const std::string after = info(rig, conn, "all");
  CHECK(field(after, "total_commands_processed") == "1");
  CHECK(field(after, "total_error_replies") == "0");
  CHECK(field(after, "total_connections_received") == "0");
}

TEST_CASE("INFO: instantaneous_ops_per_sec is the rate of the last 1.6 seconds") {
  Rig rig;
  const ConnId conn = rig.connect();
  for (int i = 0; i < 40; ++i) {
    for (int n = 0; n < 10; ++n) rig.ask(conn, "PING");
    rig.pass(100 * kMicrosPerMilli);
  }
  CHECK(field(info(rig, conn, "stats"), "instantaneous_ops_per_sec") == "100");
  rig.now.mono += 60 * kMicrosPerSecond;  // a rest without any turn
  CHECK(field(info(rig, conn, "stats"), "instantaneous_ops_per_sec") == "0");
}

TEST_CASE("INFO: refused connections are counted") {
  Rig rig;
  rig.set(Setting::maxclients, "1");
  const ConnId conn = rig.connect();
  rig.ask(rig.connect(), "PING");
  CHECK(field(info(rig, conn, "stats"), "rejected_connections") == "1");
}

TEST_CASE("INFO: a role that merges the figures of others gets it as a request") {
  Rig rig(kRouterTraits);
  CHECK(rig.ask(rig.connect(), "INFO memory") == bulk("memory"));
  REQUIRE(rig.backend.seen.size() == 1);
  CHECK(rig.backend.seen[0].args[0] == "INFO");
  const std::vector<std::string_view> server = {"INFO", "server"};
  const std::string text = rig.clients.run(0, server, protocol::RespVersion::resp2);
  CHECK(text.find("\r\n# Server\r\nredis_version:7.4.6\r\n") != std::string::npos);
}

TEST_CASE("INFO: paused and subscribed clients count until they go on or leave", "[reports-shared]") {
  Rig rig;
  const ConnId admin = rig.connect(), writer = rig.connect(), leaver = rig.connect(), subscriber = rig.connect();
  const auto counts = [&] {
    const std::string text = info(rig, admin, "clients");
    return concat(field(text, "blocked_clients"), ' ', field(text, "pubsub_clients"));
  };
  rig.ask(subscriber, "SUBSCRIBE a b");
  rig.ask(admin, "CLIENT PAUSE 10000 WRITE");
  for (const ConnId conn : {writer, leaver}) rig.ask(conn, "SET k v");
  CHECK(counts() == "2 1");
  for (const ConnId conn : {leaver, subscriber}) rig.transport.disconnect(conn);
  rig.turn();
  CHECK(counts() == "1 0");
  rig.ask(admin, "CLIENT UNPAUSE");
  CHECK(counts() == "0 0");
}

TEST_CASE("INFO: a watched key counts once, until its last watcher lets it go") {
  Rig rig;
  const ConnId admin = rig.connect();
  const ConnId first = rig.connect();
  const ConnId second = rig.connect();
  const auto clients_and_keys = [&] {
    const std::string text = info(rig, admin, "clients");
    return concat(field(text, "watching_clients"), ' ', field(text, "total_watched_keys"));
  };
  REQUIRE(rig.ask(first, "WATCH {t}a {t}b {t}a") == "+OK\r\n");
  CHECK(rig.ask(first, "CLIENT INFO").find(" watch=2 ") != std::string::npos);
  REQUIRE(rig.ask(second, "WATCH {t}a") == "+OK\r\n");
  CHECK(clients_and_keys() == "2 2");
  rig.ask(second, "SELECT 1");
  REQUIRE(rig.ask(second, "WATCH {t}a") == "+OK\r\n");
  CHECK(clients_and_keys() == "2 3");
  rig.ask(first, "UNWATCH");
  CHECK(clients_and_keys() == "1 2");

  const std::string ending = GENERATE("EXEC", "DISCARD", "RESET", "QUIT");
  rig.ask(second, "MULTI");
  rig.ask(second, ending);
  CHECK(clients_and_keys() == "0 0");
}

}  // namespace chainring::session
