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
  size_t before_last = 0;
  for (Index i = 6; i <= 8; ++i) {
    before_last = disk.contents("log.0").size();
    log.put(Entry{1, i, EntryKind::data, "abc"});
    REQUIRE(log.sync().ok());
  }
  const std::string name = GENERATE("log.0", "snapshot.1");
  const std::string whole = disk.contents(name);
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

TEST_CASE("log_format: the header of a checkpoint is pinned") {
  std::string covered = "CRWAL002";
  for (uint64_t field = 1; field <= 6; ++field) covered += encode(field);
  covered += '\1';
  RunningChecksum checksum;
  checksum.add(covered);
  CHECK(checkpoint_header_bytes({1, 2, 3, {4, 5, 6}, 1}) == covered + encode(checksum.value()));
  CHECK(kRecordHeaderBytes + encode(Entry{}).size() <= kEntryOverheadBytesMax);
}

}  // namespace chainring::raft
