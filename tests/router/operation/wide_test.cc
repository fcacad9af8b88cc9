// Cluster-wide reads: DBSIZE KEYS RANDOMKEY INFO.
#include "base/text.h"
#include "protocol/reply.h"
#include "protocol/usage/usage_replies.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

using protocol::SlotRange;
using test::ArrivedCall;
using test::kDown;
using test::key_in;
using test::Rig;

struct TwoNodes {  // two nodes, half of the slots each
  explicit TwoNodes(const test::RigOptions& options = {}) : rig(options) {
    rig.publish(rig.table({1, 2}));
    client = rig.connect();
  }
  // Answers what the leader was asked for the lock keyspace.
  void locks(std::string_view body) {
    const auto asked = rig.requests(kNoMember);
    REQUIRE(asked.size() == 1);
    rig.reply(kNoMember, asked[0].header.id, body, 0);
  }
  ArrivedCall call(MemberId member) {
    const auto calls = rig.calls(member);
    REQUIRE(calls.size() == 1);
    return calls[0];
  }
  Rig rig;
  ConnId client;
};

TEST_CASE("Router.DBSIZE: the sum of all heads and of the lock keyspace") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"SELECT", "2"});
  pair.rig.request(pair.client, {"DBSIZE"});
  const ArrivedCall first = pair.call(1);
  const ArrivedCall second = pair.call(2);
  CHECK(first.header.slots == std::vector<SlotRange>{{0, 8191}});
  CHECK(second.header.slots == std::vector<SlotRange>{{8192, 16383}});
  CHECK(first.header.db == 2);
  CHECK(first.args == std::vector<std::string>{"DBSIZE"});
  pair.rig.answer(1, first, ":10\r\n");
  pair.locks(":1\r\n");
  CHECK(pair.rig.read(pair.client) == "+OK\r\n");
  pair.rig.answer(2, second, ":31\r\n");
  CHECK(pair.rig.read(pair.client) == ":42\r\n");
}

TEST_CASE("Router.KEYS: all names in one array") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"KEYS", "*"});
  pair.rig.answer(1, pair.call(1), "*1\r\n$1\r\na\r\n");
  pair.rig.answer(2, pair.call(2), "*2\r\n$1\r\nb\r\n$1\r\nc\r\n");
  pair.locks("*1\r\n$6\r\nlock:x\r\n");
  CHECK(pair.rig.read(pair.client) == "*4\r\n$1\r\na\r\n$1\r\nb\r\n$1\r\nc\r\n$6\r\nlock:x\r\n");
}

TEST_CASE("Router.KEYS: asks for the pages of a large slot, and then for the other slots", "[paged-keys]") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"KEYS", "*"});
  pair.locks("*0\r\n");
  pair.rig.answer(2, pair.call(2), "*0\r\n");
  pair.rig.answer(1, pair.call(1), ":77\r\n*1\r\n$1\r\na\r\n");
  pair.rig.turn();
  const ArrivedCall page = pair.call(1);
  CHECK(page.header.slots == std::vector<SlotRange>{{0, 0}});
  CHECK(page.header.page == 77);
  pair.rig.answer(1, page, "*1\r\n$1\r\nb\r\n");
  pair.rig.turn();
  const ArrivedCall rest = pair.call(1);
  CHECK(rest.header.slots == std::vector<SlotRange>{{1, 8191}});
  CHECK(rest.header.page == 0);
  pair.rig.answer(1, rest, "*0\r\n");
  CHECK(pair.rig.read(pair.client) == "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
}

