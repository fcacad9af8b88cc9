// Placement rules at a node, and their change [agreed-slot].

#include "node/keys/moved_keys_check.h"
#include "tests/node/chain/chain_world.h"
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

const std::vector<std::string> kBull = {"bull:(*):**"};

// What the node has said since the last look of the keys that new rules would move.
std::optional<protocol::RulesChecked> last_statement(Scene& scene) {
  std::optional<protocol::RulesChecked> last;
  for (const Frame& frame : scene.frames(scene.coordinator)) {
    if (frame.type != protocol::FrameType::rules_checked) continue;
    const auto statement = decode<protocol::RulesChecked>(frame.payload, kWireVersion);
    REQUIRE(statement.has_value());
    last = *statement;
  }
  return last;
}

// Goes on until the node has looked through everything.
std::optional<protocol::RulesChecked> checked(Scene& scene) {
  for (int i = 0; i < 100; ++i) scene.turn();
  return last_statement(scene);
}

bool covers_all(const protocol::RulesChecked& statement, Epoch epoch) {
  return statement.runs.size() == 1 && statement.runs[0].first == 0 && statement.runs[0].last == kSlotCount - 1 &&
         statement.runs[0].epoch == epoch;
}

void ask_in(Scene& scene, ConnId conn, uint64_t id, Slot slot, std::vector<std::string_view> words) {
  protocol::Request request;
  request.epoch = 1;
  request.id = id;
  request.slot = slot;
  request.attempt = 1;
  std::string command;
  protocol::append_request(command, words);
  scene.send(conn, protocol::FrameType::request, request, command);
}

TEST_CASE("Node: keys are placed by the rules of the newest table") {
  Scene scene;
  scene.rules = kBull;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  CHECK(scene.say(client, "CLUSTER KEYSLOT bull:q:1") == concat(":", protocol::slot_of("q"), "\r\n"));
  CHECK(scene.say(client, "CLUSTER KEYSLOT bull:{x}:1") == concat(":", protocol::slot_of("x"), "\r\n"));
  CHECK(scene.say(client, "MSETNX bull:q:1 a bull:q:meta b") == ":1\r\n");
  CHECK(scene.say(client, "RENAME bull:q:1 bull:q:2") == "+OK\r\n");
  CHECK(scene.say(client, "GET bull:q:2") == "$1\r\na\r\n");

  const ConnId router = scene.router();
  ask_in(scene, router, 1, protocol::slot_of("q"), {"GET", "bull:q:meta"});
  ask_in(scene, router, 2, protocol::slot_of("bull:q:meta"), {"SET", "bull:q:meta", "by older rules"});
  const Said replies = scene.replies(router);
  REQUIRE(replies.size() == 2);
  CHECK(replies[0] == "1 0 1 $1\r\nb\r\n");
  CHECK(replies[1] == "2 6 1 ");  // misplaced
}

TEST_CASE("Node: serves no key that a change of the rules would move, and all others", "[agreed-slot]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client(), other = scene.client(), router = scene.router();
  scene.next_rules = kBull;
  scene.table(1, {kSelf});
  CHECK(scene.say(client, "SET bull:q:1 v").empty());
  CHECK(scene.say(other, "SET bull:{q}:1 v") == "+OK\r\n");
  ask_in(scene, router, 1, protocol::slot_of("bull:q:1"), {"GET", "bull:q:1"});
  CHECK(scene.replies(router) == Said{"1 6 1 "});

  scene.rules = kBull;
  scene.next_rules.reset();
  scene.table(1, {kSelf});
  CHECK(scene.net.take_output(client) == "+OK\r\n");
  CHECK(scene.say(other, "CLUSTER COUNTKEYSINSLOT " + concat(protocol::slot_of("q"))) == ":2\r\n");
}

TEST_CASE("Node: what was watched before the rules changed counts as changed") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  CHECK(scene.say(client, "WATCH {t}a") == "+OK\r\n");
  scene.rules = kBull;
  scene.table(1, {kSelf});
  CHECK(scene.say(client, "MULTI") == "+OK\r\n");
  CHECK(scene.say(client, "SET {t}a 1") == "+QUEUED\r\n");
  CHECK(scene.say(client, "EXEC") == "*-1\r\n");
}

TEST_CASE("Node: a transaction waits while a change of the rules would move one of its keys") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  CHECK(scene.say(client, "MULTI") == "+OK\r\n");
  CHECK(scene.say(client, "SET bull:q:1 v") == "+QUEUED\r\n");
  scene.next_rules = kBull;
  scene.table(1, {kSelf});
  CHECK(scene.say(client, "EXEC").empty());
  scene.next_rules.reset();
  scene.table(1, {kSelf});
  CHECK(scene.net.take_output(client) == "*1\r\n+OK\r\n");
}

