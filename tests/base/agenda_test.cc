#include "base/world/agenda.h"

#include <string>
#include <utility>

#include <catch2/catch.hpp>

namespace chainring {
namespace {

// The deadline of the last part wakes all three.
struct ThreeParts {
  ThreeParts() {
    for (unsigned part = 0; part < 3; ++part) {
      const auto work = [this, part] {
        worked += "abc"[part];
        if (part == 1 && std::exchange(wakes_all, false)) agenda.wake_all();
      };
      const auto wakes = part == 2 ? Agenda::Wakes::all : Agenda::Wakes::itself;
      agenda.add(part, {std::string_view("abc").substr(part, 1), wakes, work, [this, part] { return due.at(part); }});
    }
    CHECK(turn(1) == "abc");
  }
  std::string turn(Micros now) {
    agenda.begin_turn(now);
    agenda.work();
    agenda.end_turn();
    return std::exchange(worked, {});
  }

  Agenda agenda;
  std::array<Micros, 3> due{10, kNever, 20};
  std::string worked;
  bool wakes_all = false;
};

TEST_CASE("Agenda: a turn visits only the parts that were woken or are due") {
  ThreeParts f;
  CHECK(f.agenda.next_wake() == 10);
  CHECK(f.turn(9).empty());
  f.due[0] = kNever;
  CHECK(f.turn(10) == "a");
  CHECK(f.agenda.next_wake() == 20);
  f.agenda.wake(1);
  CHECK(f.turn(11) == "b");
  CHECK(f.turn(20) == "abc");
}

TEST_CASE(
    "Agenda: a part that is woken after its place in the turn works in the next one, and states its deadline now") {
  ThreeParts f;
  f.wakes_all = true;
  f.due[0] = 5;
  f.agenda.wake(1);
  CHECK(f.turn(2) == "bc");
  CHECK(f.agenda.next_wake() == 5);
  CHECK(f.turn(3) == "ab");
}

TEST_CASE("Agenda: names a part whose deadline has moved forward unnoticed", "[always-woken]") {
  ThreeParts f;
  CHECK(f.agenda.overslept().empty());
  f.due[1] = 7;
  CHECK(f.agenda.overslept() == "b");
  f.agenda.wake_by(1, 7);
  CHECK(f.agenda.overslept().empty());
  CHECK(f.agenda.next_wake() == 7);
}

}  // namespace
}  // namespace chainring
