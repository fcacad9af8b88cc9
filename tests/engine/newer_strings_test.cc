// The string commands and options of Redis 8.8 and Valkey 9.1. The expected replies are those of these servers.
#include <initializer_list>
#include <utility>

#include "base/text.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

// Runs each line, and compares its reply. A space stands for CR LF between the parts of a reply.
void check_dialogue(Session& session, std::initializer_list<std::pair<std::string_view, std::string_view>> dialogue) {
  for (const auto& [line, expected] : dialogue) {
    CAPTURE(line);
    std::string reply = session.Line(line);
    reply.resize(reply.size() - 2);
    for (size_t at = 0; (at = reply.find("\r\n", at)) != std::string::npos;) reply.replace(at, 2, " ");
    CHECK(reply == expected);
    if (reply.starts_with('-')) CHECK(session.ops.empty());
  }
}

constexpr std::string_view kNoString = "-WRONGTYPE Operation against a key holding the wrong kind of value";
constexpr std::string_view kBadSyntax = "-ERR syntax error";

TEST_CASE("DIGEST: is the XXH3 hash of the text, however the string is stored") {
  Session session;
  session.Run({"mset", "word", "hello", "number", "12", "empty", ""});
  // clang-format off
  check_dialogue(session, {
      {"digest word", "$16 9555e8555c62dcfd"},
      {"digest number", "$16 7ecd2e572c949f74"},
      {"digest empty", "$16 2d06800538d394c2"},
      {"setrange long 3000000 x", ":3000001"},
      {"digest long", "$16 bf6e830e7dd890fd"},
      {"set padded v8", "+OK"},
      {"digest padded", "$16 0cc76dbb41381419"},
      {"digest none", "$-1"},
      {"rpush list a", ":1"},
      {"digest list", kNoString},
  });
  // clang-format on
}

TEST_CASE("SET and DELEX: compare with a value or a digest") {
  Session session;
  // clang-format off
  check_dialogue(session, {
      {"set k hello ifdeq 9555e8555c62dcfd", "$-1"},
      {"set k hello ifne other", "+OK"},  // a missing key differs from everything
      {"set k new ifne hello", "$-1"},
      {"set k new ifdne 9555e8555c62dcfd get", "$5 hello"},
      {"set k new ifdeq 0000000000000000", "$-1"},
      {"set k new ifdeq 9555", "-ERR must be exactly 16 hexadecimal characters"},
      {"set k new ifdne 9555 get", "-ERR must be exactly 16 hexadecimal characters"},
      {"set k new ifdeq 9555E8555C62DCFD px 500", "+OK"},
      {"set k hello ifdne 9555e8555c62dcfd keepttl", "+OK"},
      {"pttl k", ":500"},
      {"set k hello ifne other xx", "+OK"},
      {"set none v ifne other xx", "$-1"},
      {"set none v ifeq other nx px 5", "$-1"},
      {"set k v xx ifne other", kBadSyntax},
      {"set k v ifne a ifdne b", kBadSyntax},
      {"delex k ifne hello", ":0"},
      {"delex k ifdne 9555e8555c62dcfd", ":0"},
      {"delex k ifdeq 0000000000000000", ":0"},
      {"delex k ifdne 0", "-ERR must be exactly 16 hexadecimal characters"},
      {"delex k if hello", "-ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"},
      {"delex k ifdeq 9555e8555c62dcfd", ":1"},
      {"delex k ifne other", ":0"},
      {"set k v ifdne 0", "+OK"},
      {"delex k ifne other", ":1"},
      {"rpush list a", ":1"},
      {"set list v ifne a", kNoString},
      {"delex list ifne a", kNoString},
  });
  // clang-format on
}

