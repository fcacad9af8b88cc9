// Reads of several slots that leave as one request, and how they fall back.
#include "base/text.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

struct Joining {
  using Heard = std::vector<std::string>;
  struct Call : test::ArrivedCall {
    MemberId member;
  };

  explicit Joining(const test::RigOptions& options = {}) : rig(options) {
    rig.declines_joint_reads = false;
    rig.publish(rig.chain_table({1, 2, 3}));
    rig.split_commands("del,exists,mget");
  }
  void say(std::string_view lines) { rig.send(client, concat(lines, "\r\n")); }
  std::vector<Call> calls() {
    std::vector<Call> all;
    for (const MemberId member : {1u, 2u, 3u}) {
      for (const test::ArrivedCall& call : rig.calls(member)) all.push_back({call, member});
    }
    return all;
  }
  Call only_call() {
    const std::vector<Call> all = calls();
    REQUIRE(all.size() == 1);
    return all[0];
  }
  // The legs ascend by slot: b, c, a.
  void answer(const Call& call, const Heard& replies) {
    std::string body;
    for (const std::string& reply : replies) ByteWriter{body}(reply);
    rig.answer(call.member, call, body);
  }
  // Answers the ordinary requests that have arrived so far, and returns them.
  Heard serve(std::string_view reply, Epoch epoch = 1) {
    Heard heard;
    const std::array arrived = {rig.requests(1), rig.requests(2), rig.requests(3)};
    for (const MemberId member : {1u, 2u, 3u}) {
      for (const test::Arrived& one : arrived[member - 1]) {
        heard.push_back(one.args.empty() ? "EXEC" : concat(one.args[0], ' ', one.args[1]));
        rig.reply(member, one.header.id, reply, epoch);
      }
    }
    return heard;
  }

  test::Rig rig;
  ConnId client = rig.connect();
};

constexpr std::string_view kReadingMulti = "MULTI\r\nEXISTS a b\r\nEXEC";

TEST_CASE_METHOD(Joining, "Joint reads: MGET is one request, and only a declined slot is asked again", "[joint-read]") {
  say("MGET a b c");
  answer(only_call(), {"*1\r\n+b\r\n", "", "*1\r\n+a\r\n"});
  CHECK(serve("*1\r\n+c\r\n") == Heard{"MGET c"});
  CHECK(rig.read(client) == "*3\r\n+a\r\n+b\r\n+c\r\n");
  CHECK(rig.router->outstanding() == 0);
}

TEST_CASE("Joint reads: with read-from head, each head gets one request", "[joint-read]") {
  Joining at({.settings = {{Setting::read_from, "head"}}});
  protocol::TableMessage table = at.rig.table({1, 2});
  table.copies = 2;
  table.ranges[0].chain = {1, 2};
  table.ranges[1].chain = {2, 1};
  at.rig.publish(table);
  at.say("MGET a b c");
  const auto calls = at.calls();
  REQUIRE(calls.size() == 2);
  CHECK(calls[0].joint.slots.size() == 2);
  CHECK((calls[0].header.flags & protocol::kRequestAnyMember) == 0);
}

TEST_CASE("Joint reads: go to the nearest member", "[nearest-copy]") {
  Joining at({.settings = {{Setting::failure_host, "here"}}});
  protocol::TableMessage table = at.rig.chain_table({1, 2, 4}, 2);
  table.members[2].failure_host = "here";
  at.rig.publish(table);
  for (int i = 0; i < 10; ++i) at.rig.request(at.rig.connect(), {"MGET", "a", "b"});
  CHECK(at.rig.calls(4).size() == 10);
}

TEST_CASE_METHOD(Joining, "Joint reads: a later read falls back with an earlier one", "[joint-order][client-order]") {
  say("EXISTS a b\r\nEXISTS a c");
  const auto both = calls();
  REQUIRE(both.size() == 2);
  CHECK(both[0].member == both[1].member);
  answer(both[1], {":0\r\n", ":0\r\n"});
  answer(both[0], {":0\r\n", ""});
  CHECK(serve(":1\r\n") == Heard{"EXISTS a", "EXISTS a"});
  CHECK(rig.read(client) == ":1\r\n:1\r\n");
}

