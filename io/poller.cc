#include "io/poller.h"

#include <sys/epoll.h>
#include <sys/timerfd.h>

#include <array>
#include <cerrno>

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

bool is_signal(const event& one) { return (event_get_events(&one) & EV_SIGNAL) != 0; }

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
  if (mirror_.is_open()) {
    std::array<epoll_event, 64> seen{};  // an edge-triggered event keeps the mirror readable until it is taken
    ::epoll_wait(mirror_.number(), seen.data(), seen.size(), 0);
  }
  const int result = event_base_loop(base_.get(), at_most > 0 ? EVLOOP_ONCE : EVLOOP_ONCE | EVLOOP_NONBLOCK);
  ASSERT(result >= 0, "libevent knows its own descriptors");
}

// libevent does not name its epoll descriptor, so a second one watches the same events.
int Poller::open_descriptor() {
  if (!mirror_.is_open()) mirror_ = Fd(::epoll_create1(EPOLL_CLOEXEC));
  if (mirror_.is_open()) mirror_all();
  return mirror_.number();
}

// libevent's list includes the descriptor on which it receives signals.
void Poller::mirror_all() {
  const auto add = [](const event_base*, const event* one, void* poller) {
    static_cast<const Poller*>(poller)->mirror(*one);
    return 0;
  };
  event_base_foreach_event(base_.get(), add, this);
}

void Poller::mirror(const event& added) const {
  const int events = event_get_events(&added);
  epoll_event wanted{};
  if ((events & EV_READ) != 0) wanted.events |= EPOLLIN;
  if ((events & EV_WRITE) != 0) wanted.events |= EPOLLOUT;
  if (wanted.events == 0) return;
  if ((events & EV_ET) != 0) wanted.events |= EPOLLET;
  const int result = ::epoll_ctl(mirror_.number(), EPOLL_CTL_ADD, event_get_fd(&added), &wanted);
  ASSERT(result == 0 || errno == EEXIST, "epoll takes a descriptor that libevent has taken");
}

void Watch::set(int events) {
  if (std::exchange(events_, events) == events) return;
  if (event_ != nullptr && poller_.mirror_.is_open() && !is_signal(*event_))
    ::epoll_ctl(poller_.mirror_.number(), EPOLL_CTL_DEL, fd_, nullptr);
  event_.reset();
  if (events == 0) return;
  const auto call = [](int, short ready, void* watch) { static_cast<Watch*>(watch)->callback_(ready); };
  event_.reset(event_new(poller_.base_.get(), fd_, static_cast<short>(events | EV_PERSIST), call, this));
  ASSERT(event_ != nullptr && event_add(event_.get(), nullptr) == 0, "libevent takes an open descriptor");
  if (!poller_.mirror_.is_open()) return;
  is_signal(*event_) ? poller_.mirror_all() : poller_.mirror(*event_);
}

}  // namespace chainring::io
