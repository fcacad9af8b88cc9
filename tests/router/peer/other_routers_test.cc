// Several routers are one Redis: what they ask each other, and what they make of the answers.
#include <string>
#include <vector>

#include "base/text.h"
#include "protocol/resp.h"
#include "router/peer/every_router.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

using namespace test;
using protocol::BetweenRouters;
using protocol::CommandId;
using Kind = BetweenRouters::Kind;
using Replies = std::vector<std::string>;

constexpr Incarnation kOtherRouter = 77;

std::string merged(CommandId command, const Replies& args, const Replies& replies) {
  return merge_routers(command, args, replies, protocol::RespVersion::resp2);
}

struct Routers : Rig {
  Routers() {
    publish(table({1}));
    static_cast<void>(said(1));
  }
  // The only call of the router since the last one.
  Said asked() {
    const std::vector<Said> calls = said(1);
    REQUIRE(calls.size() == 1);
    REQUIRE(calls[0].message.kind == Kind::call);
    return calls[0];
  }
  void pass_to(const Said& call, uint32_t routers) {
    say(1, {.kind = Kind::passed, .call = call.message.call, .routers = routers});
  }
  void answer(const Said& call, std::string_view reply) {
    say(1, {.kind = Kind::answer, .from = kOtherRouter, .call = call.message.call}, reply);
  }
  ConnId client = connect();
};

}  // namespace

TEST_CASE("Routers: ACL LOG has the newest entries of all of them, as maps in RESP3") {
  const auto entry = [](std::string_view head, std::string_view age, int time) {
    std::string text(head);
    for (int field = 0; field < 9; ++field) append_text(text, "$1\r\nf\r\n", field == 5 ? age : ":0\r\n");
    return concat(text, "$1\r\nt\r\n:", time, "\r\n");
  };
  const auto resp2 = [&](int time) { return entry("*20\r\n", "$3\r\n1.5\r\n", time); };
  const Replies logs = {concat("*2\r\n", resp2(30), resp2(10)), "-ERR other\r\n", concat("*1\r\n", resp2(20))};
  CHECK(merged(CommandId::acl_log, {"ACL", "LOG", "2"}, logs) == concat("*2\r\n", resp2(30), resp2(20)));
  CHECK(merge_routers(CommandId::acl_log, Replies{"ACL", "LOG", "1"}, logs, protocol::RespVersion::resp3) ==
        concat("*1\r\n", entry("%10\r\n", ",1.5\r\n", 30)));
}

TEST_CASE("Routers: the replies of all of them are one") {
  CHECK(merged(CommandId::client_list, {"CLIENT", "LIST"}, {"$4\r\na=1\n\r\n", "$0\r\n\r\n", "$4\r\nb=2\n\r\n"}) ==
        "$8\r\na=1\nb=2\n\r\n");
  CHECK(merged(CommandId::client_kill, {"CLIENT", "KILL", "TYPE", "normal"}, {":1\r\n", ":2\r\n"}) == ":3\r\n");
  const std::string missing = "-ERR No such client\r\n";
  CHECK(merged(CommandId::client_kill, {"CLIENT", "KILL", "a:1"}, {missing, "+OK\r\n"}) == "+OK\r\n");
  CHECK(merged(CommandId::client_kill, {"CLIENT", "KILL", "a:1"}, {missing, missing}) == missing);
  const std::string old = "*3\r\n:0\r\n:100\r\n:5\r\n";
  const std::string later = "*3\r\n:0\r\n:101\r\n:5\r\n";
  const Replies logs = {concat("*1\r\n", old), concat("*1\r\n", later)};
  CHECK(merged(CommandId::slowlog_get, {"SLOWLOG", "GET"}, logs) == concat("*2\r\n", later, old));
  CHECK(merged(CommandId::slowlog_get, {"SLOWLOG", "GET", "1"}, logs) == concat("*1\r\n", later));
}

