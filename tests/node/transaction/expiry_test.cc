// Keys that expire while transactions over several slots use them. The node heads all slots. It leads the transactions
// of a router, and the test plays another head whose transaction claims keys and makes them wait.
#include "tests/node/transaction/part.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

constexpr Micros kPastTheTtl = kSecond / 2;  // the keys of these tests have a TTL of 100 ms

struct Expiring : Part {
  Expiring() {
    home_epoch = 9;
    router = scene.router();
    REQUIRE(protocol::slot_of("b") < protocol::slot_of("a"));  // so a transaction that holds "b" may wait for "a"
  }
  std::string say(std::string_view line) { return scene.say(client, line); }
  std::string heard() {
    scene.settle();
    return scene.net.take_output(client);
  }
  // The node begins to lead a transaction whose home is the slot of "b".
  void begin_to_lead(const std::vector<Words>& commands, const std::vector<std::string>& marks = {}) {
    protocol::Request request;
    request.id = request.epoch = 1;
    request.slot = protocol::slot_of("b");
    request.flags = protocol::kRequestTransaction | protocol::kRequestSpans;
    if (commands.size() == 1) request.flags |= protocol::kRequestSingle;
    scene.send(router, FrameType::request, request, work(commands, marks));
  }
  void lead(const std::vector<Words>& commands, const std::vector<std::string>& marks = {}) {
    begin_to_lead(commands, marks);
    scene.settle();
  }
  std::string led() {
    scene.settle();
    return reply_so_far();
  }
  // The reply to that transaction; empty while there is none.
  std::string reply_so_far() {
    constexpr std::string_view kAnswered = "1 0 1 ";
    for (const std::string& reply : scene.replies(router)) {
      if (reply.starts_with(kAnswered)) return reply.substr(kAnswered.size());
    }
    return {};
  }
  // Another transaction holds "a" until release_a().
  void hold_a() { REQUIRE(step(1, {"GET", "a"}) == "$-1\r\n"); }
  void release_a() {
    end(1, "a", false);
    scene.pass(kSecond / 10);
  }

  ConnId router;
};

}  // namespace

TEST_CASE("Expiry: a read of a claimed key whose TTL is over waits for the outcome", "[key-isolation]") {
  const auto [read, alive] =
      GENERATE(table<std::string, std::string>({{"GET a", "$1\r\n1\r\n"},
                                                {"MGET {a}x a", "*2\r\n$-1\r\n$1\r\n1\r\n"},
                                                {"WATCH a", "+OK\r\n"},
                                                {"EVAL_RO \"return redis.call('exists', 'a')\" 1 a", ":1\r\n"}}));
  Expiring one;
  one.say("SET a 1 PX 100");
  CHECK(one.step(1, {"GET", "a"}) == "$1\r\n1\r\n");
  CHECK(one.say("EXISTS a") == ":1\r\n");  // it need not wait before that
  one.scene.pass(kPastTheTtl);
  CHECK(one.say("EXISTS {a}x") == ":0\r\n");
  CHECK(one.say(read).empty());
  one.lag = kPastTheTtl / kMicrosPerMilli;  // the transaction's time stands still
  CHECK(one.vote(1, {"PERSIST", "a"}) == ":1\r\nyes");
  one.end(1, "a", true);
  CHECK(one.heard() == alive);
}

TEST_CASE("Expiry: a claim on a hash holds its fields, and a claim that no step has used holds its key",
          "[key-isolation]") {
  Expiring one;
  one.say("SELECT 3");
  one.say("HSET a field 1 other 2");
  one.say("HPEXPIRE a 100 FIELDS 1 field");
  protocol::Step lock{GENERATE(protocol::Step::Kind::lock, protocol::Step::Kind::lock_all), protocol::slot_of("a")};
  lock.hashes = {engine::hash_key("a", kHashSeed)};
  one.send_step(1, lock);
  one.scene.pass(kPastTheTtl);
  CHECK(one.say("HGET a field").empty());
  one.end(1, "a", false);
  CHECK(one.heard() == "$-1\r\n");
}

TEST_CASE("Expiry: a reader in line goes on waiting for a key whose TTL ended meanwhile", "[key-isolation]") {
  Expiring one;
  one.say("SET a 1 PX 100");
  CHECK(one.step(1, {"GET", "a"}) == "$1\r\n1\r\n");
  CHECK(one.step(2, {"SET", "{a}x", "2"}) == "+OK\r\n");
  CHECK(one.say("MGET a {a}x").empty());
  one.scene.pass(kPastTheTtl);
  one.end(2, "a", false);
  CHECK(one.heard().empty());
  one.end(1, "a", false);
  CHECK(one.heard() == "*2\r\n$-1\r\n$-1\r\n");
}

