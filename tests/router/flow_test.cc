// What the router does about requests that it has sent, when replies are long, nodes are busy or clients leave.
#include "base/text.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

struct FlowRig : test::Rig {
  // Its clients have a budget of 8 MiB.
  FlowRig() : Rig({.settings = {{Setting::maxmemory, "auto"}}, .memory_bytes = kOtherProcessBaseBytes + (32 << 20)}) {
    lease = 500 * kMicrosPerMilli;
    publish(table({1, 2}));
  }
  ConnId get(Slot first, Slot count) {
    const ConnId client = connect();
    for (Slot slot = first; slot < first + count; ++slot) request(client, {"GET", test::key_in(slot)});
    return client;
  }
  void switch_sharding_off() {
    protocol::TableMessage unsharded = table({1, 2});
    unsharded.rules = {std::string(protocol::kUnshardedRule)};
    publish(unsharded);
  }
  void stay_busy(MemberId member, Millis duration) {
    std::string frame;
    protocol::append_frame(frame, {protocol::FrameType::busy, kWireVersion}, protocol::Ping{}, {});
    for (; duration > 0; duration -= 20) {
      send(link(member), frame);
      advance(20);
    }
  }

  const std::string page = concat("$1000000\r\n", std::string(1'000'000, 'v'), "\r\n");
};