TEST_CASE("Node: says that no key would be moved, again for every epoch") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  for (int i = 0; i < 100; ++i) scene.say(client, concat("SET plain:", i, " v"));
  CHECK_FALSE(checked(scene).has_value());
  scene.next_rules = kBull;
  scene.table(1, {kSelf});
  const auto first = checked(scene);
  REQUIRE(first.has_value());
  CHECK_FALSE(first->found);
  CHECK(first->member == kSelf);
  CHECK(first->change != 0);
  CHECK(covers_all(*first, 1));
}

TEST_CASE("MovedKeysCheck.work: no key is passed over when the slot before it stops in the midst of the walk") {
  constexpr engine::DatabaseOptions kOptions{.hash_seed = 7};
  const auto put = [](engine::Database& database, Slot slot, std::string_view key) {
    REQUIRE(database.apply(slot, set_op(key, "v")).ok());
  };
  engine::Database database(kOptions), others(kOptions);
  for (int i = 0; i < 100; ++i) {
    put(others, 6, concat("bull:q:", i));
    put(database, 5, concat("plain:", i));
    put(database, 6, concat("plain:", i));
  }
  put(database, 6, others.keys_in(6, 0, 1).at(0));  // one that a walk finds early

  chain_tests::Log content;
  Chains chains(content);
  MovedKeysCheck check;
  MovedKeysGate gate;
  const TransactionLocks locks;
  protocol::TableMessage message;
  message.rules_change = 1;
  message.next_rules = kBull;
  message.members.resize(1);
  message.members[0].id = kSelf;
  ring::Table table;
  const auto apply_table = [&](std::vector<protocol::TableRange> ranges) {
    ++message.version;
    message.ranges = std::move(ranges);
    table = *ring::Table::from_message(message);
    REQUIRE(chains.membership().apply_table(table, kSelf, 1).ok());
    check.follow(table, gate);
  };
  apply_table({{0, kSlotCount - 1, 0, {}, 1, {kSelf}, {}}});
  apply_table({{0, kSlotCount - 1, 1, {kSelf}, 0, {}, {}}});
  check.work({database, chains, locks, table.placement(), gate}, 60, 0);
  apply_table(
      {{0, 4, 1, {kSelf}, 0, {}, {}}, {5, 5, 1, {kSelf}, 2, {kSelf}, {}}, {6, kSlotCount - 1, 1, {kSelf}, 0, {}, {}}});
  check.work({database, chains, locks, table.placement(), gate}, 100'000, 0);
  CHECK(check.statement(chains, table, kSelf, {}).found);
}

TEST_CASE("Node: names a key that would be moved, in whatever database it is") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  scene.say(client, "SELECT 3");
  scene.say(client, "SET bull:q:1 v");
  scene.next_rules = kBull;
  scene.table(1, {kSelf});
  const auto statement = checked(scene);
  REQUIRE(statement.has_value());
  CHECK(statement->found);
  CHECK(statement->example == "bull:q:1");
}

