#include "transfer/scan/key_digests.h"

#include "base/text.h"
#include "engine/value.h"
#include "tests/cli/program.h"

namespace chainring::cli {
namespace {

void add_digest(transfer::KeyDigests& to, std::string_view name, std::string_view payload,
                Millis deadline = engine::kNoDeadline) {
  REQUIRE(to.add({.name = name, .payload = payload, .deadline = deadline}).ok());
}

TEST_CASE("KeyDigests.compare: names what has changed, but no expired or repeated key", "[import-scans]") {
  transfer::KeyDigests before, after;
  for (const char* name : {"same", "same", "gets-ttl", "deleted", "deleted", "changed"}) add_digest(before, name, "1");
  add_digest(before, "expired", "1", 99);
  for (const char* name : {"same", "new", "new"}) add_digest(after, name, "1");
  add_digest(after, "changed", "2");
  add_digest(after, "gets-ttl", "1", 500);
  const Result<transfer::KeyDifferences> found = before.compare(after, 100);
  REQUIRE(found.ok());
  CHECK(found->added.text() == "1 ('new')");
  CHECK(found->changed.text() == "2 ('changed' 'gets-ttl')");
  CHECK(found->deleted.text() == "1 ('deleted')");
  CHECK(found->is_complete);
}

TEST_CASE("KeyDigests.compare: without exact deadlines, a changed TTL counts and a late reply does not",
          "[import-scans]") {
  const auto add = [](transfer::KeyDigests& to, std::string_view name, Millis deadline, Millis delay = 0) {
    REQUIRE(to.add({.name = name, .deadline = deadline, .is_deadline_exact = false, .reply_delay = delay}).ok());
  };
  transfer::KeyDigests before, after;
  for (const char* name : {"longer", "shorter", "drifted", "late"}) add(before, name, 60'000);
  add(after, "longer", 61'000);
  add(after, "shorter", 59'000);
  add(after, "drifted", 59'950);
  add(after, "late", 65'000, 5000);
  const Result<transfer::KeyDifferences> found = before.compare(after, 0, 2);
  REQUIRE(found.ok());
  CHECK(found->changed.text() == "2 ('longer' 'shorter')");
  CHECK(found->is_complete);
}

TEST_CASE("KeyDigests.compare: looks at a limited number of keys, and says so", "[import-scans]") {
  transfer::KeyDigests before, after;
  for (int i = 0; i < 100; ++i) add_digest(after, concat(i), "1");
  const Result<transfer::KeyDifferences> found = before.compare(after, 0, 10);
  REQUIRE(found.ok());
  CHECK(found->added.count <= 10);
  CHECK_FALSE(found->is_complete);
}

}  // namespace
}  // namespace chainring::cli
