#include "coordinator/group/map_check.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

protocol::KeptMap kept_map(TableVersion version, bool is_refused = false) { return {1, version, is_refused}; }

TEST_CASE("MapCheck: a map that the leader has not given out is unknown, although its own version has caught up",
          "[newer-map-refused]") {
  MapCheck check(10);
  CHECK_FALSE(check.is_unknown("n1", kept_map(10), 10));
  CHECK(check.is_unknown("n1", kept_map(11), 10));
  CHECK(check.is_unknown("n1", kept_map(11), 20));

  check.on_heard("n2", 10);
  CHECK_FALSE(check.is_unknown("n2", kept_map(20), 20));
  CHECK(check.is_unknown("n2", kept_map(21), 20));
}

TEST_CASE("MapCheck: a refusal lasts until a recovery", "[newer-map-refused]") {
  MapCheck check(20);
  CHECK(check.is_unknown("n1", kept_map(11, true), 20));

  constexpr TableVersion kRecovered = (TableVersion{2} << kGenerationShift) + 1;
  CHECK(check.is_unknown("n1", kept_map(kRecovered), 20));
  check = MapCheck(0);  // the leader waits for the recovery
  CHECK_FALSE(check.is_unknown("n1", kept_map(11, true), kRecovered));
}

TEST_CASE("MapCheck: forgetting names refuses no node") {
  MapCheck check(10);
  for (size_t name = 0; name <= MapCheck::kNamesMax; ++name) check.on_heard(std::to_string(name), 15);
  CHECK_FALSE(check.is_unknown("0", kept_map(15), 20));
}

}  // namespace
}  // namespace chainring::coordinator
