// The judge excuses a part of an acknowledged MSET only if the loss of another slot may have rolled it back.
#include "tests/sim/clients/calls.h"

#include "protocol/slot.h"

#include <catch2/catch.hpp>

namespace chainring::sim {

TEST_CASE("doubt_undecided_msets: only a part that stayed locked until another part's slot was lost is in doubt") {
  Notebook notebook;
  const auto note_call = [&](std::string key, Micros called, Micros returned) {
    Operation& operation = notebook.operations.emplace_back();
    operation.key = std::move(key);
    operation.called = called;
    operation.returned = returned;
    operation.outcome = Operation::Outcome::returned;
  };
  const auto lose_slot_of = [&](std::string_view key, Micros called, Micros returned) {
    SlotLoss& loss = notebook.lost_slots.emplace_back();
    loss.slots.set(protocol::slot_of(key));
    loss.when = {called, returned, true};
  };
  note_call("first", 100, 110);
  note_call("second", 100, 110);
  notebook.msets.push_back({0, 2});

  bool is_in_doubt = false;
  SECTION("the other slot is lost afterwards") {
    lose_slot_of("first", 200, 210);
    is_in_doubt = true;
  }
  SECTION("the other slot was lost before the call") { lose_slot_of("first", 50, 60); }
  SECTION("a slot without a part is lost") { lose_slot_of("third", 200, 210); }
  SECTION("a later call on the key was answered before the loss") {
    note_call("second", 120, 130);
    lose_slot_of("first", 200, 210);
  }
  doubt_undecided_msets(notebook);

  CHECK(notebook.operations[0].outcome == Operation::Outcome::returned);  // add_loss() covers the lost slot itself
  CHECK(notebook.operations[1].outcome == (is_in_doubt ? Operation::Outcome::unknown : Operation::Outcome::returned));
  CHECK(notebook.operations[1].happened_by == (is_in_doubt ? 110 : kNever));
}

}  // namespace chainring::sim
