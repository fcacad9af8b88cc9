#include "coordinator/status/stop_status.h"

#include <bitset>
#include <set>

#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"
#include "coordinator/report/progress.h"
#include "protocol/wire/runs.h"
#include "ring/table.h"

namespace chainring::coordinator {
namespace {

constexpr size_t kNamedMax = 8;  // ranges of slots, or nodes

std::string ranges_text(const std::vector<protocol::SlotRange>& ranges) {
  std::string text;
  for (size_t i = 0; i < std::min(ranges.size(), kNamedMax); ++i) {
    append_text(text, i == 0 ? "" : ", ", ranges[i].first, "-", ranges[i].last);
  }
  return ranges.size() > kNamedMax ? text + " ..." : text;
}

std::string why_it_lacks(const RingState& ring, const SealPlanner::Reports& reports, const Member& member,
                         const protocol::Seal& seal) {
  const protocol::Saved* const saved = seal.outcome_of(member.listed.id);
  const bool has_log = ring.stop().final_saves.of(member.listed.id) != nullptr;
  if (saved != nullptr && !saved->trouble.empty() && !has_log)
    return concat("could not save: ", printable(saved->trouble));
  if (member.is_there()) return {};
  if (saved == nullptr && !has_log) return "exited before it had saved everything";
  const Member* const heir = ring.members().newest(member.listed.name);
  const auto report = heir != nullptr && heir->is_there() ? reports.find(heir->listed.id) : reports.end();
  if (report == reports.end()) return "does not run";
  return report->second.trouble.empty() ? "" : concat("could not load: ", printable(report->second.trouble));
}

// Whether a running node has yet to look for the files of a range that was sealed after its start.
bool is_searched_for(const RingState& ring, const SealPlanner::Reports& reports, const protocol::TableRange& range) {
  const protocol::Seal* const seal = ring.stop().seal_of(range);
  return seal != nullptr && std::ranges::any_of(range.chain, [&](MemberId id) {
           const Member* const heir = ring.members().newest(ring.member(id)->listed.name);
           if (heir == nullptr || heir->listed.id == id || !heir->is_there()) return false;
           const auto report = reports.find(heir->listed.id);
           return report == reports.end() || !has_searched(report->second, *seal);
         });
}

// The sealed slots of nodes that were asked to exit and still have their leases.
uint32_t slots_of_stopping_nodes(const RingState& ring, const SealPlanner::Reports& reports) {
  const auto is_stopping = [&](MemberId id) {
    const auto report = reports.find(id);
    return ring.member(id)->is_there() && report != reports.end() && report->second.ending != protocol::Ending::no;
  };
  uint32_t slots = 0;
  for (const protocol::TableRange& range : ring.ranges()) {
    if (ring.stop().seal_of(range) != nullptr && std::ranges::any_of(range.chain, is_stopping))
      slots += slot_count(range);
  }
  return slots;
}

void add_unsealed_slots(const RingState& ring, const Slots& from_logs, StopStatus& status) {
  std::set<std::string_view> awaited;
  for (const protocol::TableRange& range : ring.ranges()) {
    const auto is_there = [&](MemberId id) { return ring.member(id)->is_there(); };
    if (!ring.stop().has_unsealed_log(range)) continue;
    if (from_logs[range.first]) status.unsealed_in_logs += slot_count(range);
    if (ring.stop().append_logs.any_of(range.chain) || std::ranges::any_of(range.chain, is_there)) continue;
    status.unsealed += slot_count(range);
    for (const MemberId id : range.chain) {
      const Member& member = *ring.member(id);
      if (!member.gone() && awaited.size() < kNamedMax) awaited.insert(member.listed.name);
    }
  }
  if (awaited.empty()) return;
  const std::string names = join_with(", ", awaited);
  status.state = StopState::waiting;
  status.text = concat(status.unsealed,
                       " saved slots are loaded when all their nodes have been started again; they wait for ", names);
}

void add_nodes_without_room(const RingState& ring, const SealPlanner::Reports& reports, StopStatus& status) {
  for (const auto& [id, report] : reports) {
    if (!report.lacks_room || ring.member(id) == nullptr || !ring.member(id)->is_there()) continue;
    const bool has_log = ring.stop().append_logs.state_of(id) != protocol::LogState::off;
    std::string& names = has_log ? status.without_room_for_log : status.without_room;
    append_listed(names, ring.member(id)->listed.name);
  }
}

// Only the members of a sealed chain, and nodes that exit, write saves.
bool is_writing_save(const RingState& ring, MemberId id, const protocol::DiskReport& report) {
  if (report.loading || report.reloads || report.slots_done >= report.slots_total) return false;
  return report.ending != protocol::Ending::no || std::ranges::any_of(ring.ranges(), [&](const auto& range) {
           return ring::contains(range.chain, id) && ring.stop().seal_of(range) != nullptr;
         });
}

void add_busy_nodes(const RingState& ring, const SealPlanner::Reports& reports, StopStatus& status) {
  for (const auto& [id, report] : reports) {
    const Member* const member = ring.member(id);
    const bool has_figures = report.slots_done < report.slots_total;
    if (member == nullptr || !member->is_there() || !(has_figures || report.reloads)) continue;
    status.busy_with_files.insert(member->listed.name);
    if (is_writing_save(ring, id, report)) continue;
    LoadingReport& loading = status.loading[id];
    if (has_figures)
      loading = {int64_t{report.slots_done} * 100 / report.slots_total, report.left_ms > 0 ? report.left_ms : -1};
  }
}

// A start from logs waits for its slowest node, but not for those that only load further copies. Until the logs are
// chosen, it waits for all nodes.
std::optional<LoadingReport> progress_of_start(const RingState& ring, const SealPlanner::Reports& reports,
                                               const StopStatus& status, bool are_chosen) {
  const std::vector<protocol::LogSource>& sources = ring.stop().append_logs.start().sources;
  std::optional<LoadingReport> slowest;
  for (const auto& [id, loading] : status.loading) {
    if (are_chosen && reports.at(id).reloads && std::ranges::count(sources, id, &protocol::LogSource::reader) == 0)
      continue;
    const LoadingReport other = slowest.value_or(loading);
    slowest = {std::min(other.percent, loading.percent), std::max(other.left_ms, loading.left_ms)};
  }
  return slowest;
}

StopStatus status_of_files(const RingState& ring, const SealPlanner::Reports& reports, const Slots& from_logs) {
  StopStatus status;
  add_unsealed_slots(ring, from_logs, status);
  if (!ring.stop().saves && ring.stop().seals.empty()) return status;
  uint64_t done = 0, total = 0;
  Millis left_ms = 0;
  bool loads = std::ranges::any_of(ring.ranges(), [&](const auto& one) { return is_searched_for(ring, reports, one); });
  bool saves = saving_of(ring) == Saving::under_way;
  std::bitset<kSlotCount> loaded;
  for (const auto& [id, report] : reports) {
    if (ring.member(id) == nullptr || !ring.member(id)->is_there()) continue;
    if (!report.reloads) {
      done += report.slots_done;
      total += report.slots_total;
      left_ms = std::max(left_ms, report.left_ms);
    }
    loads = loads || report.loading;
    saves = saves || is_writing_save(ring, id, report);
    for (const protocol::DiskCopy& copy : report.copies) {
      for (const protocol::LearnedRun& run : copy.complete) loaded |= slots_between(run.first, run.last);
    }
  }
  std::vector<protocol::SlotRange> on_one_disk, missing;
  std::map<std::string_view, std::string> reasons;
  for (const protocol::TableRange& range : ring.ranges()) {
    const protocol::Seal* const seal = ring.stop().seal_of(range);
    if (seal == nullptr) {
      for (const MemberId id : basis(range)) {
        const Member* const member = ring.member(id);
        if (ring.stopped() && member != nullptr && !member->is_there() && reasons.size() < kNamedMax)
          reasons[member->listed.name] = "is absent";
      }
      continue;
    }
    const size_t disks = ring.stop().disks_with(range);
    status.sealed += slot_count(range);
    status.saved += disks > 0 ? slot_count(range) : 0;
    status.on_one_disk += disks == 1 ? slot_count(range) : 0;
    if (disks == 1) protocol::append_run(on_one_disk, {range.first, range.last});
    bool is_held = ring.stopped() || loads;
    for (const MemberId id : range.chain) {
      const Member& member = *ring.member(id);
      is_held = is_held || member.is_there();
      if (std::string why = why_it_lacks(ring, reports, member, *seal); !why.empty() && reasons.size() < kNamedMax) {
        reasons[member.listed.name] = std::move(why);
      }
    }
    for (uint32_t slot = range.first; slot <= range.last && !is_held; ++slot) {
      if (loaded[slot] || from_logs[slot]) continue;
      status.missing_have_logs = status.missing_have_logs || ring.stop().append_logs.any_of(range.chain);
      ++status.missing;
      protocol::append_run(missing, {static_cast<Slot>(slot), static_cast<Slot>(slot)});
    }
  }
  for (const protocol::Seal& seal : ring.stop().seals) {
    for (const protocol::Saved& saved : seal.saved) {
      status.keys += saved.keys;
      status.bytes += saved.bytes;
    }
  }
  for (const auto& [name, why] : reasons)
    append_text(status.reasons, status.reasons.empty() ? "" : "; ", name, " ", why);

  if (saves || loads) {
    status.state = saves ? StopState::saving : StopState::loading;
    status.text =
        concat("the nodes are ", saves ? "saving" : "loading",
               " their slots: ", loading_text({static_cast<int64_t>(total == 0 ? 0 : done * 100 / total), left_ms}));
  } else if (ring.stopped()) {
    status.state = StopState::saved;
    status.text = concat(status.saved, " of ", kSlotCount, " slots are saved: ", quantity_text(status.keys, "key"),
                         ", ", status.bytes, " bytes in all copies");
    if (!on_one_disk.empty()) append_text(status.text, "; saved on only one disk: ", ranges_text(on_one_disk));
  } else if (const uint32_t stopping = slots_of_stopping_nodes(ring, reports); stopping > 0 && missing.empty()) {
    status.state = StopState::waiting;
    status.text = concat(stopping, " slots are unavailable until their stopping nodes are back");
    if (!status.reasons.empty()) append_text(status.text, ": ", status.reasons);
  } else {
    status.state = StopState::waiting;
    status.text = missing.empty() ? concat(status.sealed, " saved slots wait for their other copies, for ",
                                           StartPlanner::kAwaitedFor / kMicrosPerSecond, " s at most")
                                  : concat("no running node has the files of ", quantity_text(status.missing, "slot"),
                                           " (", ranges_text(missing), ")");
    if (!status.reasons.empty()) append_text(status.text, ": ", status.reasons);
  }
  return status;
}

}  // namespace

StopStatus stop_status(const RingState& ring, const StartPlanner& planner) {
  const SealPlanner::Reports& reports = planner.reports();
  std::optional<LogWait> logs = log_wait(ring, planner);
  StopStatus status = status_of_files(ring, reports, logs ? logs->from_logs : Slots());
  add_nodes_without_room(ring, reports, status);
  add_busy_nodes(ring, reports, status);
  const std::optional<LoadingReport> progress =
      progress_of_start(ring, reports, status, !logs || logs->state != LogWaitState::reading);
  if (logs && logs->next.empty() && progress) append_text(logs->text, ": ", loading_text(*progress));
  const bool saves = status.busy_with_files.size() > status.loading.size();
  const bool loads_other_slots = logs && !logs->next.empty() && progress && status.state == StopState::loading;
  status.logs = logs;
  if (logs && status.missing == 0 && !saves && !loads_other_slots) {
    status.state = logs->next.empty() ? StopState::loading : StopState::waiting;
    status.text = logs->text;
  }
  for (const auto& [id, report] : reports) {
    if (report.is_stalled && status.state == StopState::loading && ring.member(id) != nullptr &&
        ring.member(id)->is_there())
      append_text(status.text, "; the disk of ", ring.member(id)->listed.name, " does not answer");
  }
  return status;
}

}  // namespace chainring::coordinator
