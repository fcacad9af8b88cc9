// Requests state the room for their replies, and only those whose replies are too long wait for more.
#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "base/text.h"
#include "tests/router/flow_rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

using protocol::ReplyStatus;
using test::FlowRig;

struct ReaderRig : FlowRig {
  void decline(MemberId member, const test::Arrived& one, size_t bytes) {
    reply(member, one.header.id, concat(bytes), 1, ReplyStatus::too_long);
  }
  // The node answers every request with `body`, unless that exceeds its room. Returns the number of those answers.
  size_t serve(MemberId member, const std::string& body) {
    size_t answered = 0;
    for (advance(10);; advance(10)) {
      const std::vector<test::Arrived> arrived = requests(member);
      if (arrived.empty()) return answered;
      for (const test::Arrived& one : arrived) {
        const bool fits = body.size() <= one.header.flow.room;
        fits ? reply(member, one.header.id, body) : decline(member, one, body.size());
        answered += fits ? 1 : 0;
      }
    }
  }
  // They fill the budget, and more of them wait.
  std::map<ConnId, size_t> add_slow_readers() {
    std::map<ConnId, size_t> received;
    for (Slot slot = 0; slot < 20; ++slot) received[get(slot, 1)] = 0;
    CHECK(serve(1, page) == 7);
    return received;
  }
};

TEST_CASE_METHOD(ReaderRig, "ReplyRoom: only a client's first long reply takes a second round trip", "[reply-room]") {
  const ConnId client = get(0, 1);
  const test::Arrived first = requests(1).at(0);
  CHECK(first.header.flow.room == 8192);
  decline(1, first, page.size());
  const test::Arrived again = requests(1).at(0);
  REQUIRE(again.header.flow.room >= page.size());
  reply(1, again.header.id, page);
  CHECK(read(client) == page);
  size_t short_replies = 0;
  for (; short_replies < 100; ++short_replies) {
    request(client, {"GET", test::key_in(1)});
    const test::Arrived next = requests(1).at(0);
    if (short_replies < 2) CHECK(next.header.flow.room >= page.size() - 8);
    if (next.header.flow.room == 8192) break;
    reply(1, next.header.id, "+OK\r\n");
  }
  CHECK(short_replies < 30);
}

