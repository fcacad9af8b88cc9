// Takes backups while a simulated cluster goes through its course. Two clients take them, often at the same time, and
// sometimes read slowly. Another client writes a ledger, which shows whether a backup keeps the order of its writes.
//
// Thread-safety: none. What the constructor takes is not owned. The world must not run after this object is gone.
#pragma once

#include <array>

#include "tests/sim/backups/backup_client.h"
#include "tests/sim/backups/backup_history.h"

namespace chainring::sim {

class Backups {
 public:
  Backups(World& world, const Hosts& hosts, Notebook& notebook, const Micros& world_time);
  Backups(const Backups&) = delete;
  Backups& operator=(const Backups&) = delete;

  // Whether a backup that began after the faults has ended, and no other one runs. The clients then stay quiet.
  [[nodiscard]] bool have_ended() const;
  [[nodiscard]] BackupHistory& history() { return history_; }
  [[nodiscard]] uint64_t failed() const { return failed_; }

 private:
  struct Taker {
    BackupClient* client = nullptr;
    Micros next_at = 0;  // kNever while its backup is not judged
    bool may_save = false;
    bool is_slow = false;
    bool has_met_failing_router = false;
  };

  void step();
  void begin(Taker& taker);
  void judge(Taker& taker);
  [[nodiscard]] bool must_succeed(const Taker& taker) const;
  [[nodiscard]] bool routers_have_disks() const { return hosts_.shape().saves || hosts_.shape().router_disks; }

  World& world_;
  const Hosts& hosts_;
  Notebook& notebook_;
  Ledger ledger_{0};
  RouterClient* writer_ = nullptr;  // of the ledger; there is none where keys are evicted or flushed
  BackupHistory history_{notebook_, ledger_};
  std::array<Taker, 2> takers_;
  uint64_t failed_ = 0;
  bool has_begun_last_ = false;
};

}  // namespace chainring::sim
