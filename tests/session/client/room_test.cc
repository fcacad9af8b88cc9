// The windows of clients, and the budget that they share.
#include "session/client/room.h"

#include "base/text.h"
#include "session/pubsub/subscriptions.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

// Its clients have a budget of 4 MiB.
struct RoomRig : Rig {
  static constexpr size_t kBudget = size_t{4} << 20;

  RoomRig() {
    settings.set_system_memory({kOtherProcessBaseBytes + 4 * int64_t{kBudget}, true});
    set(Setting::maxmemory, "auto");
    turn();
  }
  ConnId subscriber(std::string_view command = "SUBSCRIBE news") {
    const ConnId conn = connect();
    ask(conn, command);
    clients.subscriptions().known(clients.subscriptions().take_changes().value().version);
    transport.take_output(conn);
    return conn;
  }
  void publish(size_t count, std::string_view text) {
    while (count-- > 0) clients.subscriptions().deliver({protocol::ChannelKind::channel, "news", text});
    pass(20 * kMicrosPerMilli);
  }
  // Sends as a socket would, up to the point where the process stops reading.
  void feed(ConnId conn, std::string_view& bytes, size_t bytes_max = SIZE_MAX) {
    constexpr size_t kSegment = 16384;
    for (size_t fed = 0; !bytes.empty() && fed < bytes_max && transport.reading(conn); fed += kSegment) {
      transport.receive(conn, bytes.substr(0, kSegment));
      bytes.remove_prefix(std::min(kSegment, bytes.size()));
      turn();
    }
  }
};

