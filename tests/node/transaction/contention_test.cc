// Many transactions wait for one key. These tests count their work, which must not grow with their number.
#include <string>
#include <vector>

#include "node/transaction/tasks.h"
#include "protocol/wire/flow_messages.h"
#include "tests/node/transaction/part.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

// Sends a script that increments a key of its own and then the key "shared". It names that key only if `declares`.
void send_contender(Scene& scene, ConnId router, uint64_t number, std::string_view home, bool declares,
                    std::optional<uint32_t> room = {}) {
  const std::string own = concat("own:", number);
  protocol::Request request;
  request.id = request.number = number;
  request.epoch = request.attempt = 1;
  request.slot = home.empty() ? static_cast<Slot>(number) : protocol::slot_of(home);
  request.flags = protocol::kRequestWrite | protocol::kRequestTransaction | protocol::kRequestSpans |
                  protocol::kRequestSingle | protocol::kRequestHeadAnswers;
  if (room) request.db = protocol::kFlowInDb;
  request.flow = {.client = static_cast<uint32_t>(number), .room = room.value_or(0)};
  const std::string_view script = "redis.call('incr', KEYS[1]) return redis.call('incr', 'shared')";
  scene.send(router, FrameType::request, request,
             work({declares ? Words{"EVAL", script, "2", own, "shared"} : Words{"EVAL", script, "1", own}}));
}

}  // namespace

TEST_CASE("TransactionLeader: scripts that wait for one key take one attempt and a few looks each", "[wake-next]") {
  const uint64_t scripts = GENERATE(uint64_t{10}, TransactionLeader::kAttemptsMax + 100);
  const std::string_view home = GENERATE("shared", "");
  Part part;
  REQUIRE(part.step(1, {"INCR", "shared"}) == ":1\r\n");
  const ConnId router = part.scene.router();
  for (uint64_t number = 1; number <= scripts; ++number) send_contender(part.scene, router, number, home, true);
  part.scene.settle();
  REQUIRE(part.scene.replies(router).empty());
  const TransactionLocks& locks = part.scene.node.store().locks();
  // Those with the same home wait for the first one, and then run in groups.
  const uint64_t attempts = home.empty() ? scripts : 2 + (scripts - 2) / GroupQueues::kMembersMax;
  REQUIRE(locks.waiting() == (home.empty() ? std::min<uint64_t>(scripts, TransactionLeader::kAttemptsMax) : 1));

  part.end(1, "shared", false);
  const Said replies = part.scene.replies(router);
  REQUIRE(replies.size() == scripts);
  CHECK(replies.back() == concat(scripts, " 0 1 :", scripts, "\r\n"));  // in the order of arrival
  CHECK(locks.looks() <= 10 * scripts);
  MetricsWriter metrics;
  part.scene.node.metrics(part.scene.now, metrics);
  CHECK_THAT(metrics.text(), Catch::Contains(concat("\nchainring_node_transaction_attempts_total ", attempts, '\n')));
  CHECK_THAT(metrics.text(), Catch::Contains("\nchainring_node_transaction_memory_bytes 0\n"));
}

TEST_CASE("TransactionLeader: scripts that wait for a key which they have not named take a few looks each",
          "[wake-next]") {
  constexpr uint64_t kScripts = 200;
  Part part;
  REQUIRE(part.step(1, {"INCR", "shared"}) == ":1\r\n");
  const ConnId router = part.scene.router();
  for (uint64_t number = 1; number <= kScripts; ++number) send_contender(part.scene, router, number, "", false);
  part.scene.settle();
  part.end(1, "shared", false);
  CHECK(part.scene.replies(router).size() == kScripts);
  CHECK(part.scene.say(part.client, "GET shared") == "$3\r\n200\r\n");
  CHECK(part.scene.node.store().locks().looks() <= 10 * kScripts);
}

TEST_CASE("TransactionLeader: only a few transactions with long replies are in flight at once", "[reply-room]") {
  Part part;
  REQUIRE(part.scene.say(part.client, "CONFIG SET maxmemory 32mb") == "+OK\r\n");
  REQUIRE(part.step(1, {"INCR", "shared"}) == ":1\r\n");
  const ConnId router = part.scene.router();
  const std::vector<uint64_t> ids = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10};
  for (const uint64_t number : ids) send_contender(part.scene, router, number, "", true, 1'000'000);
  part.scene.settle();
  CHECK(part.scene.node.store().locks().waiting() == 4);
  part.end(1, "shared", false);
  CHECK(part.scene.replies(router).size() == ids.size());
}

TEST_CASE("Tasks: one that sleeps does not look at its condition until it is woken", "[wake-next]") {
  Tasks tasks;
  size_t looks = 0;
  bool holds = false, has_ended = false;
  const auto sleep = [&](PacedFiber&) {
    tasks.park_until([&] {
      ++looks;
      return holds;
    });
  };
  const Tasks::Id id = tasks.start(sleep, [&] { has_ended = true; });
  size_t budget = SIZE_MAX;
  CHECK(tasks.run(budget));
  CHECK_FALSE(tasks.run(budget));
  const size_t before = looks;
  holds = true;
  CHECK_FALSE(tasks.run(budget));
  CHECK_FALSE(tasks.any_ready());
  CHECK(looks == before);
  tasks.wake(id);
  CHECK(tasks.any_ready());
  CHECK(tasks.run(budget));
  CHECK(has_ended);
  tasks.wake(id);
  CHECK_FALSE(tasks.any_ready());
}

TEST_CASE("Branch: a script's step waits for a transaction that has voted, until its own attempt has to vote",
          "[wait-for-voted]") {
  Part part;
  REQUIRE(part.vote(1, {"INCR", "a"}) == ":1\r\nyes");
  protocol::Step step{protocol::Step::Kind::run, protocol::slot_of("a"), 0, {"INCR", "a"}};
  step.in_script = true;
  CHECK(part.send_step(2, step).empty());
  CHECK(part.prepare(2) == "busy");
  CHECK(part.send_step(3, step).empty());
  CHECK_THAT(part.end(1, "a", true), Catch::Contains(":2\r\n"));
}

}  // namespace chainring::node::test
