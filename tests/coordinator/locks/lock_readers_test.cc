// What the leader reports to the processes whose clients cache Raft locks.
#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {

TEST_CASE_METHOD(LockFixture, "LockReaders: a holder that renews by a script hears of every end of its lock",
                 "[locks-tracked]") {
  run("SET lock:a me PX 1000");
  client = 7;
  tracks = true;
  await(
      submit_words({"EVAL", "redis.call('PEXPIRE', KEYS[1], 5000) return redis.call('GET', KEYS[1])", "1", "lock:a"}));
  pass(4000);
  CHECK(std::exchange(invalidated, {}) == "lock:a by 7;");
  tracks = false;
  ++link;  // its client 7 is another one
  SECTION("a deletion") {
    submit("DEL lock:a");
    turn();
    CHECK(invalidated.empty());
    settle();
  }
  SECTION("LOCK BREAK") { run("LOCK BREAK lock:a"); }
  SECTION("expiry") { pass(1001); }
  SECTION("a new leader") { change_leader(); }
  CHECK(std::exchange(invalidated, {}) == "lock:a by 0;");
  run("SET lock:a other PX 1000");
  CHECK(invalidated.empty());
}

TEST_CASE_METHOD(LockFixture, "LockReaders: the answer to a repeated request is not cached", "[locks-tracked]") {
  const std::vector<std::string> script = {"EVAL", "return redis.call('SET', KEYS[1], 'me', 'PX', 5000)", "1",
                                           "lock:a"};
  await(submit_words(script, 1));
  change_leader();
  tracks = true;
  await(submit_words(script, 1));
  CHECK(invalidated == "lock:a by 0;");
}

TEST_CASE_METHOD(LockFixture, "LockReaders: a process with a prefix hears of every change, read or not",
                 "[locks-tracked]") {
  run("SET lock:old me PX 5000");
  submit("SET lock:early me PX 9000");
  turn();
  service->listen(99, {1, true, 0, {{protocol::ChannelKind::prefix, "lock:o", 1}}});
  CHECK(invalidated.empty());
  settle();
  CHECK(std::exchange(invalidated, {}) == "known;");
  run("SET lock:a me PX 9000");
  run("LOCK ACQUIRE lock:other me TTL 9000");
  CHECK(std::exchange(invalidated, {}) == "lock:other by 0;");
  pass(5001);
  CHECK(std::exchange(invalidated, {}) == "lock:old by 0;");
  change_leader();
  CHECK(invalidated == "missed;");
}

}  // namespace chainring::coordinator
