#include "client/lost_report.h"

#include <algorithm>
#include <set>

#include "base/quantity.h"
#include "base/settings/worker_name.h"
#include "base/text.h"
#include "base/text_table.h"
#include "coordinator/report/log_text.h"

namespace chainring::client {
namespace {

std::string explain_state(const LostReport::Member& member) {
  if (member.state == coordinator::NodeState::gone) return "gone for good: a newer process has its name";
  return concat("absent for ", member.lapsed_ms / 1000,
                " s; if its process is alive, its slots are served again when it reconnects");
}

bool names_a_holder(const LostReport& report, const std::string& name) {
  return std::ranges::any_of(report.members,
                             [&](const auto& member) { return is_declared_gone(report, {name}, member.name); });
}

}  // namespace

bool is_declared_gone(const LostReport& report, const std::vector<std::string>& gone, std::string_view member) {
  const auto parents = report.with_workers.value_or(std::vector<std::string>());
  return std::ranges::any_of(gone, [&](const std::string& name) { return name_covers(name, member, parents); });
}

std::vector<std::string> gone_holders(std::vector<std::string> gone, const LostReport& report) {
  for (const std::string& keeper : report.may_have_kept.value_or(std::vector<std::string>())) {
    std::erase_if(gone, [&](const std::string& name) {
      return name == keeper || (is_declared_gone(report, {name}, keeper) && !names_a_holder(report, name));
    });
  }
  return gone;
}

std::string gone_advice(const LostReport& report, const std::vector<std::string>& members) {
  return concat("If they will never run again, add",
                gone_options(members, report.with_workers.value_or(std::vector<std::string>())));
}

std::string to_text(const LostReport& report) {
  TextTable table({"MEMBER", "NODE", "ADDRESS", "SLOTS", "STATE"});
  for (const LostReport::Member& member : report.members) {
    table.add({concat(member.id), member.name, concat(member.host, ':', member.port), concat(member.slots),
               explain_state(member)});
  }
  const bool has_logs = report.log_wait && !report.log_wait->logs.empty();
  return concat(quantity_text(report.slots, "slot"), " cannot be served, because all of their nodes are unavailable:\n",
                table.text(), has_logs ? concat('\n', coordinator::to_text(*report.log_wait)) : "");
}

SlotsToEmpty slots_to_empty(const LostReport& report, const std::vector<std::string>& gone) {
  const auto is_given_up = [&](int64_t id) {
    const auto member = std::ranges::find(report.members, id, &LostReport::Member::id);
    return member == report.members.end() || member->state == coordinator::NodeState::gone ||
           is_declared_gone(report, gone, member->name);
  };
  SlotsToEmpty given;
  int64_t first = 0, next = -1;  // the current run of neighbouring slots is [first, next)
  const auto end_run = [&] {
    if (next > first) given.slots.push_back(next == first + 1 ? concat(first) : concat(first, '-', next - 1));
  };
  for (const LostReport::Chain& chain : report.chains) {
    if (!std::all_of(chain.members.begin(), chain.members.end(), is_given_up)) continue;
    given.count += chain.last - chain.first + 1;
    if (chain.saved.value_or(false))
      (chain.logged.value_or(false) ? given.in_logs : given.saved) += chain.last - chain.first + 1;
    if (chain.first != next) {
      end_run();
      first = chain.first;
    }
    next = chain.last + 1;
  }
  end_run();
  return given;
}

int64_t logged_slots(const LostReport& report) {
  int64_t slots = 0;
  for (const LostReport::Chain& chain : report.chains) {
    if (chain.logged.value_or(false)) slots += chain.last - chain.first + 1;
  }
  return slots;
}

std::vector<std::string> awaited_nodes(const LostReport& report, const std::vector<std::string>& gone) {
  std::set<int64_t> holders;
  for (const LostReport::Chain& chain : report.chains) {
    if (chain.logged.value_or(false)) holders.insert(chain.members.begin(), chain.members.end());
  }
  std::set<std::string> names;
  if (report.log_wait) names.insert(report.log_wait->awaited.begin(), report.log_wait->awaited.end());
  for (const LostReport::Member& member : report.members) {
    if (member.state != coordinator::NodeState::gone && holders.contains(member.id)) names.insert(member.name);
  }
  std::erase_if(names, [&](const std::string& name) { return is_declared_gone(report, gone, name); });
  return {names.begin(), names.end()};
}

std::string_view first_unknown_name(const std::vector<std::string>& gone, const LostReport& report) {
  const auto unknown =
      std::find_if(gone.begin(), gone.end(), [&](const std::string& name) { return !names_a_holder(report, name); });
  return unknown == gone.end() ? std::string_view() : *unknown;
}

}  // namespace chainring::client
