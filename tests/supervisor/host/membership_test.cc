#include "supervisor/host/membership.h"

#include "base/text.h"

#include <catch2/catch.hpp>

namespace chainring::supervisor {
namespace {

using client::ReplicaState;
using client::SurveyedCoordinator;

constexpr char kOldGroup[] = "c-a=a:7301,c-b=b:7301,c-c=c:7301";

// Host b of the cluster "ours", whose first group has the id "old".
MemberNews news_at_b(const std::vector<SurveyedCoordinator>& answers,
                     const std::vector<std::string>& hosts = {"b", "a", "c"}) {
  return follow_cluster({hosts, hosts}, {"b", "c-b", kOldGroup, {}, "b", "ours", 1, "old"}, answers, false);
}

SurveyedCoordinator old_coordinator(const std::string& host, bool has_leader = false) {
  SurveyedCoordinator one{{}, {host, 7301, ""}, ReplicaState::follower, {}};
  one.leader = has_leader ? "c:7301" : "";
  one.group = kOldGroup;
  one.table_version = 70;
  one.own_name = concat("c-", host);
  one.cluster_id = "ours";
  one.group_id = "old";
  return one;
}

SurveyedCoordinator recovered_coordinator(const std::string& group = "c-a=a:7301") {
  SurveyedCoordinator one = old_coordinator("a", true);
  one.group = group;
  one.table_version = uint64_t{2} << kGenerationShift;
  one.group_id = "new";
  return one;
}

TEST_CASE("follow_cluster: a later generation replaces the coordinator of an old host", "[old-hosts-yield]") {
  const MemberNews at_start = news_at_b({recovered_coordinator()});
  CHECK(at_start.is_coordinator_obsolete);
  CHECK(at_start.identity.coordinators == "c-a=a:7301");
  CHECK(at_start.identity.generation == 2);
  CHECK(news_at_b({old_coordinator("b", true), old_coordinator("c", true), recovered_coordinator()})
            .is_coordinator_obsolete);
}

TEST_CASE("follow_cluster: a coordinator of the new group keeps its directory", "[old-hosts-yield]") {
  CHECK_FALSE(news_at_b({recovered_coordinator(kOldGroup)}).is_coordinator_obsolete);
  SurveyedCoordinator joining = old_coordinator("b");
  joining.table_version = 0;
  joining.group_id = GENERATE("new", "");
  CHECK_FALSE(news_at_b({joining, recovered_coordinator()}).is_coordinator_obsolete);
}

TEST_CASE("follow_cluster: a host that has just joined keeps a coordinator that is starting", "[old-hosts-yield]") {
  const std::vector<std::string> hosts = {"b", "a", "c"};
  const std::vector answers{recovered_coordinator()};
  const bool is_held_back = GENERATE(false, true);
  const MemberNews news = follow_cluster({hosts, hosts}, {"b", "c-b", "c-a=a:7301"}, answers, is_held_back);
  CHECK(news.is_coordinator_obsolete == is_held_back);
  CHECK(news.identity.generation == 2);
}

TEST_CASE("follow_cluster: neither of two recoveries replaces the other", "[rivals-stay-apart]") {
  const HostIdentity own = news_at_b({recovered_coordinator()}).identity;
  SurveyedCoordinator rival = recovered_coordinator("c-c=c:7301");
  rival.endpoint.host = "c";
  rival.group_id = "another";
  rival.table_version += 100;
  const std::vector<std::string> hosts = {"b", "a", "c"};
  for (const auto& answers : {std::vector{rival}, std::vector{rival, recovered_coordinator()}}) {
    const MemberNews news = follow_cluster({hosts, hosts}, own, answers, false);
    CHECK(news.identity == own);
    CHECK_FALSE(news.is_coordinator_obsolete);
    CHECK(news.rival == "c");
  }
}

TEST_CASE("follow_cluster: another cluster, and a group without a leader, change nothing", "[hosts-follow]") {
  SurveyedCoordinator stranger = recovered_coordinator("c-x=a:7301"), leaderless = old_coordinator("c");
  stranger.own_name = "c-x";
  stranger.cluster_id = "theirs";
  leaderless.group = "c-c=c:7301";
  const MemberNews news = news_at_b({stranger, leaderless});
  CHECK_FALSE(news.is_coordinator_obsolete);
  CHECK(news.identity == news_at_b({}).identity);
}

TEST_CASE("follow_cluster: coordinators that have all moved are found by their names", "[hosts-follow]") {
  std::vector answers{old_coordinator("a"), old_coordinator("b")};
  answers[0].endpoint.host = "d";
  answers[1].endpoint.host = "e";
  CHECK(news_at_b(answers, {"e", "d", "f"}).identity.coordinators == "c-a=d:7301,c-b=e:7301,c-c=c:7301");
}

}  // namespace
}  // namespace chainring::supervisor
