#include "session/diagnostics/overload_watch.h"

#include "base/world/stopwatch.h"
#include "session/client/connections.h"

namespace chainring::session {

// The lengths of the turns lack the system calls between them, and the CPU time may lack waits for a core. A long
// period counts as one second, because the process may have been stopped in the midst of a turn.
[[gnu::noinline]] void OverloadWatch::sample(Micros now) {
  const Micros period = now - std::exchange(sample_at_, now + kMicrosPerSecond) + kMicrosPerSecond;
  const Micros cpu_before = std::exchange(cpu_, Stopwatch::clocks.thread_cpu());
  const Micros busy = std::max(std::exchange(worked_, 0), cpu_ - cpu_before);
  const auto percent = static_cast<uint32_t>(std::min(busy, period) * 100 / period);
  const auto waiting = static_cast<uint32_t>(clients_.waiting_for_room());
  strained_for_ = percent >= kBusyPercentMin || waiting > 0 ? strained_for_ + kMicrosPerSecond : 0;
  state_ = {};
  if (strained_for_ >= kLastsMin) state_ = {static_cast<uint32_t>(strained_for_ / kMicrosPerSecond), percent, waiting};
}

void OverloadWatch::log(std::string_view cause) {
  log_at_ = sample_at_ + kLogEvery;
  clients_.env().log.warning(concat("this process is overloaded: ", state_.text(), cause.empty() ? "" : "; ", cause));
}

ClientId OverloadWatch::most_active_client() const {
  const Micros now = clients_.env().now.mono;
  std::pair<uint64_t, ClientId> most;
  for (const auto& [id, client] : clients_.connections().by_id()) {
    if (client->active_at < now - kMicrosPerSecond) continue;
    const auto seconds = static_cast<uint64_t>((now - client->created_at) / kMicrosPerSecond) + 1;
    most = std::max(most, {client->replies.head() / seconds, id});
  }
  return most.second;
}

}  // namespace chainring::session