TEST_CASE_METHOD(ReaderRig, "ReplyRoom: slow readers stay within the budget, and hold up no shorter reply",
                 "[reply-room]") {
  std::map<ConnId, size_t> received = add_slow_readers();
  CHECK(router->bytes_in_flight() < kBudget);
  CHECK(transport.reading(link(1)));
  const std::string shorter = concat("$200000\r\n", std::string(200'000, 'v'), "\r\n");
  const ConnId prompt = get(16000, 1);
  CHECK(serve(2, shorter) == 1);
  CHECK(read(prompt) == shorter);
  request(prompt, {"SET", test::key_in(16000), shorter});
  CHECK(requests(2).size() == 1);

  for (int second = 0; second < 10; ++second, advance(1000)) {  // No request times out meanwhile.
    for (auto& [client, bytes] : received) bytes += transport.take_output(client, 100).size();
  }
  do {
    for (auto& [client, bytes] : received) bytes += read(client).size();
  } while (serve(1, page) > 0);
  for (const auto& [client, bytes] : received) CHECK(bytes == page.size());
}

TEST_CASE_METHOD(ReaderRig, "ReplyRoom: a client that does not read gets half of the budget, and stays",
                 "[reply-room]") {
  const ConnId client = get(0, 60);
  size_t answered = serve(1, page);
  CHECK(answered <= 5);
  advance(10'000);
  get(16000, 1);
  CHECK(serve(2, page) == 1);
  SECTION("it reads") {
    size_t received = 0;
    for (int round = 0; round < 60; ++round, serve(1, page)) received += read(client).size();
    CHECK(received == 60 * page.size());
  }
  SECTION("it leaves") {
    transport.disconnect(client);
    advance(1);
    CHECK(router->outstanding() == 0);
  }
}

TEST_CASE_METHOD(ReaderRig, "ReplyRoom: readers that have stalled are closed when others wait",
                 "[only-stalled-closed]") {
  const std::map<ConnId, size_t> readers = add_slow_readers();
  advance(2000);
  CHECK(transport.state(readers.begin()->first) != test::FakeTransport::State::open);
  CHECK(serve(1, page) > 0);
}

TEST_CASE_METHOD(ReaderRig, "ReplyRoom: early replies leave room for those that they wait for", "[oldest-passes]") {
  std::vector<ConnId> clients;
  const std::string_view command = GENERATE("GET", "GETDEL");
  for (Slot slot = 0; slot < 20; ++slot)
    request(clients.emplace_back(get(slot, 1)), {command, test::key_in(16000 + slot)});
  CHECK(serve(2, page) <= 5);
  size_t received = 0;
  for (int round = 0; round < 40; ++round, serve(1, page), serve(2, page)) {
    CHECK(router->bytes_in_flight() < kBudget + 2 * page.size());
    for (const ConnId client : clients) received += read(client).size();
  }
  CHECK(received == 2 * clients.size() * page.size());
}

TEST_CASE_METHOD(ReaderRig, "ReplyRoom: the parts of unfinished MGETs count as early replies", "[oldest-passes]") {
  for (Slot slot = 0; slot < 40; ++slot) request(connect(), {"MGET", test::key_in(slot), test::key_in(16000 + slot)});
  const size_t answered = serve(2, concat("*1\r\n", page));
  CHECK(router->bytes_in_flight() >= answered * page.size());
  CHECK(answered < 6);
}

TEST_CASE_METHOD(ReaderRig, "ReplyRoom: a reply that is longer than the budget comes alone", "[oldest-passes]") {
  const std::string huge = concat('$', 2 * kBudget, "\r\n", std::string(2 * kBudget, 'v'), "\r\n");
  const ConnId first = get(0, 1);
  get(1, 1);
  CHECK(serve(1, huge) == 1);
  const ConnId prompt = get(16000, 1);
  CHECK(serve(2, page) == 1);
  CHECK(read(prompt) == page);
  CHECK(read(first).size() == huge.size());
  CHECK(serve(1, huge) == 1);
}

TEST_CASE_METHOD(ReaderRig, "ReplyRoom: a write that waits for room keeps no number", "[replies-kept]") {
  switch_sharding_off();
  add_slow_readers();
  request(connect(), {"GETDEL", "page"});
  decline(1, requests(1).at(0), page.size());
  request(connect(), {"SET", "small", "1"});
  const protocol::Request next = requests(1).at(0).header;
  CHECK(next.answered_below == next.number);
}

TEST_CASE_METHOD(ReaderRig, "ReplyRoom: a read that was routed again does not wait behind later ones",
                 "[oldest-passes]") {
  get(1, 2);
  const auto first_tries = requests(1);
  switch_sharding_off();
  reply(1, first_tries[1].header.id, {}, 1, ReplyStatus::misplaced);
  decline(1, requests(1).at(0), 2 * kBudget);
  REQUIRE(requests(1).empty());
  reply(1, first_tries[0].header.id, {}, 1, ReplyStatus::misplaced);
  CHECK(requests(1).at(0).args[1] == test::key_in(1));
}

TEST_CASE_METHOD(ReaderRig, "ReplyRoom: KEYS and SCAN wait for slow readers only if their pages are long",
                 "[reply-room]") {
  const std::map<ConnId, size_t> readers = add_slow_readers();
  send(connect(), GENERATE("KEYS *\r\n", "SCAN 0 COUNT 100000\r\n"));
  const test::ArrivedCall first = calls(1).at(0);
  CHECK(first.header.room == 8192);
  answer(1, first, concat(':', page.size(), "\r\n"), std::vector<protocol::SlotRange>());
  advance(100);
  CHECK(calls(1).empty());
  for (const auto& [reader, bytes] : readers) transport.disconnect(reader);
  advance(100);
  CHECK(calls(1).at(0).header.room > page.size());
}

TEST_CASE_METHOD(ReaderRig, "ReplyRoom: a reply does not wait for the parts that others have gathered",
                 "[reply-room]") {
  split_commands("mget");
  const std::string part = concat("*1\r\n$140000\r\n", std::string(140'000, 'v'), "\r\n");
  for (Slot slot = 0; slot < 40; ++slot) request(connect(), {"MGET", test::key_in(slot), test::key_in(16000 + slot)});
  serve(1, part);
  CHECK_FALSE(requests(2).empty());  // They stay unanswered.
  const ConnId client = get(100, 1);
  const std::string value = concat("$500000\r\n", std::string(500'000, 'v'), "\r\n");
  CHECK(serve(1, value) == 1);
  CHECK(read(client) == value);
}

TEST_CASE_METHOD(ReaderRig, "SpareRooms: a link gets more only while the router has memory", "[spare-room]") {
  advance(20);
  const uint64_t first_grant = spare_rooms[1];
  CHECK(first_grant >= page.size());
  const ConnId client = get(0, 1);
  reply(1, requests(1).at(0).header.id, page);
  CHECK(spare_rooms[1] > first_grant);
  CHECK(read(client) == page);

  add_slow_readers();
  const uint64_t before = spare_rooms[2];
  get(16000, 1);
  reply(2, requests(2).at(0).header.id, page);
  advance(100);
  CHECK(spare_rooms[2] == before);
}

}  // namespace
}  // namespace chainring::router
