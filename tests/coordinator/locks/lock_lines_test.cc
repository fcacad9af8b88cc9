// Clients that wait in LOCK ACQUIRE [lock-line, waiter-leaves, leader-times-out, all-names, shared-locks].

#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

std::string waits_for(std::string_view name, std::string_view owner, std::string_view options = "") {
  return concat("LOCK ACQUIRE ", name, " ", owner, " TTL 60000 WAIT 30000", options.empty() ? "" : " ", options);
}

// The lock "lock:a" is held by "holder", with the first token.
struct Contended : LockFixture {
  Contended() { REQUIRE(run("LOCK ACQUIRE lock:a holder TTL 20000") == granted(1, 20000)); }
};

TEST_CASE("LockLines: waiters get the lock in the order of arrival, each in the entry of the release before it",
          "[lock-line]") {
  Contended f;
  std::vector<uint64_t> waiters;
  for (int i = 0; i < 20; ++i) {
    f.link = static_cast<ConnId>(5 + i % 3);
    waiters.push_back(f.wait(waits_for("lock:a", concat("owner", i))));
    f.pass(i % 2);
  }
  CHECK(f.log.size() == 1);  // waiting leaves no entry
  CHECK(f.service->waiters() == 20);
  std::string holder = "holder";
  for (size_t i = 0; i < waiters.size(); ++i) {
    const uint64_t release = f.submit(concat("LOCK RELEASE lock:a ", holder));
    const uint64_t poll = f.submit("SET lock:a newcomer NX");
    f.turn();
    REQUIRE(f.reply(waiters[i]) == "none");
    f.commit();
    REQUIRE(f.reply(release) == ":1\r\n");
    REQUIRE(f.reply(waiters[i]) == granted(2 + i, 60000));
    REQUIRE(f.reply(poll) == kNil);
    REQUIRE(f.log.size() == 2 + i);
    holder = concat("owner", i);
  }
}

TEST_CASE("LockLines: a lock goes to the first waiter however it comes free", "[lock-line]") {
  Contended f;
  const uint64_t first = f.wait(waits_for("lock:a", "first")), second = f.wait(waits_for("lock:a", "second"));
  const std::string_view line =
      GENERATE("DEL lock:a", "LOCK BREAK lock:a", "LOCK FLUSH", "PEXPIRE lock:a 0", "GETDEL lock:a",
               "EVAL redis.call('del',KEYS[1]) 1 lock:a", "EVAL redis.call('del','lock:a') 1 lock:b");
  CAPTURE(line);
  f.submit(line);
  const uint64_t newcomer = f.submit("LOCK ACQUIRE lock:a newcomer TTL 100");
  CHECK(f.await(first) == granted(2, 60000));
  CHECK(f.reply(second) == "none");
  CHECK(f.reply(newcomer) == kNil);
}

TEST_CASE("LockLines: an expiry and the next grant are one entry, at the deadline that the lock has then",
          "[lock-line][lock-time]") {
  Contended f;
  const uint64_t waiter = f.wait(waits_for("lock:a", "next"));
  f.run("LOCK RENEW lock:a holder TTL 10");
  f.pass(9);
  CHECK(f.reply(waiter) == "none");
  CHECK(f.service->next_tick() == f.now.mono + kMicrosPerMilli);
  const size_t entries = f.log.size();
  f.pass(1);
  CHECK(f.reply(waiter) == granted(2, 60000));
  CHECK(f.log.size() == entries + 1);
}

TEST_CASE("LockLines: a new leader restores the order from how long each has waited", "[lock-line]") {
  Contended f;
  const uint64_t before = f.wait(waits_for("lock:a", "old"));
  f.change_leader();
  CHECK(f.reply(before) == "not_leader");
  CHECK(f.service->waiters() == 0);
  const uint64_t young = f.submit_wait(waits_for("lock:a", "young"), 100);
  const uint64_t old = f.submit_wait(waits_for("lock:a", "old"), 900);
  const uint64_t late = f.submit_wait(waits_for("lock:a", "late"), 30000);
  CHECK(f.await(late) == kNil);
  f.run("LOCK RELEASE lock:a holder");
  CHECK(f.reply(old) == granted(2, 60000));
  CHECK(f.reply(young) == "none");
}

