#include "coordinator/ring/seal_planner.h"

#include <ranges>
#include <tuple>

#include "ring/table.h"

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

std::optional<LogsFoundEntry> logs_to_note(const RingState& ring, std::string_view node,
                                           const protocol::DiskReport& report) {
  LogsFoundEntry entry;
  for (const protocol::FoundLog& log : report.logs | std::views::take(protocol::kFoundLogsMax)) {
    const Member* const writer = ring.members().find(log.writer);
    if (writer == nullptr || writer->listed.name != node) continue;
    const MemberId id = writer->listed.id;
    if (ring.in_any_chain(id) && ring.stop().logs.of(id) == nullptr) entry.logs.push_back({id, log.ends_at});
  }
  return entry.logs.empty() ? std::nullopt : std::optional(entry);
}

std::vector<LogStateEntry> append_logs_to_note(const RingState& ring, std::string_view node,
                                               const protocol::DiskReport& report) {
  // The recovered map may be older than the node's logs, and name only processes before their writers [map-on-disk].
  const bool predates_recovery = std::ranges::any_of(report.old_logs.maps, [&](const protocol::KeptMap& kept) {
    return kept.cluster_id == ring.cluster_id() &&
           kept.version >> kGenerationShift < ring.version() >> kGenerationShift;
  });
  const std::vector<Incarnation>& found = report.old_logs.found;
  std::vector<LogStateEntry> entries;
  for (const Member& writer : ring.members()) {
    if (writer.listed.name != node || found.empty()) continue;
    if (!predates_recovery && std::ranges::count(found, writer.listed.incarnation) == 0) continue;
    const MemberId id = writer.listed.id;
    if (ring.in_any_chain(id) && ring.stop().append_logs.of(id) == nullptr)
      entries.push_back({{id, 0, protocol::LogState::behind}});
  }
  return entries;
}

void SealPlanner::begin() {
  reports_.clear();
  loaded_at_ = next_check_ = kNever;
}

// The coordinator that led when a node ended may have ended with it.
void SealPlanner::table_changed(Micros now) {
  Chain draining;
  for (const Member& member : ring_.members()) {
    if (member.draining && member.is_there()) draining.push_back(member.listed.id);
  }
  if (std::exchange(draining_, draining) != draining) node_ended_at_ = now;
  std::erase_if(reports_, [&](const auto& one) { return ring_.member(one.first) == nullptr; });
}

