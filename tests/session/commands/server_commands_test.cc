// CONFIG, TIME, ROLE, WAIT, COMMAND, LOLWUT.
#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"
#include "protocol/resp.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

constexpr std::string_view kDone = "+OK\r\n";

// The names in the reply to CONFIG GET, sorted.
std::vector<std::string> names_in(const std::string& reply) {
  protocol::ReplyValue value;
  REQUIRE(protocol::parse_reply(reply, value).state == protocol::ReplyExtent::State::ready);
  std::vector<std::string> names;
  for (size_t i = 0; i < value.items.size(); i += 2) names.push_back(value.items[i].text);
  std::sort(names.begin(), names.end());
  return names;
}

}  // namespace

TEST_CASE("CONFIG GET: names, patterns, several of them, case ignored") {
  Rig rig;
  const ConnId conn = rig.connect();
  CHECK(rig.ask(conn, "CONFIG GET databases") == concat("*2\r\n", bulk("databases"), bulk("16")));
  CHECK(rig.ask(conn, "CONFIG GET TimeOut") == concat("*2\r\n", bulk("timeout"), bulk("0")));
  CHECK(rig.ask(conn, "CONFIG GET nothing") == "*0\r\n");
  CHECK(names_in(rig.ask(conn, "CONFIG GET client-*")) ==
        std::vector<std::string>{"client-output-buffer-limit", "client-query-buffer-limit"});
  CHECK(names_in(rig.ask(conn, "CONFIG GET save appendonly maxm*y save")) ==
        std::vector<std::string>{"appendonly", "maxmemory", "maxmemory-eviction-tenacity", "maxmemory-policy", "save"});
  CHECK(rig.ask(conn, "CONFIG GET slave-read-only") == concat("*2\r\n", bulk("slave-read-only"), bulk("yes")));
  rig.ask(conn, "HELLO 3");
  CHECK(rig.ask(conn, "CONFIG GET databases") == concat("%1\r\n", bulk("databases"), bulk("16")));
}

TEST_CASE("CONFIG GET: settings of other roles and the peers' secret are not shown") {
  Rig rig;
  rig.set(Setting::peer_secret, "hidden");
  const std::string all = rig.ask(rig.connect(), "CONFIG GET *");
  CHECK(all.find("peer-secret") == std::string::npos);
  CHECK(all.find("hidden") == std::string::npos);
  CHECK(all.find("raft-heartbeat-ms") == std::string::npos);
  CHECK(all.find("parked-bytes-max") != std::string::npos);
}

TEST_CASE("CONFIG SET: the peers' secret is changed only by a client that knows it") {
  Rig rig;
  rig.set(Setting::peer_secret, "old");
  const auto set = [&rig](std::string_view words) {
    return rig.ask(rig.connect(), concat("CONFIG SET ", words)) == kDone;
  };
  CHECK_FALSE(set("peer-secret mine"));
  CHECK_FALSE(set("peer-secret mine peer-secret-previous guess"));
  CHECK_FALSE(set("peer-secret-previous mine peer-secret guess"));
  CHECK_FALSE(set("peer-secret-previous mine"));
  CHECK_FALSE(set("peer-secret-previous mine maxclients 100"));
  CHECK(rig.settings.text(Setting::peer_secret) == "old");
  CHECK(set("peer-secret new peer-secret-previous old"));
  CHECK(rig.settings.text(Setting::peer_secret) == "new");
  CHECK_FALSE(set("peer-secret old"));
  CHECK_FALSE(set("peer-secret newer"));
  CHECK(set("peer-secret newer peer-secret-previous old"));  // begins anew after a change whose value was lost
  CHECK(set("peer-secret new peer-secret-previous newer"));
  CHECK(rig.send(rig.connect(), request({"CONFIG", "SET", "peer-secret", "new", "peer-secret-previous", ""})) == kDone);
  CHECK(rig.settings.text(Setting::peer_secret_previous).empty());
}

