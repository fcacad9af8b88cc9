// Which messages of the core wait for the disk, and which do not.
#include "raft/raft.h"
#include "tests/raft/core_group.h"

#include <catch2/catch.hpp>

namespace chainring::raft::testing {
namespace {

// An append for server 2 whose entries follow the founding entry.
Message append_for_two(ServerId from, Term term, std::vector<Entry> entries = {}) {
  Message m;
  m.from = from;
  m.to = 2;
  m.term = term;
  m.index = m.log_term = 1;
  m.entries = std::move(entries);
  return m;
}

// Checks that nothing leaves until the next batch is synced. Returns what leaves then.
std::vector<Message> messages_after_sync(Core& core) {
  CHECK(core.take_messages().empty());
  CHECK(core.take_ready().must_sync());
  CHECK(core.take_messages().empty());
  CHECK_FALSE(core.has_work());
  core.persisted();
  CHECK(core.has_work());
  return core.take_messages();
}

}  // namespace

TEST_CASE("Core.take_messages: requests for votes and votes leave after their sync", "[send-before-sync]") {
  CoreGroup group(3);
  group.time_out(1);
  group.flush(1);
  group.deliver(2);
  for (const Message& m : group.take(1)) group[1].step(m);
  REQUIRE(group[1].role() == Role::candidate);
  const std::vector<Message> requests = messages_after_sync(group[1]);
  REQUIRE(requests.size() == 2);
  CHECK(requests[0].type == MessageType::vote);

  SECTION("the term is new to the voter") {}
  SECTION("the voter has synced the term already") { group.add(2, HardState{2, kNobody}, group[2].log()); }
  group[2].step(requests[0]);
  const std::vector<Message> votes = messages_after_sync(group[2]);
  REQUIRE(votes.size() == 1);
  CHECK(votes[0].type == MessageType::vote_reply);
  CHECK_FALSE(votes[0].refused);
}

TEST_CASE("Core.take_messages: a sync that began before a vote does not release the vote", "[send-before-sync]") {
  CoreGroup group(3);
  Message request = append_for_two(1, 2);
  request.type = MessageType::vote_reply;  // it only brings the term
  group[2].step(request);
  REQUIRE(group[2].take_ready().hard_state == HardState{2, kNobody});
  request.type = MessageType::vote;
  group[2].step(request);
  group[2].persisted();
  CHECK(messages_after_sync(group[2]).size() == 1);
  CHECK(group[2].stable_hard_state() == HardState{2, 1});
}

TEST_CASE("Core.take_messages: nothing of a term leaves before the term is synced", "[send-before-sync]") {
  CoreGroup group(3);
  SECTION("the answer to a heartbeat") { group[2].step(append_for_two(1, 2)); }
  SECTION("the first append of the only voter, who needs no votes") {
    group.add(2, HardState{1, kNobody}, log_of(voters({2}, {3}), {1}));
    group.time_out(2);
    REQUIRE(group[2].role() == Role::leader);
  }
  const std::vector<Message> messages = messages_after_sync(group[2]);
  REQUIRE_FALSE(messages.empty());
  CHECK(messages[0].term == 2);
}

TEST_CASE("Core.take_messages: a leader sends entries before its sync, and counts itself after", "[send-before-sync]") {
  CoreGroup group(3);
  group.elect(1);
  const Index index = *group[1].propose("x");
  REQUIRE(group[1].take_ready().must_sync());
  const std::vector<Message> appends = group[1].take_messages();
  REQUIRE(appends.size() == 2);
  const auto acknowledge = [&](const Message& append) {
    group[append.to].step(append);
    for (const Message& m : group.flush(append.to).messages) group[1].step(m);
  };
  acknowledge(appends[0]);
  CHECK(group[1].committed() == index - 1);
  SECTION("its own disk completes the majority") { group[1].persisted(); }
  SECTION("the second follower completes the majority") { acknowledge(appends[1]); }
  CHECK(group[1].committed() == index);
  REQUIRE(group[1].next_to_apply() != nullptr);
  CHECK(group[1].next_to_apply()->data == "x");
}

TEST_CASE("Core.persisted: entries that were replaced during their sync do not count", "[send-before-sync]") {
  CoreGroup group(3);
  Core& core = group[2];
  core.step(append_for_two(1, 2, {entry(2, 2), entry(2, 3)}));
  REQUIRE(core.take_ready().entries_last == 3);
  core.step(append_for_two(3, 3, {entry(2, 2), entry(3, 3)}));
  core.persisted();
  CHECK(core.stable() == 2);
  const std::vector<Message> messages = messages_after_sync(core);
  CHECK(core.stable() == 3);
  REQUIRE(messages.size() == 1);  // server 1 must never hear that its entry 3 is here
  CHECK(messages[0].to == 3);
  CHECK(messages[0].index == 3);
}

TEST_CASE("Core.take_messages: a round of reads is answered during a sync, with the synced index", "[sync-beside]") {
  CoreGroup group(3);
  group.elect(1);
  const Index index = *group[1].propose("x");
  REQUIRE(group[1].read(7).ok());
  group.flush(1);
  for (const Message& m : group.take(2)) group[2].step(m);
  REQUIRE(group[2].take_ready().must_sync());
  for (const Message& m : group[2].take_messages()) group[1].step(m);
  CHECK(group[1].take_reads().confirmed == std::vector<uint64_t>{7});
  CHECK(group[1].committed() == index - 1);
  CHECK(group[2].take_messages().empty());
  group[2].persisted();
  for (const Message& m : group[2].take_messages()) group[1].step(m);
  CHECK(group[1].committed() == index);
}

TEST_CASE("Core.take_messages: the messages that wait for a hanging disk are bounded", "[sync-beside]") {
  constexpr uint64_t kRounds = 1000;
  CoreGroup group(3);
  Message append = append_for_two(1, 2, {entry(2, 2)});
  for (append.round = 1; append.round <= kRounds; ++append.round) {
    group[2].step(append);
    REQUIRE(group[2].take_messages().empty());
  }
  const std::vector<Message> messages = messages_after_sync(group[2]);
  REQUIRE_FALSE(messages.empty());
  CHECK(messages.size() < kRounds / 2);
  CHECK(messages.back().round == kRounds);
  CHECK(messages.back().index == 2);
}

}  // namespace chainring::raft::testing
