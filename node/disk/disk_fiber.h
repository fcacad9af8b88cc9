// Runs work that reads or writes files on a fiber, a few milliseconds in each turn, with the disk beside the loop.
//
// Thread-safety: none; one owner. The view and the disk are not owned and outlive it.
#pragma once

#include <set>

#include "base/world/background_disk.h"
#include "node/execution/paced_fiber.h"
#include "node/member/node_view.h"

namespace chainring::node {

// How far a node is with saving or loading its slots.
struct SlotProgress {
  Micros began_at = 0;
  uint32_t total = 0;
  uint32_t done = 0;

  void add_to(protocol::DiskReport& report, Micros now) const {
    report.slots_done = done;
    report.slots_total = total;
    report.left_ms = done == 0 ? 0 : (now - began_at) / kMicrosPerMilli * (total - done) / done;
  }
};

class DiskFiber {
 public:
  // Returns the next bytes of a file, and none at its end.
  using FileBytes = std::function<Result<std::string>()>;

  // `disk` may be null.
  DiskFiber(const NodeView& view, BackgroundDisk* disk) : view_(view), disk_(disk) {}
  ~DiskFiber() { cancel(); }
  DiskFiber(const DiskFiber&) = delete;
  DiskFiber& operator=(const DiskFiber&) = delete;

  // ---- for the owner

  void start(std::function<void()> work);  // REQUIRES: !is_running()
  // Call it in each turn. Returns an error when the disk has not answered for a minute; the owner then cancels the
  // work. REQUIRES: is_running().
  [[nodiscard]] Status advance();
  void cancel();
  [[nodiscard]] bool is_running() const { return fiber_.has_value(); }
  [[nodiscard]] bool is_stalled() const {
    return fiber_ && !fiber_->is_ready() && view_.now.mono - waits_since_ > protocol::kDiskStallsAfter;
  }
  [[nodiscard]] Micros next_tick() const;  // kNever without work

  // ---- for the work. Each may throw engine::GivenUp.

  [[nodiscard]] PacedFiber& pacer() { return *fiber_; }
  void await(const std::function<bool()>& done);
  [[nodiscard]] Status run(std::function<Status(Disk&)> job, BackgroundDisk::Kind kind = BackgroundDisk::Kind::plain);
  [[nodiscard]] Result<std::set<std::string>> list();
  // It reads some megabytes ahead. Lifetime: within the work. REQUIRES: there is a disk.
  [[nodiscard]] FileBytes read(std::string name);
  [[nodiscard]] uint64_t bytes_read() const { return bytes_read_; }  // since the start

 private:
  const NodeView& view_;
  BackgroundDisk* const disk_;
  std::optional<PacedFiber> fiber_;
  Micros waits_since_ = 0;
  uint64_t bytes_read_ = 0;
};

}  // namespace chainring::node
