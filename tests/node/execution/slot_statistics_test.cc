// What slots cost: CLUSTER SLOT-STATS, metrics, and what the coordinators are told of hot slots.
#include "node/execution/slot_statistics.h"

#include "tests/node/scene.h"

namespace chainring::node::test {
namespace {

using protocol::CommandId;

std::string metrics_of(const Scene& scene) {
  MetricsWriter out;
  scene.node.metrics(scene.now, out);
  return out.text();
}

}  // namespace

TEST_CASE("SlotStatistics: a turn's length is shared among its requests, by what they did") {
  SlotStatistics uses;
  uses.note(7, CommandId::get, 40, 40);
  uses.note(8, CommandId::get, 40, 40);
  uses.note(8, CommandId::lrange, 40, 40);
  uses.note_elements(8, CommandId::lrange, 10'000);
  CHECK(uses.of(7).bytes_in == 0);  // it is added in the next turn
  uses.begin_turn(1000);
  CHECK(uses.of(7).bytes_in == 40);
  CHECK(uses.of(8).bytes_out == 80);
  CHECK(uses.cpu_ns(CommandId::lrange) > 100 * uses.cpu_ns(CommandId::get));
  CHECK(uses.of(7).cpu_ns > 0);
  const uint64_t all = uses.of(7).cpu_ns + uses.of(8).cpu_ns;
  CHECK(all <= 1'000'000);
  CHECK(all > 999'000);
  uses.begin_turn(5000);  // nothing was executed
  CHECK(uses.of(7).cpu_ns + uses.of(8).cpu_ns == all);
  uses.note(7, CommandId::get, 1, 1);
  uses.note_other_work();
  uses.begin_turn(5000);
  CHECK(uses.of(7).bytes_in == 41);
  CHECK(uses.of(7).cpu_ns + uses.of(8).cpu_ns == all);
}

TEST_CASE("SlotStatistics.sample: the hottest slots first, and what the whole node does in a second") {
  SlotStatistics uses;
  static_cast<void>(uses.sample(kSecond, {}));
  for (Slot slot = 0; slot < 20; ++slot) {
    for (Slot times = 0; times <= slot; ++times) uses.note(slot, CommandId::get, 10, 10);
  }
  uses.begin_turn(100'000);
  const protocol::NodeLoad rates = uses.sample(3 * kSecond, {});
  CHECK(rates.requests == 105);
  CHECK(rates.busy_us == 50'000);
  REQUIRE(rates.hot_slots.size() == SlotStatistics::kHottestMax);
  CHECK(rates.hot_slots.front().slot == 19);
  CHECK(rates.hot_slots.back().slot == 10);
  for (int seconds = 0; seconds < 20; ++seconds) static_cast<void>(uses.sample((4 + seconds) * kSecond, {}));
  CHECK(uses.sample(30 * kSecond, {}).hot_slots.empty());
}

TEST_CASE("Node: CLUSTER SLOT-STATS has the slots that it heads, and a router gets all that it serves") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  const std::string set = "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n";
  scene.net.receive(client, set);
  scene.turn();
  scene.now.worked = 250;
  scene.turn();
  scene.now.worked = 0;
  CHECK(scene.net.take_output(client) == "+OK\r\n");
  const std::string figures = concat(
      "*1\r\n*2\r\n:15495\r\n*8\r\n$9\r\nkey-count\r\n:1\r\n$8\r\ncpu-usec\r\n:249\r\n$16\r\nnetwork-bytes-in\r\n:",
      set.size(), "\r\n$17\r\nnetwork-bytes-out\r\n:5\r\n");
  CHECK(scene.say(client, "CLUSTER SLOT-STATS SLOTSRANGE 15495 15495") == figures);
  CHECK(scene.say(client, "CLUSTER SLOT-STATS ORDERBY cpu-usec LIMIT 1") == figures);
  CHECK(metrics_of(scene).find("chainring_node_execution_seconds_total{command=\"set\"} 0.000249") !=
        std::string::npos);

  scene.table(1, {kSelf}, 2, {kOther, kSelf});
  scene.table(2, {kOther, kSelf});
  CHECK(scene.say(client, "CLUSTER SLOT-STATS SLOTSRANGE 15495 15495") == "*0\r\n");
}

TEST_CASE("Node metrics: refused writes have their reason") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  CHECK(scene.say(client, "SET a 1") == "+OK\r\n");
  CHECK(scene.say(client, "CONFIG SET maxmemory 1") == "+OK\r\n");
  CHECK(scene.say(client, "SET a 1").starts_with("-OOM "));
  CHECK(scene.say(client, "GET a") == "$1\r\n1\r\n");
  const std::string text = metrics_of(scene);
  CHECK(text.find("chainring_node_writes_refused_total{reason=\"memory\"} 1\n") != std::string::npos);
  CHECK(text.find("chainring_node_writes_refused_total{reason=\"chain_memory\"} 0\n") != std::string::npos);
  CHECK(text.find("chainring_node_evicts 0\n") != std::string::npos);
}

TEST_CASE("SlotStatistics: writes, hits and evictions a second, also after their counters were reset") {
  SlotStatistics uses;
  for (const CommandId id : {CommandId::get, CommandId::set, CommandId::exec}) uses.note(7, id, 1, 1);
  const protocol::NodeLoad load = uses.sample(kSecond / 2, {10, 20, 30});
  CHECK(std::array{load.requests, load.writes, load.hits, load.misses, load.evictions} ==
        std::array<uint64_t, 5>{6, 4, 20, 40, 60});
  CHECK(uses.sample(kSecond, {}).hits == 0);
}

}  // namespace chainring::node::test
