// Does beside the roles what a Process cannot do itself. It refreshes the system's figures for INFO, and tells the
// service manager when the process begins to serve. A worker, or the child of a host, tells its parent instead.
//
// Thread-safety: none; it belongs to the event loop. Ownership: all that Parts refers to outlives it.
#pragma once

#include <functional>

#include "server/host/service_manager.h"
#include "server/running_role.h"

namespace chainring::server {

class MeasuredProcess final : public Process {
 public:
  struct Parts {
    Process& process;  // a role, or a pair of them
    RunningRole& first;
    RunningRole* inner_router;  // nullptr: the process has one role
    session::ProcessFigures& figures;
    ParentLink* parent;  // nullptr: no parent listens
    std::function<Status()> on_started;
  };
  explicit MeasuredProcess(Parts parts);

  [[nodiscard]] Status start(Now now) override;
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override;
  void request_stop(Now now) override;
  [[nodiscard]] bool was_signalled() const { return was_signalled_; }
  [[nodiscard]] uint64_t stop_progress() const override { return parts_.process.stop_progress(); }
  [[nodiscard]] bool finished() const override;
  [[nodiscard]] Status outcome() const override { return parts_.process.outcome(); }

 private:
  [[nodiscard]] Micros next_tick_of_roles() const;
  [[nodiscard]] bool may_skip_refresh() const;
  void tick(Now now);

  const Parts parts_;
  ServiceNotifier service_;
  Micros refresh_at_ = 0;
  bool serves_ = false;
  bool was_signalled_ = false;
};

}  // namespace chainring::server
