#include "tests/io/support.h"

namespace chainring::io {

TEST_CASE("Network.delay_output: delayed output leaves when the delay is ended, or else by itself") {
  World world;
  auto [client, conn] = world.accept(world.listen());
  Network& net = world.net();
  // No turn begins meanwhile, so the network's clock stands still.
  const auto end_turn = [&] {
    net.finish_turn();
    net.wait(0);
  };
  net.output(conn)->append("one");
  net.delay_output(conn, 3);
  end_turn();
  CHECK(net.unsent(conn) == 3);
  net.output(conn)->append("two");
  net.end_delay(conn);
  net.output(conn)->append("three");
  net.delay_output(conn, 5);  // it would also delay what is due
  end_turn();
  CHECK(net.unsent(conn) == 0);

  net.output(conn)->append("four");
  net.delay_output(conn, 4);
  end_turn();
  CHECK(net.next_deadline() < kNever);
  CHECK(world.until([&, &c = client] { return c.receive() && c.received == "onetwothreefour"; }));
  CHECK(net.next_deadline() == kNever);
}

TEST_CASE("Network.delay_output: a connection may be closed while its output is delayed") {
  World world;
  const bool flushes = GENERATE(false, true);
  auto [client, conn] = world.accept(world.listen());
  world.net().output(conn)->append("last");
  world.net().delay_output(conn, 4);
  world.net().finish_turn();
  flushes ? world.net().close_after_flush(conn) : world.net().close(conn);
  REQUIRE(world.until([&, &c = client] { return !c.receive(); }));
  CHECK(client.received == (flushes ? "last" : ""));
}

}  // namespace chainring::io