TEST_CASE("MSETEX: sets all keys or none, with one deadline") {
  Session session;
  CHECK(session.Line("msetex 2 {t}a 1 {t}b 2 ex 10") == ":1\r\n");
  CHECK(session.op_lines() == "0 set {t}a 1 pxat 1000000010000\n0 set {t}b 2 pxat 1000000010000\n");
  // clang-format off
  check_dialogue(session, {
      {"msetex 2 {t}c 3 {t}a 3 nx", ":0"},
      {"msetex 2 {t}a 3 {t}c 3 xx", ":0"},
      {"mget {t}a {t}c", "*2 $1 1 $-1"},
      {"msetex 2 {t}a 4 {t}c 4 keepttl", ":1"},
      {"ttl {t}a", ":10"},
      {"ttl {t}c", ":-1"},
      {"msetex 2 {t}a 5 {t}c 5 xx", ":1"},
      {"ttl {t}a", ":-1"},
      {"msetex 2 nx xx nx ex px 5 nx", ":1"},  // the number of keys tells where the options begin
      {"get nx", "$2 ex"},
      {"msetex 2 {t}a 6 {t}d 6 pxat 1", ":1"},
      {"exists {t}a {t}d", ":0"},
      {"msetex 0 a 1", "-ERR invalid numkeys value"},
      {"msetex 9223372036854775807 a 1", "-ERR invalid numkeys value"},
      {"msetex 2 a 1 b", "-ERR wrong number of key-value pairs"},
      {"msetex 1 a 1 nx xx", kBadSyntax},
      {"msetex 1 a 1 get", kBadSyntax},
      {"msetex 1 a 1 ifeq 1", kBadSyntax},
      {"msetex 1 a 1 ex 1 keepttl", kBadSyntax},
      {"msetex 1 {t}b 1 nx ex 0", "-ERR invalid expire time in 'msetex' command"},
  });
  // clang-format on
  session.now += 10'000;
  CHECK(session.Line("msetex 1 {t}b 7 keepttl") == ":1\r\n");
  CHECK(session.Line("ttl {t}b") == ":-1\r\n");
}

TEST_CASE("INCREX: stays within its bounds") {
  Session session;
  // clang-format off
  check_dialogue(session, {
      {"increx n ubound 0", "*2 :0 :0"},
      {"exists n", ":0"},
      {"increx n", "*2 :1 :1"},
      {"increx n byint 5 ubound 6", "*2 :6 :5"},
      {"increx n byint 5 ubound 7", "*2 :6 :0"},
      {"increx n byint 5 ubound 7 saturate", "*2 :7 :1"},
      {"increx n ubound 3 saturate", "*2 :3 :-4"},
      {"increx n byint -4 lbound 0", "*2 :3 :0"},
      {"increx n byint 9223372036854775807", "*2 :3 :0"},
      {"increx n byint 9223372036854775807 saturate", "*2 :9223372036854775807 :9223372036854775804"},
      {"increx n saturate ubound -2", "-ERR applied increment would overflow"},
      {"set n -9223372036854775807", "+OK"},
      {"increx n byint -5 saturate", "*2 :-9223372036854775808 :-1"},
      {"increx f byfloat 1.5", "*2 $3 1.5 $3 1.5"},
      {"increx f byfloat 1 ubound 2", "*2 $3 1.5 $1 0"},
      {"increx f", "-ERR value is not an integer or out of range"},
      {"increx f saturate byfloat 1 ubound 2", "*2 $1 2 $3 0.5"},
      {"increx f byfloat 1 lbound inf ubound inf saturate", "-ERR applied increment would be Infinity"},
      {"set f inf", "+OK"},
      {"increx f byfloat 1", "-ERR value cannot be Infinity"},
  });
  // clang-format on
  session.version = protocol::RespVersion::resp3;
  CHECK(session.Line("increx g byfloat 0.25") == "*2\r\n,0.25\r\n,0.25\r\n");
}

TEST_CASE("INCREX: changes the TTL only together with the number") {
  Session session;
  // clang-format off
  check_dialogue(session, {
      {"increx n ex 10 enx", "*2 :1 :1"},
      {"increx n ex 20 enx", "*2 :2 :1"},
      {"increx n pxat 1 enx", "*2 :3 :1"},
      {"increx n ex 20 ubound 3", "*2 :3 :0"},
      {"increx n persist ubound 3", "*2 :3 :0"},
      {"increx n", "*2 :4 :1"},
      {"ttl n", ":10"},
      {"increx n px 30000", "*2 :5 :1"},
      {"ttl n", ":30"},
      {"increx n persist", "*2 :6 :1"},
      {"ttl n", ":-1"},
      {"increx n exat 1", "*2 :7 :1"},
      {"exists n", ":0"},
  });
  // clang-format on
}