// The size at which a window settles, on a link that takes `each` for a request of 100 kB.
size_t settled_window(Micros delay, Micros each) {
  Window window;
  std::deque<std::pair<Micros, Micros>> in_flight;  // when each request left, and when it is answered
  Micros now = 0, free_at = 0;
  for (uint64_t head = 0; head < 2000;) {
    while (!window.is_full(in_flight.size())) {
      free_at = std::max(free_at, now) + each;
      in_flight.emplace_back(now, free_at + delay);
      window.add_requests(100'000, head + in_flight.size());
    }
    window.note_full(head, in_flight.size(), now);
    const auto [sent_at, answered_at] = in_flight.front();
    in_flight.pop_front();
    now = answered_at;
    window.advance(++head, in_flight.size(), now - sent_at, now);
  }
  return window.size();
}

TEST_CASE("Window: it fills a distant link, and builds little queue on a slow one", "[client-window]") {
  CHECK(settled_window(8000, 100) > 8'000'000);
  CHECK(settled_window(100, 800) < 1'000'000);
  CHECK(settled_window(100, 20'000) < 400'000);
}

// The most short requests that a window has in flight when it has settled, and the longest wait of one in microseconds.
std::pair<size_t, Micros> settled_pipeline(Micros delay, Micros each) {
  Window window;
  std::deque<std::pair<Micros, Micros>> in_flight;
  Micros now = 0, free_at = 0, longest = 0;
  size_t most = 0;
  for (uint64_t head = 0; head < 200'000;) {
    if (head == 100'000) most = static_cast<size_t>(longest = 0);
    while (!window.is_full(in_flight.size())) {
      free_at = std::max(free_at, now) + each;
      in_flight.emplace_back(now, free_at + delay);
      window.add_requests(100, head + in_flight.size());
    }
    window.note_full(head, in_flight.size(), now);
    most = std::max(most, in_flight.size());
    const auto [sent_at, answered_at] = in_flight.front();
    in_flight.pop_front();
    now = answered_at;
    longest = std::max(longest, now - sent_at);
    window.advance(++head, in_flight.size(), now - sent_at, now);
  }
  return {most, longest};
}

TEST_CASE("Window: it takes more short requests only while they build little queue", "[client-window]") {
  const auto [distant, wait] = settled_pipeline(4000, 1);
  CHECK(distant >= 4000);
  CHECK(wait <= 6500);

  CHECK(settled_pipeline(20'000, 1).first == Window::kRequestsMax);
  CHECK(settled_pipeline(100, 1).first == Window::kFirstRequests);
  CHECK(settled_pipeline(4000, 20).first == Window::kFirstRequests);
}

TEST_CASE("Clients: a window grows only as far as the budget could take a reply to each request", "[client-window]") {
  const auto [budget, expected] = GENERATE(table<int64_t, size_t>({{4, 1024}, {32, 2048}, {1024, 8192}}));
  Rig rig;
  rig.settings.set_system_memory({kOtherProcessBaseBytes + 4 * (budget << 20), true});
  rig.set(Setting::maxmemory, "auto");
  rig.backend.at_once = false;
  std::string pipeline;
  for (int i = 0; i < 50'000; ++i) pipeline += request("GET k");
  rig.send(rig.connect(), pipeline);
  size_t answered = 0, most = 0;
  while (answered < rig.backend.seen.size()) {
    const size_t sent = rig.backend.seen.size();
    most = std::max(most, sent - answered);
    rig.pass(4 * kMicrosPerMilli);
    while (answered < sent) rig.clients.complete(rig.backend.seen[answered++].ticket, "$-1\r\n");
    rig.turn();
  }
  CHECK(most <= expected);
  CHECK(most > expected - kTurnRequestsMax);
}

TEST_CASE("Clients: long replies narrow a client's window, and short ones widen it again", "[client-window]") {
  Rig rig;
  const ConnId client = rig.connect();
  for (int i = 0; i < 20; ++i) rig.send(client, request({"SET", "k", std::string(200'000, 'v')}));
  rig.backend.at_once = false;
  rig.backend.seen.clear();
  for (int i = 0; i < 500; ++i) rig.send(client, request("GET k"));
  CHECK(rig.backend.seen.size() == 5);
  for (size_t i = 0; i < 50; ++i) {
    rig.clients.complete(rig.backend.seen.at(i).ticket, "$-1\r\n");
    rig.turn();
  }
  CHECK(rig.backend.seen.size() == 500);
}

TEST_CASE_METHOD(RoomRig, "Room: heavy clients take turns within the budget, and a small one passes",
                 "[work-needs-room][oldest-passes]") {
  backend.answer = [](const ClientRequest&) { return "+OK\r\n"; };
  backend.transaction_reply = "*0\r\n";
  std::string bytes;
  SECTION("long values") { bytes = request({"SET", "k", std::string(1'000'000, 'v')}); }
  SECTION("values that need most of the budget") { bytes = request({"SET", "k", std::string(3'000'000, 'v')}); }
  SECTION("transactions, whose size is not known beforehand") {
    bytes = request("MULTI");
    for (int i = 0; i < 300; ++i) bytes += request({"SET", "k", std::string(2000, 'v')});
    bytes += request("EXEC");
  }
  std::map<ConnId, std::string_view> unsent;
  for (int i = 0; i < 20; ++i) unsent[connect()] = bytes;
  const ConnId small = connect();
  size_t most = 0, asked = 0;
  while (backend.seen.size() + backend.transactions.size() < asked + unsent.size()) {
    REQUIRE(++asked < 2000);
    REQUIRE(ask(small, "GET k") == "+OK\r\n");
    for (auto& [conn, rest] : unsent) {
      feed(conn, rest, 100'000);
      transport.take_output(conn);
      most = std::max(most, clients.bytes_in_flight());
    }
    pass(kMicrosPerMilli);
  }
  CHECK(most < kBudget);
  CHECK(clients.count() == unsent.size() + 1);
}

TEST_CASE_METHOD(RoomRig, "Room: with maxmemory in bytes, requests that exceed the budget run one after the other",
                 "[work-needs-room]") {
  set(Setting::maxmemory, GENERATE("0", "100mb"));
  backend.answer = [](const ClientRequest&) { return "+OK\r\n"; };
  const std::string bytes = request({"SET", "k", std::string(2 * kBudget, 'v')});
  std::map<ConnId, std::string_view> unsent;
  for (int i = 0; i < 3; ++i) unsent[connect()] = bytes;
  for (size_t round = 0; backend.seen.size() < unsent.size(); ++round) {
    REQUIRE(round < 2000);
    for (auto& [conn, rest] : unsent) feed(conn, rest, 100'000);
    REQUIRE(clients.bytes_in_flight() < 3 * kBudget);
    pass(kMicrosPerMilli);
  }
}

TEST_CASE_METHOD(RoomRig, "Room: with maxmemory in bytes, one pausing reader holds up nobody and stays",
                 "[only-stalled-closed]") {
  set(Setting::maxmemory, "100mb");
  backend.answer = [](const ClientRequest& asked) {
    return concat('+', std::string(asked.args[1] == "long" ? 2 * kBudget : 1, 'v'), "\r\n");
  };
  transport.receive(connect(), request("GET long"));
  for (int second = 0; second < 10; ++second) pass(kMicrosPerSecond);
  REQUIRE(clients.bytes_in_flight() > kBudget);
  CHECK(ask(connect(), "GET short") == "+v\r\n");
  CHECK(clients.count() == 2);
}

TEST_CASE_METHOD(RoomRig, "ReadAhead: a client can send its whole pipeline before it reads", "[read-ahead]") {
  const bool has_budget = GENERATE(true, false);
  if (!has_budget) set(Setting::maxmemory, "0");
  const std::string reply = concat("+", std::string(10'000, 'v'), "\r\n");
  backend.answer = [&](const ClientRequest&) { return std::string(reply); };
  constexpr size_t kRequests = 5000;
  std::string pipeline;
  for (size_t i = 0; i < kRequests; ++i) pipeline += request({"GET", std::string(100, 'k')});
  const ConnId client = connect();
  const auto send_pipeline = [&] {
    std::string_view rest = pipeline;
    for (int i = 0; i < 1000 && !rest.empty(); ++i, pass(kMicrosPerMilli)) feed(client, rest);
    return rest.empty();
  };
  REQUIRE(send_pipeline());
  CHECK(backend.seen.size() < kRequests);
  size_t received = 0;
  for (int i = 0; i < 1000; ++i, pass(kMicrosPerMilli)) received += transport.take_output(client).size();
  CHECK(received == kRequests * reply.size());

  // A client that never reads cannot send without end.
  while (has_budget && send_pipeline()) REQUIRE(transport.input(client).size() < kBudget);
}

TEST_CASE_METHOD(RoomRig, "ReadAhead: pipelines that do not fit together take turns", "[read-ahead]") {
  const std::string value(20'000, 'v'), reply = concat("+", value, "\r\n");
  backend.answer = [&](const ClientRequest&) { return std::string(reply); };
  constexpr size_t kRequests = 50, kClients = 30;
  std::string pipeline;
  for (size_t i = 0; i < kRequests; ++i) pipeline += request({"GETSET", "k", value});
  std::map<ConnId, std::string_view> unsent;
  for (size_t i = 0; i < kClients; ++i) unsent[connect()] = pipeline;
  size_t received = 0, most = 0;
  for (int round = 0; received < kClients * kRequests * reply.size(); ++round, pass(10 * kMicrosPerMilli)) {
    REQUIRE(round < 3000);
    REQUIRE(clients.count() == kClients);
    for (auto& [conn, rest] : unsent) {
      feed(conn, rest, 50'000);
      if (rest.empty()) received += transport.take_output(conn).size();
    }
    most = std::max(most, clients.bytes_in_flight());
  }
  CHECK(most < kBudget * 3 / 2);
}

TEST_CASE_METHOD(RoomRig, "Clients: one message for many clients cannot outgrow the budget", "[work-needs-room]") {
  for (int i = 0; i < 100; ++i) static_cast<void>(connect());
  const std::string message(200'000, 'v');
  for (const Client* const client : clients.connections().oldest_first()) clients.push(client->id, message);
  CHECK(clients.bytes_in_flight() < 2 * kBudget);
  CHECK(clients.bytes_in_flight() > kBudget);
}

TEST_CASE_METHOD(RoomRig, "Room: a message counts once for all its subscribers", "[stored-once]") {
  const std::string text(GENERATE(1000, 10'000, 200'000), 'v');
  const bool has_patterns = GENERATE(false, true);
  const size_t count = 200'000 / text.size();
  std::map<ConnId, std::string> expected;
  for (std::string pattern = "n*"; expected.size() < 40; pattern += '*') {
    const ConnId conn = has_patterns ? subscriber("PSUBSCRIBE " + pattern) : subscriber();
    const std::string one =
        has_patterns ? request({"pmessage", pattern, "news", text}) : request({"message", "news", text});
    for (size_t i = 0; i < count; ++i) expected[conn] += one;
  }
  publish(count, text);
  CHECK(clients.connections().client_memory() < kBudget / 2);
  for (const auto& [conn, all] : expected) CHECK((transport.take_output(conn) == all));
  CHECK(clients.connections().messages().store().bytes() == 0);
}

TEST_CASE_METHOD(RoomRig, "Room: a message counts once while it waits for confirmations", "[stored-once]") {
  const std::string text(1'000'000, 'v');
  const std::array conns = {connect(), connect(), connect()};
  for (const ConnId conn : conns) ask(conn, "SUBSCRIBE news");
  publish(1, text);
  CHECK(clients.connections().client_memory() / text.size() == 1);
  clients.subscriptions().known(clients.subscriptions().take_changes().value().version);
  const std::string all =
      concat("*3\r\n", bulk("subscribe"), bulk("news"), ":1\r\n", request({"message", "news", text}));
  for (const ConnId conn : conns) CHECK((transport.take_output(conn) == all));
}

TEST_CASE_METHOD(RoomRig, "Room: a client is closed only if it stalls while others wait", "[only-stalled-closed]") {
  const std::string set = request({"SET", "k", std::string(3'000'000, 'v')});
  const ConnId first = connect();
  std::string_view rest = set;
  for (int i = 0; i < 2; ++i, pass(kMicrosPerMilli)) feed(first, rest, 500'000);
  pass(10 * kMicrosPerSecond);
  REQUIRE(open(first));

  const auto go_on = [&] { feed(first, rest, 1); };
  go_on();
  const ConnId second = connect();
  std::string_view other = set;
  feed(second, other);
  for (int i = 0; i < 10; ++i, pass(kMicrosPerSecond)) go_on();
  CHECK(open(first));
  CHECK(clients.waiting_for_room() == 1);
  pass(2 * kMicrosPerSecond);
  CHECK_FALSE(open(first));
  feed(second, other);
  CHECK(transport.take_output(second).size() > 3'000'000);
}

TEST_CASE_METHOD(RoomRig, "Room: no long request waits until another client has read its replies", "[reply-room]") {
  const std::string set = request({"SET", "k", std::string(3'000'000, 'v')});
  const std::array conns = {connect(), connect()};
  for (const ConnId conn : conns) {
    std::string_view rest = set;
    for (int i = 0; i < 2; ++i, pass(kMicrosPerMilli)) feed(conn, rest);
  }
  for (const ConnId conn : conns) CHECK(transport.take_output(conn).size() > 3'000'000);
}

TEST_CASE_METHOD(RoomRig, "Room: a stalled client with NO-EVICT stays if closing others makes room",
                 "[only-stalled-closed]") {
  const bool has_no_evict = GENERATE(true, false);
  const auto begin_request = [this](ConnId conn, size_t bytes) {
    const std::string set = request({"SET", "k", std::string(bytes, 'v')});
    std::string_view rest = set;
    feed(conn, rest, 100'000);
  };
  const ConnId chosen = connect(), other = connect();
  if (has_no_evict) REQUIRE(ask(chosen, "CLIENT NO-EVICT on") == "+OK\r\n");
  begin_request(chosen, 1'200'000);
  begin_request(other, 3'000'000);
  pass(kMicrosPerMilli);
  begin_request(connect(), 3'000'000);
  REQUIRE(clients.waiting_for_room() == 1);
  pass(2 * kMicrosPerSecond);
  CHECK_FALSE(open(other));
  CHECK(open(chosen) == has_no_evict);
}

TEST_CASE_METHOD(RoomRig, "Room: a sender that pauses with little of the budget gets more time",
                 "[only-stalled-closed]") {
  const std::string small = request({"SET", "k", std::string(500'000, 'v')});
  const std::string large = request({"SET", "k", std::string(3'000'000, 'v')});
  const ConnId paused = connect(), slow = connect();
  std::string_view begun = small, rest = large, waiting = large;
  feed(paused, begun, 100'000);
  for (int i = 0; i < 2; ++i, pass(kMicrosPerMilli)) feed(slow, rest, 100'000);
  feed(connect(), waiting);
  for (int i = 0; i < 4; ++i, pass(kMicrosPerSecond)) feed(slow, rest, 1);
  REQUIRE(clients.waiting_for_room() == 1);
  CHECK(open(paused));
  for (int i = 0; i < 2; ++i, pass(kMicrosPerSecond)) feed(slow, rest, 1);
  CHECK_FALSE(open(paused));
  CHECK(open(slow));
}

TEST_CASE_METHOD(RoomRig, "Room: a request that can never fit gets an error before it is read", "[work-needs-room]") {
  CHECK_THAT(send(connect(), "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$5000000\r\n"), Catch::StartsWith("-OOM the request is"));
}

// A client that reconnects would run the rest of its commands outside the transaction.
TEST_CASE_METHOD(RoomRig, "Room: a transaction that can never fit keeps its connection", "[work-needs-room]") {
  const ConnId client = connect();
  CHECK(ask(client, "MULTI") == "+OK\r\n");
  const std::string command = "*2\r\n$4\r\nECHO\r\n" + bulk(std::string(1'000'000, 'v'));
  for (int i = 0; i < 6; ++i) {
    std::string_view bytes = command;
    feed(client, bytes);
  }
  CHECK_THAT(transport.take_output(client), Catch::Contains("-OOM the transaction is larger"));
  CHECK_THAT(ask(client, "EXEC"), Catch::StartsWith("-EXECABORT"));
}

TEST_CASE_METHOD(RoomRig, "Room: a queued command that can never fit is discarded", "[refusal-keeps-multi]") {
  const ConnId client = connect();
  CHECK(ask(client, "MULTI") == "+OK\r\n");
  const std::string command = request({"SET", "k", std::string(2 * kBudget, 'v'), "NX"});
  std::string_view bytes = std::string_view(command).substr(0, command.rfind("2\r\nNX"));
  feed(client, bytes);
  CHECK(clients.bytes_in_flight() < kBudget / 8);
  CHECK_THAT(transport.take_output(client), Catch::StartsWith("-OOM the request is"));
  SECTION("the transaction fails") {
    CHECK_THAT(send(client, "2\r\nNX\r\nSET k v\r\nEXEC\r\n"), Catch::StartsWith("+QUEUED\r\n-EXECABORT"));
    CHECK(ask(client, "PING") == "+PONG\r\n");
  }
  SECTION("a malformed rest closes the connection") {
    send(client, "1\r\nNX\r\nDISCARD\r\nSET k v\r\n");
    CHECK(clients.count() == 0);
  }
  CHECK(backend.seen.empty());
}

TEST_CASE("Clients: a long ECHO or PING returns its argument", "[short-turns]") {
  Rig rig;
  const std::string text(kCopiedBytesMax + 1, '$');
  for (const char* name : {"ECHO", "PING"}) CHECK((rig.send(rig.connect(), request({name, text})) == bulk(text)));
}

}  // namespace
}  // namespace chainring::session
