// Reads the last seconds of this node's logs back into its backlog when another node may have crashed.
//
// **[recent-records]** The log of a crashed node lacks its last writes, although they were acknowledged. So after a
// failover, the remaining members read the records of the last lease and four more seconds back from their own logs.
// The node that starts a chain does the same with the log that it has loaded. Writes pay nothing for this while all
// nodes run.
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it. Memory: half of the backlog's limit.
#pragma once

#include "node/disk/append_log.h"
#include "node/disk/log_survey.h"

namespace chainring::node {

class RecentRecords {
 public:
  // `disk` may be null.
  RecentRecords(const NodeView& view, Backlog& backlog, AppendLog& append_log, BackgroundDisk* disk)
      : view_(view), backlog_(backlog), append_log_(append_log), fiber_(view, disk) {}

  // Sealed slots were loaded from this log, so it has their last records.
  void note_loaded(const LogSurvey& log) { loaded_[log.report().writer] = log.last_records(period()); }
  // REQUIRES: the store has just applied the view's cluster map.
  void follow_table();
  void work();  // each turn
  [[nodiscard]] Micros next_tick() const {
    return backlog_.is_filling() && !fiber_.is_running() ? view_.now.mono : fiber_.next_tick();
  }

 private:
  [[nodiscard]] Millis period() const;
  void read(const LogEnd& log);

  const NodeView& view_;
  Backlog& backlog_;
  AppendLog& append_log_;
  std::map<Incarnation, LogEnd> loaded_;  // while slots are sealed
  std::deque<LogEnd> unread_;
  DiskFiber fiber_;
};

}  // namespace chainring::node
