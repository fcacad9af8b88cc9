#include "supervisor/workers/succession.h"

#include <algorithm>

#include "base/ids.h"
#include "base/settings/worker_name.h"

namespace chainring::supervisor {
namespace {

// The newest incarnation of this name that is not gone, or nullptr.
const client::StatusReport::Member* newest_member(const client::StatusReport& report, const std::string& name) {
  const client::StatusReport::Member* newest = nullptr;
  for (const client::StatusReport::Member& member : report.members) {
    if (member.name == name && member.state != client::NodeState::gone) newest = &member;
  }
  return newest;
}

bool has_own_lease(const client::StatusReport::Member* member) {
  return member != nullptr && member->lease_ms > 0 && member->renewed;
}

bool is_in_a_chain(const client::StatusReport& report, const std::string& name) {
  return std::ranges::any_of(report.ranges, [&](const client::StatusReport::Range& range) {
    return std::ranges::count(range.chain, name) + std::ranges::count(range.next_chain, name) > 0;
  });
}

// If any member of the node is in the ring, all present workers are to be in it, and no former one.
// REQUIRES: all present workers are listed.
std::vector<client::RingChange> changes_of_place(const NodeMembers& members, const client::StatusReport& report) {
  const client::StatusReport::Member* holder = nullptr;  // of the node's place, whose weight new workers get
  std::vector<const client::StatusReport::Member*> idle;
  for (const std::string& name : members.present) {
    const client::StatusReport::Member* const member = newest_member(report, name);
    if (!member->placed) idle.push_back(member);
    if (member->placed && holder == nullptr) holder = member;
  }
  std::vector<client::RingChange> removals;
  bool replaces_single = false;  // adding a node's workers also removes the member that has the node's own name
  for (const std::string& name : members.former) {
    const client::StatusReport::Member* const member = newest_member(report, name);
    if (member == nullptr || !member->placed) continue;
    if (holder == nullptr) holder = member;
    replaces_single = replaces_single || name == members.node;
    if (name != members.node) removals.push_back({client::RingChange::Kind::remove, name, 0});
  }
  std::vector<client::RingChange> changes;
  if (holder == nullptr) return changes;
  for (const client::StatusReport::Member* const member : idle) {
    if (member->weight != holder->weight)
      changes.push_back({client::RingChange::Kind::weight, member->name, holder->weight});
  }
  if (!idle.empty() || replaces_single) changes.push_back({client::RingChange::Kind::add, members.node, 0});
  changes.insert(changes.end(), removals.begin(), removals.end());
  return changes;
}

}  // namespace

NodeMembers node_members(const std::string& node, int workers, int most_before) {
  NodeMembers members{node, {}, {}, {}};
  for (int number = 1; number <= std::max(workers > 1 ? workers : 0, most_before); ++number) {
    (workers > 1 && number <= workers ? members.present : members.former).push_back(worker_name(node, number));
  }
  (workers == 1 ? members.present : members.former).push_back(node);
  return members;
}

SuccessionStep succession_step(const NodeMembers& members, const client::StatusReport& report) {
  SuccessionStep step;
  bool waits = !std::ranges::all_of(
      members.present, [&](const std::string& name) { return has_own_lease(newest_member(report, name)); });
  for (const std::string& name : members.former) {
    const client::StatusReport::Member* const member = newest_member(report, name);
    const bool has_slots = is_in_a_chain(report, name);
    if (members.started.contains(name)) {
      if (has_own_lease(member) && !member->placed && !has_slots && report.reshard.idle()) step.stop.push_back(name);
    } else if (member != nullptr && member->lease_ms > 0) {
      waits = true;  // a process that the parent has not started may be running under this name
    } else if (has_slots) {
      step.start.push_back(name);
    }
  }
  if (waits) return step;
  step.changes = changes_of_place(members, report);
  step.is_complete = step.changes.empty() && step.start.empty() && members.started.empty();
  return step;
}

bool is_left_over(const server::NodeFile& file, const NodeMembers& members, const client::StatusReport& report) {
  const client::StatusReport::Loss loss = report.last_loss.value_or(client::StatusReport::Loss());
  for (const std::string& name : members.present) {
    const client::StatusReport::Member* const worker = newest_member(report, name);
    if (name == file.member || (worker != nullptr && loss.slots > 0 && worker->id <= loss.last_member)) return false;
  }
  // Another node may share the directory, and have a name like that of a worker.
  const client::StatusReport::Member* const member = newest_member(report, file.member);
  if (member != nullptr && (member->placed || member->lease_ms > 0)) return false;
  return report.cluster_id.starts_with(file.cluster) && !is_in_a_chain(report, file.member);
}

bool can_spare_files(const client::StatusReport& report) {
  if (report.slots.served != kSlotCount || report.stop.state != client::StopState::none) return false;
  std::set<std::string> placed, heard, logging;
  bool has_logs = false;
  for (const client::StatusReport::Member& member : report.members) {
    if (member.state == client::NodeState::gone) continue;
    if (member.placed) placed.insert(member.worker_of.value_or(member.name));
    if (member.state == client::NodeState::up && has_own_lease(&member)) heard.insert(member.name);
    if (member.log == client::NodeLogState::counts) logging.insert(member.name);
    has_logs = has_logs || (member.log && member.lease_ms > 0);
  }
  const size_t whole = std::min(static_cast<size_t>(report.copies), placed.size());
  return std::ranges::all_of(report.ranges, [&](const client::StatusReport::Range& range) {
    const auto is_heard = [&](const std::string& name) { return heard.contains(name); };
    const auto logs = [&](const std::string& name) { return logging.contains(name); };
    return range.chain.size() >= whole && std::ranges::all_of(range.chain, is_heard) &&
           (!has_logs || std::ranges::any_of(range.chain, logs));
  });
}

}  // namespace chainring::supervisor
