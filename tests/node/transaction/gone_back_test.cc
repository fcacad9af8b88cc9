// A slot that is told an outcome which does not fit its state, because it or home has gone back in time.
#include "node/keys/slot_notes.h"
#include "tests/node/transaction/part.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

// The head of a chain of two, which appends a long text to the key "a" in many pieces. A failover stops it at any
// record, and leaves the slot as a log that ends there would.
struct Interrupted {
  Interrupted() {
    scene.serve({kSelf, kOther});
    scene.node.set_piece_bytes(size_t{8} << 10);
    successor = scene.successor();
    home = scene.predecessor();
    protocol::Step step{protocol::Step::Kind::run, slot, 0, {"APPEND", "a", text}};
    step.epoch = 1;
    scene.send(home, FrameType::steps, protocol::Steps{id, 0, scene.now.wall}, encode(step));
    scene.send(home, FrameType::prepare, protocol::Prepare{id, 1, true});
    settle();
  }
  // Turns that take no time, so nobody asks for the outcome.
  void settle() {
    for (int turns = 0; turns < 100; ++turns) scene.turn();
  }
  void commit_all() {
    const Chains& chains = scene.node.store().chains();
    while (chains.committed(slot) < chains.applied(slot)) {
      scene.frames(successor);
      scene.acknowledge(successor, slot, chains.applied(slot));
      settle();
    }
  }
  void tell(bool committed) {
    scene.send(home, FrameType::outcome, protocol::Outcome{id, {slot}, committed});
    settle();
  }
  void fail_over() {
    scene.table(1, {kSelf, kOther}, 2, {kSelf});
    scene.table(2, {kSelf});
    settle();
  }
  [[nodiscard]] size_t notes() const {
    return scene.node.store().database()->keys_in(slot, engine::kNotesDatabase, SIZE_MAX).size();
  }

  Scene scene;
  const Slot slot = protocol::slot_of("a");
  const protocol::TransactionId id{1, 9, 1};
  const std::string text = std::string(size_t{4} << 20, 'v');
  ConnId successor, home;
};

}  // namespace

TEST_CASE("PartRecorder: a slot that lacks some pieces rolls back, although it is told of a commit",
          "[begun-is-finished]") {
  Interrupted head;
  SECTION("it has not noted them all") {}
  SECTION("it has begun to roll back") {
    head.commit_all();
    head.tell(false);
  }
  head.fail_over();
  REQUIRE(head.notes() > 2);
  head.tell(true);
  CHECK(head.scene.say(head.scene.client(), "STRLEN a") == ":0\r\n");
  CHECK(head.notes() == 0);
}

TEST_CASE("PartRecorder: a slot that has carried out some pieces finishes, although it is told of an abort",
          "[begun-is-finished]") {
  Interrupted head;
  head.commit_all();
  const size_t all = head.notes();
  head.tell(true);
  head.fail_over();
  REQUIRE((head.notes() > 2 && head.notes() < all));
  head.tell(false);
  CHECK(head.scene.say(head.scene.client(), "STRLEN a") == concat(':', head.text.size(), "\r\n"));
  // The value has its full length from the first piece on, so only its bytes show that it is whole.
  for (size_t at = 0; at < head.text.size(); at += head.text.size() / 16)
    CHECK(head.scene.say(head.scene.client(), concat("GETRANGE a ", at, ' ', at)) == "$1\r\nv\r\n");
  CHECK(head.notes() == 0);
}

TEST_CASE("add_rollbacks: a transaction that has voted rolls back, although it is told of a commit",
          "[begun-is-finished]") {
  Part part;
  part.scene.node.set_piece_bytes(GENERATE(size_t{1}, engine::kPieceBytes));
  CHECK(part.vote(1, {"APPEND", "a", "text"}) == ":4\r\nyes");
  const Slot slot = protocol::slot_of("a");
  auto& database = const_cast<engine::Database&>(*part.scene.node.store().database());
  std::string ops;
  add_rollbacks(ops, database, slot);
  REQUIRE(database.apply(slot, ops).ok());
  CHECK(part.end(1, "a", true) == "finished");
  CHECK(part.scene.say(part.client, "STRLEN a") == ":0\r\n");
  CHECK(database.keys_in(slot, engine::kNotesDatabase, 1).empty());
}

}  // namespace chainring::node::test
