#include "supervisor/host/member_watch.h"

#include <algorithm>
#include <utility>

#include "client/find_cluster.h"
#include "server/config/host_settings.h"

namespace chainring::supervisor {
namespace {

constexpr Micros kServingMemberSurveyInterval = 5 * kMicrosPerSecond;
constexpr Micros kTroubledMemberSurveyInterval = kMicrosPerSecond / 2;
constexpr Micros kRecoveryStartMax = 60 * kMicrosPerSecond;
constexpr Millis kTellChildTimeout = 1000;

}  // namespace

void MemberWatch::note_children(const std::vector<HostChild>& children, const std::string& coordinators) {
  children_.clear();
  for (const HostChild& child : children)
    children_.push_back(
        client::parent_login(child.settings).at(server::local_address(child.settings), child.process.port));
  // The first children start with the value.
  if (const std::string before = std::exchange(coordinators_, coordinators); !before.empty() && before != coordinators)
    tell_at_ = 0;
}

void MemberWatch::await_recovery(Micros now) {
  awaits_recovery_until_ = now + kRecoveryStartMax;
  survey_at_ = now;
}

// The answers have the listed addresses, also that of this host.
void MemberWatch::begin(const HostState& state, const client::RedisEndpoint& own, int port) {
  for (const Address& place : coordinator_places(state.list, *state.identity, port)) {
    const client::RedisEndpoint dialled =
        own.at(place.host == state.list.own_host() ? own.host : place.host, place.port);
    survey_.ask([dialled, host = place.host] {
      client::SurveyedCoordinator answer = client::ask_coordinator(dialled);
      answer.endpoint.host = host;
      return answer;
    });
  }
}

std::optional<MemberNews> MemberWatch::take(const HostState& state, bool serves, Micros now) {
  tell_children(now);
  const std::optional<std::vector<client::SurveyedCoordinator>> answers = survey_.take();
  if (!answers) return std::nullopt;
  survey_at_ =
      now + (serves && now >= awaits_recovery_until_ ? kServingMemberSurveyInterval : kTroubledMemberSurveyInterval);
  MemberNews news = follow_cluster(state.list, *state.identity, *answers, state.holds_coordinator_back);
  if (news.identity.generation > state.identity->generation) awaits_recovery_until_ = 0;
  if (now < awaits_recovery_until_) return std::nullopt;
  return news;
}

void MemberWatch::tell_children(Micros now) {
  if (const std::optional<std::vector<bool>> taken = telling_.take(); taken && std::ranges::contains(*taken, false))
    tell_at_ = std::min(tell_at_, now + kTroubledMemberSurveyInterval);
  if (telling_.is_running() || now < tell_at_) return;
  tell_at_ = kNever;
  for (const client::RedisEndpoint& child : children_) {
    telling_.ask([child, value = coordinators_] {
      return client::ask_once(child, {"CONFIG", "SET", "coordinators", value}, kTellChildTimeout).ok();
    });
  }
}

}  // namespace chainring::supervisor