TEST_CASE("Router: a command about clients is answered when all routers have, or have said nothing for long") {
  Routers rig;
  rig.request(rig.client, {"CLIENT", "KILL", "TYPE", "pubsub"});
  rig.request(rig.client, {"PING"});
  const Rig::Said call = rig.asked();
  CHECK(call.args == Replies{"CLIENT", "KILL", "TYPE", "pubsub"});
  rig.answer(call, ":2\r\n");  // it may overtake the node's message
  CHECK(rig.read(rig.client).empty());
  SECTION("all of them") {
    rig.pass_to(call, 2);
    CHECK(rig.read(rig.client).empty());
    rig.answer(call, ":3\r\n");
    CHECK(rig.read(rig.client) == ":5\r\n+PONG\r\n");
    rig.answer(call, ":4\r\n");  // too late
    CHECK(rig.read(rig.client).empty());
  }
  SECTION("the links are slow") {
    rig.advance(200);
    rig.pass_to(call, 2);
    rig.advance(200);
    rig.answer(call, ":3\r\n");
    CHECK(rig.read(rig.client) == ":5\r\n+PONG\r\n");
  }
  SECTION("one is silent") {
    rig.pass_to(call, 2);
    rig.advance(300);
    CHECK(rig.read(rig.client) == ":2\r\n+PONG\r\n");
  }
  SECTION("the node was lost before it passed the command on") {
    rig.advance(300);
    CHECK(rig.read(rig.client).empty());
    const Rig::Said again = rig.asked();
    rig.pass_to(again, 1);
    rig.answer(again, ":1\r\n");
    CHECK(rig.read(rig.client) == ":1\r\n+PONG\r\n");
  }
}

TEST_CASE("Router: a command about clients waits a moment for the first link to a node") {
  Rig rig;
  const ConnId client = rig.connect();
  rig.request(client, {"CLIENT", "KILL", "TYPE", "pubsub"});
  CHECK(rig.read(client).empty());
  SECTION("the link opens") {
    rig.publish(rig.table({1}));
    const std::vector<Rig::Said> calls = rig.said(1);
    REQUIRE(calls.size() == 1);
    rig.say(1, {.kind = Kind::passed, .call = calls[0].message.call, .routers = 1});
    rig.say(1, {.kind = Kind::answer, .from = kOtherRouter, .call = calls[0].message.call}, ":2\r\n");
    CHECK(rig.read(client) == ":2\r\n");
  }
  SECTION("no link opens") {
    rig.advance(300);
    CHECK(rig.read(client) == ":0\r\n");
  }
}

TEST_CASE("Router: a client that is here is not looked for elsewhere, nor is anybody asked about a wrong command") {
  Routers rig;
  const ConnId victim = rig.connect();
  rig.request(victim, {"CLIENT", "ID"});
  const std::string id = rig.read(victim).substr(1);
  rig.request(rig.client, {"CLIENT", "KILL", "ID", std::string_view(id).substr(0, id.size() - 2)});
  CHECK(rig.read(rig.client) == ":1\r\n");
  rig.request(rig.client, {"CLIENT", "KILL", "TYPE", "normal", "SKIPME"});
  CHECK(rig.read(rig.client) == "-ERR syntax error\r\n");
  CHECK(rig.said(1).empty());
}

TEST_CASE("Router: it does not execute a quarantined command for another router", "[router-crash-once]") {
  Routers rig;
  const std::vector<std::string_view> args = {"CLIENT", "LIST"};
  rig.report_crash(1, {7, "router r3", "client|list", session::digest_of(args).hash, protocol::kQuarantineMs});
  rig.say(1, {.kind = Kind::call, .from = kOtherRouter, .call = 5}, protocol::request_bytes(args));
  CHECK(rig.said(1).at(0).tail.starts_with("-QUARANTINED"));
}

TEST_CASE("Router: many calls of other routers are answered over several turns", "[clients-yield]") {
  constexpr size_t kCalls = 600;
  Routers rig;
  std::string frames;
  for (uint64_t call = 1; call <= kCalls; ++call) {
    protocol::append_frame(frames, {protocol::FrameType::between_routers},
                           protocol::BetweenRouters{.kind = Kind::call, .from = kOtherRouter, .call = call},
                           "SLOWLOG LEN\r\n");
  }
  rig.transport.receive(rig.link(1), frames);
  rig.router->turn({rig.now()}, rig.transport.take_events());
  CHECK(rig.router->next_wake() <= rig.now());
  rig.turn();
  CHECK(rig.said(1).size() == kCalls);
}