TEST_CASE("Node: does not speak for a slot before the removal of such a key is committed") {
  Scene scene;
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  const ConnId client = scene.client();
  const Slot slot = protocol::slot_of("bull:q:1");
  scene.say(client, "SET bull:q:1 v");
  scene.acknowledge(successor, slot, 1);
  CHECK(scene.net.take_output(client) == "+OK\r\n");
  scene.say(client, "DEL bull:q:1");
  scene.next_rules = kBull;
  scene.table(1, {kSelf, kOther});
  const auto before = checked(scene);
  REQUIRE(before.has_value());
  CHECK_FALSE(before->found);
  CHECK(before->runs.size() == 2);  // what is before it, and behind it
  scene.acknowledge(successor, slot, 2);
  scene.advance(110'000);  // the next heartbeat
  const auto after = last_statement(scene);
  REQUIRE(after.has_value());
  CHECK(covers_all(*after, 1));
}

// A node without lock patterns, and the change that adds **:lock.
struct AddingPattern {
  AddingPattern() { scene.serve({kSelf}); }
  void begin() {
    scene.next_rules = pattern;
    scene.table(1, {kSelf});
  }
  void finish() {
    scene.rules = *std::exchange(scene.next_rules, std::nullopt);
    scene.table(1, {kSelf});
  }
  Scene scene;
  ConnId client = scene.client();
  const std::vector<std::string> pattern = {concat(protocol::kLockRuleMark, "**:lock")};
};

TEST_CASE_METHOD(AddingPattern, "Node: a lock pattern waits for the matching keys that go soon", "[lock-patterns]") {
  CHECK(scene.say(client, "SET job:lock me PX 30") == "+OK\r\n");
  scene.say(client, "SELECT 3");
  CHECK(scene.say(client, "SET job:lock me PX 70") == "+OK\r\n");
  begin();
  scene.pass(60 * kMicrosPerMilli);
  const auto waiting = checked(scene);
  REQUIRE(waiting.has_value());
  CHECK_FALSE(waiting->found);
  CHECK(waiting->runs.size() == 2);  // all slots but that of the key
  scene.pass(500 * kMicrosPerMilli);
  const auto done = checked(scene);
  REQUIRE(done.has_value());
  CHECK_FALSE(done->found);
  CHECK(covers_all(*done, 1));
}

TEST_CASE_METHOD(AddingPattern, "Node: a lock pattern is refused for a matching key that stays",
                 "[lock-patterns][holders-served]") {
  CHECK(scene.say(client, GENERATE("SET job:lock me", "SET job:lock me PX 3000")) == "+OK\r\n");
  scene.say(client, "SET other:lock me");
  begin();
  REQUIRE_FALSE(checked(scene).value().found);
  CHECK(scene.say(client, "PEXPIRE job:lock 3000") == ":1\r\n");
  scene.pass(2 * protocol::kHoldersWait);
  const auto statement = checked(scene);
  REQUIRE(statement.has_value());
  CHECK(statement->found);
  CHECK_THAT(statement->example, Catch::Contains("job:lock") && Catch::Contains("other:lock"));
}

TEST_CASE("Node: without sharding, a holder keeps only the names with its tag open", "[holders-served]") {
  Scene scene;
  scene.rules = {std::string(protocol::kHomeRule)};
  scene.serve({kSelf});
  const ConnId holder = scene.client(), other = scene.client();
  CHECK(scene.say(holder, "SET job:{a} me") == "+OK\r\n");
  scene.next_rules = scene.rules;
  scene.next_rules->emplace_back(")job:**");
  scene.table(1, {kSelf});
  REQUIRE_FALSE(covers_all(checked(scene).value(), 1));
  CHECK(scene.say(other, "SET job:{b} you NX").empty());
  CHECK(scene.say(holder, "DEL job:{a}:queue job:{a}") == ":1\r\n");
  CHECK(covers_all(checked(scene).value(), 1));
}

TEST_CASE_METHOD(AddingPattern, "Node: a placement rule waits for no key to expire") {
  scene.say(client, "SET bull:q:1 v PX 1000");
  scene.next_rules = kBull;
  scene.table(1, {kSelf});
  CHECK(checked(scene).value().found);
}

TEST_CASE_METHOD(AddingPattern,
                 "Node: a key that becomes a lock is served neither after the search of its slot nor after the change",
                 "[lock-patterns][agreed-slot]") {
  const ConnId early = scene.router(0xa1), late = scene.router(0xa2);
  const Slot slot = protocol::slot_of("job:lock");
  begin();
  REQUIRE(covers_all(checked(scene).value(), 1));
  CHECK(scene.say(client, "SET job:lock me NX").empty());
  ask_in(scene, early, 1, slot, {"SET", "job:lock", "other", "NX"});
  finish();
  ask_in(scene, late, 1, slot, {"SET", "job:lock", "other", "NX"});
  for (const ConnId router : {early, late}) CHECK(scene.replies(router) == Said{"1 6 1 "});  // misplaced
  CHECK(scene.node.store().database()->counts().keys == 0);

  // The client that has waited is answered by the leader.
  const auto is_request = [](const Frame& frame) { return frame.type == protocol::FrameType::request; };
  CHECK(std::ranges::count_if(scene.frames(scene.coordinator), is_request) == 1);
  scene.send(scene.coordinator, protocol::FrameType::reply, protocol::Reply{1, 0, protocol::ReplyStatus::done},
             "+OK\r\n");
  CHECK(scene.say(client, "PING") == "+OK\r\n+PONG\r\n");
}

TEST_CASE_METHOD(AddingPattern, "Node: a request for a free name does not hold up its connection during a long change",
                 "[holders-served]") {
  begin();
  REQUIRE(covers_all(checked(scene).value(), 1));
  CHECK(scene.say(client, GENERATE("SET job:lock me NX", "EVAL \"redis.call('SET', 'job:lock', 1)\" 0")).empty());
  CHECK(scene.say(client, "PING").empty());
  scene.pass(2 * protocol::kFreeNamesWait);
  CHECK_THAT(scene.net.take_output(client), Catch::StartsWith("-TRYAGAIN the pattern") && Catch::EndsWith("+PONG\r\n"));
  CHECK(scene.node.store().database()->counts().keys == 0);
}

}  // namespace
}  // namespace chainring::node::test
