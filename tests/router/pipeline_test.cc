// Which requests of a pipeline wait for which, and where reads go.
#include "base/text.h"
#include "protocol/wire/lock_messages.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

using Heard = std::vector<std::string>;

// One client of a router with one node.
struct Pipelined {
  explicit Pipelined(std::string_view commands) {
    rig.publish(rig.table({1}));
    rig.split_commands("del,mget,mset,unlink");
    client = rig.connect();
    rig.send(client, commands);
  }
  // The names and keys of the requests that have arrived since the last call.
  Heard heard(MemberId member = 1) {
    Heard names;
    for (const test::Arrived& one : rig.requests(member)) {
      names.push_back(one.args.empty() ? "EXEC" : concat(one.args[0], ' ', one.args[1]));
      headers[names.back()] = one.header;
    }
    return names;
  }
  Heard answer(const std::string& name, std::string_view reply = "+OK\r\n") {
    rig.reply(1, headers.at(name).id, reply);
    return heard();
  }

  test::Rig rig;
  ConnId client = kNoConn;
  std::map<std::string, protocol::Request> headers;
};

TEST_CASE("Router: a signal waits for the earlier writes of its client", "[signals-wait]") {
  const std::string signal = GENERATE("RPUSH q 1", "PUBLISH q 1", "PUBLISH a 1", "DEL q", "UNLINK q r", "XADD q * f v",
                                      "MULTI\r\nSET q 1\r\nEXEC");
  Pipelined f(concat("MSET a 1 b 2\r\n", signal, "\r\n"));
  CHECK(f.heard().size() == 2);
  CHECK(f.answer("MSET b").empty());
  CHECK_FALSE(f.answer("MSET a").empty());
}

TEST_CASE("Router: a push waits for a transaction, and a deletion for both", "[signals-wait]") {
  Pipelined f("MULTI\r\nSET a 1\r\nEXEC\r\nRPUSH q 1\r\nDEL mutex\r\n");
  CHECK(f.heard() == Heard{"EXEC"});
  f.rig.reply(1, f.headers["EXEC"].id, "*1\r\n+OK\r\n");
  CHECK(f.heard() == Heard{"RPUSH q"});
  CHECK(f.answer("RPUSH q") == Heard{"DEL mutex"});
}

TEST_CASE("Router: a bulk load that deletes and fills the keys of hash tags streams", "[signals-wait]") {
  Pipelined f("SET a 1\r\nDEL b c\r\nRPUSH b 1\r\nINCR c\r\nZADD {d}z 1 a\r\nINCR {d}n\r\nDEL e\r\nRPUSH e 1\r\n");
  CHECK(f.heard() == Heard{"SET a"});
  CHECK(f.answer("SET a").size() == 8);
}

TEST_CASE("Router: the release of a Raft lock waits for a push, too", "[signals-wait]") {
  Pipelined f("RPUSH q 1\r\nDEL lock:a\r\n");
  CHECK(f.heard() == Heard{"RPUSH q"});
  CHECK(f.heard(kNoMember).empty());
  f.answer("RPUSH q");
  CHECK(f.heard(kNoMember) == Heard{"DEL lock:a"});
}

TEST_CASE("Router: only its client's requests for its slot wait behind a signal", "[signals-wait][client-order]") {
  Pipelined f("SET a 1\r\nRPUSH q 1\r\nSET b 1\r\nLPUSH q 2\r\nLLEN q\r\nGET c\r\n");
  f.rig.send(f.rig.connect(), "LPOP q\r\n");
  CHECK(f.heard() == Heard{"SET a", "SET b", "GET c", "LPOP q"});
  CHECK(f.answer("SET a") == Heard{"RPUSH q"});
  CHECK(f.answer("SET b") == Heard{"LPUSH q", "LLEN q"});
}

TEST_CASE("Router: a push waits for no other signal, no read, and no write to its own slot", "[signals-wait]") {
  CHECK(Pipelined("GET a\r\nDEL b\r\nRPUSH c 1\r\nSET {q}x 1\r\nRPUSH q 1\r\n").heard().size() == 5);
}

TEST_CASE("Router: keys that a pipeline rebuilds do not wait for each other, but a signal waits for them",
          "[signals-wait]") {
  Pipelined f("DEL a\r\nSADD a 1\r\nDEL b\r\nSADD b 1\r\nDEL c\r\nSADD c 1\r\nDEL mutex\r\n");
  CHECK(f.heard() == Heard{"DEL a", "SADD a"});
  CHECK(f.answer("SADD a") == Heard{"DEL b", "SADD b", "DEL c", "SADD c"});
  CHECK(f.answer("SADD b").empty());
  CHECK(f.answer("SADD c") == Heard{"DEL mutex"});
}

