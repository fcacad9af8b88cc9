// Which records may be put in front of a backlog.
#include "tests/node/chain/chain_world.h"

namespace chainring::node::chain_tests {

TEST_CASE("Backlog.add_earlier: takes only records that lead up to the backlog, and that fit", "[recent-records]") {
  ChainWorld world(2);
  world.found({1, 2});
  world.execute(1, 5, "a");
  world.execute(1, 5, "b");
  world.deliver_all();
  world.publish(1, {1, 2}, 2, {1});
  world.show(1);
  world.publish(2, {1});
  world.show(1);
  world.execute(1, 5, "c");
  Backlog& backlog = world.member(1).chains.backlog();
  const auto first_records = [](Epoch epoch, Sequence count) {
    Backlog::Stretch stretch;
    for (Sequence sequence = 1; sequence <= count; ++sequence)
      stretch.records.push_back({{.slot = 5, .epoch = epoch, .sequence = sequence}, "body"});
    return stretch;
  };
  backlog.add_earlier(5, first_records(1, 1));  // The second record is missing.
  backlog.add_earlier(5, first_records(7, 2));  // They are from another history.
  backlog.set_bytes_max(backlog.bytes());
  backlog.add_earlier(5, first_records(1, 2));
  CHECK_FALSE(backlog.continues(5, {}));

  backlog.set_bytes_max(Backlog::kUsualBytesMax);
  backlog.add_earlier(5, first_records(1, 3));  // The chain has made another third record.
  REQUIRE(backlog.continues(5, {}));
  CHECK(backlog.after(5, {}).size() == 3);
  CHECK(backlog.continues(5, {1, 1}));
  CHECK_FALSE(backlog.continues(5, {1, 3}));
}

}  // namespace chainring::node::chain_tests
