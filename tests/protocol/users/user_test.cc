// The rules of users and their lines. tests/compare/users.py compares them with those of Redis.
#include "protocol/users/user.h"

#include "base/text.h"
#include "protocol/command/words.h"

#include <catch2/catch.hpp>

namespace chainring::protocol {
namespace {

User user_with(std::string_view rules) {
  Result<User> user = User::parse(concat("user u ", rules));
  INFO(user.status().message());
  REQUIRE(user.ok());
  return *std::move(user);
}

std::string error_of_rules(const std::vector<std::string_view>& rules) {
  return std::string(User("u").apply(rules).message());
}

}  // namespace

TEST_CASE("User.line: has the order of Redis, and leaves out rules that later ones replace") {
  CHECK(User("u").line() == "user u off sanitize-payload resetchannels -@all");
  CHECK(User("u", NewChannels::all).line() == "user u off sanitize-payload &* -@all");
  CHECK(user_with("+GET (+set ~b) &c %R~a >pw ON %w~a %W~d +config|get +@hash -config +get").line() ==
        concat("user u on sanitize-payload #", hash_password("pw"),
               " ~a %W~d resetchannels &c -@all +@hash -config +get (~b resetchannels -@all +set)"));
  CHECK(user_with("on nopass skip-sanitize-payload ~* +@all (+get) reset").line() == User("u").line());
}

TEST_CASE("User.parse: reads every line that line() writes, whatever the default for channels is") {
  for (const std::string_view rules : {"~a %R~* %W~* ~b", R"x(("~a)" "&b\"c\\" "+select|x)"))x", "() ~", "~a) ~'"}) {
    const std::string line = user_with(rules).line();
    const Result<User> again = User::parse(line, NewChannels::all);
    REQUIRE(again.ok());
    CHECK(again->line() == line);
  }
  CHECK(User::parse("  user\tu  on \r").ok());
}

TEST_CASE("User.parse: refuses other lines with a sentence") {
  CHECK(User::parse("users u").status().message() == "The line must begin with 'user' and a name");
  CHECK_FALSE(User::parse("user").ok());
  CHECK(User::parse("user chainring on").status().message() ==
        "The user 'chainring' is built in and cannot be changed");
  CHECK(User::parse("user u x").status().message() == "Error in ACL SETUSER modifier 'x': Syntax error");
}

TEST_CASE("User.apply: keeps rules about what only Redis has, and they have no effect") {
  constexpr std::string_view kRules =
      "+@all -failover -migrate -acl|load +replicaof|no -@search -json.set -commandlog|get -hotkeys|other";
  const User user = user_with(concat("~* &* ", kRules));
  CHECK(user.line().ends_with(kRules));
  CHECK(user.rights().is_unlimited());
  CHECK(error_of_rules({"-flushal"}).ends_with("'-flushal': Unknown command or category name in ACL"));
}

TEST_CASE("User.apply: applies all rules or none") {
  User user = user_with("on >pw ~a +get");
  const std::string before = user.line();
  CHECK_FALSE(user.apply(split_words("reset nopass ~* (+set) ~b", ' ')).ok());
  CHECK(user.line() == before);
}

TEST_CASE("User.apply: refuses rules that a line could not hold") {
  for (const std::string_view rule : {"~a b", "&a\nb", "+select|a b", "+json.a b", R"x(("~a\tb"))x", "(\"~a)"}) {
    CHECK(error_of_rules({rule}).ends_with("Syntax error"));
  }
  CHECK(error_of_rules({"(+get", "~a"}) == "ERR Unmatched parenthesis in acl selector starting at '(+get'.");
  for (const std::string& name : {std::string(), std::string("a b"), std::string(kUserNameBytesMax + 1, 'n')}) {
    CHECK_FALSE(check_user_name(name).ok());
  }
}

TEST_CASE("User.apply: a user cannot grow beyond what parse() reads") {
  const size_t pattern_bytes = GENERATE(size_t{0}, size_t{100});
  User user("u");
  Status applied;
  // The last steps add single rules.
  size_t number = 0;
  for (const size_t step : {size_t{256}, size_t{16}, size_t{1}}) {
    do {
      std::string rules;
      for (size_t i = 0; i < step; ++i) append_text(rules, " ~", ++number, std::string(pattern_bytes, 'x'));
      applied = user.apply(split_words(rules, ' '));
    } while (applied.ok() && number < 2 * kUserRulesMax);
    CHECK(applied.message().starts_with("ERR A user can have at most"));
  }
  CHECK(User::parse(user.line()).ok());
  CHECK(error_of_rules(std::vector<std::string_view>(kUserRulesMax + 1, "on")).starts_with("ERR A user can have"));
}

TEST_CASE("User.accepts: only the user's passwords, or every one after nopass") {
  CHECK(hash_password("secret") == "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b");
  const User user = user_with(concat("nopass >one >two #", hash_password("three"), " <two"));
  CHECK(user.accepts(hash_password("one")));
  CHECK(user.accepts(hash_password("three")));
  CHECK_FALSE(user.accepts(hash_password("two")));
  CHECK_FALSE(user.accepts(""));
  CHECK(user_with(">one nopass").accepts(hash_password("other")));
  CHECK_FALSE(user_with("nopass resetpass").accepts(hash_password("")));
}

TEST_CASE("User.covers: tells changes that only grant from those that revoke", "[ok-means-everywhere]") {
  constexpr std::string_view kOlder = "on >pw ~a:* %R~b? &c* +@read +select|0 (+set ~d)";
  const auto covers = [&](std::string_view change) {
    return user_with(concat(kOlder, ' ', change)).covers(user_with(kOlder));
  };
  for (const std::string_view grant :
       {"", ">other", "nopass", "+select", "allkeys", "resetkeys ~a* %R~b*", "&*", "()", "clearselectors +set ~d"}) {
    INFO(grant);
    CHECK(covers(grant));
  }
  for (const std::string_view loss :
       {"off", "<pw", "-get", "-select +select|1", "resetkeys ~a:1* ~b?", "clearselectors", "resetkeys %R~a:* ~b?",
        "resetchannels &c**", "clearselectors +set (+get ~d)"}) {
    INFO(loss);
    CHECK_FALSE(covers(loss));
  }
  CHECK_FALSE(user_with(">pw").covers(user_with("nopass")));
  CHECK_FALSE(user_with("%R~*").covers(user_with("allkeys")));
  CHECK_FALSE(user_with("&a").covers(user_with("allchannels")));
}

}  // namespace chainring::protocol
