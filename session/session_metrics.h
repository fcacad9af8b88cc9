// The session's metrics for /metrics.
#pragma once

#include "base/metrics/metrics.h"
#include "session/session.h"

namespace chainring::session {

void write_metrics(const Session& session, Now now, MetricsWriter& out);

}  // namespace chainring::session
