#include "coordinator/ring/scaler.h"

#include <algorithm>
#include <utility>

#include "base/settings/worker_name.h"
#include "base/text.h"
#include "coordinator/state/refusal.h"

namespace chainring::coordinator {
namespace {

// An operator who has removed one worker has decided about the node, so `join yes` leaves all its workers alone.
std::optional<Holdouts::Reason> held_out_as_node(const RingState& ring, std::string_view node, uint32_t workers) {
  const Holdouts& holdouts = ring.reshard().holdouts();
  std::optional<Holdouts::Reason> reason = holdouts.reason_of(node);
  for (uint32_t number = 1; workers > 1 && number <= workers && !reason; ++number) {
    reason = holdouts.reason_of(worker_name(node, static_cast<int>(number)));
  }
  return reason;
}

ScaleEntry::Step step_for(const Scaler::Node& node, bool adds) {
  if (node.workers == 1) return {adds ? ReshardVerb::add : ReshardVerb::remove, node.name, 0};
  return {adds ? ReshardVerb::add_workers : ReshardVerb::remove_workers, node.name, node.workers};
}

}  // namespace

Scaler::Scaler(Options options) : options_(options) {
  if (options.has_count_file) count_.state = NodeCount::State::unread;
}

bool Scaler::on_count(NodeCount count, Micros read_at) {
  count_read_at_ = read_at;
  if (count == count_) return false;
  count_ = std::move(count);
  return true;
}

bool Scaler::on_report(const Member& member, bool joins, uint32_t workers) {
  const std::optional<WorkerName> worker = parse_worker_name(member.listed.name);
  const bool is_worker = worker && workers > 1 && workers <= kWorkersMax;
  Report report{is_worker ? std::string(worker->parent) : member.listed.name, joins, is_worker ? workers : 1};
  Report& known = reports_[member.listed.id];
  if (known == report) return false;
  known = std::move(report);
  return joins;
}

bool Scaler::has_joiners() const {
  return std::ranges::any_of(reports_, [](const auto& entry) { return entry.second.joins; });
}

bool Scaler::is_beyond_count(std::string_view node) const {
  const std::optional<uint64_t> ordinal = ordinal_of(node);
  return count_.state == NodeCount::State::known && ordinal && *ordinal >= count_.nodes;
}

bool Scaler::will_add(const RingState& ring, const Member& member) const {
  const auto known = reports_.find(member.listed.id);
  const Report report = known == reports_.end() ? Report{member.listed.name, true, 1} : known->second;
  return ring.founded() && !member.placed && !is_beyond_count(report.node) &&
         !held_out_as_node(ring, report.node, report.workers);
}

Status Scaler::check(const RingState& ring, const ReshardEntry& request) const {
  const bool cancels = request.verb == ReshardVerb::cancel;
  const bool adds = request.verb == ReshardVerb::add || request.verb == ReshardVerb::add_workers;
  if (!(cancels || adds) || count_.nodes < ring.copies()) return {};
  const auto had_place = [&](const std::string& name) {
    return std::ranges::any_of(ring.reshard().change().undo,
                               [&](const RingChange::Undo& before) { return before.placed && before.name == name; });
  };
  for (const auto& [id, report] : reports_) {
    const Member* const member = ring.member(id);
    if (member == nullptr || !member->is_there() || member->placed || ring.members().superseded(*member)) continue;
    const std::string& name = member->listed.name;
    const bool gets_place = cancels ? had_place(name) : request.name == name || request.name == report.node;
    if (!gets_place || !report.joins || !is_beyond_count(report.node)) continue;
    return refused(concat("node '", report.node, "' is beyond the wanted count of ", count_.nodes,
                          ", so it would be removed again; raise the count in node-count-file first"));
  }
  return {};
}

bool Scaler::is_former_worker(const RingState& ring, std::string_view name) const {
  const std::optional<WorkerName> worker = parse_worker_name(name);
  if (!worker) return false;
  uint32_t workers = 0;
  for (const auto& [id, report] : reports_) {
    const Member* const member = ring.member(id);
    if (member == nullptr || ring.members().superseded(*member)) continue;
    if (report.node == name && report.joins) return false;  // a node of its own
    if (report.node == worker->parent && member->is_there()) workers = std::max(workers, report.workers);
  }
  return workers == 1 || (workers > 1 && static_cast<uint32_t>(worker->number) > workers);
}

// A member that does not run belongs to a node with workers if its name says so, and one of those workers has reported.
std::map<std::string, Scaler::Node, std::less<>> Scaler::nodes_of(const RingState& ring, const LeaseBook& leases,
                                                                  Micros now) const {
  std::map<std::string, Node, std::less<>> nodes;
  std::vector<const Member*> unreported;
  const auto add = [&](std::string_view name, const Member& member) -> Node& {
    Node& node = nodes[std::string(name)];
    node.name = name;
    node.is_in_ring = node.is_in_ring || member.placed;
    node.members.push_back(member.listed.id);
    return node;
  };
  for (const Member& member : ring.members()) {
    const MemberId id = member.listed.id;
    if (member.gone() || ring.members().superseded(member)) continue;
    const auto known = reports_.find(id);
    if (known == reports_.end()) {
      unreported.push_back(&member);
      continue;
    }
    const Report& report = known->second;
    Node& node = add(report.node, member);
    if (!member.is_there() || member.draining || !leases.was_granted(id) || leases.lapsed(id, now)) continue;
    // After a change of the number of workers, a former member may run beside the present ones [workers-take-over].
    if (report.workers < node.workers) continue;
    if (report.workers > std::exchange(node.workers, report.workers)) node.running = node.idle = 0;
    ++node.running;
    if (!member.placed) ++node.idle;
    node.joins = report.joins;
  }
  const auto has_workers = [&](std::string_view name) {
    const auto node = nodes.find(name);
    return node != nodes.end() && node->second.workers > 1;
  };
  for (const Member* const member : unreported) add(node_of(member->listed.name, has_workers), *member);
  return nodes;
}

Scaler::Survey Scaler::survey(const RingState& ring, const LeaseBook& leases, Micros now) const {
  Survey survey{count_};
  for (auto& [name, node] : nodes_of(ring, leases, now)) {
    node.is_beyond_count = node.joins && is_beyond_count(name);
    if (node.joins && node.idle > 0) node.held_out = held_out_as_node(ring, name, node.workers);
    if (node.is_in_ring) ++survey.in_ring;
    if (node.runs() && !node.is_beyond_count) {
      ++survey.running;
      if (node.idle < node.workers) ++survey.staying;
    }
    survey.nodes.push_back(std::move(node));
  }
  find_obstacles(ring, survey);
  return survey;
}

void Scaler::find_obstacles(const RingState& ring, Survey& survey) const {
  Obstacle obstacle = Obstacle::none;
  if (ring.stopped()) {
    obstacle = Obstacle::stopped;
  } else if (ring.reshard().paused()) {
    obstacle = Obstacle::paused;
  } else if (count_.is_in_doubt()) {
    obstacle = Obstacle::count_in_doubt;
  } else if (ring.ranges().empty() && options_.has_initial_nodes) {
    obstacle = Obstacle::no_first_map;
  }
  survey.to_joining = survey.to_leaving = obstacle;
  if (obstacle != Obstacle::none) return;
  if (count_.nodes < ring.copies()) {
    survey.to_leaving = Obstacle::count_below_copies;
  } else if (survey.staying < ring.copies()) {
    survey.to_leaving = Obstacle::too_few_stay;
  }
}

// Whether the nodes that are to join have waited long enough for others [join-together].
bool Scaler::has_gathered(const Survey& survey, Micros now) {
  std::set<std::string> joining;
  bool takes_over = false;
  for (const Node& node : survey.nodes) {
    if (!node.is_to_join() || !node.runs()) continue;
    joining.insert(node.name);
    takes_over = takes_over || node.is_in_ring;
  }
  if (gathered_.empty()) first_came_at_ = now;
  if (!std::ranges::includes(gathered_, joining)) last_came_at_ = now;
  gathered_ = std::move(joining);
  if (gathered_.empty()) return false;
  // The parent of new workers adds them itself, with the weight of the former ones. It gets the time to do so.
  if (count_.state == NodeCount::State::known && survey.missing() == 0 && !takes_over) return true;
  const Micros latest = first_came_at_ + kGatherForMax;
  const Micros due = survey.missing() > 0 ? latest : std::min(last_came_at_ + kGatherFor, latest);
  if (now < due) next_check_ = due;
  return now >= due;
}

std::optional<ScaleEntry> Scaler::plan(const RingState& ring, const LeaseBook& leases, Micros now) {
  next_check_ = kNever;
  std::erase_if(reports_, [&](const auto& entry) { return ring.member(entry.first) == nullptr; });
  if (!has_joiners()) {
    gathered_.clear();
    return std::nullopt;
  }
  const Survey found = survey(ring, leases, now);
  const bool adds = has_gathered(found, now) && found.to_joining == Obstacle::none;
  const bool removes = found.to_leaving == Obstacle::none;
  ScaleEntry entry;
  entry.planned_on = ring.version();
  for (const Node& node : found.nodes) {
    const bool is_added = adds && gathered_.contains(node.name);
    if (!is_added && !(removes && node.is_to_leave())) continue;
    ScaleEntry::Step step = step_for(node, is_added);
    if (ring.check(step.request()).ok()) entry.steps.push_back(std::move(step));
  }
  return entry.steps.empty() ? std::nullopt : std::optional(std::move(entry));
}

}  // namespace chainring::coordinator