TEST_CASE_METHOD(FlowRig, "ReplyFlow: a node holds what exceeds the window, until the client reads", "[late-window]") {
  const ConnId client = get(0, 60);
  const auto asked = requests(1);
  size_t answered = 0;
  const auto answer_released = [&] {
    for (; answered < asked.size() && !held.contains(asked[answered].header.id); advance(1))
      reply(1, asked[answered++].header.id, page);
  };
  answer_released();
  CHECK(answered <= 5);
  request(client, {"GET", "later"});
  advance(10'000);
  CHECK(router->outstanding() == asked.size() - answered);

  SECTION("it reads") {
    size_t received = 0;
    for (int round = 0; round < 60; ++round, answer_released()) {
      received += read(client).size();
      advance(10);
    }
    CHECK(received == asked.size() * page.size());
    CHECK(transport.reading(client));
  }
  SECTION("it leaves") {
    transport.disconnect(client);
    advance(10);
    CHECK(abandoned.size() == asked.size() - answered);
  }
  SECTION("another client waits for one of its slots") {
    request(connect(), {"SET", test::key_in(50), "v"});
    bounce(1, requests(1).at(0).header.id);
    CHECK(read(client).size() == answered * page.size());
    advance(10);
    CHECK_FALSE(held.contains(asked[50].header.id));
    CHECK(held.contains(asked[49].header.id));
  }
}

TEST_CASE_METHOD(FlowRig, "ReplyFlow: a small request passes many readers of one long value", "[link-window]") {
  for (int reader = 0; reader < 50; ++reader) get(0, 1);
  get(1, 1);
  const auto asked = requests(1);
  stay_busy(1, 100);
  reply(1, asked[0].header.id, page);
  CHECK(held.size() > 40);
  CHECK_FALSE(held.contains(asked[1].header.id));
  CHECK_FALSE(held.contains(asked.back().header.id));
  advance(1000);  // the released ones wait for something else
  CHECK(held.empty());
}

TEST_CASE_METHOD(FlowRig, "ReplyFlow: a write that would take many held ones along is held as it is sent",
                 "[link-window]") {
  for (int writer = 0; writer < 50; ++writer) request(connect(), {"GETDEL", test::key_in(0)});
  const ConnId late = connect();
  const uint64_t first = requests(1).at(0).header.id;
  stay_busy(1, 100);
  reply(1, first, page);
  request(late, {"SET", test::key_in(0), "v"});  // before the next review is due
  const uint64_t last = requests(1).at(0).header.id;
  CHECK(held.contains(last));
}

TEST_CASE_METHOD(FlowRig, "ReplyFlow: a small write that moves to the only slot passes scripts", "[link-window]") {
  request(connect(), {"SET", test::key_in(1), "v"});
  const uint64_t first_try = requests(1).at(0).header.id;
  switch_sharding_off();
  for (int script = 0; script < 20; ++script) request(connect(), {"EVAL", "x", "1", "page"});
  reply(1, first_try, {}, 1, protocol::ReplyStatus::misplaced);
  const auto asked = requests(1);
  REQUIRE(asked.size() == 21);
  stay_busy(1, 100);
  reply(1, asked[0].header.id, page);
  CHECK(held.contains(asked[19].header.id));
  CHECK_FALSE(held.contains(asked.back().header.id));
}

TEST_CASE_METHOD(FlowRig, "ReplyFlow: an answer does not wait for a later read that was routed again before it",
                 "[oldest-passes]") {
  const ConnId client = get(1, 3);
  const auto first_tries = requests(1);
  switch_sharding_off();
  reply(1, first_tries[2].header.id, {}, 1, protocol::ReplyStatus::misplaced);
  reply(1, first_tries[1].header.id, {}, 1, protocol::ReplyStatus::misplaced);
  const auto again = requests(1);
  REQUIRE(again.size() == 2);
  reply(1, again[1].header.id, "$6\r\nsecond\r\n");
  stay_busy(1, 100);
  reply(1, first_tries[0].header.id, page);
  advance(20);
  CHECK(read(client).substr(page.size()) == "$6\r\nsecond\r\n");
}

TEST_CASE_METHOD(FlowRig, "ReplyFlow: links are not read while replies fill the budget", "[work-needs-room]") {
  std::map<ConnId, size_t> received;
  for (Slot slot = 0; slot < 20; ++slot) received[get(slot, 1)] = 0;
  const ConnId first_link = link(1);
  for (const test::Arrived& one : requests(1)) reply(1, one.header.id, page);
  CHECK(router->bytes_in_flight() < 10 * page.size());
  for (int second = 0; second < 10; ++second, advance(1000)) {
    for (auto& [client, bytes] : received) bytes += transport.take_output(client, 100).size();
  }
  for (int round = 0; round < 5; ++round, advance(10)) {
    for (auto& [client, bytes] : received) bytes += read(client).size();
  }
  for (const auto& [client, bytes] : received) CHECK(bytes == page.size());
  CHECK(link(1) == first_link);
}

TEST_CASE_METHOD(FlowRig, "ReplyFlow: early replies neither stop the links nor exceed the budget", "[oldest-passes]") {
  for (Slot slot = 0; slot < 20; ++slot) request(get(slot, 1), {"GET", test::key_in(16000 + slot)});
  for (const test::Arrived& one : requests(2)) reply(2, one.header.id, page);
  advance(100);
  CHECK(transport.reading(link(1)));
  CHECK(router->bytes_in_flight() < 10 * page.size());
  CHECK(requests(2).size() > 10);  // they are asked again
}

TEST_CASE_METHOD(FlowRig, "ReplyFlow: the parts of unfinished MGETs count as early replies", "[oldest-passes]") {
  const ConnId client = connect();
  for (Slot slot = 0; slot < 40; ++slot) request(client, {"MGET", test::key_in(slot), test::key_in(16000 + slot)});
  size_t answered = 0;
  for (const test::Arrived& one : requests(2)) {
    if (held.contains(one.header.id)) continue;
    reply(2, one.header.id, concat("*1\r\n", page));
    answered += page.size();
    advance(1);
  }
  CHECK(router->bytes_in_flight() >= answered);
  CHECK(answered < 10 * page.size());
}

TEST_CASE_METHOD(FlowRig, "ReplyFlow: writes are held before their early replies fill the budget", "[oldest-passes]") {
  for (Slot slot = 0; slot < 20; ++slot) {
    const ConnId client = get(4 * slot, 4);
    request(client, {"GETDEL", test::key_in(16000 + slot)});
  }
  const auto writes = requests(2);
  stay_busy(2, 100);
  reply(2, writes.front().header.id, page);
  stay_busy(2, 1000);  // the link no longer counts as crowded
  const auto is_held = [&](const test::Arrived& write) { return held.contains(write.header.id); };
  // The link's share of half of the budget has room for two more replies.
  CHECK(std::ranges::count_if(writes, is_held) == std::ssize(writes) - 3);
}

TEST_CASE_METHOD(FlowRig, "ReplyFlow: a bounced write is held while its reply would be early", "[oldest-passes]") {
  std::vector<ConnId> clients;
  for (Slot slot = 0; slot < 6; ++slot) {
    clients.push_back(get(slot, 1));
    request(clients.back(), {"GETDEL", test::key_in(16000 + slot)});
  }
  request(clients.front(), {"GETDEL", test::key_in(16100)});
  const auto firsts = requests(1);
  const auto writes = requests(2);
  bounce(2, writes.back().header.id);
  for (size_t index = 0; index < clients.size(); ++index) reply(2, writes[index].header.id, page);
  advance(100);
  const uint64_t retry = requests(2).at(0).header.id;
  CHECK(held.contains(retry));

  SECTION("its client gets the earlier replies") {
    reply(1, firsts.front().header.id, "$-1\r\n");
    CHECK(read(clients.front()).size() == 5 + page.size());
  }
  SECTION("another client needs the slot") { request(connect(), {"SET", test::key_in(16100), "v"}); }
  advance(20);
  CHECK_FALSE(held.contains(retry));
}

TEST_CASE_METHOD(FlowRig, "RequestFlow: heavy writers take turns on a link, and others pass", "[link-line]") {
  constexpr size_t kWriters = 30;
  const std::string value(100'000, 'v');
  stop_reading(1);
  for (Slot slot = 0; slot < kWriters; ++slot) request(connect(), {"SET", test::key_in(slot), value});
  request(connect(), {"SET", test::key_in(100), "small"});
  request(connect(), {"SET", test::key_in(16000), value});
  CHECK(requests(2).size() == 1);
  CHECK(router->outstanding() < kWriters / 2);

  SECTION("the link moves") {
    go_on_reading(1);
    advance(10);
    auto arrived = requests(1);
    REQUIRE(arrived.size() == kWriters + 1);
    std::erase_if(arrived, [](const test::Arrived& one) { return one.args[2] == "small"; });
    for (Slot slot = 0; slot < kWriters; ++slot) CHECK(arrived[slot].args[1] == test::key_in(slot));
  }
  SECTION("the link stands still") {
    stay_busy(1, 600);
    CHECK(router->outstanding() == kWriters + 2);
  }
}

TEST_CASE_METHOD(FlowRig, "Patience: only requests at a busy node outlast the timeout", "[queue-is-no-failure]") {
  const ConnId queued = get(0, 1);
  request(queued, {"DBSIZE"});
  const ConnId elsewhere = get(16000, 1);
  stay_busy(1, 10'000);
  CHECK(read(queued).empty());
  CHECK(read(elsewhere) == test::kDown);
  advance(4000);
  CHECK(read(queued) == test::kDown + test::kDown);
}

TEST_CASE_METHOD(FlowRig, "Patience: a parked write waits as long as the router holds back the request before it",
                 "[queue-is-no-failure]") {
  const std::string key = test::key_in(16000);
  const ConnId heavy = get(16001, 1);
  reply(2, requests(2).at(0).header.id, page);
  REQUIRE(read(heavy) == page);
  std::vector<ConnId> slow_readers;
  for (Slot slot = 0; slot < 6; ++slot) slow_readers.push_back(get(slot, 1));
  request(heavy, {"GETDEL", key});
  const ConnId light = connect();
  request(light, {"SET", key, "v"});
  const auto writes = requests(2);
  REQUIRE(writes.size() == 2);
  for (const test::Arrived& one : requests(1)) reply(1, one.header.id, page);
  bounce(2, writes.back().header.id);
  for (int second = 0; second < 10; ++second, advance(1000)) {
    for (const ConnId client : slow_readers) static_cast<void>(transport.take_output(client, 100));
  }
  CHECK(held.contains(writes.front().header.id));
  CHECK(read(light).empty());
}

TEST_CASE_METHOD(FlowRig, "Router: a read at a busy member is not repeated at another", "[queue-is-no-failure]") {
  publish(chain_table({1, 2, 3}, 2));
  get(0, 1);
  REQUIRE(requests(1).size() == 1);
  stay_busy(1, 1000);
  CHECK(requests(2).size() + requests(3).size() == 0);
}

TEST_CASE_METHOD(FlowRig, "ReplyFlow: the reads of a client that has timed out are skipped", "[abandoned-reads]") {
  stay_busy(1, 20);
  transport.end_input(get(0, 1));  // it only closes its sending side
  const ConnId impatient = get(1, 1);
  request(impatient, {"SET", test::key_in(2), "v"});
  stay_busy(1, 100);
  transport.end_input(impatient);
  advance(1);
  CHECK(abandoned == std::set{requests(1).at(1).header.id});

  publish(table({1, kNoMember}, 2));
  transport.disconnect(get(16000, 5));
  advance(1);
  CHECK(router->outstanding() == 3);
}

}  // namespace
}  // namespace chainring::router
