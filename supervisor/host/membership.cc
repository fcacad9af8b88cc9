#include "supervisor/host/membership.h"

#include <algorithm>
#include <tuple>

#include "base/text.h"
#include "supervisor/host/admission.h"

namespace chainring::supervisor {
namespace {

using client::SurveyedCoordinator;

bool lists_coordinator(std::string_view coordinators, const std::string& name) {
  return std::ranges::contains(coordinators_in(coordinators), name, &Settings::NamedAddress::name);
}

// Two recoveries from the same cluster map get the same generation [rivals-stay-apart].
bool is_rival(const SurveyedCoordinator& one, const HostIdentity& identity) {
  return one.has_cluster() && one.cluster_id == identity.cluster && one.generation() == identity.generation &&
         !one.group_id.empty() && !identity.group.empty() && one.group_id != identity.group;
}

// A recovery can give the known coordinators another cluster [recovery-replaces].
bool speaks_for_cluster(const SurveyedCoordinator& one, const HostIdentity& identity) {
  if (!one.has_cluster() || one.state == client::ReplicaState::removed || coordinators_in(one.group).empty())
    return false;
  if (is_rival(one, identity)) return false;
  const bool is_same = !one.cluster_id.empty() && one.cluster_id == identity.cluster;
  return is_same ? one.generation() >= identity.generation : lists_coordinator(identity.coordinators, one.own_name);
}

const SurveyedCoordinator* newest_answer(std::span<const SurveyedCoordinator> answers, const HostIdentity& identity) {
  const auto rank = [](const SurveyedCoordinator& one) {
    return std::tuple(one.generation(), !one.leader.empty(), one.table_version);
  };
  const SurveyedCoordinator* newest = nullptr;
  for (const SurveyedCoordinator& one : answers) {
    if (speaks_for_cluster(one, identity) && (newest == nullptr || rank(one) > rank(*newest))) newest = &one;
  }
  return newest;
}

// Coordinators that have all moved cannot tell each other where they are.
std::string with_present_addresses(const HostList& list, std::string_view coordinators,
                                   std::span<const SurveyedCoordinator> answers) {
  std::string value;
  for (Settings::NamedAddress& known : coordinators_in(coordinators)) {
    const auto found = std::ranges::find_if(answers, [&](const SurveyedCoordinator& one) {
      return one.own_name == known.name && list.has(one.endpoint.host);
    });
    if (found != answers.end() && !list.has(known.host)) known.host = found->endpoint.host;
    append_text(value, value.empty() ? "" : ",", coordinator_item(known.name, known.host, known.port));
  }
  return value;
}

}  // namespace

std::vector<Address> coordinator_places(const HostList& list, const HostIdentity& identity, int port) {
  std::vector<Address> places;
  for (const std::string& host : list.hosts) places.push_back({host, static_cast<uint16_t>(port)});
  for (const Settings::NamedAddress& one : coordinators_in(identity.coordinators)) {
    if (one.port != port || !list.has(one.host)) places.push_back({one.host, one.port});
  }
  return places;
}

MemberNews follow_cluster(const HostList& list, HostIdentity identity, std::span<const SurveyedCoordinator> answers,
                          bool is_held_back) {
  const SurveyedCoordinator* const newest = newest_answer(answers, identity);
  // Any generation is news to a host that has just joined. The leader may have admitted its coordinator by now.
  const bool may_be_new = identity.cluster.empty() && !is_held_back;
  const bool is_same_cluster =
      newest != nullptr && (identity.cluster.empty() || newest->cluster_id == identity.cluster);
  const bool is_later = is_same_cluster && newest->generation() > identity.generation;
  if (newest != nullptr) {
    identity.cluster = newest->cluster_id;
    identity.generation = newest->generation();
    if (!newest->group_id.empty() || is_later) identity.group = newest->group_id;
  }
  std::string rival;
  for (const SurveyedCoordinator& one : answers) {
    if (is_rival(one, identity)) rival = one.endpoint.host;
  }
  // Coordinators without a leader may be the rest of a group that an operator is replacing.
  if (newest == nullptr || (newest->leader.empty() && !is_later)) {
    identity.coordinators = with_present_addresses(list, identity.coordinators, answers);
    return {.identity = std::move(identity), .rival = std::move(rival)};
  }
  identity.coordinators = newest->group;
  const auto own = std::ranges::find_if(answers, [&](const SurveyedCoordinator& one) {
    return one.own_name == identity.coordinator && list.find(one.endpoint.host) == list.own;
  });
  const bool is_listed = lists_coordinator(identity.coordinators, identity.coordinator);
  if (own == answers.end())
    return {std::move(identity), is_later && !is_listed && !may_be_new, false, std::move(rival)};
  const bool is_outside = own->state == client::ReplicaState::waiting || own->state == client::ReplicaState::removed;
  const bool is_complete = coordinators_in(identity.coordinators).size() >= kHostCoordinators;
  const bool has_other_group = !own->group_id.empty() && !newest->group_id.empty() && own->group_id != newest->group_id;
  return {std::move(identity), is_same_cluster && has_other_group, is_outside && is_complete && !is_listed,
          std::move(rival)};
}

}  // namespace chainring::supervisor