TEST_CASE("Router.RANDOMKEY: a key of somebody who has one, null when nobody has") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"RANDOMKEY"});
  pair.rig.answer(1, pair.call(1), "$-1\r\n");
  pair.rig.answer(2, pair.call(2), "$1\r\nb\r\n");
  CHECK(pair.rig.read(pair.client) == "$1\r\nb\r\n");
  CHECK(pair.rig.requests(kNoMember).empty());
  pair.rig.request(pair.client, {"RANDOMKEY"});
  for (const MemberId node : {1u, 2u}) pair.rig.answer(node, pair.call(node), "$-1\r\n");
  pair.locks("$6\r\nlock:a\r\n");
  CHECK(pair.rig.read(pair.client) == "$6\r\nlock:a\r\n");
  pair.rig.request(pair.client, {"RANDOMKEY"});
  for (const MemberId node : {1u, 2u}) pair.rig.answer(node, pair.call(node), "$-1\r\n");
  pair.locks("$-1\r\n");
  CHECK(pair.rig.read(pair.client) == "$-1\r\n");
}

TEST_CASE("Router: slots that were not answered for are asked again, and only those") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"DBSIZE"});
  pair.locks(":0\r\n");
  pair.rig.answer(2, pair.call(2), ":100\r\n");
  pair.rig.answer(1, pair.call(1), ":10\r\n", {{{0, 99}, {200, 8191}}});
  CHECK(pair.rig.read(pair.client).empty());
  pair.rig.advance(10);
  ArrivedCall again = pair.call(1);
  CHECK(again.header.slots == std::vector<SlotRange>{{100, 199}});
  pair.rig.answer(1, again, "*0\r\n", std::vector<protocol::SlotRange>());
  pair.rig.advance(20);
  again = pair.call(1);
  CHECK(again.header.slots == std::vector<SlotRange>{{100, 199}});
  pair.rig.answer(1, again, ":1\r\n");
  CHECK(pair.rig.read(pair.client) == ":111\r\n");
}

TEST_CASE("Router: a node that answers for a part of its slots is asked for the next ones at once", "[short-turns]") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"KEYS", "*"});
  pair.locks("*0\r\n");
  pair.rig.answer(2, pair.call(2), "*0\r\n");
  pair.rig.answer(1, pair.call(1), "*1\r\n$1\r\na\r\n", {{{0, 99}}});
  pair.rig.advance(0);
  const ArrivedCall next = pair.call(1);
  CHECK(next.header.slots == std::vector<SlotRange>{{100, 8191}});
  pair.rig.answer(1, next, "*1\r\n$1\r\nb\r\n");
  CHECK(pair.rig.read(pair.client) == "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
}

TEST_CASE("Router: slots that move are asked of their new head, and a late answer of the old one counts nothing") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"DBSIZE"});
  pair.locks(":0\r\n");
  pair.rig.answer(2, pair.call(2), ":100\r\n");
  const ArrivedCall old = pair.call(1);
  auto table = pair.rig.table({2, 1, 2, 2}, 2);
  table.ranges[1].epoch = 1;
  pair.rig.publish(table);
  pair.rig.answer(1, old, ":10\r\n");
  CHECK(pair.call(2).header.slots == std::vector<SlotRange>{{0, 4095}});
  CHECK(pair.call(1).header.slots == std::vector<SlotRange>{{4096, 8191}});
}

TEST_CASE("Router: an answer for slots that were not asked for counts nothing") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"DBSIZE"});
  pair.locks(":0\r\n");
  pair.rig.answer(1, pair.call(1), ":10\r\n", {{{0, 16383}}});
  CHECK(pair.rig.read(pair.client).empty());
  pair.rig.answer(2, pair.call(2), ":100\r\n");
  CHECK(pair.rig.read(pair.client) == ":110\r\n");
}

TEST_CASE("Router: a call on a link that breaks is made again") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"DBSIZE"});
  pair.locks(":0\r\n");
  pair.rig.answer(2, pair.call(2), ":100\r\n");
  CHECK(pair.rig.calls(1).size() == 1);
  pair.rig.break_link(1);
  pair.rig.advance(100);
  pair.rig.answer(1, pair.call(1), ":10\r\n");
  CHECK(pair.rig.read(pair.client) == ":110\r\n");
}

