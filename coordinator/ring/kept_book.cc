#include "coordinator/ring/kept_book.h"

#include <algorithm>

namespace chainring::coordinator {

std::vector<std::string> absent_keepers(const RingState& ring) {
  std::vector<std::string> names;
  for (const Member& member : ring.members()) {
    if (may_keep_copies(member) && !member.is_there() && !ring.in_any_chain(member.listed.id)) {
      names.push_back(member.listed.name);
    }
  }
  return names;
}

bool KeptBook::on_report(const RingState& ring, MemberId member, TableVersion applied,
                         std::vector<protocol::LearnedRun> kept) {
  if (!reports_.contains(member)) std::erase_if(reports_, [&](const auto& one) { return !ring.member(one.first); });
  Report& report = reports_[member];
  const bool is_news = report.applied != applied || report.kept.empty() != kept.empty();
  report = {applied, std::move(kept)};
  return is_news;
}

// A member that has not heard of its removal yet does not know that its copies are kept ones.
bool KeptBook::may_have_any(const RingState& ring) const {
  return std::ranges::any_of(ring.members(), [&](const Member& member) {
    if (!may_keep_copies(member)) return false;
    const auto report = reports_.find(member.listed.id);
    return report == reports_.end() || report->second.applied < ring.ranges_version() || !report->second.kept.empty();
  });
}

std::vector<IntendedRun> KeptBook::latest(const protocol::TableRange& range, const LeaseBook& leases,
                                          Micros now) const {
  std::vector<std::pair<Epoch, MemberId>> best(slot_count(range), {0, kNoMember});
  for (const auto& [id, report] : reports_) {
    if (report.kept.empty() || leases.lapsed(id, now)) continue;
    auto run = std::ranges::lower_bound(report.kept, range.first, {}, &protocol::LearnedRun::last);
    for (; run != report.kept.end() && run->first <= range.last; ++run) {
      for (uint32_t slot = std::max(run->first, range.first); slot <= std::min(run->last, range.last); ++slot) {
        best[slot - range.first] = std::max(best[slot - range.first], {run->epoch, id});
      }
    }
  }
  std::vector<IntendedRun> runs;
  for (size_t i = 0; i < best.size(); ++i) {
    const auto slot = static_cast<Slot>(range.first + i);
    if (best[i].second != kNoMember) append_run(runs, slot, slot, {best[i].second});
  }
  return runs;
}

}  // namespace chainring::coordinator
