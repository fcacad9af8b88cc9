// What becomes of connections when the system loses completions of io_uring.
#include <linux/filter.h>
#include <linux/io_uring.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <fstream>
#include <sstream>
#include <thread>

#include "tests/io/support.h"

namespace chainring::io {
namespace {

// The system counts the completions that it could not keep in memory that it shares with this process. It only does so
// when it has none left, so the test counts one itself.
void lose_a_completion() {
  io_uring_params layout{};
  const Fd ring(static_cast<int>(::syscall(__NR_io_uring_setup, 1, &layout)));
  REQUIRE(ring.is_open());
  std::ifstream maps("/proc/self/maps");
  for (std::string line; std::getline(maps, line);) {
    if (line.find("[io_uring]") == std::string::npos) continue;
    std::istringstream words(line);
    void* begin = nullptr;
    uint64_t offset = 0;
    std::string rest, permissions;
    words >> std::hex >> begin >> rest >> permissions >> offset;
    if (offset == IORING_OFF_SQ_RING)
      ++*reinterpret_cast<unsigned*>(static_cast<char*>(begin) + layout.cq_off.overflow);
  }
}

}  // namespace

TEST_CASE("SocketRing: it is not used where only io_uring_enter is refused") {
  bool is_filtered = false, has_ring = true;
  std::thread([&] {  // the filter applies only to this thread
    sock_filter steps[] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
                           BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, __NR_io_uring_enter, 0, 1),
                           BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
                           BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
    const sock_fprog filter{std::size(steps), steps};
    is_filtered =
        ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0;
    has_ring = World({.ring = true}).net().has_ring();
  })
      .join();
  REQUIRE(is_filtered);
  CHECK_FALSE(has_ring);
}

TEST_CASE("SocketRing: when completions are lost, connections end with an error, and new ones work") {
  World world({.ring = true});
  if (!world.net().has_ring()) {
    CHECK(world.net().ring_trouble().starts_with("io_uring: "));
    return;
  }
  const uint16_t port = world.listen();
  auto [client, conn] = world.accept(port);
  lose_a_completion();
  client.send("x");
  REQUIRE(world.until([&] { return world.process.counts[NetEvent::Kind::closed] == 1; }));
  CHECK(world.net().output(conn) == nullptr);
  CHECK_FALSE(client.receive());
  REQUIRE(world.log.lines.size() == 1);
  CHECK(world.log.lines[0].ends_with("connections closed: 1"));
  CHECK(world.net().has_ring());

  auto [next, next_conn] = world.accept(port);
  next.send("y");
  REQUIRE(world.until([&, id = next_conn] { return world.net().input(id) == "y"; }));
  CHECK(world.log.lines.size() == 1);
}

}  // namespace chainring::io
