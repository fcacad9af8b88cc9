#include "cli/users/load_plan.h"

#include "base/text.h"

#include <catch2/catch.hpp>

namespace chainring::cli {
namespace {

LoadPlan plan_for(const std::vector<std::string_view>& present, const std::vector<std::string_view>& wanted) {
  const auto parse_all = [](const std::vector<std::string_view>& lines) {
    std::vector<protocol::User> users;
    for (const std::string_view line : lines) {
      const Result<protocol::User> user = protocol::User::parse(concat("user ", line));
      REQUIRE(user.ok());
      users.push_back(*user);
    }
    return users;
  };
  return plan_load(parse_all(present), parse_all(wanted));
}

TEST_CASE("plan_load: says who would be new, gone or changed, and shows no hash", "[no-aclfile]") {
  const LoadPlan plan = plan_for({"default on >d +@all", "a on >1 >2 +get", "b off >1", "c on >1 +get", "d on >1"},
                                 {"e on >1", "c on >2 +set", "b on >1", "a on >2 >1 +get"});
  CHECK(to_text(plan) ==
        "USER  CHANGE\n"
        "b     changed: switched on\n"
        "c     changed: other passwords, other rights\n"
        "d     gone\n"
        "e     new\n"
        "1 user is unchanged\n");
}

TEST_CASE("plan_load: a line for default replaces requirepass", "[default-taken-over]") {
  const std::string text = to_text(plan_for({}, {"default on nopass ~* &* +@all"}));
  CHECK_THAT(text, Catch::Contains("default  changed: its line replaces requirepass"));
  CHECK_THAT(text, Catch::Contains("WARNING: anybody can log in as default"));
}

TEST_CASE("plan_load: warns of each user who would lose the last password") {
  const LoadPlan plan = plan_for({"default on >d +@all", "a on >1", "b on >1", "c on >1", "d on"},
                                 {"a on", "b off", "c on >2", "d on", "e on"});
  CHECK(plan.warnings ==
        std::vector<std::string>{"nobody could log in as a afterwards, because its line in the file has no password"});
  CHECK_THAT(to_text(plan_for({}, {"default on +@all"})), Catch::Contains("nobody could log in as default"));
}

TEST_CASE("plan_load: warns if no user could change the users afterwards") {
  const auto warns = [](const std::vector<std::string_view>& present, const std::vector<std::string_view>& wanted) {
    return to_text(plan_for(present, wanted)).find("no user could change the users") != std::string::npos;
  };
  CHECK_FALSE(warns({}, {"a on >1 +get"}));  // default still has requirepass
  CHECK_FALSE(warns({"default on >1 +@all"}, {"a on >1 +get"}));
  CHECK_FALSE(warns({"default off"}, {"a on >1 +acl|setuser"}));
  CHECK(warns({}, {"default off"}));
  CHECK(warns({"default off", "a on >1 +@all"}, {"a on >1 +@all -@admin"}));
  CHECK(warns({"default off"}, {"a off >1 +@all", "b on +@all"}));
}

}  // namespace
}  // namespace chainring::cli
