#include <algorithm>
#include <list>

#include "base/shared_bytes.h"
#include "tests/io/support.h"

namespace chainring::io {
namespace {

void echo(World& world) {
  world.process.on_event = [&world](const NetEvent& event) {
    if (event.kind != NetEvent::Kind::input) return;
    const std::string_view bytes = world.net().input(event.conn);
    world.net().output(event.conn)->append(bytes);
    world.net().consume(event.conn, bytes.size());
  };
}

}  // namespace

TEST_CASE("Network: bytes go in, through the process, and out") {
  World world;
  echo(world);
  auto [client, conn] = world.accept(world.listen());
  CHECK(world.net().peer_name(conn).starts_with("127.0.0.1:"));
  REQUIRE(client.send("PING\r\n") == 6);
  REQUIRE(world.until([&, &c = client] { return c.receive(), c.received == "PING\r\n"; }));
  CHECK(world.net().unsent(conn) == 0);
  CHECK(world.net().input_capacity() == 0);  // an idle connection holds no buffer
}

TEST_CASE("Network: what is not consumed stays, contiguous, before what comes next") {
  World world;
  auto [client, conn] = world.accept(world.listen());
  const std::string text = pattern(100'000);
  size_t sent = 0;
  while (sent < text.size()) {
    sent += client.send(std::string_view(text).substr(sent, 1000));
    REQUIRE(world.until([&, c = conn] { return world.net().input(c).size() == sent; }));
  }
  CHECK(world.net().input(conn) == text);
  world.net().consume(conn, 99'990);
  CHECK(world.net().input(conn) == text.substr(99'990));
}

TEST_CASE("Network: a view of the input lives until the end of the turn, even past close()") {
  World world;
  std::string seen;
  world.process.on_event = [&](const NetEvent& event) {
    if (event.kind != NetEvent::Kind::input) return;
    const std::string_view view = world.net().input(event.conn);
    world.net().close(event.conn);
    CHECK(world.net().input(event.conn).empty());
    seen = view;
  };
  auto [client, conn] = world.accept(world.listen());
  client.send("last words");
  REQUIRE(world.until([&] { return !seen.empty(); }));
  CHECK(seen == "last words");
}

TEST_CASE("Network.set_reading: with false nothing more is read, with true what waits is told") {
  World world;
  const uint16_t port = world.listen();
  auto [client, conn] = world.accept(port);
  REQUIRE(client.send("first") == 5);
  REQUIRE(world.until([&, c = conn] { return world.net().input(c) == "first"; }));
  world.net().set_reading(conn, false);

  const std::string block = pattern(1 << 20);
  size_t taken = 0;
  auto [other, other_conn] = world.accept(port);  // its bytes come later, so the first one's would have come
  for (int i = 0; i < 64; ++i) taken += client.send(block);
  CHECK(taken > 0);
  CHECK(client.send(block) == 0);  // the kernel's buffers are full
  REQUIRE(other.send("x") == 1);
  REQUIRE(world.until([&, c = other_conn] { return world.net().input(c) == "x"; }));
  CHECK(world.net().input(conn) == "first");

  const int events_before = world.process.counts[NetEvent::Kind::input];
  world.net().set_reading(conn, true);
  world.loop.turn(world.process);  // without waiting for a socket: the five bytes are told
  CHECK(world.process.counts[NetEvent::Kind::input] > events_before);
  REQUIRE(world.until([&, c = conn] { return world.net().input(c).size() == 5 + taken; }));
}

TEST_CASE("Network.set_reading: views of the input stay valid when reading is switched on again") {
  World world;
  auto [client, conn] = world.accept(world.listen());
  const std::string first = pattern(10'000);
  client.send(first);
  REQUIRE(world.until([&, id = conn] { return world.net().input(id).size() == first.size(); }));
  world.net().set_reading(conn, false);
  client.send(std::string(12'000, 'b'));
  for (int i = 0; i < 5; ++i) world.loop.turn(world.process, kMicrosPerMilli);
  const std::string_view view = world.net().input(conn);
  world.net().set_reading(conn, true);
  CHECK(world.net().input(conn).data() == view.data());
  CHECK(view == first);
  CHECK(world.until([&, id = conn] { return world.net().input(id) == first + std::string(12'000, 'b'); }));
}

TEST_CASE("Network: output that the other end is slow to take leaves in order, then `drained` comes") {
  World world;
  auto [client, conn] = world.accept(world.listen());
  const std::string text = pattern(32 << 20);
  world.net().output(conn)->append(text);
  CHECK(world.net().unsent(conn) == text.size());
  world.net().set_reading(conn, true);
  world.loop.turn(world.process, 0);
  const size_t left = world.net().unsent(conn);
  CHECK(left > kOutputLowWater);
  CHECK(world.net().backlog_sent(conn) == 0);
  CHECK(world.process.counts[NetEvent::Kind::drained] == 0);
  world.net().output(conn)->append("the end");  // behind what waits
  REQUIRE(world.until([&, &c = client] { return c.receive(), c.received.size() == text.size() + 7; }));
  CHECK((client.received == text + "the end"));
  REQUIRE(world.until([&] { return world.process.counts[NetEvent::Kind::drained] == 1; }));
  CHECK(world.net().unsent(conn) == 0);
  CHECK(world.net().backlog_sent(conn) == left + 7);
  world.net().output(conn)->append("more");  // there is room again
  REQUIRE(world.until([&, &c = client] { return c.receive(), c.received.ends_with("more"); }));
  CHECK(world.net().backlog_sent(conn) == left + 7);
}

TEST_CASE("Network: `drained` comes also when much output left at once, and not for little") {
  World world;
  auto [client, conn] = world.accept(world.listen());
  world.net().output(conn)->append(1000, 'x');
  world.loop.turn(world.process, 0);
  world.loop.turn(world.process, 0);
  CHECK(world.process.counts[NetEvent::Kind::drained] == 0);
  world.net().output(conn)->append(kOutputLowWater + 1, 'x');
  REQUIRE(world.until([&, &c = client] { return c.receive(), world.process.counts[NetEvent::Kind::drained] == 1; }));
}

TEST_CASE("Network: many connections each get their own bytes back, and idle ones hold no memory") {
  World world;
  echo(world);
  const uint16_t port = world.listen();
  std::list<Client> clients;
  constexpr int kClients = 400;
  for (int i = 0; i < kClients; ++i) {
    clients.emplace_back(port);
    clients.back().send("client " + std::to_string(i));
  }
  REQUIRE(world.until([&] {
    return std::all_of(clients.begin(), clients.end(), [](Client& c) { return c.receive(), !c.received.empty(); });
  }));
  int i = 0;
  for (const Client& client : clients) CHECK(client.received == "client " + std::to_string(i++));
  CHECK(world.process.accepted.size() == kClients);
  CHECK(world.net().input_capacity() == 0);
}

TEST_CASE("Network: one connection with much to say does not silence another") {
  World world;
  echo(world);
  const uint16_t port = world.listen();
  auto [loud, loud_conn] = world.accept(port);
  auto [quiet, quiet_conn] = world.accept(port);
  const std::string block = pattern(1 << 20);
  size_t sent = 0;
  for (int i = 0; i < 8; ++i) sent += loud.send(block);
  REQUIRE(quiet.send("me too") == 6);
  REQUIRE(sent > 256 * 1024);
  REQUIRE(world.until([&, &q = quiet] { return q.receive(), q.received == "me too"; }));
  CHECK(world.process.turns <= 4);  // not after the whole of the other one's bytes
}

TEST_CASE("Network: the connection that would exceed the memory for input is closed, others stay") {
  NetworkOptions options;
  options.input_bytes_max = 1 << 20;
  World world(options);
  const uint16_t port = world.listen();
  auto [modest, modest_conn] = world.accept(port);
  auto [greedy, greedy_conn] = world.accept(port);
  const std::string block = pattern(64 * 1024);
  REQUIRE(world.until([&, &g = greedy] {
    g.send(block);
    return world.process.counts[NetEvent::Kind::closed] == 1;
  }));
  CHECK(world.net().output(greedy_conn) == nullptr);
  REQUIRE(world.log.lines.size() == 1);
  CHECK(world.log.lines[0].find("input of all connections") != std::string::npos);
  modest.send("hello");
  REQUIRE(world.until([&, c = modest_conn] { return world.net().input(c) == "hello"; }));
}

TEST_CASE("Network.write_common: neighbouring bytes take one share until they have left", "[stored-once]") {
  World world;
  auto [client, conn] = world.accept(world.listen());
  const auto block = std::make_shared<std::string>(pattern(GENERATE(1000, 9'000'000)));
  world.net().write(conn, "first");
  for (size_t at = 0; at < block->size(); at += 100)
    world.net().write_common(conn, SharedBytes::common(block, std::string_view(*block).substr(at, 100)));
  world.net().write(conn, "last");
  CHECK(block.use_count() == 2);
  world.loop.turn(world.process, 0);
  CHECK(world.net().output_memory(conn) < 3 * kQueuedShareBytes);
  const std::string all = "first" + *block + "last";
  REQUIRE(world.until([&, &c = client] { return c.receive(), c.received.size() == all.size(); }));
  CHECK((client.received == all));
  CHECK(block.use_count() == 1);
}

TEST_CASE("Network.write: large bytes are shared until they have left, in their place among the others") {
  World world;
  auto [client, conn] = world.accept(world.listen());
  const auto large = offer(pattern(9 << 20));
  const std::string other = pattern(3 << 20);
  world.net().write(conn, "first");
  world.net().write(conn, *large);
  CHECK(large.use_count() == 2);
  world.net().write(conn, other);
  world.net().output(conn)->append(other);
  const std::string all = "first" + *large + other + other + "last";
  CHECK(world.net().unsent(conn) == all.size() - 4);
  world.loop.turn(world.process, 0);
  CHECK(world.net().output(conn)->empty());                                    // so appending copies nothing that waits
  CHECK(world.net().output_memory(conn) >= large->size() + 2 * other.size());  // also what has left of `large`
  world.net().output(conn)->append("last");
  REQUIRE(world.until([&, &c = client] { return c.receive(), c.received.size() == all.size(); }));
  CHECK((client.received == all));
  CHECK(large.use_count() == 1);
  CHECK(world.net().unsent(conn) == 0);
}

TEST_CASE("Network.write: a whole offered string is shared in short output too", "[sent-from-storage]") {
  World world;
  auto [client, conn] = world.accept(world.listen());
  const auto text = offer(pattern(40'000));
  world.net().write(conn, "first");
  world.net().write(conn, *text);
  world.net().write(conn, "last");
  CHECK(text.use_count() == 2);
  const std::string all = "first" + *text + "last";
  REQUIRE(world.until([&, &c = client] { return c.receive(), c.received.size() == all.size(); }));
  CHECK((client.received == all));
  CHECK(text.use_count() == 1);
}

TEST_CASE("Network.write: long bytes are borrowed for one turn, so a slow reader keeps no larger buffer alive") {
  World world;
  auto [client, conn] = world.accept(world.listen());
  const auto buffer = offer(pattern(kCopiedBytesMax));
  std::string all;
  for (size_t i = 0; i < 400; ++i) {  // more parts and bytes than one send takes
    const std::string_view part = std::string_view(*buffer).substr(i, kUnsharedBytesMax - 100 + 200 * i);
    world.net().output(conn)->append(std::to_string(i));
    world.net().write(conn, part);
    if (i % 7 == 0) world.net().seal_output(conn);
    all.append(std::to_string(i)).append(part);
  }
  CHECK(buffer.use_count() > 390);
  CHECK(world.net().unsent(conn) == all.size());
  world.loop.turn(world.process, 0);
  REQUIRE(world.net().unsent(conn) > 0);
  CHECK(buffer.use_count() == 1);
  REQUIRE(world.until([&, &c = client] { return c.receive(), c.received.size() == all.size(); }));
  CHECK((client.received == all));
}

TEST_CASE("Network: after some long requests, the next one is received without being moved") {
  World world;
  auto [client, conn] = world.accept(world.listen());
  const std::string text = pattern(100'000);
  // Returns whether the first bytes have stayed where they came.
  const auto stays = [&, &c = client, id = conn] {
    const char* first = nullptr;
    for (size_t sent = 0; sent < text.size();) {
      sent += c.send(std::string_view(text).substr(sent, 50'000));
      REQUIRE(world.until([&] { return world.net().input(id).size() == sent; }));
      if (first == nullptr) first = world.net().input(id).data();
    }
    const std::string_view input = world.net().input(id);
    REQUIRE((input == text));
    const bool is_in_place = input.data() == first && SharedBytes(input).view().data() == first;
    world.net().consume(id, text.size());
    world.loop.turn(world.process, 0);
    return is_in_place;
  };
  for (int i = 0; i < 4; ++i) stays();
  CHECK(stays());
  CHECK(stays());
  CHECK(world.net().input_capacity() == 0);
  client.shut_down_sending();
  CHECK(world.until([&] { return world.process.counts[NetEvent::Kind::closed] == 1; }));
}

}  // namespace chainring::io
