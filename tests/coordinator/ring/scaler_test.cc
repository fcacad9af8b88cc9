// Nodes that enter and leave the ring without an operator [join-together, removal-stands, count-removes].
#include "coordinator/ring/scaler.h"

#include "tests/coordinator/ring/scaling_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {

TEST_CASE("parse_node_count: takes one decimal number, with blanks, line ends and a byte order mark") {
  const auto count_of = [](std::string text) { return parse_node_count("F", std::move(text)); };
  for (const char* text : {"5", "5\n", " \t5 \r\n",
                           "\xEF\xBB\xBF"
                           "5\r\n",
                           "005"}) {
    CAPTURE(text);
    CHECK(count_of(text).wanted() == 5U);
  }
  CHECK(count_of("0").wanted() == 0U);
  for (const char* text :
       {"", " \n", "five", "5 3", "5\n3", "-5", "+5", "5.0", "0x5", "4097", "99999999999999999999"}) {
    CAPTURE(text);
    CHECK(count_of(text) ==
          NodeCount{NodeCount::State::unusable, 0, "the count file F does not hold a number from 0 to 4096"});
  }
  CHECK(parse_node_count("F", Status(ErrorCode::not_found, "")).state == NodeCount::State::missing);
  CHECK(parse_node_count("F", Status(ErrorCode::io_error, "why")).trouble == "the count file F cannot be read: why");
}

TEST_CASE("ordinal_of: is the number at the end of a name") {
  CHECK(ordinal_of("cache2-node-0") == 0U);
  CHECK(ordinal_of("n12") == 12U);
  CHECK(ordinal_of("n007") == 7U);
  CHECK(ordinal_of("3") == 3U);
  CHECK_FALSE(ordinal_of("node-3.example"));
  CHECK_FALSE(ordinal_of("n99999999999999999999"));
}

TEST_CASE("Scaler: nodes that come together are added in one entry", "[join-together]") {
  ScalingFixture f;
  f.set_count(Status(ErrorCode::not_found, ""));
  f.start("p-3");
  f.start("manual-4", 1, false);
  CHECK(f.scale().empty());
  CHECK(f.scaler.next_check() == f.now + Scaler::kGatherFor);
  f.pass(Scaler::kGatherFor - 1);
  f.start("p-4");
  CHECK(f.scale().empty());
  f.pass(Scaler::kGatherFor - 1);
  CHECK(f.scale().empty());
  f.pass(1);
  const uint64_t revision = f.ring.placement_revision();
  CHECK(f.scale() == "+p-3 +p-4");
  CHECK(f.ring.placement_revision() == revision + 1);
  CHECK(f.ring.reshard().change().text == "add p-3, add p-4");
  CHECK(f.scale_patiently().empty());
  CHECK(f.scaler.next_check() == kNever);
}

TEST_CASE("Scaler: nodes are added at once when the count is reached", "[join-together]") {
  ScalingFixture f;
  f.set_count("5");
  f.start("p-4");
  CHECK(f.scale_patiently(Scaler::kGatherForMax - 1).empty());
  f.start("p-3");
  CHECK(f.scale() == "+p-3 +p-4");
}

TEST_CASE("Scaler: nodes that keep coming do not hold up the first one for ever", "[join-together]") {
  ScalingFixture f;
  GENERATE(false, true) ? f.set_count("100") : f.set_count(Status(ErrorCode::not_found, ""));
  const Micros began = f.now;
  for (int ordinal = 3; ordinal < 99 && f.ring.members().placed_count() == 3; ++ordinal) {
    f.pass(kMicrosPerSecond);
    f.start(concat("p-", ordinal));
    f.scale();
  }
  CHECK(f.now == began + kMicrosPerSecond + Scaler::kGatherForMax);
}

TEST_CASE("Scaler: with initial-nodes it adds nobody before the first cluster map", "[join-together]") {
  const bool has_initial_nodes = GENERATE(false, true);
  RingFixture f(1);
  Scaler scaler({.has_initial_nodes = has_initial_nodes});
  scaler.on_report(*f.ring.member(1), true, 1);
  f.grant({1});
  CHECK_FALSE(scaler.plan(f.ring, f.leases, f.now));
  f.now += Scaler::kGatherFor;
  f.grant({1});
  CHECK(scaler.plan(f.ring, f.leases, f.now).has_value() == !has_initial_nodes);
}