TEST_CASE("Router: a waiting signal outlasts its client, and times out with the write before it", "[signals-wait]") {
  Pipelined f("SET a 1\r\nRPUSH q 1\r\n");
  CHECK(f.heard() == Heard{"SET a"});
  SECTION("the client is gone") {
    f.rig.send(f.client, "POST /\r\n");  // the router closes it for that
    CHECK(f.answer("SET a") == Heard{"RPUSH q"});
  }
  SECTION("the write is never answered") {
    f.rig.advance(60'000);
    CHECK(f.rig.read(f.client) == test::kUnknown + test::kDown);
    CHECK(f.heard().empty());
    CHECK(f.rig.router->outstanding() == 0);
  }
}

std::string publishing_multi(std::string_view key) {
  return concat("MULTI\r\nSET ", key, " 1\r\nPUBLISH news 1\r\nEXEC\r\n");
}

TEST_CASE("Router: a transaction that publishes waits for messages through other slots", "[publishers-wait]") {
  Pipelined f(
      concat("PUBLISH news 0\r\n", publishing_multi("a"), "SET a 2\r\n", publishing_multi("b"), "PUBLISH news 3\r\n"));
  CHECK(f.heard() == Heard{"PUBLISH news"});
  CHECK(f.answer("PUBLISH news") == Heard{"EXEC", "SET a"});
  CHECK(f.answer("EXEC").empty());
  CHECK(f.answer("SET a") == Heard{"EXEC"});
  CHECK(f.answer("EXEC") == Heard{"PUBLISH news"});
  CHECK(Pipelined(publishing_multi("a") + publishing_multi("{a}b")).heard().size() == 2);
}

TEST_CASE("Router: publishers that run one by one time out only when one of them does", "[publishers-wait]") {
  Pipelined f("PING\r\n");
  for (int key = 0; key < 200; ++key) f.rig.send(f.client, publishing_multi(concat(key)));
  REQUIRE(f.heard() == Heard{"EXEC"});
  for (int key = 0; key < 150; ++key) {
    f.rig.advance(50);
    REQUIRE(f.answer("EXEC") == Heard{"EXEC"});
  }
  CHECK(f.rig.read(f.client).find('-') == std::string::npos);
  f.rig.advance(10'000);
  CHECK(f.rig.router->outstanding() == 0);
}

TEST_CASE("Router: scripts in different slots wait for each other only if they may publish", "[publishers-wait]") {
  const auto [script, argument, sent] = GENERATE(table<std::string, std::string, size_t>(
      {{"\"call('Publish')\"", "x", 1}, {"call(ARGV[1])", "spublish", 1}, {"\"call('get','published')\"", "x", 2}}));
  Pipelined f(concat("EVAL ", script, " 1 a\r\n"));
  f.answer(f.heard().at(0));
  f.rig.send(f.client, concat("EVAL ", script, " 1 a ", argument, "\r\nEVAL ", script, " 1 b ", argument, "\r\n"));
  CHECK(f.heard().size() == sent);
}

TEST_CASE("Router: asks the leader whether a function may publish", "[publishers-wait]") {
  Pipelined f("FCALL f 1 a\r\n");
  f.answer(f.heard().at(0));
  const auto sent_at_once = [&f] {
    f.rig.send(f.rig.connect(), "FCALL f 1 a\r\nFCALL f 1 b\r\n");
    return f.heard().size();
  };
  CHECK(sent_at_once() == 1);
  REQUIRE(f.heard(kNoMember) == Heard{"RING EXPORT"});
  const bool publishes = GENERATE(false, true);
  f.rig.reply(kNoMember, f.headers["RING EXPORT"].id, publishes ? ":1\r\n" : ":0\r\n");
  CHECK(sent_at_once() == (publishes ? 1 : 2));
  CHECK(f.heard(kNoMember).empty());
  protocol::Shared replaced;
  replaced.revision = replaced.scripts.revision = 100;
  f.rig.share(replaced);
  CHECK(sent_at_once() == 1);
}

TEST_CASE("Router: a publisher waits for the messages of a transaction on locks", "[publishers-wait]") {
  Pipelined f(concat("PUBLISH news 0\r\n", publishing_multi("lock:a"), publishing_multi("a")));
  CHECK(f.heard(kNoMember).empty());
  CHECK(f.answer(f.heard().at(0)).empty());
  REQUIRE(f.heard(kNoMember) == Heard{"EXEC"});
  f.rig.reply(kNoMember, f.headers["EXEC"].id, protocol::with_messages({{false, "news", "1"}}, "*0\r\n"));
  CHECK(f.heard() == Heard{"PUBLISH news"});
  CHECK(f.answer("PUBLISH news", ":1\r\n") == Heard{"EXEC"});
}

TEST_CASE("Router: a push or a message fails with the write before it, and a lock is released",
          "[signal-needs-write]") {
  Pipelined f(concat(GENERATE("SET a 1", "MSETNX a 1 b 1", "EVAL x 1 a"), "\r\n", GENERATE("RPUSH q 1", "PUBLISH q 1"),
                     "\r\nDEL mutex\r\n"));
  Heard later = f.answer(f.heard().at(0), protocol::error_reply(protocol::errors::kKeysInUse));
  f.rig.advance(1);
  std::ranges::copy(f.heard(), std::back_inserter(later));
  CHECK(later == Heard{"DEL mutex"});
  CHECK_THAT(f.rig.read(f.client), Catch::Contains("-TRYAGAIN an earlier write"));
  f.rig.send(f.client, "RPUSH q 2\r\n");
  CHECK(f.heard() == Heard{"RPUSH q"});
}

TEST_CASE("Router: XREAD reports an outage that has outlasted its own timeout", "[bounded-wait]") {
  Pipelined f(concat("XREAD BLOCK 100 STREAMS s ", GENERATE('$', '0'), "\r\n"));
  f.rig.advance(200);
  f.rig.advance(10'000);
  CHECK(f.rig.read(f.client) == test::kDown);
}

TEST_CASE("Router: reads between the writes of a pipeline get numbers, and leave with them", "[numbered-reads]") {
  Pipelined f("GET a\r\nSET a 1\r\nSTRLEN a\r\nINCR a\r\nTTL a\r\n");
  CHECK(f.heard() == Heard{"GET a"});
  CHECK(f.answer("GET a") == Heard{"SET a", "STRLEN a", "INCR a", "TTL a"});
  CHECK(f.headers["STRLEN a"].number == 2);
  CHECK(f.headers["INCR a"].number == 3);
  CHECK(f.headers["TTL a"].number == 0);
  f.answer("SET a");
  SECTION("a read that may have run keeps its number") {
    f.rig.break_link(1);
    f.rig.advance(200);
    CHECK(f.heard() == Heard{"STRLEN a"});
    CHECK(f.headers["STRLEN a"].number == 2);
  }
  SECTION("a read that was bounced loses it") {
    for (const char* name : {"STRLEN a", "INCR a", "TTL a"}) f.rig.bounce(1, f.headers[name].id);
    f.rig.advance(20);
    CHECK(f.heard() == Heard{"STRLEN a"});
    CHECK(f.headers["STRLEN a"].number == 0);
    CHECK(f.answer("STRLEN a") == Heard{"INCR a", "TTL a"});
  }
}

TEST_CASE("Router: reads from its own host, then from its zone, while that member keeps up", "[nearest-copy]") {
  test::Rig rig({.settings = {{Setting::failure_host, "h3"}, {Setting::failure_zone, "near"}}});
  protocol::TableMessage table = rig.chain_table({1, 2, 3});
  for (protocol::TableMember& member : table.members) {
    member.failure_host = concat('h', member.id);
    member.failure_zone = member.id == 1 ? "far" : "near";
  }
  rig.publish(table);
  const auto read = [&](int count) {
    for (int i = 0; i < count; ++i) rig.request(rig.connect(), {"GET", "a"});
  };
  read(100);
  const std::vector<test::Arrived> first = rig.requests(3);
  REQUIRE(first.size() == 100);
  SECTION("it cannot be reached") {
    for (const test::Arrived& one : first) rig.reply(3, one.header.id, "$-1\r\n");
    rig.accept_links(false);
    rig.break_link(3);
    read(10);
    CHECK(rig.requests(2).size() == 10);
  }
  SECTION("it is overloaded for a while") {
    rig.advance(20);
    rig.reply(3, first[0].header.id, "$-1\r\n");
    read(10);
    CHECK(rig.requests(3).empty());
    for (const test::Arrived& one : first) rig.reply(3, one.header.id, "$-1\r\n");
    read(1);
    CHECK(rig.requests(3).size() == 1);
  }
}

}  // namespace
}  // namespace chainring::router
