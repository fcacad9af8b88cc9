// The append-only logs that earlier processes with this node's name have left in its directory
// (docs/design/append-only-log.md). It surveys them when the leader asks, loads the slots that the cluster map gives to
// this node, and removes the logs when the cluster no longer needs them. It never touches the logs of another node or
// cluster.
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it.
#pragma once

#include "node/disk/log_survey.h"
#include "node/disk/slot_files.h"

namespace chainring::node {

class OldLogs {
 public:
  // `disk` may be null.
  OldLogs(const NodeView& view, Store& store, SlotFiles& files, Log& log, BackgroundDisk* disk)
      : view_(view), store_(store), files_(files), log_(log), fiber_(view, disk) {}
  ~OldLogs() { fiber_.cancel(); }
  OldLogs(const OldLogs&) = delete;
  OldLogs& operator=(const OldLogs&) = delete;

  // Whether the leader asks for the logs (Grant::wants_logs).
  void set_wanted(bool wanted);
  // The view has a new cluster map. REQUIRES: the store has not applied it yet.
  void follow_table();
  // Each turn.
  void work() {
    if (fiber_.is_running() || plan_due_) advance();
  }
  void stop();  // the process is about to exit
  [[nodiscard]] Micros next_tick() const {
    return plan_due_ && !fiber_.is_running() ? view_.now.mono : fiber_.next_tick();
  }

  [[nodiscard]] bool is_loading() const { return task_ == Task::load; }
  // The highest mark in the surveyed logs; 0 for none. New logs go on from there, even if the clock was set back.
  [[nodiscard]] protocol::Cut last_mark() const { return last_mark_; }
  void add_to(protocol::OldLogsReport& report) const;
  // Whether the report has news for the leader, so that a heartbeat should be sent at once.
  [[nodiscard]] bool take_report_due() { return std::exchange(report_due_, false); }

 private:
  enum class Task { none, survey, load, remove };
  using Logs = std::map<Incarnation, std::vector<LogFileName>>;  // the files of each, in ascending order

  void advance();
  void plan();
  void begin(Task task, void (OldLogs::*run)());
  void cancel();
  [[nodiscard]] bool is_to_load(const protocol::LogSource& source, Slot slot) const;
  [[nodiscard]] bool are_needless() const;

  // These run on the fiber.
  [[nodiscard]] Logs list_logs();
  void survey();
  void load();
  void load_from(LogSurvey& survey, protocol::Cut cut);
  void remove_superseded(const LogSurvey& source);
  void remove();
  void remove_files(const std::vector<LogFileName>& files);

  const NodeView& view_;
  Store& store_;
  SlotFiles& files_;
  Log& log_;
  DiskFiber fiber_;
  Task task_ = Task::none;
  bool plan_due_ = false;
  bool report_due_ = false;
  bool is_wanted_ = false;
  bool is_stopped_ = false;
  bool has_surveyed_ = false;
  bool has_removed_ = false;
  std::map<Incarnation, LogSurvey> surveys_;
  protocol::Cut last_mark_ = 0;
  std::string trouble_;       // why the logs could not be read at all
  protocol::LogStart start_;  // that is being loaded, or was loaded last
  TableVersion loaded_for_ = 0;
  std::map<Slot, protocol::LogSource> loaded_;  // while they are sealed
};

}  // namespace chainring::node
