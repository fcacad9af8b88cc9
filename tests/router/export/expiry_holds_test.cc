// RING EXPIRY at a router. The test plays one node and the coordinators' leader.
#include "protocol/command/backup.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

struct HoldingRouter {
  HoldingRouter() {
    rig.publish(rig.table({1}));
    client = rig.connect();
  }
  // Answers what comes within this time.
  void serve(Millis duration) {
    while (duration > 0) {
      bool any = false;
      for (const MemberId member : {kNoMember, MemberId{1}}) {
        for (const test::Arrived& asked : rig.requests(member)) {
          any = true;
          const std::string& word = asked.args.at(2);  // a verb, or a slot
          ++asked_for[word];
          const auto special = replies.find(word);
          rig.reply(member, asked.header.id, special == replies.end() ? "+OK\r\n" : special->second);
        }
      }
      if (any) continue;
      rig.advance(1);
      --duration;
    }
  }
  std::string ask(std::string_view verb, Millis duration = 10) {
    rig.send(client, concat("RING EXPIRY ", verb, "\r\n"));
    serve(duration);
    return rig.read(client);
  }
  // Whether the router has stopped renewing.
  bool is_silent() {
    serve(500);
    asked_for.clear();
    serve(1000);
    return asked_for.empty();
  }

  test::Rig rig{{.settings = {{Setting::request_timeout_ms, "200"}}}};
  ConnId client = kNoConn;
  std::map<std::string, std::string> replies;  // by verb or slot; all others get OK
  std::map<std::string, int> asked_for;
};

TEST_CASE_METHOD(HoldingRouter, "ExpiryHolds: passed deadlines are kept only when every slot is purged",
                 "[hold-purges]") {
  replies["16000"] = "-TRYAGAIN not yet\r\n";
  CHECK(ask("HOLD", 1000).empty());
  CHECK(asked_for["KEEP"] == 0);
  CHECK(asked_for["RENEW"] >= 3);
  SECTION("the slot gets there") {
    replies.clear();
    serve(50);
    CHECK(rig.read(client) == "+OK\r\n");
    CHECK(asked_for["KEEP"] == 1);
    CHECK(asked_for.size() == kSlotCount + 3);
  }
  SECTION("it never does") {
    serve(2000);
    CHECK(rig.read(client) == "-ERR expiry could not be held, because slot 16000 answers: TRYAGAIN not yet\r\n");
    CHECK(asked_for["END"] == 1);
    CHECK(is_silent());
  }
}

TEST_CASE_METHOD(HoldingRouter, "ExpiryHolds: a hold is renewed until its client ends it or is gone",
                 "[import-holds-expiry]") {
  REQUIRE(ask("HOLD") == "+OK\r\n");
  replies["RENEW"] = test::kDown;
  serve(1000);
  replies.clear();
  serve(1000);
  CHECK(asked_for["RENEW"] >= 7);
  CHECK(ask("CHECK") == "+OK\r\n");
  CHECK(ask("HOLD").starts_with("-ERR this connection has a hold on expiry already"));
  CHECK(asked_for["END"] == 0);
  SECTION("RESUME") {
    CHECK(ask("RESUME") == "+OK\r\n");
    CHECK(ask("CHECK") == "-ERR this connection has no hold on expiry\r\n");
  }
  SECTION("the connection closes") {
    rig.transport.disconnect(client);
    serve(300);
  }
  CHECK(asked_for["END"] >= 1);
  CHECK(is_silent());
}

TEST_CASE_METHOD(HoldingRouter, "ExpiryHolds: CHECK and RESUME report a gap", "[import-holds-expiry]") {
  REQUIRE(ask("HOLD") == "+OK\r\n");
  protocol::TableMessage table = rig.table({1});
  std::string cause;
  SECTION("the hold has lapsed") {
    replies["RENEW"] = replies["END"] = protocol::error_reply(protocol::kHoldHasLapsed);
    CHECK(is_silent());
    cause = "not renewed in time";
  }
  SECTION("slots have lost their keys") {
    table.last_loss = rig.next_version();
    cause = "lost their keys";
  }
  SECTION("the cluster was recovered") {
    ++table.generation;
    cause = "recovered";
  }
  rig.publish(table);
  CHECK_THAT(ask("CHECK"), Catch::StartsWith("-ERR ") && Catch::Contains(cause));
  CHECK_THAT(ask("RESUME"), Catch::StartsWith("-ERR ") && Catch::Contains(cause));
}

TEST_CASE_METHOD(HoldingRouter, "ExpiryHolds: HOLD waits as long as the hold of a dead router can last") {
  replies["STOP"] = protocol::error_reply(protocol::kExpiryIsHeld);
  CHECK(ask("HOLD", 6000).empty());
  std::string expected = replies["STOP"];
  SECTION("the other hold goes on") {}
  SECTION("it runs out") {
    replies.clear();
    expected = "+OK\r\n";
  }
  serve(1500);
  CHECK(rig.read(client) == expected);
}

TEST_CASE_METHOD(HoldingRouter, "ExpiryHolds: wrong requests do not reach the coordinators") {
  for (const char* verb : {"CHECK", "RESUME", "HOLD 5", "KEEP 1 1000", "WAIT"}) CHECK(ask(verb).starts_with("-ERR "));
  rig.send(client, "MULTI\r\n");
  CHECK(ask("HOLD") == "+OK\r\n-ERR Command not allowed inside a transaction\r\n");
  CHECK(asked_for.empty());
}

}  // namespace
}  // namespace chainring::router
