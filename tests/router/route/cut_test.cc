// The router passes the nodes' cut number on.
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

void send_cut_number(test::Rig& rig, MemberId from, protocol::Cut number) {
  std::string frame;
  protocol::append_frame(frame, {protocol::FrameType::cut, kWireVersion}, protocol::CutNumber{number}, {});
  rig.send(rig.link(from), frame);
}

}  // namespace

TEST_CASE("Router: a cut number that has risen reaches every node before the next request", "[one-cut]") {
  test::Rig rig;
  rig.publish(rig.table({1, 2}));
  const ConnId client = rig.connect();
  rig.request(client, {"SET", test::key_in(9000), "before"});
  CHECK(rig.cuts(2).empty());
  send_cut_number(rig, 1, 7);
  send_cut_number(rig, 2, 7);
  send_cut_number(rig, 2, 6);
  rig.request(client, {"SET", test::key_in(9000), "after"});
  CHECK(rig.requests(2).size() == 2);
  CHECK(rig.cuts(1) == test::Rig::Cuts{{7, 0}});
  CHECK(rig.cuts(2) == test::Rig::Cuts{{7, 1}});
  CHECK(rig.cuts(kNoMember).empty());
}

TEST_CASE("Router: a new link gets the cut number before the requests that have waited for it", "[one-cut]") {
  test::Rig rig;
  rig.publish(rig.table({1, 2}));
  rig.accept_links(false);
  rig.break_link(2);
  rig.request(rig.connect(), {"SET", test::key_in(9000), "v"});
  send_cut_number(rig, 1, 7);
  rig.accept_all();
  rig.advance(1000);
  CHECK(rig.requests(2).size() == 1);
  CHECK(rig.cuts(2) == test::Rig::Cuts{{7, 0}});
}

}  // namespace chainring::router
