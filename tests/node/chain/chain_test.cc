#include "tests/node/chain/chain_world.h"

#include <catch2/catch.hpp>

using namespace chainring;
using namespace chainring::node;
using chainring::node::chain_tests::ChainWorld;

namespace {

constexpr Slot kSlot = 5;

std::vector<std::string> log_of(ChainWorld& world, MemberId id) { return world.member(id).log.applied[kSlot]; }

bool has_learned_all(ChainWorld& world, MemberId id) {
  const std::vector<protocol::LearnedRun> runs = world.member(id).chains.learner().learned().runs;
  return runs.size() == 1 && runs[0].first == 0 && runs[0].last == kSlotCount - 1;
}

// The chain {1, 2, 3} loses its head, and the others promise to go on: 2 has both of its records, 3 has none.
void lose_head(ChainWorld& world) {
  world.found({1, 2, 3});
  world.execute(1, kSlot, "x");
  world.execute(1, kSlot, "y");
  world.deliver_one({1, 2});
  world.deliver_one({1, 2});
  world.member(1).alive = false;
  world.clear_links();
  world.publish(1, {1, 2, 3}, 2, {2, 3});
  world.show_all();
}

}  // namespace

TEST_CASE("Chains: a record goes down the chain and its acknowledgement comes back up", "[writes-stay]") {
  ChainWorld world(3);
  world.found({1, 2, 3});
  const Sequence sequence = world.execute(1, kSlot, "set a 1");
  CHECK(sequence == 1);
  CHECK(world.member(1).chains.committed(kSlot) == 0);
  world.deliver_all();
  for (MemberId id = 1; id <= 3; ++id) {
    CHECK(log_of(world, id) == std::vector<std::string>{"set a 1"});
    CHECK(world.member(id).chains.committed(kSlot) == 1);
  }
}

TEST_CASE("Chains: a chain of one commits at once") {
  ChainWorld world(1);
  world.found({1});
  world.execute(1, kSlot, "x");
  CHECK(world.member(1).chains.committed(kSlot) == 1);
  CHECK(world.member(1).chains.uncommitted_bytes() == 0);
}

TEST_CASE("Chains: nothing is committed before the tail has applied it", "[chain-prefix]") {
  ChainWorld world(3);
  world.found({1, 2, 3});
  world.execute(1, kSlot, "x");
  world.deliver_one({1, 2});
  CHECK(world.member(2).chains.applied(kSlot) == 1);
  CHECK(world.member(1).chains.committed(kSlot) == 0);
  CHECK(world.member(2).chains.committed(kSlot) == 0);
}

TEST_CASE("Chains: only the head of the active epoch heads a slot") {
  ChainWorld world(3);
  CHECK_FALSE(world.member(1).chains.heads(kSlot, 0));
  world.found({2, 1});
  CHECK(world.member(2).chains.heads(kSlot, 0));
  CHECK(world.member(2).chains.heads(kSlot, 1));
  CHECK_FALSE(world.member(2).chains.heads(kSlot, 2));  // the asker's table is newer
  CHECK_FALSE(world.member(1).chains.heads(kSlot, 0));
  CHECK_FALSE(world.member(3).chains.heads(kSlot, 0));
}

TEST_CASE("Chains: a head takes no request from before another one", "[run-once]") {
  ChainWorld world(2);
  const auto change = [&](Epoch to, std::vector<MemberId> chain) {
    world.publish(to - 1, world.range().chain, to, chain);
    world.show_all();
    world.publish(to, std::move(chain));
    world.show_all();
  };
  world.found({1, 2});
  change(2, {1, 2});
  const Chains& chains = world.member(1).chains;
  CHECK(chains.takes_request(5, 1));  // nobody else has headed the slot since
  CHECK_FALSE(chains.takes_request(5, 3));
  change(3, {2, 1});
  CHECK_FALSE(chains.takes_request(5, 3));
  CHECK_FALSE(world.member(2).chains.takes_request(5, 2));
  CHECK(world.member(2).chains.takes_request(5, 3));
  change(4, {1, 2});
  CHECK_FALSE(chains.takes_request(5, 2));
  CHECK(chains.takes_request(5, 4));
}

