// Transactions over several slots at one node: as the head of slots that take part, and as the head of home. The test
// plays the other head, the router and the clients.
#include "node/keys/slot_notes.h"
#include "tests/node/transaction/part.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

constexpr uint64_t kWriting = protocol::kRequestWrite | protocol::kRequestTransaction;

}  // namespace

TEST_CASE("Participant: what has voted yes is hidden until the outcome, and then carried out",
          "[durable-vote][prepared-hidden]") {
  Part part;
  part.scene.node.set_piece_bytes(GENERATE(size_t{1}, engine::kPieceBytes));
  part.scene.say(part.client, "SET a old");
  CHECK(part.vote(1, {"APPEND", "a", ".new"}) == ":7\r\nyes");
  CHECK(part.scene.say(part.client, "GET b") == "$-1\r\n");
  CHECK(part.scene.say(part.client, "GET a").empty());
  const bool committed = GENERATE(true, false);
  CHECK(part.end(1, "a", committed) == (committed ? "finished" : ""));
  CHECK(part.scene.net.take_output(part.client) == (committed ? "$7\r\nold.new\r\n" : "$3\r\nold\r\n"));
  CHECK(part.end(1, "a", true) == "finished");  // told again, it says so again
  CHECK(part.scene.say(part.client, "GET a") == (committed ? "$7\r\nold.new\r\n" : "$3\r\nold\r\n"));
  CHECK(part.scene.node.store().database()->keys_in(protocol::slot_of("a"), engine::kNotesDatabase, 1).empty());
}

TEST_CASE("Participant: nobody sees what steps have changed, and the next step does", "[key-isolation]") {
  Part part;
  CHECK(part.step(1, {"GET", "a"}) == "$-1\r\n");
  CHECK(part.scene.say(part.client, "GET a") == "$-1\r\n");  // locked, and not changed yet
  CHECK(part.step(1, {"INCR", "a"}) == ":1\r\n");
  CHECK(part.scene.say(part.client, "DBSIZE") == ":0\r\n");
  CHECK(part.step(1, {"INCR", "a"}) == ":2\r\n");
  CHECK(part.scene.say(part.client, "GET {a}other") == "$-1\r\n");
  CHECK(part.scene.say(part.client, "GET a").empty());
  part.end(1, "a", false);
  CHECK(part.scene.net.take_output(part.client) == "$-1\r\n");
}

TEST_CASE("Participant: what others write while a step is suspended is not undone with it", "[abort-undoes]") {
  Part part;
  for (const char* key : {"a", "{a}b"}) part.scene.say(part.client, concat("SETRANGE ", key, " 5000 x"));
  protocol::Step step{protocol::Step::Kind::run, protocol::slot_of("a"), 0, {"LCS", "a", "{a}b", "LEN"}};
  step.epoch = 1;
  part.scene.send(part.home, FrameType::steps, protocol::Steps{part.id(1), 0, part.scene.now.wall}, encode(step));
  REQUIRE(part.scene.node.store().busy.contains(step.slot));
  CHECK(part.scene.say(part.client, "INCR c") == ":1\r\n");
  part.end(1, "a", false);
  CHECK(part.scene.say(part.client, "INCR c") == ":2\r\n");
}

TEST_CASE("Participant: a watched key has changed by its deadline, also while its slot has locks", "[readers-vote]") {
  Part part;
  part.scene.say(part.client, "SET a 1 PX 100");
  CHECK(part.scene.say(part.client, "WATCH a") == "+OK\r\n");
  CHECK(part.step(1, {"GET", "{a}other"}) == "$-1\r\n");
  part.scene.pass(kSecond / 2);
  for (const char* line : {"MULTI", "SET {a}result 1"}) part.scene.say(part.client, line);
  CHECK(part.scene.say(part.client, "EXEC") == "*-1\r\n");
}

