// What an import changes in the replicated state: the hold on expiry, and the fencing tokens.
#include "coordinator/state/expiry_hold.h"

#include "protocol/command/backup.h"
#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>
#include "tests/coordinator/own_entries.h"

namespace chainring::coordinator {
namespace {

struct ImportedInto : LockFixture {
  std::string hold(HoldVerb verb, Millis at, uint64_t holder = 1) {
    return apply(encode_entry(ExpiryHoldEntry{verb, at, holder, 1000, 777})).shared->reply.resp;
  }
  std::string raise(uint64_t above) { return apply(encode_entry(RaiseTokensEntry{above})).shared->reply.resp; }
  uint64_t next_token() {
    run("DEL lock:a");
    run("SET lock:a me");
    return token("lock:a");
  }
  void restart() { REQUIRE(state.restore(state.snapshot()).ok()); }
  [[nodiscard]] Millis stops_at() const { return state.expiry_hold().stops_at(); }
};

}  // namespace

TEST_CASE_METHOD(ImportedInto, "ExpiryHold.apply: one import holds expiry, and only its steps are revisions") {
  const uint64_t before = state.shared_revision();
  CHECK(hold(HoldVerb::stop, 100) == kOk);
  CHECK(stops_at() == 777);
  CHECK(hold(HoldVerb::stop, 100, 2) == protocol::error_reply(protocol::kExpiryIsHeld));
  CHECK(hold(HoldVerb::keep, 200) == kOk);
  CHECK(hold(HoldVerb::stop, 200) == kOk);  // a late copy of the first request
  CHECK(hold(HoldVerb::renew, 300) == kOk);
  CHECK(hold(HoldVerb::end, 300, 2) != kOk);
  restart();
  CHECK(stops_at() == 0);
  CHECK(state.shared_revision() == before + 2);
  CHECK(hold(HoldVerb::end, 400) == kOk);
  CHECK(stops_at() == INT64_MAX);
  CHECK(state.shared_revision() == before + 3);
}

TEST_CASE_METHOD(ImportedInto, "ExpiryHold.apply: a hold that has lapsed cannot be renewed", "[import-holds-expiry]") {
  const Millis begin = time() + 100'000;
  hold(HoldVerb::stop, begin);
  CHECK(state.lock_time() == begin);  // so a restart of all coordinators does not prolong the hold
  // A late renewal leaves no gap if it comes before the leader's entry.
  CHECK(hold(HoldVerb::keep, begin + 1500) == kOk);
  hold(HoldVerb::lapse, begin + 1500, 0);
  CHECK(stops_at() == 0);
  hold(HoldVerb::lapse, begin + 2500, 0);
  for (const HoldVerb verb : {HoldVerb::renew, HoldVerb::keep, HoldVerb::end}) {
    CHECK(hold(verb, begin + 2500) == protocol::error_reply(protocol::kHoldHasLapsed));
    CHECK(stops_at() == INT64_MAX);
  }
}

TEST_CASE("plan_hold: takes only a router's form of the command, and limits the length") {
  const auto plan = [](std::vector<std::string_view> args) {
    args.insert(args.begin(), {"RING", "EXPIRY"});
    return plan_hold(args, 10, 5000);
  };
  CHECK_THAT(std::string(plan({"HOLD"}).status().message()), Catch::Contains("to a router"));
  CHECK_FALSE(plan({"HOLD", "1", "1"}).ok());
  CHECK_FALSE(plan({"STOP", "1", "-1"}).ok());
  CHECK(plan({"STOP", "1", "9223372036854775807"})->length == kHoldLengthMsMax);
  CHECK(plan({"STOP", "1", "1"})->stops_at == 5000 + kExpiryStopNoticeMs);
}

TEST_CASE_METHOD(ImportedInto, "State.apply: raised tokens go on in the next generation", "[tokens-go-on]") {
  const uint64_t revision = state.shared_revision();
  CHECK(raise(5) == kOk);
  CHECK(next_token() == kTokenBase + 1);
  CHECK(raise(3 * kTokenBase + 9) == kOk);
  CHECK(state.shared_revision() == revision + 1);
  restart();
  CHECK(token("lock:a") == kTokenBase + 1);
  CHECK(next_token() == 4 * kTokenBase + 1);
  CHECK(raise(4 * kTokenBase - 1) == kOk);
  CHECK(next_token() == 4 * kTokenBase + 2);
  CHECK(raise(kRaisedTokenMax + 1).starts_with("-ERR the token is too large"));
  CHECK(raise(UINT64_MAX).starts_with("-ERR the token is too large"));
  CHECK(raise(kRaisedTokenMax) == kOk);
  CHECK(next_token() == (uint64_t{1} << 52) + 1);
}

}  // namespace chainring::coordinator
