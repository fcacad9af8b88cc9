// The replicated list of requests that have crashed a process.
#include "coordinator/state/crash_list.h"

#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>
#include "tests/coordinator/own_entries.h"

namespace chainring::coordinator {
namespace {

struct Crashes : LockFixture {
  void add(uint64_t id, uint64_t digest) {
    apply(encode_entry(plan_quarantine({id, "node n1", "get", digest, protocol::kQuarantineMs}, time())));
  }
  std::string lift(std::string_view which) { return apply(encode_entry(*plan_lift(which, time()))).shared->reply.resp; }
  [[nodiscard]] size_t refused() const { return state.crashes().refused(time()).size(); }
};

}  // namespace

TEST_CASE("CrashList: a request is refused for ten minutes, also after a snapshot", "[crash-once]") {
  Crashes f;
  const uint64_t revision = f.state.shared_revision();
  f.add(1, 0xa);
  CHECK(f.state.shared_revision() > revision);
  f.advance(599'999);
  f.add(1, 0xa);  // a late copy of the report does not prolong it
  State restored;
  REQUIRE(restored.restore(f.state.snapshot()).ok());
  CHECK(restored.crashes().refused(f.time()).at(0).left_ms == 1);
  CHECK_FALSE(restored.crashes().has_expired(f.time()));
  CHECK(restored.crashes().has_expired(f.time() + 1));
}

TEST_CASE("CrashList: an operator lifts one request or all, and only another crash brings it back") {
  Crashes f;
  f.add(1, 0xa);
  f.add(2, 0xa);
  f.add(3, 0xb);
  CHECK(f.refused() == 2);
  CHECK(f.lift("000000000000000A") == ":1\r\n");
  CHECK(f.lift("000000000000000a") == ":0\r\n");
  f.add(1, 0xa);
  CHECK(f.refused() == 1);
  f.add(4, 0xa);
  CHECK(f.lift("all") == ":2\r\n");
  CHECK(f.refused() == 0);
  CHECK_FALSE(plan_lift("a", f.time()).ok());
  CHECK_FALSE(plan_lift("000000000000000x", f.time()).ok());
}

TEST_CASE("CrashList: one crash too many evicts the oldest") {
  Crashes f;
  for (uint64_t id = 0; id <= protocol::kCrashReportsMax; ++id) f.add(id, id);
  CHECK(f.refused() == protocol::kCrashReportsMax);
  CHECK(f.state.crashes().reports(f.time()).front().id == 1);
}

}  // namespace chainring::coordinator
