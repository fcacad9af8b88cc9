#include "supervisor/up/node_manager.h"

#include "tests/client/sample_reports.h"

#include <catch2/catch.hpp>

namespace chainring::supervisor {

TEST_CASE("removal_step: a node is stopped when it is out of the ring, and stays when its removal was cancelled") {
  using client::sample::member, client::sample::moving, client::sample::ring_of;
  client::StatusReport ring =
      ring_of({member("n1", client::NodeState::leaving, 5), member("n2", client::NodeState::up, 9)});
  ring.reshard = moving("remove n1");
  CHECK(removal_step(ring, "n1") == RemovalStep::wait);
  ring.members[0] = member("n1", client::NodeState::joining, 0);  // drained, and the coordinators have not finished
  CHECK(removal_step(ring, "n1") == RemovalStep::wait);
  ring.reshard = client::ReshardReport{};
  CHECK(removal_step(ring, "n1") == RemovalStep::stop);
  CHECK(removal_step(ring, "n2") == RemovalStep::stay);
  ring.reshard = moving("add n5");
  CHECK(removal_step(ring, "n1") == RemovalStep::stop);
  ring.reshard = moving("add n1");
  CHECK(removal_step(ring, "n1") == RemovalStep::stay);
}

}  // namespace chainring::supervisor
