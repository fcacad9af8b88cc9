// Which import holds expiry, and until when [import-holds-expiry]. It is a part of the replicated state. Only a log
// entry ends a hold, so a renewal that succeeds proves that the hold has had no gap.
//
// Pure and deterministic. Thread-safety: none; one owner.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"
#include "coordinator/state/entries/shared_entries.h"

namespace chainring::coordinator {

// Expiry stops so much later than the leader plans it, so that the nodes hear of that moment before it has come.
inline constexpr Millis kExpiryStopNoticeMs = 500;
inline constexpr Millis kHoldLengthMsMax = 3600 * kMillisPerSecond;  // without a renewal

// The entry for a router's `RING EXPIRY <STOP | KEEP | RENEW | END> holder length-ms`. An error is the text for the
// client. Only the leader calls it.
[[nodiscard]] Result<ExpiryHoldEntry> plan_hold(std::span<const std::string_view> args, Millis lock_time,
                                                Millis key_time);

class ExpiryHold {
 public:
  // Returns the reply.
  std::string apply(const ExpiryHoldEntry& entry);

  [[nodiscard]] bool held() const { return stops_at_ != INT64_MAX; }
  [[nodiscard]] bool has_run_out(Millis lock_time) const { return held() && until_ <= lock_time; }
  [[nodiscard]] Millis stops_at() const { return stops_at_; }    // see protocol::Shared::expiry_stops_at
  [[nodiscard]] uint64_t revision() const { return revision_; }  // grows when stops_at() changes
  [[nodiscard]] Millis time() const { return time_; }            // the greatest lock time of the entries

  void fields(auto& a) { a(revision_, time_, holder_, until_, stops_at_); }

 private:
  void stop_at(Millis time);

  uint64_t revision_ = 0;
  Millis time_ = 0;
  uint64_t holder_ = 0;
  Millis until_ = 0;  // by the lock time
  Millis stops_at_ = INT64_MAX;
};

}  // namespace chainring::coordinator
