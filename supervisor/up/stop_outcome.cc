#include "supervisor/up/stop_outcome.h"

#include <algorithm>

#include "base/ids.h"
#include "base/text.h"
#include "coordinator/report/findings.h"
#include "coordinator/report/reports.h"
#include "supervisor/up/cluster_plan.h"

namespace chainring::supervisor {
namespace {

// How many slots have holders, all of which satisfy `is_dead`.
int64_t slots_held_only_by(const client::StatusReport& report, const auto& is_dead) {
  int64_t slots = 0;
  for (const client::StatusReport::Range& range : report.ranges) {
    if (!range.chain.empty() && std::ranges::all_of(range.chain, is_dead)) slots += range.last - range.first + 1;
  }
  return slots;
}

// Whether each chain in the nodes' newest table has a member that saved. A restarted node has the name of a member, but
// not its keys, so the incarnation must match.
bool has_each_chain_saved(const StopFacts& facts) {
  const auto newest = std::ranges::max_element(facts.statements, {}, [](const auto& one) { return one.table.version; });
  if (newest == facts.statements.end() || newest->table.ranges.empty()) return false;
  std::set<MemberId> saved;
  for (const protocol::TableMember& member : newest->table.members) {
    const bool ran =
        std::ranges::count(facts.statements, member.incarnation, &protocol::TableStatement::incarnation) > 0;
    if (ran && !facts.failed_nodes.contains(node_of_member(member.name))) saved.insert(member.id);
  }
  return std::ranges::all_of(newest->table.ranges, [&](const protocol::TableRange& range) {
    return std::ranges::any_of(range.chain, [&](MemberId member) { return saved.contains(member); });
  });
}

std::string cause_of_loss(const StopFacts& facts) {
  if (facts.forced) return "a second Ctrl-C killed the nodes";
  if (!facts.refusal.empty()) return facts.refusal;
  std::string causes;
  for (const auto& [name, exit] : facts.failed_nodes) append_listed(causes, name, ' ', exit);
  return concat(causes, "; see the nodes' logs");
}

// The value of a switch after CONFIG SET, or else the one that was given to `up`.
bool is_switched_on(const StopFacts& facts, std::string_view name, bool given) {
  const std::optional<client::StatusReport>& report = facts.after ? facts.after : facts.before;
  if (!report) return given;
  const auto shared = std::ranges::find(report->settings, name, &client::StatusReport::Setting::name);
  return shared == report->settings.end() ? given : shared->value != "no";
}

// Only the nodes show whether the cluster has logs by default [log-by-default].
bool has_logs(const StopFacts& facts) {
  return is_switched_on(facts, "appendonly",
                        facts.appendonly || (facts.before && coordinator::has_logs(*facts.before)));
}

Status left_to_logs(const StopFacts& facts) {
  return {ErrorCode::outcome_unknown,
          concat("stopped, but not all slots are known to be saved; the next start loads them from the append-only "
                 "logs, which may lack the latest writes (",
                 cause_of_loss(facts), ")")};
}

}  // namespace

bool is_meant_to_keep(const StopFacts& facts) {
  return is_switched_on(facts, "save-on-stop", facts.save_on_stop) || has_logs(facts);
}

// The coordinators know best. Without their confirmation the exit statuses decide: a node exits with 0 only if it has
// lost nothing, so a slot is safe if one of its nodes did.
Status judge_stop(const StopFacts& facts) {
  if (facts.confirmed || !is_meant_to_keep(facts)) return {};
  const std::optional<client::StatusReport>& report = facts.after ? facts.after : facts.before;
  if (!report) {
    if (!facts.may_hold_data || facts.failed_nodes.empty() || has_each_chain_saved(facts)) return {};
    if (has_logs(facts)) return left_to_logs(facts);
    return {ErrorCode::outcome_unknown,
            concat("stopped, but keys may be LOST: no coordinator confirmed that they were saved (",
                   cause_of_loss(facts), ")")};
  }
  int64_t lost = kSlotCount - (facts.after ? facts.after->stop.saved : 0);
  if (facts.refusal.empty() || !facts.after) {
    const auto has_failed = [&](const std::string& name) { return facts.failed_nodes.contains(node_of_member(name)); };
    lost = std::min(lost, slots_held_only_by(*report, has_failed));
  }
  if (lost == 0) return {};
  if (has_logs(facts)) return left_to_logs(facts);
  // A killed node may have finished some files that it did not live to report.
  return {ErrorCode::io_error, concat("stopped, but the keys of up to ", lost, " of ", kSlotCount,
                                      " slots were not saved and are LOST (", cause_of_loss(facts), ")")};
}

bool can_be_rescued(const client::StatusReport& report, const std::set<std::string>& running) {
  if (coordinator::has_problem(report, protocol::Problem::disk_without_room)) return true;
  return slots_held_only_by(report, [&](const std::string& name) { return !running.contains(node_of_member(name)); }) ==
         0;
}

int64_t slots_with_one_copy(const client::StatusReport& report) {
  int64_t slots = 0;
  for (const client::StatusReport::Range& range : report.ranges) {
    if (range.chain.size() == 1) slots += range.last - range.first + 1;
  }
  return slots;
}

}  // namespace chainring::supervisor
