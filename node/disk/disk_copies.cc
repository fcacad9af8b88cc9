#include "node/disk/disk_copies.h"

#include "base/text.h"
#include "node/disk/kept_list.h"
#include "node/disk/spare_copies.h"
#include "protocol/wire/runs.h"

namespace chainring::node {

DiskCopies::DiskCopies(const NodeView& view, Store& store, DiskBudget& budget, AppendLog& append_log,
                       RecentRecords& recent, Log& log, BackgroundDisk* disk)
    : view_(view),
      store_(store),
      budget_(budget),
      append_log_(append_log),
      log_(log),
      fiber_(view, disk),
      loader_(view, store, budget, append_log, recent, log, fiber_, inventory_) {
  if (disk == nullptr) inventory_.listing = Inventory::Listing::early;
}

DiskSituation DiskCopies::situation() const {
  using enum DiskSituation::OwnLog;
  const DiskSituation::OwnLog known = append_log_.is_writing() ? writing : off;
  return {.table = view_.table,
          .node = view_.identity.id,
          .cluster_id = view_.identity.cluster_id,
          .self = view_.self,
          .now = view_.now.mono,
          .wants_survey = is_wanted_,
          .appendonly = view_.settings.flag(Setting::appendonly),
          .is_tight = budget_.is_tight(),
          .needs_room_of_old_logs = budget_.needs_room_of_old_logs(),
          .own_log = append_log_.has_begun() ? known : undecided,
          .ancestors = append_log_.ancestors(),
          .on_disk = on_disk()};
}

bool DiskCopies::loads_for(disk_step::Load::Purpose purpose) const {
  const auto* const load = std::get_if<disk_step::Load>(&step_);
  return load != nullptr && load->purpose == purpose;
}

// ---- events

// Grants come often enough for all that changes without a new cluster map.
void DiskCopies::set_wanted(bool wanted) {
  plan_due_ |= !inventory_.copies.empty() || inventory_.revise_kept_at != kNever || on_disk().any();
  if (std::exchange(is_wanted_, wanted) != wanted && wanted) plan_due_ = report_due_ = true;
}

// Slots that are sealed no more are about to change or to be dropped. The next load goes on with the others.
void DiskCopies::follow_table() {
  if (inventory_.listing == Inventory::Listing::final) note_loss();
  previous_map_ = view_.table.version();
  plan_due_ = true;
  inventory_.forget_ended_seals(view_.table);
  const DiskSituation now = situation();
  if (const auto* const load = std::get_if<disk_step::Load>(&step_);
      load != nullptr && !goes_on(*load, inventory_, now))
    cancel();
  if (on_disk().none()) return;
  for (const protocol::TableRange& range : view_.table.message().ranges) {
    if (!now.is_in(range)) continue;
    for (Slot slot = range.first; slot <= range.last; ++slot) on_disk()[slot] = false;
  }
}

void DiskCopies::note_loss() {
  for (const CopyName& name : keep_after_loss(inventory_, situation(), view_.table.version() != previous_map_ + 1))
    log_.warning(concat("giving up files that were kept after a loss: those of a later loss replace ", hex(name.id)));
}

void DiskCopies::add_own(const CopyName& name, uint64_t number) {
  Inventory::Copy& copy = inventory_.copies[name];
  copy.files.insert(number);
  copy.is_used = true;
  budget_.note_old_copies(true);
}

void DiskCopies::stop() {
  is_stopped_ = true;
  cancel();
}

void DiskCopies::cancel() {
  fiber_.cancel();
  loader_.abandon();
  step_ = {};
}

// The copies on a disk that has not answered for a minute are withdrawn, so that an operator can do without them.
void DiskCopies::advance() {
  if (!fiber_.is_running()) return plan();
  if (fiber_.is_stalled() && on_disk().any()) {
    if (is_reloading()) cancel();
    on_disk().reset();
    report_due_ = true;
  }
  const Status stuck = fiber_.is_running() ? fiber_.advance() : Status();
  if (stuck.ok()) return plan();
  log_.error(concat("some slots could not be loaded: ", stuck.message()));
  cancel();
  inventory_.copies.clear();
  inventory_.revise_kept_at = kNever;
  inventory_.listing = view_.self == kNoMember ? Inventory::Listing::early : Inventory::Listing::final;
  unreadable_ = stuck.message();
  report_due_ = true;
}

// Some steps end at once.
void DiskCopies::plan() {
  while (!fiber_.is_running() && std::exchange(plan_due_, false) && !is_stopped_) {
    const DiskSituation now = situation();
    loader_.forget_removed_logs();
    if (inventory_.listing == Inventory::Listing::final) {
      budget_.note_old_copies(has_passing_copies(inventory_, now));
      const size_t sought = sought_slots(inventory_, now).size();
      if (sought == 0 && loader_.searches()) loader_.abandon();
      if (sought != 0 && !loader_.searches()) loader_.begin_search(sought, sought_files(inventory_, now));
    }
    step_ = next_step(inventory_, now);
    if (std::holds_alternative<disk_step::Idle>(step_)) return;
    plan_due_ = true;  // for what follows
    fiber_.start([this] {
      std::visit([this](const auto& step) { take(step); }, step_);
      step_ = {};
      report_due_ = true;
    });
  }
}

// ---- the steps

void DiskCopies::take(const disk_step::List& /*step*/) {
  const bool is_final = has_listed();
  const Result<std::set<std::string>> listed = fiber_.list();
  const std::set<std::string> present = listed ? *listed : std::set<std::string>();
  inventory_.listing = Inventory::Listing::early;
  inventory_.copies.clear();
  unreadable_ = listed.status().message();
  for (const std::string& file : present) {
    const auto parsed = CopyName::parse(file);
    if (!parsed || parsed->first.id == view_.identity.incarnation) continue;
    const CopyName& name = parsed->first;
    inventory_.copies[name].files.insert(parsed->second);
    if (view_.self == kNoMember && name.kind == CopyName::Kind::log && name.node == view_.identity.id) on_disk().set();
  }
  if (!is_final) return;
  if (const std::string unfinished = unfinished_save_name(view_.identity.id); present.contains(unfinished))
    static_cast<void>(fiber_.run([unfinished](Disk& disk) { return disk.remove(unfinished); }));
  read_kept_list(fiber_, view_, inventory_);
  note_loss();
  inventory_.listing = Inventory::Listing::final;
  size_t unused = 0;
  for (const auto& [name, copy] : inventory_.copies) {
    const bool is_save = name.kind != CopyName::Kind::log && name.node == view_.identity.id;
    if (is_save && !situation().may_count(name) && copy.kept == Inventory::Kept::no) unused += copy.files.size();
  }
  if (unused == 0) return;
  log_.warning(concat("ignoring slot files from another shutdown or cluster: ", unused, " in ",
                      view_.settings.text(Setting::dir)));
}

void DiskCopies::take(const disk_step::ReviseKeptList& /*step*/) { revise_kept_list(fiber_, view_, inventory_); }

void DiskCopies::take(const disk_step::Load& step) {
  loader_.load(step, [this](Slot slot) { return may_catch_up(slot, situation()); });
}

void DiskCopies::take(const disk_step::EndSearch& /*step*/) {
  if (loader_.searches()) loader_.end_search(sought_slots(inventory_, situation()), why_incomplete());
  for (const protocol::Seal& seal : view_.table.message().seals) inventory_.searched.insert(seal.epoch);
}

void DiskCopies::take(const disk_step::Skip& step) {
  on_disk() &= ~step.slots;
  store_.chains().learner().ask();
}

// The oldest file of a log goes first, so what is left never looks like an earlier state of that log.
void DiskCopies::take(const disk_step::Remove& step) {
  const CopyName& name = step.copy;
  const Inventory::Copy copy = std::move(inventory_.copies.extract(name).mapped());
  if (copy.kept != Inventory::Kept::no)
    log_.warning(concat("giving up files that were kept after a loss: the disk lacks room for ", hex(name.id)));
  if (name.kind == CopyName::Kind::log && view_.lease.length() != 0 && !view_.settings.flag(Setting::appendonly))
    log_.warning(
        "appendonly is off, so the append-only logs of earlier processes are removed, and no new one is written");
  if (name.kind == CopyName::Kind::log && budget_.is_tight())
    log_.info(concat("the disk is nearly full, so the old append-only log of process ", hex(name.id), " is removed"));
  for (const uint64_t number : copy.files) {
    const Status removed =
        fiber_.run([file = name.file(number)](Disk& disk) { return disk.remove(file); }, BackgroundDisk::Kind::aside);
    if (!removed.ok() && removed.code() != ErrorCode::not_found)
      log_.warning(concat("an old file could not be removed: ", removed.message()));
  }
}

// ---- describing

bool DiskCopies::has_log() const {
  return std::ranges::any_of(inventory_.copies, [&](const auto& one) {
    const auto& [name, copy] = one;
    return situation().is_own_log(name) && (!copy.log || !copy.log->report.slots.empty());
  });
}

size_t DiskCopies::kept_files() const {
  size_t files = 0;
  for (const auto& [name, copy] : inventory_.copies) files += copy.kept == Inventory::Kept::no ? 0 : copy.files.size();
  return files;
}

std::string DiskCopies::why_incomplete() const {
  const DiskSituation now = situation();
  std::string found = "no saved slots";
  for (const auto& [name, copy] : inventory_.copies) {
    found = !name.is_of_cluster(now.cluster_id) ? "the files of another cluster"
            : !now.is_own(name)                 ? concat("the files of node ", name.node)
            : !now.may_count(name)              ? "the files of another shutdown"
            : copy.log                          ? "an append-only log that may lack the last writes"
                                                : "only some of the saved slots";
    if (now.is_own(name) && now.may_count(name)) break;
  }
  return unreadable_.empty() ? concat(view_.settings.text(Setting::dir), " has ", found) : unreadable_;
}

// Before the registration, the cluster's id may be unknown. The leader ignores processes that its map does not name.
void DiskCopies::add_to(protocol::DiskReport& report) const {
  report.loading = searches();
  report.is_stalled = fiber_.is_stalled();
  report.reloads = on_disk().any() && (fiber_.is_running() || plan_due_);
  if (view_.self != kNoMember && view_.table.message().seals.empty() && !is_wanted_ && !report.reloads) return;
  const DiskSituation now = situation();
  loader_.add_to(report);
  report.searched.assign(inventory_.searched.begin(), inventory_.searched.end());
  report.has_surveyed = inventory_.listing == Inventory::Listing::final;
  report.loaded_for = inventory_.loaded_for;
  for (const auto& [name, copy] : inventory_.copies) {
    if (view_.self == kNoMember ? name.node != now.node : !now.is_own(name)) continue;
    protocol::DiskCopy told{.writer = name.id, .ends_at = name.ends_at, .is_log = name.kind == CopyName::Kind::log};
    if (copy.log) told = copy.log->report;
    if (told.is_log && !copy.log) report.has_surveyed = false;
    if (copy.is_damaged) told.trouble = "a saved file is damaged or missing";  // [one-loss-rule]
    for (const auto& [slot, source] : inventory_.loaded) {
      const bool is_of_copy = source.id == name.id && source.cut == (told.is_log ? protocol::kAllRecords : 0);
      if (is_of_copy && source.is_complete) protocol::append_run(told.complete, {slot, slot, source.epoch});
    }
    report.copies.insert(now.may_count(name) ? report.copies.begin() : report.copies.end(), std::move(told));
  }
  if (report.copies.size() > protocol::kReportedCopiesMax) report.copies.resize(protocol::kReportedCopiesMax);
  if (!unreadable_.empty()) report.copies.push_back({.trouble = unreadable_});
}

}  // namespace chainring::node
