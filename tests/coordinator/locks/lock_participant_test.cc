// The lock keyspace as a part of transactions over several slots.

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "coordinator/locks/lock_participant.h"
#include "engine/step.h"
#include "protocol/lock_keys.h"
#include "protocol/slot.h"
#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>
#include "tests/coordinator/own_entries.h"

namespace chainring::coordinator {
namespace {

using protocol::FrameType;
using protocol::Step;
using Kind = Step::Kind;
using Voted = protocol::Vote::Verdict;

constexpr ConnId kHome = 40;

struct Spanning : LockFixture {
  struct Heard {
    std::optional<Voted> verdict;
    std::string error;
    std::vector<Slot> recorded;
  };

  void send(ConnId via, FrameType type, std::string_view payload) override {
    REQUIRE(via == kHome);
    if (const auto vote = decode<protocol::Vote>(payload); vote && type == FrameType::vote) {
      votes.emplace(vote->id.number, Heard{vote->verdict, std::string(vote->error), vote->recorded});
    }
    if (const auto told = decode<protocol::StepResults>(payload); told && type == FrameType::step_results) {
      for (const protocol::StepResult& result : told->results) replies[told->id.number] += result.reply;
      last = told->results.back();
    }
    if (type == FrameType::finished) ++finished;
    if (type == FrameType::ask_outcome) ++asked;
  }
  [[nodiscard]] ConnId link_of_head(Slot) const override { return kHome; }

  static protocol::TransactionId id(uint64_t number) { return {5, 1, number}; }
  template <class Message>
  void tell(FrameType type, const Message& message, bool leads = true) {
    const std::string payload = encode(message);
    if (!leads) return LockParticipant::refuse(*this, kHome, {type, payload, 0});
    part().on_frame(kHome, {type, payload, 0});
  }
  // Returns the reply, if it comes at once.
  std::string step(uint64_t number, Step one) {
    one.slot = protocol::kLockPart;
    const std::string payload = encode(protocol::Steps{id(number), steps_sent[number]++, 0}) + encode(one);
    last.reply = "none";
    part().on_frame(kHome, {FrameType::steps, payload, 0});
    return last.reply;
  }
  std::string step(uint64_t number, std::string_view line, Step how = {}) {
    const std::vector<std::string> owned = words(line);
    how.args.assign(owned.begin(), owned.end());
    return step(number, std::move(how));
  }
  // Sends all without waiting for results.
  void prepare(uint64_t number, const std::vector<std::string_view>& lines = {},
               const std::vector<std::string>& marks = {}, bool may_wait = false) {
    for (const std::string& mark : marks) step(number, {.kind = Kind::lock, .args = {mark}});
    for (const std::string_view line : lines) step(number, line, {.may_wait = may_wait});
    tell(FrameType::prepare, protocol::Prepare{id(number), steps_sent[number], true});
  }
  void end(uint64_t number, bool happens) {
    tell(FrameType::outcome, protocol::Outcome{id(number), {protocol::kLockPart}, happens});
  }
  void carry_out(uint64_t number) {
    prepare(number);
    settle();
    REQUIRE(votes[number].verdict == Voted::yes);
    end(number, true);
    settle();
  }
  uint64_t from_router(const std::vector<std::string_view>& lines, uint64_t number) {
    of_router = true;
    const uint64_t request = submit_transaction(lines, {}, number);
    of_router = false;
    return request;
  }

