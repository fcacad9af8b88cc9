// What a parent needs to run as a service: signals, the locks on its directory, and notices to the service manager.
// The parent of workers and `chainring host` use it.
//
// Thread-safety: none. A program has at most one, which it creates before any thread that would accept signals.
#pragma once

#include <string>
#include <vector>

#include "io/directory_lock.h"
#include "io/logger.h"
#include "io/real_clock.h"
#include "server/host/service_manager.h"
#include "supervisor/signals.h"

namespace chainring::supervisor {

// `up` or a host holds this lock together with all its children, so it is free only when the last of them has exited.
inline constexpr char kChildrenLockName[] = ".children.lock";

class ParentService {
 public:
  explicit ParentService(io::Logger& log) : log_(log) {}  // `log` outlives it

  [[nodiscard]] const Signals& signals() const { return signals_; }

  // Takes a lock of its own, and one that the children inherit. It waits for the second, because the children of a
  // killed parent may still be saving [one-shutdown]. A signal to stop ends the wait without an error. `children` is
  // their title for the log.
  [[nodiscard]] Status lock(const std::string& directory, std::string_view own_name, std::string_view shared_name,
                            std::string_view children);

  // Waits for a signal or for one of `fds`, but at most a second and not past `until`. Returns true after a SIGHUP,
  // which the caller passes on to its children.
  [[nodiscard]] bool wait(Micros until, std::vector<pollfd> fds);

  void notify(const Status& health, uint64_t stop_progress) {
    notifier_.notify(health, stop_progress, io::read_mono());
  }

 private:
  io::Logger& log_;
  Signals signals_{Signals::ClosedTerminal::is_hangup};
  server::ServiceNotifier notifier_{io::read_mono()};
  std::vector<io::DirectoryLock> locks_;
};

}  // namespace chainring::supervisor
