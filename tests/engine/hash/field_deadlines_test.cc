// Fields that expire. The replies are those that Redis documents for its versions 7.4 and 8.0.
#include <string>

#include "base/text.h"
#include "engine/keyspace/undo.h"
#include "protocol/slot.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

constexpr std::string_view kMissing = "-ERR Mandatory argument FIELDS is missing or not at the right position\r\n";
constexpr std::string_view kMismatch = "-ERR The `numfields` parameter must match the number of arguments\r\n";
constexpr std::string_view kWrong = "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n";

TEST_CASE("HEXPIRE: replies for each field, and conditions") {
  Session s;
  s.Line("hset h a 1 b 2 c 3");
  CHECK(s.Line("hexpire h 10 fields 2 a none") == "*2\r\n:1\r\n:-2\r\n");
  CHECK(s.Line("hexpire none 10 fields 2 a b") == "*2\r\n:-2\r\n:-2\r\n");
  CHECK(s.Line("httl h fields 3 a b none") == "*3\r\n:10\r\n:-1\r\n:-2\r\n");
  CHECK(s.Line("hpttl h fields 1 a") == "*1\r\n:10000\r\n");
  CHECK(s.Line("hexpiretime h fields 1 a") == "*1\r\n:1000000010\r\n");
  CHECK(s.Line("hpexpiretime h fields 1 a") == "*1\r\n:1000000010000\r\n");
  CHECK(s.Line("hexpire h 20 nx fields 2 a b") == "*2\r\n:0\r\n:1\r\n");
  CHECK(s.Line("hexpire h 30 xx fields 2 a c") == "*2\r\n:1\r\n:0\r\n");
  CHECK(s.Line("hexpire h 25 gt fields 3 a b c") == "*3\r\n:0\r\n:1\r\n:0\r\n");
  CHECK(s.Line("hexpire h 27 lt fields 3 a b c") == "*3\r\n:1\r\n:0\r\n:1\r\n");
  CHECK(s.Line("hexpire h 9 nx fields 2 d d") == "*2\r\n:-2\r\n:-2\r\n");
  s.Line("hset h d 4");
  CHECK(s.Line("hexpire h 9 nx fields 2 d d") == "*2\r\n:1\r\n:0\r\n");  // the second time there is a deadline
  CHECK(s.Line("hpersist h fields 3 d d none") == "*3\r\n:1\r\n:-1\r\n:-2\r\n");
  CHECK(s.Line("hexpire h 0 fields 2 d d") == "*2\r\n:2\r\n:-2\r\n");
  CHECK(s.Line("hpexpireat h 5 fields 3 a b c") == "*3\r\n:2\r\n:2\r\n:2\r\n");
  CHECK(s.Line("exists h") == ":0\r\n");
}

