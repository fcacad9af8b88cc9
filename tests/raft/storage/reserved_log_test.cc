// What a ReservedLog makes of damaged files. log_twin_test.cc has the crashes.
#include "raft/storage/reserved_log.h"

#include "base/text.h"
#include "tests/raft/storage/snapshot_steps.h"
#include "tests/support/sim_disk.h"

#include <catch2/catch.hpp>

namespace chainring::raft {

TEST_CASE("ReservedLog.open: damage is an error at every byte, and never brings the older log back", "[owned-space]") {
  chainring::testing::SimDisk disk;
  SeededRandom random(1);
  ReservedLog log(disk, random);
  log.set_capacity(4096);
  log.put(HardState{1, 1});
  REQUIRE(log.sync().ok());
  REQUIRE(testing::install_snapshot(log, disk, {5, 1, {{1}, {}}, "five"}).ok());
  const auto log_end = [&] { return disk.contents("log.0").find_last_not_of('\0') + 1; };
  size_t before_last = 0;
  for (Index i = 6; i <= 8; ++i) {
    before_last = log_end();
    log.put(Entry{1, i, EntryKind::data, "abc"});
    REQUIRE(log.sync().ok());
  }
  const std::string name = GENERATE("log.0", "snapshot.1");
  const std::string whole = disk.contents(name).substr(0, name == "log.0" ? log_end() : std::string::npos);
  for (size_t place = 0; place < whole.size(); ++place) {
    CAPTURE(name, place);
    std::string bytes = whole + std::string(100, '\0');
    bytes[place] = static_cast<char>(bytes[place] ^ 1);
    disk.replace_contents(name, bytes);
    const auto opened = ReservedLog::open(disk, random);
    const bool looks_torn = name == "log.0" && place >= before_last;
    REQUIRE(opened.ok() == looks_torn);
    CHECK((looks_torn ? opened->contents.entries.size() == 2 : opened.status().code() == ErrorCode::corrupt));
  }
}

TEST_CASE("ReservedLog: a write fills the page that it begins, as far as the file goes") {
  chainring::testing::SimDisk disk;
  SeededRandom random(1);
  ReservedLog log(disk, random);
  log.set_capacity(10'000);
  for (Index i = 1; i <= 3; ++i) {
    log.put(Entry{1, i, EntryKind::data, std::string(3000, 'x')});
    REQUIRE(log.sync().ok());
    CHECK(disk.contents("log.1").size() == std::min<uint64_t>(4096 * i, 10'000));
    CHECK(ReservedLog::open(disk, random)->contents.entries.size() == i);
  }
}

TEST_CASE("log_format: the header of a checkpoint is pinned") {
  std::string covered = "CRWAL002";
  for (uint64_t field = 1; field <= 6; ++field) covered += encode(field);
  covered += '\1';
  RunningChecksum checksum;
  checksum.add(covered);
  CHECK(checkpoint_header_bytes({1, 2, 3, {4, 5, 6}, 1}) == covered + encode(checksum.value()));
  CHECK(kRecordHeaderBytes + sizeof(Index) + encode(Entry{}).size() <= kEntryOverheadBytesMax);
}

}  // namespace chainring::raft
