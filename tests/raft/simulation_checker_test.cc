// The simulation's checker finds messages that leave too early, and restarts that have lost what was durable.
#include "tests/raft/simulation_checker.h"

#include "tests/raft/core_group.h"

#include <catch2/catch.hpp>

namespace chainring::raft::testing {

TEST_CASE("Checker.sent: a message is a violation before its sync, and none after it", "[send-before-sync]") {
  CoreGroup group(3);
  Core& core = group[2];
  Message received;
  received.from = 1;
  received.to = 2;
  received.term = 2;
  received.index = received.log_term = 1;
  std::string expected;
  SECTION("a vote") {
    received.type = MessageType::vote;
    expected = "server 2: a vote for 1 in term 2 left before its sync";
  }
  SECTION("a request for votes") {
    received.type = MessageType::timeout_now;
    expected = "server 2: a vote for 2 in term 3 left before its sync";
  }
  SECTION("the answer to a heartbeat") { expected = "server 2: a message of term 2 left before the term's sync"; }
  SECTION("an acknowledgement") {
    core.step(received);
    group.flush(2);
    received.entries = {entry(2, 2)};
    expected = "server 2: acknowledged entry 2 before its sync";
  }
  core.step(received);
  Checker early;
  early.turned(2, core);
  const Message message = group.flush(2).messages.at(0);
  Checker in_time;
  in_time.turned(2, core);
  early.sent(message);
  in_time.sent(message);
  CHECK(early.violation() == expected);
  CHECK(in_time.ok());
}

TEST_CASE("Checker.started: a restart may lose an entry before its sync, and not after it") {
  for (const bool synced : {false, true}) {
    CoreGroup group(3);
    Message append;
    append.from = 1;
    append.to = 2;
    append.term = append.index = append.log_term = 1;
    append.entries = {entry(1, 2)};
    group[2].step(append);
    if (synced) group.flush(2);
    Checker checker;
    checker.crashing(2, group[2]);
    group.add(2, HardState{1, kNobody}, log_of(voters({1, 2, 3}), {1}));
    checker.started(2, group[2]);
    CHECK(checker.violation() == (synced ? "server 2: durability: entry 2 was on disk before the crash" : ""));
  }
}

}  // namespace chainring::raft::testing
