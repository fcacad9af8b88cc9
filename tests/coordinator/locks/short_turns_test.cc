// What the lock service takes of one turn, whatever is asked of it: in locks that are looked at, not in time
// [short-turns].

#include "protocol/lock_keys.h"
#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

constexpr uint64_t kTurn = LookBudget::kPerTurn;

// "MSET lock:<first> x lock:<first + 1> x ...", or any other command on so many keys.
std::string with_keys(std::string command, uint64_t keys, std::string_view behind_each = "", uint64_t first = 0) {
  for (uint64_t i = first; i < first + keys; ++i) append_text(command, " lock:", 100'000 + i, behind_each);
  return command;
}

struct TurnFixture : LockFixture {
  explicit TurnFixture(uint64_t locks) {
    limit_locks(1'000'000);
    for (uint64_t held = 0; held < locks;) {
      const uint64_t more = std::min<uint64_t>(1000, locks - held);
      REQUIRE(run(with_keys("MSET", more, " x", held)) == "+OK\r\n");
      held += more;
    }
    pass(1);
  }
  // How many of the requests have been answered, which must be the first ones.
  [[nodiscard]] size_t answered(const std::vector<uint64_t>& ids) const {
    size_t done = 0;
    while (done < ids.size() && answers.contains(ids[done])) ++done;
    for (size_t i = done; i < ids.size(); ++i) REQUIRE_FALSE(answers.contains(ids[i]));
    return done;
  }
  std::vector<uint64_t> submit_many(size_t count, std::string_view line) {
    std::vector<uint64_t> ids;
    while (ids.size() < count) ids.push_back(submit(line));
    return ids;
  }
  // Runs the requests. The walks among them begin in the next turn.
  void run_batch() {
    turn();
    confirm();
    commit();
  }
  // Answers them in turns, no more than `per_turn_max` in each; how many turns there were.
  size_t turns_for(const std::vector<uint64_t>& ids, size_t per_turn_max) {
    size_t turns = 0;
    for (size_t done = 0; done < ids.size(); ++turns) {
      REQUIRE(service->next_tick() == now.mono);
      REQUIRE(turns <= ids.size());
      run_batch();
      const size_t before = std::exchange(done, answered(ids));
      REQUIRE(done - before <= per_turn_max);
    }
    REQUIRE(service->next_tick() == kNever);
    return turns;
  }
};

TEST_CASE("LockService: walks that find nothing take of a turn what they look at, in the order in which they came",
          "[short-turns]") {
  TurnFixture f(1000);
  const std::vector<uint64_t> lists = f.submit_many(100, "LOCK LIST MATCH zzz*");
  REQUIRE(f.turns_for(lists, kTurn / 1000 + 1) >= 100 * 1000 / kTurn);
  for (const uint64_t id : lists) REQUIRE(f.reply(id) == "*0\r\n");

  REQUIRE(f.turns_for(f.submit_many(100, "KEYS zzz*"), kTurn / 1000 + 1) >= 100 * 1000 / kTurn);
  REQUIRE(f.turns_for(f.submit_many(100, "SCAN 0 COUNT 500 MATCH zzz*"), kTurn / 500 + 1) >= 100 * 500 / kTurn);
}

TEST_CASE("LockService: a lock whose name takes long to match takes as much of a turn as many others",
          "[short-turns]") {
  constexpr size_t kLocks = 5;
  TurnFixture f(0);
  for (size_t i = 0; i < kLocks; ++i) f.run(concat("SET lock:", std::string(4000, 'a'), i, " x"));
  const std::string pattern = concat("*", std::string(2000, 'a'), "b*");  // some million steps each
  const uint64_t keys = f.submit("KEYS " + pattern);
  f.run_batch();
  for (size_t turn = 0; turn < kLocks; ++turn, f.turn()) REQUIRE_FALSE(f.answers.contains(keys));
  REQUIRE(f.reply(keys) == "*0\r\n");

  const uint64_t scan = f.submit("SCAN 0 MATCH " + pattern);
  REQUIRE(parsed(f.await(scan)).items.at(0).text != "0");  // there is more to look at
}

TEST_CASE("LockService: requests that name locks take of a turn what they name", "[short-turns]") {
  TurnFixture f(10);
  REQUIRE(f.turns_for(f.submit_many(50, with_keys("EXISTS", 1000)), kTurn / 1000 + 1) >= 50 * 1000 / kTurn);
  REQUIRE(f.turns_for(f.submit_many(2 * kTurn, "GET lock:a"), kTurn) >= 2);
}

TEST_CASE("LockService: who names a lock does not wait for walks") {
  TurnFixture f(1000);
  const std::vector<uint64_t> lists = f.submit_many(100, "LOCK LIST MATCH zzz*");
  f.run_batch();
  f.link = 6;
  const uint64_t get = f.submit("GET lock:100000"), poll = f.submit("SET lock:100000 me NX");
  f.run_batch();
  REQUIRE(f.answered(lists) < lists.size());
  REQUIRE(f.reply(get) == "$1\r\nx\r\n");
  REQUIRE(f.reply(poll) == "$-1\r\n");
}

TEST_CASE("LockService: what the other clients of a router write does not wait for the walk of one") {
  TurnFixture f(2 * kTurn);
  const uint64_t walk = f.submit("LOCK LIST MATCH zzz*"), del = f.submit("DEL lock:100000");
  f.run_batch();
  REQUIRE_FALSE(f.answers.contains(walk));
  REQUIRE(f.reply(del) == ":1\r\n");
  REQUIRE(f.await(walk) == "*0\r\n");
}

TEST_CASE("LockService: a walk that is longer than a turn goes on in the next, with all that is held all the while",
          "[short-turns]") {
  constexpr uint64_t kLocks = 2 * kTurn + 1000;
  TurnFixture f(kLocks);
  const uint64_t walk = f.submit(GENERATE("KEYS lock:*", "LOCK LIST"));
  f.run_batch();
  f.submit(concat("DEL lock:", 100'000 + kLocks - 1));
  f.submit(concat("SET lock:", 100'000 + kTurn + 5, " other"));
  f.submit("DEL lock:100000");  // the walk is past it, and must not meet it again
  f.submit("SET lock:100000 again");
  f.run_batch();
  REQUIRE(f.reply(walk) == "none");
  const protocol::ReplyValue told = parsed(f.await(walk));
  std::vector<std::string> names, expected;
  for (const protocol::ReplyValue& item : told.items) names.push_back(item.text);
  for (uint64_t i = 0; i + 1 < kLocks; ++i) expected.push_back(concat("lock:", 100'000 + i));
  REQUIRE((names == expected));
}

TEST_CASE("LockService.submit: walks that owe too much are refused, not others") {
  constexpr uint64_t kLocks = 20'000;
  TurnFixture f(kLocks);
  const std::vector<uint64_t> lists = f.submit_many(LockWalks::kLooksOwedMax / kLocks, "LOCK LIST MATCH zzz*");
  const uint64_t refused = f.submit("KEYS *"), get = f.submit("GET lock:100000");
  f.run_batch();
  REQUIRE(f.answered(lists) == 0);
  REQUIRE(f.reply(refused).starts_with("-TRYAGAIN"));
  REQUIRE(f.reply(get) == "$1\r\nx\r\n");
  f.turn();
  const uint64_t later = f.submit("KEYS *");
  f.run_batch();
  REQUIRE(f.answered(lists) > 0);
  REQUIRE(f.reply(later) == "none");
  f.change_leader();
  REQUIRE(f.reply(later) == "not_leader");
  REQUIRE(f.reply(lists.back()) == "not_leader");
  REQUIRE(f.service->next_tick() == kNever);
  REQUIRE(f.run("KEYS zzz*") == "*0\r\n");
}

TEST_CASE(
    "LockService.submit: a command or transaction names no more keys than the limit, those that it watches included") {
  TurnFixture f(10);
  const std::string error = protocol::error_reply(protocol::too_many_lock_keys());
  constexpr uint64_t kMost = protocol::kLockKeysMax;
  REQUIRE(f.reply(f.submit(with_keys("MSET", kMost + 1, " x"))) == error);
  REQUIRE(f.reply(f.submit(with_keys("EXISTS", kMost + 1))) == error);
  REQUIRE(f.run(with_keys("EXISTS", kMost)) == ":10\r\n");
  REQUIRE(f.run(with_keys("MSET", kMost, " x")) == "+OK\r\n");

  const std::string half = with_keys("DEL", kMost / 2);
  REQUIRE(f.reply(f.submit_transaction({half, half, "INCR lock:n"})) == error);
  REQUIRE(f.exec({half, half}, {f.watch("lock:a")}) == error);
  REQUIRE(f.exec({half, half}) == "*2\r\n:512\r\n:0\r\n");
}

TEST_CASE("LockService: an entry changes no more locks than a turn may look at", "[short-turns]") {
  TurnFixture f(0);
  constexpr uint64_t kEach = protocol::kLockKeysMax, kWrites = 2 * kTurn / kEach;
  for (uint64_t i = 0; i < kWrites; ++i) f.submit(with_keys("MSET", kEach, " x", i * kEach));
  f.run_batch();
  REQUIRE(f.locks().count() > 0);
  REQUIRE(f.locks().count() <= kTurn);
  f.settle();
  REQUIRE(f.locks().count() == kWrites * kEach);
}

}  // namespace
}  // namespace chainring::coordinator
