// A router whose paths to the nodes are cut, or drop large packets.
#include <string>

#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::test {
namespace {

struct ThreeZones : Rig {
  ThreeZones() {
    lease = 300 * kMicrosPerMilli;
    auto map = chain_table({1, 2, 3});
    for (auto& member : map.members) member.failure_zone = member.name;
    publish(map);
    advance(1000);
  }
  void receive(ConnId conn, protocol::FrameType type, const auto& message) {
    std::string bytes;
    protocol::append_frame(bytes, {type, kWireVersion}, message, {});
    transport.receive(conn, bytes);
    turn();
  }
  void list_another_router() {
    receive(leader(), protocol::FrameType::routers, protocol::RouterList{true, {{"127.0.0.9", 9999}}});
  }
  void break_mtu(MemberId member) {
    drops_large_packets.insert(static_cast<uint16_t>(kNodePort + member));
    stop_reading(member);
  }
  [[nodiscard]] bool is_ready() const { return router->readiness({now(), 0}).ok(); }
};

}  // namespace

TEST_CASE_METHOD(ThreeZones, "Router: a direct path that still drops large packets gets no request",
                 "[large-packets]") {
  break_mtu(1);
  advance(1000);
  CHECK(carrier(1) != kNodePort + 1);
  while (carrier(1) != kNodePort + 1) advance(50);
  const ConnId direct = link(1);
  request(connect(), {"SET", "k", "v"});
  CHECK(transport.unsent(direct) == 0);
  advance(300);
  CHECK(requests(1).size() == 1);

  drops_large_packets.clear();
  advance(61'000);
  CHECK(carrier(1) == kNodePort + 1);
}

TEST_CASE_METHOD(ThreeZones, "Router: uses paths that drop large packets only if no router does better",
                 "[large-packets]") {
  verdict = {.state = protocol::Readiness::State::misses_node, .member = 1};
  drops_large_packets = {kNodePort + 2, kNodePort + 3};
  break_mtu(1);
  advance(3000);
  CHECK(subscriptions().back().unlinked_members.size() == 3);
  verdict = {};
  advance(2000);
  CHECK(subscriptions().back().unlinked_members.empty());
}

TEST_CASE_METHOD(ThreeZones, "Router: leaves a link on which the node hears nothing", "[one-way-silence]") {
  const ConnId before = link(1);
  receive(before, protocol::FrameType::unheard, protocol::Unheard{lease});
  CHECK(link(1) == before);
  receive(before, protocol::FrameType::unheard, protocol::Unheard{2 * lease});
  CHECK(link(1) != before);
}

TEST_CASE_METHOD(ThreeZones, "Router: without a leader it is unready only when it is cut off", "[cut-off-router]") {
  const bool has_other = GENERATE(true, false);
  if (has_other) list_another_router();
  leader_answers = false;
  accept_links(false);
  advance(2000);
  CHECK(is_ready());
  cut(2);
  advance(1000);
  CHECK(is_ready());
  const bool crashes = GENERATE(true, false);
  crashes ? break_link(3) : cut(3);
  advance(1000);
  CHECK(is_ready() == (crashes || !has_other));
}

TEST_CASE_METHOD(ThreeZones, "Router: does not serve Sentinel clients while another one does better",
                 "[sentinel-health]") {
  verdict = {.state = protocol::Readiness::State::misses_node, .member = 1};
  advance(500);
  CHECK(subscriptions().back().serves);
  advance(500);
  CHECK_FALSE(subscriptions().back().serves);
  verdict = {};
  advance(300);
  CHECK(subscriptions().back().serves);
}

}  // namespace chainring::test
