// The leader's LockService with a log and read rounds that the test commits and confirms.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coordinator/requests/lock_service.h"
#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {

struct LockServiceFixture : LockService::Proposer, LockService::Sink {
  LockServiceFixture() {
    REQUIRE(state.apply(1, encode_entry(found_entry())).ok());
    lock_service.begin(0, now);
  }

  Result<uint64_t> propose(std::string entry) override {
    if (!accepting) return Status(refusal, "not now");
    log.push_back(std::move(entry));
    return first_index + log.size() - 1;
  }
  void answer(const Origin& origin, protocol::ReplyStatus status, std::string_view body) override {
    REQUIRE_FALSE(answers.contains(origin.request));
    answers[origin.request] = {status, std::string(body)};
  }
  void outcome_unknown(const Origin& origin) override { unknown.insert(origin.request); }

  // Commits proposed entries, in order.
  void commit(size_t entries = SIZE_MAX) {
    for (; committed < log.size() && entries > 0; ++committed, --entries) {
      const uint64_t index = first_index + committed;
      const Result<Applied> applied = state.apply(index, log[committed]);
      REQUIRE(applied.ok());
      lock_service.applied(index, *applied);
    }
  }
  void confirm() { lock_service.confirmed(lock_service.take_round()); }

  // Submits a command. Returns the id of its answer.
  uint64_t submit(std::string_view line, uint64_t number = 0, uint64_t answered_below = 0) {
    const std::vector<std::string> owned = words(line);
    const std::vector<std::string_view> args(owned.begin(), owned.end());
    return take_in(LockRequest(origin(), *protocol::find_command(args), args), number, answered_below);
  }
  uint64_t submit_transaction(const std::vector<std::string_view>& lines, std::vector<std::string> marks = {},
                              uint64_t number = 0) {
    return take_in(LockRequest(origin(), transaction_payload(lines, std::move(marks))), number, 0);
  }
  std::string run(std::string_view line, uint64_t number = 0) {
    const uint64_t id = submit(line, number);
    confirm();
    commit();
    REQUIRE(answers.contains(id));
    REQUIRE(answers[id].first == protocol::ReplyStatus::done);
    return answers[id].second;
  }
  void pass(Millis ms) {
    now.mono += ms * kMicrosPerMilli;
    now.wall += ms;
    lock_service.tick(now);
  }

  Origin origin() { return {link, ++requests, {client, requests}, 0}; }
  uint64_t take_in(LockRequest request, uint64_t number, uint64_t answered_below) {
    if (number != 0) request.tag.sender = sender;
    request.tag.number = number;
    request.tag.answered_below = answered_below;
    request.tag.sent = sent;
    lock_service.submit(std::move(request));
    return requests;
  }

  ConnId link = 5;
  session::ClientId client = 0;  // without a link: the directly connected client
  Incarnation sender = 77;       // of numbered requests
  protocol::Sent sent = protocol::Sent::once;
  State state;
  SeededRandom random{1};
  LockService lock_service{state, *this, *this, random};
  Now now{10'000'000, 1'700'000'000'000};
  std::vector<std::string> log;
  uint64_t first_index = 2;
  size_t committed = 0;
  bool accepting = true;
  ErrorCode refusal = ErrorCode::resource_exhausted;
  uint64_t requests = 0;  // number of requests so far, and the id of the last one
  std::map<uint64_t, std::pair<protocol::ReplyStatus, std::string>> answers;
  std::set<uint64_t> unknown;
};

}  // namespace chainring::coordinator
