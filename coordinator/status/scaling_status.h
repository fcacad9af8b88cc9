// What RING STATUS says about nodes that enter and leave the ring without an operator (docs/design/scaling.md).
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "coordinator/report/findings.h"
#include "coordinator/ring/scaler.h"

namespace chainring::coordinator {

struct ScalingStatus {
  StatusReport::Scaling report;
  std::map<MemberId, std::string> outside;  // for members with `join yes` and no place: why, and what adds them
  Findings found;
};

// `is_proposed` says that a ScaleEntry has been proposed and is not applied yet.
[[nodiscard]] ScalingStatus scaling_status(const RingState& ring, const Scaler& scaler, const LeaseBook& leases,
                                           Micros now, bool is_proposed);

}  // namespace chainring::coordinator
