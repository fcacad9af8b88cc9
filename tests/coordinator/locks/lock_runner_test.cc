// The LOCK commands, where nobody waits [all-names, shared-locks].

#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

// The fields of the reply to LOCK INFO, as "name=value name=value ...".
std::string info_of(LockFixture& f, std::string_view name) {
  std::string text;
  const protocol::ReplyValue info = parsed(f.run(concat("LOCK INFO ", name)));
  for (size_t i = 0; i + 1 < info.items.size(); i += 2) {
    const protocol::ReplyValue& value = info.items[i + 1];
    const bool is_number = value.kind == protocol::ReplyValue::Kind::integer;
    append_text(text, i == 0 ? "" : " ", info.items[i].text, "=", is_number ? concat(value.integer) : value.text);
  }
  return text;
}

TEST_CASE("LOCK ACQUIRE: several names are granted all or none, with one token", "[all-names]") {
  LockFixture f;
  f.run("SET lock:c other");
  CHECK(f.run("LOCK ACQUIRE lock:a me TTL 100 WITH lock:b lock:c") == kNil);
  CHECK(f.locks().count() == 1);
  CHECK(f.run("LOCK ACQUIRE lock:a me TTL 100 WITH lock:b lock:a") == granted(2, 100));
  CHECK(f.token("lock:b") == kTokenBase + 2);
  CHECK(f.run("LOCK RENEW lock:a me TTL 900 WITH lock:c") == kNil);
  CHECK(f.run("PTTL lock:a") == ":100\r\n");
  CHECK(f.run("LOCK RENEW lock:a me TTL 900 WITH lock:b") == granted(2, 900));
  CHECK(f.run("PTTL lock:b") == ":900\r\n");
  CHECK(f.run("LOCK ACQUIRE lock:d me TTL 100 WITH lock:a") == granted(3, 100));  // one name is new, so the grant is
  CHECK(f.token("lock:a") == kTokenBase + 3);
  CHECK(f.run("LOCK RELEASE lock:a me WITH lock:b lock:c lock:d") == ":3\r\n");
  CHECK(f.locks().count() == 1);
}

TEST_CASE("LOCK ACQUIRE: each owner of a shared lock has its own token and deadline", "[shared-locks]") {
  LockFixture first, restored;
  CHECK(first.run("LOCK ACQUIRE lock:s one TTL 100 SHARED") == granted(1, 100));
  CHECK(first.run("LOCK ACQUIRE lock:s two TTL 300 SHARED") == granted(2, 300));
  restored.restore(first.state.snapshot());
  LockFixture& f = GENERATE(false, true) ? restored : first;
  CHECK(f.run("LOCK ACQUIRE lock:s one TTL 200 SHARED") == granted(1, 200));
  CHECK(f.run("LOCK RENEW lock:s two TTL 400") == granted(2, 400));
  CHECK(f.run("LOCK RENEW lock:s three TTL 400") == kNil);
  CHECK(f.run("LOCK RELEASE lock:s three") == ":0\r\n");
  f.pass(199);
  CHECK(f.run("LOCK TOKEN lock:s one") == concat(":", kTokenBase + 1, "\r\n"));
  f.advance(1);
  CHECK(f.run("LOCK RENEW lock:s one TTL 400") == kNil);
  CHECK(f.run("LOCK TOKEN lock:s one") == kNil);
  CHECK(f.run("LOCK TOKEN lock:s two") == concat(":", kTokenBase + 2, "\r\n"));
  CHECK(f.run("LOCK ACQUIRE lock:s one TTL 100 SHARED") == granted(3, 100));
  f.pass(200);
  CHECK(f.locks().count() == 0);
  CHECK(f.locks().bytes() == 0);
}