  LockParticipant& part() { return service->participant(); }
  std::map<uint64_t, Heard> votes;  // the first of each attempt
  std::map<uint64_t, uint64_t> steps_sent;
  std::map<uint64_t, std::string> replies;
  protocol::StepResult last;
  int finished = 0;
  int asked = 0;
};

}  // namespace

TEST_CASE("Locks in a transaction: they change with its outcome, and others wait until then",
          "[durable-vote][pinned-keys]") {
  Spanning f;
  f.run("SET lock:a me NX PX 5000");
  const uint64_t token = f.locks().find(0, "lock:a")->token;
  f.prepare(1, {"GET lock:a", "DEL lock:a", "SET lock:b me NX PX 3000"});
  const uint64_t behind_proposal = f.submit("GET lock:a");
  CHECK(f.await(behind_proposal) == "none");
  REQUIRE(f.votes.contains(1));
  CHECK(f.votes[1].recorded == std::vector{protocol::kLockPart});
  CHECK(f.replies[1] == "$2\r\nme\r\n:1\r\n+OK\r\n");
  CHECK(f.locks().is_held_by(0, "lock:a", "me"));
  CHECK(f.locks().find(0, "lock:b") == nullptr);

  const uint64_t taker = f.submit("SET lock:b you NX PX 3000");
  const uint64_t elsewhere = f.submit("SET lock:c you NX PX 3000");
  const uint64_t flush = f.submit("LOCK FLUSH");
  CHECK(f.await(elsewhere) == "+OK\r\n");
  CHECK(f.await(taker) == "none");
  CHECK(f.await(flush) == "none");
  f.end(1, true);
  CHECK(f.await(taker) == "$-1\r\n");
  CHECK(f.await(behind_proposal) == "$-1\r\n");
  CHECK(f.finished == 1);
  CHECK(f.await(flush) == ":2\r\n");
  CHECK(f.locks().last_token() > token);
}

TEST_CASE("Locks in a transaction: nothing has happened when it is given up") {
  Spanning f;
  f.run("SET lock:a me NX PX 5000");
  f.prepare(1, {"DEL lock:a"});
  f.settle();
  const uint64_t waits = f.submit("GET lock:a");
  f.end(1, false);
  CHECK(f.await(waits) == "$2\r\nme\r\n");
  CHECK(f.run("PTTL lock:a") == ":5000\r\n");
  CHECK(f.finished == 0);
}

TEST_CASE("Locks in a transaction: a leader that stops leading tells home that its part will not be voted on") {
  Spanning f;
  f.prepare(1, {"SET lock:a me"});
  f.prepare(2, {"SET lock:a you"}, {}, true);
  CHECK(f.votes.empty());
  f.change_leader();
  CHECK(f.votes[1].verdict == Voted::moved);
  CHECK(f.votes[2].verdict == Voted::moved);
}

TEST_CASE("Locks in a transaction: none expires before the outcome, and each in time behind it") {
  Spanning f;
  f.run("SET lock:a me NX PX 1000");
  f.prepare(1, {"GET lock:a"});
  f.settle();
  f.pass(2000);
  CHECK(f.locks().find(0, "lock:a") != nullptr);
  const uint64_t taker = f.submit("SET lock:a you NX PX 1000");
  CHECK(f.await(taker) == "none");
  f.end(1, true);
  CHECK(f.await(taker) == "+OK\r\n");
}

TEST_CASE("Locks in a transaction: a watched lock that has changed, and commands that locks do not know") {
  Spanning f;
  f.run("SET lock:a me NX PX 1000");
  const std::string mark = f.watch("lock:a");
  f.prepare(1, {"GET lock:a"}, {mark});
  f.settle();
  CHECK(f.votes[1].verdict == Voted::yes);
  f.end(1, true);
  f.settle();
  f.run("SET lock:a you");
  f.prepare(2, {"GET lock:a"}, {mark});
  CHECK(f.votes[2].verdict == Voted::changed);
  f.prepare(3, {"LCS lock:a lock:b"});
  CHECK(f.votes[3].verdict == Voted::refused);
}

TEST_CASE("Locks in a transaction: who holds nothing waits, others are told to come again", "[no-deadlock]") {
  Spanning f;
  f.prepare(1, {"INCR lock:n"});
  f.prepare(2, {"INCR lock:n"});
  f.prepare(3, {"INCR lock:n"}, {}, true);
  f.settle();
  CHECK(f.votes[1].verdict == Voted::yes);
  CHECK(f.votes[2].verdict == Voted::busy);
  CHECK_FALSE(f.votes.contains(3));
  f.end(1, true);
  f.settle();
  CHECK(f.replies[3] == ":2\r\n");
}

TEST_CASE("Locks in a transaction: a write that came before is seen") {
  Spanning f;
  const uint64_t write = f.submit("INCR lock:n");
  f.turn();
  f.prepare(1, {"INCR lock:n"}, {}, true);
  f.prepare(2, {"INCR lock:n"});
  CHECK(f.await(write) == ":1\r\n");
  CHECK(f.replies[1] == ":2\r\n");
  CHECK(f.votes[2].verdict == Voted::busy);
}

TEST_CASE("Locks in a transaction: the parts are in snapshots, and a new leader asks for their outcomes",
          "[durable-vote][presumed-abort]") {
  Spanning f;
  f.run("SET lock:a me NX PX 1000");
  f.run("HSET lock:h field value");
  f.prepare(1, {"DEL lock:a", "HSET lock:h field other"});
  f.settle();
  f.pass(3000);

  Spanning next;
  next.restore(f.state.snapshot());
  const uint64_t waits = next.submit("HGET lock:h field");
  CHECK(next.await(waits) == "none");
  CHECK(next.asked == 0);
  next.pass(LockParticipant::kAskInterval / kMicrosPerMilli);
  CHECK(next.asked == 1);
  next.end(1, true);
  CHECK(next.await(waits) == "$5\r\nother\r\n");
  CHECK(next.state.locks().find(0, "lock:a") == nullptr);
  CHECK(next.finished == 1);
}

TEST_CASE("Locks in a transaction: only the leader takes part, and only an entry proves the end", "[decision-kept]") {
  Spanning f;
  f.tell(FrameType::prepare, protocol::Prepare{Spanning::id(1)}, false);
  CHECK(f.votes[1].verdict == Voted::moved);
  f.end(9, true);  // this coordinator may not know yet what another one has promised
  CHECK(f.finished == 0);
  f.settle();
  CHECK(f.finished == 1);
}

TEST_CASE("Locks in a transaction: walks wait for those that were there, not for later ones", "[prepared-hidden]") {
  Spanning f;
  f.run("SET lock:a me NX PX 9000");
  f.prepare(1, {"DEL lock:a"});
  f.settle();
  const uint64_t keys = f.submit("KEYS lock:*");
  CHECK(f.await(keys) == "none");
  f.prepare(2, {"SET lock:b me"});
  f.settle();
  f.end(1, true);
  CHECK(f.await(keys) == "*0\r\n");
}

TEST_CASE("Steps on locks: each sees the earlier ones, and none runs again", "[leader-runs]") {
  Spanning f;
  f.run("SADD lock:s a b c d e f g h i j k l m n o p");
  const std::string before = f.state.snapshot();
  CHECK(f.step(1, "DEL lock:s", {.kind = Kind::rehearse}) == ":1\r\n");
  CHECK_FALSE(f.last.changed);
  std::string ask = "SMISMEMBER lock:s";
  for (int i = 0; i < 3; ++i) ask += concat(" ", f.step(1, "SPOP lock:s").substr(4, 1));
  CHECK(f.last.changed);
  CHECK(f.step(1, "SCARD lock:s") == ":13\r\n");
  CHECK_FALSE(f.last.changed);
  CHECK(f.state.snapshot().size() == before.size());
  f.carry_out(1);
  CHECK(f.run(ask) == "*3\r\n:0\r\n:0\r\n:0\r\n");
  CHECK(f.run("SCARD lock:s") == ":13\r\n");
}

TEST_CASE("Steps on locks: a reservation lapses, and then the mark guards what was seen") {
  Spanning f;
  f.run("SET lock:a me PX 2000");
  f.step(1, "APPEND lock:a !");
  CHECK(f.part().next_tick() == f.now.mono + LockParticipant::kSilenceMax);
  const int meanwhile = GENERATE(0, 1, 2);
  if (meanwhile == 0) {
    const uint64_t write = f.submit("DEL lock:a");
    CHECK(f.await(write) == "none");
    f.pass(LockParticipant::kSilenceMax / kMicrosPerMilli);
    CHECK(f.await(write) == ":1\r\n");
  } else if (meanwhile == 1) {
    f.pass(2000);
  } else {
    f.pass(LockParticipant::kSilenceMax / kMicrosPerMilli);
    f.prepare(2, {"GET lock:a"});
    f.settle();
  }
  SECTION("at the next step") { f.step(1, "GET lock:b"); }
  SECTION("at the vote") { f.prepare(1); }
  f.settle();
  CHECK(f.votes[1].verdict == (meanwhile == 2 ? Voted::busy : Voted::moved));
}

TEST_CASE("Steps on locks: a long attempt lets others in, and happens when they only read") {
  Spanning f;
  f.step(1, "SET lock:a me");
  const uint64_t read = f.submit("GET lock:a");
  constexpr Micros kPause = LockParticipant::kSilenceMax / 2;
  for (Micros passed = 0; passed < LockParticipant::kReservedMax; passed += kPause) {
    CHECK(f.await(read) == "none");
    f.step(1, "GET lock:a");
    f.pass(kPause / kMicrosPerMilli);
  }
  CHECK(f.await(read) == "$-1\r\n");
  f.carry_out(1);
  CHECK(f.locks().is_held_by(0, "lock:a", "me"));
}

TEST_CASE("Steps on locks: a lock that an attempt has set does not expire within it", "[transaction-time]") {
  Spanning f;
  CHECK(f.step(1, "SET lock:a 5 PX 100") == "+OK\r\n");
  f.pass(200);
  CHECK(f.step(1, "INCR lock:a") == ":6\r\n");
  CHECK(f.step(1, "PTTL lock:a") == ":100\r\n");
  f.carry_out(1);
  CHECK(f.run("GET lock:a") == "$-1\r\n");
}

TEST_CASE("Steps on locks: a step waits until an expiry is committed") {
  Spanning f;
  f.run("SET lock:a me PX 100");
  f.advance(100);
  CHECK(f.step(1, "SET lock:a you NX") == "none");
  CHECK(f.step(2, "DBSIZE", {.kind = Kind::walk}) == "none");
  f.carry_out(1);
  CHECK(f.replies[1] == "+OK\r\n");
  CHECK(f.replies[2] == ":0\r\n");
}

TEST_CASE("Steps on locks: what ends an attempt frees its locks, without an entry") {
  Spanning f;
  CHECK(f.step(1, {.kind = Kind::lock, .hashes = {protocol::key_hash("lock:a")}}).empty());
  const uint64_t read = f.submit("GET lock:a");
  CHECK(f.await(read) == "none");
  SECTION("a closed link") { f.part().link_closed(kHome); }
  SECTION("an outcome for no slots") { f.tell(FrameType::outcome, protocol::Outcome{Spanning::id(1), {}, true}); }
  SECTION("a key that is no lock") {
    f.step(1, "other", {.kind = Kind::look});
    CHECK(f.votes[1].verdict == Voted::moved);
  }
  SECTION("a gap") {
    ++f.steps_sent[1];
    f.step(1, "GET lock:a");
    CHECK(f.votes[1].verdict == Voted::moved);
  }
  SECTION("its vote, when it has only reserved") {
    f.prepare(1);
    CHECK(f.votes[1].verdict == Voted::yes);
    CHECK(f.votes[1].recorded.empty());
  }
  CHECK(f.await(read) == "$-1\r\n");
  CHECK(f.log.empty());
  CHECK(f.part().next_tick() == kNever);
}

TEST_CASE("Steps on locks: a value that travels becomes a lock, with a token and its deadline") {
  Spanning f;
  f.run(GENERATE("SET lock:a me", "HSET lock:a field value"));
  f.run("PEXPIRE lock:a 5000");
  const uint64_t token = f.locks().last_token();
  const std::string read = f.step(1, {.kind = Kind::read, .args = {"lock:a", ""}});
  engine::ValuePiece piece;
  ByteReader{read}(piece);
  f.step(1, {.kind = Kind::write, .args = {"lock:b", piece.ops}});
  f.step(1, {.kind = Kind::write, .args = {"lock:a", ""}});
  CHECK(f.step(1, "lock:a", {.kind = Kind::look}) == encode(engine::KeyLook{}));
  f.carry_out(1);
  CHECK(f.locks().count() == 1);
  REQUIRE(f.run("PTTL lock:b") == ":5000\r\n");
  CHECK(f.locks().find(0, "lock:b")->token > token);
  CHECK(f.locks().find(0, "lock:b")->value_bytes > 0);
}

TEST_CASE("Steps on locks: what is refused leaves nothing") {
  Spanning f;
  const std::string full(kLockValueBytesMax, 'x');
  f.step(1, "SET lock:a me");
  SECTION("a value that is too long") {
    f.step(1, {.kind = Kind::write, .args = {"lock:b", encode(engine::Op{engine::OpCode::set, 0, "k", full + "x"})}});
  }
  SECTION("a malformed value") { f.step(1, {.kind = Kind::write, .args = {"lock:b", "?"}}); }
  SECTION("a guard that is another command") { f.step(1, "GET lock:a", {.kind = Kind::guard}); }
  SECTION("a step for slots") { f.step(1, {.kind = Kind::lock_all}); }
  SECTION("too many locks") {
    Step many{.kind = Kind::lock};
    for (uint64_t hash = 0; hash < protocol::kLockKeysMax; ++hash) many.hashes.push_back(hash);
    f.step(1, many);
  }
  SECTION("too many changes") {
    for (size_t bytes = 0; bytes < LockParticipant::kAttemptBytesMax; bytes += full.size()) {
      f.step(1, {.args = {"SET", "lock:b", full}});
      f.turn();
    }
  }
  CHECK(f.votes[1].verdict == Voted::refused);
  CHECK(f.votes[1].error.starts_with("ERR "));
  CHECK(f.run("EXISTS lock:a lock:b") == ":0\r\n");
}

TEST_CASE("Steps on locks: attempts are bounded, and so is the work of a turn") {
  Spanning f;
  constexpr uint64_t kMost = LockParticipant::kAttemptsMax;
  for (uint64_t number = 0; number <= kMost; ++number) f.step(number, concat("GET lock:", number));
  CHECK(f.votes[kMost].verdict == Voted::busy);
  CHECK(f.replies.size() < kMost);
  while (f.part().next_tick() == f.now.mono) f.turn();
  CHECK(f.replies.size() == kMost);
}

TEST_CASE("Steps on locks: a walk waits for earlier parts, and shows its own changes and pinned locks") {
  Spanning f;
  f.run("MSET lock:a me lock:b me");
  f.prepare(1, {"DEL lock:a"});
  f.settle();
  f.step(2, "MSET lock:c me lock:d me");
  CHECK(f.step(2, "DBSIZE", {.kind = Kind::walk}) == "none");
  SECTION("they end") {
    f.prepare(3, {"DEL lock:b"});
    f.end(1, true);
    f.settle();
    CHECK(f.last.reply == ":3\r\n");
    CHECK(f.last.last == kSlotCount - 1);
    f.end(3, true);
    f.carry_out(2);
    CHECK(f.run("EXISTS lock:a lock:b") == ":0\r\n");
  }
  SECTION("they wait for the walk's transaction") {
    f.pass(LockParticipant::kWalkWaitMax / kMicrosPerMilli);
    CHECK(f.votes[2].verdict == Voted::busy);
  }
}

TEST_CASE("Locks in a transaction: a script waits for a pinned lock that it has not named") {
  Spanning f;
  f.run("SET lock:a me");
  f.prepare(1, {"GET lock:a"});
  f.settle();
  const uint64_t script = f.submit("EVAL return(redis.call('get','lock:a')) 1 lock:b");
  CHECK(f.await(script) == "none");
  f.end(1, true);
  CHECK(f.await(script) == "$2\r\nme\r\n");
}

TEST_CASE("Scripts on locks: one that needs another key leaves nothing, and its router begins it anew") {
  Spanning f;
  constexpr std::string_view kScript = "EVAL return(redis.call('get',KEYS[1])or(redis.pcall('get','k'))) 1 lock:a";
  CHECK_THAT(f.run(kScript), Catch::Contains("a lock together with other keys"));
  const std::vector<std::string_view> lines = {"SET lock:b me", kScript, "SET lock:c me"};
  const uint64_t first = f.from_router(lines, 1);
  const uint64_t behind = f.submit("SET lock:a me", 2);
  f.settle();
  CHECK(f.held_back.contains(first));
  CHECK(f.reply(first) == "spans");
  CHECK(f.reply(behind) == "bounced");
  CHECK(f.log.empty());

  // By now it would stay among the locks. A numbered write carries the answer into the log.
  f.run("SET lock:a me");
  const bool carried = GENERATE(false, true);
  if (carried) f.submit("SET lock:d me", 3);
  const uint64_t again = f.from_router(lines, 1);
  f.await(again);
  CHECK(f.reply(again) == "spans");
  CHECK(f.run("EXISTS lock:b lock:c") == ":0\r\n");
}

TEST_CASE("Guards in a transaction: the lock is pinned until the outcome, also beyond its deadline and its leader",
          "[lock-guard]") {
  Spanning f;
  f.run("LOCK ACQUIRE lock:a me TTL 100");
  const std::string guard =
      concat("LOCK GUARD lock:a me", GENERATE(false, true) ? concat(" TOKEN ", kTokenBase + 1) : "");
  CHECK(f.step(1, guard, {.kind = Kind::guard}) == kOk);
  f.prepare(1);
  CHECK(f.votes.empty());
  f.settle();
  CHECK(f.votes[1].verdict == Voted::yes);
  CHECK(f.votes[1].recorded == std::vector{protocol::kLockPart});
  f.restore(f.state.snapshot());
  const uint64_t next = f.wait("LOCK ACQUIRE lock:a you TTL 100 WAIT 9000");
  f.pass(1000);
  CHECK(f.reply(next) == "none");
  f.end(1, GENERATE(false, true));
  CHECK(f.await(next) == granted(2, 100));
}

TEST_CASE("Guards in a transaction: a grant that is gone is FENCED, once the leader knows that it leads",
          "[lock-guard]") {
  Spanning f;
  f.run("LOCK ACQUIRE lock:a me TTL 100");
  std::string guard = "LOCK GUARD lock:a me", state = "free";
  SECTION("it has expired, and that is not committed yet") { f.advance(100); }
  SECTION("its release is in flight") { f.submit("LOCK RELEASE lock:a me"); }
  SECTION("another owner has it") {
    f.submit("SET lock:a you");
    state = "held by 'you'";
  }
  SECTION("the owner has it anew") {
    f.submit("DEL lock:a");
    f.submit("SET lock:a me");
    append_text(guard, " TOKEN ", kTokenBase + 1);
    state = concat("held with the token ", kTokenBase + 2);
  }
  f.turn();
  f.step(1, guard, {.kind = Kind::guard});
  f.prepare(1);
  f.commit();
  CHECK(f.votes.empty());
  f.confirm();
  CHECK(f.votes[1].verdict == Voted::refused);
  CHECK(f.votes[1].error == concat("FENCED the lock 'lock:a' is ", state, "; nothing was executed"));
  CHECK(f.locks().parts().empty());
}

TEST_CASE("Guards in a transaction: a lock that expires between the guard and the vote gets no yes", "[lock-guard]") {
  Spanning f;
  f.run("LOCK ACQUIRE lock:a me TTL 100");
  CHECK(f.step(1, "LOCK GUARD lock:a me", {.kind = Kind::guard}) == kOk);
  f.advance(100);
  f.prepare(1);
  f.settle();
  CHECK(f.votes[1].verdict == Voted::moved);
  CHECK(f.run("LOCK ACQUIRE lock:a you TTL 100") == granted(2, 100));
}

TEST_CASE("Guards in a transaction: a stream of them does not keep the owner from renewing", "[lock-guard]") {
  Spanning f;
  f.run("LOCK ACQUIRE lock:a me TTL 100");
  const Step guard{.kind = Kind::guard, .may_wait = true};
  f.step(1, "LOCK GUARD lock:a me", guard);
  f.prepare(1);
  f.step(2, "LOCK GUARD lock:a me", guard);
  f.prepare(2);
  const uint64_t renew = f.submit("LOCK RENEW lock:a me TTL 500");
  CHECK(f.await(renew) == "none");
  f.end(1, true);
  CHECK(f.await(renew) == granted(1, 500));
  CHECK(f.votes[2].verdict == Voted::yes);
}

TEST_CASE("Locks in a transaction: a lock that it releases goes to the first in line", "[lock-line]") {
  Spanning f;
  f.run("SET lock:a me");
  const uint64_t waiter = f.wait("LOCK ACQUIRE lock:a you TTL 100 WAIT 9000");
  f.step(1, "DEL lock:a");
  const uint64_t newcomer = f.submit("SET lock:a they NX");
  f.carry_out(1);
  CHECK(f.reply(waiter) == granted(2, 100));
  CHECK(f.reply(newcomer) == kNil);
}

TEST_CASE("Locks in a transaction: one that began under other lock patterns gets no yes", "[lock-patterns]") {
  Spanning f;
  f.step(1, "SET lock:a me");
  f.set_names(f.lock_names);
  f.prepare(1);
  f.settle();
  CHECK(f.votes[1].verdict == Voted::moved);
  CHECK(f.locks().parts().empty());
}

TEST_CASE("Locks in a transaction: a part that begins or ends during a snapshot is in it as it was",
          "[snapshot-pieces]") {
  Spanning f;
  f.run("SET lock:a me PX 100");
  f.run("HSET lock:h field 1");
  f.run("HSET lock:i field 1");
  f.prepare(1, {"GET lock:a", "HINCRBY lock:h field 1"});
  f.settle();
  f.pass(200);
  const std::string expected = f.state.snapshot();
  f.state.begin_snapshot();
  f.end(1, true);
  f.prepare(2, {"DEL lock:i"});
  f.settle();
  if (GENERATE(false, true)) f.end(2, true);
  REQUIRE(f.run("HGET lock:h field") == "$1\r\n2\r\n");
  std::string written;
  REQUIRE(f.state.continue_snapshot(written) == raft::StateMachine::Piece::last);
  State restored;
  REQUIRE(restored.restore(written).ok());
  CHECK((restored.snapshot() == expected));
}

TEST_CASE("Locks in a transaction: LIST and INFO answer when a pin lasts, and all else waits", "[pins-shown]") {
  Spanning f;
  f.run(GENERATE("SET lock:a me PX 500", "LOCK ACQUIRE lock:a me TTL 500 SHARED"));
  f.prepare(1, {"EXISTS lock:a"});
  f.settle();
  const uint64_t keys = f.submit("KEYS *"), exists = f.submit("EXISTS lock:a");
  const uint64_t list = f.submit("LOCK LIST"), info = f.submit("LOCK INFO lock:a");
  f.pass(100);
  CHECK(f.reply(list) == "none");
  f.pass(LockParticipant::kPinLasts / kMicrosPerMilli);
  CHECK(f.reply(list) == "*1\r\n$6\r\nlock:a\r\n");
  CHECK(f.reply(info).ends_with("holders\r\n:1\r\n$9\r\npinned_ms\r\n:1000\r\n"));
  CHECK(f.reply(keys) == "none");
  CHECK(f.reply(exists) == "none");
  f.end(1, true);
  CHECK(f.await(exists) == ":0\r\n");
  CHECK(f.service->lasting_pins().empty());
}

TEST_CASE("Locks in a transaction: LIST and INFO do not overtake their own client", "[pins-shown][client-order]") {
  Spanning f;
  f.run("SET lock:a me");
  f.prepare(1, {"EXISTS lock:a"});
  f.settle();
  const std::string_view line = GENERATE("LOCK LIST", "LOCK INFO lock:a");
  f.of_router = true;
  f.client = 1;
  const uint64_t script = f.submit("EVAL return(redis.call('get','k')) 1 lock:a", 1), own = f.submit(line);
  f.client = 2;
  const uint64_t other = f.submit(line);
  f.pass(100);
  f.pass(LockParticipant::kPinLasts / kMicrosPerMilli);
  CHECK(f.reply(other).starts_with('*'));
  f.end(1, true);
  CHECK(f.await(script) == "spans");
  CHECK(f.reply(own) == "bounced");
}

TEST_CASE("Locks in a transaction: INFO counts the holders of a pinned shared lock that was renamed", "[pins-shown]") {
  Spanning f;
  f.run("LOCK ACQUIRE lock:b me TTL 5000 SHARED");
  f.run("LOCK ACQUIRE lock:b you TTL 5000 SHARED");
  REQUIRE(f.run("RENAME lock:b lock:a") == "+OK\r\n");
  f.prepare(1, {"EXISTS lock:a"});
  f.settle();
  const uint64_t info = f.submit("LOCK INFO lock:a");
  f.pass(100);
  f.pass(LockParticipant::kPinLasts / kMicrosPerMilli);
  CHECK(f.reply(info).find("holders\r\n:2\r\n") != std::string::npos);
}

TEST_CASE("Locks in a transaction: an outcome that the previous leader logged ends a lasting pin", "[pins-shown]") {
  Spanning f;
  f.run("SET lock:a me PX 5000");
  f.prepare(1, {"EXISTS lock:a"});
  f.settle();
  f.pass(100);
  f.pass(LockParticipant::kPinLasts / kMicrosPerMilli);
  REQUIRE(f.service->lasting_pins().size() == 1);
  LockBatch batch;
  batch.time = f.time();
  batch.outcomes.push_back({Spanning::id(1), true});
  const Applied applied = f.apply(encode_entry(LockBatchEntry{batch}));
  f.service->applied(f.index, *applied.locks);
  CHECK(f.service->lasting_pins().empty());
  CHECK(f.run("LOCK INFO lock:a").ends_with("holders\r\n:1\r\n"));
}

}  // namespace chainring::coordinator
