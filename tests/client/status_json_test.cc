#include "client/status_report.h"
#include "coordinator/report/json.h"
#include "coordinator/report/settled.h"
#include "protocol/wire/log_state_names.h"
#include "tests/support/fixtures.h"

namespace chainring::client {
namespace {

template <class Enum>
void check_state_names(std::string_view released) {
  CHECK(join_with(",", coordinator::kNamesOfStates<Enum>) == concat("unknown,", released));
  for (const std::string_view name : coordinator::kNamesOfStates<Enum>)
    CHECK(coordinator::json_of(coordinator::parse_state<Enum>(name)) == concat('"', name, '"'));
}

TEST_CASE("state_name: the released names stay, and are read back") {
  check_state_names<coordinator::CoordinatorState>("leader,follower,learner,catching up,leaving,unreachable");
  check_state_names<coordinator::ReplicaState>("not founded,waiting,learner,removed,follower,leader,went_back");
  check_state_names<NodeState>("joining,up,absent,leaving,gone");
  check_state_names<NodeLogState>("off,starting,counts,behind");
  check_state_names<ReshardState>("idle,moving,paused,waiting");
  check_state_names<coordinator::RulesState>("idle,counting,checking,moving");
  check_state_names<StopState>("none,saving,saved,loading,waiting");
  check_state_names<LogWaitState>("waiting,reading,loading,stuck");
  check_state_names<coordinator::LogVerdict>(
      "counts,doubtful,incomplete,damaged,behind,too_short,outdated,missing,unread,awaited,given_up,off");
  check_state_names<UpgradeState>("none,mixed,ready");
  check_state_names<coordinator::HitCurveState>("estimated,too_few_reads,warming_up,no_eviction,upgrading");
}

TEST_CASE("state_name: the status names the state of a log as its node does") {
  check_state_names<NodeLogState>(join_with(",", protocol::kLogStateNames));
}

TEST_CASE("parse_status: a later release's state is unknown, and does not count as finished") {
  const Result<StatusReport> status = parse_status(
      R"({"coordinators":[{"state":"new"}],"members":[{"name":"n1","state":"new","log":"new"}],"leader":"c1",)"
      R"("slots":{"served":16384},"reshard":{"state":"new"},"stop":{"state":"new"},"upgrade":{"state":"new"},)"
      R"("hit_curve":{"state":"new"},"log_wait":{"state":"new","logs":[{"verdict":"new"}]}})");
  REQUIRE(status.ok());
  CHECK(status->coordinators.at(0).state == coordinator::CoordinatorState::unknown);
  CHECK(status->members.at(0).state == NodeState::unknown);
  CHECK(status->members.at(0).log == NodeLogState::unknown);
  CHECK(status->reshard.state == ReshardState::unknown);
  CHECK(status->stop.state == StopState::unknown);
  CHECK_THAT(coordinator::json_of(*status), Catch::Contains(R"("hit_curve":{"state":"unknown")") &&
                                                Catch::Contains(R"("log_wait":{"state":"unknown")") &&
                                                Catch::Contains(R"("verdict":"unknown")"));

  CHECK(status->upgrade.value_or(coordinator::UpgradeReport()).is_under_way());
  CHECK_FALSE(coordinator::why_unsettled(*status).empty());
  CHECK(startup_wait_reason(*status, 1).what == "0 of 1 nodes are up");
}

TEST_CASE("parse_status: a state that is missing or is no string keeps its default") {
  const Result<StatusReport> status = parse_status(R"({"members":[{"log":2}],"reshard":{},"stop":{"state":2}})");
  REQUIRE(status.ok());
  CHECK(status->members.at(0).state == NodeState::unknown);
  CHECK_FALSE(status->members.at(0).log);
  CHECK(status->reshard.idle());
  CHECK(status->stop.state == StopState::none);
}

}  // namespace
}  // namespace chainring::client