TEST_CASE("Router: a node's error is the whole reply") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"KEYS", "*"});
  pair.rig.answer(1, pair.call(1), "-ERR no\r\n");
  CHECK(pair.rig.read(pair.client) == "-ERR no\r\n");
  pair.rig.answer(2, pair.call(2), "*0\r\n");
  pair.locks("*0\r\n");
  CHECK(pair.rig.read(pair.client).empty());
  CHECK(pair.rig.router->outstanding() == 0);
}

TEST_CASE("Router: when nobody answers, cluster-wide reads are CLUSTERDOWN") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"DBSIZE"});
  pair.rig.advance(3000);
  CHECK(pair.rig.read(pair.client) == kDown);
}

TEST_CASE("Router: a cluster-wide command waits for its client's earlier requests, and the later ones for it",
          "[slot-coverage]") {
  const std::string before = key_in(0);
  const std::string after = key_in(1);
  for (const std::string_view wide :
       {"KEYS *", "DBSIZE", "RANDOMKEY", "SCAN 0", "INFO keyspace", "FLUSHALL", "SCRIPT LOAD x", "FUNCTION FLUSH"}) {
    INFO(wide);
    TwoNodes pair;
    pair.rig.split_commands("flushall");
    const auto asked = [&] { return pair.rig.calls(1).size() + pair.rig.requests(kNoMember).size(); };
    pair.rig.send(pair.client, concat("GET ", before, "\r\nDEL ", before, "\r\n", wide, "\r\nSET ", after, " 1\r\n"));
    auto arrived = pair.rig.requests(1);
    REQUIRE(arrived.size() == 1);  // the write waits for the read
    pair.rig.reply(1, arrived[0].header.id, "$-1\r\n");
    arrived = pair.rig.requests(1);
    REQUIRE(arrived.size() == 1);
    CHECK(arrived[0].args[0] == "DEL");
    pair.rig.advance(5);
    CHECK(asked() == 0);
    pair.rig.reply(1, arrived[0].header.id, ":1\r\n");
    arrived = pair.rig.requests(1);
    CHECK(arrived.size() + asked() > 0);
    pair.rig.advance(5);
    for (const auto& one : arrived) CHECK(one.args[0] == "FLUSHALL");
    CHECK(pair.rig.requests(1).empty());
  }
}

TEST_CASE("Router: what follows a cluster-wide command is sent when that has been answered") {
  TwoNodes pair;
  pair.rig.send(pair.client, concat("DBSIZE\r\nSET ", key_in(0), " 1\r\nDBSIZE\r\n"));
  for (const MemberId node : {1u, 2u}) pair.rig.answer(node, pair.call(node), ":1\r\n");
  CHECK(pair.rig.requests(1).empty());
  pair.locks(":0\r\n");
  pair.rig.advance(1);
  const auto arrived = pair.rig.requests(1);
  REQUIRE(arrived.size() == 1);
  pair.rig.reply(1, arrived[0].header.id, "+OK\r\n");
  for (const MemberId node : {1u, 2u}) pair.rig.answer(node, pair.call(node), ":2\r\n");
  pair.locks(":0\r\n");
  CHECK(pair.rig.read(pair.client) == ":2\r\n+OK\r\n:4\r\n");
}

TEST_CASE("Router: a cluster-wide command that waits is given up in time, and forgotten with its client") {
  TwoNodes pair;
  pair.rig.send(pair.client, concat("GET ", key_in(0), "\r\nDBSIZE\r\n"));
  SECTION("in time") {
    pair.rig.advance(3010);
    CHECK(pair.rig.read(pair.client) == concat(kDown, kDown));
  }
  SECTION("with its client") { pair.rig.transport.disconnect(pair.client); }
  pair.rig.turn();
  pair.rig.advance(3010);
  CHECK(pair.rig.calls(1).empty());
  pair.client = pair.rig.connect();
  pair.rig.request(pair.client, {"DBSIZE"});
  CHECK(pair.rig.calls(1).size() == 1);
}