TEST_CASE("Participant: a walk waits for a large change instead of taking it back", "[short-turns]") {
  Part part;
  CHECK(part.step(1, {"SET", "a", std::string(900'000, 'v')}) == "+OK\r\n");
  CHECK(part.scene.say(part.client, "DBSIZE").empty());
  part.end(1, "a", false);
  CHECK(part.scene.net.take_output(part.client) == ":0\r\n");
}

TEST_CASE("Participant: steps are undone before their slot promises to stop", "[abort-undoes]") {
  Part part;
  part.home_epoch = 9;
  CHECK(part.step(1, {"INCR", "a"}) == ":1\r\n");
  part.scene.table(1, {kSelf}, 2, {kSelf});
  CHECK(part.scene.node.store().database()->digest(protocol::slot_of("a")) == 0);
  CHECK(part.said() == "moved");
}

TEST_CASE("Participant: a client in BLPOP is called when a pop is undone", "[undo-wakes]") {
  Part part;
  CHECK(part.scene.say(part.client, "BLPOP a 0").empty());
  CHECK(part.vote(1, {"RPUSH", "a", "x"}) == ":1\r\nyes");
  CHECK(part.step(2, {"LPOP", "a"}, true).empty());
  CHECK(part.end(1, "a", true) == "finished$1\r\nx\r\n");  // the element came and went in one turn
  CHECK(part.scene.net.take_output(part.client).empty());
  part.end(2, "a", false);
  CHECK(part.scene.net.take_output(part.client) == "*2\r\n$1\r\na\r\n$1\r\nx\r\n");
}

TEST_CASE("Participant: it votes only under its lease and its epoch", "[vote-under-lease]") {
  Part part;
  part.epoch = 2;
  CHECK(part.step(1, {"SET", "a", "1"}) == "moved");
  part.epoch = 1;
  CHECK(part.step(2, {"GET", "a"}) == "$-1\r\n");
  part.scene.advance(101 * kSecond);
  CHECK(part.prepare(2, false) == "moved");
  CHECK(part.step(3, {"SET", "b", "1"}) == "moved");
}

TEST_CASE("Participant: what comes late, or behind a gap, does not count", "[late-is-void]") {
  Part part;
  part.scene.table(1, {kSelf}, 2, {kSelf});
  part.scene.table(2, {kSelf});
  part.scene.settle();
  part.home_epoch = 2;
  CHECK(part.step(1, {"SET", "a", "1"}) == "moved");
  part.epoch = 2;
  CHECK(part.step(1, {"SET", "b", "1"}) == "moved");
  CHECK(part.step(2, {"SET", "a", "1"}) == "+OK\r\n");
  ++part.sent[2];
  CHECK(part.prepare(2) == "moved");
  CHECK(part.vote(3, {"INCR", "a"}) == ":1\r\nyes");
  part.home_epoch = 1;  // the step's epoch is current, but that of the attempt's leader is not
  CHECK(part.step(4, {"SET", "b", "1"}) == "moved");
}

TEST_CASE("Participant: an attempt that goes on by a second link gets an answer there", "[late-is-void]") {
  Part part;
  CHECK(part.step(1, {"SET", "a", "1"}) == "+OK\r\n");
  part.home = part.scene.net.accept("n3:1");
  part.scene.dial(part.home, {kCluster, peer::PeerRole::node, "n3", kThirdIncarnation});
  part.sent.clear();
  CHECK(part.step(1, {"SET", "b", "1"}) == "moved");
}

TEST_CASE("Participant: a step waits in line only if it may, and writers behind it", "[key-queue][no-deadlock]") {
  Part part;
  CHECK(part.vote(1, {"SET", "a", "1"}) == "+OK\r\nyes");
  CHECK(part.step(2, {"SET", "a", "2"}) == "busy");
  CHECK(part.step(3, {"GET", "a"}, true).empty());
  CHECK(part.scene.say(part.client, "SET a 4").empty());
  CHECK(part.scene.node.store().locks().waiting() == 2);
  CHECK(part.end(1, "a", true) == "finished$1\r\n1\r\n");
  CHECK(part.scene.net.take_output(part.client).empty());
  CHECK(part.vote(3, {"APPEND", "a", "3"}) == ":2\r\nyes");
  part.end(3, "a", true);
  CHECK(part.scene.net.take_output(part.client) == "+OK\r\n");
  CHECK(part.scene.say(part.client, "GET a") == "$1\r\n4\r\n");
}

TEST_CASE("Participant: a script of one slot waits in line for a locked key that it did not name", "[key-queue]") {
  Part part;
  CHECK(part.step(1, {"SET", "{a}found", "1"}) == "+OK\r\n");
  const ConnId router = part.scene.router();
  protocol::Request request;
  request.epoch = 1;
  request.slot = protocol::slot_of("a");
  std::string script;
  protocol::append_request(script, Words{"EVAL_RO", "return redis.call('get', '{a}found')", "1", "a"});
  for (const uint32_t attempt : {1, 2}) {
    request.id = request.attempt = attempt;
    part.scene.send(router, FrameType::request, request, script);
  }
  CHECK(part.scene.replies(router) == Said{"1 1 1 "});
  CHECK(part.prepare(1) == "yes");
  part.end(1, "a", true);
  CHECK(part.scene.replies(router) == Said{"2 0 1 $1\r\n1\r\n"});
}

TEST_CASE("Participant: claims end with the link by which they came", "[no-deadlock]") {
  Part part;
  CHECK(part.step(1, {"INCR", "a"}) == ":1\r\n");
  CHECK(part.scene.say(part.client, "INCR a").empty());
  part.scene.net.disconnect(part.home);
  part.scene.settle();
  part.scene.settle();
  CHECK(part.scene.net.take_output(part.client) == ":1\r\n");
}

TEST_CASE("Participant: a locked key does not expire, and home learns what expired before a claim",
          "[key-isolation][transaction-time]") {
  Part part;
  part.home_epoch = 9;
  part.scene.say(part.client, "SET a 1 PX 100");
  part.scene.say(part.client, "SET {a}b 1 PX 100");
  CHECK(part.vote(1, {"GETDEL", "a"}) == "$1\r\n1\r\nyes");  // it would be an error on a key that has gone
  const Millis deadline = part.results.valid_until;
  CHECK(deadline == part.scene.now.wall + 100);
  part.scene.pass(kSecond);
  CHECK(part.end(1, "a", true) == "finished");
  part.scene.pass(kSecond);
  CHECK(part.scene.say(part.client, "GET a") == "$-1\r\n");
  part.lag = 5000;
  CHECK(part.step(3, {"GET", "c"}) == "$-1\r\n");
  CHECK(part.results.valid_from == 0);  // nothing has expired in its slot
  CHECK(part.step(3, {"GET", "{a}b"}) == "$-1\r\n");
  CHECK(part.results.valid_from >= deadline);
}

TEST_CASE("Participant: time alone releases no lock", "[durable-vote]") {
  Part part;
  part.home_epoch = 9;
  CHECK(part.vote(1, {"SET", "a", "1"}) == "+OK\r\nyes");
  CHECK(part.scene.say(part.client, "GET a").empty());
  part.scene.pass(2 * kSecond);
  CHECK(part.scene.net.take_output(part.client).empty());
}

TEST_CASE("Participant: a member without memory refuses before anything is decided", "[refuse-early]") {
  Part part;
  part.scene.say(part.client, "SET b 1");
  REQUIRE(part.scene.say(part.client, "CONFIG SET maxmemory 1") == "+OK\r\n");
  CHECK(part.step(1, {"SET", "a", "x"}) == "refused OOM command not allowed when used memory > 'maxmemory'.");
  CHECK(part.scene.say(part.client, "GET a") == "$-1\r\n");
}

TEST_CASE("Participant: beyond maxmemory-transactions the youngest gives up, and one alone is refused",
          "[refuse-early]") {
  Part part;
  REQUIRE(part.scene.say(part.client, "CONFIG SET maxmemory-transactions 1mb") == "+OK\r\n");
  const std::string value(900'000, 'v');
  CHECK(part.step(1, {"SET", "a", value}) == "+OK\r\n");
  part.scene.advance(1000);
  CHECK(part.scene.say(part.client, "EVAL 'return 1' 1 c").empty());  // new ones wait
  CHECK(part.step(2, {"SET", "b", value}).ends_with("moved"));
  CHECK_THAT(part.step(1, {"SET", "d", value}), Catch::Contains("refused OOM the command needs more than"));
  CHECK(part.scene.net.take_output(part.client) == ":1\r\n");
  CHECK(part.scene.node.store().open_bytes() == 0);
  CHECK(part.scene.say(part.client, "DBSIZE") == ":0\r\n");
}

TEST_CASE("Participant: keys that a transaction is about to write count for a change of the rules", "[pinned-keys]") {
  Part part;
  part.home_epoch = 2;  // Another node decides the transaction.
  part.scene.node.set_piece_bytes(GENERATE(size_t{1}, engine::kPieceBytes));
  CHECK(part.vote(1, {"SET", "bull:q:1", "1"}) == "+OK\r\nyes");
  part.scene.next_rules = std::vector<std::string>{"bull:(*):**"};
  part.scene.table(1, {kSelf});
  part.scene.settle();
  bool found = false;
  for (const Frame& frame : part.scene.frames(part.scene.coordinator)) {
    if (frame.type != FrameType::rules_checked) continue;
    found = found || decode<protocol::RulesChecked>(frame.payload, kWireVersion)->found;
  }
  CHECK(found);
}

TEST_CASE("Participant: another member of the chain sends reads of locked keys to the head", "[prepared-hidden]") {
  Middle middle;
  const Slot slot = protocol::slot_of("a");
  std::string ops;
  add_note(ops, lock_note_name({1, 1, 1}), encode(LockNote{{engine::hash_key("a", kHashSeed)}, {}}));
  middle.scene.send(middle.head, FrameType::records, protocol::Records{{record(slot, 1, "note", ops)}});
  middle.scene.acknowledge(middle.successor, slot, 1);
  const ConnId router = middle.scene.router();
  middle.scene.ask_any(router, 1, {"GET", "a"});
  CHECK(middle.scene.replies(router) == Said{"1 5 1 "});
}

TEST_CASE(
    "TransactionLeader: a slot that has voted and hears nothing asks, and what home does not know was not committed",
    "[presumed-abort]") {
  Part part;
  CHECK(part.vote(1, {"SET", "a", "1"}) == "+OK\r\nyes");
  CHECK(part.scene.say(part.client, "APPEND a 2").empty());
  part.scene.pass(kSecond / 5);
  CHECK(part.scene.net.take_output(part.client) == ":1\r\n");
}

namespace {

// This node heads all slots, with a successor, so that nothing is committed before the test says so.
struct Leading {
  explicit Leading(Micros lease_length = 100 * kSecond) {
    scene.serve({kSelf, kOther}, lease_length);
    successor = scene.successor();
    router = scene.router();
  }
  void exec(uint64_t id, uint64_t number, const std::vector<Words>& commands, uint16_t more_flags = 0) {
    protocol::Request request;
    request.epoch = 1;
    request.id = id;
    request.slot = protocol::slot_of(commands.front()[1]);
    request.flags =
        static_cast<uint16_t>(kWriting | protocol::kRequestSpans | protocol::kRequestHeadAnswers | more_flags);
    request.attempt = 1;
    request.number = number;
    scene.send(router, FrameType::request, request, work(commands));
    scene.settle();
  }
  void commit(std::string_view key, Sequence sequence) {
    scene.acknowledge(successor, protocol::slot_of(key), sequence);
    scene.settle();
  }
  [[nodiscard]] bool is_locked(std::string_view key) const {
    return !scene.node.store().locks().recorded(protocol::slot_of(key)).empty();
  }

  Scene scene;
  ConnId successor, router;
};

}  // namespace

TEST_CASE(
    "TransactionLeader: nobody hears of the decision before it is committed, and it is kept until all have done it",
    "[decision-record][decision-kept]") {
  Leading leading;
  leading.exec(1, 1, {{"INCR", "a"}, {"INCR", "b"}, {"INCR", "c"}});
  leading.commit("b", 1);
  leading.commit("c", 1);
  CHECK(leading.is_locked("b"));
  CHECK(leading.scene.replies(leading.router).empty());
  leading.commit("a", 1);
  CHECK_FALSE(leading.is_locked("b"));
  CHECK_FALSE(leading.is_locked("c"));
  CHECK(leading.scene.replies(leading.router) == Said{"1 0 1 *3\r\n:1\r\n:1\r\n:1\r\n"});
  leading.commit("b", 2);
  CHECK(leading.scene.node.store().prepared.decisions().size() == 1);
  leading.commit("c", 2);
  CHECK(leading.scene.node.store().prepared.decisions().empty());
}

TEST_CASE("TransactionLeader: who waits for others is told so before its time-out, and is given up before it has run",
          "[abort-is-told]") {
  Leading leading;
  leading.exec(1, 1, {{"INCR", "a"}, {"INCR", "b"}});  // the other slot never commits its vote
  leading.exec(2, 2, {{"INCR", "c"}, {"INCR", "b"}}, protocol::kRequestSingle);
  constexpr Micros kTimeout = 3 * kSecond;
  for (Micros waited = 0; waited < 4 * kTimeout; waited += kTimeout) {
    leading.scene.pass(kTimeout - 500'000);
    const Said told = leading.scene.replies(leading.router);
    CHECK(std::count(told.begin(), told.end(), "2 8 1 ") > 0);
    CHECK(std::none_of(told.begin(), told.end(), [](const std::string& one) { return one.starts_with("2 0 "); }));
    leading.scene.pass(500'000);
  }
  leading.scene.pass(kTimeout);
  const Said replies = leading.scene.replies(leading.router);
  REQUIRE_FALSE(replies.empty());
  CHECK(replies.back().starts_with("2 0 1 -TRYAGAIN "));
}

TEST_CASE("TransactionLeader: a node that keeps losing its lease asks no router to wait on", "[lapses-end-waits]") {
  constexpr Micros kLease = 50 * kMicrosPerMilli;
  Leading leading(kLease);
  const auto tells_within = [&](Micros time) {
    leading.scene.pass(time);
    return std::ranges::count(leading.scene.replies(leading.router), "1 8 1 ") > 0;
  };
  const int lapses = GENERATE(1, 2);
  for (int lapse = 0; lapse < lapses; ++lapse) {
    leading.scene.advance(1);
    leading.scene.advance(kLease);
    leading.scene.lease(kLease);
  }
  leading.scene.lease();
  leading.exec(1, 1, {{"INCR", "a"}, {"INCR", "b"}});  // the other slot never commits its vote
  CHECK(tells_within(3 * kSecond) == (lapses == 1));
  CHECK(tells_within(4 * kSecond));
}

TEST_CASE("TransactionLeader: a node that stays without a lease asks no router to wait", "[lapses-end-waits]") {
  Leading leading(kSecond);
  leading.exec(1, 1, {{"INCR", "a"}, {"INCR", "b"}});  // the other slot never commits its vote
  const auto tells_within = [&](Micros time) {
    for (; time > 0; time -= kSecond / 10) leading.scene.advance(kSecond / 10);
    return std::ranges::count(leading.scene.replies(leading.router), "1 8 1 ") > 0;
  };
  CHECK(tells_within(3 * kSecond));
  CHECK_FALSE(tells_within(4 * kSecond));
}

TEST_CASE("TransactionLeader: what its sender has given up does not run behind what that has written since",
          "[run-once]") {
  Leading leading;
  leading.exec(1, 1, {{"INCR", "a"}, {"INCR", "b"}});
  protocol::Request later;
  later.epoch = 1;
  later.id = later.number = later.answered_below = 2;
  later.slot = protocol::slot_of("a");
  later.attempt = 1;
  later.flags = protocol::kRequestWrite | protocol::kRequestHeadAnswers;
  leading.scene.send(leading.router, FrameType::request, later, "*3\r\n$3\r\nSET\r\n$4\r\n{a}x\r\n$1\r\n1\r\n");
  leading.commit("a", 1);
  leading.commit("b", 1);
  const Said replies = leading.scene.replies(leading.router);
  REQUIRE(replies.size() == 2);
  CHECK(replies[0] == "2 0 1 +OK\r\n");
  CHECK(replies[1].find("unknown") != std::string::npos);
  CHECK(leading.scene.node.store().prepared.decisions().empty());
}

TEST_CASE("TransactionLeader: when a link closes, the transaction begins again") {
  Leading leading;
  leading.exec(1, 1, {{"INCR", "a"}, {"INCR", "b"}});
  leading.exec(2, 2, {{"INCR", "a"}, {"GET", "lock:x"}});
  leading.scene.net.disconnect(leading.scene.coordinator);
  leading.scene.relink();
  for (const auto& [key, sequence] : {std::pair{"b", 1}, {"a", 1}, {"b", 2}}) leading.commit(key, sequence);
  leading.scene.pass(kSecond / 10);
  const std::vector<Frame> said = leading.scene.frames(leading.scene.coordinator);
  CHECK(std::any_of(said.begin(), said.end(), [](const Frame& frame) { return frame.type == FrameType::steps; }));
}

TEST_CASE("TransactionLeader: a transaction that comes again runs once, and gets its reply", "[transaction-once]") {
  Scene scene;
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  const ConnId router = scene.router();
  const std::string payload = work({{"INCR", "a"}, {"INCR", "b"}});
  protocol::Request request;
  request.epoch = 1;
  request.slot = protocol::slot_of("a");
  request.flags = kWriting | protocol::kRequestSpans | protocol::kRequestHeadAnswers;
  request.attempt = request.number = 1;
  for (const uint64_t id : {1, 2}) {  // its first link has broken
    request.id = id;
    scene.send(router, FrameType::request, request, payload);
  }
  // The other slot's vote, then the decision, and the other slot's part: each is a record that has to be committed.
  for (const auto& [key, sequence] : {std::pair{"b", 1}, {"a", 1}, {"b", 2}, {"a", 2}}) {
    scene.settle();
    scene.acknowledge(successor, protocol::slot_of(key), static_cast<Sequence>(sequence));
  }
  scene.settle();
  CHECK(scene.replies(router) == Said{"2 0 1 *2\r\n:1\r\n:1\r\n"});
  request.id = 3;
  request.flags |= protocol::kRequestResent;
  scene.send(router, FrameType::request, request, payload);
  CHECK(scene.replies(router) == Said{"3 0 1 *2\r\n:1\r\n:1\r\n"});
}

TEST_CASE("TransactionLeader: it begins again when a key that it has seen expires before its last step",
          "[transaction-time]") {
  Part part;
  part.home_epoch = 9;
  REQUIRE(protocol::slot_of("b") < protocol::slot_of("a"));  // so it may wait for "a"
  for (const char* twin : {"b", "c"}) part.scene.say(part.client, concat("SET ", twin, " twin PX 100"));
  part.step(1, {"GET", "a"});
  protocol::Request request;
  request.id = request.epoch = 1;
  request.slot = protocol::slot_of("b");
  request.flags = protocol::kRequestTransaction | protocol::kRequestSpans | protocol::kRequestSingle;
  const ConnId router = part.scene.router();
  part.scene.send(
      router, FrameType::request, request,
      work(
          {{"EVAL", "return redis.call('exists', 'b') + redis.call('exists', 'a') + redis.call('exists', 'c')", "0"}}));
  part.scene.pass(kSecond / 2);
  part.end(1, "a", false);
  part.scene.pass(kSecond / 2);
  CHECK(part.scene.replies(router) == Said{"1 8 1 ", "1 0 1 :0\r\n"});
}

TEST_CASE("Participant: a long reply leaves in pieces", "[short-turns]") {
  Part part;
  part.scene.say(part.client, "SETRANGE a 1500000 x");
  CHECK(part.step(1, {"GET", "a"}).size() > 1'500'000);
  CHECK(part.results.results.back().reply.size() <= kStepPieceBytes);
}

TEST_CASE("Participant: a step with very many keys claims them over several turns", "[short-turns][no-deadlock]") {
  Part part;
  std::vector<std::string> keys;
  for (int number = 0; number < 100'000; ++number) keys.push_back(concat("{a}", number));
  protocol::Step step{protocol::Step::Kind::run, protocol::slot_of("a"), 0, {"SUNION"}};
  step.args.insert(step.args.end(), keys.begin(), keys.end());
  step.epoch = 1;
  step.may_wait = true;
  const bool meets_lock = GENERATE(false, true);
  if (meets_lock) CHECK(part.step(2, {"GET", keys.back()}) == "$-1\r\n");
  part.scene.send(part.home, FrameType::steps, protocol::Steps{part.id(1), 0, part.scene.now.wall}, encode(step));
  const size_t claimed = part.scene.node.store().locks().claimed(step.slot, part.id(1)).size();
  CHECK(claimed > 0);
  CHECK(claimed < keys.size() / 2);
  CHECK(part.said() == (meets_lock ? "busy" : "*0\r\n"));
}

TEST_CASE("Store: a long string is read over several turns", "[short-turns]") {
  Part part;
  part.scene.say(part.client, "SETRANGE a 20000000 x");
  CHECK(part.scene.say(part.client, "GET a").empty());
  CHECK(part.scene.say(part.scene.client(), "INCR b") == ":1\r\n");
  part.scene.settle();
  CHECK(part.scene.net.take_output(part.client).starts_with("$20000001\r\n"));
}

TEST_CASE("Store: the digest of a long string is computed over several turns", "[short-turns]") {
  const std::string_view line =
      GENERATE("DIGEST a", "SET a v IFDEQ 0000000000000000", "DELEX a IFDEQ 0000000000000000");
  Part part;
  part.scene.say(part.client, "SETRANGE a 20000000 x");
  CHECK(part.scene.say(part.client, line).empty());
  CHECK(part.scene.say(part.scene.client(), "INCR b") == ":1\r\n");
  part.scene.settle();
  const std::string reply = part.scene.net.take_output(part.client);
  CHECK(reply.starts_with(line.starts_with("DIGEST") ? "$16\r\n" : line.starts_with("SET") ? "$-1\r\n" : ":0\r\n"));
}

TEST_CASE("Store: a long change of one slot goes in pieces, and is seen whole or not at all", "[short-records]") {
  Leading leading;
  Scene& scene = leading.scene;
  const Slot slot = protocol::slot_of("a");
  const std::string value(size_t{8} << 20, 'v');
  scene.ask(leading.router, 1, {"SET", "a", value}, 1);
  scene.settle();
  const ConnId reader = scene.client();
  CHECK(scene.say(reader, "STRLEN a").empty());
  // The head stops after so many rounds of acknowledgements: before its decision, behind it, or never.
  const int rounds = GENERATE(1, 6, 100);
  const Chains& chains = scene.node.store().chains();
  for (int round = 0; round < rounds; ++round) {
    CHECK(chains.uncommitted_bytes() < value.size() / 2);
    scene.frames(leading.successor);
    leading.commit("a", chains.applied(slot));
  }
  CHECK(leading.is_locked("a") == (rounds != 100));
  scene.table(1, {kSelf, kOther}, 2, {kSelf});
  scene.table(2, {kSelf});
  scene.pass(kSecond);
  CHECK(scene.net.take_output(reader) == concat(':', rounds == 1 ? 0 : value.size(), "\r\n"));
  CHECK(scene.node.store().database()->keys_in(slot, engine::kNotesDatabase, 1).empty());
}

TEST_CASE("Participant: a script over several slots protects the key that it found absent", "[protected-keys]") {
  Part part;
  for (const Words& command : {Words{"EXISTS", "a"}, Words{"HSET", "a", "me", "1"}}) {
    protocol::Step step{protocol::Step::Kind::run, protocol::slot_of("a"), 0, command};
    step.in_script = true;
    CHECK(part.send_step(1, step).starts_with(':'));
  }
  CHECK(part.prepare(1) == "yes");
  const bool committed = GENERATE(true, false);
  part.end(1, "a", committed);
  CHECK(part.scene.node.store().database()->protected_keys().keys == (committed ? 1 : 0));
}

TEST_CASE("Participant: a key that a lock pattern has made a lock is not written as data", "[lock-patterns]") {
  Part part;
  part.scene.rules = {concat(protocol::kLockRuleMark, "**:lock")};
  part.scene.table(1, {kSelf});
  CHECK(part.step(1, {"SET", "job:lock", "me"}) == "moved");
}

TEST_CASE("Participant: a slot is not reported free of matching keys while an open transaction may create one",
          "[lock-patterns]") {
  Part part;
  part.scene.say(part.client, "SET job:lock me");
  part.scene.next_rules = std::vector{concat(protocol::kLockRuleMark, "**:lock")};
  part.scene.table(1, {kSelf});
  part.scene.settle();
  CHECK(part.step(1, {"EXISTS", "{job:lock}:helper"}) == ":0\r\n");
  CHECK(part.scene.say(part.client, "DEL job:lock") == ":1\r\n");
  part.scene.pass(protocol::kHoldersWait / 2);
  size_t runs = 0;
  for (const Frame& frame : part.scene.frames(part.scene.coordinator)) {
    if (frame.type == FrameType::rules_checked)
      runs = decode<protocol::RulesChecked>(frame.payload, kWireVersion).value().runs.size();
  }
  CHECK(runs == 2);  // the slots before it, and those after it
}

}  // namespace chainring::node::test
