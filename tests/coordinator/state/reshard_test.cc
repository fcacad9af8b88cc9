#include "coordinator/state/reshard.h"

#include "tests/coordinator/ring/ring_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

// The single process n1 has all slots, and its workers n1-1 and n1-2 have registered.
struct WorkersFixture : RingFixture {
  WorkersFixture() : RingFixture(1) {
    for (const char* name : {"n1-1", "n1-2"}) {
      RegisterEntry entry = register_entry(name, 100 + ++added);
      entry.failure_host = "host-n1";
      ring.apply(entry);
    }
    add("n2");
    place({1});
  }
  // The refusal, or an empty text. `workers` is what the heartbeats say.
  std::string ask(ReshardVerb verb, const char* name, uint32_t workers, uint32_t value = 0) {
    const ReshardEntry entry = for_workers({verb, name, value}, ring.members(), workers);
    const Status allowed = ring.check(entry);
    ring.apply(entry);
    return std::string(allowed.message());
  }
  [[nodiscard]] std::string placed() const {
    std::string names;
    for (const Member& member : ring.members()) {
      if (member.placed) append_text(names, member.listed.name, ' ');
    }
    return names;
  }
};

}  // namespace

TEST_CASE_METHOD(WorkersFixture, "for_workers: the name of a node stands for all its workers") {
  CHECK(ask(ReshardVerb::add, "n1", 2).empty());
  CHECK(placed() == "n1-1 n1-2 ");
  CHECK(ring.reshard().change().text == "add n1");
  CHECK_THAT(ask(ReshardVerb::add, "n1", 2), Catch::Contains("in the ring already"));
  CHECK_THAT(ask(ReshardVerb::remove, "n1", 2), Catch::Contains("'n1' is the last of the ring"));
  CHECK(ask(ReshardVerb::weight, "n1", 2, 50).empty());
  CHECK(ring.members().newest("n1-2")->listed.weight == 50);
  CHECK(ask(ReshardVerb::add, "n2", 0).empty());
  CHECK(ask(ReshardVerb::remove, "n1", 2).empty());
  CHECK(placed() == "n2 ");

  CHECK(ask(ReshardVerb::cancel, "", 0).empty());
  CHECK(placed() == "n1 ");
  CHECK(ring.members().newest("n1-2")->listed.weight == 100);
}

TEST_CASE_METHOD(WorkersFixture, "for_workers: running nodes are not taken for workers by their names") {
  for (const char* name : {"n1-1", "n1-2", "n2"}) REQUIRE(ask(ReshardVerb::add, name, 0).empty());
  CHECK(ask(ReshardVerb::remove, "n1", 0).empty());
  CHECK(placed() == "n1-1 n1-2 n2 ");
  set_state(1, protocol::MemberState::gone);
  CHECK_THAT(ask(ReshardVerb::remove, "n1", 0), Catch::Contains("no node 'n1'"));

  // The workers of a dead machine cannot say what they are.
  set_state(2, protocol::MemberState::absent);
  set_state(3, protocol::MemberState::absent);
  ring.apply(ReshardEntry{ReshardVerb::remove, "n1"});  // an entry of an earlier release keeps its meaning
  CHECK(placed() == "n1-1 n1-2 n2 ");
  CHECK(ask(ReshardVerb::remove, "n1", 0).empty());
  CHECK(placed() == "n2 ");
}

}  // namespace chainring::coordinator
