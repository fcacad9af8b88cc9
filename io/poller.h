// Waits for file descriptors, signals and time, by libevent.
//
// Thread-safety: none; belongs to one Loop.
#pragma once

#include <event2/event.h>

#include <functional>
#include <memory>
#include <utility>

#include "base/time.h"
#include "io/fd.h"

namespace chainring::io {

class Poller {
 public:
  Poller();

  // Waits until a Watch is ready or `at_most` is over, and calls those that are ready. The time is exact to one tick of
  // the kernel, some milliseconds: libevent's precise timer would take a system call more in each turn.
  void wait(Micros at_most);
  // From now on, waits of less than two ticks are exact. Each of them costs a system call more.
  void time_short_waits();
  // The time at which the next wait() begins. Most waits end at the same time as the last, and keep its timer.
  void note_time(Micros now) { now_ = now; }
  // Returns a descriptor that is readable while a Watch is ready, or -1 if the system has none left. It is for a caller
  // that waits by other means, and then calls wait(0). While it is open, a change of a Watch costs twice as much.
  [[nodiscard]] int open_descriptor();
  void close_descriptor() { mirror_.reset(); }

 private:
  friend class Watch;
  using Event = std::unique_ptr<event, void (*)(event*)>;

  void mirror(const event& added) const;
  void mirror_all();

  Fd mirror_;  // an epoll instance that has the same descriptors as the one of libevent
  std::unique_ptr<event_base, void (*)(event_base*)> base_;
  Event timer_;
  Fd exact_fd_;
  Event exact_timer_{nullptr, event_free};
  Micros now_ = 0;
  Micros timer_ends_ = kNever;  // kNever: it is not set
};

// Calls a function while a descriptor is ready, or after a signal. The Poller and the descriptor outlive it. Only one
// Poller of a program may watch signals, and a descriptor has only one Watch.
class Watch {
 public:
  // `events` are EV_READ, EV_WRITE or EV_SIGNAL. A failed socket is ready for all that it is watched for. The function
  // may stop any Watch, and destroy others.
  using Callback = std::function<void(int events)>;

  Watch(Poller& poller, int fd_or_signal, Callback callback)
      : poller_(poller), fd_(fd_or_signal), callback_(std::move(callback)) {}
  ~Watch() { set(0); }
  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;

  void set(int events);  // takes the place of what was watched for; 0 stops it

 private:
  Poller& poller_;
  const int fd_;
  const Callback callback_;
  int events_ = 0;
  Poller::Event event_{nullptr, event_free};
};

}  // namespace chainring::io
