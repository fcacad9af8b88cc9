#include "cli/lock/lock_text.h"

#include "tests/support/fixtures.h"

namespace chainring::cli {
namespace {

LockReport reported_lock(const std::string& owner, int64_t ttl) {
  client::RedisReply reply{client::RedisReply::Kind::list, "", 0, {}};
  const auto add = [&](const char* field, const std::string& text, int64_t number) {
    reply.elements.push_back({client::RedisReply::Kind::text, field, 0, {}});
    reply.elements.push_back(
        {text.empty() ? client::RedisReply::Kind::integer : client::RedisReply::Kind::text, text, number, {}});
  };
  add("owner", owner, 0);
  add("token", "", 17);
  add("ttl_ms", "", ttl);
  add("held_ms", "", 1500);
  add("of_a_later_release", "", 9);
  add("client", "", 42);
  add("address", "10.0.0.7:5100", 0);
  add("waiters", "", 2);
  add("holders", "", 1);
  return parse_lock_info("lock:a", reply);
}

}  // namespace

TEST_CASE("to_text: a lock has a line for each field of LOCK INFO") {
  CHECK(to_text(reported_lock("ann", 30'000)) ==
        "owner:   ann\ntoken:   17\nttl:     30 s\nheld:    1.5 s\nclient:  42\naddress: 10.0.0.7:5100\nholders: 1\n"
        "waiters: 2\n");
  CHECK(contains(to_text(reported_lock("ann", -1)), "ttl:     none\n"));
  CHECK(contains(to_text(reported_lock("ann", INT64_MAX - 1)), "ttl:     over a year\n"));
}

TEST_CASE("lock_table: no cell is empty, and a shared lock shows the number of its holders") {
  LockReport shared;
  shared.name = "lock:shared";
  shared.holders = 3;
  CHECK(lock_table({reported_lock("ann", 30'000), shared}) ==
        "NAME         OWNER        TOKEN  TTL   HELD   CLIENT         WAITERS\n"
        "lock:a       ann          17     30 s  1.5 s  10.0.0.7:5100  2\n"
        "lock:shared  (3 holders)  0      none  0.0 s  -              0\n");
}

TEST_CASE("lock_table: an owner cannot forge a line, or move the cursor") {
  const LockReport forged = reported_lock("ann\ntoken:   99\x1b[2J", 1000);
  for (const std::string& text : {to_text(forged), lock_table({forged})}) {
    CHECK_FALSE(contains(text, "ann\n"));
    CHECK_FALSE(contains(text, "\x1b"));
  }
}

TEST_CASE("parse_duration: a duration is a whole number with a unit") {
  CHECK(parse_duration("500ms") == 500);
  CHECK(parse_duration("0s") == 0);
  CHECK(parse_duration("50s") == 50'000);
  CHECK(parse_duration("5m") == 300'000);
  CHECK(parse_duration("2h") == 7'200'000);
  for (const char* bad : {"", "10", "s", "-1s", "1.5s", "1 s", "1d", "1m30s", "9000h", "9223372036854775807s"}) {
    INFO(bad);
    CHECK_FALSE(parse_duration(bad).has_value());
  }
}

}  // namespace chainring::cli
