#include "coordinator/status/odd_lists.h"

#include "base/settings/typed_list.h"
#include "base/text.h"
#include "protocol/lock_keys.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

struct StoredLists {
  [[nodiscard]] std::string warnings() const {
    Findings found;
    warn_of_odd_prefixes(prefixes, rules, typed, found);
    warn_of_odd_rules(rules, found);
    warn_of_odd_scope(settings, of_nodes, found);
    std::string text;
    for (const auto& entry : found.warnings()) append_text(text, entry.what, ": ", entry.next, '\n');
    return text;
  }

  std::vector<std::string> prefixes = {"lock:", "App\\Lock"};
  std::vector<std::string> rules = {"bull:(*):**", "my queue:(*)", ")job:**"};
  std::string typed;
  std::vector<protocol::SharedSetting> settings;
  std::string of_nodes = "db=1,prefix=a\\x20";
};

TEST_CASE_METHOD(StoredLists, "warn_of_odd_prefixes: patterns or an exact spelling end the warning",
                 "[stored-lists-stay]") {
  CHECK(warnings().empty());
  prefixes = {"a:*", " b:", "*:c"};
  typed = "a:*, b:,*:c";
  CHECK_THAT(warnings(), Catch::Contains(typed) && Catch::Contains("add 'a:**' && chainring lock pattern add 'b:**'"));
  SECTION("patterns") { rules = {")a:**", ")b:**", ")**:c"}; }
  SECTION("spelling") { typed = R"(a:\x2a,\x20b:,\x2a:c)"; }
  CHECK(warnings().empty());
}

TEST_CASE_METHOD(StoredLists, "warn_of_odd_prefixes: alternatives are named, although they are valid prefixes",
                 "[stored-lists-stay]") {
  typed = GENERATE(as<std::string>(), "a:|b:", "{a:,b:}", "{a,b}:", "^(a|b):");
  prefixes = protocol::parse_lock_prefixes(typed);
  const std::string text = warnings();
  REQUIRE_THAT(text, Catch::Contains("run chainring lock pattern add 'a:**' && chainring lock pattern add 'b:**';"));
  SECTION("patterns") { rules = {")a:**", ")b:**"}; }
  SECTION("spelling") { typed = unquoted(trimmed(std::string_view(text).substr(text.rfind(' ')))); }
  CHECK(warnings().empty());
}

TEST_CASE_METHOD(StoredLists, "warn_of_odd_prefixes: hash tags and delimiters are no alternatives") {
  typed = "{lock:,{app}:,app|lock|,mutex|";
  prefixes = protocol::parse_lock_prefixes(typed);
  CHECK(warnings().empty());
}

TEST_CASE_METHOD(StoredLists, "warn_of_odd_scope: alternatives are named", "[stored-lists-stay]") {
  of_nodes = "db=1,prefix=a:|b:";
  CHECK_THAT(warnings(), Catch::Contains("'db=1,prefix=a:,prefix=b:'") && Catch::Contains(R"('db=1,prefix=a:\x7cb:')"));
  settings = {{"evict-only", R"(db=1,prefix=a:\x7cb:,prefix=c|)"}};
  CHECK(warnings().empty());
}

TEST_CASE_METHOD(StoredLists, "warn_of_odd_rules: the advice can be pasted into a shell", "[stored-lists-stay]") {
  rules = {"\n  a:(*)"};
  CHECK_THAT(warnings(), Catch::Contains("rules add 'a:(*)'") && Catch::Contains(R"(remove $'\x0a  a:(*)')"));
  rules.emplace_back("a:(*)");
  CHECK(warnings().empty());
}

TEST_CASE_METHOD(StoredLists, "warn_of_odd_scope: the value in force is named", "[stored-lists-stay]") {
  of_nodes = GENERATE(as<std::string>(), "prefix=\"a\",db=1", "prefix=a;db=1", "prefix=a\\x0adb=1");
  CHECK_THAT(warnings(), Catch::Contains(of_nodes) && Catch::Contains("evict-only 'prefix=a,db=1'"));
  settings = {{"evict-only", R"(prefix=\x22a\x0A)"}};
  CHECK(warnings().empty());
}

}  // namespace
}  // namespace chainring::coordinator