TEST_CASE("Router: too many cluster-wide commands wait their turn") {
  TwoNodes pair;
  std::vector<ConnId> clients;
  for (int i = 0; i < 1000; ++i) clients.push_back(pair.rig.connect());
  for (const ConnId client : clients) pair.rig.send(client, "KEYS *\r\n");
  size_t answered = 0;
  for (int round = 0; round < 100 && answered < 2000; ++round) {
    for (const auto& asked : pair.rig.requests(kNoMember)) pair.rig.reply(kNoMember, asked.header.id, "*0\r\n", 0);
    for (const MemberId node : {1u, 2u}) {
      const auto calls = pair.rig.calls(node);
      CHECK(calls.size() <= 256);
      for (const ArrivedCall& call : calls) pair.rig.answer(node, call, "*1\r\n$1\r\na\r\n");
      answered += calls.size();
    }
    pair.rig.advance(2);
  }
  CHECK(answered == 2000);
  for (const ConnId client : clients) CHECK(pair.rig.read(client) == "*2\r\n$1\r\na\r\n$1\r\na\r\n");
}

TEST_CASE("Router.DBSIZE: does not wait for requests of other clients") {
  TwoNodes pair;
  const ConnId other = pair.rig.connect();
  pair.rig.request(other, {"SET", key_in(0), "1"});
  pair.rig.bounce(1, pair.rig.requests(1)[0].header.id);
  pair.rig.request(pair.client, {"DBSIZE"});
  CHECK(pair.call(1).header.slots == std::vector<SlotRange>{{0, 8191}});
}

// ---- INFO

std::string bulk(std::string_view text) { return concat('$', text.size(), "\r\n", text, "\r\n"); }

void answer_info(Rig& rig, MemberId node, std::string_view keyspace, std::string_view memory, std::string_view stats) {
  for (const ArrivedCall& call : rig.calls(node)) {
    REQUIRE(call.args.size() == 2);
    const std::string& section = call.args[1];
    rig.answer(node, call, bulk(section == "keyspace" ? keyspace : section == "memory" ? memory : stats));
  }
}

TEST_CASE("Router.RING TOP: a report with further fields counts, and a truncated one does not") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"RING", "TOP", "KEYS"});
  protocol::TopReport report;
  report.keys = 7;
  pair.rig.answer(1, pair.rig.calls(1).at(0), bulk(protocol::encode_top(report) + "a later field"));
  pair.rig.answer(2, pair.rig.calls(2).at(0), bulk(protocol::encode_top(report).substr(0, 20)));
  report.nodes = 2;
  CHECK(pair.rig.read(pair.client) == bulk(protocol::encode_top(report)));
}

TEST_CASE("Router.INFO: keyspace, memory and stats are sums over the nodes, the rest is its own") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"INFO"});
  CHECK(pair.rig.read(pair.client).empty());
  answer_info(pair.rig, 1, "db0:keys=1,expires=1,avg_ttl=0,subexpiry=1\r\n", "used_memory:1000\r\nmaxmemory:5\r\n",
              "keyspace_hits:1\r\n");
  answer_info(pair.rig, 2, "db0:keys=2,expires=0,avg_ttl=0,subexpiry=2\r\ndb1:keys=7,expires=0,avg_ttl=0\r\n",
              "used_memory:24\r\nmaxmemory:5\r\n", "keyspace_hits:2\r\n");
  const std::string info = pair.rig.read(pair.client);
  for (const std::string_view line :
       {"redis_mode:standalone\r\n", "loading:0\r\n", "role:master\r\n",
        "db0:keys=3,expires=1,avg_ttl=0,subexpiry=3\r\n", "db1:keys=7,expires=0,avg_ttl=0,subexpiry=0\r\n",
        "used_memory:1024\r\n", "used_memory_human:1.00K\r\n", "keyspace_hits:3\r\n", "maxmemory:10\r\n",
        "chainring_table_version:1\r\n", "chainring_nodes_linked:2\r\n"}) {
    INFO(line);
    CHECK(info.find(line) != std::string::npos);
  }
}