TEST_CASE("Router: it executes what concerns its clients for others, and nothing else") {
  Routers rig;
  const auto ask = [&](const std::vector<std::string_view>& args) {
    rig.say(1, {.kind = Kind::call, .from = kOtherRouter, .call = 5}, protocol::request_bytes(args));
    const auto answers = rig.said(1);
    REQUIRE(answers.size() == 1);
    CHECK(answers[0].message.kind == Kind::answer);
    CHECK(answers[0].message.to == kOtherRouter);
    CHECK(answers[0].message.call == 5);
  };
  ask({"CLIENT", "KILL", "TYPE", "normal"});
  CHECK(rig.transport.state(rig.client) != FakeTransport::State::open);
  ask({"CONFIG", "SET", "maxmemory", "1"});
  rig.request(rig.connect(), {"PING"});
  const ConnId other = rig.connect();
  rig.request(other, {"CONFIG", "GET", "maxmemory"});
  CHECK(rig.read(other).ends_with("$1\r\n0\r\n"));
}

TEST_CASE("Router: another router's client is told of changed keys, until it has been told or nobody has it") {
  Routers rig;
  const std::string key = key_in(0);
  rig.request(rig.client, {"HELLO", "3"});
  rig.request(rig.client, {"CLIENT", "TRACKING", "ON", "REDIRECT", "777"});
  const Rig::Said search = rig.asked();
  CHECK(search.args == Replies{"CLIENT", "LIST", "ID", "777"});
  rig.pass_to(search, 1);
  rig.answer(search, "$6\r\nid=777\r\n");
  CHECK(rig.read(rig.client).ends_with("+OK\r\n"));
  const Rig::Said greeting = rig.said(1).at(0);
  CHECK(decode<protocol::Redirected>(greeting.tail).value().keys.empty());
  rig.answer(greeting, ":1\r\n");

  // The next message that the router sends.
  const auto next_message = [&] {
    const std::vector<Rig::Said> messages = rig.said(1);
    REQUIRE(messages.size() == 1);
    CHECK(messages[0].message.kind == Kind::redirected);
    const auto redirected = decode<protocol::Redirected>(messages[0].tail);
    REQUIRE(redirected.has_value());
    CHECK(redirected->told == 777);
    CHECK(redirected->keys == Replies{key});
    return messages[0];
  };
  const auto change = [&] {
    rig.request(rig.client, {"GET", key});
    rig.reply(1, rig.requests(1).at(0).header.id, "$1\r\nv\r\n");
    CHECK(rig.read(rig.client) == "$1\r\nv\r\n");
    rig.invalidate(1, key);
  };
  change();
  CHECK(next_message().message.to == kOtherRouter);
  rig.advance(300);  // whoever has passed it on was lost
  Rig::Said again = next_message();
  CHECK(again.message.to == 0);
  if (GENERATE(false, true)) {  // on slow links, the wait grows until an answer is in time
    rig.advance(300);
    again = next_message();
    rig.advance(400);
  }
  rig.pass_to(again, 2);
  rig.answer(again, ":0\r\n");
  rig.answer(again, ":1\r\n");
  rig.advance(1000);
  CHECK(rig.said(1).empty());

  change();
  const Rig::Said known = next_message();
  CHECK(known.message.to == kOtherRouter);  // it has had the client
  rig.pass_to(known, 0);                    // and is gone
  for (int round = 0; round < 2; ++round) {
    CHECK(rig.read(rig.client).empty());
    const Rig::Said search_again = next_message();
    CHECK(search_again.message.to == 0);
    rig.pass_to(search_again, 1);
    rig.answer(search_again, ":0\r\n");
  }
  CHECK(rig.read(rig.client) == ">2\r\n$21\r\ntracking-redir-broken\r\n:777\r\n");
  CHECK(rig.said(1).empty());
}

