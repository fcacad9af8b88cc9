// Coordinators of different releases (docs/design/upgrades.md).
#include "tests/coordinator/cluster/group.h"
#include "tests/support/fake_transport.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

struct GroupOfRelease : Group {
  explicit GroupOfRelease(const std::array<int, 3>& ahead) : Group({.seed = 1}) {
    for (size_t i = 0; i < 3; ++i) world.install(host(i), release(ahead.at(i)));
    start_coordinators();
    REQUIRE(within(5 * kMicrosPerSecond, [&] { return leader() != nullptr && leader()->state().ring().founded(); }));
    world.run_until(world.now() + kMicrosPerSecond);
  }
  static Release release(int ahead) { return {"other", static_cast<WireVersion>(kWireVersion + ahead), {}}; }
};

}  // namespace

TEST_CASE("Group: a new cluster has the highest version that all founders speak", "[cluster-version]") {
  CHECK(GroupOfRelease({1, 1, 1}).leader()->state().wire_version() == kWireVersion + 1);
  CHECK(GroupOfRelease({0, 1, 1}).leader()->state().wire_version() == kWireVersion);
  CHECK(GroupOfRelease({2, 1, 1}).leader()->state().wire_version() == kWireVersion + 1);
}

TEST_CASE("Group: a founder that misses the first election does not change the version", "[founders-choose]") {
  const uint64_t seed = GENERATE(as<uint64_t>(), 1, 2, 3);
  const int absent_ahead = GENERATE(0, 1);
  const size_t restarted = GENERATE(as<size_t>(), 0, 1, 2);  // of the two others
  CAPTURE(seed, absent_ahead, restarted);
  Group group({.seed = seed});
  for (size_t i = 0; i < 3; ++i) group.world.install(group.host(i), GroupOfRelease::release(i == 2 ? absent_ahead : 1));
  group.start_coordinators();
  SeededRandom random(seed);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return load_identity(group.disk(0), random, "c1")->cluster_id != 0; }));
  REQUIRE(group.leader() == nullptr);
  group.kill(2);
  for (size_t i = 0; i < restarted; ++i) {
    group.kill(i);
    group.start(i);
  }
  REQUIRE(group.has_leader());
  group.pass(kMicrosPerSecond);
  group.start(2);
  group.pass(kMicrosPerSecond);
  for (size_t i = 0; i < 3; ++i) {
    REQUIRE(group.coordinator(i) != nullptr);
    CHECK(group.coordinator(i)->state().wire_version() == kWireVersion + absent_ahead);
  }
}

TEST_CASE("Group: a program that is too old leaves a directory as it is", "[misfit-refuses]") {
  GroupOfRelease group({1, 1, 1});
  group.kill(0);
  testing::SimDisk& disk = group.disk(0);
  const auto files = [&] {
    std::map<std::string, std::string> all;
    const auto names = disk.list();
    for (const std::string& name : *names) all[name] = disk.contents(name);
    return all;
  };
  const auto before = files();
  Settings settings(kCoordinatorRole);
  REQUIRE(settings.set(Setting::name, "c1").ok());
  chainring::test::FakeTransport transport;
  transport.version() = ClusterVersion(GroupOfRelease::release(0));
  ImmediateDisk writer(disk);
  SeededRandom random(1);
  ErrorLog log;
  const Status started = Coordinator(settings, transport, {disk, writer, writer}, random, log).start({});
  CHECK(started.message().starts_with(concat("the cluster has wire version ", kWireVersion + 1)));
  CHECK(files() == before);
}

}  // namespace chainring::coordinator
