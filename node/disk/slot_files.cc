#include "node/disk/slot_files.h"

#include <bitset>
#include <deque>

#include "base/text.h"
#include "engine/rdb/slot_file.h"
#include "node/disk/log_format.h"
#include "node/disk/spare_files.h"
#include "protocol/wire/runs.h"

namespace chainring::node {
namespace {

constexpr size_t kUnsyncedFilesMax = 4;
constexpr Micros kMeasureEvery = 5 * kMicrosPerSecond;

// "n1-17-8c31f0a2de01b457-256.rdb". Nodes may share a directory.
std::string file_name(std::string_view node, const protocol::Seal& seal, uint32_t slot) {
  return concat(node, '-', seal.epoch, '-', hex(seal.id), '-', slot - slot % SlotFiles::kSlotsPerFile, ".rdb");
}

struct FileOwner {
  std::string_view node;
  bool same_cluster = false;
};
std::optional<FileOwner> owner_of(std::string_view name, uint64_t cluster_id) {
  if (const auto file = FinalFileName::parse(name))
    return FileOwner{name.substr(0, file->node.size()), file->cluster_id == cluster_id};
  if (!name.ends_with(".rdb")) return std::nullopt;
  std::array<std::string_view, 3> parts;  // from the end
  for (std::string_view& part : parts) {
    const size_t dash = name.rfind('-');
    if (dash == std::string_view::npos) return std::nullopt;
    part = name.substr(dash + 1);
    name = name.substr(0, dash);
  }
  const std::string cluster = hex(cluster_id);
  if (parts[1].size() != cluster.size() || !parse_uint(parts[2])) return std::nullopt;
  return FileOwner{name, parts[1].starts_with(cluster.substr(0, cluster.size() / 2))};  // see Seal::id
}

Slot first_of_file(Slot slot) { return static_cast<Slot>(slot - slot % SlotFiles::kSlotsPerFile); }

Status not_saved(std::string_view why) { return {ErrorCode::io_error, concat("the slots could not be saved: ", why)}; }

}  // namespace

bool SlotFiles::is_sealed(Slot slot, Epoch epoch) const {
  const protocol::Seal* const seal = protocol::seal_of(view_.table.message().seals, view_.table.range(slot));
  return seal != nullptr && seal->epoch == epoch;
}

SlotFiles::Files SlotFiles::files_of(const std::function<bool(const protocol::Seal&, MemberId)>& whose) const {
  Files files;
  for (const protocol::TableRange& range : view_.table.message().ranges) {
    const protocol::Seal* const seal = protocol::seal_of(view_.table.message().seals, range);
    if (seal == nullptr || std::ranges::none_of(range.chain, [&](MemberId id) { return whose(*seal, id); })) continue;
    File* file = nullptr;
    for (uint32_t slot = range.first; slot <= range.last; ++slot) {
      if (file == nullptr || slot % kSlotsPerFile == 0) file = &files[file_name(view_.identity.id, *seal, slot)];
      file->seal = {seal->epoch, seal->held, seal->id, seal->time};
      file->slots.push_back(static_cast<Slot>(slot));
    }
  }
  return files;
}

// Slots that are sealed no more are about to change or to be dropped. The task begins again with the others.
void SlotFiles::follow_table() {
  if (!last_loss_at_start_) last_loss_at_start_ = view_.table.message().last_loss;
  plan_due_ = true;
  std::erase_if(loaded_, [&](const auto& one) { return !is_sealed(one.first, one.second); });
  const std::vector<protocol::Seal>& seals = view_.table.message().seals;
  const auto has_ended = [&](Epoch epoch) { return std::ranges::count(seals, epoch, &protocol::Seal::epoch) == 0; };
  std::erase_if(saved_, [&](const protocol::Saved& one) { return has_ended(one.epoch); });
  std::erase_if(searched_, has_ended);
  for (const auto& [name, file] : files_) {
    for (const Slot slot : file.slots) {
      if (!is_sealed(slot, file.seal.epoch)) return cancel();
    }
  }
}

void SlotFiles::cancel() {
  if (std::exchange(task_, Task::none) == Task::none) return;
  fiber_.cancel();
  for (const Slot slot : std::exchange(unverified_, {})) store_.database()->clear_slot(slot);
  files_.clear();
  slots_done_ = slots_total_ = 0;
}

void SlotFiles::advance() {
  if (task_ == Task::none) return plan();
  const Status stuck = fiber_.advance();
  if (!fiber_.is_running()) task_ = Task::none;
  if (!stuck.ok()) {
    if (is_saving()) {
      end_saving(stuck);
    } else if (task_ == Task::list) {
      log_.error(concat("some slots could not be loaded: ", stuck.message()));
      has_listed_ = true;
    } else {
      trouble_ = stuck.message();
      end_loading();
    }
    cancel();
  }
}

void SlotFiles::plan() {
  plan_due_ = false;
  if (is_final_) return;
  if (!has_listed_) return begin(Task::list, {}, &SlotFiles::find_logs);
  if (view_.self == kNoMember) return;  // another process with this name may still write
  Files to_load = files_of([&](const protocol::Seal& seal, MemberId id) {
    return id != view_.self && view_.table.member(id)->name == view_.identity.id && !searched_.contains(seal.epoch);
  });
  if (!has_looked_ || !to_load.empty()) return begin(Task::load, std::move(to_load), &SlotFiles::load);
  for (const protocol::Seal& seal : view_.table.message().seals) {
    if (std::ranges::count(saved_, seal.epoch, &protocol::Saved::epoch) != 0) continue;
    Files files = files_of([&](const protocol::Seal& of, MemberId id) { return &of == &seal && id == view_.self; });
    saving_ = {.member = view_.self, .epoch = seal.epoch};
    if (!files.empty()) return begin(Task::save, std::move(files), &SlotFiles::save);
  }
  remove_void_files();
}

void SlotFiles::begin(Task task, Files files, void (SlotFiles::*run)()) {
  task_ = task;
  files_ = std::move(files);
  began_at_ = view_.now.mono;
  slots_done_ = slots_total_ = 0;
  for (const auto& [name, file] : files_) slots_total_ += static_cast<uint32_t>(file.slots.size());
  plan_due_ = true;  // for what follows
  fiber_.start([this, run] { (this->*run)(); });
  if (!fiber_.is_running()) task_ = Task::none;
}

// ---- saving

uint64_t SlotFiles::bytes_to_save() const {
  constexpr uint64_t kUsualCompression = 4;  // files have the strings as they are
  const bool compresses = store_.database() != nullptr && store_.database()->strings_compressed() > 0;
  return store_.memory.used_bytes() * (compresses ? kUsualCompression : 1);
}

void SlotFiles::measure_room(uint64_t log_bytes) {
  if (measuring_ && measuring_->done) lacks_room_ = !std::exchange(measuring_, nullptr)->status.ok();
  if (measuring_ || !saves() || !owned_.empty() || view_.now.mono < measure_at_) return;
  measure_at_ = view_.now.mono + kMeasureEvery;
  constexpr uint64_t kRoomForLog = 4;  // a log doubles, and is then written again [log-passes]
  const uint64_t data = bytes_to_save();
  const uint64_t for_log = view_.settings.flag(Setting::appendonly) ? kRoomForLog * data : 0;
  measuring_ = disk_->submit([needed = std::max(data, for_log - std::min(for_log, log_bytes))](Disk& disk) {
    return disk.free_bytes() >= needed ? Status() : Status(ErrorCode::resource_exhausted, "not enough disk space");
  });
}

Status SlotFiles::outcome() const {
  if (is_final_) return final_outcome_;
  if (!is_to_save()) return {};
  const auto failed = std::ranges::find_if(saved_, [](const protocol::Saved& one) { return !one.trouble.empty(); });
  if (failed != saved_.end() && disk_ != nullptr) return not_saved(failed->trouble);
  std::vector<protocol::SlotRange> unsaved;
  for (const Slot slot : unsaved_slots()) protocol::append_run(unsaved, {slot, slot});
  if (store_.count_keys(unsaved) == 0) return {};
  return not_saved(disk_ == nullptr ? concat("this node cannot write in ", view_.settings.text(Setting::dir))
                                    : "the cluster was stopped without saving, so the keys are lost");
}

// Whether this node's files of a seal have the range, and no activation that names this node can make them void.
bool SlotFiles::has_saved(const protocol::TableRange& range) const {
  const protocol::Seal* const seal = protocol::seal_of(view_.table.message().seals, range);
  if (seal == nullptr || (range.next_epoch != seal->held && ring::contains(range.next_chain, view_.self))) return false;
  const auto saved = std::ranges::find(saved_, seal->epoch, &protocol::Saved::epoch);
  return saved != saved_.end() && saved->trouble.empty();
}

bool SlotFiles::has_saved_all() const {
  return std::ranges::all_of(view_.table.message().ranges, [this](const protocol::TableRange& range) {
    return !ring::names(range, view_.self) || has_saved(range);
  });
}

// An intended chain may be in force without this node knowing it, if the node has stated a number for the slot. It has
// done so for a complete copy, and for a slot that begins empty.
std::vector<Slot> SlotFiles::unsaved_slots() const {
  std::bitset<kSlotCount> copied;
  for (const protocol::LearnedRun& run : store_.chains().learner().learned().runs) {
    for (uint32_t slot = run.first; slot <= run.last; ++slot) copied.set(slot);
  }
  std::vector<Slot> slots;
  for (const protocol::TableRange& range : view_.table.message().ranges) {
    if (!ring::names(range, view_.self) || has_saved(range)) continue;
    const bool has_all = range.chain.empty() || ring::contains(range.chain, view_.self);
    for (uint32_t slot = range.first; slot <= range.last; ++slot) {
      if (has_all || copied[slot]) slots.push_back(static_cast<Slot>(slot));
    }
  }
  return slots;
}

void SlotFiles::begin_final_save() {
  cancel();
  is_final_ = true;
  const protocol::TableMessage& table = view_.table.message();
  protocol::Seal end{.id = view_.identity.incarnation, .time = view_.key_time()};
  for (const protocol::TableRange& range : table.ranges) end.epoch = std::max(end.epoch, range.epoch);
  for (const protocol::Seal& seal : table.seals) end.time = std::max(end.time, seal.time);
  FinalFileName name{view_.identity.id, view_.identity.cluster_id, {end.id, end.time}};
  Files files;
  File* file = nullptr;
  for (const Slot slot : unsaved_slots()) {
    if (file == nullptr || first_of_file(slot) != name.first) {
      name.first = first_of_file(slot);
      file = &files.try_emplace(name.text(), File{end, {}}).first->second;
    }
    file->slots.push_back(slot);
  }
  if (files.empty()) return;
  log_.info("stopping: the coordinators did not complete the shutdown; this node stops serving and saves its slots");
  saving_ = {};
  begin(Task::save, std::move(files), &SlotFiles::save);
}

void SlotFiles::save() {
  if (!saves()) return end_saving({ErrorCode::unavailable, disk_ ? "save-on-stop is off" : "dir is not writable"});
  log_.info(concat("saving ", slots_total_, " slots in ", view_.settings.text(Setting::dir)));
  std::deque<FileWriter> writers;
  Status outcome;
  const auto settle = [&](size_t left) {
    for (; writers.size() > left; writers.pop_front()) {
      fiber_.await([&] { return writers.front().idle(); });
      if (outcome.ok()) outcome = writers.front().status();
    }
  };
  for (const auto& [name, file] : files_) {
    if (!outcome.ok()) break;
    owned_.insert(name);
    FileWriter& writer = writers.emplace_back(*disk_, name, concat(view_.identity.id, ".unfinished"));
    const engine::SlotFileHead head{view_.identity.cluster_id, file.seal.id, file.seal.epoch, file.seal.time};
    engine::SlotFileWriter out(*store_.database(), fiber_.pacer(), head, [&](std::string bytes) {
      saving_.bytes += bytes.size();
      bytes_saved_ += bytes.size();
      writer.append(std::move(bytes));
      fiber_.await([&] { return writer.has_room(); });
    });
    for (const Slot slot : file.slots) {
      // What was under way may take some turns to be undone.
      fiber_.await([&] { return !store_.busy.contains(slot) && store_.provisional->large({slot, slot}).empty(); });
      store_.provisional->hide({slot, slot});
      const uint64_t keys = out.add(slot, encode(store_.chains().summary(slot)));
      if (!is_final_ && view_.table.range(slot).chain.front() == view_.self) saving_.keys += keys;
      ++slots_done_;
      fiber_.pacer().pace(cost_of());
    }
    out.finish();
    writer.finish();
    settle(kUnsyncedFilesMax);
  }
  settle(0);  // [saved-is-synced]
  files_.clear();
  end_saving(outcome);
}

void SlotFiles::end_saving(const Status& outcome) {
  slots_done_ = slots_total_;
  report_due_ = true;
  if (!outcome.ok()) {
    saving_ = {.member = view_.self, .epoch = saving_.epoch, .trouble = std::string(outcome.message())};
  }
  if (is_final_) {
    final_outcome_ = outcome.ok() ? Status() : not_saved(outcome.message());
  } else {
    saved_.push_back(saving_);
  }
  if (!outcome.ok()) return log_.error(not_saved(outcome.message()).message());
  log_.info(concat("saved ", slots_total_, " slots, ", saving_.bytes, " bytes, in ",
                   (view_.now.mono - began_at_) / kMicrosPerMilli, " ms"));
  remove_unless_needed(leftovers_);
}

// ---- removing

// Returns nullopt unless the file is of a final save of this node in this cluster.
std::optional<FinalFileName> SlotFiles::own_final_file(std::string_view name) const {
  std::optional<FinalFileName> file = FinalFileName::parse(name);
  if (file && (file->node != view_.identity.id || file->cluster_id != view_.identity.cluster_id)) file.reset();
  return file;
}

// Whether the file is of a final save, and a chain still names its writer. Those slots may be sealed at any time.
bool SlotFiles::may_count(std::string_view name) const {
  const std::optional<FinalFileName> file = own_final_file(name);
  const protocol::TableMessage& table = view_.table.message();
  if (!file) return false;
  const auto writer = std::ranges::find(table.members, file->log.writer, &protocol::TableMember::incarnation);
  return writer != table.members.end() &&
         std::ranges::any_of(table.ranges, [&](const auto& range) { return ring::names(range, writer->id); });
}

// After a loss, an old file may be the last place that has the keys [old-logs-stay].
void SlotFiles::remove_unless_needed(std::set<std::string>& names) {
  if (has_lost_slots(view_.table)) return;
  std::erase_if(names, [&](const std::string& name) {
    if (may_count(name)) return false;
    if (has_seen_loss() && own_final_file(name)) return false;
    disk_->submit([name](Disk& disk) { return disk.remove(name); });
    return true;
  });
}

// Until the chains are whole, the files may be all that an operator has after one more failure.
void SlotFiles::remove_void_files() {
  if (owned_.empty() || !all_chains_are_whole(view_.table)) return;
  remove_unless_needed(owned_);
}

// ---- loading

// The cluster's id is not known yet. The leader ignores the logs of processes that its table does not name.
void SlotFiles::find_logs() {
  const Result<std::set<std::string>> present = fiber_.list();
  has_listed_ = report_due_ = true;
  if (!present) return log_.error(concat("some slots could not be loaded: ", present.status().message()));
  for (const std::string& name : *present) {
    const std::optional<FinalFileName> file = FinalFileName::parse(name);
    if (file && file->node == view_.identity.id) logs_.push_back(file->log);
    const std::optional<LogFileName> log = LogFileName::parse(name);
    if (log && log->node == view_.identity.id && append_logs_.size() < protocol::kFoundLogsMax)
      append_logs_.insert(log->writer);
  }
  logs_.erase(std::unique(logs_.begin(), logs_.end()), logs_.end());  // the names of one log are neighbours
  std::ranges::stable_sort(logs_, std::greater(), &protocol::FoundLog::ends_at);
  if (logs_.size() > protocol::kFoundLogsMax) logs_.resize(protocol::kFoundLogsMax);
}

std::string SlotFiles::why_absent(const std::string& name, const std::set<std::string>& present) const {
  std::string others = "no saved slots";
  for (const std::string& other : present) {
    const std::optional<FileOwner> owner = owner_of(other, view_.identity.cluster_id);
    if (!owner) continue;
    if (files_.contains(other)) return concat(name, " is not in ", view_.settings.text(Setting::dir));
    if (may_count(other)) return concat(view_.settings.text(Setting::dir), " has only some of the saved slots");
    others = !owner->same_cluster               ? "the files of another cluster"
             : owner->node != view_.identity.id ? concat("the files of node ", owner->node)
                                                : "the files of another shutdown";
  }
  return concat(view_.settings.text(Setting::dir), " has ", others);
}

void SlotFiles::load() {
  const Result<std::set<std::string>> present = fiber_.list();
  if (present && !has_looked_) note_leftovers(*present);
  for (const auto& [name, file] : files_) {
    const Status outcome = present ? load_slots(name, file, *present) : present.status();
    if (!outcome.ok() && trouble_.empty()) trouble_ = outcome.message();
  }
  end_loading();
  files_.clear();
}

void SlotFiles::note_leftovers(const std::set<std::string>& present) {
  size_t unused = 0;
  for (const std::string& name : present) {
    const std::optional<FileOwner> owner = owner_of(name, view_.identity.cluster_id);
    if (!owner || owner->node != view_.identity.id || files_.contains(name) || owned_.contains(name)) continue;
    if (owner->same_cluster) leftovers_.insert(name);
    if (!may_count(name)) ++unused;
  }
  if (unused > 0) {
    log_.warning(concat("ignoring slot files from another shutdown or cluster: ", unused, " in ",
                        view_.settings.text(Setting::dir)));
  }
}

// Loads the slots from the seal's own file, which has this name, or else from a final save.
Status SlotFiles::load_slots(const std::string& name, const File& file, const std::set<std::string>& present) {
  const auto missing = [&] {
    File wanted = file;
    std::erase_if(wanted.slots, [&](Slot slot) { return loaded_.contains(slot); });
    return wanted;
  };
  Status outcome;
  if (const File wanted = missing(); !wanted.slots.empty() && present.contains(name)) {
    outcome = load_file(name, wanted, [&](const engine::SlotFileHead& head) {  // [files-by-epoch]
      return head.seal_id == file.seal.id && head.epoch == file.seal.epoch;
    });
    if (outcome.ok()) outcome = Status(ErrorCode::corrupt, concat(name, ": it has other slots than its name says"));
  }
  for (const std::string& other : present) {
    const std::optional<FinalFileName> saved = own_final_file(other);
    if (!saved || saved->first != first_of_file(file.slots.front())) continue;
    const auto is_writer = [&](MemberId id) { return view_.table.member(id)->incarnation == saved->log.writer; };
    File wanted = missing();
    std::erase_if(wanted.slots, [&](Slot slot) {  // [log-of-the-chain]
      return std::ranges::none_of(view_.table.range(slot).chain, is_writer);
    });
    if (wanted.slots.empty()) continue;
    const auto is_of_writer = [&](const engine::SlotFileHead& head) { return head.seal_id == saved->log.writer; };
    if (Status loaded = load_file(other, wanted, is_of_writer); !loaded.ok()) outcome = std::move(loaded);
  }
  if (missing().slots.empty()) return {};
  return outcome.ok() ? Status(ErrorCode::not_found, why_absent(name, present)) : outcome;
}

Status SlotFiles::load_file(const std::string& name, const File& wanted,
                            const std::function<bool(const engine::SlotFileHead&)>& is_expected) {
  const DiskFiber::FileBytes next_bytes = fiber_.read(name);
  const auto check_head = [&](const engine::SlotFileHead& head) {
    const bool fits = head.cluster_id == view_.identity.cluster_id && is_expected(head);
    return fits ? Status() : Status(ErrorCode::corrupt, "it is from another shutdown than its name says");
  };
  std::vector<protocol::SlotSummary> summaries;
  const auto begin_slot = [&](Slot slot, std::string_view encoded) {
    fiber_.pacer().pace(cost_of(encoded.size()));
    auto summary = decode<protocol::SlotSummary>(encoded);
    if (!summary || !std::ranges::binary_search(wanted.slots, slot)) return false;
    store_.chains().learner().drop_loaded(slot);  // a kept copy is older
    unverified_.push_back(slot);
    summaries.push_back(*std::move(summary));
    store_.memory.choose_compression(slots_done_++, slots_total_);
    return true;
  };
  const Status outcome = engine::load_slot_file(*store_.database(), fiber_.pacer(), next_bytes, check_head, begin_slot);
  const std::vector<Slot> slots = std::exchange(unverified_, {});
  if (!outcome.ok()) {
    slots_done_ -= static_cast<uint32_t>(slots.size());
    for (const Slot slot : slots) store_.database()->clear_slot(slot);
    return {outcome.code(), concat(name, ": ", outcome.message())};
  }
  for (size_t i = 0; i < slots.size(); ++i) {
    store_.chains().learner().take_loaded(slots[i], wanted.seal.epoch, summaries[i]);
    store_.prepared.read_notes_of(slots[i]);
    loaded_[slots[i]] = wanted.seal.epoch;
  }
  owned_.insert(name);
  leftovers_.erase(name);
  return {};
}

void SlotFiles::end_loading() {
  has_looked_ = true;
  size_t loaded = 0;
  for (const auto& [name, file] : files_) {
    searched_.insert(file.seal.epoch);
    loaded += std::ranges::count_if(file.slots, [&](Slot slot) { return loaded_.contains(slot); });
  }
  if (slots_total_ == 0) return;
  slots_done_ = slots_total_;
  report_due_ = true;
  // After a crash there are no such files, and the slots come from an append-only log.
  if (!append_logs_.empty() && bytes_moved() == 0) return;
  log_.info(concat("loaded ", loaded, " of ", slots_total_, " slots, ", bytes_moved(), " bytes, in ",
                   (view_.now.mono - began_at_) / kMicrosPerMilli, " ms"));
  if (loaded < slots_total_) log_.error(concat("some slots could not be loaded: ", trouble_));
}

protocol::DiskReport SlotFiles::report() const {
  protocol::DiskReport report;
  report.saves = saves();
  report.lacks_room = saves() && lacks_room_;
  report.loading = loads();
  if (view_.self == kNoMember) {
    report.logs = logs_;
    report.old_logs.found.assign(append_logs_.begin(), append_logs_.end());
  }
  if (view_.table.message().seals.empty()) return report;
  report.slots_done = slots_done_;
  report.slots_total = slots_total_;
  if (slots_done_ > 0)
    report.left_ms = (view_.now.mono - began_at_) / kMicrosPerMilli * (slots_total_ - slots_done_) / slots_done_;
  report.saved = saved_;
  for (const auto& [slot, epoch] : loaded_) protocol::append_run(report.loaded, {slot, slot, epoch});
  report.trouble = trouble_;
  report.searched.assign(searched_.begin(), searched_.end());
  return report;
}

}  // namespace chainring::node