TEST_CASE("INCREX: errors") {
  Session session;
  // clang-format off
  check_dialogue(session, {
      {"increx n byint x nonsense", "-ERR Increment is not an integer or out of range"},
      {"increx n byfloat nan", "-ERR Increment is not a valid float"},
      {"increx n byfloat inf", "-ERR BYFLOAT increment cannot be Infinity"},
      {"increx n ubound 1.5", "-ERR UBOUND is not an integer or out of range"},
      {"increx n lbound x byfloat 1", "-ERR LBOUND is not a valid float"},
      {"increx n lbound 2 ubound 1", "-ERR LBOUND can't be greater than UBOUND"},
      {"increx n enx", "-ERR ENX flag requires an expiration"},
      {"increx n ex 0", "-ERR invalid expire time in 'increx' command"},
      {"increx n byint 1 byfloat 1", kBadSyntax},
      {"increx n ex 1 ex 1", kBadSyntax},
      {"increx n enx persist", kBadSyntax},
      {"increx n lbound", kBadSyntax},
      {"rpush list a", ":1"},
      {"increx list", kNoString},
  });
  // clang-format on
}

TEST_CASE("BITOP: DIFF, DIFF1, ANDOR and ONE, with sources of different lengths") {
  Session session;
  // The first byte has each combination of three bits once. Only `b` has a third byte.
  session.Run({"mset", "a", "\xf0\x0f", "b", "\xcc\x03\x81", "c", "\xaa"});
  using Case = std::pair<std::string_view, std::string_view>;
  for (const auto& [operation, bytes] : {Case{"diff", {"\x10\x0c\x00", 3}}, Case{"diff1", {"\x0e\x00\x81", 3}},
                                         Case{"andor", {"\xe0\x03\x00", 3}}, Case{"one", "\x16\x0c\x81"}}) {
    CAPTURE(operation);
    CHECK(session.Run({"bitop", operation, "to", "a", "b", "none", "c"}) == ":3\r\n");
    CHECK(session.Line("get to") == concat("$3\r\n", bytes, "\r\n"));
  }
  CHECK(session.Line("bitop andor to a") == "-ERR BITOP ANDOR must be called with at least two source keys.\r\n");
  CHECK(session.Line("bitop one to none") == ":0\r\n");
  CHECK(session.Line("exists to") == ":0\r\n");
}

TEST_CASE("BITOP ONE: each part of a long string is combined by itself") {
  Session session;
  session.Run({"set", "a", std::string(3'000'000, '\x03')});
  session.Run({"set", "b", std::string(2'000'000, '\x06')});
  CHECK(session.Line("bitop one to a b b") == ":3000000\r\n");
  CHECK(session.Line("bitcount to") == ":4000000\r\n");
}

TEST_CASE("BITPOS: finds the only bit at either side of a block's edge") {
  const int64_t at = GENERATE(0, 4095, 4096, 4104, 8192, 15999);
  Session session;
  session.Line("setbit k 15999 0");
  session.Line(concat("setbit k ", at, " 1"));
  CHECK(session.Line("bitpos k 1") == concat(':', at, "\r\n"));
  session.Line("bitop not k k");
  CHECK(session.Line("bitpos k 0") == concat(':', at, "\r\n"));
  CHECK(session.Line("bitcount k") == ":15999\r\n");
}

TEST_CASE("PFCOUNT: a count that is not stored follows each change") {
  Session storing, reading;
  reading.may_keep_results = false;
  for (int round = 0; round < 6; ++round) {  // the value is packed, then sparse, then dense
    for (int i = 0; i < 5 << (2 * round); i += 1 + round / 2) {
      for (Session* const session : {&storing, &reading}) session->Line(concat("pfadd k ", round, '-', i));
    }
    const std::string count = storing.Line("pfcount k");
    CHECK(reading.Line("pfcount k") == count);
    CHECK(reading.Line("pfcount k") == count);
    CHECK(reading.ops.empty());
    CHECK(reading.Line("pfcount k k") == count);
  }
}

TEST_CASE("BITCOUNT: a start without an end counts to the end, as in Valkey") {
  Session session;
  session.Line("set k foobar");
  CHECK(session.Line("bitcount k 1") == ":22\r\n");
  CHECK(session.Line("bitcount k -1") == ":4\r\n");
}

}  // namespace
}  // namespace chainring::engine
