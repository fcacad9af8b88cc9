// The parent of the simulated nodes, which tells the coordinators of their exits [early-failover]. Some worlds have
// none. Its notices are true, but may be late, repeated or lost.
//
// Thread-safety: none. World and hosts are not owned and outlive it.
#pragma once

#include <optional>

#include "tests/sim/hosts.h"
#include "tests/sim/world.h"

namespace chainring::sim {

class Parent {
 public:
  Parent(World& world, Hosts& hosts) : world_(world), hosts_(hosts) {}

  // Decides whether this world has a parent, and starts it.
  void begin();
  // To be called just before the process of any host is killed, or is removed after it has ended by itself.
  void on_exit(HostId host);

 private:
  void tell_within(Micros most, Incarnation exited);

  World& world_;
  Hosts& hosts_;
  std::optional<HostId> host_;
};

}  // namespace chainring::sim