TEST_CASE("Router.INFO: clients that wait share the next requests, but none that has left", "[reports-shared]") {
  TwoNodes pair;
  const auto answer_with = [&](int keys) {
    for (const MemberId node : {1u, 2u}) {
      const ArrivedCall call = pair.call(node);
      CHECK(call.header.slots.empty());
      pair.rig.answer(node, call, bulk(concat("db0:keys=", keys, ",expires=0,avg_ttl=0\r\n")));
    }
  };
  pair.rig.request(pair.client, {"INFO", "keyspace"});
  std::vector<ConnId> later;
  for (int i = 0; i < 100; ++i) {
    later.push_back(pair.rig.connect());
    pair.rig.send(later.back(), "INFO keyspace\r\nPING\r\n");
  }
  pair.rig.transport.disconnect(later.front());
  later.erase(later.begin());
  answer_with(1);
  CHECK_THAT(pair.rig.read(pair.client), Catch::Contains("db0:keys=2,"));
  CHECK(pair.rig.read(later.back()).empty());
  answer_with(2);
  for (const ConnId client : later)
    CHECK_THAT(pair.rig.read(client), Catch::Contains("db0:keys=4,") && Catch::EndsWith("+PONG\r\n"));
  CHECK(pair.rig.calls(1).empty());
}

TEST_CASE("Router.INFO: a silent node delays a crowd no longer than one client", "[reports-shared]") {
  TwoNodes pair;
  std::vector<ConnId> crowd;
  for (size_t i = 0; i < 3 * SharedReports::kClientsMax; ++i) {
    crowd.push_back(pair.rig.connect());
    pair.rig.send(crowd.back(), "INFO keyspace\r\n");
  }
  pair.rig.advance((SharedReports::kWaitMax + kInfoWaitMax) / kMicrosPerMilli + 1);
  CHECK(pair.rig.calls(1).size() == 4);
  for (const ConnId client : crowd) CHECK_THAT(pair.rig.read(client), Catch::Contains("# Keyspace"));
}

TEST_CASE("Router.DBSIZE: only clients of the same database share a reply", "[reports-shared]") {
  TwoNodes pair;
  std::vector<ConnId> clients;
  for (int i = 0; i < 10; ++i) {
    clients.push_back(pair.rig.connect());
    pair.rig.send(clients.back(), concat("SELECT ", i % 2, "\r\nDBSIZE\r\n"));
  }
  for (int round = 0; round < 2; ++round) {
    const std::vector<ArrivedCall> calls[] = {pair.rig.calls(1), pair.rig.calls(2)};
    for (const auto& asked : pair.rig.requests(kNoMember)) pair.rig.reply(kNoMember, asked.header.id, ":0\r\n", 0);
    for (const MemberId node : {1u, 2u}) {
      CHECK(calls[node - 1].size() == 2);
      for (const ArrivedCall& call : calls[node - 1])
        pair.rig.answer(node, call, concat(':', int{call.header.db}, "\r\n"));
    }
  }
  for (size_t i = 0; i < clients.size(); ++i) CHECK(pair.rig.read(clients[i]) == concat("+OK\r\n:", i % 2 * 2, "\r\n"));
}

TEST_CASE("Router.INFO: a node that does not answer takes nothing from the counters") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"INFO", "stats"});
  answer_info(pair.rig, 1, "", "", "keyspace_hits:1\r\n");
  answer_info(pair.rig, 2, "", "", "keyspace_hits:20\r\n");
  CHECK_THAT(pair.rig.read(pair.client), Catch::Contains("keyspace_hits:21\r\n"));
  pair.rig.request(pair.client, {"INFO", "stats"});
  answer_info(pair.rig, 1, "", "", "keyspace_hits:2\r\n");
  pair.rig.advance(kInfoWaitMax / kMicrosPerMilli + 1);
  CHECK_THAT(pair.rig.read(pair.client), Catch::Contains("keyspace_hits:22\r\n"));
}

