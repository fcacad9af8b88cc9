// Locks at a router: their messages, their patterns, and writes that a lock guards.
#include <string>
#include <vector>

#include "base/text.h"
#include "protocol/command/lock_call.h"
#include "protocol/wire/transaction.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

// One node heads all slots.
struct RoutingLocks {
  using Lines = std::vector<std::string>;
  RoutingLocks() { set_rules({}); }

  void set_rules(std::vector<std::string> rules) {
    protocol::TableMessage table = rig.table({1});
    table.rules = std::move(rules);
    rig.publish(std::move(table));
  }
  // Sends inline requests, and returns what the client has received by then.
  std::string say(std::string_view lines) {
    rig.send(client, concat(lines, "\r\n"));
    return rig.read(client);
  }
  void name_guard() { REQUIRE(say("CLIENT SETNAME guard/me/lock:a") == "+OK\r\n"); }
  // The commands of the only request that the member has got. `last` is that request.
  Lines got(MemberId member) {
    const std::vector<test::Arrived> arrived = rig.requests(member);
    REQUIRE(arrived.size() == 1);
    last = arrived[0];
    if (last.transaction.empty()) return {line_of(last.args)};
    const auto transaction = protocol::parse_transaction(last.transaction, last.header.database());
    REQUIRE(transaction.ok());
    Lines lines;
    for (const auto& command : transaction->commands) {
      lines.push_back((command.db == 0 ? "" : concat(int{command.db}, ": ")) + line_of(command.args));
    }
    return lines;
  }
  // Answers the last request, and returns what the client receives.
  std::string answer(MemberId member, std::string_view reply) {
    rig.reply(member, last.header.id, reply);
    return rig.read(client);
  }
  static std::string line_of(const auto& args) {
    std::string line;
    for (const auto& arg : args) append_text(line, line.empty() ? "" : " ", arg);
    return line;
  }

  test::Rig rig;
  ConnId client = rig.connect();
  test::Arrived last;
  const std::string guard = "LOCK GUARD lock:a me";
  const std::string ends_in_lock = concat(protocol::kLockRuleMark, "**:lock");
};

}  // namespace

TEST_CASE_METHOD(RoutingLocks, "Router.locks: the messages in the leader's reply go to the heads of their channels",
                 "[lock-messages]") {
  say(GENERATE("EVAL x 1 lock:a", "MULTI\r\nDEL lock:a\r\nPUBLISH free 1\r\nEXEC"));
  got(kNoMember);
  CHECK(answer(kNoMember, protocol::with_messages({{false, "free", "1"}, {true, "free", "2"}}, "*0\r\n")).empty());
  const auto published = rig.requests(1);
  REQUIRE(published.size() == 2);
  CHECK(line_of(published[0].args) == "PUBLISH free 1");
  CHECK(line_of(published[1].args) == "SPUBLISH free 2");
  for (const test::Arrived& message : published) {
    CHECK(message.header.slot == protocol::slot_of("free"));
    CHECK(rig.read(client).empty());
    rig.reply(1, message.header.id, ":1\r\n");
  }
  CHECK(rig.read(client) == "*0\r\n");
}

TEST_CASE_METHOD(RoutingLocks, "Router.locks: a MULTI with locks and a keyless script goes to the leader first") {
  say("MULTI\r\nGET lock:a\r\nEVAL x 0\r\nEXEC");
  CHECK(got(kNoMember) == Lines{"GET lock:a", "EVAL x 0"});
  if (GENERATE(true, false)) {  // the script turns out to use data
    rig.reply(kNoMember, last.header.id, {}, 1, protocol::ReplyStatus::spans);
    CHECK(got(1) == Lines{"GET lock:a", "EVAL x 0"});
    CHECK((last.header.flags & protocol::kRequestSpans) != 0);
    CHECK(answer(1, "*2\r\n:1\r\n:2\r\n") == "*2\r\n:1\r\n:2\r\n");
  } else {
    CHECK(answer(kNoMember, "*2\r\n:1\r\n:2\r\n") == "*2\r\n:1\r\n:2\r\n");
  }
}

TEST_CASE_METHOD(RoutingLocks, "Router.locks: keys that match a lock pattern go to the leader", "[lock-patterns]") {
  rig.split_commands("mget");
  set_rules({ends_in_lock});
  say("MGET job:1:lock job:1");
  CHECK(got(kNoMember) == Lines{"MGET job:1:lock"});
  CHECK(got(1) == Lines{"MGET job:1"});
}

TEST_CASE_METHOD(RoutingLocks, "Router.locks: a request in flight follows its key when a pattern is added or removed",
                 "[lock-patterns]") {
  const bool adds = GENERATE(true, false);
  const MemberId from = adds ? 1 : kNoMember, to = adds ? kNoMember : 1;
  if (!adds) set_rules({ends_in_lock});
  say("SET job:lock me NX");
  got(from);
  set_rules(adds ? Lines{ends_in_lock} : Lines{});
  CHECK(rig.requests(to).empty());  // it may have run
  rig.reply(from, last.header.id, {}, 1, protocol::ReplyStatus::misplaced);
  rig.advance(5);
  CHECK(got(to) == Lines{"SET job:lock me NX"});
  CHECK(answer(to, "+OK\r\n") == "+OK\r\n");
}

