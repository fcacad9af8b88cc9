// How a member learns a slot while the chain serves, and comes into it [one-barrier, copy-stream].
#include "tests/node/chain/chain_world.h"

#include <catch2/catch.hpp>

namespace chainring::node::chain_tests {
namespace {

using Lines = std::vector<std::string>;

// Members 1 and 2 serve; 3 is to come in behind them.
struct LearnWorld : ChainWorld {
  LearnWorld() : ChainWorld(3) { found({1, 2}); }
  void set_goal() {
    publish(1, {1, 2}, 0, {}, {1, 2, 3});
    show_all();
  }
  bool learned(Epoch epoch) {
    const protocol::Learned statement = member(3).chains.learner().learned();
    return std::any_of(statement.runs.begin(), statement.runs.end(), [&](const protocol::LearnedRun& run) {
      return run.epoch == epoch && run.first == 0 && run.last == kSlotCount - 1;
    });
  }
  // The links carry what they have, and learners ask again, as they do every heartbeat.
  void settle() {
    for (int round = 0; round < 200 && (pending() || !learned(range().epoch)); ++round) {
      member(3).chains.learner().ask();
      for (MemberId id = 1; id <= 3; ++id) pump(id);
      deliver_all();
    }
  }
  void take_in(Epoch next) {
    publish(range().epoch, {1, 2}, next, {1, 2, 3}, {1, 2, 3});
    show_all();
    deliver_all();
    publish(next, {1, 2, 3});
    show_all();
    deliver_all();
  }
};

}  // namespace

TEST_CASE("Chains.learned: a learner gets what was there, follows, and goes on as the tail") {
  LearnWorld world;
  world.execute(1, 5, "a");
  world.execute(1, 5, "b", {7}, 77, 1);
  world.deliver_all();
  world.set_goal();
  world.settle();
  REQUIRE(world.learned(1));
  CHECK(world.member(3).log.applied[5] == Lines{"a", "b"});
  CHECK(world.member(3).chains.senders().find(5, 77, 1, SlotDeduplication::Sent::again).verdict ==
        SlotDeduplication::Verdict::known);

  world.execute(1, 5, "c");
  world.deliver_all();
  CHECK(world.member(3).chains.applied(5) == 3);
  CHECK(world.member(1).chains.committed(5) == 3);  // a learner keeps nobody waiting

  world.take_in(2);
  world.execute(1, 5, "d");
  CHECK(world.member(1).chains.committed(5) == 3);
  world.deliver_all();
  CHECK(world.member(1).chains.committed(5) == 4);
  CHECK(world.member(3).log.applied[5] == Lines{"a", "b", "c", "d"});
  CHECK(world.member(3).chains.view(5).active);
}

TEST_CASE("Learner.on_copy_part: a copy begins again if it needs a dictionary that was freed", "[copied-as-stored]") {
  LearnWorld world;
  world.execute(1, 5, "a");
  world.deliver_all();
  world.member(3).log.lacks_dictionary = true;
  world.set_goal();
  world.settle();
  REQUIRE_FALSE(world.member(3).log.lacks_dictionary);
  CHECK(world.member(3).chains.broken().ok());
  CHECK(world.learned(1));
  CHECK(world.member(3).log.applied[5] == Lines{"a"});
}

TEST_CASE("Learner.take_learned_due: copies are reported in batches, and the last ones at once",
          "[reports-in-batches]") {
  LearnWorld world;
  world.set_goal();
  Learner& learner = world.member(3).chains.learner();
  const auto copy_until = [&](const auto& is_done) {
    for (int left = 4 * kSlotCount; left > 0 && !is_done(); --left) {
      const uint64_t slot = learner.slots_copied();
      protocol::CopyEnd end;
      end.slot = static_cast<Slot>(slot);
      end.epoch = 1;
      end.stream = end.part = 1;
      REQUIRE(learner.on_copy_part(2, encode(protocol::CopyPart{end.slot, 1, 1})).ok());
      REQUIRE(learner.on_copy_end(2, encode(end)).ok());
    }
    return learner.slots_copied();
  };
  const auto is_due = [&] { return learner.take_learned_due(); };
  const uint64_t first = copy_until(is_due);
  CHECK(copy_until(is_due) - first == Learner::kSlotsPerReport);
  copy_until([&] { return learner.slots_copied() == kSlotCount - 3; });
  REQUIRE(is_due());
  copy_until([&] { return learner.slots_copied() == kSlotCount - 1; });
  CHECK_FALSE(is_due());
  SECTION("all are complete") {
    copy_until([&] { return world.learned(1); });
  }
  SECTION("the memory is full") { learner.set_room(Learner::Room::for_complete); }
  CHECK(is_due());
}

TEST_CASE("Chains.learned: nothing is sent to who has not asked, and nothing is said before the end") {
  LearnWorld world;
  world.execute(1, 5, "a");
  world.deliver_all();
  world.publish(1, {1, 2}, 0, {}, {1, 2, 3});
  world.show(1);
  world.show(2);  // the source knows; the learner does not
  world.deliver_all();
  CHECK(world.member(3).log.applied.empty());
  CHECK_FALSE(world.learned(1));
  world.show(3);
  world.settle();
  CHECK(world.learned(1));
  CHECK(world.member(3).log.applied[5] == Lines{"a"});
}

TEST_CASE("Chains.learned: a link that broke on the way loses no record", "[copy-stream]") {
  LearnWorld world;
  for (int i = 0; i < 50; ++i) world.execute(1, 5, concat("r", i));
  world.deliver_all();
  world.set_goal();
  world.settle();
  world.execute(1, 5, "late");
  world.deliver_one({1, 2});
  world.break_link(2, 3);  // with the record on it
  world.settle();
  CHECK(world.member(3).chains.applied(5) == 51);
  CHECK(world.member(3).log.applied[5].back() == "late");
  CHECK(world.member(3).log.applied[5].size() == 51);
}

TEST_CASE("Learner: a complete copy catches up instead of being copied again", "[copies-outlast-barriers]") {
  LearnWorld world;
  world.execute(1, 5, "a");
  world.deliver_all();
  world.set_goal();
  world.settle();
  world.execute(1, 5, "b");
  world.deliver_one({1, 2});
  SECTION("its link breaks") { world.break_link(2, 3); }
  SECTION("its barrier is rolled back") {
    world.publish(1, {1, 2}, 2, {1, 2, 3}, {1, 2, 3});
    world.show_all();
    world.deliver_all();  // The learner has stopped, so it drops the record.
    world.publish(1, {1, 2}, 3, {1, 2}, {1, 2, 3});
    world.show_all();
    world.publish(3, {1, 2}, 0, {}, {1, 2, 3});
    world.show_all();
  }
  world.execute(1, 5, "c");
  world.settle();
  world.take_in(4);
  CHECK(world.member(3).log.applied[5] == Lines{"a", "b", "c"});
  CHECK(world.member(3).chains.learner().slots_copied() == kSlotCount);
}

TEST_CASE("Learner: a map that it has missed costs only the slots that have changed", "[copies-outlast-barriers]") {
  LearnWorld world;
  world.execute(1, 4, "unchanged");
  world.deliver_all();
  world.set_goal();
  world.settle();
  world.publish(1, {1, 2});
  world.show(2);  // The source ends its streams, and the learner never hears of that.
  world.execute(1, 5, "a");
  world.set_goal();
  world.member(3).chains.learner().ask();
  world.pump(3);
  world.settle();
  world.take_in(2);
  CHECK(world.member(3).log.applied[4] == Lines{"unchanged"});
  CHECK(world.member(3).log.applied[5] == Lines{"a"});
  CHECK(world.member(3).chains.learner().slots_copied() == kSlotCount + 1);
}

TEST_CASE("Chains.learned: a member that forgot what it learned is sent all anew, by whatever tables it missed") {
  LearnWorld world;
  world.execute(1, 5, "a");
  world.deliver_all();
  world.set_goal();
  world.settle();
  world.publish(1, {1, 2});
  world.show(3);  // the source misses this one
  CHECK(world.member(3).log.applied.empty());
  world.set_goal();
  world.settle();
  CHECK(world.learned(1));
  CHECK(world.member(3).log.applied[5] == Lines{"a"});
}

TEST_CASE("Chains.set_room_for_copies: who has no room forgets what it has learned, and begins anew when it has",
          "[memory-backpressure]") {
  LearnWorld world;
  world.execute(1, 5, "a");
  world.deliver_all();
  world.set_goal();
  world.settle();
  REQUIRE(world.learned(1));
  Member& learner = world.member(3);
  const CopySource& source = world.member(2).chains.copies();
  CHECK(learner.chains.learner().take_learned_due());
  learner.chains.learner().set_room(Learner::Room::none);
  CHECK(learner.log.applied.empty());
  CHECK(learner.chains.learner().learned().runs.empty());
  CHECK(learner.chains.learner().take_learned_due());
  world.execute(1, 5, "b");
  world.pump(3);
  world.deliver_all();

  const uint64_t sent = source.bytes_sent();
  world.execute(1, 5, "c");
  world.settle();  // it says so again and again
  CHECK(source.bytes_sent() == sent);
  CHECK(source.kept_bytes() == 0);
  CHECK(learner.log.applied.empty());
  CHECK(world.member(1).chains.committed(5) == 3);

  learner.chains.learner().set_room(Learner::Room::enough);
  world.settle();
  CHECK(world.learned(1));
  CHECK(learner.log.applied[5] == Lines{"a", "b", "c"});
}

TEST_CASE("Learner.set_room: with room for complete copies alone, these stay and follow, and others wait",
          "[memory-backpressure]") {
  LearnWorld world;
  world.execute(1, 5, "a");
  world.deliver_all();
  world.set_goal();
  world.settle();
  REQUIRE(world.learned(1));
  Member& learner = world.member(3);
  learner.chains.learner().set_room(Learner::Room::for_complete);
  world.execute(1, 5, "b");
  world.settle();
  CHECK(world.learned(1));
  CHECK(learner.log.applied[5] == Lines{"a", "b"});
  learner.chains.learner().set_room(Learner::Room::none);
  CHECK(learner.log.applied.empty());
}

TEST_CASE("Chains.set_room_for_copies: what is on its way to who has no room is not taken") {
  LearnWorld world;
  world.execute(1, 5, "a");
  world.deliver_all();
  world.set_goal();
  world.member(3).chains.learner().set_room(Learner::Room::none);  // it has asked before
  world.deliver_all();
  CHECK(world.member(3).log.applied.empty());
  world.settle();
  CHECK_FALSE(world.learned(1));
  world.member(3).chains.learner().set_room(Learner::Room::enough);
  world.settle();
  CHECK(world.member(3).log.applied[5] == Lines{"a"});
}

TEST_CASE("Chains.set_room_for_copies: a learner in a barrier keeps what it has stated", "[stop-promise]") {
  LearnWorld world;
  world.execute(1, 5, "a");
  world.deliver_all();
  world.set_goal();
  world.settle();
  world.publish(1, {1, 2}, 2, {1, 2, 3}, {1, 2, 3});
  world.show_all();
  REQUIRE_FALSE(world.member(3).chains.membership().stopped().empty());
  world.member(3).chains.learner().set_room(Learner::Room::none);
  world.publish(2, {1, 2, 3});
  world.show_all();
  world.execute(1, 5, "b");
  world.deliver_all();
  CHECK(world.member(1).chains.committed(5) == 2);
  CHECK(world.member(3).log.applied[5] == Lines{"a", "b"});
}

TEST_CASE("Chains.copy: a slot is not copied while it is in a barrier, and begins anew behind it") {
  LearnWorld world;
  world.execute(1, 5, "a");
  world.deliver_all();
  world.set_goal();
  world.publish(1, {1, 2}, 2, {1, 2}, {1, 2, 3});
  world.show(1);
  world.show(2);
  world.deliver_all();  // what the learner asks comes when the source has stopped
  CHECK(world.member(2).chains.copies().bytes_sent() == 0);
  world.publish(2, {1, 2}, 0, {}, {1, 2, 3});
  world.show_all();
  world.settle();
  CHECK(world.learned(2));
  CHECK(world.member(3).log.applied[5] == Lines{"a"});
}

TEST_CASE("Chains.stopped: who has not learned a slot states no number of it") {
  LearnWorld world;
  world.execute(1, 5, "a");
  world.deliver_all();
  world.publish(1, {1, 2}, 0, {}, {1, 2, 3});
  world.show_all();
  world.clear_links();
  world.publish(1, {1, 2}, 2, {1, 2, 3}, {1, 2, 3});
  world.show_all();
  CHECK(world.member(3).chains.membership().stopped().empty());
  CHECK_FALSE(world.member(1).chains.membership().stopped().empty());
}

TEST_CASE("Chains.note_answer: what changed nothing is told with the sender's next record", "[run-once]") {
  ChainWorld world(2);
  world.found({1, 2});
  world.execute(1, 5, "before", {7}, 77, 1, 1);
  world.member(1).chains.senders().note(5, 77, 2, 1, 0, "$-1\r\n");
  world.execute(1, 5, "a", {7}, 78, 1);  // somebody else's
  world.deliver_all();
  CHECK(world.member(2).chains.senders().find(5, 77, 2, SlotDeduplication::Sent::again).verdict ==
        SlotDeduplication::Verdict::fresh);
  world.execute(1, 5, "b", {7}, 77, 3, 2);  // the first answer is forgotten, which moves the second
  world.deliver_all();
  for (const MemberId id : {1u, 2u}) {
    const SlotDeduplication::Found found =
        world.member(id).chains.senders().find(5, 77, 2, SlotDeduplication::Sent::again);
    REQUIRE(found.verdict == SlotDeduplication::Verdict::known);
    CHECK(found.answer->reply == "$-1\r\n");
  }
}

TEST_CASE("Chains.learned: a learner knows that the slot has forgotten senders", "[run-once]") {
  LearnWorld world;
  for (uint64_t i = 0; i <= SlotDeduplication::kSendersMax; ++i) world.execute(1, 5, "x", {7}, 77 + i, 1);
  world.deliver_all();
  world.set_goal();
  world.settle();
  REQUIRE(world.learned(1));
  const Chains& learner = world.member(3).chains;
  CHECK(learner.senders().find(5, 77, 1, SlotDeduplication::Sent::again).verdict ==
        SlotDeduplication::Verdict::expired);
  CHECK(learner.senders().find(5, 78, 1, SlotDeduplication::Sent::again).verdict == SlotDeduplication::Verdict::known);
  CHECK(learner.senders().find(6, 77, 1, SlotDeduplication::Sent::again).verdict == SlotDeduplication::Verdict::fresh);
  CHECK(learner.remembered_bytes() == world.member(1).chains.remembered_bytes());
}

TEST_CASE("Chains.learned: a learner drops senders when they have been silent for long, before the copy too",
          "[run-once]") {
  LearnWorld world;
  for (uint64_t i = 0; i <= SlotDeduplication::kSendersMax; ++i) {
    world.execute(1, 5, "x", {7}, 77 + i, 1);
    world.pass(1);
  }
  world.deliver_all();
  world.pass(SlotDeduplication::kSenderSilence / 2);
  world.execute(1, 5, "x", {7}, 80, 2, 2);
  world.deliver_all();
  world.set_goal();
  world.settle();
  REQUIRE(world.learned(1));
  const auto verdict = [&](MemberId member, Incarnation sender, uint64_t number) {
    return world.member(member).chains.senders().find(5, sender, number, SlotDeduplication::Sent::again).verdict;
  };
  world.pass(SlotDeduplication::kSenderSilence / 2 - 60 * kMicrosPerSecond);
  CHECK(verdict(3, 77, 1) == SlotDeduplication::Verdict::expired);
  CHECK(verdict(3, 78, 1) == SlotDeduplication::Verdict::known);
  world.pass(60 * kMicrosPerSecond);
  CHECK(verdict(3, 77, 1) == SlotDeduplication::Verdict::fresh);
  CHECK(verdict(3, 78, 1) == SlotDeduplication::Verdict::fresh);
  CHECK(verdict(3, 80, 2) == SlotDeduplication::Verdict::known);
  world.pass(SlotDeduplication::kSenderSilence / 2);
  CHECK(verdict(3, 80, 2) == SlotDeduplication::Verdict::fresh);
}

TEST_CASE("Chains.on_level: the source gives a learner what it had not acknowledged when all stopped") {
  LearnWorld world;
  world.execute(1, 5, "a");
  world.deliver_all();
  world.set_goal();
  world.settle();
  world.execute(1, 5, "b");
  world.deliver_one({1, 2});
  world.publish(1, {1, 2}, 2, {1, 2, 3}, {1, 2, 3});
  world.show(3);  // stops before the record comes
  world.show(1);
  world.show(2);
  world.deliver_all();
  REQUIRE(world.member(3).chains.applied(5) == 1);
  world.member(2).chains.membership().on_level({2, {{5, 3, 1, 2}}});
  world.pump(2);
  world.deliver_all();
  CHECK(world.member(3).chains.applied(5) == 2);
  CHECK(world.member(3).log.applied[5] == Lines{"a", "b"});
}

}  // namespace chainring::node::chain_tests
