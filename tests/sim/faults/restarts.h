// Stops a whole simulated cluster by signals and starts it again, while clients go on. One node is unlucky meanwhile,
// a coordinator may be killed, and the power may fail during the start. In half of the stops the nodes have no leader,
// or lose it on the way [final-save]. None of that may lose anything.
//
// Thread-safety: none. What the constructor takes is not owned and outlives it.
#pragma once

#include "tests/sim/hosts.h"

namespace chainring::sim {

class Restarts {
 public:
  Restarts(World& world, Hosts& hosts) : world_(world), hosts_(hosts), old_files_(hosts.end()) {}

  void stop();
  void ask_to_end(const std::vector<HostId>& hosts, Micros spread);  // each within `spread`
  // Instead of stop(): the power of each of these hosts fails within `spread`, which is above 0.
  void cut_power(std::vector<HostId> hosts, Micros spread);
  [[nodiscard]] bool is_stopping() const { return is_stopping_; }
  [[nodiscard]] bool has_stopped() const;
  // `with_faults`: a disk may be spoilt, and the power may fail. REQUIRES for that: all slots were served since the
  // start before.
  void start(bool with_faults);
  [[nodiscard]] bool has_started() const { return steps_left_ == 0; }

 private:
  using Files = testing::SimDisk::Files;

  void after(Micros delay, std::function<void()> step);
  void within(Micros most, std::function<void()> step);
  void kill(HostId host);
  void ask_when_running(HostId host);
  void stop_with_leader(Micros spread);
  void stop_without_leader(Micros spread);
  void lose_leader();
  void kill_unless_needed(HostId node);
  void hurt_while_stopping(HostId node);
  [[nodiscard]] std::vector<MemberId> running_beside(HostId node) const;
  void spoil_disk(HostId node);
  void fail_power();
  [[nodiscard]] Files files_of(HostId node) const { return hosts_.disk_of(node).files(); }

  World& world_;
  Hosts& hosts_;
  size_t steps_left_ = 0;
  bool is_stopping_ = false;  // between stop() and start()
  std::vector<HostId> ending_;
  std::vector<Files> old_files_;  // by host, of the stop before
};

}  // namespace chainring::sim