TEST_CASE("HEXPIRE and its kin: errors") {
  Session s;
  s.Line("hset h a 1 b 2");
  s.Line("set str x");
  CHECK(s.Line("hexpire str 10 fields 1 a") == kWrong);
  CHECK(s.Line("httl str fields 1 a") == kWrong);
  CHECK(s.Line("hexpire h x fields 1 a") == "-ERR value is not an integer or out of range\r\n");
  CHECK(s.Line("hexpire h -1 fields 1 a") == "-ERR invalid expire time, must be >= 0\r\n");
  CHECK(s.Line("hexpire h 70368744178 fields 1 a") == "-ERR invalid expire time in 'hexpire' command\r\n");
  CHECK(s.Line("hexpireat h 70368744178 fields 1 a") == "-ERR invalid expire time in 'hexpireat' command\r\n");
  CHECK(s.Line("hpexpire h 70368744177663 fields 1 a") == "-ERR invalid expire time in 'hpexpire' command\r\n");
  CHECK(s.Line("hpexpireat h 70368744177663 fields 1 a") == "*1\r\n:1\r\n");
  CHECK(s.Line("hexpire h 10 foo 1 a") == "-ERR unknown argument: foo\r\n");
  CHECK(s.Line("hexpire h 10 fields 0 a") == "-ERR Parameter `numFields` should be greater than 0\r\n");
  CHECK(s.Line("hexpire h 10 fields 2 a") == "-ERR wrong number of arguments\r\n");
  CHECK(s.Line("hexpire h 10 nx gt fields 1 a") == "-ERR Multiple condition flags specified\r\n");
  CHECK(s.Line("hexpire h 10 nx xx gt") == "-ERR missing FIELDS argument\r\n");
  CHECK(s.Line("hgetex h fields 1 a fields 1 b") == "-ERR FIELDS keyword specified multiple times\r\n");
  CHECK(s.Line("hsetex h nx xx fields 1 a 1") == "-ERR syntax error\r\n");
  CHECK(s.Line("httl h foo 1 a") == kMissing);
  CHECK(s.Line("httl h fields x a") == "-ERR Number of fields must be a positive integer\r\n");
  CHECK(s.Line("hpersist h fields 3 a b") == kMismatch);
  CHECK(s.Line("hgetdel h fields 3 a b") == kMismatch);
  CHECK(s.Line("hgetex h ex 10 foo 1 a") == "-ERR unknown argument: foo\r\n");
  CHECK(s.Line("hgetex h ex 10") == "-ERR wrong number of arguments for 'hgetex' command\r\n");
  CHECK(s.Line("hsetex h foo fields 1 a 1") == "-ERR unknown argument: foo\r\n");
  CHECK(s.Line("hsetex h fnx fxx fields 1 a 1") == "-ERR Only one of FXX or FNX arguments can be specified\r\n");
  CHECK(s.Line("hsetex h ex 1 keepttl fields 1 a 1") ==
        "-ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified\r\n");
  CHECK(s.Line("hsetex h fields 2 a 1 b") == "-ERR wrong number of arguments\r\n");
  CHECK(s.Line("hsetex h fields x a 1") == "-ERR invalid number of fields\r\n");
}

TEST_CASE("HGETEX, HSETEX, HGETDEL: values with deadlines") {
  Session s;
  CHECK(s.Line("hsetex h fxx fields 1 a 1") == ":0\r\n");
  CHECK(s.Line("exists h") == ":0\r\n");
  CHECK(s.Line("hsetex h fnx ex 10 fields 2 a 1 b 2") == ":1\r\n");
  CHECK(s.Line("hsetex h fnx fields 2 b 3 c 3") == ":0\r\n");
  CHECK(s.Line("hsetex h fxx keepttl fields 1 a 5") == ":1\r\n");
  CHECK(s.Line("httl h fields 2 a b") == "*2\r\n:10\r\n:10\r\n");
  CHECK(s.Line("hincrby h a 2") == ":7\r\n");  // keeps the deadline; HSET does not
  CHECK(s.Line("hset h b 3") == ":0\r\n");
  CHECK(s.Line("httl h fields 2 a b") == "*2\r\n:10\r\n:-1\r\n");
  CHECK(s.Line("hgetex h px 500 fields 2 b none") == "*2\r\n$1\r\n3\r\n$-1\r\n");
  CHECK(s.Line("hgetex h persist fields 1 a") == "*1\r\n$1\r\n7\r\n");
  CHECK(s.Line("hgetex h fields 1 a") == "*1\r\n$1\r\n7\r\n");
  CHECK(s.Line("hpttl h fields 2 a b") == "*2\r\n:-1\r\n:500\r\n");
  CHECK(s.Line("hgetdel h fields 3 b b none") == "*3\r\n$1\r\n3\r\n$-1\r\n$-1\r\n");
  CHECK(s.Line("hsetex h exat 1 fields 1 a 9") == ":1\r\n");  // a time that has passed deletes
  CHECK(s.Line("exists h") == ":0\r\n");
  CHECK(s.Line("hgetex none fields 2 a b") == "*2\r\n$-1\r\n$-1\r\n");
  CHECK(s.Line("hgetdel none fields 1 a") == "*1\r\n$-1\r\n");
}

TEST_CASE("HSETEX: NX and XX ask whether the key exists") {
  Session s;
  CHECK(s.Line("hsetex h xx fields 1 a 1") == ":0\r\n");
  CHECK(s.Line("hsetex h nx px 10 fields 1 a 1") == ":1\r\n");
  CHECK(s.Line("hsetex h nx fields 1 b 2") == ":0\r\n");
  CHECK(s.Line("hsetex h xx fxx fields 1 b 2") == ":0\r\n");
  CHECK(s.Line("hsetex h xx fnx px 10 fields 1 b 2") == ":1\r\n");
  s.now += 10;
  CHECK(s.Line("hsetex h nx fields 1 c 3") == ":1\r\n");
  CHECK(s.Line("hkeys h") == "*1\r\n$1\r\nc\r\n");
}