TEST_CASE("CONFIG SET: what is live, all or nothing") {
  Rig rig;
  const ConnId conn = rig.connect();
  CHECK(rig.ask(conn, "CONFIG SET timeout 30 maxclients 50") == kDone);
  CHECK(rig.settings.number(Setting::timeout) == 30);
  CHECK(rig.settings.number(Setting::maxclients) == 50);
  CHECK(rig.ask(conn, "CONFIG SET proto-max-bulk-len 2mb") == kDone);
  CHECK(rig.ask(conn, "CONFIG GET proto-max-bulk-len") ==
        concat("*2\r\n", bulk("proto-max-bulk-len"), bulk("2097152")));
  CHECK(rig.send(conn, "*2\r\n$4\r\nECHO\r\n$2097153\r\n") == "-ERR Protocol error: invalid bulk length\r\n");

  const ConnId other = rig.connect();
  CHECK(rig.ask(other, "CONFIG SET timeout 40 maxclients 0")
            .starts_with("-ERR CONFIG SET failed (possibly related to argument 'maxclients') - "));
  CHECK(rig.ask(other, "CONFIG SET timeout 40 foo 1") ==
        "-ERR Unknown option or number of arguments for CONFIG SET - 'foo'\r\n");
  CHECK(rig.ask(other, "CONFIG SET timeout 40 port 1") ==
        "-ERR CONFIG SET failed (possibly related to argument 'port') - can't set immutable config\r\n");
  CHECK(rig.ask(other, "CONFIG SET timeout 40 timeout 50") ==
        "-ERR CONFIG SET failed (possibly related to argument 'timeout') - duplicate parameter\r\n");
  CHECK(rig.ask(other, "CONFIG SET timeout 40 maxclients") == "-ERR syntax error\r\n");
  CHECK(rig.ask(other, "CONFIG SET timeout") == "-ERR wrong number of arguments for 'config|set' command\r\n");
  CHECK(rig.ask(other, "CONFIG SET raft-heartbeat-ms 10") ==
        "-ERR Unknown option or number of arguments for CONFIG SET - 'raft-heartbeat-ms'\r\n");
  CHECK(rig.settings.number(Setting::timeout) == 30);
}

TEST_CASE("CONFIG SET: client-output-buffer-limit changes the classes that it names, in Redis' form") {
  Rig rig;
  const ConnId conn = rig.connect();
  const auto get = [&] { return rig.ask(conn, "CONFIG GET client-output-buffer-limit"); };
  const auto set = [&](std::string_view value) {
    return rig.send(conn, request({"CONFIG", "SET", "client-output-buffer-limit", value}));
  };
  const auto told = [](std::string_view value) {
    return concat("*2\r\n", bulk("client-output-buffer-limit"), bulk(value));
  };
  CHECK(get() == told("normal 268435456 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60"));
  CHECK(set("normal 0 0 0") == kDone);
  CHECK(set("replica 1mb 512kb 5 pubsub 1k 0 7") == kDone);
  const std::string now = told("normal 0 0 0 slave 1048576 524288 5 pubsub 1000 0 7");
  CHECK(get() == now);
  const std::pair<std::string_view, std::string_view> wrong[] = {
      {"normal 0 0", "Wrong number of arguments in buffer limit configuration."},
      {"", "Wrong number of arguments in buffer limit configuration."},
      {"normal 1 1 1 master 0 0 0", "Invalid client class specified in buffer limit configuration."},
      {"normal 0 0 -1", "Error in hard, soft or soft_seconds setting in buffer limit configuration."},
      {"normal x 0 0", "Error in hard, soft or soft_seconds setting in buffer limit configuration."},
  };
  for (const auto& [value, why] : wrong) {
    const std::string reply = set(value);
    CHECK(reply.starts_with("-ERR CONFIG SET failed (possibly related to argument 'client-output-buffer-limit') - "));
    CHECK(reply.ends_with(concat(why, "\r\n")));
  }
  CHECK(get() == now);
  CHECK(rig.ask(conn, "CONFIG SET maxmemory-clients 5%") == kDone);
  CHECK(rig.ask(conn, "CONFIG GET maxmemory-clients") == concat("*2\r\n", bulk("maxmemory-clients"), bulk("5%")));
  CHECK(rig.ask(conn, "CONFIG SET maxmemory-clients 101%").starts_with("-ERR CONFIG SET failed"));
}

