#include "base/text.h"
#include "tests/router/rig.h"
#include "tests/support/fake_stopwatch.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

// The client "reports" has one request in flight, and "web" has three that wait behind it.
struct TwoSuspects {
  explicit TwoSuspects(const test::RigOptions& options = {}) : rig(options) {
    rig.accept_all();
    rig.publish(rig.table({1}));
    rig.send(rig.connect(), "CLIENT SETNAME reports\r\nLREM a 0 private\r\n");
    rig.send(rig.connect(), "CLIENT SETNAME web\r\nINCR {a}1\r\nINCR {a}2\r\nINCR {a}3\r\n");
    sent = rig.requests(1);
    REQUIRE(sent.size() == 4);
    rig.log.on_line = [this](std::string_view line) { lines.emplace_back(line); };
  }
  void node_says(protocol::FrameType type, const auto& message) {
    std::string bytes;
    protocol::append_frame(bytes, {type, kWireVersion}, message, {});
    rig.send(rig.link(1), bytes);
  }
  void first_ran(Micros duration) {
    node_says(protocol::FrameType::ran_long,
              protocol::RanLong{sent[0].header.id, protocol::kWholeRequest, 15495, duration, sent[0].args});
  }
  std::string slow_log() {
    const ConnId client = rig.connect();
    rig.request(client, {"SLOWLOG", "GET"});
    rig.say(1, {.kind = protocol::BetweenRouters::Kind::passed, .call = rig.said(1).back().message.call});
    return rig.read(client);
  }

  std::vector<std::string> lines;
  test::Rig rig;
  std::vector<test::Arrived> sent;
};

}  // namespace

TEST_CASE("Culprits: SLOWLOG has what ran long, and not what waited", "[slow-is-execution]") {
  TwoSuspects two;
  two.rig.advance(30);
  for (int part = 0; part < 3; ++part) two.first_ran(7000);
  for (const test::Arrived& request : two.sent) two.rig.reply(1, request.header.id, ":1\r\n");
  two.first_ran(7000);  // it is no longer in flight
  CHECK_THAT(two.slow_log(), Catch::StartsWith("*1\r\n") && Catch::Contains(":21000\r\n*4\r\n$4\r\nLREM") &&
                                 Catch::Contains("reports at "));
}

TEST_CASE("Culprits: the log names the client that overloads a node, once and without values", "[overload-named]") {
  TwoSuspects two({.settings = {{Setting::slowlog_log_slower_than, "-1"}}});
  protocol::Overloaded said;
  std::string culprit = "(reports)";
  SECTION("its commands have run long") { two.first_ran(900'000); }
  SECTION("its command still runs") { said.running = two.sent[0].header.id; }
  SECTION("no command is long") { culprit = "(web)"; }
  for (int again = 0; again < 2; ++again) two.node_says(protocol::FrameType::overloaded, said);
  REQUIRE(two.lines.size() == 1);
  CHECK_THAT(two.lines[0], Catch::Contains(culprit) && Catch::Contains("slot 15495") && !Catch::Contains("private"));
}

TEST_CASE("Culprits: a router reports its own overload while that lasts", "[overload-named]") {
  TwoSuspects two({.settings = {{Setting::request_timeout_ms, "60000"}}});
  const auto seconds_after = [&](Millis time, Micros cpu_per_second) {
    const test::FakeStopwatch clock(0, cpu_per_second);
    two.rig.advance(time);
    return two.rig.subscriptions().back().overload.seconds;
  };
  CHECK(seconds_after(2000, kMicrosPerSecond) == 0);
  CHECK(seconds_after(3000, kMicrosPerSecond) >= 3);
  CHECK(seconds_after(1500, kMicrosPerSecond / 2) == 0);
  REQUIRE(two.lines.size() == 1);
  CHECK_THAT(two.lines[0], Catch::Contains("this process is overloaded") && Catch::Contains("(web)"));
}

}  // namespace chainring::router
