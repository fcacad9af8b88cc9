// Whether the cluster keeps the promise of `appendfsync always`, once CONFIG SET has asked for it [always-agreed].
//
// Thread-safety: pure functions.
#pragma once

#include "coordinator/state/state.h"

namespace chainring::coordinator {

[[nodiscard]] bool is_setting_of_logs(std::string_view name);
// Whether the cluster has `appendfsync always` and logs after this change of one of the two.
[[nodiscard]] bool turns_syncs_on(const std::vector<protocol::SharedSetting>& change, const State& state);

enum class SyncPromise : uint8_t {
  holds,  // or nobody has asked for it
  under_way,
  fails,  // some chain has no running member, or no log that can keep it
};
[[nodiscard]] SyncPromise sync_promise_of(const State& state);

inline constexpr std::string_view kSyncPromiseFails =
    "ERR appendfsync is always now, but some slots have no append-only log that counts, so a power cut may still lose "
    "their writes; see `chainring status`";

}  // namespace chainring::coordinator
