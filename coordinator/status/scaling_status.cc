#include "coordinator/status/scaling_status.h"

#include <algorithm>

#include "base/quantity.h"
#include "base/text.h"
#include "coordinator/report/status_text.h"

namespace chainring::coordinator {
namespace {

using Obstacle = Scaler::Obstacle;

std::string listed_nodes(const std::vector<std::string>& names) {
  constexpr size_t kShownMax = 8;
  return some_names(names, kShownMax);
}

std::string obstacle_text(Obstacle obstacle, const RingState& ring, const Scaler::Survey& survey) {
  switch (obstacle) {
    case Obstacle::none:
      break;
    case Obstacle::stopped:
      return "the cluster is shut down or starting";
    case Obstacle::paused:
      return "resharding is paused until `chainring reshard resume`";
    case Obstacle::count_in_doubt:
      return survey.count.trouble.empty() ? "the count file has not been read yet" : survey.count.trouble;
    case Obstacle::no_first_map:
      return "fewer nodes than initial-nodes have registered";
    case Obstacle::count_below_copies:
      return concat("the wanted count of ", survey.count.nodes, " is below the ", ring.copies(), " copies");
    case Obstacle::too_few_stay:
      return concat("only ", quantity_text(survey.staying, "running node"), " would stay for ", ring.copies(),
                    " copies");
  }
  return {};
}

std::string_view held_out_text(Holdouts::Reason reason) {
  if (reason == Holdouts::Reason::cancelled) return "an operator has cancelled the change that added it";
  if (reason != Holdouts::Reason::unknown) return "an operator has removed it";
  return "it was outside at an upgrade or a recovery, and an operator may have removed it";
}

// A predicate, whose subject is the name of a member.
std::string outside_text(const Scaler::Node& node, const RingState& ring, const Scaler::Survey& survey) {
  if (node.held_out) {
    return concat("stays outside the ring despite join yes, because ", held_out_text(*node.held_out), "; ",
                  node.is_beyond_count ? "after a rise of the wanted count, " : "", "`chainring reshard add ",
                  node.name, "` adds it");
  }
  if (node.is_beyond_count) {
    return concat("is beyond the wanted count of ", survey.count.nodes,
                  "; it joins the ring when the count in node-count-file rises");
  }
  if (survey.to_joining != Obstacle::none)
    return concat("cannot join the ring yet, because ", obstacle_text(survey.to_joining, ring, survey));
  return node.runs() ? "is about to join the ring" : "joins the ring when all workers of its node run";
}

// A member whose lease this leader only assumes may be dead, or may be about to join.
std::string awaited_members_text(const RingState& ring, const LeaseBook& leases, Micros now) {
  std::vector<std::string> absent, stopping, unheard, gone;
  for (const Member& member : ring.members()) {
    const MemberId id = member.listed.id;
    if (member.gone() && member.placed) gone.push_back(member.listed.name);
    if (member.gone() || ring.members().superseded(member)) continue;
    if (member.is_there() && !leases.was_granted(id)) {
      unheard.push_back(member.listed.name);
    } else if (member.placed && (!member.is_there() || leases.lapsed(id, now))) {
      absent.push_back(member.listed.name);
    } else if (member.placed && member.draining) {
      stopping.push_back(member.listed.name);
    }
  }
  if (!absent.empty()) {
    return concat("these nodes of the ring are absent: ", listed_nodes(absent),
                  "; unless they return, their copies are replaced after repair-after-ms");
  }
  if (!stopping.empty()) return concat("these nodes of the ring are stopping: ", listed_nodes(stopping));
  // A member that is gone keeps its place for a later process. It is awaited only while no other can take its copies.
  const auto is_short = [&](const IntendedRun& run) { return run.chain.size() < ring.copies(); };
  if (!gone.empty() &&
      (ring.members().placed_count() < ring.copies() || std::ranges::any_of(ring.target(), is_short))) {
    return concat("too few nodes are left for ", ring.copies(),
                  " copies, because these are gone: ", listed_nodes(gone));
  }
  return unheard.empty() ? "" : concat("the leader has not heard from these nodes yet: ", listed_nodes(unheard));
}

std::string missing_nodes_text(const Scaler::Survey& survey) {
  return concat("the wanted count is ", survey.count.nodes, ", but only ", quantity_text(survey.running, "node"),
                survey.running == 1 ? " is" : " are", " running");
}

std::string due_text(std::string_view what, const std::vector<std::string>& names, const std::string& obstacle) {
  return concat("these nodes are to ", what, " the ring: ", listed_nodes(names), obstacle.empty() ? "" : "; but ",
                obstacle);
}

// The first thing that keeps the set of nodes in the ring from being final [wait-not-early].
std::string unsettled_text(const RingState& ring, const Scaler::Survey& survey, const StatusReport::Scaling& report,
                           const std::string& awaited_members) {
  if (ring.stopped()) return obstacle_text(Obstacle::stopped, ring, survey);
  if (survey.count.is_in_doubt()) return obstacle_text(Obstacle::count_in_doubt, ring, survey);
  if (!awaited_members.empty()) return awaited_members;
  if (!report.joining.empty()) return due_text("join", report.joining, obstacle_text(survey.to_joining, ring, survey));
  if (!report.leaving.empty()) return due_text("leave", report.leaving, obstacle_text(survey.to_leaving, ring, survey));
  if (survey.missing() > 0) return missing_nodes_text(survey);
  return ring.ranges().empty() ? "the cluster has no slots yet, because it waits for its first nodes" : "";
}

// Rounded up, so that nothing seems to be newer than it is.
int64_t age_in_ms(Micros at, Micros now) {
  return (std::max<Micros>(0, now - at) + kMicrosPerMilli - 1) / kMicrosPerMilli;
}

// Until a new leader has heard all nodes, too few of them seem to run.
Findings scaling_problems(const RingState& ring, const Scaler::Survey& survey, const StatusReport::Scaling& report,
                          bool has_heard_all) {
  Findings found;
  if (survey.count.state == NodeCount::State::unusable) {
    found.add(Problem::count_unusable, concat(survey.count.trouble, ", so no node joins or leaves by itself"),
              "write the wanted number of nodes into that file");
  }
  if (!has_heard_all || ring.stopped()) return found;
  const bool is_too_low = survey.to_leaving == Obstacle::count_below_copies;
  if (!report.leaving.empty() && (is_too_low || survey.to_leaving == Obstacle::too_few_stay)) {
    found.add(Problem::removal_blocked,
              due_text("leave", report.leaving, obstacle_text(survey.to_leaving, ring, survey)),
              is_too_low ? "raise the count, or keep fewer copies (chainring reshard copies)"
                         : "start or add the nodes below the count, and keep the others running until then");
  }
  if (survey.missing() > 0) {
    found.add(Problem::nodes_missing, missing_nodes_text(survey),
              "start the missing nodes, or lower the count in node-count-file");
  }
  return found;
}

}  // namespace

ScalingStatus scaling_status(const RingState& ring, const Scaler& scaler, const LeaseBook& leases, Micros now,
                             bool is_proposed) {
  const Scaler::Survey survey = scaler.survey(ring, leases, now);
  ScalingStatus status;
  StatusReport::Scaling& report = status.report;
  report.wanted = survey.count.wanted();
  report.nodes = survey.in_ring;
  report.running = survey.running;
  report.missing = survey.missing();
  report.count_trouble = survey.count.trouble;
  if (scaler.count_read_at() != kNever) report.count_age_ms = age_in_ms(scaler.count_read_at(), now);
  for (const Scaler::Node& node : survey.nodes) {
    if (node.is_to_join()) report.joining.push_back(node.name);
    if (node.is_to_leave()) report.leaving.push_back(node.name);
    if (!node.joins || node.idle == 0) continue;
    for (const MemberId id : node.members) {
      if (!ring.member(id)->placed) status.outside[id] = outside_text(node, ring, survey);
    }
  }
  bool has_heard_all = true;
  for (const Member& member : ring.members()) {
    const MemberId id = member.listed.id;
    if (!member.is_there()) continue;
    if (!leases.was_granted(id)) {
      has_heard_all = false;
    } else if (member.placed) {
      report.heard_age_ms = std::max(report.heard_age_ms, age_in_ms(leases.renewed_at(id), now));
    }
  }
  report.unsettled = unsettled_text(ring, survey, report, awaited_members_text(ring, leases, now));
  if (report.unsettled.empty() && is_proposed) report.unsettled = "nodes are being added or removed";
  status.found = scaling_problems(ring, survey, report, has_heard_all);
  return status;
}

}  // namespace chainring::coordinator