TEST_CASE("HEXPIRE, HGETEX, HSETEX: take the forms that Redis and Valkey send to their replicas") {
  Session s;
  CHECK(s.Line("hsetex h fields 2 ex 1 b 2 PXAT 1000000000500 fnx") == ":1\r\n");
  CHECK(s.Line("hlen h") == ":2\r\n");
  CHECK(s.Line("HPEXPIREAT h 1000000000700 fields 1 b gt") == "*1\r\n:1\r\n");
  CHECK(s.Line("hpttl h fields 2 ex b") == "*2\r\n:500\r\n:700\r\n");
  CHECK(s.Line("hgetex h fields 1 ex persist") == "*1\r\n$1\r\n1\r\n");
  CHECK(s.Line("HPEXPIREAT h 1000000000600 xx lt fields 2 ex b") == "*2\r\n:0\r\n:1\r\n");
  CHECK(s.Line("HPEXPIREAT h 9223372036854775807 fields 1 b") == "*1\r\n:1\r\n");
  CHECK(s.Line("hpexpiretime h fields 1 b") == "*1\r\n:70368744177663\r\n");
  CHECK(s.Line("hset h pxat 3") == ":1\r\n");
  CHECK(s.Line("hsetex h fields 1 b 2 pxat 1") == ":1\r\n");
  CHECK(s.Line("hmget h b pxat") == "*2\r\n$-1\r\n$1\r\n3\r\n");
}

// Small hashes and large ones.
TEST_CASE("a field that has expired is absent for every command although it is still stored") {
  const int others = GENERATE(3, 600);
  CAPTURE(others);
  Session s;
  std::string filling = "hset h";
  for (int i = 0; i < others; ++i) append_text(filling, " f", i, " v");
  s.Line(filling);
  CHECK(s.Line("object encoding h") == (others == 3 ? "$8\r\nlistpack\r\n" : "$9\r\nhashtable\r\n"));
  s.Line("hsetex h px 10 fields 2 x 1 y 2");
  CHECK(s.Line("object encoding h") == (others == 3 ? "$10\r\nlistpackex\r\n" : "$9\r\nhashtable\r\n"));
  s.now += 9;
  CHECK(s.Line("hget h x") == "$1\r\n1\r\n");
  s.now += 1;
  CHECK(s.Line("hget h x") == "$-1\r\n");
  CHECK(s.Line("hmget h x f0") == "*2\r\n$-1\r\n$1\r\nv\r\n");
  CHECK(s.Line("hlen h") == concat(':', others, "\r\n"));
  CHECK(s.Line("hexists h x") == ":0\r\n");
  CHECK(s.Line("hstrlen h x") == ":0\r\n");
  CHECK(s.Line("httl h fields 1 x") == "*1\r\n:-2\r\n");
  CHECK(s.Line("hkeys h").starts_with(concat('*', others, "\r\n")));
  CHECK(s.Line("hgetall h").find("\r\nx\r\n") == std::string::npos);
  CHECK(s.Line("hrandfield h 1000").find("\r\nx\r\n") == std::string::npos);
  CHECK(s.Line("hscan h 0 match x count 1000") == "*2\r\n$1\r\n0\r\n*0\r\n");
  CHECK(s.Line("hdel h x") == ":0\r\n");
  CHECK(s.Line("hsetnx h y 5") == ":1\r\n");
  CHECK(s.Line("httl h fields 1 y") == "*1\r\n:-1\r\n");
  s.Line("hsetex h px 10 fields 1 x 1");
  s.now += 10;
  CHECK(s.Line("hincrby h x 5") == ":5\r\n");
  CHECK(s.Line("httl h fields 1 x") == "*1\r\n:-1\r\n");
}

TEST_CASE("a hash of which every field has expired is an expired key") {
  Session s;
  s.Line("hsetex h px 10 fields 2 x 1 y 2");
  s.Line("hsetex h px 20 fields 1 z 3");
  s.now += 10;
  CHECK(s.Line("exists h") == ":1\r\n");
  s.now += 10;
  CHECK(s.Line("keys *") == "*0\r\n");
  CHECK(s.Line("type h") == "+none\r\n");
  CHECK(s.op_lines() == "0 del h\n");

  s.Line("hsetex h px 10 fields 1 x 1");
  s.Line("hset h y 2");
  s.now += 10;
  CHECK(s.Line("hdel h y") == ":1\r\n");  // only x is left, which has expired
  CHECK(s.database.counts(kAllSlots, 0).keys == 0);
}

