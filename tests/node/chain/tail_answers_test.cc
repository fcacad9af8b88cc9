// Who answers a router's write: the tail of the chain, or the head when the tail may not have [tail-answers,
// head-owes], and when acknowledgements come [lazy-acks].

#include "tests/node/chain/chain_world.h"

#include <catch2/catch.hpp>

namespace chainring::node::chain_tests {
namespace {

constexpr Slot kWritten = 5;

struct AnswerWorld : ChainWorld {
  explicit AnswerWorld(size_t members = 3) : ChainWorld(members) {
    std::vector<MemberId> chain;
    for (MemberId id = 1; id <= members; ++id) chain.push_back(id);
    found(std::move(chain));
  }
  // A router's write, by request 11, 12 ...
  void write() {
    const uint64_t number = ++written;
    execute(1, kWritten, concat("w", number), {7}, 77, number, number, "+OK\r\n", 10 + number);
  }
  // What a member has answered since the last call.
  std::vector<std::string> answers(MemberId id) { return std::exchange(member(id).log.answers, {}); }
  void change_to(std::vector<MemberId> next) {
    const protocol::TableRange before = range();
    publish(before.epoch, before.chain, before.epoch + 1, next);
    show_all();
    publish(before.epoch + 1, std::move(next));
    show_all();
  }

