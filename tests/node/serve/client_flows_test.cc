// The requests of several clients of one router in one slot: each waits only for its own, and gets the room that it
// states.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text.h"
#include "node/serve/stopped_flows.h"
#include "protocol/wire/flow_messages.h"
#include "tests/node/transaction/part.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

using protocol::InFlow;
using Ids = std::vector<uint64_t>;

constexpr uint32_t kShortRoom = 1024, kPageBytes = 300'000, kPageRoom = 400'000;

// Requests get the ids 1, 2 and so on. A client's requests are one run until restart().
struct FlowsScene : Scene {
  FlowsScene() {
    rules = {std::string(protocol::kHomeRule)};
    serve({kSelf});
    link = router();
    direct = client();
    std::string page;
    protocol::append_request(page, Words{"SET", "page", std::string(kPageBytes, 'x')});
    net.receive(direct, page);
    settle();
    REQUIRE(net.take_output(direct) == "+OK\r\n");
  }
  void submit(uint32_t of_client, std::string_view bytes, uint16_t flags, InFlow flow) {
    protocol::Request request;
    request.id = ++last_id;
    request.number = (flags & protocol::kRequestWrite) != 0 ? request.id : 0;
    request.slot = protocol::kHomeSlot;
    request.epoch = 1;
    request.db = protocol::kFlowInDb;
    request.flags = flags | protocol::kRequestHeadAnswers;
    request.flow = flow;
    request.flow.client = of_client;
    const auto [run, is_new] = runs.try_emplace(of_client, request.id);
    request.flow.since = is_new ? 0 : run->second;
    send(link, FrameType::request, request, bytes);
  }
  void submit(uint32_t of_client, const Words& words, uint16_t flags, InFlow flow) {
    std::string bytes;
    protocol::append_request(bytes, words);
    submit(of_client, bytes, flags, flow);
  }
  void write(uint32_t of_client, const Words& words, InFlow flow = {.room = kShortRoom}) {
    submit(of_client, words, protocol::kRequestWrite, flow);
    settle();
  }
  void read(uint32_t of_client, const Words& words, uint32_t room = kShortRoom) {
    submit(of_client, words, 0, {.room = room});
  }
  void restart(uint32_t of_client) { runs.erase(of_client); }
  // A transaction holds these keys, and no others.
  void lock_keys(const Words& keys) {
    std::vector<TransactionLocks::Recorded> locks;
    for (const std::string_view key : keys) locks.push_back({{1, 9, 1}, {engine::hash_key(key, kHashSeed)}});
    const_cast<Store&>(node.store()).locks().set_recorded(protocol::kHomeSlot, std::move(locks));
    settle();
  }
  // Reads the link until nothing comes any more. Long replies are cut.
  Said all_replies() {
    Said all;
    for (settle(); net.unsent(link) > 0; settle()) {
      for (const std::string& reply : replies(link)) all.push_back(reply.substr(0, 13));
    }
    return all;
  }
  Ids answered() {
    Ids ids;
    for (const std::string& reply : all_replies()) ids.push_back(std::stoull(reply));
    return ids;
  }

  ConnId link = kNoConn;
  ConnId direct = kNoConn;
  uint64_t last_id = 0;
  std::map<uint32_t, uint64_t> runs;
};

TEST_CASE_METHOD(FlowsScene, "Flows: a page of names that exceeds its room is declined", "[reply-room]") {
  const auto ask = [&](uint32_t room) {
    std::string command;
    protocol::append_request(command, Words{"KEYS", "*"});
    const protocol::SlotsRequest request{
        .id = 9, .flags = protocol::SlotsRequest::kHasRoom, .slots = {{0, kSlotCount - 1}}, .room = room};
    send(link, FrameType::slots_request, request, command);
    settle();
    return slots_answers(link).at(0);
  };
  const SlotsAnswer declined = ask(13);
  CHECK(declined.slots.empty());
  CHECK(declined.body == ":14\r\n");
  CHECK(ask(14).body == "*1\r\n$4\r\npage\r\n");
}

TEST_CASE_METHOD(FlowsScene, "Flows: other clients pass one that waits for a key",
                 "[clients-wait-apart][client-order]") {
  lock_keys({"a"});
  write(7, {"INCR", "a"});
  write(7, {"INCR", "b"});
  write(8, {"INCR", "a"});
  write(9, {"INCR", "b"});
  CHECK(all_replies() == Said{"4 0 1 :1\r\n"});
  lock_keys({});
  CHECK(all_replies() == Said{"1 0 1 :1\r\n", "2 0 1 :2\r\n", "3 0 1 :2\r\n"});
}

TEST_CASE_METHOD(FlowsScene, "Flows: nothing passes a write after one has timed out", "[run-once]") {
  lock_keys({"a"});
  write(7, {"INCR", "a"});
  write(8, {"INCR", "b"}, {.flags = InFlow::kBehindAll});
  CHECK(answered().empty());
  lock_keys({});
  CHECK(answered() == Ids{1, 2});
}

TEST_CASE_METHOD(FlowsScene, "Flows: the head says at once that it has taken a probe", "[clients-wait-apart]") {
  lock_keys({"a"});
  write(7, {"INCR", "a"}, {.flags = InFlow::kProbe});
  CHECK(all_replies() == Said{"1 8 1 "});
}

TEST_CASE_METHOD(FlowsScene, "Flows: a short write passes a client that waits for a receipt", "[clients-wait-apart]") {
  for (int i = 0; i < 8; ++i) {
    write(7, {"GETEX", "page", "PERSIST"}, {.room = kPageRoom});
    write(7, {"GETEX", "page", "PERSIST"}, {.room = kPageRoom});
    static_cast<void>(answered());
  }
  write(7, {"SET", "a", "1"});
  write(9, {"SET", "b", "1"});
  CHECK(answered() == Ids{18});
}

