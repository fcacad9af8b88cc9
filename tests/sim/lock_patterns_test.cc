// Scenes in which an operator changes a lock pattern while a holder renews its lock.
#include "tests/sim/scene.h"

#include <catch2/catch.hpp>

namespace chainring::sim {

TEST_CASE("Lock pattern: a holder renews its lock throughout a change, which succeeds only if the holder releases it",
          "[holders-served]") {
  const bool removes = GENERATE(false, true), releases = GENERATE(false, true), spans_slots = GENERATE(false, true);
  CAPTURE(removes, releases, spans_slots);
  Scene scene({.clients = 0, .node_clients = 0, .spanning_clients = 0});
  scene.wait([&] { return scene.is_whole("job:1"); });
  const auto ask = [&](const Command& command) { return scene.ask(1, {command}).value(); };
  if (removes) REQUIRE(ask({"RING", "LOCKS", "ADD", "job:**"}).integer == 1);
  REQUIRE(ask({"SET", "job:1", "ann", "NX", "PX", "150"}).text == "OK");
  const Command renewal = {"EVAL", "redis.call('EXISTS', KEYS[2]) return redis.call('PEXPIRE', KEYS[1], 150)", "2",
                           "job:1", spans_slots ? "elsewhere" : "{job:1}:helper"};

  const PipelineCaller& change = scene.begin(0, {{"RING", "LOCKS", removes ? "REMOVE" : "ADD", "job:**"}});
  for (int renewals = 0; releases ? renewals < 3 : !change.reply(); ++renewals) {
    scene.world().run_until(scene.world().now() + 20 * kMicrosPerMilli);
    REQUIRE(ask(renewal).integer == 1);
    REQUIRE(ask({"SET", "job:1", "bob", "NX"}).kind == protocol::ReplyValue::Kind::null);
  }
  CHECK(ask({"DELIFEQ", "job:1", "ann"}).integer == 1);
  scene.wait([&] { return change.reply().has_value(); });
  if (!releases) CHECK_THAT(change.reply().value().text, Catch::Contains("'job:1'"));
  CHECK(ask({"RING", "LOCKS", "LIST"}).items.empty() == (removes == releases));
}

}  // namespace chainring::sim
