#include "io/poller.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>

#include "base/check.h"

namespace chainring::io {
namespace {

event_base* make_base() {
  const std::unique_ptr<event_config, void (*)(event_config*)> config(event_config_new(), event_config_free);
  event_config_require_features(config.get(), EV_FEATURE_ET);
  event_config_set_flag(config.get(),
                        EVENT_BASE_FLAG_NOLOCK | EVENT_BASE_FLAG_IGNORE_ENV | EVENT_BASE_FLAG_NO_CACHE_TIME);
  event_base* const base = event_base_new_with_config(config.get());
  ASSERT(base != nullptr, "the system has epoll at the start");
  return base;
}

void end_wait(int, short, void* timer_ends) { *static_cast<Micros*>(timer_ends) = kNever; }

}  // namespace

Poller::Poller()
    : base_(make_base(), event_base_free), timer_(evtimer_new(base_.get(), end_wait, &timer_ends_), event_free) {}

void Poller::time_short_waits() {
  exact_fd_ = Fd(::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC));
  if (!exact_fd_.is_open()) return;
  exact_timer_.reset(event_new(base_.get(), exact_fd_.number(), EV_READ | EV_ET | EV_PERSIST, end_wait, &timer_ends_));
  event_add(exact_timer_.get(), nullptr);
}

void Poller::wait(Micros at_most) {
  constexpr Micros kShortWait = 8 * kMicrosPerMilli;
  if (at_most > 0 && timer_ends_ != now_ + at_most) {
    timer_ends_ = now_ + at_most;
    const timeval time{at_most / kMicrosPerSecond, at_most % kMicrosPerSecond};
    evtimer_add(timer_.get(), &time);
    if (exact_timer_ != nullptr && at_most < kShortWait) {
      const itimerspec exact{{}, {0, at_most * 1000}};
      ::timerfd_settime(exact_fd_.number(), 0, &exact, nullptr);
    }
  }
  const int result = event_base_loop(base_.get(), at_most > 0 ? EVLOOP_ONCE : EVLOOP_ONCE | EVLOOP_NONBLOCK);
  ASSERT(result >= 0, "libevent knows its own descriptors");
}

// libevent does not name its epoll descriptor. It is the only one that knows a probe which libevent watches.
int Poller::find_descriptor() {
  const Fd probe(::eventfd(0, EFD_CLOEXEC));
  if (!probe.is_open()) return -1;
  Watch watch(*this, probe.number(), {});
  watch.set(EV_READ);
  epoll_event none{};
  int fd = probe.number();
  while (fd >= 0 && ::epoll_ctl(fd, EPOLL_CTL_MOD, probe.number(), &none) != 0) --fd;
  return fd;
}

void Watch::set(int events) {
  if (std::exchange(events_, events) == events) return;
  event_.reset();
  if (events == 0) return;
  const auto call = [](int, short ready, void* watch) { static_cast<Watch*>(watch)->callback_(ready); };
  event_.reset(event_new(poller_.base_.get(), fd_, static_cast<short>(events | EV_PERSIST), call, this));
  ASSERT(event_ != nullptr && event_add(event_.get(), nullptr) == 0, "libevent takes an open descriptor");
}

}  // namespace chainring::io