TEST_CASE("Router: CLUSTER SLOT-STATS adds up what all members say of a slot") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"CLUSTER", "SLOT-STATS", "ORDERBY", "cpu-usec", "LIMIT", "1"});
  using protocol::SlotFigures;
  std::vector<protocol::SlotFiguresList> told(2);
  told[0].slots = {SlotFigures{5, 1, 10, 100, 7}, SlotFigures{6, 2, 11, 1, 1}};
  told[1].slots = {SlotFigures{5, 0, 4, 10, 1}};
  for (const MemberId node : {MemberId{1}, MemberId{2}}) {
    const std::vector<ArrivedCall> calls = pair.rig.calls(node);
    REQUIRE(calls.size() == 1);
    CHECK(calls[0].args == std::vector<std::string>{"CLUSTER", "SLOT-STATS"});
    pair.rig.answer(node, calls[0], bulk(encode(told[node - 1])));
  }
  CHECK(pair.rig.read(pair.client) ==
        "*1\r\n*2\r\n:5\r\n*8\r\n$9\r\nkey-count\r\n:1\r\n$8\r\ncpu-usec\r\n:14\r\n"
        "$16\r\nnetwork-bytes-in\r\n:110\r\n$17\r\nnetwork-bytes-out\r\n:8\r\n");
  pair.rig.request(pair.client, {"CLUSTER", "SLOTS"});
  CHECK(pair.rig.read(pair.client) == "-ERR This instance has cluster support disabled\r\n");
}

TEST_CASE("Router.INFO: sections that need no node are answered without one") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"INFO", "server"});
  CHECK(pair.rig.read(pair.client).find("# Server") != std::string::npos);
  CHECK(pair.rig.calls(1).empty());
}

TEST_CASE("Router.INFO: persistence shows the append-only logs as the cluster map has them") {
  using enum protocol::LogState;
  TwoNodes pair;
  const auto with_logs = [&](protocol::LogState first, protocol::LogState second) {
    protocol::TableMessage table = pair.rig.table({1, 2});
    table.logs = {{1, 1, first}, {2, 1, second}};
    pair.rig.publish(table);
    pair.rig.request(pair.client, {"INFO", "persistence"});
    return pair.rig.read(pair.client);
  };
  CHECK_THAT(with_logs(off, off), Catch::Contains("aof_enabled:0\r\naof_rewrite_in_progress:0"));
  CHECK_THAT(with_logs(counts, starting), Catch::Contains("aof_enabled:1\r\naof_rewrite_in_progress:1"));
  CHECK_THAT(with_logs(counts, counts),
             Catch::Contains("aof_rewrite_in_progress:0") && Catch::Contains("aof_last_write_status:ok"));
  CHECK_THAT(with_logs(behind, counts), Catch::Contains("aof_last_write_status:err"));
}

TEST_CASE("Router.INFO: answers with what it has when nodes are silent or gone") {
  TwoNodes pair;
  pair.rig.request(pair.client, {"INFO", "keyspace"});
  answer_info(pair.rig, 1, "db0:keys=1,expires=0,avg_ttl=0\r\n", "", "");
  pair.rig.advance(300);
  CHECK(pair.rig.read(pair.client).find("db0:keys=1,") != std::string::npos);
  pair.rig.request(pair.client, {"INFO"});
  pair.rig.break_link(1);
  pair.rig.break_link(2);
  CHECK(pair.rig.read(pair.client).find("# Keyspace") != std::string::npos);

  Rig alone({.linked = false});
  const ConnId client = alone.connect();
  alone.request(client, {"INFO"});
  CHECK(alone.read(client).find("chainring_table_version:0") != std::string::npos);
}

}  // namespace
}  // namespace chainring::router
