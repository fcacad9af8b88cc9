// Transactions over several slots at one node: as the head of slots that take part, and as the head of home. The test
// plays the other head, the router and the clients.
#include "node/transaction/slot_notes.h"
#include "protocol/transaction.h"
#include "protocol/transaction_messages.h"
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

using protocol::FrameType;
using Verdict = protocol::Vote::Verdict;
using Words = std::vector<std::string_view>;

constexpr uint64_t kWriting = protocol::kRequestWrite | protocol::kRequestTransaction;

std::string work(const std::vector<Words>& commands) {
  protocol::TransactionHead head;
  head.commands = static_cast<uint32_t>(commands.size());
  std::string payload = encode(head);
  for (const Words& command : commands) protocol::append_request(payload, command);
  return payload;
}

// This node heads all slots alone. Another head leads transactions by a link of its own.
struct Part {
  Part() {
    scene.serve({kSelf});
    home = scene.predecessor();
    scene.frames(home);
    client = scene.client();
  }

  [[nodiscard]] protocol::TransactionId id(uint64_t number) const { return {1, home_epoch, number}; }
  // The verdict, and the body behind it.
  std::string vote() {
    for (const Frame& frame : scene.frames(home)) {
      if (frame.type != FrameType::vote) continue;
      const auto vote = decode<protocol::Vote>(frame.payload);
      REQUIRE(vote);
      return concat(static_cast<int>(vote->verdict), " ", vote->body);
    }
    return "none";
  }
  void prepare(uint64_t number, const Words& command, bool claimed = false, Epoch epoch = 1, Millis now = 0) {
    const std::string payload = work({command});
    protocol::Prepare prepare;
    prepare.id = id(number);
    prepare.slot = protocol::slot_of(command[1]);
    prepare.epoch = epoch;
    prepare.claimed = claimed;
    prepare.records = true;
    prepare.now = now == 0 ? scene.now.wall : now;
    prepare.work = payload;
    scene.send(home, FrameType::prepare, prepare);
  }
  void claim(uint64_t number, std::string_view key, protocol::Claim::Kind kind, bool fetches = false) {
    protocol::Claim claim;
    claim.id = id(number);
    claim.slot = protocol::slot_of(key);
    claim.epoch = 1;
    claim.kind = kind;
    claim.fetches = fetches;
    claim.now = scene.now.wall;
    if (kind != protocol::Claim::Kind::confirm) claim.keys = {key};
    scene.send(home, FrameType::claim, claim);
  }
  // Whether the slot has said that it is finished.
  bool end(uint64_t number, std::string_view key, bool committed) {
    scene.send(home, FrameType::outcome, protocol::Outcome{id(number), protocol::slot_of(key), committed});
    const std::vector<Frame> said = scene.frames(home);
    return std::any_of(said.begin(), said.end(), [](const Frame& frame) { return frame.type == FrameType::finished; });
  }

  Scene scene;
  ConnId home, client;
  Epoch home_epoch = 1;  // this node answers for its own epoch, and for no later one
};

std::string yes(std::string_view reply) { return concat("0 *1\r\n", reply); }
const std::string kBusy = "1 ", kMoved = "2 ";

}  // namespace

TEST_CASE("Participant: what has voted yes is hidden until the outcome, and then carried out (T3, T11)", "[T3][T11]") {
  Part part;
  part.scene.say(part.client, "SET a old");
  part.prepare(1, {"APPEND", "a", ".new"});
  CHECK(part.vote() == yes(":7\r\n"));
  CHECK(part.scene.say(part.client, "GET b") == "$-1\r\n");
  CHECK(part.scene.say(part.client, "GET a").empty());
  const bool committed = GENERATE(true, false);
  CHECK(part.end(1, "a", committed) == committed);
  part.scene.settle();
  CHECK(part.scene.net.take_output(part.client) == (committed ? "$7\r\nold.new\r\n" : "$3\r\nold\r\n"));
  CHECK(part.end(1, "a", true));  // told again, it says so again
  CHECK(part.scene.say(part.client, "GET a") == (committed ? "$7\r\nold.new\r\n" : "$3\r\nold\r\n"));
}

