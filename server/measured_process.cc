#include "server/measured_process.h"

#include <algorithm>
#include <utility>

#include "io/real_clock.h"
#include "server/host/process_figures.h"
#include "server/parent/parent_link.h"

namespace chainring::server {
namespace {

constexpr Micros kFiguresEvery = 100 * kMicrosPerMilli;

}  // namespace

MeasuredProcess::MeasuredProcess(Parts parts) : parts_(std::move(parts)), service_(io::read_mono()) {}

Status MeasuredProcess::start(Now now) {
  refresh_figures(parts_.figures);
  if (Status started = parts_.process.start(now); !started.ok()) return started;
  return parts_.on_started();
}

inline Micros MeasuredProcess::next_tick_of_roles() const {
  const Micros first = parts_.first.next_tick();
  return parts_.inner_router == nullptr ? first : std::min(first, parts_.inner_router->next_tick());
}

void MeasuredProcess::turn(Now now, std::span<const NetEvent> events) {
  parts_.process.turn(now, events);
  if (now.mono >= std::min(refresh_at_, next_tick_of_roles())) tick(now);
}

[[gnu::noinline]] void MeasuredProcess::tick(Now now) {
  parts_.first.tick(now);
  if (parts_.inner_router != nullptr) parts_.inner_router->tick(now);
  if (now.mono < refresh_at_) return;
  refresh_figures(parts_.figures);
  refresh_at_ = now.mono + kFiguresEvery;
  if (!serves_) parts_.figures.startup_bytes = parts_.figures.rss_bytes;
  if (serves_ && !service_.has_manager() && parts_.parent == nullptr) return;
  const Status health = parts_.process.health(now);
  if (parts_.parent != nullptr) parts_.parent->report(health, parts_.process.readiness(now), stop_progress());
  service_.notify(health, stop_progress(), now.mono);
  serves_ = serves_ || health.ok();
}

inline bool MeasuredProcess::may_skip_refresh() const {
  if (parts_.inner_router != nullptr && parts_.inner_router->has_ports_to_close()) return false;
  return serves_ && (parts_.parent == nullptr || parts_.parent->has_reported(stop_progress())) &&
         !service_.is_due(stop_progress());
}

Micros MeasuredProcess::next_wake() const {
  const Micros next = std::min(parts_.process.next_wake(), next_tick_of_roles());
  return next <= refresh_at_ || may_skip_refresh() ? next : refresh_at_;
}

void MeasuredProcess::request_stop(Now now) {
  was_signalled_ = true;
  parts_.process.request_stop(now);
}

bool MeasuredProcess::finished() const { return parts_.process.finished(); }

}  // namespace chainring::server
