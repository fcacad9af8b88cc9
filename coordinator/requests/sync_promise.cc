#include "coordinator/requests/sync_promise.h"

#include "base/settings/settings.h"
#include "base/text.h"

namespace chainring::coordinator {
namespace {

using protocol::LogState;
using SharedValues = std::vector<protocol::SharedSetting>;

std::string_view value_after(const SharedValues& change, const State& state, std::string_view name) {
  for (const SharedValues* const values : {&change, &state.shared_settings().settings()}) {
    const auto found = std::ranges::find(*values, name, &protocol::SharedSetting::name);
    if (found != values->end()) return found->value;
  }
  return kOwnValue;
}

// Without a value for all, only their logs show what the nodes were given.
bool asks_for_syncs(const SharedValues& change, const State& state) {
  if (value_after(change, state, "appendfsync") != "always") return false;
  const std::string_view appendonly = value_after(change, state, "appendonly");
  const auto has_log = [&](const auto& range) { return state.ring().stop().append_logs.any_of(range.chain); };
  return appendonly == kOwnValue ? std::ranges::any_of(state.ring().ranges(), has_log) : appendonly == "yes";
}

}  // namespace

bool is_setting_of_logs(std::string_view name) {
  return equals_ignoring_case(name, "appendonly") || equals_ignoring_case(name, "appendfsync");
}

bool turns_syncs_on(const SharedValues& change, const State& state) {
  return std::ranges::any_of(change, is_setting_of_logs, &protocol::SharedSetting::name) &&
         asks_for_syncs(change, state);
}

// A log that counts and is not complete could be chosen for a start, and would then cut the other logs too.
SyncPromise sync_promise_of(const State& state) {
  if (!asks_for_syncs({}, state)) return SyncPromise::holds;
  const RingState& ring = state.ring();
  const bool all_write_logs = value_after({}, state, "appendonly") == "yes";
  const auto is_changing = [&](MemberId id) {
    const LogState log = ring.stop().append_logs.state_of(id);
    return log == LogState::counts || log == LogState::starting || (log == LogState::off && all_write_logs);
  };
  const auto is_complete = [&](MemberId id) { return ring.stop().append_logs.state_of(id) == LogState::complete; };
  const auto is_there = [&](MemberId id) { return ring.member(id)->is_there(); };
  SyncPromise promise = SyncPromise::holds;
  for (const protocol::TableRange& range : ring.ranges()) {
    if (std::ranges::any_of(range.chain, is_changing) || std::ranges::any_of(range.next_chain, is_changing)) {
      if (!range.chain.empty() && std::ranges::none_of(range.chain, is_there)) return SyncPromise::fails;
      promise = SyncPromise::under_way;
    } else if (!range.chain.empty() && std::ranges::none_of(range.chain, is_complete)) {
      return SyncPromise::fails;
    }
  }
  return promise;
}

}  // namespace chainring::coordinator
