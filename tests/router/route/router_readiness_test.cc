// What a router makes of the leader's verdicts.
#include "router/route/router_readiness.h"

#include <string>

#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::test {

TEST_CASE("RouterReadiness: a router falls back only when the verdict lasts", "[ready-router]") {
  using Verdict = protocol::Readiness::State;
  using enum router::RouterReadiness::Reach;
  constexpr Micros kLease = 1000;
  const ring::Table table = *ring::Table::from_message(Rig().table({1, 2}));
  const protocol::Grant ready{.lease_us = kLease};
  const protocol::Grant misses{.lease_us = kLease, .readiness = {.state = Verdict::misses_node, .member = 2}};
  router::RouterReadiness readiness;
  readiness.on_grant({.lease_us = kLease, .readiness = {Verdict::undecided}}, 0);
  CHECK_FALSE(readiness.status(table, enough, 0).ok());
  readiness.on_grant(misses, 0);
  CHECK_FALSE(readiness.status(table, enough, 0).ok());  // a new router gets no such patience
  readiness.on_grant(ready, 0);
  CHECK_FALSE(readiness.status(ring::Table(), enough, 0).ok());
  readiness.on_grant(misses, 2 * kLease);
  CHECK(readiness.status(table, enough, 2 * kLease).ok());
  readiness.on_grant(misses, 3 * kLease);
  CHECK_THAT(std::string(readiness.status(table, enough, 3 * kLease).message()),
             Catch::Contains(table.member(2)->name));

  // Without a leader, the router cannot compare itself with others.
  CHECK(readiness.status(table, enough, 6 * kLease).ok());
  CHECK_FALSE(readiness.status(table, no_node, 6 * kLease).ok());
}

TEST_CASE("Router: the leader is told of the members without a link") {
  Rig rig;
  rig.publish(rig.table({1, 2}));
  rig.advance(200);
  CHECK(rig.subscriptions().back().unlinked_members.empty());
  rig.accept_links(false);
  rig.break_link(2);
  rig.advance(200);
  CHECK(rig.subscriptions().back().unlinked_members == std::vector<MemberId>{2});
}

}  // namespace chainring::test