  uint64_t written = 0;
};

using Answers = std::vector<std::string>;

}  // namespace

TEST_CASE("Chains: the tail answers routers' writes when it commits them, and nobody else does", "[tail-answers]") {
  AnswerWorld world;
  world.write();
  world.deliver_one({1, 2});
  CHECK(world.answers(3).empty());
  world.deliver_all();
  CHECK(world.answers(3) == Answers{"tail for 1: 11 +OK"});
  CHECK(world.answers(1).empty());

  // The head dies with a record that only the middle has. The tail gets it by levelling, and answers nobody.
  world.write();
  world.deliver_one({1, 2});
  world.member(1).alive = false;
  world.clear_links();
  world.publish(1, {1, 2, 3}, 2, {2, 3});
  world.show_all();
  world.member(2).chains.membership().on_level({2, {{kWritten, 3, 1, 2}}});
  world.pump(2);
  world.deliver_all();
  REQUIRE(world.member(3).chains.applied(kWritten) == 2);
  CHECK(world.answers(3).empty());
}

TEST_CASE("Chains: the head answers what the tail could not", "[head-owes]") {
  AnswerWorld world;
  world.member(3).log.reaches_senders = false;
  world.write();
  world.deliver_all();
  CHECK(world.answers(1) == Answers{"head: 11 +OK"});
  world.member(3).log.reaches_senders = true;
  world.write();
  world.deliver_all();
  CHECK(world.answers(1).empty());
  CHECK(world.answers(3) == Answers{"tail for 1: 12 +OK"});
}

TEST_CASE("Chains: the head answers again when the link broke by which it would have heard of it", "[head-owes]") {
  const std::pair<MemberId, MemberId> links[] = {{1, 2}, {2, 3}};
  for (const auto& [dialler, other] : links) {
    AnswerWorld world;
    world.member(3).log.reaches_senders = false;
    world.write();
    world.deliver_one({1, 2});
    world.deliver_one({2, 3});
    CHECK(world.member(3).chains.committed(kWritten) == 1);
    world.break_link(dialler, other);
    world.deliver_all();
    INFO("the link from " << dialler << " to " << other);
    CHECK(world.answers(1) == Answers{"head: 11 +OK"});
  }
}

TEST_CASE("Chains: after a change of the chain the old head answers all that was not acknowledged", "[head-owes]") {
  AnswerWorld world;
  world.write();
  world.deliver_one({1, 2});
  world.deliver_one({2, 3});  // the tail has answered, but that is not known at the head
  world.clear_links();
  world.change_to({1, 2});
  CHECK(world.answers(1) == Answers{"head: 11 +OK"});
  world.write();
  world.clear_links();
  world.change_to({2});  // which has applied less than the head: its write may be lost
  CHECK(world.answers(1).size() == 1);
}

TEST_CASE("Acknowledgements: wait for others, but not when somebody waits for the record", "[lazy-acks]") {
  AnswerWorld world;
  const auto deliver = [&] {
    while (world.pending()) world.deliver_one(world.busy_links().front());
  };
  world.write();
  deliver();
  CHECK(world.member(1).chains.committed(kWritten) == 0);
  CHECK(world.member(3).chains.next_message_at() < kNever);
  world.member(1).chains.want_commit(kWritten, 1);
  world.pump(1);
  deliver();
  CHECK(world.member(1).chains.committed(kWritten) == 1);
  CHECK(world.member(3).chains.next_message_at() == kNever);

  world.write();  // asked for while it is on its way
  world.member(1).chains.want_commit(kWritten, 2);
  world.pump(1);
  deliver();
  CHECK(world.member(1).chains.committed(kWritten) == 2);

  world.write();
  deliver();
  CHECK(world.member(1).chains.committed(kWritten) == 2);
  world.pass(2 * Acknowledgements::kWait);
  world.pump(3);
  deliver();
  CHECK(world.member(2).chains.committed(kWritten) == 3);
  CHECK(world.member(1).chains.committed(kWritten) == 3);
}

TEST_CASE("Chains.learn_answered: what a router got replies to is committed, and stays until it is acknowledged",
          "[reply-waits][head-owes]") {
  AnswerWorld world;
  world.write();
  world.write();
  while (world.pending()) world.deliver_one(world.busy_links().front());
  const uint64_t keys[] = {7};
  for (const MemberId id : {1u, 2u}) {
    Chains& chains = world.member(id).chains;
    INFO("member " << id);
    CHECK(chains.rests_on(kWritten, keys) == 2);
    CHECK_FALSE(chains.learn_answered(kWritten, 78, 3));  // another router
    CHECK(chains.learn_answered(kWritten, 77, 2));
    CHECK(chains.committed(kWritten) == 1);
    CHECK(chains.rests_on(kWritten, keys) == 2);
    CHECK(chains.learn_answered(kWritten, 77, 3));
    CHECK(chains.rests_on(kWritten, keys) == 0);
    CHECK(chains.uncommitted_bytes() > 0);
  }
  world.change_to({1, 2});  // what is not acknowledged is answered again
  CHECK(world.answers(1) == Answers{"head: 11 +OK", "head: 12 +OK"});
  CHECK(world.member(1).chains.uncommitted_bytes() == 0);
}

TEST_CASE("RecordQueue.first_after: finds its place in a long queue while records leave") {
  RecordQueue queue;
  for (Sequence sequence = 1; sequence <= 100; ++sequence) {
    std::string bytes;
    RecordBody body;
    write_body(bytes, {&sequence, 1}, body);
    queue.push_back({.sequence = sequence}, {body.bytes});
  }
  for (const Sequence after : {20u, 20u, 50u, 10u}) CHECK(queue.first_after(after)->head.sequence == after + 1);
  for (int i = 0; i < 30; ++i) queue.pop_front();
  CHECK(queue.first_after(20) == queue.first());
  CHECK(queue.first_after(100) == nullptr);
}

TEST_CASE("RecordQueue.last_touching: the newest record of the key, with and without an index") {
  RecordQueue queue;
  std::string bytes;
  const auto add = [&](Sequence sequence, uint64_t hash) {
    protocol::Record record;
    record.slot = kWritten;
    record.sequence = sequence;
    record.key_hashes = {hash};
    bytes = encode(record);
    ByteReader reader(bytes);
    protocol::RecordHead head;
    RecordBody body;
    reader(head);
    REQUIRE(read_body(reader, body));
    queue.push_back(head, BodyParts::of(body));
  };
  constexpr Sequence kMany = 3 * RecordQueue::kIndexedFrom;
  for (Sequence sequence = 1; sequence <= kMany; ++sequence) {
    add(sequence, sequence % 10);
    CHECK(queue.last_touching(sequence % 10) == sequence);
  }
  CHECK(queue.last_touching(3) == kMany - 9 + (3 + 9 - kMany % 10) % 10);
  CHECK(queue.last_touching(11) == 0);
  while (queue.first()->head.sequence < kMany) queue.pop_front();
  CHECK(queue.last_touching(kMany % 10) == kMany);
  CHECK(queue.last_touching((kMany + 1) % 10) == 0);
  queue.pop_front();
  CHECK(queue.empty());
  CHECK(queue.last_touching(kMany % 10) == 0);
  add(kMany + 1, 4);
  CHECK(queue.last_touching(4) == kMany + 1);
}

}  // namespace chainring::node::chain_tests
