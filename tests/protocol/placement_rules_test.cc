#include "protocol/placement_rules.h"

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <rapidcheck/catch.h>
#include <catch2/catch.hpp>

namespace chainring::protocol {
namespace {

using Tag = std::optional<std::string>;

PlacementRules rules_of(const std::vector<std::string>& patterns) {
  Result<PlacementRules> rules = PlacementRules::compile(patterns);
  REQUIRE(rules.ok());
  return *std::move(rules);
}

Tag tag_by(const std::string& pattern, std::string_view key) {
  const Result<PlacementRule> rule = PlacementRule::compile(pattern);
  REQUIRE(rule.ok());
  const std::optional<std::string_view> tag = rule->tag_of(key);
  return tag ? Tag(*tag) : std::nullopt;
}

// What is wrong with it, or nothing.
std::string complaint(const std::string& pattern) {
  const Result<PlacementRule> rule = PlacementRule::compile(pattern);
  return rule.ok() ? "" : std::string(rule.status().message());
}

bool contains(std::string_view text, std::string_view part) { return text.find(part) != std::string_view::npos; }

// The dumb twin: tries everything, the shortest first.
Tag tag_by_trying(std::string_view pattern, std::string_view key) {
  size_t open = 0, close = 0;
  const std::function<bool(size_t, size_t)> fits = [&](size_t p, size_t k) {
    if (p == pattern.size()) return k == key.size();
    if (pattern[p] == '(') {
      open = k;
      return fits(p + 1, k);
    }
    if (pattern[p] == ')') {
      close = k;
      return fits(p + 1, k);
    }
    if (pattern[p] != '*') return k < key.size() && key[k] == pattern[p] && fits(p + 1, k + 1);
    const bool anything = pattern.substr(p).starts_with("**");
    const size_t behind = p + (anything ? 2 : 1);
    for (size_t end = k;; ++end) {
      const size_t open_before = open, close_before = close;
      if (fits(behind, end)) return true;
      open = open_before;
      close = close_before;
      if (end == key.size() || (!anything && key[end] == ':')) return false;
    }
  };
  if (!fits(0, 0) || open == close) return std::nullopt;
  return std::string(key.substr(open, close - open));
}

TEST_CASE("PlacementRule.tag_of: literal text, a segment, anything, the tag in parentheses") {
  CHECK(tag_by("bull:(*):**", "bull:mail:1") == "mail");
  CHECK(tag_by("bull:(*):**", "bull:mail:events:2") == "mail");
  CHECK(tag_by("bull:(*):**", "bull:mail:") == "mail");
  CHECK(tag_by("bull:(*):**", "bull:mail") == std::nullopt);
  CHECK(tag_by("bull:(*):**", "bulls:mail:1") == std::nullopt);
  CHECK(tag_by("bull:(*):**", "bull::1") == std::nullopt);  // the tag would be empty
  CHECK(tag_by("(user:*):*", "user:7:name") == "user:7");
  CHECK(tag_by("(user:*):*", "user:7:name:first") == std::nullopt);
  CHECK(tag_by("(**):*", "a:b:c") == "a:b");
  CHECK(tag_by("*:(**)", "a:b:c") == "b:c");
  CHECK(tag_by("(config)**", "config:x") == "config");
  CHECK(tag_by(R"(\(\*\):(*))", "(*):x") == "x");
}

TEST_CASE("PlacementRule.compile: what is wrong with a pattern is said") {
  CHECK(complaint("bull:(*):**").empty());
  CHECK(contains(complaint(""), "1 to 256 bytes"));
  CHECK(contains(complaint(std::string(257, 'a')), "1 to 256 bytes"));
  CHECK(contains(complaint("bull:*:**"), "needs one part in parentheses"));
  CHECK(contains(complaint("(a"), "needs one part in parentheses"));
  CHECK(contains(complaint("(a)(b)"), "more than one '('"));
  CHECK(contains(complaint("a)"), "closes nothing"));
  CHECK(contains(complaint("(a))"), "closes nothing"));
  CHECK(contains(complaint("a()"), "nothing in its parentheses"));
  CHECK(contains(complaint("(a)\\"), "backslash"));
}

TEST_CASE("PlacementRules.tag_of: a {tag} first, then the first rule that matches, then the whole key") {
  const PlacementRules rules = rules_of({"bull:(*):**", "(**):meta"});
  CHECK(rules.tag_of("bull:mail:meta") == "mail");
  CHECK(rules.tag_of("x:y:meta") == "x:y");
  CHECK(rules.tag_of("bull:mail:{7}") == "7");
  CHECK(rules.tag_of("bull:{}:1") == "{}");
  CHECK(rules.tag_of("plain") == "plain");
  CHECK(rules.slot_of("bull:mail:1") == slot_of("mail"));
  CHECK(rules.slot_of("bull:mail:1") == rules.slot_of("bull:mail:meta"));
  CHECK(rules.slot_of("plain") == slot_of("plain"));
  CHECK(rules_of({}).slot_of("bull:mail:1") == slot_of("bull:mail:1"));
  CHECK(rules_of({}).slot_of("bull:{mail}:1") == slot_of("mail"));
}

TEST_CASE("PlacementRules.tag_of: keys that are longer than the limit hash whole") {
  const PlacementRules rules = rules_of({"(*):**"});
  const std::string longest = "a:" + std::string(kPlacementKeyBytesMax - 2, 'x');
  CHECK(rules.tag_of(longest) == "a");
  CHECK(rules.tag_of(longest + "x") == longest + "x");
}

TEST_CASE("PlacementRules.compile: so many rules at most, and each once") {
  std::vector<std::string> patterns;
  for (size_t i = 0; i < kPlacementRulesMax; ++i) patterns.push_back("(a" + std::to_string(i) + ")");
  CHECK(PlacementRules::compile(patterns).ok());
  patterns.emplace_back("(one too many)");
  CHECK(contains(PlacementRules::compile(patterns).status().message(), "64 rules at most"));
  CHECK(contains(PlacementRules::compile({"(a)", "(a)"}).status().message(), "is there already"));
}

TEST_CASE("Placement.would_move: keys that the change under way would give another slot") {
  const Placement still(rules_of({"bull:(*):**"}));
  CHECK_FALSE(still.changing());
  CHECK_FALSE(still.would_move("bull:mail:1"));
  const Placement changing(rules_of({}), rules_of({"bull:(*):**"}));
  CHECK(changing.changing());
  CHECK(changing.would_move("bull:mail:1"));
  CHECK(changing.slot_of("bull:mail:1") == slot_of("bull:mail:1"));
  CHECK_FALSE(changing.would_move("bull:{mail}:1"));
  CHECK_FALSE(changing.would_move("other"));
}

TEST_CASE("PlacementRule.tag_of: agrees with a matcher that tries everything") {
  rc::prop("same tag", [] {
    const auto piece = rc::gen::elementOf(std::vector<std::string>{"a", "b", ":", "*", "**", "ab", "a:"});
    const auto join = [](const std::vector<std::string>& pieces) {
      std::string text;
      for (const std::string& one : pieces) {
        if (one.starts_with('*') && text.ends_with('*')) continue;  // "***" reads in one way only
        text += one;
      }
      return text;
    };
    const auto pieces = [&] { return *rc::gen::resize(6, rc::gen::container<std::vector<std::string>>(piece)); };
    const std::string before = join(pieces()), inside = join(pieces()), behind = join(pieces());
    RC_PRE(!inside.empty());
    const std::string pattern = before + "(" + inside + ")" + behind;
    const auto key = *rc::gen::resize(14, rc::gen::container<std::string>(rc::gen::element('a', 'b', ':')));
    RC_ASSERT(tag_by(pattern, key) == tag_by_trying(pattern, key));
  });
}

TEST_CASE("PlacementRule.tag_of: patterns that invite trying take no longer than others") {
  std::string pattern = "(**)";
  while (pattern.size() + 5 < kPlacementPatternBytesMax) pattern += "*a**a";
  pattern += "b";
  CHECK(tag_by(pattern, std::string(kPlacementKeyBytesMax, 'a')) == std::nullopt);
}

TEST_CASE("PlacementRules: a lock pattern matches the whole key or its tag, and moves no key", "[lock-patterns]") {
  const PlacementRules rules = rules_of({")**:lock", ")mutex:*", "bull:(*):**"});
  for (const std::string_view key : {"a:lock", "a:b:lock", "mutex:a", "queue:{a:lock}:waiters"}) {
    CHECK(rules.makes_lock(key));
  }
  for (const std::string_view key : {"", "lock", "a:locks", "mutex:a:b", "bull:q:1", "{a}:x"}) {
    CHECK_FALSE(rules.makes_lock(key));
  }
  CHECK_FALSE(rules.makes_lock(std::string(kPlacementKeyBytesMax, 'x') + ":lock"));
  CHECK(rules.slot_of("mutex:a") == slot_of("mutex:a"));
  CHECK(rules.slot_of("bull:q:1") == slot_of("q"));
}

TEST_CASE("PlacementRules.is_too_long_for_pattern: a long name or tag that fits is noticed", "[long-lock-names]") {
  const PlacementRules rules = rules_of({")**:lock", ")mutex:**", "bull:(*):**"});
  const std::string text(GENERATE(size_t{512}, size_t{5000}, size_t{4} << 20), 'x');
  for (const std::string& key : {text + ":lock", "mutex:" + text, "queue:{mutex:" + text + "}", "mutex:{a}" + text}) {
    CHECK(rules.is_too_long_for_pattern(key));
  }
  for (const std::string& key : {text + ":locks", "bull:q:" + text, "{a}" + text}) {
    CHECK_FALSE(rules.is_too_long_for_pattern(key));
  }
  CHECK(rules.makes_lock("{mutex:a}" + text));
}

TEST_CASE("PlacementRules.is_too_long_for_pattern: a name that takes too many steps counts", "[long-lock-names]") {
  const PlacementRules rules = rules_of({")**" + std::string(100, 'a') + "b**"});
  CHECK_FALSE(rules.is_too_long_for_pattern(std::string(4096, 'a')));
  CHECK(rules.is_too_long_for_pattern(std::string(size_t{1} << 20, 'a')));
}

TEST_CASE("PlacementRules.slot_of: a key matches whatever its rule begins with") {
  for (const char* pattern : {"a:(*)", "(a):*", "*:(*)", "(*):b", "**(b)", "\\a:(*)"}) {
    const PlacementRules rules = rules_of({"other:(*)", pattern});
    CHECK(rules.tag_of("a:b") != "a:b");
    CHECK(rules.slot_of("a:b") == slot_of_tag(rules.tag_of("a:b")));
    CHECK(rules.slot_of("") == slot_of(""));
  }
}

TEST_CASE("parse_placement_rules: commas separate the rules, and a wrong one is named") {
  CHECK(parse_placement_rules("")->empty());
  CHECK(*parse_placement_rules("'\n a:(*),\n b c:(*)\n(d)*'") == std::vector<std::string>{"a:(*)", "b c:(*)", "(d)*"});
  CHECK(contains(std::string(parse_placement_rules("a:(*) b:(*)").status().message()), "write 'a:(*),b:(*)'"));
  CHECK_FALSE(parse_placement_rules("[a:(*), b:(*)]").ok());
  CHECK(*parse_placement_rules("a:(*):**, b:(*),") == std::vector<std::string>{"a:(*):**", "b:(*)"});
  CHECK(contains(std::string(parse_placement_rules("a:(*),b").status().message()), "placement-rules: the rule 'b'"));
  CHECK_FALSE(parse_placement_rules("a:(*),a:(*)").ok());
  CHECK_FALSE(parse_placement_rules(")**:lock").ok());
}

TEST_CASE("PlacementRule: a lock pattern is not empty, and escapes its parentheses", "[lock-patterns]") {
  CHECK(contains(complaint(")"), "the lock pattern '' must be 1 to"));
  CHECK(contains(complaint(")job:(*)"), "the lock pattern 'job:(*)' has parentheses"));
  CHECK(complaint(kLockRuleMark + std::string(kPlacementPatternBytesMax, 'x')).empty());
  CHECK(rules_of({")job\\(*\\)"}).makes_lock("job(1)"));
}

}  // namespace
TEST_CASE("PlacementRules.slot_of: the look at the first two bytes hides no match") {
  for (const char* pattern : {"(a)", "(a)*", "(a)b**", "a(b)**", "(ab)**", "a(*)", "*(b)", "(*):**", "**(a)"}) {
    const PlacementRules rules = rules_of({pattern});
    for (const char* key : {"", "a", "b", "aa", "ab", "ba", "abc", "a:b", "cab", "ab{c}"}) {
      CAPTURE(pattern, key);
      CHECK(rules.slot_of(key) == slot_of_tag(rules.tag_of(key)));
    }
  }
}

TEST_CASE("PlacementRules: without sharding, no tag, rule or length matters", "[one-slot]") {
  std::vector<std::string> patterns = {")mutex:**"};
  while (patterns.size() < kPlacementRulesMax) patterns.push_back("(a" + std::to_string(patterns.size()) + ")**");
  patterns.emplace_back(kHomeRule);
  const Result<PlacementRules> rules = PlacementRules::compile(patterns);
  REQUIRE(rules.ok());
  for (const std::string& key : std::vector<std::string>{"", "k", "{tag}k", "a1:k", std::string(1000, 'k')})
    CHECK(rules->slot_of(key) == kHomeSlot);
}

TEST_CASE("PlacementRules: a spread key has the slot that it would have without a home", "[spread-rules]") {
  const PlacementRules all = *PlacementRules::compile({"bull:(*):**"});
  const PlacementRules some = *PlacementRules::compile({"bull:(*):**", "**", "spread:job:#", "spread:bull:**"});
  CHECK((some.has_home() && !some.is_unsharded()));
  for (const std::string& key :
       std::vector<std::string>{"job:17", "job:9f", "job:deadbeef", "job:a1b", "job:\xac\xed\x05t", "{job:7}lock",
                                "bull:mail:1", "job:1" + std::string(1000, 'k')}) {
    CAPTURE(key);
    CHECK(some.slot_of(key) == all.slot_of(key));
  }
  for (const char* const key :
       {"", "job:", "job:wait", "job:queue2", "job:17:log", "jobs:17", "job:17{tag}", "other"}) {
    CAPTURE(key);
    CHECK(some.slot_of(key) == kHomeSlot);
  }
  CHECK_FALSE(PlacementRules::compile({"spread:job:#"}).ok());
}

}  // namespace chainring::protocol
