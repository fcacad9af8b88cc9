#include "coordinator/group/router_book.h"

#include <set>

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

// A leader that hears routers. The link 10 * p + w belongs to worker w of the router at port p.
struct BookScene {
  static constexpr Micros kLease = 450 * kMicrosPerMilli;
  static constexpr Micros kBeat = 100 * kMicrosPerMilli;
  static constexpr Micros kRecovery = RouterBook::kRecoveryLeases * kLease;

  explicit BookScene(std::set<ConnId> links) : speaking(std::move(links)) { run(kLease + kBeat); }

  void report(ConnId link, bool serves = true) {
    book.on_report(link, {"10.0.0.1", static_cast<uint16_t>(link / 10), 0}, serves, now);
  }
  void update() { changes += book.update(now) ? 1 : 0; }
  void run(Micros duration) {
    for (const Micros until = now + duration; now < until; now += kBeat / 2) {
      for (const ConnId link : speaking) report(link);
      update();
    }
  }
  void close(ConnId link) {
    speaking.erase(link);
    book.on_closed(link);
    update();
  }
  // One letter for each address: healthy, recovering or down.
  [[nodiscard]] std::string states() const {
    std::string text;
    for (const protocol::ListedRouter& router : book.list().routers) text += "hrd"[static_cast<int>(router.state)];
    return text;
  }

  RouterBook book{kLease, kBeat};
  std::set<ConnId> speaking;
  Micros now = kMicrosPerSecond;
  int changes = 0;
};

TEST_CASE("RouterBook: a router is down as soon as its link closes or it drains", "[sentinel-health]") {
  BookScene scene({10, 20, 30});
  REQUIRE(scene.states() == "hhh");
  scene.close(20);
  CHECK(scene.states() == "hdh");
  scene.report(30, false);
  scene.update();
  CHECK(scene.states() == "hdd");
}

TEST_CASE("RouterBook: a router is down after a lease of silence", "[sentinel-health]") {
  BookScene scene({10, 20});
  scene.report(20);
  scene.speaking.erase(20);
  scene.run(BookScene::kLease);
  CHECK(scene.states() == "hh");
  CHECK(scene.book.next_tick() == scene.now);
  scene.update();
  CHECK(scene.states() == "hd");
}

TEST_CASE("RouterBook: workers count once, and their address is healthy while one of them is", "[sentinel-health]") {
  BookScene scene({10, 20, 21});
  REQUIRE(scene.states() == "hh");
  scene.close(20);
  CHECK(scene.states() == "hh");
  scene.close(21);
  CHECK(scene.states() == "hd");
}

TEST_CASE("RouterBook: a router that returns waits, and twice as long after each failure", "[sentinel-no-storm]") {
  BookScene scene({10, 20});
  for (const int times : {1, 2, 4, 8, 16, 32, 64, 64}) {
    scene.close(20);
    scene.speaking.insert(20);
    scene.run(times * BookScene::kRecovery);
    CHECK(scene.states() == "hr");
    scene.run(2 * BookScene::kBeat);
    CHECK(scene.states() == "hh");
  }
  scene.run(128 * BookScene::kRecovery);  // its failures are forgotten
  scene.close(20);
  scene.speaking.insert(20);
  scene.run(BookScene::kRecovery + 2 * BookScene::kBeat);
  CHECK(scene.states() == "hh");
}

TEST_CASE("RouterBook: recovering routers are healthy at once when no other is", "[sentinel-no-storm]") {
  BookScene scene({10, 20, 30});
  for (const ConnId link : {20, 30}) {
    scene.close(link);
    scene.speaking.insert(link);
  }
  scene.run(BookScene::kBeat);
  REQUIRE(scene.states() == "hrr");
  scene.close(10);
  CHECK(scene.states() == "dhh");
}

TEST_CASE("RouterBook: routers that have all failed together need not wait", "[sentinel-no-storm]") {
  BookScene scene({10, 20});
  scene.close(10);
  scene.close(20);
  for (const ConnId link : {10, 20}) {
    scene.speaking.insert(link);
    scene.run(BookScene::kBeat);
  }
  CHECK(scene.states() == "hh");
}

TEST_CASE("RouterBook: a leader that is new or has stood still blames no router for a lease", "[sentinel-no-storm]") {
  BookScene scene({10, 20});
  REQUIRE(scene.book.list().complete);
  SECTION("new") { scene.book = RouterBook(BookScene::kLease, BookScene::kBeat); }
  SECTION("stood still") { scene.now += BookScene::kLease; }
  scene.book.on_closed(20);
  scene.speaking = {10};
  scene.run(BookScene::kLease);
  CHECK(scene.states() == "h");
  CHECK_FALSE(scene.book.list().complete);
  scene.speaking.insert(20);
  scene.run(BookScene::kBeat);
  CHECK(scene.states() == "hh");
  CHECK(scene.book.list().complete);
}

TEST_CASE("RouterBook: heartbeats change nothing, and the list is bounded") {
  BookScene scene({10, 20});
  scene.changes = 0;
  scene.run(10 * BookScene::kLease);
  CHECK(scene.changes == 0);
  for (ConnId port = 3; port < 2 * protocol::kListedRoutersMax; ++port) scene.report(10 * port);
  scene.update();
  CHECK(scene.book.list().routers.size() == protocol::kListedRoutersMax);
  scene.run(65 * BookScene::kRecovery);
  CHECK(scene.states() == "hh");
}

TEST_CASE("RouterBook: an assignment holds until its router is down or nobody renews it", "[sentinel-stays]") {
  using Assignments = std::vector<protocol::Assignment>;
  const Assignments first = {{7, protocol::address_id({"10.0.0.1", 1})}};
  const Assignments second = {{7, protocol::address_id({"10.0.0.1", 2})}};
  BookScene scene({10, 20});
  const auto after = [&](const Assignments& proposed) {
    scene.book.on_assignments(proposed, scene.now);
    scene.run(protocol::Assignment::kKeptFor * 2 / 3);
    return scene.book.list().assignments;
  };
  CHECK(after(first) == first);
  CHECK(after(second) == first);
  scene.close(10);
  CHECK(after(first) == Assignments{{7, protocol::kNoRouter}});
  scene.speaking.insert(10);
  CHECK(after(second) == second);
  CHECK(after({{protocol::kHostGroupsMax, first[0].router}}).empty());
}

}  // namespace
}  // namespace chainring::coordinator
