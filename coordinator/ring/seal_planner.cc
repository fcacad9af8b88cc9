#include "coordinator/ring/seal_planner.h"

namespace chainring::coordinator {

using protocol::Ending;

// Hosts that are shut down one after the other end their nodes first, and their coordinators within so long.
constexpr Micros kSameShutdown = 60 * kMicrosPerSecond;

Saving saving_of(const RingState& ring) {
  Saving saving = Saving::done;
  if (!ring.stop().saves) return saving;
  for (const protocol::TableRange& range : ring.ranges()) {
    const protocol::Seal* const seal = ring.stop().seal_of(range);
    const auto is_there = [&](MemberId id) { return ring.member(id) != nullptr && ring.member(id)->is_there(); };
    const auto owes = [&](MemberId id) { return is_there(id) && (seal == nullptr || seal->outcome_of(id) == nullptr); };
    if (std::ranges::any_of(basis(range), owes)) return Saving::under_way;
    if (seal == nullptr) {
      const auto was_to_save = [&](MemberId id) {  // all but those who were gone before the stop
        const Member* const member = ring.member(id);
        return member != nullptr && !(member->missed_stop && member->gone());
      };
      if (std::ranges::any_of(basis(range), was_to_save)) saving = Saving::failed;
      continue;
    }
    if (range.next_epoch != seal->held && std::ranges::any_of(range.next_chain, is_there)) return Saving::under_way;
    const bool was_held = seal->epoch > ring.stop().after || std::ranges::any_of(range.chain, is_there);
    if (was_held && ring.stop().disks_with(range) == 0) saving = Saving::failed;
  }
  return saving;
}

// The coordinator that led when a node ended may have ended with it.
void NodeEndings::follow(const RingState& ring, Micros now) {
  std::vector<MemberId> found;
  for (const Member& member : ring.members()) {
    if (member.draining && member.is_there()) found.push_back(member.listed.id);
  }
  if (std::exchange(draining, found) != found) last_at = now;
}

void SealPlanner::table_changed(Micros now) {
  endings_.follow(ring_, now);
  std::erase_if(reports_, [&](const auto& one) { return ring_.member(one.first) == nullptr; });
}

bool SealPlanner::on_report(MemberId member, const protocol::DiskReport& report, Micros now) {
  if (report.ending != Ending::no) endings_.last_at = now;
  const auto [known, is_first] = reports_.try_emplace(member);
  return std::exchange(known->second, report) != report || is_first;
}

bool SealPlanner::is_live(MemberId id, Micros now) const {
  const Member* const member = ring_.member(id);
  return member != nullptr && !member->gone() && !leases_.lapsed(id, now);
}

const protocol::DiskReport* SealPlanner::report_of(MemberId id, Micros now) const {
  const auto at = reports_.find(id);
  return at == reports_.end() || !is_live(id, now) ? nullptr : &at->second;
}

// A node that was not heard yet, or is cut off, may want to save.
bool SealPlanner::saves(Micros now) const {
  bool some_decline = false;
  for (const Member& member : ring_.members()) {
    if (!is_live(member.listed.id, now)) continue;
    const protocol::DiskReport* const report = report_of(member.listed.id, now);
    if (report != nullptr && report->saves) return true;
    some_decline = some_decline || report != nullptr;
  }
  return !some_decline || !ring_.stop().seals.empty();
}

bool SealPlanner::stop_is_due(bool majority_ends, Micros now) const {
  if (ring_.stopped() || endings_.last_at == kNever || now > endings_.last_at + kSameShutdown) return false;
  bool some_save = false, all_end = true;
  for (const Member& member : ring_.members()) {
    const MemberId id = member.listed.id;
    if (!is_live(id, now) || !(member.placed || ring_.in_any_chain(id))) continue;
    const protocol::DiskReport* const report = report_of(id, now);
    some_save = some_save || (report != nullptr && report->saves && ring_.in_any_chain(id));
    all_end = all_end && report != nullptr && report->ending != Ending::no;
  }
  return some_save && (all_end || majority_ends);
}

// After RING SHUTDOWN the nodes are about to be ended; OrderlyStop notices when they are not.
bool SealPlanner::stop_is_over(bool majority_ends, Micros now) const {
  if (!ring_.stop().saves || majority_ends) return false;
  bool earlier = false, later = false;
  for (const Member& member : ring_.members()) {
    const MemberId id = member.listed.id;
    if (!is_live(id, now)) continue;
    const protocol::DiskReport* const report = report_of(id, now);
    if (report == nullptr || report->ending != Ending::no) return false;
    if (id > ring_.stopped_before()) later = true;
    if (id <= ring_.stopped_before() && (member.placed || ring_.in_any_chain(id))) earlier = true;
  }
  return earlier ? !ring_.stop().by_command || saving_of(ring_) == Saving::failed : later;
}

uint32_t SealPlanner::slots_for_crash_seal() const {
  uint32_t slots = 0;
  for (const protocol::TableRange& range : ring_.ranges()) {
    if (ring_.needs_crash_seal(range)) slots += slot_count(range);
  }
  return slots;
}

std::optional<SavedEntry> SealPlanner::news() const {
  SavedEntry entry;
  for (const protocol::Seal& seal : ring_.stop().seals) {
    for (const auto& [id, report] : reports_) {
      const auto saved = std::ranges::find(report.saved, seal.epoch, &protocol::Saved::epoch);
      if (saved != report.saved.end() && saved->member == id && seal.outcome_of(id) == nullptr)
        entry.saved.push_back(*saved);
    }
  }
  return entry.saved.empty() ? std::nullopt : std::optional(entry);
}

bool SealPlanner::is_to_be_sealed(const Chain& chain, Micros now) const {
  return ring_.stop().saves || std::ranges::all_of(chain, [&](MemberId id) {
           const protocol::DiskReport* const report = report_of(id, now);
           return report != nullptr && report->ending == Ending::saving;
         });
}

bool SealPlanner::seals(Epoch intended, Micros now) const {
  return std::ranges::all_of(ring_.ranges(), [&](const protocol::TableRange& range) {
    return range.next_epoch != intended || is_to_be_sealed(range.next_chain, now);
  });
}

std::optional<IntentionEntry> SealPlanner::plan(Micros now) const {
  if (ring_.stopped() && !ring_.stop().saves) return std::nullopt;
  const auto lives = [&](MemberId id) { return is_live(id, now); };
  IntentionEntry entry{.runs = {}, .planned_on = ring_.ranges_version()};
  for (const protocol::TableRange& range : ring_.ranges()) {
    if (ring_.stop().seal_of(range) != nullptr) continue;
    // A move in flight is rolled back, because nobody else would do so if it took long.
    const bool is_free = range.next_epoch == 0 || (range.goal == range.next_chain && range.goal != range.chain);
    if (is_free && is_to_be_sealed(range.chain, now) && std::ranges::all_of(range.chain, lives))
      append_run(entry.runs, range.first, range.last, range.chain);
  }
  return entry.runs.empty() ? std::nullopt : std::optional(entry);
}

}  // namespace chainring::coordinator
