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