TEST_CASE("Chains: a promise stops requests, records and acknowledgements of the old epoch", "[stop-promise]") {
  ChainWorld world(3);
  world.found({1, 2, 3});
  world.execute(1, kSlot, "x");
  world.deliver_one({1, 2});
  world.publish(1, {1, 2, 3}, 2, {2, 3});
  world.show(3);
  world.deliver_all();  // 2 forwards to 3, which has promised
  CHECK(world.member(3).chains.applied(kSlot) == 0);
  CHECK(world.member(1).chains.committed(kSlot) == 0);
  world.show(1);
  CHECK_FALSE(world.member(1).chains.heads(kSlot, 0));
  const auto statement = world.member(1).chains.membership().stopped();
  REQUIRE(statement.size() == 1);
  CHECK(statement[0].epoch == 2);
  CHECK(statement[0].runs[0].first == 0);
  CHECK(statement[0].runs[0].applied.at(kSlot) == 1);
}

TEST_CASE("Chains: an acknowledgement that comes after the promise commits nothing", "[stop-promise]") {
  ChainWorld world(2);
  world.found({1, 2});
  world.execute(1, kSlot, "x");
  world.deliver_one({1, 2});  // the tail applies and acknowledges
  world.publish(1, {1, 2}, 2, {2});
  world.show(1);
  world.deliver_all();
  CHECK(world.member(1).chains.committed(kSlot) == 0);
}

TEST_CASE("Chains: levelling brings the new chain to the highest number, and activation commits it", "[stop-promise]") {
  ChainWorld world(3);
  lose_head(world);
  world.member(2).chains.membership().on_level({2, {{kSlot, 3, 0, 2}}});
  CHECK(world.member(2).chains.membership().wanted_links() == std::vector<MemberId>{3});
  world.pump(2);
  world.deliver_all();
  CHECK(log_of(world, 3) == std::vector<std::string>{"x", "y"});
  CHECK(world.member(3).chains.committed(kSlot) == 0);
  CHECK(world.member(3).chains.membership().take_stopped_due());
  world.publish(2, {2, 3});
  world.show_all();
  CHECK(world.member(2).chains.heads(kSlot, 2));
  CHECK(world.member(2).chains.committed(kSlot) == 2);
  CHECK(world.member(3).chains.committed(kSlot) == 2);
  world.execute(2, kSlot, "z");
  world.deliver_all();
  CHECK(log_of(world, 3) == std::vector<std::string>{"x", "y", "z"});
}

TEST_CASE("Chains.membership().on_level: what was asked for is sent once on each link") {
  ChainWorld world(3);
  lose_head(world);
  Chains& donor = world.member(2).chains;
  donor.membership().on_level({2, {{kSlot, 3, 0, 1}}});
  world.pump(2);
  CHECK(world.pending());
  world.clear_links();  // it had not come
  donor.link_up(3);
  world.pump(2);
  world.deliver_all();
  CHECK(log_of(world, 3) == std::vector<std::string>{"x"});
  donor.membership().on_level({2, {{kSlot, 3, 0, 1}}});  // the asking came twice
  world.pump(2);
  CHECK_FALSE(world.pending());
  donor.membership().on_level({2, {{kSlot, 3, 1, 2}}});
  world.pump(2);
  world.deliver_all();
  CHECK(log_of(world, 3) == std::vector<std::string>{"x", "y"});
}

TEST_CASE("Chains: a record of an epoch not taken up yet is asked for again after the activation") {
  ChainWorld world(2);
  world.publish(0, {}, 1, {1, 2});
  world.show_all();
  world.publish(1, {1, 2});
  world.show(1);
  world.execute(1, kSlot, "x");
  world.deliver_all();
  CHECK(world.member(2).chains.applied(kSlot) == 0);
  world.show(2);
  world.deliver_all();
  CHECK(log_of(world, 2) == std::vector<std::string>{"x"});
  CHECK(world.member(1).chains.committed(kSlot) == 1);
}

TEST_CASE("Chains: a learner asks again for a record of the epoch that makes it a member") {
  ChainWorld world(2);
  world.publish(0, {}, 1, {1});
  world.show_all();
  world.publish(1, {1}, 0, {}, {1, 2});
  world.show_all();
  world.pump(2);
  for (world.deliver_all(); !has_learned_all(world, 2); world.deliver_all()) world.pump(1);
  world.publish(1, {1}, 2, {1, 2}, {1, 2});
  world.show_all();
  world.deliver_all();
  world.publish(2, {1, 2});
  world.show(1);
  world.execute(1, kSlot, "x");
  world.deliver_all();
  CHECK(world.member(2).chains.applied(kSlot) == 0);
  world.show(2);
  world.deliver_all();
  CHECK(log_of(world, 2).back() == "x");
  CHECK(world.member(1).chains.committed(kSlot) == 1);
}

