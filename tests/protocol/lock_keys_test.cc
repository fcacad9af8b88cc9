#include "protocol/lock_keys.h"

#include <catch2/catch.hpp>

namespace chainring::protocol {
namespace {

const std::vector<std::string> kPrefixes = parse_lock_prefixes("lock:,redlock:");

TEST_CASE("is_lock_key: the key or its hash tag begins with a prefix") {
  CHECK(is_lock_key("lock:a", kPrefixes));
  CHECK(is_lock_key("redlock:a", kPrefixes));
  CHECK(is_lock_key("redlock:", kPrefixes));
  CHECK(is_lock_key("lock:{a}", kPrefixes));
  CHECK(is_lock_key("bull:{lock:a}:x", kPrefixes));
  CHECK(is_lock_key("{lock:a}", kPrefixes));
  CHECK_FALSE(is_lock_key("lock", kPrefixes));
  CHECK_FALSE(is_lock_key("Lock:a", kPrefixes));
  CHECK_FALSE(is_lock_key("a:lock:b", kPrefixes));
  CHECK_FALSE(is_lock_key("{a}lock:b", kPrefixes));
  CHECK_FALSE(is_lock_key("{}lock:", kPrefixes));
  CHECK_FALSE(is_lock_key("", kPrefixes));
  CHECK_FALSE(is_lock_key("lock:a", {}));
}

TEST_CASE("parse_lock_prefixes: all usual spellings mean the same", "[typed-lists]") {
  for (const char* typed : {"lock:, redlock:,", "lock:*,redlock:**", "\"lock:,redlock:\"", "lock:\r\n\tredlock:\n",
                            "'lock:', 'redlock:'", "[ 'lock:*', 'redlock:', ]", "PREFIX=lock:,redlock\\x3a"}) {
    INFO(typed);
    CHECK(check_lock_prefixes(typed).ok());
    CHECK(parse_lock_prefixes(typed) == kPrefixes);
  }
  CHECK(parse_lock_prefixes(R"([App]:,App\Lock,a\x20\x2a)") == std::vector<std::string>{"[App]:", "App\\Lock", "a *"});
}

TEST_CASE("check_lock_prefixes: an ambiguous item gets the right spelling", "[typed-lists]") {
  const auto error = [](std::string_view typed) { return std::string(check_lock_prefixes(typed).message()); };
  for (const char* typed : {"a: b:", "a:;b:", "[a: b:]", "'a:' 'b:'"})
    CHECK_THAT(error(typed), Catch::Contains("write 'a:,b:'"));
  for (const char* typed : {"\"a:", "[a:, b:]", "- a:", "\u201ca:\u201d"})
    CHECK_THAT(error(typed), Catch::Contains("write 'a:'"));
  for (const char* typed : {"*", "*:lock", "lock:.*", "lock[12]:*", "a\\x2c"})
    CHECK_THAT(error(typed), Catch::Contains("lock pattern add"));
  CHECK_THAT(error("my lock:"), Catch::EndsWith(R"(write 'my\x20lock:')"));
}

TEST_CASE("is_lock_key: an empty prefix makes nothing a lock") {
  CHECK(parse_lock_prefixes("").empty());
  CHECK(parse_lock_prefixes(",x:,") == std::vector<std::string>{"x:"});
  CHECK_FALSE(is_lock_key("a", {""}));
}

}  // namespace
}  // namespace chainring::protocol
