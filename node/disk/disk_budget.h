// How much room a node has on its disk, and how much it needs. The log, the saves and the old copies all ask here.
//
// **[disk-budget]** One budget covers the log, its passes, saves and old copies. The workers of a node share a disk, so
// each of them counts on an equal part of the free space. A node leaves a reserve free for a coordinator on the same
// disk. Only the save of a node that has to exit may use it. A pass begins early when less than twice its need is free.
// The status and a metric warn while the disk is too small for the worst case, which is a crash at the end of a pass: a
// log that has doubled, the pass, and the log of the next process.
//
// **[log-fits]** A node with a log warns while its disk has no room for four times maxmemory. It counts on its
// memory-share of the free space, because nodes that share a machine usually share a disk. A small disk does not
// prevent the bootstrap, because `maxmemory auto` may be far more than the data.
//
// **[unwritable-dir-named]** A node that is to save its data checks every second that it can write to its directory. If
// it cannot, the status names the node and the remedy.
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it. Units: bytes.
#pragma once

#include "base/world/background_disk.h"
#include "node/member/node_view.h"
#include "node/store/store.h"

namespace chainring::node {

class DiskBudget {
 public:
  // What the log of this process takes.
  struct LogUse {
    uint64_t in_files = 0;
    uint64_t in_copies = 0;   // the latest copies of its slots
    uint64_t recorded = 0;    // in records, since the process began
    uint64_t in_removal = 0;  // in former files that may still be on the disk
  };

  // `disk` may be null.
  DiskBudget(const NodeView& view, const Store& store, BackgroundDisk* disk)
      : view_(view), store_(store), disk_(disk) {}

  void measure();  // call it several times a second
  void note_log(const LogUse& use) { log_ = use; }
  void note_old_copies(bool exist);
  void set_makes_room_first(bool makes) { makes_room_first_ = makes; }  // as the latest Grant says

  // A cautious estimate of the size of one copy of the node's slots.
  [[nodiscard]] uint64_t data() const;
  // The node leaves so much of the disk free, because a coordinator may share it.
  [[nodiscard]] uint64_t reserve() const;
  // Whether the log should be rewritten now, because there may be no room for that later.
  [[nodiscard]] bool calls_for_pass() const;
  // Whether one more copy of the slots may not fit.
  [[nodiscard]] bool is_tight() const { return room() < data() + while_settling_; }
  // Whether outdated logs have to go, although no log counts for some of their slots [superseded-logs-go].
  [[nodiscard]] bool needs_room_of_old_logs() const { return makes_room_first_ && view_.serving() && is_tight(); }
  // How much more free space this process needs; 0 if it has enough.
  [[nodiscard]] uint64_t shortfall() const;
  // The space that the log would need with maxmemory in use, if the disk does not have it; otherwise 0 [log-fits].
  [[nodiscard]] uint64_t unmet_need_when_full() const;
  // Whether the node is to save its data, and cannot write to its directory [unwritable-dir-named].
  [[nodiscard]] bool lacks_directory() const;

 private:
  [[nodiscard]] uint64_t room() const;

  const NodeView& view_;
  const Store& store_;
  BackgroundDisk* const disk_;
  std::shared_ptr<const BackgroundDisk::Job> measuring_;
  const std::shared_ptr<uint64_t> measured_ = std::make_shared<uint64_t>();  // belongs to the job
  Micros measure_at_ = 0;
  uint64_t free_ = UINT64_MAX;
  LogUse log_;
  LogUse log_at_job_;
  uint64_t in_files_at_free_ = 0;
  uint64_t in_removal_at_free_ = 0;
  int stale_measurements_ = 0;   // so many have to end before free_ has the space of the removed old copies
  uint64_t while_settling_ = 0;  // the records that come until the files before a pass can go
  bool is_writable_ = disk_ != nullptr;
  bool has_old_copies_ = false;
  bool makes_room_first_ = false;
};

}  // namespace chainring::node
