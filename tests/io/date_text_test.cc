#include "io/date_text.h"

#include <catch2/catch.hpp>

#include "base/quantity.h"

namespace chainring::io {
namespace {

TEST_CASE("parse_date: takes the usual forms, and refuses times that do not exist") {
  constexpr Millis kTime = 1'799'218'803'000;
  CHECK(utc_text(kTime) == "2027-01-06 07:00:03 UTC");
  for (const char* text : {"1799218803", "2027-01-06 07:00:03 UTC", "2027-01-06T07:00:03Z", "2027-01-06T08:00:03+01:00",
                           "2027-01-05 23:30:03 -0730"}) {
    CHECK(parse_date(text) == kTime);
  }
  CHECK(parse_date("2027-01-06 07:00:04") == parse_date("2027-01-06T07:00:03").value_or(0) + kMillisPerSecond);
  for (const char* text : {"", "1799218803000", "2027-01-06", "2027-02-30 07:00:03Z", "2027-01-06 07:00:03 CET"})
    CHECK(!parse_date(text));
}

}  // namespace
}  // namespace chainring::io