bool SealPlanner::on_report(MemberId member, const protocol::DiskReport& report, Micros now) {
  if (report.ending != Ending::no) node_ended_at_ = now;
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

bool SealPlanner::any_loads(Micros now) const {
  return std::ranges::any_of(reports_, [&](const auto& one) { return one.second.loading && is_live(one.first, now); });
}

bool SealPlanner::stop_is_due(bool majority_ends, Micros now) const {
  if (ring_.stopped() || node_ended_at_ == kNever || now > node_ended_at_ + kSameShutdown) return false;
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

std::optional<IntentionEntry> SealPlanner::plan(Micros now, bool awaits_logs) {
  next_check_ = kNever;
  const bool loads = !ring_.stop().seals.empty() && any_loads(now);
  holds_moves_ = loads;
  if (ring_.stopped() && !ring_.stop().saves) return std::nullopt;
  const auto lives = [&](MemberId id) { return is_live(id, now); };
  std::vector<IntendedRun> closing, resumed;
  for (const protocol::TableRange& range : ring_.ranges()) {
    const protocol::Seal* const seal = ring_.stop().seal_of(range);
    if (seal == nullptr) {
      // A move under way is taken back: nobody else would do so if it took long.
      const bool is_free = range.next_epoch == 0 || (range.goal == range.next_chain && range.goal != range.chain);
      if (is_free && is_to_be_sealed(range.chain, now) && std::ranges::all_of(range.chain, lives)) {
        append_run(closing, range.first, range.last, range.chain);
      }
    } else if (range.next_epoch != seal->held && std::ranges::any_of(range.next_chain, lives)) {
      holds_moves_ = true;  // its first barrier is open, and goes on with those who are left
      Chain left;
      std::ranges::copy_if(range.next_chain, std::back_inserter(left), lives);
      if (left != range.next_chain) append_run(resumed, range.first, range.last, left);
    } else if (!ring_.stopped() && !loads) {
      resume(range, *seal, now, awaits_logs, resumed);
    }
  }
  if (!holds_moves_) loaded_at_ = kNever;
  if (closing.empty() && resumed.empty()) return std::nullopt;
  return IntentionEntry{.runs = closing.empty() ? resumed : closing, .planned_on = ring_.ranges_version()};
}

MemberId SealPlanner::heir_of(MemberId id) const {
  const Member* const heir = ring_.members().newest(ring_.member(id)->listed.name);
  return heir == nullptr ? kNoMember : heir->listed.id;
}

// Members that never ended go on alone: a loaded value may be stored in another form than theirs.
void SealPlanner::resume(const protocol::TableRange& range, const protocol::Seal& seal, Micros now, bool awaits_logs,
                         std::vector<IntendedRun>& runs) {
  Chain stayed;
  bool awaits = false, searches = false;
  for (const MemberId id : range.chain) {
    const protocol::DiskReport* const report = report_of(id, now);
    if (is_live(id, now) && report == nullptr) return;
    if (report != nullptr && report->ending == Ending::no) stayed.push_back(id);
    const protocol::DiskReport* const of_heir = report_of(heir_of(id), now);
    awaits = awaits || (ring_.stop().has_files(seal, id) && of_heir == nullptr);
    searches = searches || (of_heir != nullptr && !has_searched(*of_heir, seal));
  }
  if (!stayed.empty()) return append_run(runs, range.first, range.last, stayed);
  holds_moves_ = holds_moves_ || searches;
  if (searches || (awaits_logs && ring_.stop().append_logs.any_of(range.chain))) return;
  for (uint32_t first = range.first; first <= range.last;) {
    Slot last = range.last;
    const Chain loaders = loaders_of(range, static_cast<Slot>(first), last, now);
    if (!loaders.empty()) {
      holds_moves_ = true;
      loaded_at_ = std::min(loaded_at_, now);
      if (awaits && now < loaded_at_ + kAwaitedFor) {
        next_check_ = loaded_at_ + kAwaitedFor;
      } else {
        append_run(runs, static_cast<Slot>(first), last, loaders);
      }
    }
    first = last + 1u;
  }
}

// The member whose log ends latest comes first. Between equals the name decides.
SealPlanner::Chain SealPlanner::by_latest_log(Chain chain) const {
  std::ranges::sort(chain, {}, [&](MemberId id) {
    const LogNote* const log = ring_.stop().logs.of(id);
    return std::tuple(log == nullptr ? 0 : -log->ends_at, std::string_view(ring_.member(id)->listed.name), id);
  });
  return chain;
}

// The first chain of the slot `first`: those who have loaded it, in the order of the sealed chain. After a crash seal
// their copies may differ, so only one is taken [one-log-wins].
SealPlanner::Chain SealPlanner::loaders_of(const protocol::TableRange& range, Slot first, Slot& last,
                                           Micros now) const {
  const bool may_differ = ring_.stop().logs.is_crash_seal(range.epoch);
  Chain loaders;
  for (const MemberId id : may_differ ? by_latest_log(range.chain) : range.chain) {
    if (may_differ && !loaders.empty()) break;
    const MemberId heir = heir_of(id);
    const protocol::DiskReport* const report = report_of(heir, now);
    if (report == nullptr || report->ending != Ending::no || ring::contains(loaders, heir)) continue;
    const auto run = std::ranges::lower_bound(report->loaded, first, {}, &protocol::LearnedRun::last);
    if (run == report->loaded.end()) continue;
    last = std::min(last, run->first > first ? static_cast<Slot>(run->first - 1) : run->last);
    if (run->first <= first && run->epoch == range.epoch) loaders.push_back(heir);
  }
  return loaders;
}

}  // namespace chainring::coordinator
