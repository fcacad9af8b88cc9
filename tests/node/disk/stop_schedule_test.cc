// The latest times for the steps of a node's graceful shutdown.
#include "node/disk/stop_schedule.h"

#include <catch2/catch.hpp>

#include "base/text.h"

namespace chainring::node {
namespace {

Settings with_stop_within(int64_t seconds, int workers = 1) {
  Settings settings(kNodeRole);
  REQUIRE(settings.set(Setting::stop_within, concat(seconds)).ok());
  REQUIRE(settings.set(Setting::workers, concat(workers)).ok());
  return settings;
}

TEST_CASE("schedule_stop: without stop-within no step has a deadline, and every save fits") {
  const StopSchedule schedule = schedule_stop(with_stop_within(0), 5, 3600 * kMicrosPerSecond);
  for (const Micros time : {schedule.leave_by, schedule.seal_by, schedule.save_by, schedule.exit_by})
    CHECK(time == kNever);
  CHECK(fits_stop_within(with_stop_within(0), 3600 * kMicrosPerSecond));
}

TEST_CASE("schedule_stop: the save begins early enough, and the seal before it", "[stop-in-time]") {
  const Settings settings = with_stop_within(30);
  const Micros asked_at = 100 * kMicrosPerSecond;
  const StopSchedule schedule = schedule_stop(settings, asked_at, time_to_save(settings, 500'000'000));
  CHECK(schedule.leave_by == 104 * kMicrosPerSecond);
  CHECK(schedule.seal_by == 114 * kMicrosPerSecond);
  CHECK(schedule.save_by == 116 * kMicrosPerSecond);
  CHECK(schedule.exit_by == 127 * kMicrosPerSecond);
}

TEST_CASE("schedule_stop: the steps keep their order for any data and any grace period", "[stop-in-time]") {
  const int64_t grace = GENERATE(1, 2, 10, 30, 86400);
  const uint64_t bytes = GENERATE(as<uint64_t>(), 0, 1'000'000, 1'000'000'000, uint64_t{1} << 46);
  CAPTURE(grace, bytes);
  const Settings settings = with_stop_within(grace);
  const Micros takes = time_to_save(settings, bytes);
  const StopSchedule schedule = schedule_stop(settings, 0, takes);
  CHECK(0 < schedule.leave_by);
  CHECK(schedule.leave_by < schedule.seal_by);
  CHECK(schedule.seal_by < schedule.save_by);
  CHECK(schedule.save_by < schedule.exit_by);
  CHECK(schedule.exit_by < grace * kMicrosPerSecond);
  CHECK(fits_stop_within(settings, takes) == (schedule.save_by + takes <= schedule.exit_by));
}

TEST_CASE("schedule_stop: a node that has nothing to save hands slots over until it has to exit") {
  const StopSchedule schedule = schedule_stop(with_stop_within(30), 0, 0);
  CHECK(schedule.seal_by == schedule.exit_by);
}

TEST_CASE("time_to_save: workers that share a disk take as long as one process with all their data", "[stop-in-time]") {
  CHECK(time_to_save(with_stop_within(30, 4), 250'000'000) == time_to_save(with_stop_within(30), 1'000'000'000));
}

}  // namespace
}  // namespace chainring::node
