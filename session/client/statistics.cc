#include "session/client/statistics.h"

#include <algorithm>
#include <numeric>

namespace chainring::session {
namespace {

constexpr Micros kSampleInterval = 100 * kMicrosPerMilli;
constexpr size_t kErrorCodeBytesMax = 32;

void by_command(Metric metric, const std::array<uint64_t, protocol::kCommandCount>& counts, MetricsWriter& out) {
  for (const protocol::CommandSpec& command : protocol::command_table()) {
    const uint64_t count = counts[static_cast<size_t>(command.id)];
    if (count > 0) out.value(metric, count, {command.name});
  }
}

}  // namespace

void RecentRate::sample(uint64_t counted, Micros now) {
  const Micros passed = now - last_at_;
  if (passed < kSampleInterval) return;
  // A counter that was reset meanwhile has counted from 0.
  const uint64_t more = counted >= last_counted_ ? counted - last_counted_ : counted;
  const auto rate = static_cast<int64_t>(more * kMicrosPerSecond / static_cast<uint64_t>(passed));
  // After a pause, one reading fills in for all samples that were missed.
  const auto count = std::min(static_cast<size_t>(passed / kSampleInterval), kSamples);
  for (size_t i = 0; i < count; ++i) {
    samples_[next_] = rate;
    next_ = (next_ + 1) % kSamples;
  }
  last_counted_ = counted;
  last_at_ = now;
}

int64_t RecentRate::per_second() const {
  return std::accumulate(samples_.begin(), samples_.end(), int64_t{0}) / static_cast<int64_t>(kSamples);
}

[[gnu::noinline]] void RecentPeak::raise(uint64_t value, Micros now) {
  const int64_t second = now / kMicrosPerSecond;
  Slot& slot = slots_[static_cast<size_t>(second) % kSlots];
  slot = {second, slot.second == second ? std::max(slot.value, value) : value};
  newest_peak_ = slot.value;
  newest_ends_ = (second + 1) * kMicrosPerSecond;
}

uint64_t RecentPeak::peak(Micros now) const {
  const int64_t oldest = now / kMicrosPerSecond - static_cast<int64_t>(kSlots) + 1;
  uint64_t peak = 0;
  for (const Slot& slot : slots_) {
    if (slot.second >= oldest) peak = std::max(peak, slot.value);
  }
  return peak;
}

void Counters::count_error(std::string_view reply) {
  ++error_replies;
  reply.remove_prefix(1);
  const std::string_view code =
      reply.substr(0, std::min({reply.find_first_of(" \r"), reply.size(), kErrorCodeBytesMax}));
  const auto known = errors_.find(code);
  if (known != errors_.end()) {
    ++known->second;
  } else if (errors_.size() < kErrorCodesMax) {
    errors_.emplace(code, 1);
  }
}

void Counters::write_metrics(MetricsWriter& out) const {
  out.value(Metric::connections, connections);
  out.value(Metric::connections_refused, rejected_connections);
  out.value(Metric::clients_closed, idle_closed, {"idle"});
  out.value(Metric::clients_closed, output_limit_closed, {"output"});
  out.value(Metric::clients_closed, query_limit_closed, {"query"});
  out.value(Metric::clients_closed, evicted_clients, {"memory"});
  out.value(Metric::clients_closed, login_closed, {"login"});
  out.value(Metric::failed_logins, failed_logins);
  for (size_t i = 0; i < denials.size(); ++i) out.value(Metric::denials, denials[i], {kDenialReasons[i]});
  out.value(Metric::client_input, net_input_bytes);
  out.value(Metric::client_output, net_output_bytes);
  by_command(Metric::commands, calls, out);
  by_command(Metric::commands_refused, rejected, out);
  for (const auto& [code, count] : errors()) out.value(Metric::error_replies, count, {code});
  out.histogram(Metric::command_duration, durations);
  for (const protocol::CommandSpec& command : protocol::command_table()) {
    const LatencyHistogram* const own = durations_of(command.id);
    if (own != nullptr) out.histogram(Metric::duration_by_command, *own, {command.name});
  }
}

}  // namespace chainring::session
