// Reads the items of an append-only log, file after file [log-loading]. The bytes are untrusted.
//
// Thread-safety: none; whatever the input throws passes through. Memory: the longest
// frame, or the rest of a file that has a broken frame.
#pragma once

#include <span>

#include "node/disk/disk_fiber.h"
#include "node/disk/log_format.h"

namespace chainring::node {

// Where the bytes of a log come from. A node reads them on a fiber, and `chainring import` reads them directly.
struct LogInput {
  std::function<DiskFiber::FileBytes(const std::string& file)> read;
  engine::Pacer& pacer;

  // Lifetime: within the work of the fiber. Reading may throw engine::GivenUp.
  [[nodiscard]] static LogInput of(DiskFiber& fiber) {
    return {[&fiber](const std::string& file) { return fiber.read(file); }, fiber.pacer()};
  }
};

class LogVisitor {
 public:
  virtual ~LogVisitor() = default;
  virtual void on_file(const LogFileHead& head) { static_cast<void>(head); }
  // The next calls of on_item() are for these items, which are at most engine::kLookedAheadMax.
  virtual void look_ahead(std::span<const LogItem> /*items*/) {}
  // `time` is that of the item's batch. Returns false to end the reading.
  [[nodiscard]] virtual bool on_item(const LogItem& item, LogPosition position, Millis time) = 0;
  // Items are missing from this position on. `damage` is empty when a file merely does not continue the one before.
  virtual void on_gap(LogPosition position, std::string_view damage) = 0;
};

// Returns the position after the last item that was read. A write that a crash has cut off is no gap.
// REQUIRES: the files are of one log, in ascending order.
LogPosition read_log(const LogInput& input, std::span<const LogFileName> files, LogVisitor& visitor);

}  // namespace chainring::node