TEST_CASE("LOCK ACQUIRE: a shared lock and an exclusive one exclude each other, also for one owner", "[shared-locks]") {
  LockFixture f;
  const std::vector<uint64_t> shared = {f.submit("LOCK ACQUIRE lock:s me TTL 100 SHARED"),
                                        f.submit("LOCK ACQUIRE lock:s you TTL 100 SHARED")};
  f.submit("LOCK ACQUIRE lock:x me TTL 100");
  f.submit("HSET lock:h me 1");  // a library's hash is no shared lock
  if (GENERATE(false, true)) f.settle();
  std::vector<uint64_t> refused;
  for (const char* line : {"LOCK ACQUIRE lock:s me TTL 100", "SET lock:s they NX", "LOCK RENEW lock:h me TTL 100",
                           "LOCK ACQUIRE lock:x me TTL 100 SHARED", "LOCK ACQUIRE lock:h me TTL 100 SHARED"}) {
    refused.push_back(f.submit(line));
  }
  f.settle();
  CHECK(f.reply(shared[1]) == granted(2, 100));
  for (const uint64_t id : refused) CHECK(f.reply(id) == kNil);
  f.submit("LOCK RELEASE lock:s me");
  f.submit("LOCK RELEASE lock:s you");
  CHECK(f.run("LOCK ACQUIRE lock:s me TTL 100") == granted(5, 100));
}

TEST_CASE("LOCK RENEW: the holders keep a shared lock that is renamed, copied or moved", "[shared-travels]") {
  const auto [line, name] = GENERATE(table<std::string_view, std::string_view>(
      {{"RENAME lock:s lock:t", "lock:t"},
       {"RENAMENX lock:s {lock:s}t", "{lock:s}t"},
       {"COPY lock:s lock:t", "lock:t"},
       {"MOVE lock:s 1", "lock:s"},
       {"EVAL redis.call('restore',KEYS[1],0,redis.call('dump','lock:s')) 1 lock:t", "lock:t"}}));
  CAPTURE(line);
  LockFixture first, restored;
  first.submit("LOCK ACQUIRE lock:s one TTL 100 SHARED");
  first.submit("LOCK ACQUIRE lock:s two TTL 300 SHARED");
  if (GENERATE(false, true)) first.settle();
  REQUIRE_FALSE(first.run(line).starts_with('-'));
  restored.restore(first.state.snapshot());
  LockFixture& f = GENERATE(false, true) ? restored : first;
  f.db = line.starts_with("MOVE") ? 1 : 0;
  CHECK(f.run(concat("LOCK TOKEN ", name, " two")) == concat(":", kTokenBase + 2, "\r\n"));
  CHECK(f.run(concat("LOCK ACQUIRE ", name, " three TTL 100 SHARED MOST 2")) == kNil);
  CHECK(f.run(concat("LOCK RELEASE ", name, " two")) == ":1\r\n");
  CHECK(f.run(concat("LOCK RENEW ", name, " one TTL 900")) == granted(1, 900));
  f.pass(899);
  CHECK(f.run(concat("LOCK ACQUIRE ", name, " three TTL 100")) == kNil);
  CHECK(f.run(concat("LOCK RELEASE ", name, " one")) == ":1\r\n");
  CHECK(f.run(concat("EXISTS ", name)) == ":0\r\n");
}

TEST_CASE("LOCK ACQUIRE: a hash is no shared lock unless each field has a token and a TTL", "[shared-travels]") {
  LockFixture f;
  REQUIRE(f.run(concat("HSETEX lock:h PX 500 FIELDS 1 me ", kTokenBase + 1)) == ":1\r\n");
  f.run(GENERATE(concat("HSET lock:h you ", kTokenBase + 1), concat("HSETEX lock:h PX 500 FIELDS 1 you 1"),
                 concat("HSETEX lock:h PX 500 FIELDS 1 you ", kTokenBase + 2)));
  CHECK(f.run("LOCK ACQUIRE lock:h they TTL 100 SHARED") == kNil);
  CHECK(f.run("LOCK RELEASE lock:h me") == ":0\r\n");
}

