// Locks, scripts and the log fit into the memory of the smallest coordinator [state-fits].

#include <cstdint>
#include <string>

#include "base/settings/memory_budget.h"
#include "base/text.h"
#include "base/time.h"
#include "raft/raft.h"
#include "tests/coordinator/cluster/group.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

constexpr int64_t kSmallMemory = kIdleProcessBytes + (16 << 20);
const MemoryBudget kSmallBudget = coordinator_budget(kSmallMemory, true);

struct Filling : Group {
  Filling() : Group({}) {
    start_coordinators();
    REQUIRE(has_leader());
  }
  void shrink(size_t i) {
    kill(i);
    limit_memory(i, kSmallMemory);
    start(i);
    pass(kMicrosPerSecond);
    REQUIRE(has_leader());
  }
  void shrink_all() {
    for (size_t i = 0; i < 3; ++i) shrink(i);
  }
  std::string set_large(int lock) { return ask(concat("SET lock:", lock, " ", std::string(60'000, 'o'))); }
  // Returns how many large locks fit.
  int fill() {
    int count = 0;
    while (set_large(count) == "+OK\r\n") REQUIRE(++count < 100);
    return count;
  }
  [[nodiscard]] int64_t used() { return static_cast<int64_t>(leader()->state().memory_bytes()); }
};

TEST_CASE("Memory of a group: the smallest coordinator decides, also while it is down", "[state-fits]") {
  Filling group;
  const size_t small = (group.leader_index() + 1) % 3;
  group.shrink(small);
  const int count = group.fill();
  CHECK(count > 30);
  CHECK(group.used() <= kSmallBudget.state);
  CHECK_THAT(group.set_large(count), Catch::StartsWith("-OOM") && Catch::Contains("more memory"));
  CHECK_THAT(group.ask("RING STATUS"), Catch::Contains("locks, scripts and users take"));
  group.kill(small);
  group.pass(kMicrosPerSecond);
  CHECK_THAT(group.set_large(count), Catch::StartsWith("-OOM"));
  group.limit_memory(small, 10 * kSmallMemory);
  group.start(small);
  group.pass(2 * kMicrosPerSecond);
  CHECK(group.set_large(count) == "+OK\r\n");
  CHECK_THAT(group.ask("RING STATUS"), !Catch::Contains("locks, scripts and users take"));
}

TEST_CASE("Memory of a group: at the limit, only growth is refused", "[state-fits]") {
  Filling group;
  group.shrink_all();
  REQUIRE_THAT(group.ask("LOCK ACQUIRE lock:held me TTL 600000"), Catch::StartsWith("*2"));
  REQUIRE(group.ask("SET lock:with-helper me") == "+OK\r\n");
  group.fill();
  const auto load = [&](int script) { return group.ask(concat("SCRIPT LOAD --", std::string(1000, 's'), script)); };
  int scripts = 0;
  while (load(scripts).starts_with("$40")) REQUIRE(++scripts < 200);
  CHECK(scripts > 10);  // a client may need them for its release
  CHECK_THAT(load(scripts), Catch::StartsWith("-OOM"));
  CHECK_THAT(load(0), Catch::StartsWith("$40"));
  CHECK_THAT(group.ask("SET lock:tiny me"), Catch::StartsWith("-OOM"));
  CHECK(group.ask("EVAL return(redis.call('PEXPIRE',KEYS[1],100000)) 1 lock:0") == ":1\r\n");
  CHECK_THAT(group.ask("LOCK RENEW lock:held me TTL 600000"), Catch::StartsWith("*2"));
  CHECK(group.ask("EVAL redis.call('SET',KEYS[2],string.rep('x',9000));return(redis.call('DEL',KEYS[1])) 2 "
                  "lock:with-helper lock:helper") == ":1\r\n");
  CHECK(group.ask("LOCK RELEASE lock:held me") == ":1\r\n");
  CHECK(group.ask("SCRIPT FLUSH") == "+OK\r\n");
  CHECK(group.ask("PEXPIRE lock:1 1") == ":1\r\n");
  group.pass(kMicrosPerSecond / 10);
  CHECK(group.ask("SET lock:tiny me") == "+OK\r\n");
}

TEST_CASE("Memory of a group: a state beyond the limit opens whole, and its holders go on", "[state-fits]") {
  Filling group;
  for (int lock = 0; lock < 100; ++lock) REQUIRE(group.set_large(lock) == "+OK\r\n");
  group.shrink_all();
  REQUIRE(group.used() > kSmallBudget.state / 2 * 3);
  for (size_t i = 0; i < 3; ++i) CHECK(group.coordinator(i)->state().locks().count() == 100);
  CHECK_THAT(group.ask("SET lock:tiny me"), Catch::StartsWith("-OOM"));
  CHECK(group.set_large(0) == "+OK\r\n");
  CHECK_THAT(group.ask("SCRIPT LOAD return(1)"), Catch::StartsWith("$40"));
  CHECK(group.ask("DEL lock:0") == ":1\r\n");
}

TEST_CASE("Memory of a group: renewals of large locks keep the log short", "[state-fits]") {
  Filling group;
  group.shrink_all();
  for (int renewal = 0; renewal < 100; ++renewal) {
    REQUIRE(group.set_large(0) == "+OK\r\n");
    for (size_t i = 0; i < 3; ++i)
      REQUIRE(static_cast<int64_t>(group.coordinator(i)->replica()->core()->log().bytes()) < 2 * kSmallBudget.log);
  }
}

}  // namespace
}  // namespace chainring::coordinator