TEST_CASE("Scaler: scales from 3 to 5 to 3 to 5 with the same names", "[count-removes]") {
  ScalingFixture f;
  f.grow_to_five();
  f.set_count("3");
  CHECK(f.scale() == "-p-3 -p-4");
  CHECK(f.scale_patiently().empty());
  f.start("p-3");
  CHECK_FALSE(f.will_add("p-3"));
  CHECK(f.scale_patiently().empty());
  f.set_count("5");
  CHECK(f.will_add("p-3"));
  CHECK(f.scale() == "+p-3 +p-4");
}

TEST_CASE("Scaler: a count that is missing, unusable or below copies removes nobody", "[count-removes]") {
  ScalingFixture f;
  f.grow_to_five();
  f.set_count(Status(ErrorCode::not_found, ""));
  CHECK(f.scale_patiently().empty());
  for (const char* text : {"", "three", "0", "2"}) {
    f.set_count(text);
    CHECK(f.scale_patiently().empty());
  }
  // Enough nodes would stay, because those without `join yes` are not removed.
  f.start("manual-7", 1, false);
  f.request(ReshardVerb::add, "manual-7");
  CHECK(f.scale_patiently().empty());
  f.set_count("3");
  CHECK(f.scale() == "-p-3 -p-4");
}

TEST_CASE("Scaler: nobody joins while the count is in doubt, and all do without a count") {
  ScalingFixture f;
  f.start("p-3");
  SECTION("the file has not been read") {
    f.scaler = Scaler({.has_count_file = true});
    f.pass(0);
  }
  SECTION("the file is unusable") { f.set_count("x"); }
  CHECK(f.scale_patiently().empty());
  CHECK(f.will_add("p-3"));
  f.set_count(Status(ErrorCode::not_found, ""));
  CHECK(f.scale_patiently() == "+p-3");
}

TEST_CASE("Scaler: nobody is removed if fewer running nodes than copies would stay", "[count-removes]") {
  ScalingFixture f;
  f.grow_to_five();
  f.set_count("3");
  SECTION("one is absent") { f.stop("p-1"); }
  SECTION("one is stopping") { f.set_state(2, protocol::MemberState::leaving); }
  SECTION("a new leader has not heard one") {
    f.change_leader("3");
    f.running.erase("p-1");
    f.pass(0);
  }
  CHECK(f.scale().empty());
  f.start("p-1");
  CHECK(f.scale() == "-p-3 -p-4");
}

TEST_CASE("Scaler: a node that was absent when the count fell is removed when it returns", "[count-removes]") {
  ScalingFixture f;
  f.grow_to_five();
  f.stop("p-4");
  f.set_count("3");
  CHECK(f.scale() == "-p-3");
  f.start("p-4");
  CHECK(f.scale() == "-p-4");
}

TEST_CASE("Scaler: an operator's removal or cancellation stands until an operator adds the node", "[removal-stands]") {
  ScalingFixture f;
  f.set_count("4");
  f.start("p-3");
  REQUIRE(f.scale() == "+p-3");
  f.request(GENERATE(ReshardVerb::remove, ReshardVerb::cancel), "p-3");
  REQUIRE_FALSE(f.is_placed("p-3"));
  f.finish_change();
  CHECK(f.scale_patiently().empty());
  f.change_leader("4");
  f.start("p-3");
  CHECK_FALSE(f.will_add("p-3"));
  CHECK(f.scale_patiently().empty());

  f.request(ReshardVerb::add, "p-3");
  f.set_count("3");
  CHECK(f.scale() == "-p-3");
  f.set_count("4");
  CHECK(f.scale() == "+p-3");
}

TEST_CASE("Scaler: an entry has no effect after a request that the leader did not know", "[removal-stands]") {
  ScalingFixture f;
  f.set_count("4");
  f.start("p-3");
  const ScaleEntry planned = f.scaler.plan(f.ring, f.leases, f.now).value_or(ScaleEntry());
  REQUIRE(planned.steps.size() == 1);
  f.request(ReshardVerb::add, "p-3");
  f.request(ReshardVerb::remove, "p-3");
  f.ring.apply(planned);
  CHECK_FALSE(f.is_placed("p-3"));
}

TEST_CASE("Scaler: nobody joins or leaves during a pause or a shutdown") {
  ScalingFixture f;
  f.grow_to_five();
  f.start("extra");
  f.set_count("4");
  const bool pauses = GENERATE(false, true);
  pauses ? f.request(ReshardVerb::pause) : f.ring.apply(StopEntry{});
  CHECK(f.scale_patiently().empty());
  pauses ? f.request(ReshardVerb::resume) : f.ring.apply(StopLapsedEntry{});
  CHECK(f.scale() == "+extra -p-4");
}

