#include "base/settings/eviction_scope.h"

#include "base/settings/settings.h"
#include "base/text.h"

#include <catch2/catch.hpp>

namespace chainring {

TEST_CASE("EvictionScope: has the keys that match any item, and prefixes are literal bytes", "[kept-keys]") {
  const EvictionScope scope = EvictionScope::of(R"(db=1,prefix=c\x2a\x20,prefix=a\x2cb\x00\xFF,prefix=App\xyz)");
  CHECK(scope.has(1, "job"));
  CHECK(scope.has(0, "c* 1"));
  CHECK(scope.has(15, std::string_view("a,b\0\xff!", 6)));
  CHECK(scope.has(0, R"(App\xyz)"));
  for (const char* key : {"", "job", "cache", "C*", "a,b"}) CHECK_FALSE(scope.has(0, key));
  CHECK(EvictionScope::parse(scope.text()) == scope);
  CHECK(EvictionScope::of("").has(3, "job"));
}

TEST_CASE("EvictionScope: the setting refuses malformed values, and escapes control characters") {
  Settings settings(kNodeRole);
  for (const char* text : {"db=16", "db=-1", "db=", "*", ",", "prefix=", "cache:", "prefix=a,b", "none", "default"})
    CHECK_FALSE(settings.set(Setting::evict_only, text).ok());
  for (const char* text : {"prefix=*:cache", "prefx=a*", "prefix=a;db=1", "prefix=\"a", "prefix=a db=1"})
    CHECK_FALSE(settings.set(Setting::evict_only, text).ok());
  std::string most = "db=1";
  for (size_t i = 0; i < EvictionScope::kPrefixesMax; ++i) append_text(most, ",prefix=", i);
  CHECK(settings.set(Setting::evict_only, most).ok());
  CHECK_FALSE(settings.set(Setting::evict_only, most + ",prefix=x").ok());
  CHECK(settings.text(Setting::evict_only) == most);
  CHECK(settings.set(Setting::evict_only, "prefix=\x1b\xff").ok());
  CHECK(settings.text(Setting::evict_only) == R"(prefix=\x1b\xff)");
}

TEST_CASE("EvictionScope.stored_text: all usual spellings mean the same", "[typed-lists]") {
  for (const char* typed : {"db=1, prefix=cache:", "DB = 1,Prefix=cache:*,", "db=1\ncache:*\n",
                            "db='1',prefix='cache:'", "'db=1,prefix=cache:'", "['db=1', 'cache:*']"}) {
    INFO(typed);
    Settings settings(kNodeRole);
    CHECK(settings.set(Setting::evict_only, typed).ok());
    CHECK(settings.text(Setting::evict_only) == "db=1,prefix=cache:");
  }
}

TEST_CASE("EvictionScope.stored_text: an ambiguous item gets the right spelling", "[typed-lists]") {
  const auto error = [](std::string_view typed) {
    return std::string(EvictionScope::stored_text(typed).status().message());
  };
  CHECK(error("db=1,cache:") == "write 'prefix=cache:' instead of 'cache:'");
  CHECK(error("db=1,2") == "write 'db=2' instead of '2'");
  CHECK_THAT(error("db=1 prefix=a"), Catch::StartsWith("write 'db=1,prefix=a'"));
  CHECK_THAT(error("prefix=my cache"), Catch::EndsWith(R"(write 'prefix=my\x20cache')"));
}

TEST_CASE("EvictionScope.typed_text: every short stored text keeps its meaning", "[stored-lists-stay]") {
  const std::vector<std::string> pieces = {"", "a", "\"", "'", "[", "]", ";", "\n", "\t", "\\", "\\x2a", ",prefix=b"};
  for (const std::string& first : pieces) {
    for (const std::string& second : pieces) {
      for (const std::string& third : pieces) {
        const std::string stored = concat("prefix=", first, second, third);
        if (!EvictionScope::parse(stored)) continue;
        INFO(stored);
        const Result<std::string> again = EvictionScope::stored_text(EvictionScope::typed_text(stored));
        REQUIRE(again.ok());
        CHECK(EvictionScope::of(*again) == EvictionScope::of(stored));
        CHECK(EvictionScope::typed_text(*again) == *again);
      }
    }
  }
}

TEST_CASE("EvictionScope.intersection: has no key that one side lacks", "[kept-agreed]") {
  const auto common = [](std::string_view one, std::string_view other) {
    return EvictionScope::of(one).intersection(EvictionScope::of(other)).text();
  };
  CHECK(common("", "prefix=a") == "prefix=a");
  CHECK(common("db=1,db=2,prefix=a,prefix=bc,prefix=d", "prefix=b,prefix=ab,db=2") == "db=2,prefix=ab,prefix=bc");
  CHECK(common("db=1", "prefix=a") == "none");
  CHECK(common("none", "") == "none");
}

}  // namespace chainring
