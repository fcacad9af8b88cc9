// How much the kernel holds for the connections of a Network.
#include "io/net/socket_budget.h"

#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>

#include <filesystem>

#include "tests/io/support.h"

namespace chainring::io {
namespace {

constexpr size_t kTestedBudget = size_t{4} << 20;

// The descriptors of this process at this port, including the listener.
std::vector<int> sockets_at(uint16_t port) {
  std::vector<int> sockets;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    const int fd = std::stoi(entry.path().filename());
    SocketAddress own{};
    socklen_t size = sizeof own;
    if (::getsockname(fd, &own.any, &size) == 0 && own.any.sa_family == AF_INET && port_of(own) == port)
      sockets.push_back(fd);
  }
  return sockets;
}

bool is_listener(int fd) {
  int listens = 0;
  socklen_t size = sizeof listens;
  return ::getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &size) == 0 && listens != 0;
}

size_t queued_at(uint16_t port, unsigned long queue) {
  size_t sum = 0;
  for (const int fd : sockets_at(port)) {
    if (int bytes = 0; ::ioctl(fd, queue, &bytes) == 0) sum += static_cast<size_t>(bytes);
  }
  return sum;
}

}  // namespace

TEST_CASE("SocketBudget: a window that was announced is honoured until the budget is exhausted", "[socket-budget]") {
  SocketBudget budget;
  budget.set_total(kTestedBudget);
  SocketUse use;
  use.queues = {.received = 20'000, .receive_size = kUsualBufferBytes};
  const ReceiveWindow open{.bytes = 40'000}, closed;
  budget.note_measurement(kTestedBudget / 2, 1000);
  CHECK(budget.client_receive_size(use, closed, 0, 0) + budget.first_receive_size(1) + budget.send_limit() == 0);
  budget.note_measurement(kTestedBudget, 1000);
  CHECK(budget.client_receive_size(use, open, 0, 0) == 100'000);
  CHECK(budget.client_receive_size(use, closed, 0, 0) == kSocketBufferBytesMin);
  budget.note_measurement(2 * kTestedBudget, 1000);
  CHECK(budget.client_receive_size(use, open, 0, 0) == kSocketBufferBytesMin);
  CHECK(budget.client_receive_size(use, open, 100'000, 0) == kUsualBufferBytes);
  CHECK(budget.link_receive_size(use, open) == 0);
  CHECK(budget.must_cut(use));
  CHECK_FALSE(budget.must_cut({.queues = {.receive_size = 2 * kSocketBufferBytesMin}}));
  use.resends_by = 1;
  CHECK(budget.client_receive_size(use, open, 1, 0) > kUsualBufferBytes);
  // A sender that recovers keeps its window, and gets no room that would exhaust the budget again.
  budget.note_measurement(kTestedBudget / 8 * 11, 2);
  CHECK(budget.client_receive_size(use, open, 0, 0) == 100'000);
  CHECK(budget.client_receive_size(use, closed, 0, 0) == use.queues.received);
  budget.note_measurement(0, 0);
  CHECK(budget.client_receive_size(use, open, 0, 0) == 0);
}

TEST_CASE("Network.set_buffer_budget: a pool of quiet clients keeps the buffers of the kernel", "[socket-budget]") {
  World world;
  world.net().set_buffer_budget(kTestedBudget);
  const uint16_t port = world.listen();
  const std::string text = pattern(20'000);
  std::vector<std::pair<Client, ConnId>> clients;
  while (clients.size() < 200) {
    auto& [client, conn] = clients.emplace_back(world.accept(port));
    REQUIRE(client.send(text) == text.size());
    REQUIRE(world.until([&, id = conn] { return world.net().input(id).size() == text.size(); }));
    world.net().consume(conn, text.size());
  }
  const Fd untouched(::socket(AF_INET, SOCK_STREAM, 0));
  for (const int fd : sockets_at(port)) {
    if (is_listener(fd)) continue;  // its size decides only the first window
    REQUIRE(socket_queues(fd).receive_size >= socket_queues(untouched.number()).receive_size);
    REQUIRE(socket_queues(fd).drops == 0);
  }
}

TEST_CASE("Network.set_buffer_budget: the first windows of a large pool fit into it", "[socket-budget]") {
  World world;
  world.net().set_buffer_budget(kTestedBudget);
  const uint16_t port = world.listen();
  world.process.on_event = [&](const NetEvent& event) {
    if (event.kind == NetEvent::Kind::input) world.net().set_reading(event.conn, false);
  };
  std::vector<std::pair<Client, ConnId>> clients;
  while (clients.size() < 200) clients.push_back(world.accept(port));
  const std::string text = pattern(100'000);
  for (auto& [client, conn] : clients) {
    client.send(text);
    world.loop.turn(world.process, 0);
  }
  CHECK(queued_at(port, SIOCINQ) <= kTestedBudget / 2 * 3);  // above that, packets are dropped
  for (const auto& [client, conn] : clients) REQUIRE_FALSE(world.net().input(conn).empty());
}

TEST_CASE("Network.set_buffer_budget: many clients that send and do not read stay within it", "[socket-budget]") {
  World world;
  world.net().set_buffer_budget(kTestedBudget);
  const uint16_t port = world.listen();
  world.process.on_event = [&](const NetEvent& event) {
    if (event.kind == NetEvent::Kind::input) world.net().set_reading(event.conn, false);
  };
  const std::string text = pattern(300'000);
  std::vector<std::pair<Client, ConnId>> clients;
  size_t sent = 0;
  while (clients.size() < 100) {
    auto& [client, conn] = clients.emplace_back(world.accept(port));
    sent = client.send(text);
    world.net().write(conn, text);
  }
  for (int turn = 0; turn < 100; ++turn) world.loop.turn(world.process, 0);
  CHECK(queued_at(port, SIOCINQ) + queued_at(port, SIOCOUTQNSD) + world.net().input_capacity() <= 2 * kTestedBudget);

  CHECK(world.until([&] { return world.net().unread_input(clients.back().second).resends_by != 0; }));

  // The last client has the smallest buffers, and gets on with and without the budget.
  world.net().set_buffer_budget(GENERATE(kTestedBudget, size_t{0}));
  world.process.on_event = nullptr;
  Client& last = clients.back().first;
  const ConnId conn = clients.back().second;
  world.net().set_reading(conn, true);
  CHECK(world.until(
      [&] { return last.receive() && last.received == text && world.net().input(conn) == text.substr(0, sent); }));
}

TEST_CASE("Network.set_buffer_budget: a lone sender gets a large window", "[socket-budget]") {
  World world;
  world.net().set_buffer_budget(kTestedBudget);
  const uint16_t port = world.listen();
  auto [client, conn] = world.accept(port);
  const std::string text = pattern(1 << 20);
  CHECK(world.until([&, &sender = client, id = conn] {
    world.net().consume(id, world.net().input(id).size());
    sender.send(text);
    return queued_at(port, SIOCINQ) > kTestedBudget / 16;
  }));
}

TEST_CASE("Network: the input of a link does not wait behind that of many clients", "[oldest-passes]") {
  World world;
  const uint16_t port = world.listen();
  std::vector<std::pair<Client, ConnId>> senders;
  while (senders.size() < 400) senders.push_back(world.accept(port));
  const ConnId link = senders.back().second;
  world.net().mark_peer_link(link);
  world.loop.turn(world.process, 0);
  for (auto& [sender, conn] : senders) sender.send("x");
  int turns = 0;
  while (world.net().input(link).empty() && ++turns < 8) world.loop.turn(world.process, kMicrosPerSecond);
  CHECK(world.net().input(link) == "x");
}

TEST_CASE("Network: the kernel holds little unsent output, so a slow reader shows progress", "[short-send-queue]") {
  World world;
  const uint16_t port = world.listen();
  auto [client, conn] = world.accept(port);
  const bool is_link = GENERATE(true, false);
  is_link ? world.net().mark_peer_link(conn) : world.net().set_buffer_budget(kTestedBudget);
  world.net().write(conn, std::string(size_t{32} << 20, 'x'));
  for (int round = 0; round < 5; ++round) {
    for (int turn = 0; turn < 5; ++turn) world.loop.turn(world.process, 0);
    const uint64_t before = world.net().backlog_sent(conn);
    CHECK(queued_at(port, SIOCOUTQNSD) <= (is_link ? 2 * kKernelUnsentBytesMax : kTestedBudget));
    REQUIRE(client.receive());
    CHECK(world.until([&, id = conn] { return world.net().backlog_sent(id) > before; }));
  }
}

TEST_CASE("Network: only a link repeats lost packets sooner than TCP usually does", "[quick-retransmission]") {
  constexpr int kLeastTimeout = 45;  // TCP_RTO_MIN_US
  World world;
  const uint16_t port = world.listen();
  auto [client, conn] = world.accept(port);
  const std::vector<int> sockets = sockets_at(port);
  const int fd = *std::ranges::find_if_not(sockets, is_listener);
  const auto option = [](int socket, int name) {
    int value = 0;  // it stays so if the kernel lacks the option
    socklen_t size = sizeof value;
    static_cast<void>(::getsockopt(socket, IPPROTO_TCP, name, &value, &size));
    return value;
  };
  CHECK(option(fd, TCP_THIN_LINEAR_TIMEOUTS) == 0);
  world.net().mark_peer_link(conn);
  const Result<Fd> dialled = begin_connect(*numeric_address({"127.0.0.1", port}));
  REQUIRE(dialled.ok());
  for (const int end : {fd, dialled->number()}) {
    CHECK(option(end, TCP_THIN_LINEAR_TIMEOUTS) == 1);
    CHECK(option(end, kLeastTimeout) < 100'000);
  }
}

}  // namespace chainring::io
