#include "node/store/defragmenter.h"

#include "base/text.h"
#include "engine/ops.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

// A node with four slots of 4 MB each, whose allocator keeps all freed memory in sparse pages.
class ShrinkingNode final : public Allocator {
 public:
  ShrinkingNode() {
    std::string ops;
    for (int key = 0; key < 400; ++key)
      engine::append_op(ops, {engine::OpCode::set, 0, concat("k", key), std::string(10'000, 'x')});
    for (Slot slot = 0; slot < 4; ++slot) REQUIRE(database_->apply(slot, ops).ok());
    REQUIRE_FALSE(starts_pass_after(0));
  }

  Unused unused() override { return {sparse_bytes_, 0}; }
  uint64_t turnover() override { return turnover_ += uint64_t{1} << 30; }
  void* repack(void* block) override { return block; }
  void purge(bool) override {}

  void get_map(bool slots_move) { defragmenter_.follow_table(slots_move, now_); }
  void fragment(uint64_t bytes) { sparse_bytes_ += bytes; }
  void drop(Slot slot) {
    const uint64_t before = database_->memory_bytes();
    database_->clear_slot(slot);
    REQUIRE_FALSE(database_->free_some(1000));
    fragment(before - database_->memory_bytes());
  }
  bool starts_pass_after(Millis pause) {
    now_ += pause * kMicrosPerMilli;
    defragmenter_.work(*this, now_);
    return defragmenter_.is_running();
  }

 private:
  std::unique_ptr<engine::Database> database_ = std::make_unique<engine::Database>(engine::DatabaseOptions{});
  TransactionLocks locks_;
  BusySlots busy_;
  Defragmenter defragmenter_{database_, locks_, busy_};
  uint64_t sparse_bytes_ = 0;
  uint64_t turnover_ = 0;
  Micros now_ = 0;
};

TEST_CASE("Defragmenter: the gaps that moving slots leave wait for the end of the move", "[one-pass-per-move]") {
  ShrinkingNode node;
  for (Slot slot = 0; slot < 2; ++slot) {
    node.get_map(true);
    node.drop(slot);
    REQUIRE_FALSE(node.starts_pass_after(40'000));
    node.get_map(false);
    REQUIRE_FALSE(node.starts_pass_after(100));
  }
  SECTION("the move ends") { CHECK(node.starts_pass_after(1000)); }
  SECTION("the move is paused") {
    node.get_map(true);
    CHECK(node.starts_pass_after(60'000));
  }
  SECTION("other gaps make the resident memory grow") {
    node.get_map(true);
    node.fragment(2 << 20);
    CHECK(node.starts_pass_after(100));
  }
}

TEST_CASE("Defragmenter: gaps do not wait when no slots move", "[resident-follows]") {
  ShrinkingNode node;
  node.get_map(false);
  node.drop(0);
  CHECK(node.starts_pass_after(100));
}

}  // namespace
}  // namespace chainring::node