TEST_CASE("CONFIG SET: a fixed setting may be set to what it is") {
  Rig rig;
  const ConnId conn = rig.connect();
  CHECK(rig.ask(conn, "CONFIG SET cluster-enabled no") == kDone);
  CHECK(rig.ask(conn, "CONFIG SET cluster-enabled yes")
            .starts_with("-ERR CONFIG SET failed (possibly related to argument 'cluster-enabled') - "));
}

TEST_CASE("CONFIG REWRITE, RESETSTAT") {
  Rig rig;
  const ConnId conn = rig.connect();
  CHECK(rig.ask(conn, "CONFIG REWRITE") == "-ERR The server is running without a config file\r\n");
  CHECK(rig.ask(conn, "CONFIG RESETSTAT") == kDone);
  CHECK(rig.backend.resets == 1);
}

TEST_CASE("CONFIG REWRITE: writes the settings in force, and tells why it cannot") {
  std::string written;
  Rig rig(kLoneRouter, [&](const Settings& settings) {
    if (settings.number(Setting::timeout) == 0) return Status(ErrorCode::io_error, "cannot write n.toml: disk full");
    written = settings.text(Setting::timeout);
    return Status();
  });
  const ConnId conn = rig.connect();
  CHECK(rig.ask(conn, "CONFIG REWRITE") == "-ERR Rewriting config file: cannot write n.toml: disk full\r\n");
  CHECK(rig.ask(conn, "CONFIG SET timeout 7") == kDone);
  CHECK(rig.ask(conn, "CONFIG REWRITE") == kDone);
  CHECK(written == "7");
}

TEST_CASE("TIME, ROLE, WAIT") {
  Rig rig;
  const ConnId conn = rig.connect();
  CHECK(rig.ask(conn, "TIME") == concat("*2\r\n", bulk("1700000000"), bulk("123000")));
  CHECK(rig.ask(conn, "ROLE") == concat("*3\r\n", bulk("master"), ":0\r\n*0\r\n"));
  CHECK(rig.ask(conn, "WAIT 1 100") == ":2\r\n");
  CHECK(rig.ask(conn, "WAIT 0 0") == ":2\r\n");
  CHECK(rig.ask(conn, "WAIT a 1") == "-ERR value is not an integer or out of range\r\n");
  CHECK(rig.ask(conn, "WAIT 0 a") == "-ERR timeout is not an integer or out of range\r\n");
  CHECK(rig.ask(conn, "WAIT 0 -1") == "-ERR timeout is negative\r\n");
  CHECK(
      rig.ask(conn, "WAITAOF 0 0 0").starts_with("-ERR unknown command 'WAITAOF', with args beginning with: '0' '0'"));
}

TEST_CASE("WAITAOF: is unknown unless writes wait for syncs, and then counts the logs at once") {
  Rig rig(kNodeTraits);
  const ConnId conn = rig.connect();
  CHECK(rig.ask(conn, "waitaof") ==
        "-ERR unknown command 'waitaof', with args beginning with: (It needs appendonly yes and appendfsync "
        "always.)\r\n");
  rig.transport.version().learn(kGrowthVersion);
  rig.backend.logs = 3;
  CHECK(rig.ask(conn, "WAITAOF 1 5 0") == "*2\r\n:1\r\n:2\r\n");
  CHECK(rig.ask(conn, "WAITAOF 2 0 0") == "-ERR value is out of range, value must between 0 and 1\r\n");
  CHECK(rig.ask(conn, "WAITAOF a 0 0") == "-ERR value is not an integer or out of range\r\n");
  CHECK(rig.ask(conn, "WAITAOF 0 0 -1") == "-ERR timeout is negative\r\n");
  CHECK(rig.ask(conn, "WAITAOF 0 0").starts_with("-ERR wrong number of arguments"));
  rig.backend.logs = 0;
  CHECK(rig.ask(conn, "WAITAOF 1 0 0") == "*2\r\n:0\r\n:0\r\n");
}