TEST_CASE_METHOD(Joining, "Joint reads: a later write does not overtake them", "[joint-order][client-order]") {
  say("EXISTS a b");
  const Call call = only_call();
  say("INCR a");
  CHECK(serve(":0\r\n") == Heard{"EXISTS a"});
  CHECK(serve(":1\r\n") == Heard{"INCR a"});
  answer(call, {":0\r\n", ":1\r\n"});
  CHECK(rig.read(client) == ":0\r\n:1\r\n");
}

TEST_CASE_METHOD(Joining, "Joint reads: leave out a slot that their client uses otherwise", "[joint-order]") {
  say(GENERATE("INCR a\r\nMGET a b c", "INCR x\r\nDEL a\r\nMGET a b c", "MGET a b c\r\nGET a"));
  CHECK(only_call().joint.slots.size() == 2);
}

TEST_CASE_METHOD(Joining, "Joint reads: leave out a slot in which a write has timed out", "[run-once]") {
  say("INCR a");
  rig.advance(3000);
  REQUIRE(rig.read(client) == test::kUnknown);
  say("MGET a b c");
  for (const Call& call : calls()) CHECK(call.joint.slots.back().slot != protocol::slot_of("a"));
  CHECK(rig.requests(1).back().args == Heard{"MGET", "a"});
}

TEST_CASE_METHOD(Joining, "Joint reads: an answer from an older epoch is not used", "[lease-check]") {
  say(GENERATE(std::string_view("EXISTS a b"), kReadingMulti));
  const Call call = only_call();
  rig.publish(rig.chain_table({1, 2, 3}, 2));
  answer(call, {":0\r\n", ":0\r\n"});
  CHECK_FALSE(serve(":1\r\n", 2).empty());
}

TEST_CASE_METHOD(Joining, "Joint reads: leave a member that is silent or lost", "[read-fallback]") {
  say("EXISTS a b");
  const Call call = only_call();
  GENERATE(true, false) ? rig.advance(60) : rig.break_link(call.member);
  CHECK(serve(":1\r\n").size() == 2);
  CHECK(rig.read(client) == ":2\r\n");
}

TEST_CASE_METHOD(Joining, "Joint reads: do not reach the last copy while they may be poison", "[crash-once]") {
  rig.publish(rig.chain_table({1, 2}, 2));
  say("MGET a b");
  const Call call = only_call();
  SECTION("the member stays silent") {
    rig.advance(3000);
    CHECK(serve("").empty());
    CHECK(rig.read(client) == test::kDown);
  }
  SECTION("the member reports a leg") {
    const std::array<std::string_view, 2> leg = {"MGET", "a"};
    rig.report_crash(call.member, {7, "node n1", "mget", session::digest_of(leg).hash, protocol::kQuarantineMs});
    rig.break_link(call.member);
    CHECK(serve("*1\r\n+b\r\n", 2) == Heard{"MGET b"});
    CHECK_THAT(rig.read(client), Catch::StartsWith("-TIMEOUT"));
  }
  CHECK(rig.router->outstanding() == 0);
}

TEST_CASE_METHOD(Joining, "Joint reads: a write waits for snapshots that become transactions", "[joint-order]") {
  say(concat(kReadingMulti, "\r\n", kReadingMulti, "\r\nINCR x"));
  const auto both = calls();
  REQUIRE(both.size() == 2);
  CHECK(serve("").empty());
  rig.answer(both[1].member, both[1], "*1\r\n:0\r\n");
  rig.answer(both[0].member, both[0], "");
  CHECK(serve("*1\r\n:2\r\n") == Heard{"EXEC", "EXEC"});
  CHECK(serve(":1\r\n") == Heard{"INCR x"});
}

