// Stops a whole simulated cluster by signals and starts it again, while clients go on. One node is unlucky meanwhile,
// a coordinator may be killed, and the power may fail during the start. None of that may lose anything.
//
// Thread-safety: none. What the constructor takes is not owned and outlives it.
#pragma once

#include "tests/sim/hosts.h"

namespace chainring::sim {

class Restarts {
 public:
  Restarts(World& world, Hosts& hosts) : world_(world), hosts_(hosts), old_files_(hosts.end()) {}

  void stop();
  [[nodiscard]] bool has_stopped() const;
  void start();
  [[nodiscard]] bool has_started() const { return steps_left_ == 0; }

 private:
  using Files = std::map<std::string, std::string>;

  void within(Micros most, std::function<void()> step);
  void kill(HostId host);
  void hurt_while_stopping(HostId node);
  void spoil_disk(HostId node);
  void fail_power();
  [[nodiscard]] Files files_of(HostId node) const;

  World& world_;
  Hosts& hosts_;
  size_t steps_left_ = 0;
  std::vector<HostId> ending_;
  std::vector<Files> old_files_;  // by host, of the stop before
};

}  // namespace chainring::sim