TEST_CASE("LOCK ACQUIRE: MOST admits the asker while fewer owners hold the lock", "[shared-locks]") {
  LockFixture f;
  f.submit("LOCK ACQUIRE lock:s one TTL 100 SHARED MOST 2");
  f.submit("LOCK ACQUIRE lock:s two TTL 900 SHARED MOST 2");
  CHECK(f.run("LOCK ACQUIRE lock:s three TTL 900 SHARED MOST 2") == kNil);
  CHECK(f.run("LOCK ACQUIRE lock:s two TTL 900 SHARED MOST 2") == granted(2, 900));
  f.advance(100);
  CHECK(f.run("LOCK ACQUIRE lock:s three TTL 900 SHARED MOST 2") == granted(3, 900));
  CHECK(f.run("LOCK ACQUIRE lock:s four TTL 900 SHARED MOST 3") == granted(4, 900));
}

TEST_CASE("LOCK ACQUIRE: a shared lock whose last owner has expired is free at once", "[shared-locks]") {
  LockFixture f;
  f.run("LOCK ACQUIRE lock:s long TTL 9000 SHARED");
  f.run("LOCK ACQUIRE lock:s short TTL 100 SHARED");
  f.run("LOCK RELEASE lock:s long");
  f.advance(100);
  CHECK(f.run(concat("LOCK ACQUIRE lock:s me TTL 500", GENERATE("", " SHARED MOST 1"))) == granted(3, 500));
  f.pass(500);
  CHECK(f.locks().count() == 0);
}

TEST_CASE("LOCK INFO: tells the owner, the client that was granted the lock, and the waiters") {
  LockFixture f;
  f.client = 12;
  f.address = "10.0.0.7:50000";
  f.run("LOCK ACQUIRE lock:a me TTL 1000");
  f.run("LOCK ACQUIRE lock:s one TTL 1000 SHARED");
  f.client = 13;
  f.address = "10.0.0.8:50001";
  f.run("LOCK ACQUIRE lock:s two TTL 2000 SHARED");
  f.pass(300);
  f.run("LOCK RENEW lock:a me TTL 900");
  f.restore(f.state.snapshot());
  f.wait("LOCK ACQUIRE lock:a you TTL 100 WAIT 1000");
  CHECK(info_of(f, "lock:a") == concat("owner=me token=", kTokenBase + 1, " ttl_ms=900 held_ms=300 client=12 ",
                                       "address=10.0.0.7:50000 waiters=1 holders=1"));
  CHECK(info_of(f, "lock:s") == concat("owner= token=", kTokenBase + 3, " ttl_ms=1700 held_ms=300 client=13 ",
                                       "address=10.0.0.8:50001 waiters=0 holders=2"));
  f.resp = protocol::RespVersion::resp3;
  CHECK(f.run("LOCK INFO lock:a").starts_with("%8\r\n"));
  CHECK(f.run("LOCK INFO lock:free") == "_\r\n");
}

TEST_CASE("LOCK BREAK: frees a lock of any kind, and is logged when that is committed") {
  LockFixture f;
  f.address = "10.0.0.7:50000";
  f.run("SET lock:a\n me");
  f.run("LOCK ACQUIRE lock:s one TTL 1000 SHARED");
  const uint64_t id = f.submit("LOCK BREAK lock:a\n");
  f.turn();
  CHECK(f.broken.empty());
  CHECK(f.await(id) == ":1\r\n");
  CHECK(f.run("LOCK BREAK lock:a\n") == ":0\r\n");
  REQUIRE(f.broken.size() == 1);
  CHECK(f.broken[0].ends_with(
      concat("of the owner 'me' with the token ", kTokenBase + 1, " was broken by the client 10.0.0.7:50000")));
  CHECK(f.broken[0].find('\n') == std::string::npos);
  CHECK(f.run("LOCK BREAK lock:s") == ":1\r\n");
  CHECK(f.locks().count() == 0);
}

}  // namespace
}  // namespace chainring::coordinator
