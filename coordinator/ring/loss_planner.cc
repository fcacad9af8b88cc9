#include "coordinator/ring/loss_planner.h"

#include <set>

namespace chainring::coordinator {
namespace {

// Absences are counted in steps of at most this length, so the time for which the leader was frozen does not count.
constexpr Micros kAbsenceStep = kMicrosPerSecond;

// Whether the member has saved files that its node does not find, or cannot read. A save that was cut short has none.
bool misses_files(const StopNote& stop, const protocol::Seal& seal, const Member& writer,
                  const protocol::DiskReport& found) {
  if (seal.is_saved_by(writer.listed.id)) return true;
  if (std::ranges::any_of(found.copies, [](const auto& copy) { return !copy.trouble.empty(); })) return true;
  return stop.final_saves.of(writer.listed.id) != nullptr &&
         std::ranges::count(found.copies, writer.listed.incarnation, &protocol::DiskCopy::writer) == 0;
}

}  // namespace

bool restarts_empty(Prospect prospect, bool empty_on_loss, bool all_restarted) {
  if (empty_on_loss) return prospect < Prospect::awaited;
  return prospect == Prospect::none && all_restarted;
}

LossPlanner::Plan LossPlanner::plan(Micros now, bool is_pure_cache) {
  is_cache_ = is_pure_cache && options_.empties_pure_cache;
  const auto serves = [&](MemberId id) { return !ring_.member(id)->gone() && !leases_.lapsed(id, now); };
  RangeList unserved;
  for (const protocol::TableRange& range : ring_.ranges()) {
    if (!ring_.stop().saves && std::ranges::none_of(basis(range), serves)) unserved.push_back(&range);
  }
  count_absences(unserved, now);
  // What is loaded is served first, so the slots that remain have no complete copy at a running node.
  if (unserved.empty() || starts_.holds_moves()) return {};
  if (ring_.stopped()) {
    if (!empties() || longest_service(now) < options_.patience) return {};
    return {.end_of_stop = StopLapsedEntry{}};
  }
  if (std::vector<MemberId> gone = members_to_give_up(unserved, now); !gone.empty())
    return {.given_up = ServeEmptyEntry{{}, ring_.last_epoch(), std::move(gone)}};

  const Slots lost = lost_slots(unserved, now);
  // All nodes begin together, so that little has to move afterwards.
  const auto awaits_first_lease = [&](const Member& member) {
    return member.in_target() && member.is_there() && leases_.ends(member.listed.id) == 0;
  };
  if (lost.none() || std::ranges::any_of(ring_.members(), awaits_first_lease)) return {};
  if (std::vector<MemberId> members = members_with_recovered_logs(unserved, lost); !members.empty())
    return {.recovered_logs = ServeOlderEntry{std::move(members), {}}};
  IntentionEntry entry{chains_from_empty(ring_, leases_, now, lost), true, ring_.ranges_version()};
  if (entry.runs.empty()) return {};
  return {.empty = std::move(entry)};
}

// For how long some node that could take over lost slots has renewed its lease at this leader without a gap.
Micros LossPlanner::longest_service(Micros now) const {
  Micros longest = 0;
  for (const Member& member : ring_.members()) {
    const MemberId id = member.listed.id;
    if (!member.in_target() || !leases_.was_granted(id) || (ring_.stopped() && id <= ring_.stopped_before())) continue;
    longest = std::max(longest, leases_.held_for(id, now));
  }
  return longest;
}

// While no node is heard, the coordinators may have started first, or may be the ones that are cut off.
void LossPlanner::count_absences(const RangeList& unserved, Micros now) {
  const Micros step = std::min(now - std::exchange(counted_at_, now), kAbsenceStep);
  const std::map<MemberId, Absence> before = std::exchange(absences_, {});
  next_check_ = kNever;
  if (unserved.empty()) return;
  if (empties()) next_check_ = now + (is_cache_ ? std::min(kAbsenceStep, leases_.length()) / 8 : kAbsenceStep / 2);
  for (const protocol::TableRange* const range : unserved) {
    for (const MemberId id : basis(*range)) {
      absences_[id].lasts |= prospect_at(*ring_.member(id), *range, now) == Prospect::awaited;
      absences_[id].is_planned |= ring_.member(id)->draining || ring_.stop().seal_of(*range) != nullptr;
    }
  }
  const Micros service = longest_service(now);
  for (auto& [id, absence] : absences_) {
    const auto known = before.find(id);
    if (known == before.end()) continue;
    absence.length = std::min(service, known->second.length + (known->second.lasts ? step : 0));
  }
}

bool LossPlanner::is_overdue(MemberId id) const {
  const Absence& absence = absences_.at(id);
  const Micros patience = is_cache_ && !absence.is_planned ? leases_.length() : options_.patience;
  return empties() && absence.lasts && absence.length >= patience;
}

// What the memory and the directory of one member of the chain offer.
Prospect LossPlanner::prospect_at(const Member& holder, const protocol::TableRange& range, Micros now) const {
  if (!holder.gone()) return Prospect::awaited;  // [last-copy]
  const StopNote& stop = ring_.stop();
  const protocol::Seal* const seal = stop.seal_of(range);
  if (seal == nullptr && !stop.has_unsealed_log(range)) return Prospect::none;  // [log-noted-first]
  const Member* const heir = ring_.members().newest(holder.listed.name);
  if (heir == nullptr || leases_.lapsed(heir->listed.id, now)) {
    const AppendLogNote* const note = stop.append_logs.of(holder.listed.id);
    return note != nullptr && note->is_given_up ? Prospect::by_operator : Prospect::awaited;
  }
  const auto report = starts_.reports().find(heir->listed.id);
  if (seal == nullptr || report == starts_.reports().end()) return Prospect::returning;
  const protocol::DiskReport& found = report->second;
  if (found.ending != protocol::Ending::no || found.is_stalled || !has_searched(found, *seal))
    return Prospect::returning;
  const bool had_logs = stop.append_logs.any_of(range.chain);
  return had_logs || misses_files(stop, *seal, holder, found) ? Prospect::by_operator : Prospect::none;
}

Prospect LossPlanner::prospect_of(const protocol::TableRange& range, Micros now) const {
  Prospect best = Prospect::none;
  for (const MemberId id : basis(range))
    best = std::max(best, is_overdue(id) ? Prospect::by_operator : prospect_at(*ring_.member(id), range, now));
  return best;
}

// These are declared gone first, because the copies of the other members may count then [memory-before-disk].
std::vector<MemberId> LossPlanner::members_to_give_up(const RangeList& unserved, Micros now) const {
  std::set<MemberId> members;
  for (const protocol::TableRange* const range : unserved) {
    const auto is_awaited = [&](MemberId id) {
      return !is_overdue(id) && prospect_at(*ring_.member(id), *range, now) == Prospect::awaited;
    };
    if (std::ranges::any_of(basis(*range), is_awaited)) continue;
    for (const MemberId id : basis(*range)) {
      const AppendLogNote* const note = ring_.stop().append_logs.of(id);
      if (is_overdue(id) && (!ring_.member(id)->gone() || (note != nullptr && !note->is_given_up))) members.insert(id);
    }
  }
  return {members.begin(), members.end()};
}

Slots LossPlanner::lost_slots(const RangeList& unserved, Micros now) const {
  Slots without_log, lost;
  if (starts_.progress().phase == StartPlanner::Phase::stuck) {
    for (const protocol::SlotRange& run : starts_.progress().without_log)
      without_log |= slots_between(run.first, run.last);
  }
  const Prospect elsewhere = kept_.may_have_any(ring_) ? Prospect::by_operator : Prospect::none;  // [kept-copy]
  const MemberId restarted = ring_.last_restarted();
  for (const protocol::TableRange* const range : unserved) {
    const bool all_restarted = std::ranges::all_of(basis(*range), [&](MemberId id) { return id <= restarted; });
    if (!restarts_empty(std::max(elsewhere, prospect_of(*range, now)), empties(), all_restarted)) continue;
    const Slots slots = slots_between(range->first, range->last);
    lost |= ring_.stop().append_logs.any_of(range->chain) ? slots & without_log : slots;
  }
  return lost;
}

// An operator has recovered the cluster for the sake of these logs. Only the notes about them were lost [map-on-disk].
std::vector<MemberId> LossPlanner::members_with_recovered_logs(const RangeList& unserved, const Slots& lost) const {
  const AppendLogs& logs = ring_.stop().append_logs;
  const auto is_recovered = [&](MemberId id) { return logs.of(id) != nullptr && logs.of(id)->status.change == 0; };
  std::set<MemberId> members;
  for (const protocol::TableRange* const range : unserved) {
    if (std::ranges::none_of(range->chain, is_recovered) || logs.may_be_older(range->chain)) continue;
    if ((slots_between(range->first, range->last) & lost).any())
      members.insert(range->chain.begin(), range->chain.end());
  }
  return {members.begin(), members.end()};
}

}  // namespace chainring::coordinator
