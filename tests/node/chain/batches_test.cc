// A batch of records is acknowledged as a whole, and never claims more than its slots would [batch-acks].

#include "tests/node/chain/chain_world.h"

#include <catch2/catch.hpp>

namespace chainring::node::chain_tests {
namespace {

// The lower half of the slots has one chain, and the upper half another.
struct TwoChains : ChainWorld {
  static constexpr Slot kLower = 1;
  static constexpr Slot kUpper = kSlotCount - 1;

  TwoChains(const std::vector<MemberId>& lower, const std::vector<MemberId>& upper) : ChainWorld(4) {
    publish_halves({.next_epoch = 1, .next_chain = lower}, {.next_epoch = 1, .next_chain = upper});
    show_all();
    publish_halves({.epoch = 1, .chain = lower}, {.epoch = 1, .chain = upper});
    show_all();
  }
  struct Half {
    Epoch epoch = 0;
    std::vector<MemberId> chain = {};
    Epoch next_epoch = 0;
    std::vector<MemberId> next_chain = {};
  };
  void publish_halves(const Half& lower, const Half& upper) {
    publish(0, {});
    ranges() = {{0, kSlotCount / 2 - 1, lower.epoch, lower.chain, lower.next_epoch, lower.next_chain, {}},
                {kSlotCount / 2, kSlotCount - 1, upper.epoch, upper.chain, upper.next_epoch, upper.next_chain, {}}};
  }
  // The records leave together at the next pump().
  void append(MemberId head, std::initializer_list<Slot> slots) {
    const uint64_t key = 7;
    for (const Slot slot : slots) {
      member(head).chains.append({.slot = slot, .time = 1, .key_hashes = {&key, 1}, .reply = {}, .ops = "op"});
    }
  }
  void deliver_sent() {
    while (pending()) deliver_one(busy_links().front());
  }
  Sequence committed(MemberId id, Slot slot) { return member(id).chains.committed(slot); }
};

}  // namespace

TEST_CASE("Batches: a long record ends its batch, and each member keeps and sends one copy of it", "[batch-acks]") {
  TwoChains world({1, 2, 3}, {1, 2, 3});
  const std::string ops(100'000, 'v');
  const uint64_t key = 7;
  world.append(1, {1});
  world.member(1).chains.append({.slot = 1, .time = 1, .key_hashes = {&key, 1}, .reply = {}, .ops = ops});
  world.append(1, {1});
  for (const MemberId from : {MemberId{1}, MemberId{2}}) {
    const std::vector<ChainMessage> messages = world.member(from).chains.take_messages();
    REQUIRE(messages.size() == 2);
    REQUIRE(messages[0].tail != nullptr);
    CHECK(messages[0].payload.size() < 1000);
    CHECK(OfferedMemory::owner_of(*messages[0].tail).use_count() == 3);  // the queue, the message, and this test
    Chains& next = world.member(static_cast<MemberId>(from + 1)).chains;
    REQUIRE(next.on_frame(from, messages[0].type, messages[0].payload + std::string(*messages[0].tail)).ok());
    REQUIRE(next.on_frame(from, messages[1].type, messages[1].payload).ok());
  }
  CHECK((world.member(3).log.applied[1] == std::vector<std::string>{"op", ops, "op"}));
  world.deliver_all();
  CHECK(world.committed(1, 1) == 3);
  CHECK(world.member(1).chains.uncommitted_bytes() == 0);
}

TEST_CASE("Batches: long ops stay in the memory in which they arrive, and that counts once", "[memory-backpressure]") {
  TwoChains world({1, 2, 3}, {1, 2, 3});
  const uint64_t key = 7;
  const auto ops = offer(std::string(100'000, 'v'));
  for (const Slot slot : {Slot{1}, Slot{2}})
    world.member(1).chains.append({.slot = slot, .time = 1, .key_hashes = {&key, 1}, .reply = {}, .ops = *ops});
  std::string arrived;
  std::vector<size_t> sizes;
  for (const ChainMessage& message : world.member(1).chains.take_messages()) {
    CHECK(message.tail->view().data() == ops->data());
    arrived.append(message.payload).append(message.tail->view());
    sizes.push_back(message.payload.size() + message.tail->size());
  }
  REQUIRE(sizes.size() == 2);
  const bool is_mostly_unused = GENERATE(false, true);
  arrived.resize(is_mostly_unused ? 1'000'000 : 300'000);
  const auto block = offer(std::move(arrived));
  Chains& middle = world.member(2).chains;
  REQUIRE(middle.on_frame(1, protocol::FrameType::records, std::string_view(*block).substr(0, sizes[0])).ok());
  REQUIRE(middle.on_frame(1, protocol::FrameType::records, std::string_view(*block).substr(sizes[0], sizes[1])).ok());
  CHECK((block.use_count() == 1) == is_mostly_unused);
  CHECK(middle.uncommitted_bytes() / 1000 == (is_mostly_unused ? 200 : 300));

  world.pump(2);
  world.deliver_all();
  CHECK(world.member(3).log.applied[2] == std::vector<std::string>{*ops});
  CHECK(middle.uncommitted_bytes() == 0);
  CHECK(block.use_count() == 1);
}

TEST_CASE("Batches: acknowledgements for several members wait longer, while their records are small", "[lazy-acks]") {
  TwoChains world({1, 3}, {2, 3});
  const bool is_large = GENERATE(false, true);
  const std::string ops(is_large ? Acknowledgements::kSmallBytesMax : 1, 'v');
  world.member(1).chains.append({.slot = TwoChains::kLower, .time = 1, .key_hashes = {}, .reply = {}, .ops = ops});
  world.append(2, {TwoChains::kUpper});
  world.pump(1);
  world.pump(2);
  world.deliver_sent();
  Chains& tail = world.member(3).chains;
  if (!is_large) {
    world.pass(Acknowledgements::kWait);
    CHECK(tail.take_messages().empty());
  }
  world.pass(Acknowledgements::kWait);
  CHECK(tail.take_messages().size() == 2);
}

TEST_CASE("Batches: one number acknowledges the records of many slots", "[batch-acks]") {
  TwoChains world({1, 2}, {1, 2});
  world.append(1, {1, 2, 3, TwoChains::kUpper});
  world.pump(1);
  world.deliver_sent();
  world.pass(2 * Acknowledgements::kWait);
  const std::vector<ChainMessage> messages = world.member(2).chains.take_messages();
  REQUIRE(messages.size() == 1);
  const auto ack = decode<protocol::Ack>(messages[0].payload);
  REQUIRE(ack);
  CHECK(ack->items.empty());
  CHECK(ack->batches.size() == 1);
  REQUIRE(world.member(1).chains.on_frame(2, messages[0].type, messages[0].payload).ok());
  CHECK(world.committed(1, 3) == 1);
  CHECK(world.member(1).chains.uncommitted_bytes() == 0);
  CHECK(world.member(1).chains.batches_in_flight() == 0);
}

TEST_CASE("Batches: a record that was not accepted is not acknowledged with the others", "[batch-acks]") {
  TwoChains world({1, 2}, {1, 2});
  world.publish_halves({.epoch = 1, .chain = {1, 2}}, {1, {1, 2}, 2, {2, 3}});
  world.show(2);  // the head does not know yet that its successor has stopped
  world.append(1, {TwoChains::kLower, TwoChains::kUpper});
  world.pump(1);
  world.deliver_all();
  CHECK(world.committed(1, TwoChains::kLower) == 1);
  CHECK(world.committed(1, TwoChains::kUpper) == 0);
  CHECK(world.member(1).chains.batches_in_flight() == 1);
  world.show(1);
  CHECK(world.member(1).chains.batches_in_flight() == 0);
}

TEST_CASE("Batches: a dead tail holds up the other slots of a batch only until somebody waits or the chain changes",
          "[batch-acks]") {
  TwoChains world({1, 2, 3}, {1, 2, 4});
  world.member(4).alive = false;
  world.append(1, {1, 2, TwoChains::kUpper});
  world.pump(1);
  world.deliver_all();
  CHECK(world.committed(2, 1) == 1);
  CHECK(world.committed(1, 1) == 0);

  world.member(1).chains.want_commit(1, 1);
  world.pump(1);
  world.deliver_sent();
  CHECK(world.committed(1, 1) == 1);

  world.publish_halves({.epoch = 1, .chain = {1, 2, 3}}, {1, {1, 2, 4}, 2, {1, 2}});
  world.show_all();
  world.deliver_all();
  CHECK(world.committed(1, 2) == 1);
  CHECK(world.committed(1, TwoChains::kUpper) == 0);
}

TEST_CASE("Batches: a member's own records do not hold up those that it passes on", "[batch-acks]") {
  TwoChains world({1, 2, 3}, {2, 3, 4});
  world.member(4).alive = false;
  world.append(1, {TwoChains::kLower});
  world.pump(1);
  world.append(2, {TwoChains::kUpper});
  world.deliver_all();
  CHECK(world.committed(1, TwoChains::kLower) == 1);
  CHECK(world.committed(2, TwoChains::kUpper) == 0);
}

TEST_CASE("Batches: those that were lost with a link are forgotten", "[batch-acks]") {
  TwoChains world({1, 2, 3}, {1, 2, 3});
  for (int round = 0; round < 3; ++round) {
    world.append(1, {TwoChains::kLower, TwoChains::kUpper});
    world.pump(1);
    if (round == 1) world.deliver_sent();  // then only the acknowledgement is lost
    world.break_link(1, 2);
  }
  world.deliver_all();
  CHECK(world.committed(1, TwoChains::kUpper) == 3);
  for (const MemberId id : {1u, 2u}) CHECK(world.member(id).chains.batches_in_flight() == 0);
}

TEST_CASE("Batches: the head hears of a write that the tail could not answer, although the tail has stopped since",
          "[batch-acks][head-owes]") {
  ChainWorld world(2);
  world.found({1, 2});
  world.member(2).log.reaches_senders = false;
  const uint64_t key = 7;
  Chains& head = world.member(1).chains;
  head.append({1, 77, 1, 1, 11, 0, 1, {&key, 1}, "+OK\r\n", "op"});
  const std::vector<ChainMessage> records = head.take_messages();
  REQUIRE(world.member(2).chains.on_frame(1, records.at(0).type, records.at(0).payload).ok());
  world.publish(1, {1, 2}, 2, {1});
  world.show(2);
  world.deliver_all();
  CHECK(head.committed(1) == 1);
  CHECK(world.member(1).log.answers == std::vector<std::string>{"head: 11 +OK"});
}

}  // namespace chainring::node::chain_tests
