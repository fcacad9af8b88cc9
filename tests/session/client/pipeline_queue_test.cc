// Thousands of pipelines arrive faster than they are answered.
#include "session/client/pipeline_queue.h"

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "session/client/turn_share.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

struct OverloadRig : Rig {
  static constexpr size_t kClients = 1000, kEach = 60;

  OverloadRig() {
    for (size_t i = 0; i < kEach; ++i) pipeline += request("SET k v");
    send(established, pipeline);
    transport.take_output(established);
    backend.seen.clear();
    backend.at_once = false;
    for (size_t i = 0; i < kClients; ++i) send(connect(), pipeline);
  }
  void answer(size_t count) {
    for (; count > 0; --count) clients.complete(backend.seen.at(answered++).ticket, "+OK\r\n");
    turn();
  }
  void answer_all() { answer(backend.seen.size() - answered); }

  ConnId established = connect();
  std::string pipeline;
  size_t answered = 0;
};

TEST_CASE_METHOD(OverloadRig, "PipelineQueue: the backlog stays short, and single requests pass", "[short-backlog]") {
  const size_t begun = backend.seen.size();
  CHECK(begun < PipelineQueue::kUnansweredMax + 2 * kClients);
  send(connect(), request("GET k"));
  CHECK(backend.seen.size() > begun);
  while (answered < backend.seen.size()) answer_all();
  CHECK(answered == kClients * kEach + 1);
}

TEST_CASE_METHOD(OverloadRig, "PipelineQueue: living clients go before those that have waited long", "[living-first]") {
  const ConnId living = GENERATE(true, false) ? established : connect();
  send(living, pipeline);
  answer(4 * kEach);
  answer_all();
  CHECK(transport.take_output(living).size() == kEach * std::string_view("+OK\r\n").size());
}

TEST_CASE_METHOD(OverloadRig, "PipelineQueue: a pipeline that has begun does not wait again", "[living-first]") {
  std::vector<ConnId> served;
  while (answered < backend.seen.size()) answer_all();
  backend.at_once = true;
  for (size_t i = 0; i < kClients; ++i) {
    served.push_back(connect());
    send(served.back(), pipeline);
    transport.take_output(served.back());
  }
  backend.at_once = false;
  backend.seen.clear();
  answered = 0;
  for (const ConnId conn : served) send(conn, pipeline + pipeline + pipeline);
  const size_t before = backend.seen.size();
  for (int i = 0; i < 90; ++i) answer(kEach);
  std::set<ClientId> begun;
  for (size_t i = before; i < backend.seen.size(); ++i) begun.insert(backend.seen[i].ticket.client);
  CHECK(begun.size() >= 25);
  CHECK(begun.size() <= 35);
}

// 3,000 clients need 400 ms for a round, but give up after 250 ms. They then come back as newcomers.
TEST_CASE("PipelineQueue: most calls are in time although the queue is longer than the patience", "[living-first]") {
  constexpr Micros kPatience = 250 * kMicrosPerMilli, kService = 20 * kMicrosPerMilli, kEnd = 10 * kMicrosPerSecond;
  constexpr size_t kCallsPerMilli = 8;
  using Standing = PipelineQueue::Standing;
  PipelineQueue queue;
  for (size_t i = 0; i < PipelineQueue::kUnansweredMax - kCallsPerMilli * kTurnRequestsMax; ++i) queue.note_begun();
  std::map<ClientId, Micros> waiting;  // since when; ids ascend with the time
  std::deque<Micros> answered_at;
  ClientId last = 0;
  const auto add = [&](Standing standing, Micros now) {
    queue.add(++last, standing, now);
    waiting[last] = now;
  };
  for (int i = 0; i < 3000; ++i) add(Standing::established, 0);
  size_t calls = 0, in_time = 0;
  for (Micros now = 0; now < kEnd; now += kMicrosPerMilli) {
    for (; !answered_at.empty() && answered_at.front() <= now; answered_at.pop_front()) add(Standing::established, now);
    for (; waiting.begin()->second + kPatience < now; waiting.erase(waiting.begin())) add(Standing::newcomer, now);
    for (const ClientId id : queue.call(0, now, [&](ClientId one) { return !waiting.contains(one); })) {
      ++calls;
      if (!waiting.contains(id) || now + kService > waiting[id] + kPatience) continue;
      ++in_time;
      waiting.erase(id);
      answered_at.push_back(now + kService);
    }
  }
  CHECK(in_time > calls * 4 / 5);
}

TEST_CASE_METHOD(OverloadRig, "PipelineQueue: a client that leaves while it waits loses its place", "[living-first]") {
  const ConnId living = connect(), leaving = connect();
  send(living, request("SET living 1") + pipeline);
  send(leaving, request("SET gone 1") + pipeline);
  REQUIRE(transport.reading(leaving));
  transport.end_input(leaving);
  turn();
  const auto has_run = [&](std::string_view key) {
    return std::ranges::any_of(backend.seen, [&](const auto& one) { return one.args[1] == key; });
  };
  for (size_t calls = 0; !has_run("gone"); ++calls) {
    REQUIRE(calls < kClients);
    answer(kEach);
  }
  CHECK(has_run("living"));
}

TEST_CASE_METHOD(OverloadRig, "PipelineQueue: requests that are stuck in an outage stop nobody", "[short-backlog]") {
  answered = backend.seen.size();
  send(established, pipeline);
  pass(10 * kMicrosPerMilli);
  answer_all();
  CHECK_FALSE(transport.take_output(established).empty());
}

}  // namespace
}  // namespace chainring::session
