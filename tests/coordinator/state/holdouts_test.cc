// The names that `join yes` must not add, across snapshots, upgrades and recoveries [removal-stands].
#include "coordinator/state/holdouts.h"

#include "coordinator/state/state.h"
#include "protocol/slot.h"
#include "tests/coordinator/ring/ring_fixture.h"

#include <catch2/catch.hpp>
#include "tests/coordinator/own_entries.h"

namespace chainring::coordinator {
namespace {

// A state with n1 in the ring, n2 removed from it, and n3 never added, from entries of this command set.
struct StateWithOutsiders {
  explicit StateWithOutsiders(uint8_t version) : command_set(version) {
    apply(found_entry());
    for (Incarnation i = 1; i <= 3; ++i) apply(register_entry(concat("n", i), i));
    apply(ReshardEntry{ReshardVerb::add, "n1"});
    apply(ReshardEntry{ReshardVerb::add, "n2"});
    apply(ReshardEntry{ReshardVerb::remove, "n2"});
  }
  void apply(const auto& entry) {
    std::string bytes = encode_entry(entry);
    bytes[0] = static_cast<char>(command_set);
    REQUIRE(state.apply(++index, bytes).ok());
  }
  [[nodiscard]] std::optional<Holdouts::Reason> reason_of(std::string_view name) const {
    return state.ring().reshard().holdouts().reason_of(name);
  }
  [[nodiscard]] std::string snapshot_of_format_14() const {
    const std::string now = state.snapshot();
    const size_t added = encode(state.ring().reshard().holdouts()).size() + sizeof(uint64_t);
    std::string before;
    ByteWriter{before}(uint32_t{14});
    before.append(now, before.size(), now.size() - before.size() - added);
    ByteWriter{before}(protocol::key_hash(before));
    return before;
  }

  uint8_t command_set;
  State state;
  uint64_t index = 0;
};

}  // namespace

TEST_CASE("Holdouts: a snapshot keeps whom an operator has removed, and nobody else", "[removal-stands]") {
  StateWithOutsiders f(kWireVersion);
  const std::string snapshot = f.state.snapshot();
  f.state = State();
  REQUIRE(f.state.restore(snapshot).ok());
  f.apply(LongestLeaseEntry{1});
  CHECK(f.reason_of("n2") == Holdouts::Reason::removed);
  CHECK_FALSE(f.reason_of("n1"));
  CHECK_FALSE(f.reason_of("n3"));
}

TEST_CASE("Holdouts: an upgrade holds out all outsiders, from an old log as from an old snapshot", "[removal-stands]") {
  StateWithOutsiders replayed(27), restored(27);
  REQUIRE(restored.state.restore(replayed.snapshot_of_format_14()).ok());
  for (StateWithOutsiders* const f : {&replayed, &restored}) {
    f->command_set = kWireVersion;
    f->apply(register_entry("n4", 4));
    f->apply(LongestLeaseEntry{1});
    CHECK(f->reason_of("n2") == Holdouts::Reason::unknown);
    CHECK(f->reason_of("n3") == Holdouts::Reason::unknown);
    CHECK_FALSE(f->reason_of("n1"));
    CHECK_FALSE(f->reason_of("n4"));
  }
  CHECK((replayed.state.snapshot() == restored.state.snapshot()));
}

TEST_CASE("Holdouts: a recovery holds out the nodes that have no slots", "[removal-stands]") {
  RingFixture before(3);
  before.place({1, 2});
  RecoverEntry entry{found_entry(), before.ring.table()};
  entry.found.generation = 2;
  RingState ring;
  ring.apply(entry);
  CHECK(ring.reshard().holdouts().size() == 1);
  CHECK(ring.reshard().holdouts().reason_of("n3") == Holdouts::Reason::unknown);
}

TEST_CASE("Holdouts: beyond the limit, the oldest name is forgotten that no member has") {
  const RingFixture f(1);
  Holdouts holdouts;
  holdouts.hold("n1", Holdouts::Reason::removed, f.ring.members());
  holdouts.hold("z-oldest", Holdouts::Reason::removed, f.ring.members());
  for (size_t i = 0; i < kHoldoutsMax - 1; ++i)
    holdouts.hold(concat("x", 10000 + i), Holdouts::Reason::removed, f.ring.members());
  CHECK(holdouts.size() == kHoldoutsMax);
  CHECK(holdouts.reason_of("n1"));
  CHECK(holdouts.reason_of("x10000"));
  CHECK_FALSE(holdouts.reason_of("z-oldest"));
}

}  // namespace chainring::coordinator
