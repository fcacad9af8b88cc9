#include "node/disk/copy_loader.h"

#include "base/quantity.h"
#include "base/text.h"
#include "engine/rdb/slot_file.h"

namespace chainring::node {
namespace {

// The survey of a log takes about one part in so many of the time until its slots are loaded.
constexpr uint32_t kSurveyParts = 5;

}  // namespace

void CopyLoader::begin_search(size_t slots, std::set<std::string> files) {
  search_ = {slots, std::move(files), std::nullopt};
  trouble_.clear();
  progress_ = {view_.now.mono};
}

void CopyLoader::end_search(const SealedSlots& sought, std::string otherwise) {
  const auto loaded = static_cast<size_t>(
      std::ranges::count_if(sought, [&](const auto& one) { return inventory_.loaded.contains(one.first); }));
  search_.reset();
  reading_.reset();
  progress_.done = progress_.total;
  if (loaded == sought.size()) trouble_.clear();
  if (loaded < sought.size() && trouble_.empty()) trouble_ = std::move(otherwise);
  if (last_mark_ != 0 && progress_.total == 0) return;  // after a crash, the leader chooses among the logs
  log_.info(concat("loaded ", loaded, " of ", sought.size(), " slots, ", fiber_.bytes_read(), " bytes, in ",
                   (view_.now.mono - progress_.began_at) / kMicrosPerMilli, " ms"));
  if (!trouble_.empty()) log_.error(concat("some slots could not be loaded: ", trouble_));
}

void CopyLoader::abandon() {
  for (const Slot slot : std::exchange(unverified_, {})) store_.database()->clear_slot(slot);
  search_.reset();
  progress_ = {};
  reading_.reset();
}

void CopyLoader::forget_removed_logs() {
  std::erase_if(surveys_, [&](const auto& one) { return !inventory_.copies.contains(one.first); });
}

void CopyLoader::expect_bytes(uint64_t bytes, size_t slots, bool follows_survey) {
  reading_ = {{view_.now.mono, static_cast<uint32_t>(slots)}, fiber_.bytes_read(), bytes, follows_survey};
}

void CopyLoader::add_to(protocol::DiskReport& report) const {
  report.trouble = trouble_;
  if (!reading_) return progress_.add_to(report, view_.now.mono);
  SlotProgress progress = reading_->progress;
  const uint64_t read = std::min(fiber_.bytes_read() - reading_->read_before, reading_->bytes);
  progress.done = static_cast<uint32_t>(progress.total * read / (reading_->bytes + 1));
  progress.add_to(report, view_.now.mono);
  if (reading_->follows_survey) report.slots_done += (report.slots_total - report.slots_done) / kSurveyParts;
}

void CopyLoader::survey(const disk_step::Survey& step) {
  uint64_t bytes = 0;
  for (const CopyName& name : step.logs) bytes += inventory_.copies.at(name).files.size() * kLogFileBytes;
  expect_bytes(kSurveyParts * bytes, kSlotCount, false);
  for (const CopyName& name : step.logs) {
    Inventory::Copy& copy = inventory_.copies.at(name);
    std::vector<LogFileName> files;
    for (const uint64_t number : copy.files) files.push_back({name.node, name.scope, name.id, number});
    const Micros began_at = view_.now.mono;
    LogSurvey surveyed(fiber_, std::move(files),
                       positions_in(view_.settings.text(Setting::appendonly_stop_at), name.id));
    const protocol::DiskCopy& found = copy.log.emplace(surveyed.findings()).report;
    surveys_.emplace(name, std::move(surveyed));
    last_mark_ = std::max(last_mark_, found.last_mark);
    if (!found.trouble.empty()) log_.error(found.trouble);
    log_.info(concat("read the append-only log of process ", hex(name.id), " in ",
                     (view_.now.mono - began_at) / kMicrosPerMilli, " ms"));
  }
  reading_.reset();
}

void CopyLoader::load(const disk_step::Load& step, const std::function<bool(Slot)>& of_use) {
  if (step.purpose == disk_step::Load::Purpose::catch_up) return reload(step, of_use);
  if (step.purpose == disk_step::Load::Purpose::start) return load_log(step);
  Inventory::Copy& copy = inventory_.copies.at(step.source);
  progress_.total = static_cast<uint32_t>(search_->slots);
  copy.log ? load_log(step) : load_save(step);
  copy.is_used = copy.log ? trouble_.empty() : !copy.is_damaged;
  for (const auto& [slot, epoch] : step.slots) copy.searched.insert(epoch);
}

// ---- saves

// It is unknown if one of the files cannot be opened.
LoadSize CopyLoader::size_of_saves() {
  const auto bytes = std::make_shared<uint64_t>();
  const Status measured = fiber_.run([bytes, files = search_->files](Disk& disk) {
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

void CopyLoader::load_save(const disk_step::Load& step) {
  if (!search_->of_saves) search_->of_saves = size_of_saves();
  const LoadSize size = *search_->of_saves;
  if (!reading_ && size.least > 0) expect_bytes(size.least, search_->slots, false);
  const MemoryLimit::Loading loading(store_.memory, size);
  std::set<uint64_t> numbers;
  for (const auto& [slot, epoch] : step.slots) numbers.insert(slot - slot % CopyName::kSlotsPerFile);
  for (const uint64_t number : numbers) load_file(step, number);
}

// Loads those of the slots that the file has.
void CopyLoader::load_file(const disk_step::Load& step, uint64_t number) {
  const CopyName& name = step.source;
  Inventory::Copy& copy = inventory_.copies.at(name);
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
    if (!summary || slot - slot % CopyName::kSlotsPerFile != number || !step.slots.contains(slot)) return false;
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
    const Epoch epoch = step.slots.at(read[i]);
    inventory_.loaded[read[i]] = {.epoch = epoch, .id = name.id, .is_complete = true};
    store_.chains().learner().take_loaded(read[i], epoch, summaries[i]);
    store_.prepared.read_notes_of(read[i]);
  }
}

// ---- logs

void CopyLoader::load_log(const disk_step::Load& step) {
  Learner& learner = store_.chains().learner();
  for (const auto& [slot, epoch] : step.slots) {
    inventory_.loaded.erase(slot);
    learner.drop_loaded(slot);
  }
  recent_.note_loaded(surveys_.at(step.source));
  const std::string trouble = read_slots(step, [&](const LogLoading::Loaded& one) {
    const Epoch epoch = step.slots.at(one.slot);
    inventory_.loaded[one.slot] = {epoch, step.source.id, step.cut, step.purpose == disk_step::Load::Purpose::search};
    learner.take_loaded(one.slot, epoch, one.summary, one.written_in);
    return true;
  });
  if (!trouble.empty()) trouble_ = trouble;
}

void CopyLoader::reload(const disk_step::Load& step, const std::function<bool(Slot)>& of_use) {
  append_log_.sync();  // If this process dies now, its log is the newest, and the next process loads nothing.
  const Micros began_at = view_.now.mono;
  Learner& learner = store_.chains().learner();
  size_t taken = 0;
  static_cast<void>(read_slots(step, [&](const LogLoading::Loaded& one) {
    if (!one.written_in || !of_use(one.slot)) return false;
    learner.take_reloaded(one.slot, one.summary, *one.written_in);
    ++taken;
    return true;
  }));
  for (const auto& [slot, epoch] : step.slots) learner.on_disk()[slot] = false;
  learner.ask();
  log_.info(concat("this node has taken ", quantity_text(taken, "slot"), " from its own disk in ",
                   (view_.now.mono - began_at) / kMicrosPerMilli, " ms, and will fetch what it has missed"));
}

// Returns why a slot could not be loaded, or an empty text.
std::string CopyLoader::read_slots(const disk_step::Load& step, const LogLoading::Take& take) {
  LogSurvey& survey = surveys_.at(step.source);
  const protocol::DiskCopy& log = survey.report();
  const bool has_other_source = step.purpose == disk_step::Load::Purpose::catch_up;
  LogLoading::Wanted wanted{{}, step.cut, step.until, has_other_source};
  for (const auto& [slot, epoch] : step.slots) wanted.slots.push_back(slot);
  log_.info(concat("loading ", quantity_text(step.slots.size(), "slot"), " from the append-only log of process ",
                   hex(log.writer)));
  const std::span<const LogFileName> names = survey.files_from(0);
  expect_bytes(std::min(log.length, names.size() * kLogFileBytes) + survey.inherited_bytes(), step.slots.size(), true);
  const LogWriter::InheritedFiles files = sync_files(names);
  const uint64_t marks = append_log_.marks();
  LogLoading loading(view_, store_, fiber_, survey, std::move(wanted));
  loading.run([&](const LogLoading::Loaded& one) {
    if (!take(one)) return false;
    store_.prepared.read_notes_of(one.slot);
    // If other nodes have the slot, the old log has to be free to go from a tight disk [log-inherits].
    const bool makes_room = has_other_source && budget_.is_tight();
    if (!one.span || files.empty() || !append_log_.is_writing() || makes_room) return true;
    const Millis ends_at = std::max<Millis>(1, std::min({log.run_of(one.slot)->until, log.ends_at, step.until}));
    const LogInheritance from{log.writer, names.front().number, names.back().number, *one.span};
    append_log_.inherit({one.slot, from, one.copy_bytes, marks, has_other_source ? ends_at : 0}, files);
    fiber_.await([&] { return !append_log_.brakes(); });  // the remembered replies of all slots may be large
    return true;
  });
  reading_.reset();
  if (const std::string dropped = loading.dropped_keys_text(); !dropped.empty()) log_.warning(dropped);
  if (loading.failed().empty()) return {};
  log_.error(loading.trouble());
  survey.withdraw(loading.failed(), loading.trouble());
  inventory_.copies.at(step.source).log = survey.findings();
  return loading.trouble();
}

// A process that was killed leaves the end of its log in the kernel's memory. Returns nothing after a failure.
LogWriter::InheritedFiles CopyLoader::sync_files(std::span<const LogFileName> files) {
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
