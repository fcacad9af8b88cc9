// Makes one machine of a simulated cluster sick for many seconds, while copying is slow (docs/design/sick-hosts.md).
// The machine then recovers or dies. A machine has one or two nodes, and may have a coordinator and a router.
//
// No chain may shrink to the sick machine, and no healthy node may lose its data. A machine that stays slow has to be
// taken out of the chains, but one that is only a few milliseconds away must stay in them.
//
// Thread-safety: none. The cluster is not owned and outlives it.
#pragma once

#include <map>
#include <string_view>

#include "tests/sim/cluster.h"

namespace chainring::sim {

class Sickness {
 public:
  // Changes a drawn shape into one for Scenario::sick.
  static void adapt(Shape& shape, Random& random);

  // REQUIRES: the cluster serves all slots.
  explicit Sickness(Cluster& cluster);
  ~Sickness();
  Sickness(const Sickness&) = delete;
  Sickness& operator=(const Sickness&) = delete;

  // Goes through one sickness, and ends the faults. A violation is the cluster's.
  void run();

 private:
  // Consecutive seeds take these in turn. The last three concern more than one machine.
  enum class Kind : uint8_t {
    delay,
    jitter,
    loss,
    heavy_loss,
    bandwidth,
    stutter,
    flapping,
    slow_disk,
    distance,
    two_pauses,
    all_slow,
    all_disks_slow,
    count_
  };

  [[nodiscard]] bool lacks_copies() const;
  void wait_for_copies(std::string_view complaint);
  [[nodiscard]] Micros lateness(HostId from, HostId to, size_t bytes);
  void suffer();
  void pause(size_t machine, Micros length);
  void die();
  void watch_for(Micros length);
  void check_chains();
  void check_data();

  Cluster& cluster_;
  World& world_;
  Hosts& hosts_;
  const Kind kind_;
  size_t sick_ = 0;
  bool is_dead_ = false;
  Micros delay_ = 0;
  Micros link_free_at_ = 0;
  bool was_taken_out_ = false;
  // The most slots with data that a node has had, and the era of its cluster map when it last had them.
  struct Fullest {
    size_t slots = 0;
    uint64_t era = 0;
  };
  std::map<HostId, Fullest> fullest_;
};

}  // namespace chainring::sim
