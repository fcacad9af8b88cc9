// Records that wait for the disks of a chain's members (docs/design/persistence.md).
#include "tests/node/chain/chain_world.h"

namespace chainring::node::chain_tests {
namespace {

constexpr Slot kHeldSlot = 5;

struct HoldingLog final : ChainLog {
  using ChainLog::set_holding;
  void applied(const protocol::RecordHead& /*head*/, const RecordBody& /*body*/) override {}
  void arrived(Slot /*slot*/) override {}
  void dropped(Slot /*slot*/) override {}
  [[nodiscard]] bool may_join(Slot /*slot*/, bool /*is_served*/) const override { return true; }
  [[nodiscard]] uint64_t position_to_sync() const override { return position; }
  [[nodiscard]] bool lacks_disk(Slot /*slot*/) const override { return are_all_behind; }

  uint64_t position = 1;
  bool are_all_behind = false;
};

// The fourth member is not in the chain.
struct DiskWorld : ChainWorld {
  explicit DiskWorld(const std::vector<MemberId>& chain = {1, 2, 3}) : ChainWorld(4) {
    for (MemberId id = 1; id <= 4; ++id) {
      member(id).chains.use_log(log(id));
      log(id).set_holding(true);
    }
    found(chain);
  }
  HoldingLog& log(MemberId id) { return logs.at(id - 1); }
  // A router's write of this key, by request 11, 12 ...
  void write(uint64_t key = 7) {
    const uint64_t number = ++written;
    execute(1, kHeldSlot, concat("w", number), {key}, 77, number, 1, "+OK\r\n", 10 + number);
  }
  // The member's disk has all that the member has applied so far.
  void sync(MemberId id) {
    member(id).chains.note_synced(log(id).position++);
    pump(id);
  }
  void sync_all() {
    for (MemberId id = 1; id <= 4; ++id) sync(id);
    deliver_all();
  }
  Sequence committed(MemberId id) { return member(id).chains.committed(kHeldSlot); }
  bool has_stated(MemberId id) {
    const std::vector<protocol::Stopped> said = member(id).chains.membership().stopped();
    return !said.empty() && said[0].runs[0].applied.size() == kSlotCount;
  }

