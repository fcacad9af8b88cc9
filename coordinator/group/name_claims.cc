#include "coordinator/group/name_claims.h"

#include <algorithm>

namespace chainring::coordinator {

bool NameClaims::refuses(Incarnation newcomer, Micros renewed_at, Micros now) {
  std::erase_if(claims_,
                [&](const auto& entry) { return now - entry.second.asked_at > kForgottenAfterLeases * lease_us_; });
  if (claims_.size() == kClaimsMax && !claims_.contains(newcomer)) return false;
  Claim& claim = claims_.try_emplace(newcomer, Claim{now, now}).first->second;
  claim.asked_at = now;
  return renewed_at >= claim.since + lease_us_;
}

bool NameClaims::any_waits(Micros now) const {
  return std::any_of(claims_.begin(), claims_.end(),
                     [&](const auto& entry) { return now - entry.second.asked_at < lease_us_ / 2; });
}

}  // namespace chainring::coordinator
