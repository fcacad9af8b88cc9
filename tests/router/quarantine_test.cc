// Requests that have crashed a process.
#include <string>
#include <vector>

#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

// A router in front of a chain of two for all slots.
struct TwoCopies {
  using Words = std::vector<std::string_view>;

  TwoCopies() { rig.publish(rig.chain_table({1, 2})); }

  static protocol::CrashReport report_of(const Words& words) {
    const RequestDigest digest = session::digest_of(words);
    return {7, "node n1", std::string(digest.command), digest.hash, protocol::kQuarantineMs};
  }
  // The member reports the request, and then its link breaks.
  void crash(MemberId member, const Words& words) {
    rig.report_crash(member, report_of(words));
    rig.break_link(member);
  }
  // Who has got a request since the last call: 1, 2, or kNoMember for the leader.
  std::vector<MemberId> asked() {
    std::vector<MemberId> members;
    for (const MemberId member : {MemberId{1}, MemberId{2}, kNoMember}) {
      members.insert(members.end(), rig.requests(member).size(), member);
    }
    return members;
  }

  test::Rig rig;
  ConnId client = rig.connect();
  const std::string key = test::key_in(0);
};

}  // namespace

TEST_CASE("Router: a request that has crashed a process is not retried, and equal ones are refused", "[crash-once]") {
  TwoCopies cluster;
  test::Rig& rig = cluster.rig;
  const TwoCopies::Words poison = GENERATE(TwoCopies::Words{"SET", "a", "1"}, TwoCopies::Words{"GET", "a"},
                                           TwoCopies::Words{"EVAL", "return 1", "1", "lock:a"});
  rig.request(cluster.client, poison);
  const std::vector<MemberId> first = cluster.asked();
  REQUIRE(first.size() == 1);
  cluster.crash(first[0], poison);
  CHECK_THAT(rig.read(cluster.client), Catch::StartsWith("-TIMEOUT the outcome") && Catch::Contains("crashed node n1"));
  rig.publish(rig.chain_table({2}, 2));
  rig.request(cluster.client, poison);
  CHECK_THAT(rig.read(cluster.client), Catch::StartsWith("-QUARANTINED") && Catch::Contains("another 600 s"));
  rig.advance(1000);
  CHECK(cluster.asked().empty());
  CHECK(rig.router->outstanding() == 0);
}

TEST_CASE("Router: the other requests on the link of a crashed node are retried", "[crash-once]") {
  TwoCopies cluster;
  test::Rig& rig = cluster.rig;
  for (const std::string_view value : {"before", "poison", "after"})
    rig.request(cluster.client, {"SET", cluster.key, value});
  REQUIRE(rig.requests(1).size() == 3);
  cluster.crash(1, {"SET", cluster.key, "poison"});
  rig.publish(rig.chain_table({2}, 2));
  std::vector<std::string> retried;
  for (auto arrived = rig.requests(2); !arrived.empty(); arrived = rig.requests(2)) {
    for (const test::Arrived& one : arrived) {
      retried.push_back(one.args.back());
      rig.reply(2, one.header.id, "+OK\r\n", 2);
    }
  }
  CHECK(retried == std::vector<std::string>{"before", "after"});
  CHECK_THAT(rig.read(cluster.client), Catch::StartsWith("+OK\r\n-TIMEOUT") && Catch::EndsWith("\r\n+OK\r\n"));
}

TEST_CASE("Router: a crash is forwarded until the leader lists it, and the leader can lift it", "[crash-once]") {
  TwoCopies cluster;
  test::Rig& rig = cluster.rig;
  protocol::CrashReport report = TwoCopies::report_of({"GET", "a"});
  rig.report_crash(1, report);
  CHECK(rig.forwarded_crashes() == 1);
  rig.advance(250);
  CHECK(rig.forwarded_crashes() > 0);
  rig.share({.revision = 2, .crashes = {report}});
  rig.advance(250);
  CHECK(rig.forwarded_crashes() == 0);
  report.lifted = true;
  rig.share({.revision = 3, .crashes = {report}});
  rig.request(cluster.client, {"GET", "a"});
  CHECK(cluster.asked().size() == 1);
}

TEST_CASE("Router: a read at a silent member is not sent to the only other copy", "[crash-once]") {
  TwoCopies cluster;
  cluster.rig.request(cluster.client, {"GET", "a"});
  cluster.rig.advance(300);
  CHECK(cluster.asked().size() == 1);
}

TEST_CASE("Router: a crash over a later reply or a timeout blames the client's whole request", "[router-crash-once]") {
  using Words = TwoCopies::Words;
  test::Rig rig;
  rig.publish(rig.table({1}));
  const std::string long_key(kUnsharedBytesMax, 'k');
  const Words words =
      GENERATE(Words{"GET", "a"}, Words{"INCR", "a"}, Words{"EXISTS", "a", "b"}, Words{"DBSIZE"},
               Words{"TOUCH", "a", "long"}, Words{"RENAMENX", "a", "b"}, Words{"EVAL", "return 1", "0"});
  Words sent = words;
  std::ranges::replace(sent, std::string_view("long"), std::string_view(long_key));
  const bool times_out = GENERATE(false, true);
  CAPTURE(words, times_out);
  const ConnId client = rig.connect();
  rig.request(client, sent);
  RequestDigest blamed;
  rig.transport.on_output = [&](ConnId conn) {
    if (conn == client) blamed = Activity::request();
  };
  if (times_out) {
    rig.advance(20'000);
  } else {
    for (const MemberId member : {MemberId{1}, kNoMember}) {
      for (const test::Arrived& one : rig.requests(member)) rig.reply(member, one.header.id, ":1\r\n");
    }
    for (const test::ArrivedCall& call : rig.calls(1)) rig.answer(1, call, ":1\r\n");
  }
  rig.transport.on_output = nullptr;
  CHECK(blamed == session::digest_of(sent));
}

}  // namespace chainring::router
