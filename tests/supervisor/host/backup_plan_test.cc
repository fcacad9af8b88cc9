#include "supervisor/host/backup_plan.h"

#include "base/settings/backup_schedule.h"

#include <catch2/catch.hpp>

namespace chainring::supervisor {
namespace {

constexpr Millis kBackupHour = 3'600'000;
constexpr Millis kBackupNoon = 1'799'409'600'000;

coordinator::StatusSummary cluster_with_id(std::string id) {
  coordinator::StatusSummary cluster;
  cluster.cluster_id = std::move(id);
  cluster.generation = 1;
  return cluster;
}

}  // namespace

TEST_CASE("BackupSchedule.parse: it takes two times and a folder, and nothing else") {
  const Result<BackupSchedule> schedule = BackupSchedule::parse("every=6h, keep=7d, folder=/mnt/b");
  REQUIRE(schedule.ok());
  CHECK(schedule->every == 6 * kBackupHour);
  CHECK(schedule->keep == 168 * kBackupHour);
  CHECK(schedule->folder == "/mnt/b");
  CHECK(BackupSchedule::parse("")->every == 0);
  for (const char* wrong : {"6h", "every=6h", "every=6,keep=7d", "every=0h,keep=7d", "every=2d,keep=1d",
                            "every=1h,every=2h,keep=7d", "every=1h,keep=7d,folder=b", "every=1h,keep=7d,dir=/b"})
    CHECK_FALSE(BackupSchedule::parse(wrong).ok());
}

TEST_CASE("BackupTurns.until_turn: one host may begin at a time, and each period begins with another",
          "[backup-in-turns]") {
  const auto may_begin = [](Millis now) {
    std::vector<int64_t> ranks;
    for (int64_t rank = 0; rank < 3; ++rank) {
      if (BackupTurns{kBackupHour, rank, 3}.until_turn(now) == 0) ranks.push_back(rank);
    }
    return ranks;
  };
  for (int64_t turn = 0; turn < 6; ++turn) {
    const Millis begin = kBackupNoon + turn * BackupTurns::kTurn;
    CHECK(may_begin(begin) == std::vector{turn % 3});
    CHECK(may_begin(begin + BackupTurns::kTurn / 2).empty());
    CHECK(may_begin(kBackupNoon + turn * kBackupHour) == std::vector{turn % 3});
  }
  CHECK(BackupTurns{kBackupHour, 2, 3}.until_turn(kBackupNoon + 1) == 2 * BackupTurns::kTurn - 1);
}

TEST_CASE("has_backup_of_period: only a scheduled backup of this period counts", "[backup-in-turns]") {
  coordinator::StatusSummary cluster = cluster_with_id("ab");
  const std::vector<std::string> files = {scheduled_backup_name(cluster, kBackupNoon)};
  CHECK(files[0] == "backup-2027-01-08T120000Z-ab-1.0.rdb");
  CHECK(has_backup_of_period(cluster, files, kBackupHour, kBackupNoon + 5));
  CHECK_FALSE(has_backup_of_period(cluster, files, kBackupHour, kBackupNoon - 5));
  CHECK_FALSE(has_backup_of_period(cluster, files, kBackupHour, kBackupNoon + kBackupHour));
  cluster.last_backup = {kBackupNoon, 5, "r1", kBackupNoon - 1};
  CHECK_FALSE(has_backup_of_period(cluster, {}, kBackupHour, kBackupNoon + 5));
  cluster.last_backup->scheduled_ms = kBackupNoon;
  CHECK(has_backup_of_period(cluster, {}, kBackupHour, kBackupNoon + 5));
  cluster.generation = 2;
  CHECK_FALSE(has_backup_of_period(cluster, files, kBackupHour, kBackupNoon + 5));
  CHECK(has_backup_of_period(cluster, {scheduled_backup_name(cluster, 0)}, kBackupHour, kBackupNoon + 5));
}

TEST_CASE("outdated_backups: the newest file stays, as do the last one before a loss and all foreign files",
          "[backup-retention]") {
  coordinator::StatusSummary cluster = cluster_with_id("ab");
  const auto made = [&](int hours_ago) {
    return scheduled_backup_name(cluster, kBackupNoon - hours_ago * kBackupHour);
  };
  std::vector<std::string> outdated = {made(9), made(10) + ".part"};
  std::vector<std::string> files = {made(8), made(11) + ".gz", "my-" + made(11), "dump.rdb", "backup-"};
  for (const Millis time : {0, 1000}) files.push_back(scheduled_backup_name(cluster_with_id("cd"), time));
  cluster.last_loss = {7, 1, 1};
  files.insert(files.end(), {made(4), made(-50), made(0) + ".part"});
  outdated.insert(outdated.begin(), made(5));
  files.append_range(outdated);
  CHECK(outdated_backups(cluster, files, 2 * kBackupHour, kBackupNoon) == outdated);
  CHECK(outdated_backups(cluster, files, 20 * kBackupHour, kBackupNoon) == std::vector{outdated.back()});
}

}  // namespace chainring::supervisor