TEST_CASE("Chains: what a broken link lost is sent again when it comes up, and duplicates are dropped",
          "[chain-prefix]") {
  ChainWorld world(2);
  world.found({1, 2});
  world.execute(1, kSlot, "x");
  world.break_link(1, 2);
  world.deliver_one({1, 2});
  world.break_link(1, 2);  // the acknowledgement is lost
  world.deliver_all();
  CHECK(log_of(world, 2) == std::vector<std::string>{"x"});
  CHECK(world.member(1).chains.committed(kSlot) == 1);
}

TEST_CASE("Chains: a member that is not in the new chain drops the slot once it is replaced, and keeps its promise",
          "[kept-copy]") {
  ChainWorld world(4);
  world.found({1, 2, 3});
  world.execute(1, kSlot, "x");
  world.deliver_all();
  world.publish(1, {1, 2, 3}, 2, {2, 3});
  world.show_all();
  world.publish(2, {2, 3});
  world.show_all();
  CHECK(world.member(1).log.applied.count(kSlot) == 1);
  CHECK_FALSE(world.member(1).chains.heads(kSlot, 0));
  CHECK(world.member(1).chains.view(kSlot).promised == 2);
  world.publish(3, {2, 3, 4});
  world.show(1);
  CHECK(world.member(1).log.applied.count(kSlot) == 0);
  CHECK(world.member(1).chains.applied(kSlot) == 0);
}

TEST_CASE("Chains: an op that cannot be applied ends the member's part in its chains", "[ops-never-fail]") {
  ChainWorld world(2);
  world.found({1, 2});
  world.execute(1, kSlot, "poison");
  world.deliver_all();
  CHECK_FALSE(world.member(2).chains.broken().ok());
  CHECK(world.member(2).chains.applied(kSlot) == 0);
  CHECK(world.member(1).chains.committed(kSlot) == 0);
}

TEST_CASE("Chains: a reply rests on the last uncommitted record of its own keys only", "[reply-waits]") {
  ChainWorld world(2);
  world.found({1, 2});
  Chains& head = world.member(1).chains;
  const auto rests = [&](std::vector<uint64_t> keys) { return head.rests_on(kSlot, keys); };
  world.execute(1, kSlot, "a", {1});
  world.execute(1, kSlot, "b", {2});
  CHECK(rests({1}) == 1);
  CHECK(rests({2}) == 2);
  CHECK(rests({1, 2}) == 2);
  CHECK(rests({3}) == 0);
  world.execute(1, kSlot, "flush", {});
  CHECK(rests({3}) == 3);
  world.deliver_all();
  CHECK(rests({1}) == 0);
  CHECK(rests({3}) == 0);
}

TEST_CASE("Chains: a sender's answers travel with the records", "[run-once]") {
  ChainWorld world(2);
  world.found({1, 2});
  world.execute(1, kSlot, "a", {1}, 77, 1, 1);
  world.execute(1, kSlot, "b", {1}, 77, 2, 2);
  world.deliver_all();
  for (MemberId id = 1; id <= 2; ++id) {
    const auto& chains = world.member(id).chains;
    CHECK(chains.senders().find(kSlot, 77, 1, SlotDeduplication::Sent::again).verdict ==
          SlotDeduplication::Verdict::expired);
    const auto known = chains.senders().find(kSlot, 77, 2, SlotDeduplication::Sent::again);
    REQUIRE(known.verdict == SlotDeduplication::Verdict::known);
    CHECK(known.answer->sequence == 2);
    CHECK(chains.senders().find(kSlot, 77, 3, SlotDeduplication::Sent::again).verdict ==
          SlotDeduplication::Verdict::fresh);
    CHECK(chains.senders().find(kSlot, 78, 1, SlotDeduplication::Sent::again).verdict ==
          SlotDeduplication::Verdict::fresh);
  }
}

TEST_CASE("Chains: every member keeps a long reply", "[run-once][replies-kept]") {
  ChainWorld world(2);
  world.found({1, 2});
  world.execute(1, kSlot, "a", {1}, 77, 1, 1, std::string(kCopiedReplyBytesMax + 1, 'x'));
  world.deliver_all();
  const auto verdict = [&](MemberId id) {
    return world.member(id).chains.senders().find(kSlot, 77, 1, SlotDeduplication::Sent::again).verdict;
  };
  CHECK(verdict(1) == SlotDeduplication::Verdict::known);
  CHECK(verdict(2) == SlotDeduplication::Verdict::known);
}