TEST_CASE_METHOD(FlowsScene, "Flows: a long pipeline of slow commands takes turns with other clients",
                 "[clients-wait-apart]") {
  const Words slow = {"EVAL", "for i = 1, 5000000 do end", "1", "a"};
  for (int i = 0; i < 5; ++i) submit(7, slow, protocol::kRequestWrite, {.room = kShortRoom});
  read(8, {"GET", "b"});
  const Ids ids = answered();
  REQUIRE(ids.size() >= 3);
  CHECK(ids[2] == 6);
}

TEST_CASE_METHOD(FlowsScene, "Flows: a short reply passes the long ones that wait for the link",
                 "[short-replies-pass]") {
  const uint16_t flags = GENERATE(uint16_t{0}, uint16_t{protocol::kRequestAnyMember});
  for (uint32_t reader = 1; reader <= 20; ++reader) submit(reader, Words{"GET", "page"}, flags, {.room = kPageRoom});
  submit(20, Words{"GET", "b"}, flags, {.room = kShortRoom});
  submit(21, Words{"GET", "b"}, flags, {.room = kShortRoom});
  const Ids ids = answered();
  REQUIRE(ids.size() == 22);
  CHECK(ids[1] == 22);
  CHECK(ids.back() == 21);  // It follows a long one of its own client.
}

TEST_CASE_METHOD(FlowsScene, "Flows: a reply that exceeds its room stops only its own client", "[reply-room]") {
  read(7, {"GET", "page"});
  write(7, {"INCR", "a"});
  write(8, {"INCR", "a"});
  CHECK(all_replies() == Said{"1 9 1 300011", "2 10 1 ", "3 0 1 :1\r\n"});
  restart(7);
  read(7, {"GET", "page"}, kPageRoom);
  write(7, {"INCR", "a"});
  CHECK(all_replies() == Said{"4 0 1 $300000", "5 0 1 :2\r\n"});
}

TEST_CASE_METHOD(FlowsScene, "Flows: a write whose reply exceeds its room has no effect", "[reply-room]") {
  REQUIRE(say(direct, "EVAL \"return redis.call('RPUSH', 'jobs', redis.call('GET', 'page'))\" 0") == ":1\r\n");
  const uint16_t as_transaction = protocol::kRequestWrite | protocol::kRequestTransaction;
  const Words pop = {"LPOP", "jobs"};
  SECTION("a string") { write(7, {"GETDEL", "page"}); }
  SECTION("an element") { write(7, pop); }
  SECTION("several elements") { write(7, {"LPOP", "jobs", "5"}); }
  SECTION("a script") { write(7, {"EVAL", "return redis.call('LPOP', 'jobs')", "0"}); }
  SECTION("a transaction") { submit(7, work({pop}), as_transaction, {.room = kShortRoom}); }
  SECTION("one over several slots") {
    submit(7, work({pop}), as_transaction | protocol::kRequestSpans, {.room = kShortRoom});
  }
  const Said said = all_replies();
  REQUIRE(said.size() == 1);
  CHECK(said[0].starts_with("1 9 1 3000"));
  CHECK(say(direct, "EXISTS page jobs") == ":2\r\n");
}

TEST_CASE_METHOD(FlowsScene, "Flows: a long command stops when its reply outgrows its room", "[reply-room]") {
  net.receive(direct, "EVAL \"for i = 1, 100000 do redis.call('RPUSH', 'feed', 'an element') end\" 0\r\n");
  settle();
  REQUIRE(net.take_output(direct) == "$-1\r\n");
  read(7, {"LRANGE", "feed", "0", "-1"});
  for (int turns = 0; turns < 3; ++turns) turn();
  const Said said = replies(link);
  REQUIRE(said.size() == 1);
  CHECK(said[0].starts_with("1 9 1 "));
  CHECK(std::stoull(said[0].substr(6)) > 500'000);
}

TEST_CASE_METHOD(FlowsScene, "Flows: long replies share the spare room of their link", "[spare-room]") {
  send(link, FrameType::spare_room, protocol::SpareRoom{kPageBytes * 3 / 2});
  read(7, {"GET", "page"});
  SECTION("the next read is declined") {
    read(8, {"GET", "page"});
    CHECK(all_replies() == Said{"1 0 1 $300000", "2 9 1 300011"});
  }
  SECTION("one write may exceed it") {
    write(8, {"GETEX", "page", "EX", "100"});
    write(9, {"GETDEL", "page"});
    CHECK(all_replies() == Said{"1 0 1 $300000", "2 0 1 $300000", "3 9 1 300011"});
  }
}

TEST_CASE("StoppedFlows: a flow stays stopped however many others stop after it", "[client-order]") {
  StoppedFlows stopped;
  const auto request = [](uint64_t id, uint32_t flow) { return Destination{.request = id, .flow = flow}; };
  stopped.add(0, request(10, 1));
  CHECK_FALSE(stopped.stops(1, request(11, 1), 9));
  CHECK_FALSE(stopped.stops(0, request(11, 2), 9));
  const uint32_t others = GENERATE(0U, 3000U, 10'000U);
  for (uint32_t other = 0; other < others; ++other) stopped.add(0, request(100 + other, 100 + other));
  CHECK(stopped.stops(0, request(20'000, 1), 9));
  CHECK_FALSE(stopped.stops(0, request(20'001, 1), 0));
  CHECK_FALSE(stopped.stops(0, request(20'002, 1), 20'001));
}

}  // namespace
}  // namespace chainring::node::test
