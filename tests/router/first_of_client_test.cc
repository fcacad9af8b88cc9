// What a router tells a head about the earlier writes of a client [unchanged-waits-alone].
#include <string>
#include <vector>

#include "base/release.h"
#include "base/text.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

struct FirstWriteRig : test::Rig {
  explicit FirstWriteRig(const test::RigOptions& options = {}) : Rig(options) { publish(table({1})); }

  // Returns whether the write is marked as the first of its client.
  bool write(ConnId client) {
    send(client, "DEL k\r\n");
    last = requests(1).at(0);
    return (last.header.flags & protocol::kFirstOfClient) != 0;
  }

  test::Arrived last;
};

TEST_CASE_METHOD(FirstWriteRig, "Router: a write is the first of its client until that has an unanswered one",
                 "[unchanged-waits-alone][client-order]") {
  const ConnId one = connect(), other = connect();
  CHECK(write(other));
  CHECK(write(one));
  const test::Arrived first = last;
  CHECK_FALSE(write(one));
  commit(1, {first, last}, ":1\r\n");
  CHECK(write(one));
}

TEST_CASE_METHOD(FirstWriteRig, "Router: no write is the first of its client while an outcome is unknown",
                 "[unchanged-waits-alone]") {
  const ConnId client = connect();
  CHECK(write(client));
  advance(3010);
  REQUIRE(read(client) == test::kUnknown);
  CHECK_FALSE(write(client));
  reply(1, last.header.id, ":0\r\n");
  CHECK(write(client));
}

TEST_CASE("Router: no write is the first of its client before the upgrade is finished", "[unchanged-waits-alone]") {
  FirstWriteRig rig({.cluster_version = kGrowthVersion - 1});
  CHECK_FALSE(rig.write(rig.connect()));
}

}  // namespace
}  // namespace chainring::router