TEST_CASE("Chains: all answers without a record travel with the next one", "[run-once][replies-kept]") {
  ChainWorld world(2);
  world.found({1, 2});
  const std::string reply(kCopiedReplyBytesMax, 'x');
  for (uint64_t number = 1; number <= 3; ++number)
    world.member(1).chains.senders().note(kSlot, 77, number, 1, 0, reply);
  world.execute(1, kSlot, "a", {1}, 77, 4, 1, reply);
  world.deliver_all();
  for (uint64_t number = 1; number <= 4; ++number) {
    CHECK(world.member(2).chains.senders().find(kSlot, 77, number, SlotDeduplication::Sent::again).verdict ==
          SlotDeduplication::Verdict::known);
  }
}

TEST_CASE("Chains.drop_silent_senders: looks only at slots that are due, so many at a time",
          "[memory-backpressure][run-once]") {
  ChainWorld world(1);
  world.found({1});
  Chains& chains = world.member(1).chains;
  chains.senders().note(3, 77, 1, 1, 0, "x");
  chains.senders().note(kSlotCount - 1, 77, 1, 1, 0, "x");
  world.pass(SlotDeduplication::kSenderSilence / 2);
  chains.senders().note(2, 77, 1, 1, 0, "x");
  world.pass(SlotDeduplication::kSenderSilence / 2);
  const size_t of_three = chains.remembered_bytes();
  chains.senders().drop_silent(1);
  CHECK(chains.remembered_bytes() == of_three / 3 * 2);
  chains.senders().drop_silent(kSlotCount);
  CHECK(chains.remembered_bytes() == of_three / 3);
  chains.senders().note(2, 77, 2, 2, 0, "x");  // so it is not silent when its slot is due
  world.pass(SlotDeduplication::kSenderSilence / 2);
  chains.senders().drop_silent(kSlotCount);
  CHECK(chains.remembered_bytes() == of_three / 3);
  world.pass(SlotDeduplication::kSenderSilence / 2);
  chains.senders().drop_silent(1);
  CHECK(chains.senders().next_due() == kNever);
  CHECK(chains.remembered_bytes() == 0);
}

TEST_CASE("Chains: a table that puts an unpromised epoch in force is refused") {
  ChainWorld world(1);
  world.publish(1, {1});
  protocol::TableMessage message;
  message.cluster_id = 1;
  message.version = 1;
  protocol::TableMember self;
  self.id = 1;
  self.name = "n1";
  self.incarnation = 1;
  self.host = "127.0.0.1";
  self.port = 7401;
  message.members = {self};
  message.ranges = {{0, kSlotCount - 1, 1, {1}, 0, {}, {}}};
  const auto table = ring::Table::from_message(message);
  REQUIRE(table.ok());
  CHECK_FALSE(world.member(1).chains.membership().apply_table(*table, 1, 1).ok());
}

TEST_CASE("Chains: malformed frames are an error and change nothing") {
  ChainWorld world(2);
  world.found({1, 2});
  world.execute(1, kSlot, "x");
  Chains& chains = world.member(2).chains;
  CHECK_FALSE(chains.on_frame(1, protocol::FrameType::records, "\x01garbage").ok());
  CHECK_FALSE(chains.on_frame(1, protocol::FrameType::ack, "\xff\xff").ok());
  CHECK_FALSE(chains.on_frame(1, protocol::FrameType::gap, "").ok());
  CHECK_FALSE(
      world.member(1).chains.on_frame(2, protocol::FrameType::ack, encode(protocol::Ack{{{kSlot, 1, 99}}})).ok());
  world.deliver_all();
  CHECK(world.member(1).chains.committed(kSlot) == 1);
}

TEST_CASE("Chains.remembered_bytes: nothing of slots that have left", "[memory-backpressure]") {
  ChainWorld world(2);
  world.copies = 1;
  world.found({1, 2});
  world.execute(1, kSlot, "a", {1}, 77, 1, 1);
  world.execute(1, kSlot, "b", {1}, 78, 1, 1);
  world.deliver_all();
  CHECK(world.member(2).chains.remembered_bytes() > 0);
  CHECK(world.member(2).chains.remembered_bytes() == world.member(1).chains.remembered_bytes());
  world.publish(1, {1, 2}, 2, {1});
  world.show_all();
  world.publish(2, {1});
  world.show_all();
  CHECK(world.member(2).chains.remembered_bytes() == 0);
  CHECK(world.member(1).chains.remembered_bytes() > 0);
}
