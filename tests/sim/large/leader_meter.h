// Measures the leading coordinator of a simulated world: the CPU time of its own code, and its traffic. The CPU time
// does not include what the kernel would need for sockets and files. Everything else is the same in each run of a seed.
//
// Thread-safety: none. It occupies the world's hooks code_begins, code_ended and on_send. The world and the hosts are
// not owned, and the world must not run after the meter is destroyed.
#pragma once

#include <ctime>

#include "tests/sim/hosts.h"

namespace chainring::sim {

struct Traffic {
  uint64_t messages = 0;  // frames, and lines of handshakes
  uint64_t bytes = 0;
};

struct LeaderCost {
  Micros length = 0;  // of the measurement, in virtual time
  Micros cpu = 0;
  Micros longest_turn = 0;  // in CPU time
  uint64_t turns = 0;
  Traffic sent;
  Traffic received;
  Traffic tables;  // the part of `sent` that carries the cluster map
};

class LeaderMeter {
 public:
  LeaderMeter(World& world, const Hosts& hosts);

  // Returns the cost since the last call, and begins a new measurement.
  LeaderCost take();

 private:
  [[nodiscard]] bool leads(HostId host) const;
  void end_turn(HostId host);
  void count(HostId from, HostId to, std::string_view bytes);

  World& world_;
  const Hosts& hosts_;
  Micros since_;
  std::clock_t turn_began_ = 0;
  LeaderCost cost_;
};

}  // namespace chainring::sim
