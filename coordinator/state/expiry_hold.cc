#include "coordinator/state/expiry_hold.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "protocol/command/backup.h"
#include "protocol/reply.h"

namespace chainring::coordinator {

Result<ExpiryHoldEntry> plan_hold(std::span<const std::string_view> args, Millis lock_time, Millis key_time) {
  constexpr std::pair<std::string_view, HoldVerb> kVerbs[] = {
      {"STOP", HoldVerb::stop}, {"KEEP", HoldVerb::keep}, {"RENEW", HoldVerb::renew}, {"END", HoldVerb::end}};
  const Status refused(ErrorCode::invalid_argument, "ERR a router renews the hold, so send RING EXPIRY to a router");
  if (args.size() != 5) return refused;
  const auto* const verb = std::ranges::find(kVerbs, args[2], &std::pair<std::string_view, HoldVerb>::first);
  const auto holder = parse_uint(args[3]);
  const auto length = parse_int(args[4]);
  if (verb == std::end(kVerbs) || !holder || !length || *length < 0) return refused;
  return ExpiryHoldEntry{verb->second, lock_time, *holder, std::min(*length, kHoldLengthMsMax),
                         key_time + kExpiryStopNoticeMs};
}

void ExpiryHold::stop_at(Millis time) {
  if (std::exchange(stops_at_, time) != time) ++revision_;
}

std::string ExpiryHold::apply(const ExpiryHoldEntry& entry) {
  time_ = std::max(time_, entry.time);
  if (entry.verb == HoldVerb::lapse) {
    if (has_run_out(entry.time)) stop_at(INT64_MAX);
    return "+OK\r\n";
  }
  if (entry.verb == HoldVerb::stop && !held()) {
    holder_ = entry.holder;
    stop_at(entry.stops_at);
  }
  if (!held() || holder_ != entry.holder) {
    return protocol::error_reply(entry.verb == HoldVerb::stop ? protocol::kExpiryIsHeld : protocol::kHoldHasLapsed);
  }
  until_ = entry.time + entry.length;
  if (entry.verb == HoldVerb::keep) stop_at(0);
  if (entry.verb == HoldVerb::end) stop_at(INT64_MAX);
  return "+OK\r\n";
}

}  // namespace chainring::coordinator
