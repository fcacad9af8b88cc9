#include "io/net/local_socket.h"

#include <unistd.h>

#include "tests/io/support.h"

namespace chainring::io {
namespace {

SocketAddress address(const std::string& host, uint16_t port) {
  const std::optional<SocketAddress> found = numeric_address({host, port});
  REQUIRE(found);
  return *found;
}

}  // namespace

TEST_CASE("Local sockets: processes of one machine find each other by the address of a TCP port") {
  World world;
  const Result<uint16_t> one = world.net().listen({"127.0.0.1", 0});
  const Result<uint16_t> all = world.net().listen({"0.0.0.0", 0});
  REQUIRE((one.ok() && all.ok()));
  for (const uint16_t port : {*one, *all}) {
    CHECK(connect_locally(address("127.0.0.1", port)).is_open());
    world.process.accepted.clear();
    REQUIRE(world.until([&] { return world.process.accepted.size() == 1; }));
    CHECK(world.net().peer_name(world.process.accepted[0]) == "127.0.0.1:0");
    world.net().connect({"127.0.0.1", port});
    REQUIRE(world.until([&] { return world.process.accepted.size() == 2; }));
    CHECK(world.net().peer_name(world.process.accepted[1]) == "127.0.0.1:0");
  }
  CHECK_FALSE(connect_locally(address("127.0.0.2", *one)).is_open());
  CHECK_FALSE(connect_locally(address("192.0.2.1", *all)).is_open());  // of TEST-NET-1
}

TEST_CASE("Local sockets: without them, and where nobody listens by one, it is TCP") {
  World world({.local_sockets = false});
  const uint16_t port = world.listen();
  CHECK_FALSE(connect_locally(address("127.0.0.1", port)).is_open());
  World other;
  other.net().connect({"127.0.0.1", port});
  REQUIRE(world.until([&] {
    other.loop.turn(other.process, 0);
    return world.process.accepted.size() == 1;
  }));
  CHECK(world.net().peer_name(world.process.accepted[0]) != "127.0.0.1:0");
}

TEST_CASE("Local sockets: the HTTP port has one only if they are enabled") {
  const bool enabled = GENERATE(true, false);
  World world({.local_sockets = enabled});
  const auto port = world.loop.serve_http({"127.0.0.1", 0}, [](std::string_view, Now) { return HttpResponse{}; });
  REQUIRE(port.ok());
  CHECK(connect_locally(address("127.0.0.1", *port)).is_open() == enabled);
}

TEST_CASE("Local sockets: nobody else's process stands for an address") {
  World world;
  const uint16_t port = world.listen();
  CHECK(is_trusted(0));
  CHECK(is_trusted(::geteuid()));
  CHECK_FALSE(is_trusted(::geteuid() + 1));
  CHECK_FALSE(connect_locally(address("127.0.0.1", port), [](uid_t) { return false; }).is_open());
}

}  // namespace chainring::io
