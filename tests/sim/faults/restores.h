// Puts the disks of one whole machine back to an earlier snapshot, while the other machines go on. The machine has a
// coordinator and a node, and may have a router.
//
// Nothing may be lost, and the machine has to catch up by itself. Afterwards, the cluster has to survive the loss of as
// many other machines as before [rollback-noticed] [doubt-until-safe].
//
// Thread-safety: none. The cluster is not owned and outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/random.h"
#include "tests/sim/cluster.h"
#include "tests/sim/hosts.h"
#include "tests/sim/world.h"
#include "tests/support/sim_disk.h"

namespace chainring::sim {

class Restores {
 public:
  // Changes a drawn shape into one for Scenario::restore.
  static void adapt(Shape& shape, uint64_t seed, Random& random);

  // REQUIRES: the cluster serves all slots.
  explicit Restores(Cluster& cluster) : cluster_(cluster), world_(cluster.world_), hosts_(cluster.hosts_) {}

  // Goes through one restore, and ends the faults. A violation is the cluster's.
  void run();

 private:
  // Consecutive seeds take these in turn.
  enum class Kind : uint8_t {
    plain,       // the machine of a follower, while the leader stays
    new_leader,  // the leader restarts while the machine is down
    twice,
    // Of the coordinators that have the newest entries, only the restored one runs. The others lack these entries.
    swing_vote,
    count_
  };

  [[nodiscard]] static Kind kind_of(uint64_t seed) {
    return static_cast<Kind>(seed % static_cast<uint64_t>(Kind::count_));
  }
  void take_snapshot();
  void put_back();
  void play_swing_vote();
  void crash_coordinator(HostId host);
  void start_all();
  void wait_until_whole();
  void lose_other_machines();
  void wait_for_commit();
  [[nodiscard]] HostId leading_host();  // it waits for one
  [[nodiscard]] size_t spare_machines() const { return hosts_.coordinators().size() / 2; }

  Cluster& cluster_;
  World& world_;
  Hosts& hosts_;
  size_t machine_ = 0;  // which is also the host of its coordinator
  uint64_t disk_id_ = 0;
  std::map<HostId, testing::SimDisk::Files> snapshot_;
};

}  // namespace chainring::sim
