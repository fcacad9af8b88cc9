#include "router/operation/node_info.h"

#include <array>
#include <utility>

#include "base/text.h"
#include "protocol/resp.h"
#include "session/diagnostics/port_statistics.h"

namespace chainring::router {
namespace {

// The sections for which nodes have figures, and how they are asked for.
struct NodeSection {
  std::string_view name;
  std::array<std::string_view, 2> request;
};
constexpr std::array<NodeSection, 5> kNodeSections = {{{"keyspace", {"INFO", "keyspace"}},
                                                       {"memory", {"INFO", "memory"}},
                                                       {"stats", {"INFO", "stats"}},
                                                       {kSlotStats, {"CLUSTER", "SLOT-STATS"}},
                                                       {kPassedOn, {}}}};
constexpr std::array<std::string_view, 3> kAllSections = {"default", "all", "everything"};

}  // namespace

bool NodeInfo::wants(std::string_view section) const {
  if (section == kPassedOn || !passed_on_.empty()) return section == kPassedOn && !passed_on_.empty();
  if (section == kSlotStats) return sections_.size() == 1 && sections_.front() == section;
  if (sections_.empty()) return true;
  return std::any_of(sections_.begin(), sections_.end(), [section](const std::string& asked) {
    if (equals_ignoring_case(asked, section)) return true;
    return std::any_of(kAllSections.begin(), kAllSections.end(),
                       [&asked](std::string_view all) { return equals_ignoring_case(asked, all); });
  });
}

void NodeInfo::start(Micros now) {
  give_up_at_ = std::min(deadline_, now + kInfoWaitMax);
  if (wants("stats")) services_.clients.statistics().learn_of_nodes();
  for (Lane* const lane : services_.links.open_node_lanes()) {
    const protocol::TableMember* const node = services_.table.member(lane->member());
    for (const NodeSection& section : kNodeSections) {
      if (!wants(section.name)) continue;
      const auto tag = static_cast<uint32_t>(asked_.size());
      asked_.push_back({section.name, node == nullptr ? std::string() : node->host, lane->member()});
      // A node reports on itself, so the call names no slots, which the node would have to visit.
      send_call(*lane, tag, {}, passed_on_.empty() ? protocol::request_bytes(section.request) : passed_on_);
      ++missing_;
    }
  }
  if (missing_ == 0) finish();
}

void NodeInfo::call_answered(SlotsCall& call, const protocol::SlotsReply&, std::string_view body, Micros now) {
  const Asked& asked = asked_.at(call.tag);
  if (const std::optional<std::string> text = text_of_reply(body)) {
    figures_.add(asked.section, *text, asked.host);
    if (asked.section == "stats") note_counters(asked.member, *text, now);
  }
  end_call();
}

void NodeInfo::note_counters(MemberId member, std::string_view stats, Micros now) {
  const protocol::TableMember* const node = services_.table.member(member);
  if (node == nullptr || stats.empty()) return;
  session::InfoWriter fields;
  fields.out() = stats;
  session::NodeCounters::Counts counts{};
  for (size_t i = 0; i < counts.size(); ++i) counts[i] = fields.number(session::NodeCounters::kNames[i]).value_or(0);
  services_.clients.statistics().nodes().note(node->name, member, counts, now);
}

void NodeInfo::finish() {
  const session::NodeCounters::Counts sums = services_.clients.statistics().nodes().sums();
  for (size_t i = 0; i < sums.size(); ++i) figures_.set("stats", session::NodeCounters::kNames[i], sums[i]);
  answer(render_(figures_));
}

}  // namespace chainring::router
