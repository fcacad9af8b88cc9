// How a new process loads the slots whose chains go on without it, so that it only has to catch up [own-disk-first].
#include "base/quantity.h"
#include "base/text.h"
#include "node/disk/disk_copies.h"

namespace chainring::node {
namespace {

// The log of a crashed node may end with records that were in flight, and that the chain or the chosen log lacks. A
// copy that had one of them could not catch up, so the loading stops this much earlier [reload-stops-early].
constexpr Millis kInFlightMs = 100;

}  // namespace

// A process that has died while it was loading leaves a log without slots. That one is the newest then, so a record
// that crashes the loader does so only once.
LogSurvey* DiskCopies::newest_log() {
  const auto end_of = [](const LogSurvey& log) { return std::pair(log.report().last_mark, log.report().ends_at); };
  LogSurvey* newest = nullptr;
  for (auto& [name, copy] : copies_) {
    if (!copy.survey || (copy.survey->report().is_closed && copy.survey->report().slots.empty())) continue;
    if (newest == nullptr || end_of(*copy.survey) > end_of(*newest)) newest = &*copy.survey;
  }
  return newest;
}

// The leader's choice for a sealed slot; nullptr while there is none.
const protocol::LogSource* DiskCopies::source_of(Slot slot) const {
  const std::vector<protocol::LogSource>& sources = view_.table.message().log_start.sources;
  const auto at = std::ranges::lower_bound(sources, slot, {}, &protocol::LogSource::last);
  return at != sources.end() && at->first <= slot && at->epoch == view_.table.range(slot).epoch ? &*at : nullptr;
}

DiskCopies::Reload DiskCopies::when_to_reload(Slot slot) const {
  if (!view_.table.has_ranges()) return Reload::never;
  const protocol::TableRange& range = view_.table.range(slot);
  if (ring::contains(range.chain, view_.self) || ring::contains(range.next_chain, view_.self)) return Reload::never;
  if (view_.seal_of(range) != nullptr) {
    const protocol::LogSource* const source = source_of(slot);
    return source != nullptr && source->reader != view_.self ? Reload::now : Reload::later;
  }
  if (ring::contains(range.goal, view_.self)) return Reload::now;
  if (has_predecessor(range)) return Reload::later;
  return protocol::lacks_copies(range, view_.table.message().copies) ? Reload::now : Reload::never;
}

// Returns whether the old logs have to stay for now.
bool DiskCopies::plan_reload() {
  if (!append_log_.has_begun()) return true;
  if (append_log_.is_writing() && !has_surveyed_) {
    begin(&DiskCopies::survey);
    return true;
  }
  const LogSurvey* const log = append_log_.is_writing() ? newest_log() : nullptr;
  if (log == nullptr || !log->has_rules_from(protocol::kNoCut, view_.table.stored_rules())) {
    give_up_reload();
    return false;
  }
  reloaded_ = {.slots = {}, .cut = LogSurvey::kAllRecords, .has_other_source = true};
  if (!log->report().is_closed) reloaded_.until = log->report().ends_at - kInFlightMs;
  for (Slot slot = 0; slot < kSlotCount; ++slot) {
    const Reload when = on_disk()[slot] && log->may_continue(slot) ? when_to_reload(slot) : Reload::never;
    on_disk()[slot] = when != Reload::never;
    if (when != Reload::now) continue;
    reloaded_.slots.push_back(slot);
    if (const protocol::LogSource* const source = source_of(slot)) {
      reloaded_.cut = std::min(reloaded_.cut, source->cut);
      reloaded_.until = std::min(log->report().ends_at, view_.table.message().log_start.moment) - kInFlightMs;
    }
  }
  if (reloaded_.slots.empty()) return false;
  append_log_.sync();  // see newest_log()
  begin(&DiskCopies::reload);
  return true;
}

// Sealed slots have no other source, so they come first. A slot that this node is to serve must not be loaded into.
void DiskCopies::follow_table_with_reload() {
  const protocol::TableMessage& table = view_.table.message();
  const auto is_new = [&](const protocol::Seal& seal) { return !searched_.contains(seal.epoch); };
  const bool has_new_start = table.log_start.id != 0 && table.log_start.id != loaded_for_;
  if (is_reloading() && (has_new_start || std::ranges::any_of(table.seals, is_new) ||
                         !newest_log()->has_rules_from(protocol::kNoCut, view_.table.stored_rules())))
    cancel();
  for (const protocol::TableRange& range : table.ranges) {
    if (!ring::contains(range.chain, view_.self) && !ring::contains(range.next_chain, view_.self)) continue;
    for (Slot slot = range.first; slot <= range.last; ++slot) {
      if (on_disk()[slot] && is_reloading() && std::ranges::binary_search(reloaded_.slots, slot)) cancel();
      on_disk()[slot] = false;
    }
  }
}

void DiskCopies::give_up_reload() {
  if (is_reloading()) cancel();
  report_due_ |= on_disk().any();
  on_disk().reset();
}

void DiskCopies::reload() {
  const Micros began_at = view_.now.mono;
  Learner& learner = store_.chains().learner();
  size_t taken = 0;
  static_cast<void>(read_slots(*newest_log(), reloaded_, [&](const LogLoading::Loaded& one) {
    if (!one.written_in || when_to_reload(one.slot) == Reload::never) return false;
    learner.take_reloaded(one.slot, one.summary, *one.written_in);
    ++taken;
    return true;
  }));
  for (const Slot slot : reloaded_.slots) on_disk()[slot] = false;
  learner.ask();
  log_.info(concat("this node has taken ", quantity_text(taken, "slot"), " from its own disk in ",
                   (view_.now.mono - began_at) / kMicrosPerMilli, " ms, and will fetch what it has missed"));
}

}  // namespace chainring::node