TEST_CASE("Database.expire: removes fields at their time, a few at once") {
  Session s;
  std::string line = "hsetex h px 10 fields 600";
  for (int i = 0; i < 600; ++i) append_text(line, " f", i, " v");
  s.Line(line);
  s.Line("hset h stays v");
  CHECK(s.database.earliest_deadline() == s.now + 10);
  s.now += 10;
  size_t removed = 0;
  for (int turns = 0; s.database.earliest_deadline() <= s.now; ++turns) {
    REQUIRE(turns <= 60);
    s.ops.clear();
    const size_t now_removed = s.database.expire(kAllSlots, s.now, 10, s.ops);
    REQUIRE(now_removed <= 10);
    removed += now_removed;
  }
  CHECK(removed == 600);
  CHECK(s.Line("hgetall h") == "*2\r\n$5\r\nstays\r\n$1\r\nv\r\n");
}

TEST_CASE("a hash keeps the deadlines of its fields when its own is taken away") {
  Session s;
  s.Line("hsetex h px 50 fields 1 x 1");
  s.Line("hset h y 2");
  s.Line("pexpire h 20");
  s.Line("persist h");
  CHECK(s.database.earliest_deadline() == s.now + 50);
}

TEST_CASE("Database.counts: subexpiry follows the hashes that have a field with a deadline") {
  Session s;
  const auto counted = [&s](uint8_t db = 0) { return s.database.counts(kAllSlots, db).subexpiry; };
  std::string fill = "hset {t}h x 1";
  const int more_fields = GENERATE(1, 600);
  for (int i = 0; i < more_fields; ++i) append_text(fill, " f", i, " v");
  s.Line(fill);
  if (GENERATE(false, true)) s.Line("pexpire {t}h 50");  // earlier than the deadlines of the fields
  CHECK(counted() == 0);
  s.Line("hpexpire {t}h 100 fields 2 x f0");
  CHECK(counted() == 1);
  s.Line("copy {t}h {t}copy");
  s.Line("rename {t}copy {t}other");
  s.Line("persist {t}other");
  CHECK(counted() == 2);
  s.Line("hpersist {t}h fields 1 x");
  CHECK(counted() == 2);
  s.Line("hset {t}h f0 again");
  CHECK(counted() == 1);

  Undo undo;
  s.database.record(&undo);
  s.Line("hpexpire {t}h 100 fields 1 x");
  s.Line("hdel {t}other x f0");
  s.Line("flushdb");
  CHECK(counted() == 0);
  s.database.record(nullptr);
  s.database.roll_back(undo);
  CHECK(counted() == 1);

  s.Line("swapdb 0 1");
  CHECK(counted() == 0);
  CHECK(counted(1) == 1);
  s.now += 100;
  s.database.expire(kAllSlots, s.now, 1000, s.ops);
  CHECK(counted(1) == 0);
}

TEST_CASE("Database.statistics: a field counts as expired once, whoever removes it") {
  Session s;
  const auto expired = [&s] { return s.database.statistics().expired_elements; };
  for (const std::string_view key : {"written", "emptied", "partly"}) {
    s.Line(concat("hsetex ", key, " px 10 fields 2 x 1 y 2"));
    s.Line(concat("hset ", key, " stays 1"));
  }
  s.Line("hsetex read px 10 fields 2 x 1 y 2");
  s.Line("hsetex wholly px 10 fields 2 x 1 y 2");
  s.Line("hsetex by-key px 1000 fields 2 x 1 y 2");
  s.Line("pexpire by-key 10");
  s.now += 10;
  s.Line("hset written x 2");
  CHECK(expired() == 1);
  s.Line("hdel emptied stays");
  CHECK(expired() == 3);
  s.Line("exists read");
  CHECK(expired() == 5);
  s.database.expire(kAllSlots, s.now, 1000, s.ops);
  CHECK(expired() == 10);
}

}  // namespace
}  // namespace chainring::engine