  std::array<HoldingLog, 4> logs;
  uint64_t written = 0;
};

}  // namespace

TEST_CASE("Held records: are passed on at once, and committed when the last disk has them",
          "[sync-in-parallel][synced-follows]") {
  DiskWorld world;
  std::array<MemberId, 3> order = {1, 2, 3};
  for (int turn = GENERATE(range(0, 6)); turn > 0; --turn) std::ranges::next_permutation(order);
  world.write();
  for (const MemberId id : order) {
    world.deliver_all();
    CHECK(world.member(3).chains.applied(kHeldSlot) == 1);
    CHECK(world.committed(3) == 0);
    CHECK(world.member(3).log.answers.empty());
    world.sync(id);
  }
  world.deliver_all();
  CHECK(world.member(3).log.answers == std::vector<std::string>{"tail for 1: 11 +OK"});
  CHECK(world.committed(1) == 1);
  CHECK(world.member(1).log.answers.empty());
  for (MemberId id = 1; id <= 3; ++id) CHECK(world.member(id).chains.uncommitted_bytes() == 0);
}

TEST_CASE("Held records: one member that waits for its disk holds the whole chain back", "[synced-follows]") {
  DiskWorld world;
  const auto waiting = static_cast<MemberId>(GENERATE(1, 2, 3));
  for (MemberId id = 1; id <= 3; ++id) world.log(id).set_holding(id == waiting);
  world.write();
  world.deliver_all();
  CHECK(world.committed(3) == 0);
  world.sync(waiting);
  world.deliver_all();
  CHECK(world.committed(1) == 1);
}

TEST_CASE("Held records: a sync frees only what it has, and a read at the tail waits only for its keys",
          "[sync-in-parallel][reply-waits]") {
  DiskWorld world;
  world.write(7);
  world.deliver_all();
  const uint64_t first = world.log(1).position++;
  world.write(8);
  world.deliver_all();
  for (const MemberId id : {2, 3}) world.sync(id);
  world.member(1).chains.note_synced(first);
  world.pump(1);
  world.deliver_all();
  const auto rests_on = [&](uint64_t key) { return world.member(3).chains.rests_on(kHeldSlot, {&key, 1}); };
  CHECK(rests_on(7) == 0);
  CHECK(rests_on(8) == 2);
}

TEST_CASE("Held records: the tail acknowledges at once what a reader waits for", "[lazy-acks]") {
  DiskWorld world;
  world.write();
  world.member(1).chains.want_commit(kHeldSlot, 1);
  world.pump(1);
  world.deliver_all();
  for (const MemberId id : {1, 2, 3}) world.sync(id);
  while (world.pending()) world.deliver_one(world.busy_links().front());
  CHECK(world.committed(1) == 1);
}

TEST_CASE("Held records: a new link repeats what is held, and what is synced", "[synced-follows]") {
  DiskWorld world;
  world.write();
  const bool has_arrived = GENERATE(false, true);
  if (has_arrived) world.deliver_all();
  const bool is_synced = GENERATE(false, true);
  if (is_synced) world.sync(1);
  world.break_link(1, 2);
  world.deliver_all();
  for (const MemberId id : {2, 3}) world.sync(id);
  world.deliver_all();
  CHECK(world.committed(1) == (is_synced ? 1 : 0));
  world.sync_all();
  CHECK(world.committed(1) == 1);
}

TEST_CASE("Held records: a chain of one member answers after its sync", "[sync-in-parallel]") {
  DiskWorld world({1});
  world.write();
  CHECK(world.committed(1) == 0);
  world.sync(1);
  CHECK(world.committed(1) == 1);
  CHECK(world.member(1).log.answers == std::vector<std::string>{"head: 11 +OK"});
}

TEST_CASE("Held records: a learner gets them when the tail applies them", "[copy-stream]") {
  DiskWorld world(GENERATE(std::vector<MemberId>{1}, std::vector<MemberId>{1, 2}));
  std::vector<MemberId> goal = world.range().chain;
  goal.push_back(4);
  world.publish(1, world.range().chain, 0, {}, goal);
  world.show_all();
  world.deliver_all();
  world.write();
  world.deliver_all();
  CHECK(world.committed(1) == 0);
  CHECK(world.member(4).chains.applied(kHeldSlot) == 1);
}

TEST_CASE("Held records: a member states its number only when that is synced, also after levelling",
          "[stated-is-synced]") {
  DiskWorld world;
  world.write();
  world.clear_links();
  world.publish(1, {1, 2, 3}, 2, {1, 3});
  world.show_all();
  CHECK_FALSE(world.has_stated(1));
  CHECK(world.has_stated(3));
  static_cast<void>(world.member(1).chains.membership().take_stopped_due());
  world.sync(1);
  CHECK(world.member(1).chains.membership().take_stopped_due());
  CHECK(world.has_stated(1));
  world.member(1).chains.membership().on_level({2, {{kHeldSlot, 3, 0, 1}}});
  world.pump(1);
  world.deliver_all();
  CHECK_FALSE(world.has_stated(3));
  world.sync(3);
  CHECK(world.has_stated(3));
}

TEST_CASE("Held records: a dead head holds nothing back in the next epoch", "[stated-is-synced]") {
  DiskWorld world;
  world.write();
  world.deliver_all();
  world.member(1).alive = false;
  world.publish(1, {1, 2, 3}, 2, {2, 3});
  world.show_all();
  for (const MemberId id : {2, 3}) world.sync(id);
  world.publish(2, {2, 3});
  world.show_all();
  world.execute(2, kHeldSlot, "next");
  world.deliver_all();
  for (const MemberId id : {2, 3}) world.sync(id);
  world.deliver_all();
  CHECK(world.committed(2) == 2);
}

TEST_CASE("Held records: nothing is committed while all logs are behind", "[last-disk-stays]") {
  DiskWorld world;
  const bool holds = GENERATE(true, false);
  for (HoldingLog& log : world.logs) log.set_holding(holds);
  world.write();
  world.log(1).are_all_behind = true;
  if (holds) {
    world.deliver_all();
    world.sync_all();
    CHECK(world.committed(3) == 0);
  } else {  // the member with the last log has died
    world.publish(1, {1, 2, 3}, 2, {1, 2});
    world.show_all();
    CHECK_FALSE(world.has_stated(1));
  }
  world.log(1).are_all_behind = false;
  world.sync_all();
  CHECK((holds ? world.committed(1) == 1 : world.has_stated(1)));
}

TEST_CASE("Held records: a sync of a dropped slot frees nothing of its next copy", "[sync-in-parallel]") {
  SyncHolds holds;
  const HoldingLog log;
  holds.hold_here(kHeldSlot, 9, 1);
  holds.forget(kHeldSlot);
  holds.hold_here(kHeldSlot, 8, 2);
  CHECK(holds.release_here(1, log).empty());
  CHECK(holds.free_through(kHeldSlot, 8) == 7);
}

}  // namespace chainring::node::chain_tests