TEST_CASE("Commands of Redis that are not here: the error names what there is instead") {
  Rig rig(kNodeTraits);
  const ConnId conn = rig.connect();
  CHECK(rig.ask(conn, "SHUTDOWN NOSAVE") ==
        "-ERR unknown command 'SHUTDOWN', with args beginning with: 'NOSAVE' (Send SIGTERM to stop one process, or "
        "RING SHUTDOWN to stop the whole cluster.)\r\n");
  CHECK(rig.ask(conn, "REPLICAOF h 1").find("RING COPIES") != std::string::npos);
  CHECK(rig.ask(conn, "CLUSTER FAILOVER")
            .starts_with("-ERR unknown subcommand 'FAILOVER'. Try CLUSTER HELP. (The coordinators decide"));
  CHECK(rig.ask(conn, "MODULE LOAD x") ==
        "-ERR unknown subcommand 'LOAD'. Try MODULE HELP. (There are no modules.)\r\n");
  CHECK(rig.ask(conn, "MODULE LIST") == "*0\r\n");
}

TEST_CASE("WAIT: is judged after the replies of the writes before it") {
  Rig rig;
  rig.backend.at_once = false;
  rig.backend.reached = {3, 3};
  const ConnId conn = rig.connect();
  CHECK(rig.send(conn, request("SET 1 v") + request("WAIT 2 0")).empty());
  rig.backend.reached = {3, 0};
  rig.clients.complete(rig.backend.seen.at(0).ticket, "+OK\r\n");
  rig.turn();
  CHECK(rig.transport.take_output(conn) == "+OK\r\n:0\r\n");
}

TEST_CASE("WAIT: counts the members that the writes since the last one have reached") {
  Rig rig;
  rig.backend.reached = {3, 1, 2, 4, 4, 4, 4, 4, 4, 4};  // by place; 0 of all places together
  const ConnId conn = rig.connect();
  CHECK(rig.ask(conn, "WAIT 1 0") == ":1\r\n");
  rig.ask(conn, "SET 3 v");
  rig.ask(conn, "SET 2 v");
  CHECK(rig.ask(conn, "WAIT 1 0") == ":2\r\n");
  CHECK(rig.ask(conn, "WAIT 1 0") == ":2\r\n");
  rig.ask(conn, "SET 3 v");
  CHECK(rig.ask(conn, "WAIT 1 0") == ":4\r\n");
  for (const char place : std::string_view("23456789")) rig.ask(conn, concat("SET ", std::string(1, place), " v"));
  CHECK(rig.ask(conn, "WAIT 1 0") == ":1\r\n");  // too many places to remember: all of them
}

TEST_CASE("COMMAND: answered from the table") {
  Rig rig;
  const ConnId conn = rig.connect();
  CHECK(rig.ask(conn, "COMMAND COUNT").starts_with(":"));
  CHECK(rig.ask(conn, "COMMAND").starts_with("*"));
  CHECK(rig.ask(conn, "COMMAND DOCS get").find("summary") != std::string::npos);
  CHECK(rig.ask(conn, "COMMAND GETKEYS MSET a 1 b 2") == concat("*2\r\n", bulk("a"), bulk("b")));
  CHECK(rig.ask(conn, "COMMAND FOO") == "-ERR unknown subcommand 'FOO'. Try COMMAND HELP.\r\n");
  CHECK(rig.backend.seen.empty());
}

TEST_CASE("HELP: of every container that has one") {
  Rig rig;
  const ConnId conn = rig.connect();
  for (const std::string_view name : {"CLIENT", "COMMAND", "CONFIG", "MEMORY", "OBJECT", "RING"}) {
    INFO(name);
    const std::string reply = rig.ask(conn, concat(name, " HELP"));
    CHECK(reply.starts_with("*"));
    CHECK(reply.find(name) != std::string::npos);
  }
  CHECK(rig.backend.seen.empty());
}

TEST_CASE("LOLWUT: names both versions") {
  Rig rig;
  const std::string reply = rig.ask(rig.connect(), "LOLWUT");
  CHECK(reply.find("Redis ver. 7.4.6, Chainring ver. 0.7.0") != std::string::npos);
}

}  // namespace chainring::session
