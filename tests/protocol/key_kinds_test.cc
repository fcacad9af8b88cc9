#include "protocol/usage/key_kinds.h"

#include "base/random.h"
#include "base/text.h"
#include "protocol/usage/heavy_names.h"
#include "protocol/usage/kind_table.h"
#include "protocol/usage/usage_replies.h"

#include <catch2/catch.hpp>

namespace chainring::protocol {

TEST_CASE("kind_of_key: ids become wildcards, and words stay", "[kinds-of-keys]") {
  CHECK(kind_of_key("user:17:feed") == "user:*:feed");
  CHECK(kind_of_key("user_17_feed") == "user_*_feed");
  CHECK(kind_of_key("user7") == "user*");
  CHECK(kind_of_key("oauth2:i18n:v2:7:8") == "oauth2:i18n:v2:*:*");
  CHECK(kind_of_key("a3bb189e-fade-3888-b912-ace4e6543002:cart") == "*:cart");
  CHECK(kind_of_key(":1:views.cache_page..GET.d41d8cd98f00.e9800998ecf8.en-us") == ":*:views.cache_page..GET.*.en-us");
  CHECK(kind_of_key("laravel_cached41d8cd98f00b204e9800998ecf8427e") == "laravel_cache*");
  CHECK(kind_of_key("sess:XkQpLmWzRtYvBnHgJd") == "sess:*");
  CHECK(kind_of_key("stat:2024-01-31") == "stat:*");
  CHECK(kind_of_key("bücher:\xff\x01z:x") == "bücher:*:x");
  CHECK(kind_of_key("").empty());
  CHECK(kind_of_key(std::string(9999, 'x')) == std::string(kKindBytesMax - 1, 'x') + '*');
}

TEST_CASE("KindTable: finds ids that look like words", "[kinds-of-keys]") {
  SeededRandom random(1);
  const auto drawn = [&](size_t length, size_t letters) {
    constexpr std::string_view kAlphabet = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
    std::string text;
    while (text.size() < length) text += kAlphabet[random.below(letters)];
    return text;
  };
  KindTable kinds;
  for (int i = 0; i < 4000; ++i) {
    for (const std::string& key : {concat("user:", drawn(6, 26), ":feed"), concat("user:", drawn(6, 26), ":profile"),
                                   concat("page:", drawn(5, 26), '-', drawn(5, 26)), concat("sess:", drawn(32, 64)),
                                   concat("tenant", i % 20, ":cart"), concat(drawn(7, 26), ":inbox")})
      kinds.add_key(key, {1, 100});
  }
  const CountList list = kinds.list();
  for (const std::string kind : {"user:*:feed", "user:*:profile", "page:*", "sess:*", "tenant*:cart", "*:inbox"}) {
    CAPTURE(kind);
    const auto found = std::ranges::find(list, kind, &NamedCounts::name);
    REQUIRE(found != list.end());
    CHECK(found->counts[kKeys] > 3600);
  }
}

TEST_CASE("KindTable: loses no count, whatever the names are", "[kinds-of-keys][usage-bounded]") {
  const bool is_binary = GENERATE(true, false);
  SeededRandom random(1);
  KindTable kinds;
  for (int i = 0; i < 5000; ++i) {
    std::string key;
    while (key.size() < 40)
      key += is_binary ? std::string(1, static_cast<char>(random.next())) : random.percent(50) ? "x:" : "y:";
    kinds.add_key(key, {1, 10});
  }
  CHECK(kinds.list().size() <= KindTable::kListedMax);
  CHECK(total_counts(kinds.list()) == NamedCounts::Counts{5000, 50'000});
}

TEST_CASE("decode_top: reads the kinds that encode_top has written") {
  TopReport report;
  report.kind_contents = {NamedCounts::of("app:*:feed", 0, {1}), NamedCounts::of("app:page:*", 0, {2})};
  CHECK(decode_top(encode_top(report)).value().kind_contents.size() == 2);
}

}  // namespace chainring::protocol