TEST_CASE("Router: it tells its client of keys that another router's client caches") {
  Routers rig;
  rig.request(rig.client, {"HELLO", "3"});
  static_cast<void>(rig.read(rig.client));
  rig.request(rig.client, {"CLIENT", "ID"});
  const uint64_t id = std::stoull(rig.read(rig.client).substr(1));
  const auto answer_to = [&](uint64_t told) {
    const protocol::Redirected redirected{.reader = 5, .told = told, .keys = {"k"}};
    rig.say(1, {.kind = Kind::redirected, .from = kOtherRouter, .call = 9}, encode(redirected));
    const std::vector<Rig::Said> answers = rig.said(1);
    REQUIRE(answers.size() == 1);
    CHECK(answers[0].message.kind == Kind::answer);
    CHECK(answers[0].message.to == kOtherRouter);
    CHECK(answers[0].message.call == 9);
    return answers[0].tail;
  };
  CHECK(answer_to(id + 1) == ":-1\r\n");  // it would be a client of this router
  CHECK(answer_to(id + (uint64_t{1} << 32)) == ":0\r\n");
  CHECK(rig.read(rig.client).empty());
  CHECK(answer_to(id) == ":1\r\n");
  CHECK(rig.read(rig.client) == ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n");
}

TEST_CASE("Router: the target of a redirection is closed when the other router is down", "[redirect-closes]") {
  using State = protocol::ListedRouter::State;
  Routers rig;
  const protocol::ListedRouter source{"127.0.0.1", 7001}, third{"127.0.0.1", 7002};
  const auto list = [&](State of_source, State of_third) {
    protocol::RouterList routers{true, {source, third}};
    routers.routers[0].state = of_source;
    routers.routers[1].state = of_third;
    std::string frame;
    protocol::append_frame(frame, {protocol::FrameType::routers, kWireVersion}, routers, {});
    rig.send(rig.leader(), frame);
    return rig.transport.state(rig.client) == FakeTransport::State::open;
  };
  list(State::healthy, State::healthy);
  rig.request(rig.client, {"HELLO", "3"});
  static_cast<void>(rig.read(rig.client));
  rig.request(rig.client, {"CLIENT", "ID"});
  const protocol::Redirected greeting{
      protocol::address_id(source), std::stoull(rig.read(rig.client).substr(1)), false, {}};
  rig.say(1, {.kind = Kind::redirected, .from = kOtherRouter, .call = 9}, encode(greeting));
  CHECK(rig.read(rig.client).empty());
  CHECK(list(State::healthy, State::down));
  CHECK_FALSE(list(State::down, State::healthy));
}

TEST_CASE("Router: MONITOR shows what others ask, and others are shown what is asked here") {
  Routers rig;
  rig.say(1, {.kind = Kind::monitors, .from = kOtherRouter});
  const ConnId asking = rig.connect();
  rig.request(asking, {"GET", "k"});
  auto shown = rig.said(1);
  REQUIRE(shown.size() == 1);
  CHECK(shown[0].message.kind == Kind::monitored);
  CHECK(shown[0].message.to == kOtherRouter);
  rig.advance(4000);
  rig.request(asking, {"GET", "k"});
  CHECK(rig.said(1).empty());  // nobody has asked for it again

  rig.request(rig.client, {"MONITOR"});
  CHECK(rig.read(rig.client) == "+OK\r\n");
  shown = rig.said(1);
  REQUIRE(shown.size() == 1);
  CHECK(shown[0].message.kind == Kind::monitors);
  rig.say(1, {.kind = Kind::monitored, .from = kOtherRouter}, "+a line\r\n");
  CHECK(rig.read(rig.client) == "+a line\r\n");
}

TEST_CASE("Routers: they talk through no node that only joins or leaves, because another one may lack that link") {
  Rig rig;
  protocol::TableMessage table = rig.chain_table({1, 2, 3});
  table.ranges[0].chain = {1, 2};
  table.ranges[0].goal = {2, 3};
  rig.publish(table);
  for (int call = 0; call < 3; ++call) rig.request(rig.connect(), {"CLIENT", "LIST"});
  CHECK(rig.said(2).size() == 3);
}

}  // namespace chainring::router