TEST_CASE("LockLines: a waiter whose grant was committed without a reply gets the same token from the next leader",
          "[lock-line]") {
  Contended f;
  const uint64_t first = f.wait(waits_for("lock:a", "first"));
  f.submit("LOCK RELEASE lock:a holder");
  f.turn();
  f.change_leader(true);
  CHECK(f.reply(first) == "not_leader");
  f.wait(waits_for("lock:a", "other"));
  const uint64_t again = f.submit_wait(waits_for("lock:a", "first"), GENERATE(0, 40000));
  if (GENERATE(false, true)) f.service->leave({f.sender, again});
  CHECK(f.await(again) == granted(2, 60000));  // it holds the lock, so it is never told no
}

TEST_CASE("LockLines: a wait that is repeated on another link stands in line once", "[lock-line]") {
  Contended f;
  const uint64_t first = f.submit_wait(waits_for("lock:a", "me"));
  if (GENERATE(false, true)) f.settle();
  f.link = 6;
  const uint64_t again = f.submit_wait(waits_for("lock:a", "me"), 0, first);
  f.settle();
  CHECK(f.service->waiters() == 1);
  f.run("DEL lock:a");
  CHECK(f.reply(again) == granted(2, 60000));
  CHECK(f.reply(first) == "none");
}

TEST_CASE("LockLines: each database has lines of its own") {
  Contended f;
  const uint64_t waiter = f.wait(waits_for("lock:a", "next"));
  f.db = 1;
  CHECK(f.reply(f.wait(waits_for("lock:a", "other"))) == granted(2, 60000));
  f.run("DEL lock:a");
  CHECK(f.reply(waiter) == "none");
}

TEST_CASE("LockLines: a grant that the log does not take is asked for again, and the line goes on", "[lock-line]") {
  Contended f;
  const uint64_t first = f.wait(waits_for("lock:a", "first")), second = f.wait(waits_for("lock:a", "second"));
  f.refusal = ErrorCode::resource_exhausted;
  CHECK(f.run("DEL lock:a") == "bounced");
  CHECK(f.reply(first) == "bounced");
  f.refusal.reset();
  f.pass(20000);
  CHECK(f.reply(second) == granted(2, 60000));
}

