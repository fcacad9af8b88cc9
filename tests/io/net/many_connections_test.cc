// What goes wrong only while many connections have something at once.
#include <fcntl.h>
#include <sys/resource.h>

#include <algorithm>
#include <csignal>
#include <deque>
#include <optional>

#include "tests/io/support.h"

#include "io/real_clock.h"

namespace chainring::io {
namespace {

constexpr size_t kBacklog = 50;  // connections that may wait for accept()

void add_clients(World& world, uint16_t port, size_t count, std::deque<std::optional<Client>>& clients) {
  const size_t before = world.process.accepted.size();
  for (size_t i = 1; i <= count; ++i) {
    clients.emplace_back(std::in_place, port);
    if (i % kBacklog != 0 && i != count) continue;
    REQUIRE(world.until([&] { return world.process.accepted.size() == before + i; }));
  }
}

void allow_open_files(rlim_t count) {
  rlimit limit{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &limit) == 0);
  limit.rlim_cur = std::max(limit.rlim_cur, std::min(limit.rlim_max, count));
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &limit) == 0);
  REQUIRE(limit.rlim_cur >= count);
}

}  // namespace

TEST_CASE("Network: beside many busy clients a quiet one, a new one and a signal are noticed") {
  World world;
  world.loop.watch_signals();
  world.process.stops = false;
  const uint16_t port = world.listen();
  auto [quiet, quiet_conn] = world.accept(port);
  bool heard = false;
  world.process.on_event = [&, id = quiet_conn](const NetEvent& event) {
    if (event.kind != NetEvent::Kind::input) return;
    heard = heard || event.conn == id;
    world.net().consume(event.conn, world.net().input(event.conn).size());
  };
  std::deque<std::optional<Client>> busy;
  add_clients(world, port, 400, busy);
  const std::string bytes = pattern(20'000);
  const auto turn = [&] {
    for (auto& client : busy) client->send(bytes);
    world.loop.turn(world.process, kMicrosPerSecond);
  };
  for (int i = 0; i < 10; ++i) turn();  // until each always has bytes waiting
  const size_t accepted = world.process.accepted.size();
  quiet.send("me too");
  const Client newcomer(port);
  ::raise(SIGTERM);
  for (int i = 0; i < 50; ++i) turn();
  CHECK(heard);
  CHECK(world.process.accepted.size() == accepted + 1);
  CHECK(world.process.stop_requests == 1);
}

TEST_CASE("Network: who connects gets an answer when descriptors run out, and the last ones stay free") {
  constexpr size_t kRoom = 20, kClients = 100;
  std::deque<std::optional<Client>> clients;
  const auto lowest_free = [] { return Fd(::open("/dev/null", O_RDONLY | O_CLOEXEC)).number(); };
  const int first = lowest_free();
  constexpr int kOwn = 10;  // of the World
  World world({.accepts_below = first + kOwn + static_cast<int>(kClients + kRoom)});
  const uint16_t port = world.listen();
  size_t kept = 0;
  world.process.on_event = [&](const NetEvent& event) {
    if (event.kind != NetEvent::Kind::accepted) return;
    if (!world.net().is_surplus(event.conn)) {
      ++kept;
      return;
    }
    world.net().output(event.conn)->append("full");
    world.net().close_after_flush(event.conn);
  };
  for (size_t i = 0; i < kClients; ++i) clients.emplace_back(std::in_place, port)->send("PING");
  REQUIRE(world.until([&] { return world.process.accepted.size() == kClients; }));
  CHECK(kept >= kRoom);
  CHECK(kept < kRoom + kOwn);
  CHECK(lowest_free() <= first + kOwn + static_cast<int>(kClients + kRoom));  // none of those refused lingers
  size_t told = 0;
  for (auto& client : clients) {
    client->receive();
    if (client->received == "full" && client->ended) ++told;
  }
  CHECK(told == kClients - kept);
}

TEST_CASE("Network: when many clients vanish while all are answered, the others get their answers") {
  constexpr size_t kClients = 2400;
  allow_open_files(2 * kClients + 100);
  World world;
  const uint16_t port = world.listen();
  std::deque<std::optional<Client>> clients;
  add_clients(world, port, kClients, clients);
  const std::vector<ConnId> conns = world.process.accepted;
  const auto answer = [&](size_t first, size_t last) {
    for (size_t i = first; i < last; ++i) {
      if (std::string* const out = world.net().output(conns[i])) out->append("answer");
    }
  };
  answer(0, kClients);  // what is unread when a client vanishes makes the next send fail
  world.loop.turn(world.process, 0);
  // All have sent something before they are listened to again.
  for (const ConnId conn : conns) world.net().set_reading(conn, false);
  for (auto& client : clients) client->send("a");
  for (int i = 0; i < 100; ++i) world.loop.turn(world.process, 0);
  for (auto& client : clients) client->send("b");
  for (const ConnId conn : conns) world.net().set_reading(conn, true);
  size_t turns = 0;
  world.process.on_event = [&](const NetEvent&) {
    if (turns != world.process.turns - 1U) return;
    if (++turns == 1) {
      for (size_t i = 0; i < kClients / 2; ++i) clients[i].reset();
      answer(0, kClients / 2);
    } else if (turns == 2) {
      answer(kClients / 2, kClients);
    }
  };
  world.process.turns = 0;
  CHECK(world.until([&] {
    return std::all_of(clients.begin() + kClients / 2, clients.end(),
                       [](auto& client) { return client->receive() && client->received == "answeranswer"; });
  }));
  CHECK(world.until([&] { return world.process.counts[NetEvent::Kind::closed] == kClients / 2; }));
}

TEST_CASE("Network: clients that leave at once are noticed a few in each turn, and hold nobody up",
          "[handshakes-beside]") {
  World world({.ends_per_turn_max = 4});
  const uint16_t port = world.listen();
  std::vector<Client> clients;
  clients.reserve(200);
  for (int i = 0; i < 200; ++i) clients.push_back(world.accept(port).first);
  Client staying = world.accept(port).first;
  world.loop.turn(world.process, 0);
  std::map<int, int> ends_by_turn;
  int closed_before_input = -1;
  world.process.on_event = [&](const NetEvent& event) {
    if (event.kind == NetEvent::Kind::closed) ++ends_by_turn[world.process.turns];
    if (event.kind == NetEvent::Kind::input) closed_before_input = world.process.counts[NetEvent::Kind::closed];
  };
  for (Client& client : clients) client.shut_down_sending();
  staying.send("request");
  REQUIRE(world.until([&] { return world.process.counts[NetEvent::Kind::closed] == 200 && closed_before_input >= 0; }));
  CHECK(closed_before_input < 30);
  for (const auto& [turn, ends] : ends_by_turn) CHECK(ends <= 4);
}

TEST_CASE("Network: the output of many clients leaves over several turns", "[fan-out-yields]") {
  World world({.sent_per_turn_bytes_max = 1000});
  const uint16_t port = world.listen();
  const std::array clients = {world.accept(port), world.accept(port), world.accept(port)};
  Network& network = world.loop.transport();
  for (const auto& client : clients) network.write(client.second, std::string(1000, 'x'));
  for (const int waiting : {2, 1, 0}) {
    world.loop.turn(world.process, 0);
    network.wait(0);  // the ring sends here
    CHECK(std::ranges::count_if(clients, [&](const auto& client) { return network.unsent(client.second) != 0; }) ==
          waiting);
    if (waiting != 0) CHECK(network.next_deadline() <= read_mono());
  }
}

}  // namespace chainring::io