TEST_CASE("Expiry: walks show a claimed key as it was when it was claimed", "[key-isolation]") {
  Expiring one;
  one.say("SET a 1 PX 100");
  for (const char* key : {"{a}free", "{a}late"}) one.say(concat("SET ", key, " 1 PX 100"));
  CHECK(one.step(1, {"GET", "a"}) == "$1\r\n1\r\n");
  one.scene.pass(kPastTheTtl);
  protocol::Step lock{protocol::Step::Kind::lock, protocol::slot_of("a")};
  lock.hashes = {engine::hash_key("{a}late", kHashSeed)};
  one.send_step(1, lock);
  CHECK(one.say("KEYS *") == "*1\r\n$1\r\na\r\n");
  CHECK(one.say("SCAN 0") == "*2\r\n$1\r\n0\r\n*1\r\n$1\r\na\r\n");
  CHECK(one.say("RANDOMKEY") == "$1\r\na\r\n");
  protocol::Step walk{protocol::Step::Kind::walk, protocol::slot_of("a"), 0, {"KEYS", "*"}};
  walk.last = walk.slot;
  CHECK(one.send_step(2, walk) == "*1\r\n$1\r\na\r\n");
  CHECK(one.send_step(1, walk) == "*0\r\n");  // the holder goes by its own time
  one.end(1, "a", false);
  CHECK(one.say("KEYS *") == "*0\r\n");
}

TEST_CASE("Expiry: a walk that has waited shows the keys of a later vote as they were claimed", "[key-isolation]") {
  Expiring one;
  for (const char* key : {"a", "{a}late"}) one.say(concat("SET ", key, " 1 PX 100"));
  CHECK(one.step(1, {"PERSIST", "a"}) == ":1\r\n");
  CHECK(one.vote(2, {"GET", "b"}) == "$-1\r\nyes");
  CHECK(one.say("KEYS *").empty());
  one.scene.pass(kPastTheTtl);
  CHECK(one.vote(1, {"GET", "{a}late"}) == "$-1\r\nyes");
  one.end(2, "b", false);
  CHECK(one.heard() == "*1\r\n$1\r\na\r\n");
}

TEST_CASE("Expiry: a key that a script has set does not expire within it", "[transaction-time]") {
  Expiring one;
  one.say("SET c unrelated PX 200");
  one.hold_a();
  one.lead({{"EVAL",
             "redis.call('set', 'b', 5, 'PX', 100) redis.call('get', 'a') redis.call('get', 'c') "
             "return {redis.call('incr', 'b'), redis.call('pttl', 'b')}",
             "0"}});
  one.scene.pass(kPastTheTtl);
  one.release_a();
  CHECK(one.led() == "*2\r\n:6\r\n:100\r\n");
}

TEST_CASE("Expiry: a script does not find a field that another client has seen expire", "[transaction-time]") {
  Expiring one;
  one.say("HSET {a}hash field 1 other 2");
  one.say("HPEXPIRE {a}hash 100 FIELDS 1 field");
  one.hold_a();  // the slot has a lock, so no record removes the field
  one.lead({{"EVAL", "redis.call('get', 'b') redis.call('get', 'a') return redis.call('hexists', '{a}hash', 'field')",
             "0"}});
  one.scene.pass(kPastTheTtl);
  CHECK(one.say("HEXISTS {a}hash field") == ":0\r\n");
  one.release_a();
  CHECK(one.led() == ":0\r\n");
}

TEST_CASE("Expiry: fields with one expiry are seen together, also when a write has removed one", "[transaction-time]") {
  Expiring one;
  for (const char* key : {"b", "{a}hash"}) {
    one.say(concat("HSET ", key, " field 1 other 2"));
    one.say(concat("HPEXPIRE ", key, " 100 FIELDS 1 field"));
  }
  one.hold_a();
  one.lead({{"EVAL",
             "local first = redis.call('hexists', 'b', 'field') redis.call('get', 'a') "
             "return first + redis.call('hexists', '{a}hash', 'field')",
             "0"}});
  one.scene.pass(kPastTheTtl);
  CHECK(one.say("HDEL {a}hash field") == ":0\r\n");
  one.release_a();
  CHECK(one.led() == ":0\r\n");
}

TEST_CASE("Expiry: a field that a transaction has seen expire does not come back by the head's slower clock",
          "[transaction-time]") {
  Expiring one;
  one.say("HSET a field 1 other 2");
  one.say("HPEXPIRE a 100 FIELDS 1 field");
  one.lag = -100;
  CHECK(one.step(1, {"HEXISTS", "a", "field"}) == ":0\r\n");
  CHECK(one.prepare(1, false) == "yes");
  CHECK(one.say("HEXISTS a field") == ":0\r\n");
}

