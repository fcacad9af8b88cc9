#include "coordinator/report/sharding.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {

TEST_CASE("switch_duration: logs take longer, and most of all in a full cache", "[growth-spreads]") {
  SwitchedData data{.keys = 50'000, .bytes = 100'000'000, .memory_max = 1'000'000'000};
  const Micros in_memory = switch_duration(data);
  data.has_logs = true;
  const Micros with_room = switch_duration(data);
  data.memory_max = 102'000'000;
  CHECK(in_memory < 3 * kMicrosPerSecond);
  CHECK(with_room > 10 * kMicrosPerSecond);
  CHECK(switch_duration(data) > 3 * with_room);
}

}  // namespace chainring::coordinator