TEST_CASE("Scaler.check: refuses to add a node beyond the count, and to cancel its removal", "[count-removes]") {
  ScalingFixture f;
  f.grow_to_five();
  f.start("manual-7", 1, false);
  f.set_count("4");
  REQUIRE(f.scale() == "-p-4");
  const auto refusal = [&](ReshardVerb verb, const char* name) {
    return std::string(f.scaler.check(f.ring, {verb, name}).message());
  };
  const std::string beyond =
      "node 'p-4' is beyond the wanted count of 4, so it would be removed again; raise the count in node-count-file "
      "first";
  CHECK(refusal(ReshardVerb::add, "p-4") == beyond);
  CHECK(refusal(ReshardVerb::cancel, "") == beyond);
  CHECK(refusal(ReshardVerb::add, "manual-7").empty());
  f.set_count("5");
  CHECK(refusal(ReshardVerb::cancel, "").empty());
}

TEST_CASE("Scaler: the workers of a node join and leave together, by the ordinal of the node") {
  ScalingFixture f;
  f.set_count("4");
  f.start("p-3-1", 2);
  CHECK(f.scale_patiently().empty());
  CHECK(f.will_add("p-3-1"));
  f.start("p-3-2", 2);
  CHECK(f.scale() == "+p-3");
  CHECK(f.ring.members().placed_count() == 5);
  CHECK(f.scaler.survey(f.ring, f.leases, f.now).in_ring == 4);

  f.stop("p-3-2");
  f.change_leader("3");
  f.pass(0);
  CHECK(f.scaler.survey(f.ring, f.leases, f.now).in_ring == 4);
  CHECK(f.scale() == "-p-3");
  CHECK(f.ring.members().placed_count() == 3);
  CHECK_FALSE(f.will_add("p-3-1"));
}

TEST_CASE("Scaler: three workers of one node are not three nodes that stay", "[count-removes]") {
  ScalingFixture f;
  f.grow_to_five();
  f.stop("p-1");
  f.stop("p-2");
  f.start_with_workers("p-2", 3);
  f.request(ReshardVerb::add_workers, "p-2", 3);
  f.set_count("3");
  CHECK(f.scale_patiently().empty());
}

TEST_CASE("Scaler: a removed node stays outside with any number of workers", "[removal-stands]") {
  ScalingFixture f;
  f.set_count("4");
  f.start_with_workers("p-3", 2);
  REQUIRE(f.scale() == "+p-3");
  f.finish_change();
  SECTION("the node is removed, and returns as one process") {
    f.request(ReshardVerb::remove_workers, "p-3");
    f.stop("p-3-1");
    f.stop("p-3-2");
    f.start("p-3");
  }
  SECTION("the node is removed, and returns with more workers") {
    f.request(ReshardVerb::remove_workers, "p-3");
    f.start_with_workers("p-3", 3);
  }
  SECTION("one worker is removed") { f.request(ReshardVerb::remove, "p-3-2"); }
  CHECK(f.scale_patiently().empty());
}

TEST_CASE("Scaler: a node whose removal was cancelled, or whose workers replaced it, is not held out") {
  ScalingFixture f;
  f.grow_to_five();
  f.stop("p-4");
  f.start_with_workers("p-4", 2);
  CHECK(f.scale().empty());  // its parent comes first
  f.request(ReshardVerb::add_workers, "p-4", 2);
  f.finish_change();
  f.request(ReshardVerb::remove_workers, "p-4");
  f.request(ReshardVerb::cancel);
  f.set_count("4");
  CHECK(f.scale() == "-p-4");
  f.set_count("5");
  CHECK(f.scale() == "+p-4");
}

TEST_CASE("Scaler: the removal of former workers does not hold the node out") {
  ScalingFixture f;
  f.set_count("4");
  f.start_with_workers("p-3", 3);
  REQUIRE(f.scale() == "+p-3");
  CHECK_FALSE(f.scaler.is_former_worker(f.ring, "p-3-3"));
  CHECK_FALSE(f.scaler.is_former_worker(f.ring, "p-3"));
  f.start_with_workers("p-3", 2);
  f.start("p-3-3", 1, false);
  CHECK(f.scaler.is_former_worker(f.ring, "p-3-3"));
  CHECK_FALSE(f.scaler.is_former_worker(f.ring, "p-3-2"));
  f.request(ReshardVerb::remove_former, "p-3-3");
  CHECK_FALSE(f.is_placed("p-3-3"));
  f.start_with_workers("p-3", 3);
  CHECK(f.will_add("p-3-3"));
  f.start("p-0-1");  // a node of its own, whose name begins with that of another
  CHECK_FALSE(f.scaler.is_former_worker(f.ring, "p-0-1"));
}

}  // namespace chainring::coordinator