TEST_CASE("Expiry: EXEC fails when a watched key expires while it waits for other keys", "[transaction-time]") {
  Expiring one;
  one.say("SET b 1 PX 100");
  one.scene.ask(one.router, 7, {"WATCH", "b"});
  const std::string reply = one.scene.replies(one.router).at(0);
  const size_t begin = reply.find('\n') + 1;
  one.hold_a();
  one.lead({{"GET", "b"}, {"GET", "a"}}, {reply.substr(begin, reply.size() - begin - 2)});
  one.scene.pass(kPastTheTtl);
  one.release_a();
  CHECK(one.led() == "*-1\r\n");
}

TEST_CASE("Expiry: an expired field does not hide the TTL of a watched hash", "[readers-vote]") {
  Expiring one;
  one.hold_a();
  one.say("HSET {a}hash field 1 other 2");
  one.say("HPEXPIRE {a}hash 100 FIELDS 1 field");
  one.say("PEXPIRE {a}hash 800");
  one.scene.pass(kPastTheTtl);
  CHECK(one.say("WATCH {a}hash") == "+OK\r\n");
  one.scene.pass(kPastTheTtl);
  for (const char* line : {"MULTI", "SET {a}result 1"}) one.say(line);
  CHECK(one.say("EXEC") == "*-1\r\n");
}

TEST_CASE("Expiry: a long MULTI over keys that keep expiring succeeds", "[transaction-time]") {
  constexpr size_t kKeys = 4000;
  Expiring one;
  std::vector<std::string> keys;
  for (size_t i = 0; i < kKeys; ++i) {
    keys.push_back(concat("cached:", i));
    one.say(concat("SET ", keys.back(), " v PX ", 100 + i * 7919 % kKeys * 10));
  }
  std::vector<Words> reads;
  for (const std::string& key : keys) reads.push_back({"EXISTS", key});
  one.begin_to_lead(reads);
  std::string reply;
  // Each turn takes 10 ms, so that keys expire during every attempt.
  for (int turns = 0; turns < 3000 && reply.empty(); ++turns) {
    one.scene.advance(10 * kMicrosPerMilli);
    reply = one.reply_so_far();
  }
  CHECK_THAT(reply, Catch::StartsWith(concat('*', kKeys, "\r\n")));
}

TEST_CASE("Expiry: TRYAGAIN names expiry when that has stopped every attempt", "[abort-is-told][transaction-time]") {
  Expiring one;
  // Each attempt finds two keys of its own, by the time of the attempt. Both expire before it gets to the second.
  constexpr Millis kTurn = 50;
  const Millis first = one.scene.now.wall / kTurn;
  for (Millis turn = first; turn < first + 400; ++turn) {
    for (const char* const name : {"{b}seen", "{b}"})
      one.say(concat("SET ", name, turn, " v PXAT ", (turn + 1) * kTurn));
  }
  one.begin_to_lead(
      {{"EVAL",
        "local time = redis.call('time') local turn = time[1] * 20 + math.floor(time[2] / 50000) "
        "redis.call('get', '{b}seen' .. turn) for i = 1, 100000 do end return redis.call('get', '{b}' .. turn)",
        "0"}});
  std::string reply;
  for (int turns = 0; turns < 380 && reply.empty(); ++turns) {
    one.scene.advance(kTurn * kMicrosPerMilli);
    reply = one.reply_so_far();
  }
  CHECK_THAT(reply, Catch::StartsWith("-TRYAGAIN keys expired"));
}

TEST_CASE("SCRIPT KILL: it spares a short script over several slots until busy-reply-threshold", "[kill-long]") {
  Expiring one;
  one.hold_a();
  one.lead({{"EVAL", "return redis.call('exists', 'b') + redis.call('exists', 'a')", "0"}});
  CHECK(one.say("SCRIPT KILL").starts_with("-NOTBUSY "));
  if (GENERATE(true, false)) {
    one.release_a();
    CHECK(one.led() == ":0\r\n");
  } else {
    one.scene.pass(5 * kSecond);
    CHECK(one.say("SCRIPT KILL") == "+OK\r\n");
    CHECK(one.led().starts_with("-ERR Script killed"));
  }
}

TEST_CASE("SCRIPT KILL: it ends a script over several slots that has computed or called much", "[kill-long]") {
  Expiring one;
  one.lead({{"EVAL", GENERATE("while true do end", "while true do redis.call('get', 'a') end"), "1", "b"}});
  CHECK(one.say("SCRIPT KILL") == "+OK\r\n");
  CHECK(one.led().starts_with("-ERR Script killed"));
}

}  // namespace chainring::node::test
