#include "tests/sim/caches/cache_book.h"

#include <optional>

#include <catch2/catch.hpp>
#include "base/time.h"

namespace chainring::sim {
namespace {

Micros stale_from(const CacheBook& book) {
  const auto* const entry = book.stalest(0, 1000);
  return entry == nullptr ? kNever : entry->second.stale_from;
}

}  // namespace

TEST_CASE("CacheBook.note: only a call that began after a value was current makes it stale") {
  CacheBook book(1, false);
  book.hold(0, "key", std::nullopt, 100);
  book.note("key", {"earlier", 90, 110});
  book.note("key", {std::nullopt, 120, 130});
  CHECK(stale_from(book) == kNever);
  book.note("key", {"later", 140, 150});
  book.note("key", {"last", 160, 170});
  CHECK(stale_from(book) == 150);
  CHECK(book.drop(0, "key"));
  CHECK(stale_from(book) == kNever);
}

TEST_CASE("CacheBook.hold: a value that was replaced during its read is stale at once, unless values return") {
  const bool values_return = GENERATE(false, true);
  CacheBook book(1, values_return);
  book.note("key", {"old", 10, 20});
  book.note("key", {"new", 30, 40});
  book.hold(0, "key", "old", 50);
  CHECK(stale_from(book) == (values_return ? kNever : 50));
}

TEST_CASE("CacheBook.note_expiry: a value is stale when its TTL has ended") {
  CacheBook book(1, false);
  book.hold(0, "key", "brief", 50);
  book.note_expiry("key", "brief", 500);
  CHECK(book.stalest(0, 499) == nullptr);
  CHECK(stale_from(book) == 500);
  book.hold(0, "key", "brief", 60);
  CHECK(stale_from(book) == 500);
}

}  // namespace chainring::sim
