// Servers whose disks go back to an earlier state.
#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "base/time.h"
#include "base/world/background_disk.h"
#include "raft/message.h"
#include "raft/pace.h"
#include "raft/raft.h"
#include "raft/storage/mark_file.h"
#include "raft/types.h"
#include "tests/raft/core_group.h"
#include "tests/support/sim_disk.h"

namespace chainring::raft::testing {
namespace {

// Server 1 leads at first.
class MarkedGroup : public CoreGroup {
 public:
  explicit MarkedGroup(size_t size, bool has_marks = true) : CoreGroup(size) {
    for (ServerId id = 1; id <= size; ++id) all.push_back(id);
    if (has_marks) allow_marks();
    elect(1);
    run(all, 2 * kHeartbeatUs);
  }

  // Time passes for these servers, and they reach only each other. Their clocks tick in the given order.
  void run(const std::vector<ServerId>& running, Micros length = 10 * kElectionUs) {
    const auto runs = [&](ServerId id) { return std::ranges::count(running, id) != 0; };
    for (Micros passed = 0; passed < length; passed += kHeartbeatUs) {
      for (const ServerId id : running) {
        elapse(id, kHeartbeatUs);
        flush(id);
        settle([&](const Message& m) { return runs(m.from) && runs(m.to); });
      }
    }
  }
  void commit(const std::vector<ServerId>& running, const std::string& data) {
    const ServerId leader = leader_among(running);
    REQUIRE(leader != kNobody);
    REQUIRE((*this)[leader].propose(data).ok());
    run(running, 3 * kHeartbeatUs);
    for (const ServerId id : running) REQUIRE(has(id, data));
  }
  ServerId leader_among(const std::vector<ServerId>& running) {
    const auto found = std::ranges::find_if(running, [this](ServerId id) { return (*this)[id].leading(); });
    return found == running.end() ? kNobody : *found;
  }
  bool has(ServerId id, const std::string& data) { return std::ranges::count(applied[id], data) == 1; }

