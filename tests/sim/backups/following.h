// Lets a follower run beside a simulated cluster, and breaks its link now and then. Each state that it shows is judged
// like a backup [stream-by-cuts]. In the end it must have exactly the cluster's keys.
//
// Thread-safety: none. What the constructor takes is not owned. The world must not run after this object is gone.
#pragma once

#include <map>

#include "tests/sim/backups/backup_history.h"
#include "tests/sim/backups/follower_client.h"

namespace chainring::sim {

class Following {
 public:
  Following(World& world, const Hosts& hosts, BackupHistory& history);
  Following(const Following&) = delete;
  Following& operator=(const Following&) = delete;

  [[nodiscard]] FollowerClient& follower() { return follower_; }

 private:
  // A moment at which no node had reached some cut.
  struct Before {
    Micros at = 0;
    Millis key_time = 0;
  };

  void step();
  void judge(protocol::Cut cut);

  World& world_;
  const Hosts& hosts_;
  BackupHistory& history_;
  FollowerClient& follower_;
  std::map<protocol::Cut, Before> before_;  // the last one, for each cut above the key
  Micros hangs_up_at_ = 0;
  size_t states_ = 0;
};

[[nodiscard]] protocol::Cut cut_number_of(const node::Node& node);  // 0 if it has none yet
// Returns an empty text if the data has the keys of all heads, and no others.
[[nodiscard]] std::string difference_from_cluster(RestoredBackup* data, const Hosts& hosts);

}  // namespace chainring::sim
