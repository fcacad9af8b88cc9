#include "session/sender/reader.h"

#include <array>
#include <deque>

#include "tests/support/fake_transport.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

constexpr Micros kNow = 1'000'000;

// Three open lanes, each of which owes so many answers.
struct ThreeLanes {
  explicit ThreeLanes(std::array<int, 3> unanswered) {
    for (size_t i = 0; i < 3; ++i) {
      lanes[i].open_on(transport.connect({"127.0.0.1", 1}));
      for (int n = 0; n < unanswered[i]; ++n) {
        protocol::Request header;
        lanes[i].send(items.emplace_back(), protocol::FrameType::request, header, {});
      }
    }
  }
  // How often each is chosen, of 3000 times.
  std::array<int, 3> draw(const Lane* but = nullptr, size_t locality = 0) {
    std::array<int, 3> counts{};
    const std::array<Lane*, 3> chain{&lanes[0], &lanes[1], &lanes[2]};
    for (int i = 0; i < 3000; ++i) {
      Lane* const chosen = choose_reader(chain, locality, but, random);
      if (chosen != nullptr) ++counts.at(static_cast<size_t>(chosen - lanes.data()));
    }
    return counts;
  }
  test::FakeTransport transport;
  std::array<Lane, 3> lanes{Lane{transport, 1}, Lane{transport, 2}, Lane{transport, 3}};
  std::deque<Outstanding> items;
  SeededRandom random{7};
};

TEST_CASE("choose_reader: members that owe as much are asked as often, the head no more than others") {
  for (const int count : ThreeLanes({2, 2, 2}).draw()) CHECK(std::abs(count - 1000) < 120);
}

TEST_CASE("choose_reader: of two that are drawn, the one that owes less") {
  const std::array<int, 3> counts = ThreeLanes({3, 1, 2}).draw();
  CHECK(counts[0] == 0);
  CHECK(std::abs(counts[1] - 2000) < 120);
  CHECK(std::abs(counts[2] - 1000) < 120);
}

TEST_CASE("choose_reader: stays with a member in all chains, until that is busy", "[stay-with-one]") {
  ThreeLanes three({3, 0, 0});
  auto& [first, second, third] = three.lanes;
  const std::array<Lane*, 3> its_chain{&first, &second, &third}, other_chain{&second, &third, &first};
  first.times().add(false, 5 * kBusyFrom);  // it is distant
  CHECK(choose_reader(its_chain, 4, nullptr, three.random) == &first);
  CHECK(choose_reader(other_chain, 4, nullptr, three.random) == &first);
  const bool has_queue = GENERATE(false, true);
  if (has_queue) first.times().add(false, 7 * kBusyFrom);
  CHECK(choose_reader(other_chain, has_queue ? 4 : 3, nullptr, three.random) == &second);
  CHECK(choose_reader(its_chain, 4, nullptr, three.random) == &second);
}

TEST_CASE("choose_reader: the head, while it owes less than the lesser-loaded of the others and the locality") {
  CHECK(ThreeLanes({7, 4, 4}).draw(nullptr, 4) == std::array<int, 3>{3000, 0, 0});
  const std::array<int, 3> counts = ThreeLanes({8, 4, 4}).draw(nullptr, 4);
  CHECK(counts[0] == 0);
  CHECK(std::abs(counts[1] - 1500) < 120);
  ThreeLanes lanes({0, 1, 1});
  CHECK(lanes.draw(&lanes.lanes[0], 4)[0] == 0);
  CHECK(lanes.lanes[0].close().empty());
  CHECK(lanes.draw(nullptr, 4)[0] == 0);
}

TEST_CASE("choose_reader: not who is closed, silent or excepted, nobody when none is left") {
  ThreeLanes lanes({0, 5, 0});
  CHECK(lanes.lanes[0].close().empty());
  CHECK(lanes.draw() == std::array<int, 3>{0, 0, 3000});
  CHECK(lanes.draw(&lanes.lanes[2]) == std::array<int, 3>{0, 3000, 0});
  CHECK_FALSE(lanes.lanes[1].check_silence(kNow));
  CHECK(lanes.lanes[1].check_silence(kNow + Lane::kSilentAfter));
  CHECK(lanes.draw(&lanes.lanes[2]) == std::array<int, 3>{0, 0, 0});
}

TEST_CASE("Lane.look: silent is who owes answers and gave none for so long, until it gives one") {
  ThreeLanes lanes({1, 0, 0});
  Lane& lane = lanes.lanes[0];
  Lane& idle = lanes.lanes[1];
  CHECK_FALSE(lane.check_silence(kNow));
  CHECK_FALSE(idle.check_silence(kNow));
  CHECK(idle.next_silence_check() == kNever);
  CHECK(lane.next_silence_check() == kNow + Lane::kSilentAfter);
  CHECK_FALSE(lane.check_silence(kNow + Lane::kSilentAfter - 1));
  CHECK(lane.check_silence(kNow + Lane::kSilentAfter));
  CHECK(lane.silent());
  CHECK_FALSE(lane.check_silence(kNow + Lane::kSilentAfter + 1));  // said once, and again after as long
  CHECK(lane.check_silence(kNow + 2 * Lane::kSilentAfter));
  lane.forget(lanes.items[0], true);
  CHECK(lane.unanswered() == 1);  // it still has the work
  CHECK(lane.take(1) == nullptr);
  CHECK(lane.unanswered() == 0);
  CHECK_FALSE(lane.silent());
  CHECK_FALSE(lane.check_silence(kNow + 9 * Lane::kSilentAfter));
  // Who is asked after a long rest has all the time, too.
  protocol::Request header;
  lane.send(lanes.items[0], protocol::FrameType::request, header, {});
  CHECK_FALSE(lane.check_silence(kNow + 20 * Lane::kSilentAfter));
  CHECK(lane.next_silence_check() == kNow + 21 * Lane::kSilentAfter);
}

}  // namespace
}  // namespace chainring::session
