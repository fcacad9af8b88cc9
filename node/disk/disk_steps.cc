#include "node/disk/disk_steps.h"

#include "node/disk/spare_copies.h"

namespace chainring::node {
namespace {

using disk_step::Load;

// The log of a crashed node may end with records that were in flight, and that the chain or the chosen log lacks. A
// copy that had one of them could not catch up, so the loading stops this much earlier [reload-stops-early].
constexpr Millis kInFlightMs = 100;

// A slot whose barrier names this node keeps what the node may have stated.
bool is_to_load(const protocol::TableRange& range, const DiskSituation& situation) {
  return situation.seal_of(range) != nullptr && !ring::names(range, situation.self);
}

std::optional<DiskStep> survey_step(const Inventory& inventory, const DiskSituation& situation) {
  disk_step::Survey survey;
  for (const auto& [name, copy] : inventory.copies) {
    if (situation.is_own_log(name) && !copy.log) survey.logs.push_back(name);
  }
  return survey.logs.empty() ? std::nullopt : std::optional<DiskStep>(survey);
}

// ---- sealed slots

// Whether the copy has every acknowledged write of the sealed slot, if it can be loaded [complete-copy].
bool is_complete_copy(const CopyName& name, const Inventory::Copy& copy, Slot slot, const DiskSituation& situation) {
  const protocol::TableRange& range = situation.table.range(slot);
  return situation.is_of_chain(name, range) && (!copy.log || copy.log->is_complete(slot, situation.seal_of(range)->id));
}

// Saves come first, as they load faster.
std::optional<DiskStep> search_step(const Inventory& inventory, const DiskSituation& situation) {
  SealedSlots missing = sought_slots(inventory, situation);
  std::erase_if(missing, [&](const auto& one) { return inventory.loaded.contains(one.first); });
  for (const auto& [name, copy] : inventory.copies) {
    if (!situation.is_own(name) || missing.empty()) continue;
    if (name.kind == CopyName::Kind::log && !copy.log) return survey_step(inventory, situation);
    Load load{Load::Purpose::search, name};
    for (const auto& [slot, epoch] : missing) {
      if (!copy.searched.contains(epoch) && is_complete_copy(name, copy, slot, situation)) load.slots[slot] = epoch;
    }
    if (!load.slots.empty()) return load;
  }
  const auto is_searched = [&](const protocol::Seal& seal) { return inventory.searched.contains(seal.epoch); };
  if (std::ranges::all_of(situation.table.message().seals, is_searched)) return std::nullopt;
  return disk_step::EndSearch{};
}

// A slot that has failed is no longer among the findings of its log.
std::optional<DiskStep> start_step(const Inventory& inventory, const DiskSituation& situation) {
  const protocol::LogStart& start = situation.table.message().log_start;
  const bool is_new = start.id != 0 && start.id != inventory.loaded_for;
  if (!is_new && !situation.wants_survey) return std::nullopt;
  if (std::optional<DiskStep> survey = survey_step(inventory, situation); survey || !is_new) return survey;
  for (const auto& [name, copy] : inventory.copies) {
    Load load{Load::Purpose::start, name};
    for (const protocol::LogSource& source : start.sources) {
      if (!copy.log || source.reader != situation.self || source.writer != name.id) continue;
      if (load.slots.empty()) load.cut = source.cut;
      for (Slot slot = source.first; slot <= source.last && slot < kSlotCount && source.cut == load.cut; ++slot) {
        const protocol::TableRange& range = situation.table.range(slot);
        const auto loaded = inventory.loaded.find(slot);
        const bool has_it =
            loaded != inventory.loaded.end() && loaded->second.id == name.id && loaded->second.cut == source.cut;
        if (!has_it && range.epoch == source.epoch && is_to_load(range, situation) &&
            copy.log->report.run_of(slot) != nullptr)
          load.slots[slot] = source.epoch;
      }
    }
    if (!load.slots.empty()) return load;
  }
  return disk_step::EndStart{};
}

// ---- slots whose chains go on without this node [own-disk-first]

// A process that has died while it was loading leaves a log without slots. That one is the newest then, so a record
// that crashes the loader does so only once.
std::optional<CopyName> newest_log(const Inventory& inventory) {
  std::optional<CopyName> newest;
  const auto end_of = [&](const CopyName& name) {
    const protocol::DiskCopy& log = inventory.copies.at(name).log->report;
    return std::pair(log.last_mark, log.ends_at);
  };
  for (const auto& [name, copy] : inventory.copies) {
    if (!copy.log || (copy.log->report.is_closed && copy.log->report.slots.empty())) continue;
    if (!newest || end_of(name) > end_of(*newest)) newest = name;
  }
  return newest;
}

// The leader's choice for a sealed slot; nullptr while there is none.
const protocol::LogSource* chosen_source(Slot slot, const ring::Table& table) {
  const std::vector<protocol::LogSource>& sources = table.message().log_start.sources;
  const auto at = std::ranges::lower_bound(sources, slot, {}, &protocol::LogSource::last);
  return at != sources.end() && at->first <= slot && at->epoch == table.range(slot).epoch ? &*at : nullptr;
}

enum class Reload : uint8_t { never, later, now };
Reload when_to_reload(Slot slot, const DiskSituation& situation) {
  if (!situation.table.has_ranges()) return Reload::never;
  const protocol::TableRange& range = situation.table.range(slot);
  if (situation.is_in(range)) return Reload::never;
  if (situation.seal_of(range) != nullptr) {
    const protocol::LogSource* const source = chosen_source(slot, situation.table);
    return source != nullptr && source->reader != situation.self ? Reload::now : Reload::later;
  }
  if (ring::contains(range.goal, situation.self)) return Reload::now;
  if (situation.has_predecessor(range)) return Reload::later;
  return protocol::lacks_copies(range, situation.table.message().copies) ? Reload::now : Reload::never;
}

std::optional<DiskStep> catch_up_step(const Inventory& inventory, const DiskSituation& situation) {
  if (situation.on_disk.none()) return std::nullopt;
  if (situation.own_log == DiskSituation::OwnLog::undecided) return disk_step::Idle{};  // the old logs stay for now
  disk_step::Skip skip{situation.on_disk};
  if (situation.own_log == DiskSituation::OwnLog::off) return skip;
  if (std::optional<DiskStep> survey = survey_step(inventory, situation)) return survey;
  const std::optional<CopyName> newest = newest_log(inventory);
  if (!newest) return skip;
  const LogFindings& log = *inventory.copies.at(*newest).log;
  if (log.rules != situation.table.stored_rules()) return skip;
  Load load{Load::Purpose::catch_up, *newest};
  if (!log.report.is_closed) load.until = log.report.ends_at - kInFlightMs;
  for (Slot slot = 0; slot < kSlotCount; ++slot) {
    const Reload when = skip.slots[slot] && log.continuable[slot] ? when_to_reload(slot, situation) : Reload::never;
    if (when != Reload::never) skip.slots.reset(slot);
    if (when != Reload::now) continue;
    load.slots[slot] = 0;
    if (const protocol::LogSource* const source = chosen_source(slot, situation.table)) {
      load.cut = std::min(load.cut, source->cut);
      load.until = std::min(log.report.ends_at, situation.table.message().log_start.moment) - kInFlightMs;
    }
  }
  if (!load.slots.empty()) return load;
  return skip.slots.any() ? std::optional<DiskStep>(skip) : std::nullopt;
}

std::optional<DiskStep> removal_step(const Inventory& inventory, const DiskSituation& situation) {
  const std::vector<CopyName> needless = needless_copies(inventory, situation);
  if (needless.empty()) return std::nullopt;
  std::optional<DiskStep> survey = survey_step(inventory, situation);
  return survey && removal_needs_survey(inventory, situation) ? survey : disk_step::Remove{needless.front()};
}

}  // namespace

// Sealed slots have no other source, so they come before a catch-up.
DiskStep next_step(const Inventory& inventory, const DiskSituation& situation) {
  if (inventory.listing == Inventory::Listing::none) return disk_step::List{};
  if (situation.self == kNoMember) return disk_step::Idle{};  // another process with this name may still write
  if (inventory.listing == Inventory::Listing::early) return disk_step::List{};
  if (inventory.revise_kept_at == 0) return disk_step::ReviseKeptList{};
  for (const auto step_of : {search_step, start_step, catch_up_step, removal_step}) {
    if (std::optional<DiskStep> step = step_of(inventory, situation)) return *std::move(step);
  }
  if (situation.now >= inventory.revise_kept_at) return disk_step::ReviseKeptList{};
  return disk_step::Idle{};
}

// A catch-up does not begin again for every slot that other nodes take meanwhile, but a slot that this node is to serve
// must not be loaded into.
bool goes_on(const Load& load, const Inventory& inventory, const DiskSituation& situation) {
  const bool catches_up = load.purpose == Load::Purpose::catch_up;
  SealedSlots left = load.slots;
  std::erase_if(left, [&](const auto& one) {
    return catches_up ? !situation.on_disk[one.first] : inventory.loaded.contains(one.first);
  });
  if (left.empty()) return true;
  const DiskStep step = next_step(inventory, situation);
  const Load* const next = std::get_if<Load>(&step);
  if (next == nullptr || next->purpose != load.purpose || next->source != load.source) return false;
  if (!catches_up) return next->cut == load.cut && std::ranges::includes(next->slots, left);
  return std::ranges::none_of(left, [&](const auto& one) { return situation.is_in(situation.table.range(one.first)); });
}

SealedSlots sought_slots(const Inventory& inventory, const DiskSituation& situation) {
  SealedSlots slots;
  for (const protocol::TableRange& range : situation.table.message().ranges) {
    if (!is_to_load(range, situation) || inventory.searched.contains(range.epoch) || !situation.has_predecessor(range))
      continue;
    for (Slot slot = range.first; slot <= range.last; ++slot) slots.emplace_hint(slots.end(), slot, range.epoch);
  }
  return slots;
}

std::set<std::string> sought_files(const Inventory& inventory, const DiskSituation& situation) {
  std::set<std::string> files;
  const SealedSlots sought = sought_slots(inventory, situation);
  for (const auto& [name, copy] : inventory.copies) {
    if (!situation.is_own(name) || name.kind == CopyName::Kind::log) continue;
    std::set<uint64_t> numbers;
    for (const auto& [slot, epoch] : sought) {
      if (is_complete_copy(name, copy, slot, situation)) numbers.insert(slot - slot % CopyName::kSlotsPerFile);
    }
    for (const uint64_t number : numbers) files.insert(name.file(number));
  }
  return files;
}

bool may_catch_up(Slot slot, const DiskSituation& situation) {
  return when_to_reload(slot, situation) != Reload::never;
}

}  // namespace chainring::node
