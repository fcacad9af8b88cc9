// A numbered write runs once, also if it changed nothing and so left no entry [run-once, free-poll].

#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

using protocol::Sent;

TEST_CASE("LockService: a write without an entry is settled by the next entry of its sender, for every leader",
          "[run-once]") {
  LockFixture f;
  f.submit("LOCK RELEASE lock:a me", 1);
  f.settle();
  f.submit("SET lock:a me NX", 2);
  f.settle();
  f.change_leader();
  f.link = 6;
  REQUIRE(f.run("LOCK RELEASE lock:a me", 1) == ":0\r\n");
  REQUIRE(f.run("SET lock:a me NX", 2) == "+OK\r\n");
  REQUIRE(f.locks().is_held_by(0, "lock:a", "me"));
}

TEST_CASE("LockService: it is settled by a transaction, too", "[run-once]") {
  LockFixture f;
  f.run("DELIFEQ lock:a me", 1);
  f.submit_transaction({"SET lock:a me"}, {}, 2);
  f.settle();
  f.change_leader();
  REQUIRE(f.run("DELIFEQ lock:a me", 1) == ":0\r\n");
  REQUIRE(f.locks().is_held_by(0, "lock:a", "me"));
}

TEST_CASE("LockService: while its sender has no later entry it may be run again by the next leader") {
  LockFixture f;
  f.run("SET lock:a other");
  REQUIRE(f.run("SET lock:a me NX", 1) == "$-1\r\n");
  f.run("DEL lock:a");
  if (GENERATE(false, true)) f.submit("INCR lock:n", 2);  // is lost with its leader
  f.turn();
  f.change_leader();
  REQUIRE(f.run("SET lock:a me NX", 1) == "+OK\r\n");
}

TEST_CASE("LockService: the leader that answered it answers the same on another link, without an entry",
          "[run-once][free-poll]") {
  LockFixture f;
  f.run("SET lock:a other");
  REQUIRE(f.run("SET lock:a me NX", 1) == "$-1\r\n");
  f.run("DEL lock:a");
  const size_t entries = f.log.size();
  f.link = 6;
  const uint64_t again = f.submit("SET lock:a me NX", 1);
  f.turn();
  REQUIRE_FALSE(f.answers.contains(again));  // nor does it answer before it knows that it still leads
  f.settle();
  REQUIRE(f.reply(again) == "$-1\r\n");
  REQUIRE(f.log.size() == entries);
  REQUIRE(f.locks().find(0, "lock:a") == nullptr);
}

TEST_CASE("LockService: sent again while the entry that settles it is under way, it is not run behind that",
          "[run-once]") {
  LockFixture f;
  REQUIRE(f.run("LOCK RELEASE lock:a me", 1) == ":0\r\n");
  f.submit("SET lock:a me NX", 2);
  f.turn();
  f.link = 6;
  const uint64_t again = f.submit("LOCK RELEASE lock:a me", 1);
  f.settle();
  REQUIRE(f.reply(again) == ":0\r\n");
  REQUIRE(f.locks().is_held_by(0, "lock:a", "me"));
}

TEST_CASE("LockService: an answer stays noted when the log does not take the entry that would tell it", "[run-once]") {
  LockFixture f;
  f.run("LOCK RELEASE lock:a me", 1);
  f.refusal = ErrorCode::resource_exhausted;
  REQUIRE(f.run("SET lock:a me NX", 2) == "bounced");
  f.refusal.reset();
  f.run("SET lock:a me NX", 2);
  f.change_leader();
  REQUIRE(f.run("LOCK RELEASE lock:a me", 1) == ":0\r\n");
  REQUIRE(f.locks().is_held_by(0, "lock:a", "me"));
}

TEST_CASE("LockService: an entry tells each answer once, of its own sender, and none that was called answered") {
  LockFixture f;
  f.run("SET lock:a other");
  f.run("SET lock:a me NX", 1);
  f.run("SET lock:a me NX", 2);
  f.sender = 88;
  f.run("INCR lock:n", 1);
  REQUIRE(f.state.answers().find(77, 1, Sent::once).verdict == DeduplicationTable::Verdict::fresh);
  f.sender = 77;
  f.submit("INCR lock:n", 3, 2);
  f.settle();
  REQUIRE(f.state.answers().find(77, 1, Sent::once).verdict == DeduplicationTable::Verdict::expired);
  REQUIRE(f.state.answers().find(77, 2, Sent::once).answer->resp == "$-1\r\n");
  const size_t entry_bytes = f.log.back().size();
  f.submit("INCR lock:n", 4, 2);
  f.turn();
  REQUIRE(f.log.back().size() < entry_bytes);
}

