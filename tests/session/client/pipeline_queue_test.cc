// Thousands of pipelines arrive faster than they are answered.
#include "session/client/pipeline_queue.h"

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

TEST_CASE_METHOD(OverloadRig, "PipelineQueue: requests that are stuck in an outage stop nobody", "[short-backlog]") {
  answered = backend.seen.size();
  send(established, pipeline);
  pass(10 * kMicrosPerMilli);
  answer_all();
  CHECK_FALSE(transport.take_output(established).empty());
}

}  // namespace
}  // namespace chainring::session
