#include <string>

#include "protocol/glob.h"

#include <catch2/catch.hpp>

namespace chainring::protocol {

TEST_CASE("glob_match: stars, question marks and plain text") {
  CHECK(glob_match("", ""));
  CHECK_FALSE(glob_match("", "a"));
  CHECK(glob_match("*", ""));
  CHECK(glob_match("*", "anything"));
  CHECK(glob_match("a*c", "abbbc"));
  CHECK_FALSE(glob_match("a*c", "abbbd"));
  CHECK(glob_match("*a*b*", "xxaxxbxx"));
  CHECK(glob_match("h?llo", "hello"));
  CHECK_FALSE(glob_match("h?llo", "hllo"));
  CHECK_FALSE(glob_match("abc", "abcd"));
  CHECK_FALSE(glob_match("abcd", "abc"));
  CHECK(glob_match("abc**", "abc"));
}

TEST_CASE("glob_match: classes") {
  CHECK(glob_match("h[ae]llo", "hallo"));
  CHECK_FALSE(glob_match("h[ae]llo", "hillo"));
  CHECK(glob_match("h[^e]llo", "hallo"));
  CHECK_FALSE(glob_match("h[^e]llo", "hello"));
  CHECK(glob_match("h[a-b]llo", "hbllo"));
  CHECK(glob_match("h[b-a]llo", "hallo"));  // a range the wrong way round
  CHECK_FALSE(glob_match("h[a-b]llo", "hcllo"));
  CHECK(glob_match("[\\]]", "]"));
  CHECK(glob_match("[a-]", "^"));  // as in Redis: the range from a to ], not closed
  CHECK(glob_match("[abc", "c"));  // not closed: ends with the pattern
  CHECK_FALSE(glob_match("[", "a"));
  CHECK_FALSE(glob_match("[]a]", "a"));
}

TEST_CASE("glob_match: a backslash takes the meaning from the next character") {
  CHECK(glob_match("\\*", "*"));
  CHECK_FALSE(glob_match("\\*", "a"));
  CHECK(glob_match("a\\?b", "a?b"));
  CHECK(glob_match("a\\", "a\\"));
}

TEST_CASE("glob_match: letters of either case when asked for") {
  CHECK_FALSE(glob_match("FOO*", "foobar"));
  CHECK(glob_match("FOO*", "foobar", GlobCase::ignored));
  CHECK(glob_match("[A-C]", "b", GlobCase::ignored));
  CHECK_FALSE(glob_match("[A-C]", "b"));
}

TEST_CASE("glob_match: a hostile pattern takes quadratic time at most") {
  std::string pattern;
  for (int i = 0; i < 1000; ++i) pattern += "*a";
  CHECK_FALSE(glob_match(pattern + "b*", std::string(20'000, 'a')));  // 10^7 steps; with naive recursion, for ever
}

TEST_CASE("Glob.matches: what it costs depends on the text, not on how long the pattern is", "[short-turns]") {
  const std::string text(100, 'a');
  const std::string long_class = "*[" + std::string(1 << 20, 'x') + "]b*", long_tail(1 << 20, 'a');
  Glob with_class(long_class);
  CHECK_FALSE(with_class.matches(text));  // takes the class apart, once
  CHECK_FALSE(with_class.matches(text));
  CHECK(with_class.steps() <= 2 * text.size());
  Glob with_tail(long_tail);
  CHECK_FALSE(with_tail.matches(text));
  CHECK(with_tail.steps() <= 2 * text.size());
}

TEST_CASE("Glob.matches: short texts and long ones in any order") {
  Glob glob("a*[bc]?d");
  CHECK_FALSE(glob.matches(""));
  CHECK_FALSE(glob.matches("a"));
  CHECK(glob.matches("axxcxd"));
  CHECK_FALSE(glob.matches("acd"));
  CHECK(glob.matches("abxd"));
}

TEST_CASE("Glob.matches: gives up after so many steps") {
  Glob glob("*aaab*");
  const std::string text = std::string(100, 'a') + "bc";
  REQUIRE(glob.matches(text));
  REQUIRE(glob.matches(text));  // the first one took the pattern apart, too
  const uint64_t steps = glob.steps();
  CHECK(glob.matches(text, steps));
  CHECK_FALSE(glob.matches(text, steps - 1));
  CHECK(glob.steps() == steps - 1);
}

TEST_CASE("Glob.matches: linear_steps_max() is enough for every short text", "[short-turns]") {
  const size_t repeated = GENERATE(16, 127, 128, 250);
  const std::string pattern = "*" + std::string(repeated, 'a') + "b*", long_text(100'000, 'a');
  Glob glob(pattern);
  CHECK(glob.matches(std::string(255, 'a') + "b", pattern.size() + linear_steps_max(256)));
  CHECK_FALSE(glob.matches(long_text, linear_steps_max(long_text.size())));
  CHECK(glob.steps() == linear_steps_max(long_text.size()));
  CHECK(Glob("*:orders:*").matches(long_text + ":orders:1", linear_steps_max(long_text.size())));
}

}  // namespace chainring::protocol