TEST_CASE("LockService: a late copy of a write that was called answered is refused, although it left no entry",
          "[run-once]") {
  LockFixture f;
  f.run("SET lock:a other");
  f.run("SET lock:a me NX", 1);
  f.submit("SET lock:a me NX", 2, 2);
  f.settle();
  f.run("DEL lock:a");
  const uint64_t late = f.submit("SET lock:a me NX", 1);
  f.settle();
  REQUIRE(f.reply(late) == "expired");
  REQUIRE(f.locks().find(0, "lock:a") == nullptr);
}

TEST_CASE("LockService: long answers to writes that changed nothing get an entry of their own", "[run-once]") {
  LockFixture f;
  const std::string big(60'000, 'x');
  f.run(concat("SET lock:a ", big));
  f.submit("LOCK RELEASE lock:a me", 1);
  const uint64_t polls = DeduplicationTable::kAnswerBytesMax / big.size() + 1;
  for (uint64_t i = 0; i < polls; ++i) f.submit("SET lock:a me NX GET", 2 + i);
  f.settle();
  REQUIRE(f.answers.size() == 2 + polls);
  REQUIRE(f.log.size() == 2);
  f.run("DEL lock:a", 2 + polls);
  f.run("SET lock:a me NX", 3 + polls);
  f.change_leader();
  REQUIRE(f.run("LOCK RELEASE lock:a me", 1) == ":0\r\n");
  REQUIRE(f.locks().is_held_by(0, "lock:a", "me"));
}

// Sends the writes with the numbers from `first` to `last` at once. Returns the replies before the first bounce.
std::vector<std::string> replies_until_bounce(LockFixture& f, std::string_view line, uint64_t first, uint64_t last) {
  uint64_t id = f.requests + 1;
  for (uint64_t number = first; number <= last; ++number) f.submit(line, number, first);
  f.settle();
  std::vector<std::string> replies;
  for (; id <= f.requests && f.reply(id) != "bounced"; ++id) replies.push_back(f.reply(id));
  while (id <= f.requests && f.reply(id) == "bounced") ++id;
  REQUIRE(id > f.requests);  // nothing overtakes a bounced write
  return replies;
}

TEST_CASE("LockService: writes are bounced while the room for unconfirmed answers is full", "[run-once]") {
  LockFixture f;
  if (GENERATE(false, true)) f.memory_budget.in_flight = 8 << 20;
  const auto [line, count] = GENERATE(table<std::string, uint64_t>(
      {{"EVAL return{redis.call('INCR',KEYS[1]),redis.call('GET',KEYS[2])} 2 lock:n lock:big", 40},
       {"SET lock:big me NX GET", 40},
       {"INCR lock:n", 60'000}}));
  CAPTURE(f.memory_budget.in_flight, line);
  f.run(concat("SET lock:big ", std::string(kLockValueBytesMax, 'x')));
  for (uint64_t first = 1; first <= count;) {
    f.sent = Sent::once;
    const std::vector<std::string> replies = replies_until_bounce(f, line, first, count);
    REQUIRE(replies.size() > 1);  // confirmed answers take no room
    REQUIRE(replies.size() < count);
    f.change_leader();
    f.sent = Sent::again;
    REQUIRE((replies_until_bounce(f, line, first, first + replies.size() - 1) == replies));
    first += replies.size();
  }
  if (!line.starts_with("SET")) CHECK(parsed(f.run("GET lock:n")).text == concat(count));
}

TEST_CASE("LockBatcher.has_room_for: many senders together push no answer out of the table", "[run-once]") {
  DeduplicationTable table;
  uint64_t index = 0;
  for (Incarnation sender = 1; sender <= DeduplicationTable::kSendersMax; ++sender) {
    for (uint64_t number = 1; LockBatcher(table).has_room_for({sender, number, 1}); ++number)
      table.record(sender, number, 1, ++index, {std::string(15'000, 'x')}, DeduplicationTable::Overflow::keeps_all);
    REQUIRE(table.find(1, 1, Sent::again).verdict == DeduplicationTable::Verdict::known);
  }
}

TEST_CASE("LockService: a full room stops neither the oldest write of its sender nor other senders", "[run-once]") {
  LockFixture f;
  constexpr std::string_view kLong = "EVAL return{redis.call('INCR',KEYS[1]),string.rep('x',1000000)} 1 lock:n";
  const auto count_in_reply = [&](uint64_t number) { return f.await(f.submit(kLong, number, 1)).substr(0, 8); };
  for (const uint64_t number : {2, 3, 4}) count_in_reply(number);
  CHECK(count_in_reply(5) == "bounced");
  CHECK(count_in_reply(1) == "*2\r\n:4\r\n");
  f.change_leader();
  CHECK(count_in_reply(1) == "*2\r\n:4\r\n");
  CHECK(count_in_reply(2) == "*2\r\n:1\r\n");
  f.sender = 88;
  CHECK(count_in_reply(5) == "*2\r\n:5\r\n");
}

TEST_CASE("State.apply: the cluster version decides whether unconfirmed answers on locks are dropped",
          "[run-once][deterministic-apply]") {
  const WireVersion version = GENERATE(kGroupsVersion, kDeliveryVersion);
  LockFixture f(version);
  LockBatch batch;
  const std::string reply(DeduplicationTable::kAnswerBytesMax / 2, 'x');
  for (const uint64_t number : {1, 2}) batch.requests.push_back({{f.sender, number, 1}, 0, {}, {}, reply});
  f.apply(encode_entry(LockBatchEntry{std::move(batch)}, version));
  CHECK(f.state.answers().of(f.sender).contains(1) == (version == kDeliveryVersion));
}

TEST_CASE("LockService: a write that only asks for its outcome never runs", "[run-once][client-order]") {
  LockFixture f;
  f.run("INCR lock:n", 1);
  f.change_leader();
  f.sent = Sent::again;
  f.only_asks_outcome = true;
  const uint64_t has_run = f.submit("INCR lock:n", 1), has_not_run = f.submit("INCR lock:n", 2);
  f.only_asks_outcome = false;
  const uint64_t later = f.submit("INCR lock:n", 3);
  f.turn();
  CHECK(f.reply(has_not_run) == "none");  // a newer leader may have run it
  CHECK(f.await(has_not_run) == "misplaced");
  CHECK(f.reply(has_run) == ":1\r\n");
  CHECK(f.reply(later) == "bounced");
  CHECK(f.run("GET lock:n") == "$1\r\n1\r\n");
}

TEST_CASE("LockService: of more senders than are noted, the answers that are forgotten are refused by every leader",
          "[run-once]") {
  LockFixture f;
  f.run("SET lock:taken other");
  REQUIRE(f.run("LOCK RELEASE lock:a me", 1) == ":0\r\n");
  for (Incarnation other = 1; other <= DeduplicationTable::kSendersMax; ++other) {
    f.sender = 1'000 + other;
    f.submit("SET lock:taken me NX", 1);
  }
  f.settle();
  f.sender = 77;
  REQUIRE(f.run("SET lock:a me NX", 2) == "+OK\r\n");
  if (GENERATE(false, true)) f.change_leader();
  f.sent = Sent::again;
  const uint64_t forgotten = f.submit("LOCK RELEASE lock:a me", 1);
  f.settle();
  REQUIRE(f.reply(forgotten) == "expired");
  REQUIRE(f.locks().is_held_by(0, "lock:a", "me"));
  REQUIRE(f.run("SET lock:a me NX", 2) == "+OK\r\n");  // that is known
  REQUIRE(f.run("DELIFEQ lock:a me", 3) == ":1\r\n");  // so is that it has not run
}

TEST_CASE("LockService: that senders were forgotten at the leader is told for so long, and not for good",
          "[run-once]") {
  LockFixture f;
  f.run("SET lock:taken other");
  for (Incarnation other = 0; other <= DeduplicationTable::kSendersMax; ++other) {
    f.sender = 1'000 + other;
    f.submit("SET lock:taken me NX", 1);
  }
  f.settle();
  f.sender = 1'000 + DeduplicationTable::kForgottenPlaces;  // it shares the mark of the first one
  f.pass(DeduplicationTable::kForgottenFor);
  f.run("SET lock:a me", 3);
  f.sent = Sent::again;
  REQUIRE(f.run("SET lock:b me", 1) == "+OK\r\n");
}

TEST_CASE("LockService: copies of a write run once and get the same answer, in one batch or in two", "[run-once]") {
  LockFixture f;
  const bool changes = GENERATE(true, false), in_one_batch = GENERATE(true, false);
  CAPTURE(changes, in_one_batch);
  if (!changes) f.run("SET lock:a other");
  const uint64_t first = f.submit("SET lock:a me NX", 1);
  if (!in_one_batch) f.turn();
  f.link = 6;
  const uint64_t again = f.submit("SET lock:a me NX", 1);
  CHECK(f.await(again) == (changes ? kOk : kNil));
  CHECK(f.reply(first) == f.reply(again));
  CHECK(f.run("SET lock:a me NX", 1) == f.reply(first));
  CHECK(f.run("SET lock:a me NX", 2) == kNil);
  CHECK(f.log.size() == 1);
}

TEST_CASE("LockService: a number that was called answered is refused and does not run", "[run-once]") {
  LockFixture f;
  f.run("INCR lock:n", 1);
  f.submit("INCR lock:n", 3, 3);
  const uint64_t given_up = f.submit("INCR lock:n", 2);
  CHECK(f.await(given_up) == "expired");
  CHECK(f.run("INCR lock:n", 1) == "expired");
  CHECK(f.run("GET lock:n") == "$1\r\n2\r\n");
}

}  // namespace
}  // namespace chainring::coordinator
