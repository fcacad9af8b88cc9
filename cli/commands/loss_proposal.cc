#include "cli/commands/loss_proposal.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"
#include "client/status_report.h"

namespace chainring::cli {
namespace {

std::string consequences_of_emptying(const client::LostReport& report, const client::SlotsToEmpty& given) {
  std::string text;
  if (given.saved > 0)
    append_text(text, "\n", quantity_text(given.saved, "slot"), " will be loaded from disk, without losing keys.\n");
  if (given.in_logs > 0) {
    append_text(text, "\n", quantity_text(given.in_logs, "slot"),
                " will be loaded from append-only logs, if these count. They may lose their last writes.\n");
  }
  if (given.emptied() == 0) return text;
  if (report.kept) {
    append_text(text, "\nTry `chainring serve-older` first. Other nodes have kept older copies of these slots.\n");
  } else if (report.log_wait && report.log_wait->oldest_ms) {
    append_text(text, "\nTry `chainring serve-older` first. It loads slots from the append-only logs above.\n");
  }
  return concat(text, "\n", quantity_text(given.emptied(), "slot"),
                " will be served again, EMPTY: ", given.emptied() < given.count ? "the unsaved ones among " : "",
                join_with(" ", given.slots),
                "\nTheir keys are then lost permanently, even if one of these nodes comes back.\n");
}

Result<LossProposal> propose_kept(const client::LostReport& report, const std::vector<client::LostReport::Kept>& kept,
                                  const std::vector<std::string>& gone) {
  std::map<std::string, int64_t> by_node;
  for (const client::LostReport::Kept& run : kept) by_node[printable(run.node)] += run.last - run.first + 1;
  std::set<int64_t> holders;
  for (const client::LostReport::Chain& chain : report.chains) {
    const auto run = std::ranges::lower_bound(kept, chain.first, {}, &client::LostReport::Kept::last);
    if (run != kept.end() && run->first <= chain.last) holders.insert(chain.members.begin(), chain.members.end());
  }
  std::vector<std::string> awaited = report.may_have_kept.value_or(std::vector<std::string>());
  for (const client::LostReport::Member& member : report.members) {
    if (holders.contains(member.id) && member.state != client::NodeState::gone) awaited.push_back(member.name);
  }
  std::erase_if(awaited, [&](const std::string& name) { return client::is_declared_gone(report, gone, name); });
  if (!awaited.empty()) {
    return no_proposal(printable(concat("later data may be at ", join_with(", ", awaited), ". Wait for these nodes. ",
                                        client::gone_advice(report, awaited))));
  }
  std::string text = "\n";
  int64_t others = report.slots;
  for (const auto& [node, slots] : by_node) {
    append_text(text, quantity_text(slots, "slot"), " will be served from the copies that ", node,
                " kept when it dropped out of their chains.\n");
    others -= slots;
  }
  append_text(text, "Later writes are then lost permanently, and a transaction may be partly applied.\n");
  if (others > 0) append_text(text, "No node has kept the other ", quantity_text(others, "slot"), ".\n");
  return LossProposal{std::move(text), "Serve them from these copies?", {"SERVE-OLDER"}, "the older copies take over"};
}

}  // namespace

Result<LossProposal> propose_empty(const client::LostReport& report, const std::vector<std::string>& gone) {
  const client::SlotsToEmpty given = client::slots_to_empty(report, gone);
  if (given.emptied() == 0 && gone.empty() && report.log_wait) {
    const std::string& next = report.log_wait->next;
    return no_proposal(printable(concat(report.log_wait->text, next.empty() ? "" : ". Next: ", next)));
  }
  if (given.count == 0) {
    return no_proposal(
        "the absent nodes may still come back with their data. Resume or reconnect those that hang or are cut off, and "
        "start those that have exited. If a node will never run again, name it with --gone NAME");
  }
  LossProposal proposal{consequences_of_emptying(report, given),
                        "Continue without these nodes?",
                        {"SERVE-EMPTY"},
                        "the saved slots are being loaded"};
  proposal.words.insert(proposal.words.end(), given.slots.begin(), given.slots.end());
  if (given.emptied() > 0) {
    proposal.question = "Serve them empty?";
    proposal.outcome = concat(quantity_text(given.emptied(), "slot"), " will start empty");
  }
  return proposal;
}

Result<LossProposal> propose_older(const client::LostReport& report, const std::vector<std::string>& gone) {
  if (report.kept) return propose_kept(report, *report.kept, gone);
  const std::optional<coordinator::LogWaitReport>& wait = report.log_wait;
  if (client::logged_slots(report) == 0)
    return no_proposal(
        "these slots have no append-only logs, and no running node has kept a copy; see chainring serve-empty");
  if (wait && wait->next.empty()) return no_proposal(concat(printable(wait->text), "; try again afterwards"));
  if (const std::vector<std::string> awaited = client::awaited_nodes(report, gone); !awaited.empty()) {
    return no_proposal(concat("the latest data may be at ", join_with(", ", awaited),
                              ". Wait for these nodes, and start those that have exited with their directories. ",
                              client::gone_advice(report, awaited)));
  }
  if (wait && gone.empty() && wait->in_no_log == wait->slots)
    return no_proposal(concat("no running node has a log of these slots: ", printable(wait->next)));
  std::string text = concat("\n", quantity_text(wait ? wait->slots : client::logged_slots(report), "slot"),
                            " will be loaded from the latest logs of the running nodes, even if these do not count.\n");
  if (wait && wait->oldest_ms)
    append_text(text, "The data goes back to about ", precise_utc_text(*wait->oldest_ms), ".\n");
  append_text(
      text, "Later writes are then lost permanently. If a log does not count, a transaction may be there by half.\n",
      "Keys that do not fit the present placement rules or lock patterns are dropped, and the nodes log a warning.\n");
  if (wait && wait->in_no_log > 0) {
    append_text(text, "No running node has found a log of ", wait->in_no_log,
                " of these slots so far. Without one, they stay unavailable.\n");
  }
  return LossProposal{std::move(text), "Serve them from these logs?", {"SERVE-OLDER"}, "the slots are being loaded"};
}

}  // namespace chainring::cli
