// A full cluster behaves like one cache: it is full, and it evicts in one order [heads-evict].

#include "base/text.h"
#include "tests/sim/scene.h"

namespace chainring::sim {
namespace {

constexpr uint64_t kCacheBytes = 2 << 20;
constexpr size_t kCachedValueBytes = 2000;

class FullCluster : public Scene {
 public:
  explicit FullCluster(size_t nodes, size_t founders)
      : Scene({.nodes = nodes,
               .founders = founders,
               .nodes_per_host = 1,
               .coordinators = 1,
               .routers = 1,
               .repair_after = 500}) {
    for (size_t node = founders; node < nodes; ++node) world().kill(hosts().nodes()[node]);
    wait([&] { return is_whole("a"); });
    call({"CONFIG", "SET", "maxmemory", concat(kCacheBytes), "maxmemory-policy", "allkeys-lru"});
  }

  protocol::ReplyValue call(const Command& command) { return call_all({command}); }
  protocol::ReplyValue call_all(const std::vector<Command>& commands) {
    const std::optional<protocol::ReplyValue> reply = ask(0, commands);
    REQUIRE(reply);
    INFO(reply->text);
    REQUIRE(reply->kind != protocol::ReplyValue::Kind::error);
    return *reply;
  }
  void write(std::string_view prefix, size_t count, size_t bytes = kCachedValueBytes) {
    for (std::vector<Command> batch; count > 0; batch.clear()) {
      for (; count > 0 && batch.size() < 20; --count) {
        batch.push_back({"SET", written.emplace_back(concat(prefix, written.size())), std::string(bytes, 'x')});
      }
      call_all(batch);
    }
  }
  size_t count(std::string_view command, std::span<const std::string> keys) {
    Command all{std::string(command)};
    all.insert(all.end(), keys.begin(), keys.end());
    return static_cast<size_t>(call(all).integer);
  }
  void rest(Micros length = 200 * kMicrosPerMilli) { world().run_until(world().now() + length); }

  // No write was refused, no node is above its limit, and the fullest one is nearly at it.
  void check_is_full() {
    rest();
    double fullest = 0;
    for (const HostId host : hosts().nodes()) {
      if (hosts().node(host) == nullptr) continue;
      const node::MemoryLimit& memory = hosts().node(host)->store().memory;
      CHECK(memory.refused().memory + memory.refused().chain_memory == 0);
      fullest = std::max(fullest, static_cast<double>(memory.used_bytes()) / static_cast<double>(memory.max()));
    }
    CHECK(fullest <= 1);
    CHECK(fullest > 0.95);
  }
  // Of keys that nobody reads, one ideal cache of the same size would hold just the newest.
  double share_of_ideal() {
    const auto held = static_cast<size_t>(call({"DBSIZE"}).integer);
    REQUIRE(held < written.size());
    return static_cast<double>(count("EXISTS", std::span(written).last(held))) / static_cast<double>(held);
  }