TEST_CASE_METHOD(RoutingLocks, "Router.locks: a MULTI with a guard is led by the head of its data", "[lock-guard]") {
  say("MULTI\r\nLOCK GUARD lock:a me TOKEN 7\r\nSET k v\r\nEXEC");
  CHECK(got(1) == Lines{"LOCK GUARD lock:a me TOKEN 7", "SET k v"});
  CHECK(last.header.slot == protocol::slot_of("k"));
  CHECK((last.header.flags & protocol::kRequestSpans) != 0);
  CHECK(answer(1, "-FENCED by other\r\n") == "-FENCED by other\r\n");
}

TEST_CASE_METHOD(RoutingLocks, "Router.locks: a guard that is malformed or names no lock aborts its MULTI",
                 "[lock-guard]") {
  say("MULTI");
  CHECK(say(GENERATE("LOCK GUARD data me", "LOCK GUARD lock:a me TOKEN x")).starts_with("-ERR "));
  say("SET k v");
  CHECK(say("EXEC").starts_with("-EXECABORT "));
  CHECK(rig.requests(1).empty());
}

TEST_CASE_METHOD(RoutingLocks, "Router.guarded: every write to data follows a guard, whose reply the client never sees",
                 "[guarded-connection]") {
  say(GENERATE("CLIENT SETNAME guard/me/lock:a", "HELLO 3 SETNAME guard/me/lock:a"));
  const std::string write = GENERATE("SET k v", "MSET a 1 b 2", "DEL k lock:b", "EVAL x 0", "EVAL x 1 lock:b",
                                     "RENAME a b", "FLUSHALL", "BLPOP k 0");
  CAPTURE(write);
  say(write);
  CHECK(got(1) == Lines{guard, write});
  CHECK((last.header.flags & protocol::kRequestSpans) != 0);
  CHECK(answer(1, "+OK\r\n:1\r\n") == ":1\r\n");
  say(write);
  got(1);
  CHECK(answer(1, "-FENCED by other\r\n") == "-FENCED by other\r\n");
}

TEST_CASE_METHOD(RoutingLocks, "Router.guarded: a MULTI gets the guard in front, and keeps its databases",
                 "[guarded-connection]") {
  name_guard();
  say("MULTI\r\nINCR k\r\nSELECT 2\r\nINCR k\r\nEXEC");
  CHECK(got(1) == Lines{guard, "INCR k", "2: INCR k"});
  SECTION("it runs") { CHECK(answer(1, "*3\r\n+OK\r\n:1\r\n:2\r\n") == "*3\r\n:1\r\n+OK\r\n:2\r\n"); }
  SECTION("a watched key has changed") { CHECK(answer(1, "*-1\r\n") == "*-1\r\n"); }
  SECTION("it is fenced") { CHECK(answer(1, "-FENCED by other\r\n") == "-FENCED by other\r\n"); }
}

TEST_CASE_METHOD(RoutingLocks, "Router.guarded: a blocking write polls, and each try is guarded",
                 "[guarded-connection]") {
  name_guard();
  say("BLPOP k 0");
  got(1);
  CHECK(answer(1, "+OK\r\n*-1\r\n").empty());
  rig.advance(50);
  CHECK(got(1) == Lines{guard, "BLPOP k 0"});
}

TEST_CASE_METHOD(RoutingLocks, "Router.guarded: reads, messages and commands on locks have no guard",
                 "[guarded-connection]") {
  name_guard();
  for (const std::string line : {"GET k", "PUBLISH c m", "LOCK RENEW lock:a me TTL 500", "DEL lock:a"}) {
    const MemberId member = line.find("lock:") == std::string::npos ? 1 : kNoMember;
    say(line);
    CHECK(got(member) == Lines{line});
    CHECK(answer(member, ":1\r\n") == ":1\r\n");
  }
}

TEST_CASE_METHOD(RoutingLocks, "Router.guarded: another name or RESET ends the guard", "[guarded-connection]") {
  name_guard();
  say(GENERATE("CLIENT SETNAME worker", "RESET"));
  say("SET k v");
  CHECK(got(1) == Lines{"SET k v"});
}

TEST_CASE_METHOD(RoutingLocks, "Router.guarded: no write leaves when the guard names no lock", "[guarded-connection]") {
  say("CLIENT SETNAME guard/me/data");
  CHECK(say("SET k v") == protocol::error_reply(protocol::not_a_lock("data")));
  CHECK(rig.requests(1).empty());
}

TEST_CASE_METHOD(RoutingLocks, "Router.guarded: a write to a lock gets the guard when its name becomes data",
                 "[guarded-connection]") {
  set_rules({ends_in_lock});
  name_guard();
  say("SET job:lock me NX");
  CHECK(got(kNoMember) == Lines{"SET job:lock me NX"});
  set_rules({});
  rig.reply(kNoMember, last.header.id, {}, 1, protocol::ReplyStatus::misplaced);
  rig.advance(5);
  CHECK(got(1) == Lines{guard, "SET job:lock me NX"});
}

}  // namespace chainring::router
