#include "node/execution/run_times.h"

#include "session/diagnostics/slow_log.h"

namespace chainring::node {

void RunTimes::add(uint32_t command, Micros duration) {
  const bool is_apart = command != protocol::kWholeRequest && duration >= protocol::kAlwaysReportedFrom;
  (is_apart ? by_command_[command] : rest_) += duration;
  if (by_command_.size() <= kCommandsMax) return;
  const auto shortest = std::ranges::min_element(by_command_, {}, [](const auto& one) { return one.second; });
  rest_ += by_command_.extract(shortest).mapped();
}

void RunTimes::report(RequestContext& requested, std::span<const protocol::QueuedCommand> commands, bool is_multi) {
  static constexpr std::string_view kExec[] = {"EXEC"};
  bool has_reported = false;
  for (const auto& [command, duration] : by_command_) {
    if (is_multi) {
      has_reported |= report_run(requested, command, commands[command].args, duration);
    } else {
      rest_ += duration;
    }
  }
  by_command_.clear();
  std::span<const std::string_view> args = kExec;
  if (!is_multi && !commands.empty()) args = commands.front().args;
  has_reported |= report_run(requested, protocol::kWholeRequest, args, std::exchange(rest_, 0));
  // A reply from the tail could pass the report, and the router would no longer know the client.
  if (has_reported) requested.tail_answers = false;
}

bool report_run(const RequestContext& requested, uint32_t command, std::span<const std::string_view> args,
                Micros duration) {
  const Destination& to = requested.to;
  if (duration <= 0 || duration < to.receiver->wants_runs_from()) return false;
  to.receiver->ran(to, {to.request, command, requested.slot, duration, session::SlowLog::shortened(args)});
  return true;
}

}  // namespace chainring::node
