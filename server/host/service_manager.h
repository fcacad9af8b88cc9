// Tells the service manager that started this process (systemd, Type=notify) whether it serves: sd_notify(3).
//
// Thread-safety: none; the thread of the event loop owns a ServiceReport or a ServiceNotifier.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"

namespace chainring::server {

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

// Sends a ServiceReport to $NOTIFY_SOCKET. Without that variable, it does nothing.
class ServiceNotifier {
 public:
  // Removes the variable from the environment, because it is not meant for children.
  explicit ServiceNotifier(Micros started_at);

  [[nodiscard]] bool has_manager() const { return !socket_.empty(); }
  // Sends what has changed. A notice that the manager could not take is sent again by the next call.
  void notify(const Status& health, uint64_t stop_progress, Micros now);
  // Whether the manager still has to learn that the process is ready, or of this progress.
  [[nodiscard]] bool is_due(uint64_t stop_progress) const {
    return has_manager() && !(report_.told_ready() && report_.told_progress(stop_progress));
  }

 private:
  std::string socket_;
  ServiceReport report_;
};

// Sends one datagram to the manager's socket. Returns false when that has to be tried again: the manager has not read
// what others have sent it, or the system lacks something. Nothing is to be done when the manager has gone.
[[nodiscard]] bool tell_service_manager(const std::string& socket, std::string_view text);

}  // namespace chainring::server
