// What one client sends at once happens in its order [client-order, free-poll].

#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

TEST_CASE("LockService: a write does not overtake what its client asked before it", "[client-order]") {
  LockFixture f;
  f.run("SET lock:a other");
  const uint64_t poll = f.submit("SET lock:a me NX"), read = f.submit("GET lock:a"), del = f.submit("DEL lock:a");
  f.settle();
  REQUIRE(f.reply(poll) == "$-1\r\n");
  REQUIRE(f.reply(read) == "$5\r\nother\r\n");
  REQUIRE(f.reply(del) == ":1\r\n");
  REQUIRE(f.locks().count() == 0);
}

TEST_CASE("LockService: many polls for one lock on one link are answered in one round, without an entry",
          "[free-poll]") {
  LockFixture f;
  f.run("SET lock:a other");
  std::vector<uint64_t> polls;
  for (int i = 0; i < 100; ++i) polls.push_back(f.submit("SET lock:a me NX"));
  f.turn();
  f.confirm();
  for (const uint64_t poll : polls) REQUIRE(f.reply(poll) == "$-1\r\n");
  REQUIRE(f.log.size() == 1);
}

TEST_CASE("LockService: of many polls behind a release the first gets the lock, in the same entry", "[free-poll]") {
  LockFixture f;
  f.run("SET lock:a other");
  f.submit("GET lock:a");
  const uint64_t release = f.submit("DELIFEQ lock:a other");
  std::vector<uint64_t> polls;
  for (int i = 0; i < 100; ++i) polls.push_back(f.submit("SET lock:a me NX"));
  f.settle();
  REQUIRE(f.reply(release) == ":1\r\n");
  REQUIRE(f.reply(polls.front()) == "+OK\r\n");
  for (size_t i = 1; i < polls.size(); ++i) REQUIRE(f.reply(polls[i]) == "$-1\r\n");
  REQUIRE(f.log.size() == 2);
}

TEST_CASE("LockService: a transaction keeps its place, for the locks that it changes and for those that it watches",
          "[client-order]") {
  LockFixture f;
  f.run("SET lock:a other");
  const std::string mark = f.watch("lock:w");
  const uint64_t poll = f.submit("SET lock:a me NX"), changes = f.submit_transaction({"DEL lock:a"});
  f.submit("SET lock:w me NX");
  const uint64_t watches = f.submit_transaction({"INCR lock:n"}, {mark});
  f.settle();
  REQUIRE(f.reply(poll) == kNil);
  REQUIRE(f.reply(changes) == "*1\r\n:1\r\n");
  REQUIRE(f.reply(watches) == "*-1\r\n");
}

TEST_CASE("LockService: a request that waits for the next batch is not overtaken on its lock", "[client-order]") {
  LockFixture f;
  f.submit("SET lock:a me");
  const uint64_t token = f.submit("LOCK TOKEN lock:a me"), del = f.submit("DEL lock:a");
  const uint64_t elsewhere = f.submit("SET lock:b me"), count = f.submit("DBSIZE");
  f.turn();
  f.commit();
  CHECK(f.reply(elsewhere) == kOk);
  CHECK(f.reply(del) == "none");
  CHECK(f.await(token) == concat(":", kTokenBase + 1, "\r\n"));
  CHECK(f.reply(del) == ":1\r\n");
  CHECK(f.reply(count) == ":1\r\n");
}

TEST_CASE("LockService: what the log does not take in its turn takes those behind it back with it", "[client-order]") {
  LockFixture f;
  f.run("SET lock:a other");
  const uint64_t del = f.submit("DEL lock:a"), token = f.submit("LOCK TOKEN lock:a me"),
                 set = f.submit("SET lock:a me");
  f.refusal = ErrorCode::resource_exhausted;
  f.turn();
  f.refusal.reset();
  for (const uint64_t id : {del, token, set}) REQUIRE(f.reply(id) == "bounced");
  REQUIRE(f.run("GET lock:a") == "$5\r\nother\r\n");
  REQUIRE(f.log.size() == 1);
}

TEST_CASE("LockService: whatever clients send at once, each sees its own order", "[client-order]") {
  const uint64_t seed = GENERATE(range<uint64_t>(1, 60));
  CAPTURE(seed);
  SeededRandom random(seed);
  LockFixture f;
  f.link = kNoConn;
  // Each has locks of its own, so what it sees is decided by its order alone; a twin runs it one at a time.
  constexpr uint64_t kClients = 3;
  static constexpr std::string_view kLines[] = {"SET lock:%c%k v%v NX",
                                                "SET lock:%c%k v%v XX",
                                                "SET lock:%c%k v%v IFEQ v%v",
                                                "DEL lock:%c%k",
                                                "GET lock:%c%k",
                                                "DELIFEQ lock:%c%k v%v",
                                                "LOCK ACQUIRE lock:%c%k v%v TTL 100000",
                                                "LOCK RELEASE lock:%c%k v%v",
                                                "INCR lock:%c%k.n",
                                                "EXISTS lock:%c%k lock:%c1",
                                                "RENAME lock:%c%k lock:%c%k",
                                                "LOCK TOKEN lock:%c0 v%v"};
  std::vector<std::vector<std::pair<uint64_t, std::string>>> sent(kClients);
  for (int step = 0; step < 200; ++step) {
    const uint64_t client = random.below(kClients);
    std::string line(kLines[random.below(std::size(kLines))]);
    for (size_t at = line.find('%'); at != std::string::npos; at = line.find('%')) {
      line.replace(at, 2, std::to_string(line[at + 1] == 'c' ? client : random.below(2)));
    }
    f.client = client + 1;
    const uint64_t id = f.submit(line);
    sent[client].emplace_back(id, line);
    if (random.percent(20)) f.confirm();
    if (random.percent(20)) f.turn();
    if (random.percent(20)) f.commit();
  }
  f.settle();
  REQUIRE(f.answers.size() == f.requests);
  for (const auto& lines : sent) {
    LockFixture twin;
    for (const auto& [id, line] : lines) {
      CAPTURE(line);
      const std::string expected = twin.run(line);
      const bool tells_token = line.starts_with("LOCK ACQUIRE") || line.starts_with("LOCK TOKEN");
      if (tells_token) {
        REQUIRE(f.reply(id).substr(0, 2) == expected.substr(0, 2));  // tokens count the grants of all
      } else {
        REQUIRE(f.reply(id) == expected);
      }
    }
  }
}

}  // namespace
}  // namespace chainring::coordinator
