#include "node/chain/quiet_times.h"

#include "base/bytes.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

TEST_CASE("QuietTimes: a commit counts from the end of its turn", "[quiet-snapshot]") {
  constexpr uint64_t kChanged = 5, kOther = 6;
  QuietTimes times;
  CHECK(times.of(kOther, 1000) == 0);
  times.begin_turn({.mono = 2000, .last_turn_ended = 1100});
  CHECK(times.of(kOther, 2000) == 900);

  std::string hashes;
  ByteWriter{hashes}(kChanged);
  times.note_commit(hashes);
  CHECK(times.of(kChanged, 2000) == 0);
  times.begin_turn({.mono = 3000, .last_turn_ended = 2700});
  CHECK(times.of(kChanged, 3000) == 300);
  CHECK(times.of(kOther, 3000) == 1900);

  times.note_commit({});  // a whole slot
  CHECK(times.of(kOther, 3000) == 0);
  times.begin_turn({.mono = 4000});
  CHECK(times.of(kOther, 4000) == 1000);
}

}  // namespace
}  // namespace chainring::node
