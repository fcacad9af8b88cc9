#include "session/client/statistics.h"

#include <algorithm>
#include <array>
#include <numeric>

#include "protocol/reply_errors.h"

namespace chainring::session {
namespace {

constexpr Micros kSampleInterval = 100 * kMicrosPerMilli;
constexpr size_t kErrorCodeBytesMax = 32;
// The codes of our own errors. Scripts and DEBUG ERROR can make any other word a code, even a key [page-is-public].
constexpr auto kOwnErrorCodes = std::to_array<std::string_view>(
    {"BUSY",      "BUSYGROUP",   "BUSYKEY",    "CLUSTERDOWN", "CROSSSLOT", "DENIED",    "ERR",
     "EXECABORT", "FENCED",      "INVALIDOBJ", "LOADING",     "MISCONF",   "MOVED",     "NOAUTH",
     "NOGROUP",   "NOPERM",      "NOPROTO",    "NOQUORUM",    "NOSCRIPT",  "NOTBUSY",   "NOTLEADER",
     "OOM",       "QUARANTINED", "TIMEOUT",    "TRYAGAIN",    "UNBLOCKED", "WRONGPASS", "WRONGTYPE"});

bool is_own_error_code(std::string_view code) { return std::ranges::count(kOwnErrorCodes, code) > 0; }

void by_command(Metric metric, const std::array<uint64_t, protocol::kCommandCount>& counts, MetricsWriter& out) {
  for (const protocol::CommandSpec& command : protocol::command_table()) {
    const uint64_t count = counts[static_cast<size_t>(command.id)];
    if (count > 0) out.value(metric, count, {command.name});
  }
}

// As in Redis, an error that does not begin with a short word and a space has the code ERR.
std::string_view code_of_error(std::string_view error) {
  const size_t end = error.substr(0, kErrorCodeBytesMax).find(' ');
  return end == std::string_view::npos ? "ERR" : error.substr(0, end);
}

void for_each_count(auto& counters, const auto& visit) {
  for (auto* count :
       {&counters.connections, &counters.rejected_connections, &counters.commands, &counters.net_input_bytes,
        &counters.net_output_bytes, &counters.error_replies, &counters.output_limit_closed,
        &counters.query_limit_closed, &counters.evicted_clients, &counters.failed_logins}) {
    visit(*count);
  }
  for (auto& count : counters.denials) visit(count);
  for (auto* counts : {&counters.calls, &counters.rejected, &counters.failed, &counters.time_us}) {
    for (auto& count : *counts) visit(count);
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

void Counters::count_errors(protocol::CommandId command, std::string_view reply) {
  const uint64_t before = error_replies;
  while (const std::optional<std::string_view> error = protocol::take_error(reply)) {
    ++error_replies;
    count_code(code_of_error(*error), 1);
  }
  if (error_replies > before && command != protocol::CommandId::count_) ++failed[static_cast<size_t>(command)];
}

void Counters::count_in_script(const protocol::ScriptRan::Failure& failure) {
  error_replies += failure.caught;
  if (failure.caught > 0) count_code(code_of_error(failure.error), failure.caught);
  for (const protocol::CommandSpec& command : protocol::command_table()) {
    if (command.name != failure.command) continue;
    const auto id = static_cast<size_t>(command.id);
    (failure.has_run ? failed : rejected)[id] += failure.calls;
    if (failure.has_run) calls[id] += failure.calls;
  }
}

void Counters::count_code(std::string_view code, uint64_t times) {
  if (const auto known = errors_.find(code); known != errors_.end()) {
    known->second += times;
  } else if (errors_.size() < kErrorCodesMax || is_own_error_code(code)) {
    errors_.emplace(code, times);
  }
}

void Counters::write_to(ByteWriter& out) const {
  for_each_count(*this, [&](uint64_t count) { out.varint(count); });
  out.varint(errors_.size());
  for (const auto& [code, count] : errors_) out(code, count);
  for (const auto& histogram : by_command_) {
    out.varint(histogram == nullptr ? 0 : 1);
    if (histogram != nullptr) out(*histogram);
  }
}

void Counters::add_from(ByteReader& in) {
  for_each_count(*this, [&](uint64_t& count) { count += in.varint(); });
  for (uint64_t left = in.varint(); left > 0; --left) {
    std::string_view code;
    uint64_t count = 0;
    in(code, count);
    count_code(code, count);
  }
  for (auto& histogram : by_command_) {
    if (in.varint() == 0) continue;
    LatencyHistogram more;
    in(more);
    if (histogram == nullptr) histogram = std::make_unique<LatencyHistogram>();
    *histogram += more;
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
  uint64_t other_errors = error_replies;
  for (const auto& [code, count] : errors()) {
    if (!is_own_error_code(code)) continue;
    out.value(Metric::error_replies, count, {code});
    other_errors -= count;
  }
  if (other_errors > 0) out.value(Metric::error_replies, other_errors, {"others"});
  out.histogram(Metric::command_duration, durations);
  for (const protocol::CommandSpec& command : protocol::command_table()) {
    const LatencyHistogram* const own = durations_of(command.id);
    if (own != nullptr) out.histogram(Metric::duration_by_command, *own, {command.name});
  }
}

}  // namespace chainring::session
