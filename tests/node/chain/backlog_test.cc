// Which records a backlog takes and keeps.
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
    RecordStretch stretch;
    for (Sequence sequence = 1; sequence <= count; ++sequence)
      stretch.push_back({.slot = 5, .epoch = epoch, .sequence = sequence}, {"body"});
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
  CHECK(backlog.continues(5, {1, 2}));
  CHECK(backlog.continues(5, {1, 1}));
  CHECK_FALSE(backlog.continues(5, {1, 3}));
}

TEST_CASE("RecordStretch: can be cut, continued and read from any record", "[missed-records]") {
  constexpr Sequence kLast = 100;
  for (Sequence cut = 0; cut <= kLast; ++cut) {
    const protocol::SlotPosition joint{1, cut};
    RecordStretch stretch(protocol::SlotPosition{1, 0}), later(joint);
    for (Sequence i = 1; i <= kLast; ++i) {
      stretch.push_back({.epoch = 1, .sequence = i}, {"old", concat(i)});
      if (i > cut) later.push_back({.epoch = 2, .sequence = i}, {"new", concat(i)});
    }
    stretch.end_at(joint);
    stretch.append(std::move(later));
    CHECK(stretch.passes(joint));
    CHECK_FALSE(stretch.passes({1, cut + 1}));
    Sequence read = cut / 2;
    stretch.for_each_after(read, [&](const protocol::RecordHead& head, std::string_view body) {
      if (head.sequence != ++read || body != concat(read > cut ? "new" : "old", read)) FAIL("record " << read);
      return true;
    });
    CHECK(read == kLast);
    while (!stretch.empty()) REQUIRE(stretch.drop_oldest(kLast));
    CHECK(stretch.bytes() == 0);
  }
}

TEST_CASE("Backlog: a learner catches up from a full one, while copying gets no time of its own",
          "[backlog-slides][copies-outrun-writes]") {
  ChainWorld world(2);
  world.found({1, 2});
  world.publish(1, {1, 2}, 2, {1});
  world.show(1);
  world.publish(2, {1});
  world.show(1);
  const std::string ops(1000, 'x');
  for (int i = 0; i < 1000; ++i) world.execute(1, 0, ops);
  Chains& chains = world.member(1).chains;
  chains.backlog().set_bytes_max(chains.backlog().bytes() + 4 * CopySource::kPartBytes);
  world.publish(2, {1}, 0, {}, {1, 2});
  world.show(1);
  protocol::Learn learn;
  learn.runs.push_back({0, 0, 2, 1});
  learn.kept.push_back({0, {}});
  REQUIRE(chains.on_frame(2, protocol::FrameType::learn, encode(learn)).ok());
  chains.copy([](MemberId) { return size_t{1}; });
  for (int writes = 0; chains.copies().kept_bytes() == 0; ++writes) {
    REQUIRE(writes < 2000);
    chains.append({0, 0, 0, 0, 0, 0, 1, {}, {}, ops});
    chains.copy([&](MemberId learner) { return chains.copies().owed_bytes(learner); });
  }
  CHECK(std::ranges::count(chains.take_messages(), protocol::FrameType::copy_part, &ChainMessage::type) == 0);
}

}  // namespace chainring::node::chain_tests