  std::vector<ServerId> all;
};

TEST_CASE("Rollback: a server that went back catches up, and counts again", "[rollback-noticed][doubt-until-safe]") {
  const ServerId restored = GENERATE(1, 2);
  const bool leader_restarts = GENERATE(false, true);
  const int times = GENERATE(1, 2);
  MarkedGroup group(3);
  const CoreGroup::Stored old = group.stored(restored);
  group.commit(group.all, "forgotten");
  for (int time = 0; time < times; ++time) {
    group.put_back(restored, old);
    if (leader_restarts) group.restart(1);
    group.run(group.all);
    CHECK(group.has(restored, "forgotten"));
    CHECK(group[restored].is_up_to_date());
  }
  group.run({1, 2});
  group.commit({1, 2}, "without the third");
}

TEST_CASE("Rollback: a server that went back helps no server to lead that lacks entries", "[doubt-until-safe]") {
  const bool is_five = GENERATE(false, true);
  const bool all_restart = GENERATE(false, true);
  const ServerId restored = GENERATE(1, 2);
  MarkedGroup group(is_five ? 5 : 3);
  const CoreGroup::Stored old = group.stored(restored);
  group.commit(group.all, "heard by all");
  group.commit(is_five ? std::vector<ServerId>{1, 2, 5} : std::vector<ServerId>{1, 2}, "on a bare majority");
  group.put_back(restored, old);
  const auto running = is_five ? std::vector<ServerId>{3, 4, restored} : std::vector<ServerId>{3, restored};
  for (int round = 0; round < 2; ++round) {
    for (const ServerId id : running) {
      if (all_restart) group.restart(id);
    }
    group.run(running, 40 * kElectionUs);
    CHECK(group[restored].went_back());
    CHECK(group.leader_among(running) == kNobody);
  }
  group.run(group.all);
  for (const ServerId id : group.all) CHECK(group.has(id, "on a bare majority"));
  CHECK_FALSE(group[restored].is_in_doubt());
}

TEST_CASE("Rollback: a server that has just started waits for one that knows more", "[rollback-noticed]") {
  MarkedGroup group(3);
  const CoreGroup::Stored old = group.stored(2);
  group.commit({1, 2}, "unknown to the third");
  group.put_back(2, old);
  group.restart(1);
  group.elapse(2, kElectionUs);
  group.time_out(3);
  group.settle([](const Message& m) { return m.from != 1 && m.to != 1; });
  CHECK(group[3].role() != Role::leader);
  group.run(group.all);
  for (const ServerId id : group.all) CHECK(group.has(id, "unknown to the third"));
}

TEST_CASE("Rollback: a deposed leader gets no majority from a server that has forgotten a term", "[doubt-until-safe]") {
  MarkedGroup group(3);
  const CoreGroup::Stored old = group.stored(2);
  group.run({3, 2});
  group.commit({2, 3}, "of the later term");
  group.put_back(2, old);
  REQUIRE(group[1].leading());
  const Index index = *group[1].propose("of the earlier term");
  REQUIRE(group[1].read(7).ok());
  group.run({1, 2}, kElectionUs / 2);
  CHECK(group[1].committed() < index);
  group.run(group.all);
  CHECK(group.has(1, "of the later term"));
}

TEST_CASE("Rollback: a forgotten vote or term is noticed", "[rollback-noticed]") {
  MarkedGroup group(3);
  const Term term = group[2].term();
  CoreGroup::Stored old = group.stored(2);
  if (GENERATE(false, true)) old.hard_state = {term + 1, kNobody};
  group.elapse(2, kElectionUs);
  group.time_out(3);
  group.settle([](const Message& m) { return m.from != 1 && m.to != 1 && m.type != MessageType::append; });
  REQUIRE(group.stored(2).hard_state == HardState{term + 1, 3});
  group.put_back(2, old);
  group.run({3, 2}, kHeartbeatUs);
  CHECK(group[2].went_back());
  group.run(group.all);
  CHECK_FALSE(group[2].is_in_doubt());
}

TEST_CASE("Rollback: in a group of five, the doubt lasts until every voter has answered", "[doubt-until-safe]") {
  MarkedGroup group(5);
  const CoreGroup::Stored old = group.stored(2);
  group.commit(group.all, "forgotten");
  group.put_back(2, old);
  group.run({1, 2, 3, 4});
  group.commit({1, 2, 3, 4}, "by the other three");
  CHECK(group[2].went_back());
  CHECK_FALSE(group[2].is_up_to_date());
  CHECK_FALSE(group[1].has_caught_up(2));
  group.run(group.all);
  CHECK(group[2].is_up_to_date());
}

TEST_CASE("Rollback: the doubt lasts until the log is back", "[doubt-until-safe]") {
  MarkedGroup group(3);
  const CoreGroup::Stored old = group.stored(2);
  group.commit(group.all, "forgotten");
  group.put_back(2, old);
  for (int round = 0; round < 5; ++round) {
    group.elapse(1, kHeartbeatUs);
    group.flush(1);
    REQUIRE(group[1].read(round).ok());
    group.settle([](const Message& m) {
      if (m.to == 2) CHECK(m.doubt == 0);  // the leader does not end it
      return m.to != 2 || m.entries.empty();
    });
  }
  CHECK(group[2].went_back());
}

TEST_CASE("Rollback: when most servers went back, all together elect the longest log", "[doubt-until-safe]") {
  MarkedGroup group(3);
  const CoreGroup::Stored of_first = group.stored(1), of_second = group.stored(2);
  group.commit(group.all, "kept by one");
  group.put_back(1, of_first);
  group.put_back(2, of_second);
  group.run(group.all);
  for (const ServerId id : group.all) CHECK((group.has(id, "kept by one") && group[id].is_up_to_date()));
}

TEST_CASE("Rollback: a bare majority starts again after an ordinary restart", "[doubt-until-safe]") {
  MarkedGroup group(3);
  group.commit(group.all, "before");
  for (const ServerId id : group.all) group.restart(id);
  group.run({2, 3}, 7 * kElectionUs);
  group.commit({2, 3}, "after");
}

TEST_CASE("Rollback: without marks, the leader still sends the forgotten entries again", "[rollback-noticed]") {
  MarkedGroup group(3, false);
  const CoreGroup::Stored old = group.stored(2);
  group.commit(group.all, "forgotten");
  group.put_back(2, old);
  group.run(group.all);
  CHECK(group.has(2, "forgotten"));
  CHECK(group[2].guard().marks().empty());
}

TEST_CASE("Pace: a log lags from when it last had what it should", "[laggards-named]") {
  Pace pace;
  pace.note(5, 5, 10);
  pace.note(5, 6, 20);
  pace.note(5, 7, 30);
  CHECK(pace.lag(100) == 90);
  pace.note(6, 8, 100);
  CHECK(pace.lag(100) == 80);
  pace.note(8, 8, 110);
  CHECK(pace.lag(110) == 0);
}

TEST_CASE("MarkFile: a torn write leaves the marks of the write before it", "[rollback-noticed]") {
  chainring::testing::SimDisk disk;
  ImmediateDisk thread(disk);
  const std::vector<Mark> first = {{2, 3, 4, true}}, second = {{2, 3, 9, true}};
  for (const auto& marks : {first, second}) {
    MarkFile file(thread, kElectionUs);
    REQUIRE(file.load(disk).ok());
    REQUIRE(file.keep(marks, 1, 0).ok());
    CHECK(file.next_tick(1) == kNever);
    CHECK(file.next_tick(2) == kElectionUs);
  }
  CHECK(*MarkFile(thread, kElectionUs).load(disk) == std::vector<Mark>{first[0], second[0]});
  std::string bytes = disk.contents("marks");
  bytes[4096 + 20] ^= 1;
  disk.replace_contents("marks", bytes);
  CHECK(*MarkFile(thread, kElectionUs).load(disk) == first);
}

}  // namespace
}  // namespace chainring::raft::testing
