// CLAIM of XREADGROUP, as far as it depends on the time, and what it costs.
#include <string>
#include <vector>

#include "base/text.h"
#include "engine/keyspace/undo.h"
#include "engine/pacer.h"
#include "protocol/resp.h"
#include "protocol/slot.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

// The stream s with the entries 1 to `count`, and its group g.
struct ClaimedStream : Session {
  explicit ClaimedStream(int count) {
    for (int i = 1; i <= count; ++i) Line(concat("xadd s ", i, " f v"));
    Line("xgroup create s g 0");
  }
  // Each entry as "id/idle time/deliveries".
  std::string claim(std::string_view options) {
    const std::string reply = Line(concat("xreadgroup group g claimer ", options, " streams s >"));
    protocol::ReplyValue streams;
    REQUIRE(protocol::parse_reply(reply, streams).state == protocol::ReplyExtent::State::ready);
    if (streams.items.empty()) return reply == "*-1\r\n" ? "" : reply;
    std::string said;
    for (const protocol::ReplyValue& entry : streams.items[0].items.at(1).items) {
      append_text(said, said.empty() ? "" : " ", entry.items.at(0).text, '/', entry.items.at(2).integer, '/',
                  entry.items.at(3).integer);
    }
    return said;
  }
};

struct ClaimCost : Pacer {
  void pace(size_t more) override { elements += more; }
  size_t elements = 0;
};

}  // namespace

TEST_CASE("XREADGROUP: CLAIM gives released entries first, then the longest idle ones, and then new ones") {
  ClaimedStream s(6);
  s.Line("xreadgroup group g c count 5 streams s >");
  s.now += 10;
  s.Line("xclaim s g c 0 1");
  s.Line("xnack s g fail ids 1 4");
  s.Line("xnack s g silent ids 1 2");
  s.now += 90;
  CHECK(s.claim("claim 101 count 1") == concat("4-0/", s.now, "/1"));
  CHECK(s.claim("claim 90") == concat("2-0/", s.now, "/0 3-0/100/1 5-0/100/1 1-0/90/2 6-0/0/0"));
  CHECK(s.claim("claim 1").empty());
  s.now += 1;
  CHECK(s.claim("claim 1 noack count 2") == "1-0/1/3 2-0/1/1");
  CHECK(s.Line("xpending s g").starts_with("*4\r\n:6\r\n"));
}

TEST_CASE("XREADGROUP: what CLAIM cannot fit into a reply stays idle") {
  ClaimedStream s(3);
  s.Line("xreadgroup group g c streams s >");
  s.now += 5;
  s.reply_bytes_max = 60;
  for (const std::string_view entry : {"1-0/5/1", "2-0/5/1", "3-0/5/1", ""}) CHECK(s.claim("claim 5") == entry);
}

TEST_CASE("XREADGROUP: CLAIM looks neither at young pending entries, nor again at removed ones") {
  ClaimedStream s(20'000);
  s.Line("xreadgroup group g c streams s >");
  const auto cost_of_claim = [&s](std::string_view options) {
    ClaimCost cost;
    s.pacer = &cost;
    s.claim(options);
    s.pacer = nullptr;
    return cost.elements;
  };
  s.now += 10;
  CHECK(cost_of_claim("claim 11") < 1000);
  s.Line("xtrim s maxlen 2");
  CHECK(cost_of_claim("claim 10 count 1") > 10'000);
  CHECK(cost_of_claim("claim 10 count 1") < 1000);
  CHECK(s.claim("claim 10").empty());
  CHECK(s.database.idle_since(protocol::slot_of("s"), "s", 0, "g") == s.now);
}

TEST_CASE("XREADGROUP: CLAIM finds an entry again that it has passed over", "[undo-wakes]") {
  ClaimedStream s(3);
  s.Line("xreadgroup group g c streams s >");
  s.now += 10;
  SECTION("its removal is rolled back") {
    const std::string removal = GENERATE("xdel s 1 2", "xtrim s maxlen 0");
    Undo undo;
    s.database.record(&undo);
    s.Line(removal);
    s.claim("claim 10");
    s.database.record(nullptr);
    s.database.roll_back(undo);
    CHECK(s.claim("claim 10") == "1-0/10/1 2-0/10/1 3-0/10/1");
  }
  SECTION("its id is used again") {
    s.Line("xtrim s maxlen 0");
    CHECK(s.claim("claim 10").empty());
    s.Line("xsetid s 1");
    s.Line("xadd s 2 f v");
    CHECK(s.claim("claim 10") == "2-0/10/1");
  }
  SECTION("another entry is given an earlier time") {
    s.Line("xdel s 1 2");
    CHECK(s.claim("claim 10") == "3-0/10/1");
    s.Line("xclaim s g c 0 3 idle 50");
    CHECK(s.claim("claim 10") == "3-0/50/3");
  }
}

TEST_CASE("XADD: says that it is not idempotent here") {
  Session session;
  for (const std::string_view line : {"xadd s idmp producer 1 * f v", "xadd s nomkstream idmpauto producer * f v"}) {
    CHECK(session.Line(line).starts_with("-ERR Chainring does not support idempotent XADD"));
  }
}

}  // namespace chainring::engine