// The member 1 holds the keys b and c, and the member 2 the key a.
struct Divided : Joining {
  Divided() {
    rig.publish(rig.table({1, 2}, 2));
    rig.split_commands("");
  }
  // Both members answer a millisecond later, with these quiet times. Each key has its name as its value.
  void answer_both(uint64_t quiet_at_one, uint64_t quiet_at_other) {
    const auto both = calls();
    REQUIRE(both.size() == 2);
    rig.advance(1);
    for (const Call& call : both) {
      std::string body;
      ByteWriter{body}(std::string(call.member == 1 ? "*1\r\n+b\r\n" : "*1\r\n+a\r\n"));
      ByteWriter{body}.varint(call.member == 1 ? quiet_at_one : quiet_at_other);
      rig.answer(call.member, call, body);
    }
    rig.wake();
  }
};

TEST_CASE_METHOD(Divided, "Quiet snapshot: the answers count only if all keys were quiet",
                 "[quiet-snapshot][always-woken]") {
  say("MGET a b");
  answer_both(5000, 1100);  // more than the time in flight, but by less than an eighth
  CHECK(rig.read(client).empty());
  SECTION("the second try succeeds") {
    answer_both(2400, 5000);
    CHECK(rig.read(client) == "*2\r\n+a\r\n+b\r\n");
  }
  SECTION("it becomes a transaction") {
    answer_both(0, 5000);
    CHECK(serve("*2\r\n+x\r\n+y\r\n", 2) == Heard{"EXEC"});
    CHECK(rig.read(client) == "*2\r\n+x\r\n+y\r\n");
  }
  CHECK(rig.router->outstanding() == 0);
}

TEST_CASE_METHOD(Divided, "Quiet snapshot: a read whose slot has no link becomes a transaction", "[quiet-snapshot]") {
  rig.accept_links(false);
  rig.break_link(2);
  say("MGET b a");
  CHECK(rig.calls(1).empty());
  rig.advance(3000);
  CHECK(rig.read(client).starts_with('-'));
}

TEST_CASE_METHOD(Divided, "Quiet snapshot: a retry repeats the later reads", "[quiet-snapshot][joint-order]") {
  say("EXISTS a b\r\nEXISTS a c");
  const auto first = calls();
  REQUIRE(first.size() == 4);
  for (const Call& call : first) answer(call, {""});
  rig.advance(1);
  CHECK(calls().size() == 4);
}

TEST_CASE_METHOD(Divided, "Quiet snapshot: only writes to other slots pass an MGET", "[joint-order]") {
  rig.request(client, {"MGET", "a", "b"});
  rig.request(client, {"INCR", "c"});
  rig.request(client, {"INCR", "a"});
  CHECK(serve(":1\r\n", 2) == Heard{"INCR c"});
  answer_both(5000, 5000);
  CHECK(serve(":2\r\n", 2) == Heard{"INCR a"});
  CHECK(rig.read(client) == "*2\r\n+a\r\n+b\r\n:1\r\n:2\r\n");
}

TEST_CASE_METHOD(Divided, "Quiet snapshot: a GET follows an MGET of its key at once", "[joint-order]") {
  rig.request(client, {"MGET", "a", "b"});
  rig.request(client, {"GET", "a"});
  CHECK(rig.calls(1).size() + rig.calls(2).size() == 3);
}

TEST_CASE_METHOD(Divided, "Split commands: with exec, only plain writes run as a pipeline", "[split-commands]") {
  rig.split_commands("exec");
  SECTION("plain") {
    say("MULTI\r\nSET a 1 EX 9\r\nDEL b c\r\nEXEC");
    CHECK(serve(":1\r\n", 2) == Heard{"DEL b", "DEL c", "SET a"});
    CHECK_THAT(rig.read(client), Catch::EndsWith("*2\r\n:1\r\n:2\r\n"));
  }
  SECTION("others") {
    say(concat("MULTI\r\nSET a 1\r\n", GENERATE("SET b 1 NX", "INCR b"), "\r\nEXEC"));
    CHECK(serve("*0\r\n", 2) == Heard{"EXEC"});
  }
}

}  // namespace
}  // namespace chainring::router
