// Tells the service manager that started this process (systemd, Type=notify) whether it serves: sd_notify(3).
//
// Thread-safety: none; the thread of the event loop owns a ServiceReport.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"

namespace chainring::server {

inline constexpr std::string_view kServesNotice = "READY=1\nSTATUS=serves\n";

// Decides what to tell and when. The process is ready when it can serve. Where it only waits for others it is called
// ready after kReadyWithin all the same: coordinators of a new cluster wait for each other, and whoever starts them
// host by host must not be kept waiting, nor must the first one be ended for having come too early. Pure.
class ServiceReport {
 public:
  static constexpr Micros kReadyWithin = 20 * kMicrosPerSecond;    // below TimeoutStartSec of the units in packaging/
  static constexpr Micros kStopExtension = 60 * kMicrosPerSecond;  // for one step of a stop, such as a sync

  explicit ServiceReport(Micros started_at) : late_at_(started_at + kReadyWithin) {}

  // Gives `send` what has not been said yet. When that returns false, the same is said again by the next call. `health`
  // is that of the process.
  using Send = std::function<bool(std::string_view text)>;
  void update(const Status& health, Micros now, const Send& send);
  [[nodiscard]] bool told_ready() const { return ready_; }

  // Asks for kStopExtension from now when Process::stop_progress() has changed. So a stop that gets on is never killed,
  // and one that hangs is.
  void extend_stop(uint64_t progress, const Send& send);
  [[nodiscard]] bool told_progress(uint64_t progress) const { return progress == stop_progress_; }

 private:
  Micros late_at_;
  bool ready_ = false;
  std::string status_;          // as it was told last
  uint64_t stop_progress_ = 0;  // the same
};

// $NOTIFY_SOCKET, or "" when nobody wants to know. Removes it from the environment, for it is not meant for children.
[[nodiscard]] std::string take_service_socket();

// Sends one datagram there. Returns false when that has to be tried again: the manager has not read what others have
// sent it, or the system lacks something. Nothing is to be done when the manager has gone.
[[nodiscard]] bool tell_service_manager(const std::string& socket, std::string_view text);

}  // namespace chainring::server
