// The judgement of requests. tests/compare/users.py compares it with that of Redis where the two agree.
#include "protocol/users/rights.h"

#include "base/text.h"
#include "protocol/command/categories.h"
#include "protocol/command/words.h"
#include "protocol/users/user.h"

#include <catch2/catch.hpp>

namespace chainring::protocol {
namespace {

Rights rights_with(std::string_view rules) {
  const Result<User> user = User::parse(concat("user u ", rules));
  REQUIRE(user.ok());
  return user->rights();
}

// The name of what is forbidden, or "OK".
std::string refused(std::string_view rules, std::string_view request) {
  const std::vector<std::string_view> args = split_words(request, ' ');
  const CommandSpec* const row = find_command(args);
  REQUIRE((row != nullptr && arity_fits(*row, args.size())));
  const std::optional<Denial> denial = rights_with(rules).judge(*row, args);
  return denial ? denial->object : "OK";
}

}  // namespace

TEST_CASE("Rights.judge: commands, subcommands and first arguments", "[one-judge]") {
  CHECK(refused("+@all -config|set", "CONFIG GET a") == "OK");
  CHECK(refused("+@all -config|set", "CONFIG SET a b") == "config|set");
  CHECK(refused("+@all -config", "CONFIG GET a") == "config|get");
  CHECK(refused("+select|0", "SELECT 0") == "OK");
  CHECK(refused("+select|0", "SELECT 1") == "select");
  CHECK(refused("+select|0 -@fast", "SELECT 0") == "select");
  CHECK(refused("-@all", "AUTH pw") == "OK");
}

TEST_CASE("Rights.judge: each key needs the access that the command has to it", "[one-judge]") {
  constexpr std::string_view kRules = "+@all %R~r* %W~w* ~both";
  for (const std::string_view request :
       {"GET r", "SET w v", "SET both v GET", "STRLEN w", "COPY r w", "BITFIELD r GET u8 0", "SORT r STORE w",
        "GEORADIUS r 0 0 1 km STORE w", "XREAD STREAMS r both 0 0", "MEMORY USAGE r", "MOVE both 1", "EVAL_RO s 1 r"}) {
    INFO(request);
    CHECK(refused(kRules, request) == "OK");
  }
  for (const std::string_view request : {"GET w", "SET w v GET", "COPY w both", "GETDEL w", "MGET r w", "EVAL s 1 w"}) {
    INFO(request);
    CHECK(refused(kRules, request) == "w");
  }
  for (const std::string_view request : {"DEL w r", "BITFIELD r SET u8 0 1", "SORT both STORE r", "MSET w 1 r 2"}) {
    INFO(request);
    CHECK(refused(kRules, request) == "r");
  }
  CHECK(refused(kRules, "OBJECT ENCODING both2") == "both2");
  CHECK(refused("+@all %R~a* %W~*b", "GETDEL ab") == "ab");
}

TEST_CASE("Rights.judge: a request whose keys cannot be found needs all keys", "[one-judge]") {
  CHECK(refused("+@all ~a*", "ZUNION 3 a1 a2") == "*");
  CHECK(refused("+@all %R~*", "ZUNION 3 a1 a2") == "OK");
  CHECK(refused("+@all %R~*", "LMPOP 9 a LEFT") == "*");
}

TEST_CASE("Rights.judge: one selector must allow the command and all its keys", "[one-judge]") {
  constexpr std::string_view kRules = "+mget ~a (+mget ~b) (+del ~c)";
  CHECK(refused(kRules, "MGET b b") == "OK");
  CHECK(refused(kRules, "MGET a b") == "b");
  CHECK(refused(kRules, "MGET b a") == "a");
  CHECK(refused(kRules, "DEL a") == "a");
  CHECK_FALSE(rights_with("+@all ~* (&* +@all)").is_unlimited());
  CHECK(rights_with("(~* &* +@all)").is_unlimited());
}

TEST_CASE("Rights.judge: commands that reach keys without naming them need all keys", "[unnamed-keys]") {
  for (const std::string_view request : {"FLUSHALL", "FLUSHDB", "SWAPDB 0 1", "LOCK FLUSH"}) {
    INFO(request);
    CHECK(refused("+@all %R~* ~a*", request) == "*");
    CHECK(refused("+@all %W~*", request) == "OK");
  }
  for (const std::string_view request :
       {"SORT a BY a*", "SORT_RO a GET a*", "RANDOMKEY", "CLUSTER GETKEYSINSLOT 1 1", "DEBUG OBJECT a", "SYNC", "SAVE",
        "BGSAVE", "RING EXPORT 0 0", "SCAN 0", "SCAN 0 TYPE match COUNT 1", "LOCK LIST", "CLIENT TRACKING ON BCAST"}) {
    INFO(request);
    CHECK(refused("+@all %W~* ~a*", request) == "*");
    CHECK(refused("+@all %R~*", request) == "OK");
  }
  for (const std::string_view request : {"SORT a BY nosort GET #", "DEBUG SLEEP 0", "CLIENT TRACKING ON", "DBSIZE"}) {
    CHECK(refused("+@all ~a*", request) == "OK");
  }
}

TEST_CASE("Rights.judge: a pattern or prefix must lie within a readable pattern", "[unnamed-keys]") {
  constexpr std::string_view kRules = "+@all ~app:* %W~log:* ~x?z* ~one";
  for (const std::string_view form :
       {"KEYS ", "SCAN 0 COUNT 5 MATCH ", "SCAN 0 MATCH app:* MATCH ", "LOCK LIST MATCH "}) {
    for (const std::string_view within : {"app:*", "app:jobs:*", "app:[ab]?", "x?z*", "one"}) {
      CHECK(refused(kRules, concat(form, within)) == "OK");
    }
    for (const std::string_view beyond : {"*", "app*", "app?*", "ap[p]:*", "log:*", "x*z*", "one*"}) {
      CHECK(refused(kRules, concat(form, beyond)) == beyond);
    }
  }
  CHECK(refused(kRules, "CLIENT TRACKING ON BCAST PREFIX app: PREFIX app:*") == "OK");
  for (const std::string_view beyond : {"app", "log:", "x?z*", "one"}) {
    CHECK(refused(kRules, concat("CLIENT TRACKING ON PREFIX app: BCAST PREFIX ", beyond)) == beyond);
  }
}

TEST_CASE("Rights.judge: channels are matched, and patterns of channels are compared", "[channel-rights]") {
  constexpr std::string_view kRules = "+@all ~* &news.*";
  for (const std::string_view request : {"PUBLISH news.a b", "SPUBLISH news.a b", "SUBSCRIBE news.a news.b",
                                         "PSUBSCRIBE news.*", "UNSUBSCRIBE b", "SUNSUBSCRIBE b"}) {
    CHECK(refused(kRules, request) == "OK");
  }
  for (const std::string_view request : {"PUBLISH b m", "SPUBLISH b m", "SUBSCRIBE news.a b", "SSUBSCRIBE news.a b"}) {
    CHECK(refused(kRules, request) == "b");
  }
  CHECK(refused(kRules, "PSUBSCRIBE news.a*") == "news.a*");
}

TEST_CASE("Rights.judge: every lock that a request names is a key", "[lock-rights]") {
  constexpr std::string_view kRules = "+@all ~mine* %R~theirs";
  CHECK(refused(kRules, "LOCK ACQUIRE mine me TTL 1 WITH mine2 WAIT 5") == "OK");
  for (const std::string_view request : {"LOCK GUARD theirs me", "LOCK INFO theirs", "LOCK TOKEN theirs me"}) {
    CHECK(refused(kRules, request) == "OK");
    CHECK(refused("+@all %W~theirs", request) == "theirs");
  }
  for (const std::string_view request :
       {"LOCK ACQUIRE theirs me TTL 1", "LOCK ACQUIRE mine me TTL 1 WITH mine2 SHARED WITH theirs", "LOCK BREAK theirs",
        "LOCK RENEW mine me TTL 1 WITH theirs", "LOCK RELEASE theirs me", "LOCK RELEASE mine me WITH theirs"}) {
    INFO(request);
    CHECK(refused(kRules, request) == "theirs");
  }
}

TEST_CASE("Rights.allows: no category of data has a command that administers the cluster", "[admin-apart]") {
  const Rights of_data =
      rights_with("+@read +@write +@keyspace +@string +@pubsub +@transaction +@scripting +@blocking");
  const Rights harmless = rights_with("+@all -@dangerous");
  for (const CommandSpec& row : command_table()) {
    const bool administers = row.has(kAdmin | kRingCommand) || row.id == CommandId::lock_break;
    if (!administers || row.has(kNoAuth) || row.id == CommandId::ring_help) continue;
    INFO(row.name);
    CHECK(has_category(row, "admin"));
    CHECK_FALSE(of_data.allows(row));
    CHECK_FALSE(harmless.allows(row));
  }
  CHECK(of_data.allows(command(CommandId::lock_acquire)));
}

TEST_CASE("Rights.judge: ACL REPLACE also needs ACL SETUSER and ACL DELUSER") {
  CHECK(refused("+acl", "ACL REPLACE") == "OK");
  for (const std::string_view rules : {"+@all -acl|setuser", "+acl -acl|deluser", "+acl|replace (+acl -acl|replace)"}) {
    CHECK(refused(rules, "ACL REPLACE") == "acl|replace");
    CHECK_FALSE(rights_with(rules).allows(command(CommandId::acl_replace)));
  }
}

TEST_CASE("Rights.judge_part: the sent command and the keys of the part must be in one selector") {
  const Rights rights = rights_with("+evalsha ~a (+eval ~b)");
  const auto is_allowed = [&](std::string_view part) {
    return !rights.judge_part(command(CommandId::evalsha), command(CommandId::eval), split_words(part, ' '));
  };
  CHECK(is_allowed("EVAL text 1 a"));
  CHECK_FALSE(is_allowed("EVAL text 1 b"));
}

TEST_CASE("NamePattern.matches: gives up on a name that would take more than linear time") {
  const NamePattern pattern(concat('*', std::string(100, 'a'), "b*"));
  CHECK(pattern.matches(concat(std::string(120, 'a'), 'b')));
  CHECK(pattern.matches(concat(std::string(1 << 20, 'x'), std::string(100, 'a'), 'b')));
  CHECK_FALSE(pattern.matches(concat(std::string(1 << 20, 'a'), 'b')));
}

TEST_CASE("NamePattern.matches: a copy does not depend on the original") {
  std::optional<NamePattern> original(concat("?", std::string(40, 'a'), "*z"));
  CHECK_FALSE(original->matches("x"));  // parses only the beginning
  const NamePattern copy = *original;
  original = NamePattern(std::string(43, 'b'));
  CHECK(copy.matches(concat(std::string(41, 'a'), 'z')));
}

}  // namespace chainring::protocol