TEST_CASE("Participant: it votes only under its lease, its epoch and its claims (T1, T17)", "[T1]") {
  Part part;
  part.prepare(1, {"SET", "a", "1"}, false, 2);
  CHECK(part.vote() == kMoved);
  part.prepare(1, {"SET", "a", "1"}, true);
  CHECK(part.vote() == kMoved);
  part.claim(2, "a", protocol::Claim::Kind::take);
  CHECK(part.vote() == "0 ");
  part.scene.advance(101 * kSecond);
  part.claim(2, "a", protocol::Claim::Kind::confirm);
  CHECK(part.vote() == kMoved);
  part.prepare(3, {"SET", "b", "1"});
  CHECK(part.vote() == kMoved);
}

TEST_CASE("Participant: a part that comes late, from an earlier epoch of its slot, does not count (T17)", "[T17]") {
  Part part;
  part.scene.table(1, {kSelf}, 2, {kSelf});
  part.scene.table(2, {kSelf});
  part.scene.settle();
  part.prepare(1, {"SET", "a", "1"}, false, 1);
  CHECK(part.vote() == kMoved);
  part.prepare(2, {"SET", "a", "1"}, false, 2);
  CHECK(part.vote() == yes("+OK\r\n"));
}

TEST_CASE("Participant: first attempts do not wait, claims wait in line and writers behind them (T12, T13)",
          "[T12][T13]") {
  Part part;
  part.prepare(1, {"SET", "a", "1"});
  CHECK(part.vote() == yes("+OK\r\n"));
  part.prepare(2, {"SET", "a", "2"});
  CHECK(part.vote() == kBusy);
  part.claim(3, "a", protocol::Claim::Kind::wait, true);
  CHECK(part.vote() == "none");
  CHECK(part.scene.say(part.client, "SET a 4").empty());
  part.scene.send(part.home, FrameType::outcome, protocol::Outcome{part.id(1), protocol::slot_of("a"), true});
  CHECK(part.vote() == concat("0 ", set_op("a", "1")));
  part.scene.settle();
  CHECK(part.scene.net.take_output(part.client).empty());
  part.prepare(3, {"APPEND", "a", "3"}, true);
  CHECK(part.vote() == yes(":2\r\n"));
  part.end(3, "a", true);
  part.scene.settle();
  CHECK(part.scene.net.take_output(part.client) == "+OK\r\n");
  CHECK(part.scene.say(part.client, "GET a") == "$1\r\n4\r\n");
}

TEST_CASE("Participant: claims end with the link by which they came", "[T13]") {
  Part part;
  part.claim(1, "a", protocol::Claim::Kind::take);
  CHECK(part.vote() == "0 ");
  CHECK(part.scene.say(part.client, "SET a 1").empty());
  part.scene.net.disconnect(part.home);
  part.scene.settle();
  part.scene.settle();
  CHECK(part.scene.net.take_output(part.client) == "+OK\r\n");
}

TEST_CASE("Participant: a locked key does not expire, and all slots judge by one time (T8, T16)", "[T8][T16]") {
  Part part;
  part.home_epoch = 9;
  part.scene.say(part.client, "SET a 1 PX 100");
  part.prepare(1, {"GETDEL", "a"});  // it would be an error on a key that has gone
  CHECK(part.vote() == yes("$1\r\n1\r\n"));
  part.scene.pass(kSecond);
  CHECK(part.end(1, "a", true));
  part.scene.pass(kSecond);
  CHECK(part.scene.say(part.client, "GET a") == "$-1\r\n");
  part.vote();
  part.prepare(3, {"GET", "{a}b"}, false, 1, part.scene.now.wall - 5000);
  CHECK(part.vote().starts_with("5 17000"));
  part.prepare(4, {"GET", "c"}, false, 1, part.scene.now.wall - 5000);
  CHECK(part.vote() == yes("$-1\r\n"));  // nothing has expired in its slot
}

