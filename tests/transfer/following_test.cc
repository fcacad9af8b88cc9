#include "tests/support/fixtures.h"
#include "transfer/input/followed_folder.h"
#include "transfer/logged_command.h"
#include "transfer/source/server_url.h"
#include "transfer/standby/note.h"

namespace chainring::transfer {

TEST_CASE("parse_cluster_url: each host is a router with the given login") {
  client::RedisEndpoint login;
  login.password = "secret";
  login.tls.cacert = "ca.pem";
  const auto routers = parse_cluster_url("rediss://a1:7380,a2,[::1]/", login);
  REQUIRE(routers.ok());
  std::string addresses;
  for (const client::RedisEndpoint& router : *routers) {
    append_listed(addresses, address_text(router));
    CHECK((router.password == "secret" && router.tls.enabled && router.tls.cacert == "ca.pem"));
  }
  CHECK(addresses == "a1:7380, a2:7379, [::1]:7379");
  CHECK_FALSE(parse_cluster_url("redis://a1", login)->front().tls.is_used());
  for (const char* url : {"a1", "redis://", "redis://a1,", "redis://a1:0", "redis://ann:secret@a1", "http://a1"})
    CHECK_FALSE(parse_cluster_url(url, login).ok());
}

TEST_CASE("StandbyNote.parse: reads its own text, and takes an unknown phase for an unfinished one", "[standby-once]") {
  const StandbyNote note{{"abc", 17}, StandbyNote::Phase::applying, 5, "def", "spool-1", 3, "12", "34"};
  CHECK(StandbyNote::parse(note.text()) == note);
  CHECK(StandbyNote::parse(note.text() + " later=word") == note);
  CHECK(StandbyNote::parse("") == StandbyNote());
  CHECK(StandbyNote::parse("phase=later").is_unfinished());
}

TEST_CASE("periods_in: only a base with the exact name makes a period", "[any-moment]") {
  const std::vector<std::string> names = {base_name(100'000),      changes_name(50'000),  base_name(99'000),
                                          "chainring-07.base.rdb", "chainring-.base.rdb", "appendonly.aof.1.base.rdb"};
  CHECK(periods_in(names) == std::vector<Millis>{99'000, 100'000});
  CHECK(period_of(changes_name(50'000)) == 50'000);
}

TEST_CASE("classify_logged: a script is a write only in the stream of a Chainring") {
  constexpr std::string_view kScript[] = {"EVAL", "return 1", "1", "key"}, kSetting[] = {"CONFIG", "SET", "port", "1"};
  CHECK(classify_logged(kScript)->kind == LoggedCommand::Kind::unsupported);
  CHECK(classify_logged(kScript, Scripts::allowed)->kind == LoggedCommand::Kind::write);
  CHECK(classify_logged(kSetting, Scripts::allowed)->kind == LoggedCommand::Kind::unsupported);
}

}  // namespace chainring::transfer
