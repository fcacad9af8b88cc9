#include "server/host/own_address.h"

#include <map>

#include "tests/support/fixtures.h"

namespace chainring::server {
namespace {

struct FakeMachine {
  std::vector<std::string> addresses;
  std::map<std::string, std::string> names = {{"127.0.0.1", "127.0.0.1"}};
  std::map<std::string, std::string> routes = {{"127.0.0.1", "127.0.0.1"}};  // from a destination to its source

  // Returns the address, or "later" or "never" after an error.
  [[nodiscard]] std::string choice(std::string_view bind, std::string_view coordinators, Role role = kNodeRole) const {
    Settings settings(role);
    REQUIRE(settings.set(Setting::name, "c0").ok());
    REQUIRE(settings.set(Setting::bind, bind).ok());
    REQUIRE(settings.set(Setting::coordinators, coordinators).ok());
    REQUIRE(lacks_announced_host(settings));
    const auto find = [](const auto& map, const std::string& key) {
      return map.contains(key) ? std::optional(map.at(key)) : std::nullopt;
    };
    const MachineNetwork network{addresses, "box", [&](const std::string& host) { return find(names, host); },
                                 [&](const Address& to) { return find(routes, to.host); }};
    const Result<OwnAddress> own = choose_own_address(settings, network);
    return own ? own->host : own.status().code() == ErrorCode::unavailable ? "later" : "never";
  }
};

}  // namespace

TEST_CASE("choose_own_address: the only address that the socket listens on needs no name server") {
  const FakeMachine machine{{"fd00::2", "10.0.0.2"}};
  CHECK(machine.choice("0.0.0.0", "c0.svc:7301") == "10.0.0.2");
  CHECK(machine.choice("0.0.0.0", "127.0.0.1:7301") == "10.0.0.2");
  CHECK(machine.choice("::", "c0.svc:7301") == "later");
  CHECK(FakeMachine{{"fd00::2"}}.choice("::", "c0.svc:7301") == "fd00::2");
}

TEST_CASE("choose_own_address: of several, the route to a coordinator decides, and then the host name") {
  FakeMachine machine{{"172.17.0.1", "10.0.0.2", "fd00::2"}};
  CHECK(machine.choice("::", "c0.svc:7301,c1.svc:7301") == "later");
  CHECK(machine.choice("::", "127.0.0.1:7301") == "never");
  machine.names["box"] = "127.0.1.1";
  CHECK(machine.choice("::", "127.0.0.1:7301") == "never");
  machine.names["box"] = "10.0.0.2";
  CHECK(machine.choice("::", "c0.svc:7301,c1.svc:7301") == "10.0.0.2");
  machine.names["c1.svc"] = "fd00::9";
  machine.routes["fd00::9"] = "fd00::2";
  CHECK(machine.choice("::", "c0.svc:7301,c1.svc:7301") == "fd00::2");
  CHECK(machine.choice("0.0.0.0", "c0.svc:7301,c1.svc:7301") == "10.0.0.2");
}

TEST_CASE("choose_own_address: loopback is announced only if no coordinator is elsewhere") {
  CHECK(FakeMachine{}.choice("0.0.0.0", "127.0.0.1:7301") == "127.0.0.1");
  CHECK(FakeMachine{}.choice("0.0.0.0", "127.0.0.1:7301,c1.svc:7301") == "later");
}

TEST_CASE("choose_own_address: a coordinator keeps the IP address that is listed for it") {
  const FakeMachine machine{{"10.0.0.2"}};
  CHECK(machine.choice("0.0.0.0", "c1=192.0.2.1:7301,c0=192.0.2.7:7301", kCoordinatorRole) == "192.0.2.7");
  CHECK(machine.choice("0.0.0.0", "c0=192.0.2.7:7301") == "10.0.0.2");
  CHECK(machine.choice("0.0.0.0", "c0.svc:7301", kCoordinatorRole) == "10.0.0.2");
}

}  // namespace chainring::server
