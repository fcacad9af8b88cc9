#include "ring/witnesses.h"

#include <algorithm>

#include "base/settings/worker_name.h"
#include "base/text.h"

namespace chainring::ring {
namespace {

using MembersByHost = std::map<std::string, std::vector<const protocol::TableMember*>>;

std::string machine_name(const protocol::TableMember& member) {
  return member.failure_zone.empty() ? member.failure_host : concat(member.failure_zone, '/', member.failure_host);
}

std::string parent_name(const protocol::TableMember& member) {
  const std::optional<WorkerName> worker = parse_worker_name(member.name);
  return worker ? std::string(worker->parent) : member.name;
}

std::string process_name(const protocol::TableMember& member) { return member.name; }

MembersByHost group_by_host(std::span<const protocol::TableMember* const> members) {
  std::map<std::string_view, const protocol::TableMember*> newest;
  for (const protocol::TableMember* const member : members) {
    if (member->state != protocol::MemberState::gone) newest[member->name] = member;
  }
  MembersByHost hosts;
  for (const auto host_name : {machine_name, parent_name, process_name}) {
    if (hosts.size() > 1) break;
    hosts.clear();
    for (const auto& [name, member] : newest) hosts[host_name(*member)].push_back(member);
  }
  return hosts;
}

}  // namespace

bool Witnesses::follow(std::span<const protocol::TableMember* const> members) {
  std::vector<MemberId> ids;
  for (const protocol::TableMember* const member : members) {
    if (member->state != protocol::MemberState::gone) ids.push_back(member->id);
  }
  if (ids == ids_) return false;
  ids_ = std::move(ids);
  const MembersByHost hosts = group_by_host(members);
  std::map<std::string_view, size_t> in_zone;
  std::multimap<size_t, const MembersByHost::value_type*> by_rank;
  for (const auto& host : hosts) by_rank.emplace(in_zone[host.second.front()->failure_zone]++, &host);
  hosts_.clear();
  places_.clear();
  for (const auto& [rank, listed] : by_rank) {
    Host& host = hosts_.emplace_back(Host{listed->first, {}});
    for (const protocol::TableMember* const member : listed->second) {
      places_[member->id] = {hosts_.size() - 1, host.members.size()};
      host.members.push_back(member->id);
    }
  }
  return true;
}

std::string_view Witnesses::host_of(MemberId member) const {
  const auto place = places_.find(member);
  return place == places_.end() ? std::string_view() : hosts_[place->second.host].name;
}

std::vector<size_t> Witnesses::neighbours_of(size_t host) const {
  const size_t count = hosts_.size();
  std::vector<size_t> neighbours;
  for (const size_t step : {size_t{1}, size_t{2}, 2 * count - 1, 2 * count - 2}) {
    const size_t other = (host + step) % count;
    if (other != host && std::ranges::count(neighbours, other) == 0) neighbours.push_back(other);
  }
  return neighbours;
}

std::vector<MemberId> Witnesses::of(MemberId member) const {
  std::vector<MemberId> witnesses;
  const auto place = places_.find(member);
  if (place == places_.end()) return witnesses;
  for (const size_t host : neighbours_of(place->second.host)) {
    const std::vector<MemberId>& there = hosts_[host].members;
    witnesses.push_back(there[place->second.index % there.size()]);
  }
  return witnesses;
}

std::vector<MemberId> Witnesses::watched_by(MemberId witness) const {
  std::vector<MemberId> watched;
  const auto place = places_.find(witness);
  if (place == places_.end()) return watched;
  const size_t step = hosts_[place->second.host].members.size();
  for (const size_t host : neighbours_of(place->second.host)) {
    const std::vector<MemberId>& there = hosts_[host].members;
    for (size_t index = place->second.index; index < there.size(); index += step) watched.push_back(there[index]);
  }
  std::ranges::sort(watched);
  return watched;
}

}  // namespace chainring::ring
