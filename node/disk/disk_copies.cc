#include "node/disk/disk_copies.h"

#include "base/quantity.h"
#include "base/text.h"
#include "engine/rdb/slot_file.h"
#include "protocol/wire/runs.h"

namespace chainring::node {
namespace {

// The survey of a log takes about one part in so many of the time until its slots are loaded.
constexpr uint32_t kSurveyParts = 5;

}  // namespace

void DiskCopies::set_wanted(bool wanted) {
  const bool is_tight = budget_.is_tight();
  plan_due_ |= std::exchange(was_tight_, is_tight) != is_tight || (budget_.needs_room_of_old_logs() && has_log());
  plan_due_ |= view_.now.mono >= update_kept_at_ || on_disk().any();
  plan_due_ |= std::exchange(had_ancestors_, !append_log_.ancestors().empty()) && append_log_.ancestors().empty();
  if (std::exchange(is_wanted_, wanted) != wanted && wanted) plan_due_ = report_due_ = true;
}

// A slot whose barrier names this node keeps what the node may have stated.
bool DiskCopies::is_to_load(Slot slot, Epoch epoch) const {
  const protocol::TableRange& range = view_.table.range(slot);
  return range.epoch == epoch && view_.seal_of(range) != nullptr && !ring::names(range, view_.self);
}

// Slots that are sealed no more are about to change or to be dropped. The task begins again with the others.
void DiskCopies::follow_table() {
  const protocol::TableMessage& table = view_.table.message();
  if (has_looked_) keep_after_loss();
  previous_map_ = table.version;
  plan_due_ = true;
  std::erase_if(loaded_, [&](const auto& one) {
    const protocol::TableRange& range = view_.table.range(one.first);
    return range.epoch != one.second.epoch || view_.seal_of(range) == nullptr;
  });
  std::erase_if(searched_,
                [&](Epoch one) { return std::ranges::count(table.seals, one, &protocol::Seal::epoch) == 0; });
  const bool are_to_load =
      std::ranges::all_of(wanted_, [&](const auto& one) { return is_to_load(one.first, one.second.epoch); });
  if (!are_to_load || (task_ == &DiskCopies::load_chosen && table.log_start.id != loading_for_)) cancel();
  if (on_disk().any()) follow_table_with_reload();
}

void DiskCopies::add_own(const CopyName& name, uint64_t number) {
  copies_[name].files.insert(number);
  copies_[name].is_used = true;
  budget_.note_old_copies(true);
}

void DiskCopies::stop() {
  is_stopped_ = true;
  cancel();
}

void DiskCopies::cancel() {
  fiber_.cancel();
  for (const Slot slot : std::exchange(unverified_, {})) store_.database()->clear_slot(slot);
  task_ = nullptr;
  wanted_.clear();
  progress_ = {};
  reading_.reset();
}

// The copies on a disk that has not answered for a minute are withdrawn, so that an operator can do without them.
void DiskCopies::advance() {
  if (!fiber_.is_running()) return plan();
  if (fiber_.is_stalled()) give_up_reload();
  const Status stuck = fiber_.is_running() ? fiber_.advance() : Status();
  if (stuck.ok()) return;
  log_.error(concat("some slots could not be loaded: ", stuck.message()));
  cancel();
  copies_.clear();
  update_kept_at_ = kNever;
  unreadable_ = stuck.message();
  has_looked_ = view_.self != kNoMember;
  has_listed_ = report_due_ = true;
}

void DiskCopies::plan() {
  plan_due_ = false;
  if (is_stopped_) return;
  if (!has_listed_) return begin(&DiskCopies::list);
  if (view_.self == kNoMember) return;  // another process with this name may still write
  if (!has_looked_) return begin(&DiskCopies::look);
  if (view_.now.mono >= update_kept_at_) return begin(&DiskCopies::update_kept_list);
  const protocol::TableMessage& table = view_.table.message();
  for (const protocol::TableRange& range : table.ranges) {
    if (view_.seal_of(range) != nullptr && !searched_.contains(range.epoch) && has_predecessor(range))
      want(range.first, range.last, {range.epoch});
  }
  if (!wanted_.empty()) return begin(&DiskCopies::search);
  for (const protocol::Seal& seal : table.seals) report_due_ |= searched_.insert(seal.epoch).second;
  if (is_wanted_ && !has_surveyed_) return begin(&DiskCopies::survey);
  if (has_surveyed_ && table.log_start.id != 0 && table.log_start.id != loaded_for_) {
    loading_for_ = table.log_start.id;
    for (const protocol::LogSource& source : table.log_start.sources) {
      if (source.reader == view_.self) want(source.first, source.last, {source.epoch, source.writer, source.cut});
    }
    return begin(&DiskCopies::load_chosen);
  }
  budget_.note_old_copies(std::ranges::any_of(copies_, [&](const auto& one) {
    return is_own(one.first) && (may_count(one.first) || is_spare(one.first, one.second));
  }));
  if (on_disk().any() && plan_reload()) return;
  if (!needless().empty()) begin(&DiskCopies::remove_needless);
}

void DiskCopies::want(Slot first, Slot last, const Source& source) {
  for (Slot slot = first; slot <= last && slot < kSlotCount; ++slot) {
    const auto loaded = loaded_.find(slot);
    if (is_to_load(slot, source.epoch) && (loaded == loaded_.end() || loaded->second != source)) wanted_[slot] = source;
  }
}

void DiskCopies::begin(Task task) {
  task_ = task;
  plan_due_ = true;  // for what follows
  fiber_.start([this] {
    (this->*task_)();
    task_ = nullptr;
    wanted_.clear();
    report_due_ = true;
  });
}

// ---- describing

bool DiskCopies::has_predecessor(const protocol::TableRange& range) const {
  return std::ranges::any_of(range.chain,
                             [&](MemberId id) { return view_.table.member(id)->name == view_.identity.id; });
}

bool DiskCopies::is_own(const CopyName& name) const {
  return name.node == view_.identity.id && name.is_of_cluster(view_.identity.cluster_id);
}

bool DiskCopies::has_log() const {
  return std::ranges::any_of(copies_, [&](const auto& one) {
    const auto& [name, copy] = one;
    return name.kind == CopyName::Kind::log && is_own(name) && (!copy.survey || !copy.survey->report().slots.empty());
  });
}

// Whether the copy was written for the range's seal [files-by-epoch], or by a member of its chain [log-of-the-chain].
bool DiskCopies::is_of_chain(const CopyName& name, const protocol::TableRange& range) const {
  const protocol::Seal* const seal = view_.seal_of(range);
  if (name.kind == CopyName::Kind::sealed) return seal != nullptr && seal->epoch == name.scope && seal->id == name.id;
  return std::ranges::any_of(range.chain, [&](MemberId id) { return view_.table.member(id)->incarnation == name.id; });
}

// Whether the copy has every acknowledged write of the sealed slot, if it can be loaded [complete-copy].
bool DiskCopies::is_complete(const CopyName& name, const Copy& copy, Slot slot) const {
  const protocol::TableRange& range = view_.table.range(slot);
  return is_of_chain(name, range) && (!copy.survey || copy.survey->is_complete(slot, view_.seal_of(range)->id));
}

void DiskCopies::list() {
  const Result<std::set<std::string>> present = fiber_.list();
  has_listed_ = true;
  copies_.clear();
  unreadable_ = present.status().message();
  if (!present) return;
  for (const std::string& file : *present) {
    const auto parsed = CopyName::parse(file);
    if (parsed && parsed->first.id != view_.identity.incarnation) copies_[parsed->first].files.insert(parsed->second);
  }
  const auto is_old_log = [&](const auto& one) {
    return one.first.kind == CopyName::Kind::log && one.first.node == view_.identity.id;
  };
  if (view_.self == kNoMember && std::ranges::any_of(copies_, is_old_log)) on_disk().set();
  const std::string unfinished = unfinished_save_name(view_.identity.id);
  if (task_ == &DiskCopies::look && present->contains(unfinished))
    static_cast<void>(fiber_.run([unfinished](Disk& disk) { return disk.remove(unfinished); }));
}

void DiskCopies::look() {
  list();
  read_kept_list();
  keep_after_loss();
  has_looked_ = true;
  size_t unused = 0;
  for (const auto& [name, copy] : copies_) {
    if (name.kind != CopyName::Kind::log && name.node == view_.identity.id && !may_count(name) && copy.kept == Kept::no)
      unused += copy.files.size();
  }
  if (unused == 0) return;
  log_.warning(concat("ignoring slot files from another shutdown or cluster: ", unused, " in ",
                      view_.settings.text(Setting::dir)));
}

void DiskCopies::expect_bytes(uint64_t bytes, size_t slots) {
  reading_ = {{view_.now.mono, static_cast<uint32_t>(slots)}, bytes_read(), bytes};
}

SlotProgress DiskCopies::progress() const {
  if (!reading_) return progress_;
  SlotProgress progress = reading_->progress;
  const uint64_t read = std::min(bytes_read() - reading_->read_before, reading_->bytes);
  progress.done = static_cast<uint32_t>(progress.total * read / (reading_->bytes + 1));
  return progress;
}

void DiskCopies::survey() {
  const auto is_unread = [&](const CopyName& name, const Copy& copy) {
    return name.kind == CopyName::Kind::log && is_own(name) && !copy.survey;
  };
  uint64_t bytes = 0;
  for (const auto& [name, copy] : copies_) bytes += is_unread(name, copy) ? copy.files.size() * kLogFileBytes : 0;
  expect_bytes(kSurveyParts * bytes, kSlotCount);
  for (auto& [name, copy] : copies_) {
    if (!is_unread(name, copy)) continue;
    std::vector<LogFileName> files;
    for (const uint64_t number : copy.files) files.push_back({name.node, name.scope, name.id, number});
    const Micros began_at = view_.now.mono;
    LogSurvey surveyed(fiber_, std::move(files),
                       positions_in(view_.settings.text(Setting::appendonly_stop_at), name.id));
    const protocol::DiskCopy& found = copy.survey.emplace(std::move(surveyed)).report();
    last_mark_ = std::max(last_mark_, found.last_mark);
    if (!found.trouble.empty()) log_.error(found.trouble);
    log_.info(concat("read the append-only log of process ", hex(name.id), " in ",
                     (view_.now.mono - began_at) / kMicrosPerMilli, " ms"));
  }
  reading_.reset();
  has_surveyed_ = true;
}

// Before the registration, the cluster's id may be unknown. The leader ignores processes that its map does not name.
void DiskCopies::add_to(protocol::DiskReport& report) const {
  report.loading = searches();
  report.is_stalled = fiber_.is_stalled();
  report.reloads = on_disk().any() && (fiber_.is_running() || plan_due_);
  if (view_.self != kNoMember && view_.table.message().seals.empty() && !is_wanted_ && !report.reloads) return;
  progress().add_to(report, view_.now.mono);
  if (reading_ && has_surveyed_) report.slots_done += (report.slots_total - report.slots_done) / kSurveyParts;
  report.trouble = trouble_;
  report.searched.assign(searched_.begin(), searched_.end());
  report.has_surveyed = has_surveyed_;
  report.loaded_for = loaded_for_;
  for (const auto& [name, copy] : copies_) {
    if (view_.self == kNoMember ? name.node != view_.identity.id : !is_own(name)) continue;
    protocol::DiskCopy told{.writer = name.id, .ends_at = name.ends_at, .is_log = name.kind == CopyName::Kind::log};
    if (copy.survey) told = copy.survey->report();
    if (copy.is_damaged) told.trouble = "a saved file is damaged or missing";  // [one-loss-rule]
    for (const auto& [slot, source] : loaded_) {
      if (source.id == name.id && source.cut == (told.is_log ? LogSurvey::kAllRecords : 0))
        protocol::append_run(told.complete, {slot, slot, source.epoch});
    }
    report.copies.insert(may_count(name) ? report.copies.begin() : report.copies.end(), std::move(told));
  }
  if (report.copies.size() > protocol::kReportedCopiesMax) report.copies.resize(protocol::kReportedCopiesMax);
  if (!unreadable_.empty()) report.copies.push_back({.trouble = unreadable_});
}

// ---- loading

// Loading a complete copy is always safe, so it needs no choice of the leader. Saves come first, as they load faster.
void DiskCopies::search() {
  trouble_.clear();
  progress_ = {view_.now.mono};
  std::optional<LoadSize> of_saves;
  const auto is_missing = [&](const auto& one) { return !loaded_.contains(one.first); };
  for (auto& [name, copy] : copies_) {
    if (!is_own(name) || std::ranges::none_of(wanted_, is_missing)) continue;
    if (name.kind == CopyName::Kind::log) survey();
    std::map<uint64_t, std::vector<Slot>> by_file;
    for (const auto& [slot, source] : wanted_) {
      const uint64_t number = copy.survey ? 0 : slot - slot % CopyName::kSlotsPerFile;
      if (!loaded_.contains(slot) && is_complete(name, copy, slot)) by_file[number].push_back(slot);
    }
    std::optional<MemoryLimit::Loading> loading;
    if (!copy.survey && !by_file.empty()) {
      if (!of_saves) of_saves = size_of_saves();
      if (!reading_ && of_saves->least > 0) expect_bytes(of_saves->least, wanted_.size());
      loading.emplace(store_.memory, *of_saves);
    }
    for (const auto& [number, slots] : by_file) {
      progress_.total = static_cast<uint32_t>(wanted_.size());
      copy.survey ? load_log(*copy.survey, slots, LogSurvey::kAllRecords) : load_save(name, copy, number, slots);
      copy.is_used = copy.survey ? trouble_.empty() : !copy.is_damaged;
    }
  }
  end_search();
}

void DiskCopies::end_search() {
  size_t loaded = 0;
  for (const auto& [slot, source] : wanted_) {
    searched_.insert(source.epoch);
    loaded += loaded_.count(slot);
  }
  progress_.done = progress_.total;
  reading_.reset();
  if (loaded == wanted_.size()) trouble_.clear();
  if (loaded < wanted_.size() && trouble_.empty()) trouble_ = why_incomplete();
  if (last_mark_ != 0 && progress_.total == 0) return;  // after a crash, the leader chooses among the logs
  log_.info(concat("loaded ", loaded, " of ", wanted_.size(), " slots, ", bytes_read(), " bytes, in ",
                   (view_.now.mono - progress_.began_at) / kMicrosPerMilli, " ms"));
  if (!trouble_.empty()) log_.error(concat("some slots could not be loaded: ", trouble_));
}

std::string DiskCopies::why_incomplete() const {
  std::string found = "no saved slots";
  for (const auto& [name, copy] : copies_) {
    found = !name.is_of_cluster(view_.identity.cluster_id) ? "the files of another cluster"
            : !is_own(name)                                ? concat("the files of node ", name.node)
            : !may_count(name)                             ? "the files of another shutdown"
            : copy.survey                                  ? "an append-only log that may lack the last writes"
                                                           : "only some of the saved slots";
    if (is_own(name) && may_count(name)) break;
  }
  return unreadable_.empty() ? concat(view_.settings.text(Setting::dir), " has ", found) : unreadable_;
}

void DiskCopies::load_chosen() {
  for (auto& [name, copy] : copies_) {
    if (!copy.survey) continue;
    std::map<protocol::Cut, std::vector<Slot>> by_cut;
    for (const auto& [slot, source] : wanted_) {
      if (source.id == name.id) by_cut[source.cut].push_back(slot);
    }
    for (const auto& [cut, slots] : by_cut) load_log(*copy.survey, slots, cut);
  }
  loaded_for_ = loading_for_;
}

// Of the saved files that have wanted slots. It is unknown if one of them cannot be opened.
LoadSize DiskCopies::size_of_saves() {
  std::set<std::string> files;
  for (const auto& [name, copy] : copies_) {
    if (!is_own(name) || name.kind == CopyName::Kind::log) continue;
    std::set<uint64_t> numbers;
    for (const auto& [slot, source] : wanted_) {
      if (is_complete(name, copy, slot)) numbers.insert(slot - slot % CopyName::kSlotsPerFile);
    }
    for (const uint64_t number : numbers) files.insert(name.file(number));
  }
  const auto bytes = std::make_shared<uint64_t>();
  const Status measured = fiber_.run([bytes, files](Disk& disk) {
    const Result<std::vector<std::string>> present = disk.list();  // open() would create a missing file
    if (!present) return present.status();
    for (const std::string& name : *present) {
      if (!files.contains(name)) continue;
      const Result<std::unique_ptr<DiskFile>> file = disk.open(name);
      const Result<uint64_t> size = file ? (*file)->size() : file.status();
      if (!size) return size.status();
      *bytes += *size;
    }
    return Status();
  });
  return measured.ok() ? LoadSize::of_save(*bytes) : LoadSize();
}

// Loads those of the slots that the file has.
void DiskCopies::load_save(const CopyName& name, Copy& copy, uint64_t number, const std::vector<Slot>& slots) {
  const std::string file = name.file(number);
  if (!copy.files.contains(number)) {
    copy.is_damaged |= copy.files.upper_bound(number) != copy.files.end();
    if (trouble_.empty()) trouble_ = concat(file, " is not in ", view_.settings.text(Setting::dir));
    return;
  }
  const auto check_head = [&](const engine::SlotFileHead& head) {  // [files-by-epoch]
    const bool fits = head.cluster_id == view_.identity.cluster_id && head.seal_id == name.id &&
                      (name.kind != CopyName::Kind::sealed || head.epoch == name.scope);
    return fits ? Status() : Status(ErrorCode::corrupt, "it is from another shutdown than its name says");
  };
  std::vector<protocol::SlotSummary> summaries;
  const auto begin_slot = [&](Slot slot, std::string_view encoded) {
    fiber_.pacer().pace(cost_of(encoded.size()));
    auto summary = decode<protocol::SlotSummary>(encoded);
    if (!summary || !std::ranges::binary_search(slots, slot)) return false;
    store_.chains().learner().drop_loaded(slot);  // a kept copy is older
    unverified_.push_back(slot);
    summaries.push_back(*std::move(summary));
    ++progress_.done;
    return true;
  };
  const Status outcome =
      engine::load_slot_file(*store_.database(), fiber_.pacer(), fiber_.read(file), check_head, begin_slot);
  const std::vector<Slot> read = std::exchange(unverified_, {});
  if (!outcome.ok()) {
    copy.is_damaged = true;
    progress_.done -= static_cast<uint32_t>(read.size());
    for (const Slot slot : read) store_.database()->clear_slot(slot);
    if (trouble_.empty()) trouble_ = concat(file, ": ", outcome.message());
    return;
  }
  for (size_t i = 0; i < read.size(); ++i) {
    const Source& source = loaded_[read[i]] = {wanted_.at(read[i]).epoch, name.id};
    store_.chains().learner().take_loaded(read[i], source.epoch, summaries[i]);
    store_.prepared.read_notes_of(read[i]);
  }
}

void DiskCopies::load_log(LogSurvey& survey, const std::vector<Slot>& slots, protocol::Cut cut) {
  Learner& learner = store_.chains().learner();
  for (const Slot slot : slots) {
    loaded_.erase(slot);
    learner.drop_loaded(slot);
  }
  recent_.note_loaded(survey);
  const std::string trouble = read_slots(survey, {slots, cut}, [&](const LogLoading::Loaded& one) {
    const Source& source = loaded_[one.slot] = {wanted_.at(one.slot).epoch, survey.report().writer, cut};
    learner.take_loaded(one.slot, source.epoch, one.summary, one.written_in);
    return true;
  });
  if (!trouble.empty()) trouble_ = trouble;
}

// Returns why a slot could not be loaded, or an empty text.
std::string DiskCopies::read_slots(LogSurvey& survey, const LogLoading::Wanted& wanted, const LogLoading::Take& take) {
  const protocol::DiskCopy& log = survey.report();
  log_.info(concat("loading ", quantity_text(wanted.slots.size(), "slot"), " from the append-only log of process ",
                   hex(log.writer)));
  const std::span<const LogFileName> names = survey.files_from(0);
  expect_bytes(std::min(log.length, names.size() * kLogFileBytes) + survey.inherited_bytes(), wanted.slots.size());
  const LogWriter::InheritedFiles files = sync_files(names);
  const uint64_t marks = append_log_.marks();
  LogLoading loading(view_, store_, fiber_, survey, wanted);
  loading.run([&](const LogLoading::Loaded& one) {
    if (!take(one)) return false;
    store_.prepared.read_notes_of(one.slot);
    // If other nodes have the slot, the old log has to be free to go from a tight disk [log-inherits].
    const bool makes_room = wanted.has_other_source && budget_.is_tight();
    if (!one.span || files.empty() || !append_log_.is_writing() || makes_room) return true;
    const Millis ends_at = std::max<Millis>(1, std::min({log.run_of(one.slot)->until, log.ends_at, wanted.until}));
    const LogInheritance from{log.writer, names.front().number, names.back().number, *one.span};
    append_log_.inherit({one.slot, from, one.copy_bytes, marks, wanted.has_other_source ? ends_at : 0}, files);
    had_ancestors_ = true;
    fiber_.await([&] { return !append_log_.brakes(); });  // the remembered replies of all slots may be large
    return true;
  });
  reading_.reset();
  if (const std::string dropped = loading.dropped_keys_text(); !dropped.empty()) log_.warning(dropped);
  if (loading.failed().empty()) return {};
  log_.error(loading.trouble());
  survey.withdraw(loading.failed(), loading.trouble());
  return loading.trouble();
}

// A process that was killed leaves the end of its log in the kernel's memory. Returns nothing after a failure.
LogWriter::InheritedFiles DiskCopies::sync_files(std::span<const LogFileName> files) {
  if (files.back().number - files.front().number >= LogInheritance::kFilesMax) return {};
  const auto sizes = std::make_shared<LogWriter::InheritedFiles>();
  const Status synced = fiber_.run([sizes, names = std::vector(files.begin(), files.end())](Disk& disk) {
    for (const LogFileName& name : names) {
      const Result<std::unique_ptr<DiskFile>> file = disk.open(name.text());
      const Result<uint64_t> size = file ? (*file)->size() : file.status();
      if (!size) return size.status();
      sizes->emplace(name.text(), *size);
      // The writer has synced each file before it began the next one.
      if (Status done = name == names.back() ? (*file)->sync() : Status(); !done.ok()) return done;
    }
    return disk.sync_directory();
  });
  return synced.ok() ? *sizes : LogWriter::InheritedFiles();
}

}  // namespace chainring::node
