#include "transfer/scan/key_digests.h"

#include "base/text.h"
#include "engine/rdb/rdb_value.h"
#include "engine/value.h"
#include "tests/support/fixtures.h"
#include "transfer/source/plain_reads.h"

namespace chainring::transfer {
namespace {

void add_digest(KeyDigests& to, std::string_view name, std::string_view payload,
                Millis deadline = engine::kNoDeadline) {
  REQUIRE(to.add({.name = name, .payload = payload, .deadline = deadline}).ok());
}

TEST_CASE("KeyDigests.compare: names what has changed, but no expired or repeated key", "[import-scans]") {
  KeyDigests before, after;
  for (const char* name : {"same", "same", "gets-ttl", "deleted", "deleted", "changed"}) add_digest(before, name, "1");
  add_digest(before, "expired", "1", 99);
  for (const char* name : {"same", "new", "new"}) add_digest(after, name, "1");
  add_digest(after, "changed", "2");
  add_digest(after, "gets-ttl", "1", 500);
  const Result<KeyDifferences> found = before.compare(after, 100);
  REQUIRE(found.ok());
  CHECK(found->added.text() == "1 ('new')");
  CHECK(found->changed.text() == "2 ('changed' 'gets-ttl')");
  CHECK(found->deleted.text() == "1 ('deleted')");
  CHECK(found->is_complete);
}

TEST_CASE("KeyDigests.compare: without exact deadlines, a changed TTL counts and a late reply does not",
          "[import-scans]") {
  const auto add = [](KeyDigests& to, std::string_view name, Millis deadline, Millis delay = 0) {
    REQUIRE(to.add({.name = name, .deadline = deadline, .is_deadline_exact = false, .reply_delay = delay}).ok());
  };
  KeyDigests before, after;
  for (const char* name : {"longer", "shorter", "drifted", "late"}) add(before, name, 60'000);
  add(after, "longer", 61'000);
  add(after, "shorter", 59'000);
  add(after, "drifted", 59'950);
  add(after, "late", 65'000, 5000);
  const Result<KeyDifferences> found = before.compare(after, 0, 2);
  REQUIRE(found.ok());
  CHECK(found->changed.text() == "2 ('longer' 'shorter')");
  CHECK(found->is_complete);
}

TEST_CASE("KeyDigests.compare: looks at a limited number of keys, and says so", "[import-scans]") {
  KeyDigests before, after;
  for (int i = 0; i < 100; ++i) add_digest(after, concat(i), "1");
  const Result<KeyDifferences> found = before.compare(after, 0, 10);
  REQUIRE(found.ok());
  CHECK(found->added.count <= 10);
  CHECK_FALSE(found->is_complete);
}

TEST_CASE("KeyDigests.compare: any number of keys may expire or be repeated", "[expiry-is-no-write]") {
  KeyDigests before, after;
  for (int i = 0; i < 100; ++i) add_digest(before, concat("expired", i), "1", i);
  for (int i = 0; i < 30; ++i) {
    for (KeyDigests* scan : {&before, &before, &after}) add_digest(*scan, concat(i), "1");
  }
  const bool is_written = GENERATE(false, true);
  if (is_written) add_digest(after, "expired7", "1", 500);
  const Result<KeyDifferences> found = before.compare(after, 100, 10);
  REQUIRE(found.ok());
  CHECK(found->added.count + found->deleted.count == 0);
  CHECK(found->changed.count == (is_written ? 1 : 0));
  CHECK((found->is_complete || is_written));
}

TEST_CASE("KeyDigests.compare: fields that expire do not change their hash", "[expiry-is-no-write]") {
  const auto hash = [](engine::Texts pairs, std::vector<Millis> deadlines) {
    engine::RdbValue value;
    value.type = engine::ValueType::hash;
    value.elements = std::move(pairs);
    value.deadlines = std::move(deadlines);
    return engine::write_payload(value);
  };
  KeyDigests before, after;
  for (const char* name : {"shrunk", "swapped"})
    add_digest(before, name, hash({"a", "1", "b", "2", "c", "3"}, {engine::kNoDeadline, engine::kNoDeadline, 99}));
  for (const char* name : {"emptied", "prolonged"}) add_digest(before, name, hash({"a", "1"}, {99}));
  add_digest(before, "deleted", hash({"a", "1", "b", "2"}, {99, 500}));
  add_digest(after, "shrunk", hash({"b", "2", "a", "1"}, {}));
  add_digest(after, "swapped", hash({"a", "2", "b", "1"}, {}));
  add_digest(after, "prolonged", hash({"a", "1"}, {500}));
  const Result<KeyDifferences> found = before.compare(after, 100);
  REQUIRE(found.ok());
  CHECK(found->changed.text() == "2 ('swapped' 'prolonged')");
  CHECK(found->deleted.text() == "1 ('deleted')");
}

TEST_CASE("is_readable_payload: is false for an unknown encoding, whatever the version", "[scan-reads-plainly]") {
  const auto is_readable = [](std::string payload, uint16_t version) {
    engine::write_footer(payload, version);
    return is_readable_payload(payload);
  };
  CHECK(is_readable("\1\1\1x", engine::kRdbRedisVersionMax));
  CHECK(is_readable("\1\1\1x", engine::kRdbRedisVersionMax + 1));
  CHECK_FALSE(is_readable("\77\1\1x", engine::kRdbRedisVersionMax + 1));
  CHECK_FALSE(is_readable("\77\1\1x", engine::kRdbRedisVersionMax));
}

}  // namespace
}  // namespace chainring::transfer