  std::vector<std::string> written;
};

}  // namespace

TEST_CASE("Full cache: it holds the keys that one ideal cache would hold", "[heads-evict]") {
  const size_t nodes = GENERATE(3, 12);
  FullCluster cluster(nodes, nodes);
  cluster.write("key", 800 * nodes);
  cluster.check_is_full();
  CHECK(cluster.share_of_ideal() > 0.88);
}

TEST_CASE("Full cache: a small node makes only its own chains evict", "[heads-evict]") {
  FullCluster cluster(6, 6);
  REQUIRE(cluster.ask_at(7401, {{"CONFIG", "SET", "maxmemory", concat(kCacheBytes / 4)}})->text == "OK");
  cluster.write("key", 1200);  // that would fill 60 % of nodes of the usual size
  cluster.check_is_full();
  const MemberId small = cluster.hosts().node(cluster.hosts().nodes()[0])->self();
  std::vector<std::string> elsewhere = cluster.written;
  std::erase_if(elsewhere, [&](const std::string& key) { return ring::contains(cluster.chain(key), small); });
  CHECK(cluster.count("EXISTS", elsewhere) == elsewhere.size());
}

TEST_CASE("Full cache: heads with hot keys evict nothing while a flood passes under one tag", "[heads-evict]") {
  const size_t nodes = GENERATE(3, 12);
  FullCluster cluster(nodes, nodes);
  cluster.write("hot", 150);
  const std::vector<std::string> hot = cluster.written;
  for (int round = 0; round < 30; ++round) {
    CHECK(cluster.count("TOUCH", hot) == hot.size());
    cluster.write("{tag}", 80);
  }
  cluster.check_is_full();
}

TEST_CASE("Full cache: a repair evicts no kept key, and stops before they make it refuse writes", "[kept-forecast]") {
  const uint64_t percent = GENERATE(67u, 90u);  // three of four nodes need a third more
  CAPTURE(percent);
  // The deduplication tables cannot be evicted either. With these sizes, they take about a fiftieth of the memory.
  constexpr uint64_t kMax = 24'000'000, kValueBytes = 16'000;
  FullCluster cluster(4, 4);
  cluster.call({"CONFIG", "SET", "evict-only", "prefix=page:", "maxmemory", concat(kMax), "compress-strings", "no"});
  cluster.rest();
  const auto has_enough = [&](HostId host) {
    return cluster.hosts().node(host)->store().memory.stored_bytes().kept >= kMax * percent / 100;
  };
  while (std::ranges::none_of(cluster.hosts().nodes(), has_enough)) cluster.write("job:", 20, kValueBytes);
  const std::vector<std::string> jobs = cluster.written;
  cluster.write("page:", 1000, kValueBytes);
  cluster.rest(2 * kMicrosPerSecond);
  cluster.world().kill(cluster.hosts().nodes().back());
  for (int round = 0; round < 100; ++round) {
    cluster.write("page:", 10, kValueBytes);
    cluster.write("session:", 1, 10);
    cluster.rest();
  }
  const std::string status(cluster.call({"RING", "STATUS", "JSON"}).text);
  CHECK_THAT(status, Catch::Contains(percent < 90 ? R"("short":0})" : "copies_without_room"));
  CHECK(cluster.count("EXISTS", jobs) == jobs.size());
  cluster.check_is_full();
}

TEST_CASE("Full cache: a large value displaces its own size", "[heads-evict]") {
  FullCluster cluster(3, 3);
  cluster.write("key", 1200);
  cluster.rest();
  const auto full = static_cast<double>(cluster.call({"DBSIZE"}).integer);
  cluster.write("large", 1, kCacheBytes * 3 / 8 - 100);
  cluster.check_is_full();
  CHECK(static_cast<double>(cluster.call({"DBSIZE"}).integer) / full > 0.55);
  CHECK(cluster.share_of_ideal() > 0.88);
  CHECK(cluster.count("EXISTS", std::span(cluster.written).last(1)) == 1);
}

TEST_CASE("Full cache: a node that joins costs no key, and one that dies costs only its room", "[room-for-copies]") {
  FullCluster cluster(4, 3);
  const auto is_at_rest = [&] {
    return std::ranges::all_of(cluster.table().message().ranges, [](const protocol::TableRange& range) {
      return range.chain.size() == 3 && range.goal.empty() && range.next_epoch == 0;
    });
  };
  cluster.write("key", 1200);
  cluster.world().start(cluster.hosts().nodes()[3]);
  cluster.rest(kMicrosPerSecond);
  const int64_t of_three = cluster.call({"DBSIZE"}).integer;
  cluster.call({"RING", "ADD", "n4"});
  cluster.wait([&] { return !is_at_rest(); });
  cluster.wait(is_at_rest);
  cluster.rest(kMicrosPerSecond);
  CHECK(cluster.call({"DBSIZE"}).integer >= of_three * 97 / 100);
  cluster.write("key", 1200);
  cluster.check_is_full();
  CHECK(cluster.call({"DBSIZE"}).integer > of_three * 11 / 10);

  cluster.world().kill(cluster.hosts().nodes()[1]);
  cluster.wait([&] { return !is_at_rest(); });
  cluster.wait(is_at_rest);
  cluster.check_is_full();
  CHECK(cluster.call({"DBSIZE"}).integer > of_three * 85 / 100);  // more is remembered for retries by now
  CHECK(cluster.share_of_ideal() > 0.85);
}

}  // namespace chainring::sim
