// How much the kernel holds for the connections of a Network.
#include "io/net/socket_budget.h"

#include <linux/sockios.h>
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

size_t queued_at(uint16_t port, unsigned long queue) {
  size_t sum = 0;
  for (const int fd : sockets_at(port)) {
    if (int bytes = 0; ::ioctl(fd, queue, &bytes) == 0) sum += static_cast<size_t>(bytes);
  }
  return sum;
}

void grow_fully(SocketBudget& budget, SocketBuffer& buffer, SocketBudget::Claim claim) {
  while (budget.grow(buffer, budget.receive_size_max(), claim)) continue;
}

}  // namespace

TEST_CASE("SocketBudget: greedy clients stay within it, and leave something to links", "[socket-budget]") {
  SocketBudget budget;
  budget.set_total(size_t{64} << 20);
  std::vector<SocketBuffer> buffers(GENERATE(1U, 100U, 4000U));
  size_t sum = 0;
  for (SocketBuffer& buffer : buffers) {
    budget.add(buffer, kSocketBufferBytesMin);
    grow_fully(budget, buffer, SocketBudget::Claim::client);
    sum += buffer.size;
  }
  CHECK(sum <= budget.total());
  CHECK(buffers.front().size == budget.receive_size_max());
  for (SocketBuffer& buffer : buffers) budget.shrink(buffer, std::min(buffer.size, budget.idle_size()));
  for (SocketBuffer& buffer : buffers) grow_fully(budget, buffer, SocketBudget::Claim::client);
  SocketBuffer link;
  budget.add(link, kSocketBufferBytesMin);
  grow_fully(budget, link, SocketBudget::Claim::link);
  CHECK(link.size > 1 << 20);
  for (SocketBuffer& buffer : buffers) budget.remove(buffer);
  CHECK_FALSE(budget.is_short());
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
  for (int i = 0; i < 100; ++i) clients.push_back(world.accept(port));
  size_t sent = 0;
  for (auto& [client, conn] : clients) {
    sent = client.send(text);
    world.net().write(conn, text);
  }
  for (int turn = 0; turn < 100; ++turn) world.loop.turn(world.process, 0);
  CHECK(queued_at(port, SIOCINQ) + queued_at(port, SIOCOUTQNSD) + world.net().input_capacity() <= kTestedBudget);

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
    const bool may_read_fast = !is_link && before > (2 << 20);
    CHECK(queued_at(port, SIOCOUTQNSD) <= (may_read_fast ? 1 << 20 : kKernelUnsentBytesMax) + kKernelUnsentBytesMax);
    REQUIRE(client.receive());
    CHECK(world.until([&, id = conn] { return world.net().backlog_sent(id) > before; }));
  }
}

}  // namespace chainring::io