TEST_CASE("LockLines: there is a limit to the number of waiters and to their bytes") {
  Contended f;
  const std::string padding(GENERATE(0, 60'000), 'x');
  const std::string line = waits_for("lock:a", "owner" + padding);
  const size_t bytes = line.size() - 7;  // without the spaces
  const size_t fit = std::min(LockLines::kWaitersMax, LockLines::kBytesMax / bytes);
  const uint64_t first = f.requests + 1;
  for (size_t i = 0; i < fit; ++i) f.submit_wait(line);
  f.settle();
  REQUIRE(f.service->waiters() == fit);
  CHECK(f.reply(f.wait(line)).starts_with("-TRYAGAIN too many clients wait"));
  CHECK(f.reply(f.wait(waits_for("lock:free", "me"))) == granted(2, 60000));
  f.service->leave({f.sender, first});
  f.settle();
  CHECK(f.reply(f.wait(line)) == "none");
}

// ---- leaving

TEST_CASE("LockLines: a waiter that leaves is told no, and is not granted the lock", "[waiter-leaves]") {
  Contended f;
  const uint64_t leaves = f.submit_wait(waits_for("lock:a", "leaves"));
  const uint64_t stays = f.submit_wait(waits_for("lock:a", "stays"));
  if (GENERATE(false, true)) f.settle();
  f.service->leave({f.sender, leaves});
  f.run("DEL lock:a");
  CHECK(f.reply(leaves) == kNil);
  CHECK(f.reply(stays) == granted(2, 60000));
}

TEST_CASE("LockLines: the waiters of a closed link are forgotten", "[waiter-leaves]") {
  Contended f;
  const uint64_t in_line = f.wait(waits_for("lock:a", "one")), queued = f.submit_wait(waits_for("lock:a", "two"));
  f.link = 6;
  const uint64_t stays = f.submit_wait(waits_for("lock:a", "stays"));
  f.service->link_closed(5);
  f.run("DEL lock:a");
  CHECK(f.reply(stays) == granted(2, 60000));
  CHECK(f.reply(in_line) == "none");
  CHECK(f.reply(queued) == "none");
  CHECK(f.service->waiters() == 0);
}

TEST_CASE("LockLines: a grant that is given back goes to the next waiter", "[waiter-leaves]") {
  Contended f;
  const uint64_t gone = f.wait(waits_for("lock:a", "gone", GENERATE("", "WITH lock:b lock:c", "SHARED")));
  const uint64_t next = f.wait(waits_for("lock:a", "next"));
  f.run("DEL lock:a");
  f.service->give_back(f.give_backs.at(gone));
  CHECK(f.await(next) == granted(3, 60000));
  CHECK(f.locks().count() == 1);
}

TEST_CASE("LockLines: the leader gives back the grant of a client that was connected to it", "[waiter-leaves]") {
  Contended f;
  f.link = kNoConn;
  f.wait(waits_for("lock:a", "gone"));
  f.client_is_gone = true;
  f.run("DEL lock:a");
  CHECK(f.locks().last_token() == kTokenBase + 2);
  CHECK(f.locks().count() == 0);
}

TEST_CASE("LockLines: a grant is not given back when its owner has asked again", "[waiter-leaves]") {
  Contended f;
  const std::string line = waits_for("lock:a", "me", GENERATE("", "WITH lock:b", "SHARED"));
  const uint64_t first = f.wait(line);
  f.run("DEL lock:a");
  const uint64_t again = f.submit_wait(line);
  if (GENERATE(false, true)) f.settle();
  f.service->give_back(f.give_backs.at(first));
  CHECK(f.await(again) == granted(2, 60000));
  CHECK_FALSE(f.give_backs.contains(again));  // the client may have heard of the first grant
  CHECK(f.run("LOCK TOKEN lock:a me") == concat(":", kTokenBase + 2, "\r\n"));
}

TEST_CASE("LockLines: waiters of a silent router are passed over, and keep their places", "[waiter-leaves]") {
  Contended f;
  const uint64_t silent = f.wait(waits_for("lock:a", "silent"));
  f.link = 6;
  const uint64_t heard = f.wait(waits_for("lock:a", "heard"));
  f.silent.insert(5);
  f.run("DEL lock:a");
  CHECK(f.reply(heard) == granted(2, 60000));
  f.run("DEL lock:a");
  CHECK(f.run("LOCK ACQUIRE lock:a newcomer TTL 9000") == granted(3, 9000));
  f.run("DEL lock:a");
  CHECK(f.reply(silent) == "none");
  f.silent.clear();
  f.pass(LockLines::kSilenceRecheck / kMicrosPerMilli);
  CHECK(f.reply(silent) == granted(4, 60000));
}

// ---- time-outs

TEST_CASE("LockLines: a time-out is answered after a round, and by no leader that is deposed", "[leader-times-out]") {
  Contended f;
  const uint64_t waiter = f.wait("LOCK ACQUIRE lock:a me TTL 100 WAIT 300");
  f.pass(299);
  CHECK(f.service->next_tick() == f.now.mono + kMicrosPerMilli);
  f.advance(1);
  f.turn();
  CHECK(f.reply(waiter) == "none");
  const bool is_deposed = GENERATE(false, true);
  if (is_deposed) f.change_leader();
  f.confirm();
  CHECK(f.reply(waiter) == (is_deposed ? "not_leader" : kNil));
  f.run("DEL lock:a");
  CHECK(f.locks().count() == 0);
}

TEST_CASE("LockLines: a time-out never crosses a grant", "[leader-times-out]") {
  Contended f;
  const uint64_t waiter = f.wait("LOCK ACQUIRE lock:a me TTL 1000 WAIT 300");
  const Millis released_at = GENERATE(299, 300, 301);
  f.advance(released_at);
  f.submit("DEL lock:a");
  f.turn();
  f.advance(10);
  f.turn();
  f.confirm();
  const bool was_told_no = f.await(waiter) == kNil;
  CHECK(f.locks().is_held_by(0, "lock:a", "me") != was_told_no);
  if (released_at < 300) CHECK(f.reply(waiter) == granted(2, 990));
}

// ---- several names

TEST_CASE("LockLines: a waiter for several names holds none until it gets all", "[all-names]") {
  Contended f;
  f.run("SET lock:b other");
  const uint64_t both = f.wait(waits_for("lock:a", "me", "WITH lock:b"));
  f.run("DEL lock:a");
  CHECK(f.run("EXISTS lock:a") == ":0\r\n");
  CHECK(f.reply(both) == "none");
  f.run("DEL lock:b");
  CHECK(f.reply(both) == granted(3, 60000));
  CHECK(f.token("lock:a") == f.token("lock:b"));
}

TEST_CASE("LockLines: a holder that asks for one more name does not queue behind its own waiters", "[all-names]") {
  LockFixture f;
  f.run("LOCK ACQUIRE lock:a me TTL 60000");
  f.run("SET lock:c other");
  const uint64_t rival = f.wait(waits_for("lock:a", "rival"));
  CHECK(f.run("LOCK ACQUIRE lock:a me TTL 60000 WITH lock:b") == granted(3, 60000));
  const uint64_t more = f.wait(waits_for("lock:a", "me", "WITH lock:c"));
  f.run("DEL lock:c");
  CHECK(f.reply(more) == granted(4, 60000));
  CHECK(f.reply(rival) == "none");
}

TEST_CASE("LockLines: a waiter keeps a free name from later ones for a second, and then one may pass", "[all-names]") {
  Contended f;
  const uint64_t both = f.wait(waits_for("lock:a", "me", "WITH lock:b"));
  const uint64_t first = f.wait(waits_for("lock:b", "first")), second = f.wait(waits_for("lock:b", "second"));
  CHECK(f.run("LOCK ACQUIRE lock:b newcomer TTL 100") == kNil);
  f.pass(LockLines::kKeepsFor / kMicrosPerMilli - 1);
  CHECK(f.reply(first) == "none");
  f.pass(1);
  CHECK(f.reply(first) == granted(2, 60000));
  f.run("DEL lock:b");
  CHECK(f.reply(second) == "none");
  f.run("DEL lock:a");
  CHECK(f.reply(both) == granted(3, 60000));
}

TEST_CASE("LockLines: a waiter for several names is passed only a few times", "[all-names]") {
  const Millis hold = GENERATE(3000, 60'000);
  LockFixture f;
  int owners = 0;
  const auto take = [&](char name) {
    return f.wait(concat("LOCK ACQUIRE lock:", name, ' ', ++owners, " TTL ", hold, " WAIT 9000000"));
  };
  take('a');
  f.pass(hold / 2);
  take('b');
  const uint64_t both = f.wait("LOCK ACQUIRE lock:a both TTL 100 WAIT 9000000 WITH lock:b");
  for (int i = 0; i < 10; ++i) {
    take('a');
    take('b');
  }
  for (Millis waited = 0; waited < 4 * hold && f.reply(both) == "none"; waited += 100) f.pass(100);
  CHECK(f.reply(both).starts_with("*2"));
}

TEST_CASE("LockLines: whatever waiters ask for, no lock has two holders and all are served", "[all-names][lock-line]") {
  const uint64_t seed = GENERATE(range<uint64_t>(1, 30));
  CAPTURE(seed);
  SeededRandom random(seed);
  LockFixture f;
  struct Asker {
    uint64_t request;
    std::vector<std::string> names;
    bool shared;
    bool has_released = false;
  };
  std::vector<Asker> askers;
  const auto holds = [&](const Asker& asker) {
    return f.reply(asker.request).starts_with("*2") && !asker.has_released;
  };
  size_t released = 0;
  constexpr size_t kAskers = 40;
  for (int step = 0; released < kAskers; ++step) {
    REQUIRE(step < 5000);
    if (askers.size() < kAskers && random.percent(60)) {
      const std::vector<std::string> names = {concat("lock:", random.below(4)), concat("lock:", random.below(4))};
      const bool shared = random.percent(40);
      const std::string options = concat("WITH ", names[1], shared ? " SHARED" : "");
      askers.push_back({f.submit_wait(waits_for(names[0], concat(askers.size()), options)), names, shared});
    }
    std::map<std::string, const Asker*> holders;
    for (size_t i = 0; i < askers.size(); ++i) {
      Asker& asker = askers[i];
      if (!holds(asker)) continue;
      for (const std::string& name : asker.names) {
        const Asker* const other = holders.emplace(name, &asker).first->second;
        REQUIRE((other == &asker || (other->shared && asker.shared)));
      }
      if (!random.percent(30)) continue;
      f.submit(concat("LOCK RELEASE ", asker.names[0], " ", i, " WITH ", asker.names[1]));
      asker.has_released = true;
      ++released;
    }
    if (f.service->next_tick() <= f.now.mono) f.turn();  // no time passes, so nobody passes another
    if (random.percent(50)) f.commit();
  }
  f.settle();
  CHECK(f.locks().count() == 0);
}

// ---- shared locks

TEST_CASE("LockLines: sharers are admitted together, and new ones wait behind an exclusive waiter", "[shared-locks]") {
  Contended f;
  const uint64_t one = f.wait(waits_for("lock:a", "one", "SHARED")), two = f.wait(waits_for("lock:a", "two", "SHARED"));
  const uint64_t writer = f.wait(waits_for("lock:a", "writer"));
  f.run("DEL lock:a");
  CHECK(f.log.size() == 2);
  CHECK(f.reply(one) == granted(2, 60000));
  CHECK(f.reply(two) == granted(3, 60000));
  CHECK(f.run("LOCK ACQUIRE lock:a newcomer TTL 100 SHARED") == kNil);
  const uint64_t three = f.wait(waits_for("lock:a", "three", "SHARED"));
  f.run("LOCK RELEASE lock:a one");
  CHECK(f.reply(writer) == "none");
  SECTION("the writer gets the lock") {
    f.run("LOCK RELEASE lock:a two");
    CHECK(f.reply(writer) == granted(4, 60000));
    CHECK(f.reply(three) == "none");
  }
  SECTION("the writer leaves") {
    f.service->leave({f.sender, writer});
    CHECK(f.await(three) == granted(4, 60000));
  }
}

TEST_CASE("LockLines: a semaphore admits the next waiter when one holder expires", "[shared-locks]") {
  LockFixture f;
  f.run("LOCK ACQUIRE lock:s short TTL 100 SHARED MOST 2");
  f.run("LOCK ACQUIRE lock:s long TTL 9000 SHARED MOST 2");
  const uint64_t third = f.wait(waits_for("lock:s", "third", "SHARED MOST 2"));
  const uint64_t fourth = f.wait(waits_for("lock:s", "fourth", "SHARED MOST 2"));
  f.pass(99);
  CHECK(f.reply(third) == "none");
  f.pass(1);
  f.pass(1);
  CHECK(f.reply(third).starts_with(concat("*2\r\n:", kTokenBase + 3)));
  CHECK(f.reply(fourth) == "none");
}

}  // namespace
}  // namespace chainring::coordinator
