// Requests that wait at a node until their replies have room.
#include "tests/node/scene.h"
#include "tests/node/transaction/part.h"

namespace chainring::node::test {
namespace {

struct FlowScene : Scene {
  using Ids = std::vector<uint64_t>;

  FlowScene() {
    serve({kSelf});
    ask(link, 1, {"SET", "page", std::string(300'000, 'x')}, 1);
    REQUIRE(answered() == Ids{1});
  }
  void abandon(const Ids& ids) { send(link, protocol::FrameType::abandoned_reads, protocol::AbandonedReads{ids}); }
  // Reads the link until nothing comes any more.
  Ids answered() {
    Ids ids;
    for (settle(); net.unsent(link) > 0; settle()) {
      for (const std::string& reply : replies(link)) {
        ids.push_back(std::stoull(reply));
        if (reply.find("-TRYAGAIN") != std::string::npos) skipped.push_back(ids.back());
      }
    }
    return ids;
  }
  // The router reads so many bytes, and the replies of other work take their place at once.
  void read_and_refill(size_t bytes) {
    net.output(link)->append(bytes, 'x');
    net.take_output(link, bytes);
    pass(50'000);
  }

  const ConnId link = router();
  Ids skipped;
};

TEST_CASE_METHOD(FlowScene, "AcceptedLinks: abandoned reads in the input are skipped, and writes never",
                 "[abandoned-reads]") {
  for (uint64_t id = 2; id <= 5; ++id) ask_any(link, id, {"GET", "page"});
  ask(link, 6, {"APPEND", "a", "1"}, 1);
  abandon({2, 4, 5, 6});  // the first has run already
  CHECK(answered() == Ids{2, 3, 4, 5, 6});
  CHECK(skipped == Ids{4, 5});
}

TEST_CASE_METHOD(FlowScene, "RequestScheduler: parked reads run only while their replies have room",
                 "[work-needs-room][abandoned-reads]") {
  ask(link, 2, {"EVAL", "for i = 1, 5000000 do end -- {page}", "1", "page"}, 2);
  for (uint64_t id = 3; id <= 20; ++id) ask(link, id, {"GET", "page"});
  REQUIRE(net.unsent(link) == 0);
  settle();
  CHECK(net.unsent(link) > 300'000);
  CHECK(net.unsent(link) < 600'000);
  abandon({10, 11});
  CHECK(answered().size() == 19);
  CHECK(skipped == Ids{10, 11});
}

TEST_CASE_METHOD(FlowScene, "RequestScheduler: a parked read runs although other work keeps its link full",
                 "[oldest-passes]") {
  ask(link, 2, {"EVAL", "for i = 1, 5000000 do end -- {page}", "1", "page"}, 2);
  for (uint64_t id = 3; id <= 5; ++id) ask(link, id, {"GET", "page"});
  settle();
  const auto replies_after = [this](size_t bytes) {
    read_and_refill(bytes);
    return net.unsent(link) / 300'000;
  };
  CHECK(replies_after(1) == 1);
  CHECK(replies_after(200'000) == 1);
  CHECK(replies_after(200'000) == 2);
  CHECK(replies_after(400'000) == 2);
  CHECK(replies_after(400'000) == 3);
}

TEST_CASE_METHOD(FlowScene, "AcceptedLinks: on a full link, a new request has its turn before parked ones",
                 "[oldest-passes]") {
  ask(link, 2, {"EVAL", "for i = 1, 5000000 do end -- {page}", "1", "page"}, 2);
  for (uint64_t id = 3; id <= 20; ++id) ask(link, id, {"GET", "page"});
  settle();
  pass(50'000);
  ask(link, 21, {"INCRBY", "small", "12345"}, 1);
  for (int read = 0; read < 6; ++read) read_and_refill(100'000);
  const std::string output = net.take_output(link);
  REQUIRE(output.find("$300000") != std::string::npos);
  CHECK(output.find(":12345") < output.find("$300000"));
}

TEST_CASE_METHOD(FlowScene, "AcceptedLinks: a node reports a queue only while it moves", "[queue-is-no-failure]") {
  for (uint64_t id = 2; id <= 7; ++id) ask_any(link, id, {"GET", "page"});
  pass(kSecond);
  const auto count_reports = [this] {
    return std::ranges::count(frames(link), protocol::FrameType::busy, &Frame::type);
  };
  CHECK(count_reports() == 0);
  for (int round = 0; round < 2; ++round) {
    pass(50'000);
    CHECK(count_reports() == round);
  }
}

// A reply may have 4 MiB.
struct BudgetScene : Scene {
  static Settings with_budget() {
    Settings settings = node_settings();
    settings.set_system_memory({kNodeBaseBytes + (20 << 20), true});
    REQUIRE(settings.set(Setting::maxmemory, "auto").ok());
    return settings;
  }
  static std::string often(std::string_view text) {
    std::string all;
    for (int i = 0; i < 100; ++i) all.append(text);
    return all;
  }

  BudgetScene() : Scene(with_budget()) {
    serve({kSelf});
    REQUIRE(run("SETRANGE v 199999 x") == ":200000\r\n");
  }
  // Returns the beginning of the replies.
  std::string run(std::string_view lines) {
    std::string said = say(conn, lines);
    settle();
    return said.append(net.take_output(conn)).substr(0, 100);
  }
  std::string eval(std::string_view script) { return run(concat("EVAL \"", script, "\" 1 v")); }

  const ConnId conn = client();
};

TEST_CASE_METHOD(BudgetScene, "DirectClients: long replies wait while unread ones fill the budget, and short ones pass",
                 "[reply-room]") {
  const ConnId small = client();
  REQUIRE(say(small, "SETRANGE page 99999 x") == ":100000\r\n");
  std::vector<ConnId> readers(40);
  const std::string_view command = GENERATE("GET page\r\n", "GETEX page EX 99\r\n");
  for (ConnId& reader : readers) net.receive(reader = client(), command);
  settle();
  size_t received = 0;
  for (const ConnId reader : readers) received += net.unsent(reader);
  CHECK(std::cmp_less(received, with_budget().memory_budget().clients));
  CHECK(say(small, "INCR small") == ":1\r\n");
  received = 0;
  for (size_t round = 0; round < readers.size(); ++round, pass(20'000)) {
    for (const ConnId reader : readers) received += net.take_output(reader).size();
  }
  CHECK(received == readers.size() * 100'011);
}

TEST_CASE_METHOD(BudgetScene, "DirectClients: KEYS waits for room only if its reply is long", "[reply-room]") {
  const ConnId small = client();
  for (int i = 0; i < 100; ++i)
    REQUIRE(say(small, concat("SET {long}", 100 + i, std::string(991, 'k'), " 1")) == "+OK\r\n");
  std::vector<ConnId> readers(40);
  for (ConnId& reader : readers) net.receive(reader = client(), "KEYS {long}*\r\n");
  settle();
  size_t received = 0;
  for (const ConnId reader : readers) received += net.unsent(reader);
  CHECK(std::cmp_less(received, with_budget().memory_budget().clients));
  net.receive(small, "KEYS none*\r\n");
  settle();
  CHECK(net.take_output(small) == "*0\r\n");
  received = 0;
  for (size_t round = 0; round < readers.size(); ++round, pass(20'000)) {
    for (const ConnId reader : readers) received += net.take_output(reader).size();
  }
  CHECK(received == readers.size() * (6 + 100 * 1009));
}

TEST_CASE_METHOD(BudgetScene, "LongExecutions: a reply that outgrows the budget is rolled back", "[reply-fits]") {
  run(concat("MULTI\r\nINCR {v}n", often("\r\nGET v")));
  CHECK_THAT(run("EXEC"), Catch::StartsWith("-OOM "));
  for (const std::string& script :
       {concat("local v = redis.call('get', 'v') return {", often("v,"), "}"),
        concat("redis.pcall('mget'", often(",'v'"), ")"), concat("return #string.rep('x', 2e7)")}) {
    CHECK_THAT(eval(concat("redis.call('incr', '{v}n') ", script)), Catch::StartsWith("-OOM "));
  }
  CHECK(run("EXISTS {v}n") == ":0\r\n");
}

TEST_CASE_METHOD(BudgetScene, "LongExecutions: scripts that arrive together share the budget", "[auto-fits]") {
  std::vector<ConnId> clients(100);
  for (ConnId& one : clients) one = client();
  turn();
  for (const ConnId one : clients) net.receive(one, concat("EVAL \"return #('x'):rep(1e6)\" 1 key", one, "\r\n"));
  turn();
  const auto answered = std::ranges::count_if(clients, [&](ConnId one) { return net.unsent(one) > 0; });
  CHECK(node.store().executions.suspended().size() + static_cast<size_t>(answered) < 20);
  settle();
  for (const ConnId one : clients) CHECK(net.take_output(one) == ":1000000\r\n");
}

TEST_CASE("LongExecutions: a transaction does not delete a value that it could not return", "[reply-fits]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId conn = scene.client();
  const auto run = [&](std::string_view lines) {
    std::string said = scene.say(conn, lines);
    scene.settle();
    return said.append(scene.net.take_output(conn));
  };
  std::string commands = concat("MGET", BudgetScene::often(" v"), "\r\n");
  std::string length;
  SECTION("The value was there before.") { length = run("SETRANGE v 5999999 x"); }
  SECTION("The transaction makes the value long.") {
    length = run("APPEND v x");
    commands.insert(0, "SETRANGE v 5999999 x\r\n");
  }
  SECTION("SET and SUBSTR return the value.") {
    length = run("SETRANGE v 69999999 x");
    commands = "SUBSTR v 0 -1\r\nSUBSTR v 0 -1\r\nSET v 1 NX GET\r\nSET v 1 GET\r\n";
  }
  run(concat("MULTI\r\n", commands, "DEL v"));
  CHECK((run("EXEC") == protocol::error_reply(protocol::errors::kReplyTooLong)));
  CHECK(run("STRLEN v") == length);
}

TEST_CASE_METHOD(BudgetScene, "LongExecutions: one command cannot repeat a value beyond the budget", "[reply-fits]") {
  eval("local v = redis.call('get', 'v') redis.call('hset', '{v}h', 'f', v) redis.call('sadd', '{v}s', v)");
  run(concat("RPUSH {v}l", often(" h")));
  for (const std::string& command : {concat("MGET", often(" v")), concat("HMGET {v}h", often(" f")),
                                     concat("HGETEX {v}h EX 9 FIELDS 100", often(" f")),
                                     concat("SRANDMEMBER {v}s -100"), concat("SORT {v}l BY nosort GET {v}*->f")}) {
    INFO(command);
    CHECK_THAT(run(command), Catch::StartsWith("-OOM "));
  }
  CHECK(run("HTTL {v}h FIELDS 1 f") == "*1\r\n:-1\r\n");
  run("SETRANGE v 5999999 x");
  CHECK_THAT(run("GET v"), Catch::StartsWith("$6000000"));
}

// The budget is 1 MiB. Neither the reply on the link nor the held one fills it alone.
TEST_CASE("TransactionLeader: no attempt begins while held replies would fill the link", "[work-needs-room]") {
  Scene scene(BudgetScene::with_budget());
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  const ConnId link = scene.router();
  scene.say(scene.client(), "SETRANGE v 899999 x");
  scene.acknowledge(successor, protocol::slot_of("v"), 1);
  scene.ask(link, 1, {"GETRANGE", "v", "0", "199999"});
  scene.say(scene.client(), "APPEND v x");
  REQUIRE(scene.say(scene.client(), "GET v").empty());

  protocol::Request request;
  request.id = 2;
  request.epoch = 1;
  request.slot = protocol::slot_of("a");
  request.flags = protocol::kRequestTransaction | protocol::kRequestSpans;
  scene.send(link, FrameType::request, request, work({{"EXISTS", "a"}, {"EXISTS", "b"}}));
  const auto read_link = [&] {
    scene.pass(50'000);
    scene.settle();
    return scene.replies(link);
  };
  const Said first = read_link();
  REQUIRE(first.size() == 2);
  CHECK(first.back() == "2 8 1 ");  // It is in line.
  CHECK(read_link() == Said{"2 0 1 *2\r\n:0\r\n:0\r\n"});
}

}  // namespace
}  // namespace chainring::node::test