TEST_CASE("Participant: time alone releases no lock (T3)", "[T3]") {
  Part part;
  part.home_epoch = 9;
  part.prepare(1, {"SET", "a", "1"});
  CHECK(part.vote() == yes("+OK\r\n"));
  CHECK(part.scene.say(part.client, "GET a").empty());
  part.scene.pass(2 * kSecond);
  CHECK(part.scene.net.take_output(part.client).empty());
}

TEST_CASE("Participant: a member without memory refuses before anything is decided (T15)", "[T15]") {
  Part part;
  part.scene.say(part.client, "SET b 1");
  REQUIRE(part.scene.say(part.client, "CONFIG SET maxmemory 1") == "+OK\r\n");
  part.prepare(1, {"SET", "a", std::string_view("x")});
  const std::string vote = part.vote();
  CHECK(vote == "4 OOM command not allowed when used memory > 'maxmemory'.");
  CHECK(part.scene.say(part.client, "GET a") == "$-1\r\n");
}

TEST_CASE("Participant: keys that a transaction is about to write count for a change of the rules (T9)", "[T9]") {
  Part part;
  part.prepare(1, {"SET", "bull:q:1", "1"});
  CHECK(part.vote() == yes("+OK\r\n"));
  part.scene.next_rules = std::vector<std::string>{"bull:(*):**"};
  part.scene.table(1, {kSelf});
  part.scene.settle();
  bool found = false;
  for (const Frame& frame : part.scene.frames(part.scene.coordinator)) {
    if (frame.type != FrameType::rules_checked) continue;
    found = found || decode<protocol::RulesChecked>(frame.payload)->found;
  }
  CHECK(found);
}

TEST_CASE("Participant: another member of the chain sends reads of locked keys to the head (T11)", "[T11]") {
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

TEST_CASE("Home: a slot that has voted and hears nothing asks, and what home does not know was not committed (T4)",
          "[T4]") {
  Part part;
  part.prepare(1, {"SET", "a", "1"});
  CHECK(part.vote() == yes("+OK\r\n"));
  CHECK(part.scene.say(part.client, "APPEND a 2").empty());
  part.scene.pass(kSecond / 5);
  CHECK(part.scene.net.take_output(part.client) == ":1\r\n");
}

namespace {

// This node heads all slots, with a successor, so that nothing is committed before the test says so.
struct Leading {
  Leading() {
    scene.serve({kSelf, kOther});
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

TEST_CASE("Home: nobody hears of the decision before it is committed, and it is kept until all have done it (T2, T5)",
          "[T2][T5]") {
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
  CHECK(leading.scene.node.store().decisions().size() == 1);
  leading.commit("c", 2);
  CHECK(leading.scene.node.store().decisions().empty());
}

TEST_CASE("Home: who waits for others is told so before its time-out, and is given up before it has run (T18)",
          "[T18]") {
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

TEST_CASE("Home: what its sender has given up does not run behind what that has written since (R20)") {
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
  CHECK(leading.scene.node.store().decisions().empty());
}

TEST_CASE("Home: a link that closes before a part was asked by it concerns the transaction, too") {
  Leading leading;
  leading.exec(1, 1, {{"INCR", "a"}, {"INCR", "b"}});
  leading.exec(2, 2, {{"INCR", "a"}, {"GET", "lock:x"}});  // waits for the first key, with the locks still to ask
  leading.scene.net.disconnect(leading.scene.coordinator);
  leading.scene.relink();
  for (const auto& [key, sequence] : {std::pair{"b", 1}, {"a", 1}, {"b", 2}}) leading.commit(key, sequence);
  leading.scene.pass(kSecond / 10);
  const std::vector<Frame> said = leading.scene.frames(leading.scene.coordinator);
  CHECK(std::any_of(said.begin(), said.end(), [](const Frame& frame) { return frame.type == FrameType::claim; }));
}

TEST_CASE("Home: a transaction that comes again runs once, and gets its reply (T6)", "[T6]") {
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

}  // namespace chainring::node::test
