#include "cli/transfer/import_plan.h"

#include <algorithm>
#include <optional>
#include <tuple>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/console/phrases.h"
#include "cli/host/system.h"
#include "engine/ops.h"

namespace chainring::cli {
namespace {

namespace fs = std::filesystem;
using RecordKind = engine::RdbRecord::Kind;

constexpr size_t kSlotFilesMax = 100'000;

Status in_file(const std::string& path, const Status& fault) {
  return {fault.code(), concat(printable(path), ": ", fault.message())};
}

Result<ImportFile> describe_file(const std::string& path) {
  ImportFile file;
  file.path = path;
  std::error_code error;
  if (!fs::is_regular_file(path, error) && !error) {
    return in_file(path, {ErrorCode::invalid_argument,
                          "not a regular file; the import has to read it twice, so it cannot be a pipe"});
  }
  if (!error) file.bytes = fs::file_size(path, error);
  if (!error) file.written = fs::last_write_time(path, error);
  if (error) return in_file(path, {ErrorCode::io_error, error.message()});
  return file;
}

Status read_records(const ImportFile& file, const engine::RdbSource& source, bool payloads, const TakeRecord& take) {
  engine::RdbFileReader reader(source, {.payloads = payloads});
  const engine::RdbRecord& record = reader.record();
  for (bool wanted = true;;) {
    if (Status read = reader.next(); !read.ok()) return in_file(file.path, read);
    if (record.kind == RecordKind::end) return take(record);
    if (record.kind == RecordKind::slot) wanted = !file.left_out[record.slot];
    if (!wanted) continue;
    if (Status taken = take(record); !taken.ok()) return taken;
  }
}

// "0-255 300"
std::string slot_runs_text(const ImportSlots& slots) {
  std::string text;
  for (size_t slot = 0; slot < kSlotCount; ++slot) {
    if (!slots[slot]) continue;
    const size_t first = slot;
    while (slot + 1 < kSlotCount && slots[slot + 1]) ++slot;
    append_text(text, text.empty() ? "" : " ", first, slot > first ? concat('-', slot) : "");
  }
  return text;
}

// What one file adds to the plan, if it turns out whole.
struct FileSurvey {
  Status take(const engine::RdbRecord& record) {
    if (record.kind == RecordKind::slot) slots.set(record.slot);
    if (record.kind == RecordKind::note) noted.set(record.slot);
    if (record.kind != RecordKind::key) return {};
    if (record.db >= engine::kDatabaseCount) {
      return in_file(file.path, {ErrorCode::invalid_argument,
                                 concat("the key at byte ", record.offset, " is in database ", record.db,
                                        ", but the highest database of Chainring is ", engine::kDatabaseCount - 1)});
    }
    if (record.first) ++keys;
    if (record.value.type == engine::ValueType::stream && !(record.first && record.last)) {
      file.long_streams[record.offset].add_without_entries(record.value.stream);
    }
    return {};
  }

  ImportFile file;
  ImportSlots slots, noted;
  uint64_t keys = 0;
};

class ImportPlanner {
 public:
  explicit ImportPlanner(const CheckProgress& on_progress) : on_progress_(on_progress) {}

  Status add_file(const std::string& path) {
    Result<ImportFile> file = describe_file(path);
    if (!file) return file.status();
    const Result<FilePieces> pieces = read_pieces(path);
    if (!pieces) return pieces.status();
    FileSurvey survey;
    survey.file = *std::move(file);
    survey.file.left_out = covered_;
    uint64_t fingerprint = plan_.fingerprint;
    const auto source = [&] {
      Result<std::string> piece = (*pieces)();
      if (!piece) return piece;
      fingerprint = fingerprint * 31 + std::hash<std::string>()(*piece);
      on_progress_(bytes_read_ += piece->size());
      return piece;
    };
    Status read = read_records(survey.file, source, false, [&](const auto& record) { return survey.take(record); });
    if (!read.ok() || (survey.slots.none() && covered_.any())) return read;
    covered_ |= survey.slots;
    noted_ |= survey.noted;
    plan_.keys += survey.keys;
    plan_.fingerprint = fingerprint;
    plan_.files.push_back(std::move(survey.file));
    return {};
  }

  Status add_directories(const std::vector<std::string>& directories) {
    for (const std::string& directory : directories) {
      if (Status listed = list(directory); !listed.ok()) return listed;
    }
    if (candidates_.empty()) {
      if (!damaged_.empty()) return damaged_.front().fault;
      return {ErrorCode::not_found, "no node has saved slots there; give the nodes' `dir`, or an RDB file by its name"};
    }
    std::sort(candidates_.begin(), candidates_.end(), [](const Candidate& a, const Candidate& b) {
      return std::tie(b.head.epoch, a.path) < std::tie(a.head.epoch, b.path);
    });
    for (const Candidate& other : candidates_) {
      if (other.head.cluster_id == candidates_.front().head.cluster_id) continue;
      return {ErrorCode::invalid_argument,
              printable(concat(candidates_.front().path, " and ", other.path, " come from different clusters"))};
    }
    return add_newest();
  }

  ImportPlan finish() && {
    warn_of(noted_, "that may contain only a part of a transaction");
    return std::move(plan_);
  }

 private:
  struct Candidate {
    std::string path;
    engine::SlotFileHead head;
  };
  struct Damaged {
    Status fault;
    std::optional<Epoch> epoch;
  };

  Status list(const std::string& directory) {
    std::error_code error;
    for (fs::directory_iterator entry(directory, error), end; !error && entry != end; entry.increment(error)) {
      std::error_code ignored;
      if (entry->path().extension() != ".rdb" || !entry->is_regular_file(ignored)) continue;
      if (++listed_ > kSlotFilesMax)
        return {ErrorCode::resource_exhausted, concat("more than ", kSlotFilesMax, " files")};
      if (Status read = read_head(entry->path().string()); !read.ok()) damaged_.push_back({read, std::nullopt});
    }
    if (!error) return {};
    return in_file(directory, {ErrorCode::io_error, concat(error.message(), "; give one file, or directories")});
  }

  Status read_head(const std::string& path) {
    const Result<FilePieces> pieces = read_pieces(path);
    if (!pieces) return pieces.status();
    engine::RdbFileReader reader(*pieces);
    if (Status read = reader.next(); !read.ok()) return in_file(path, read);
    if (reader.record().kind == RecordKind::head) {
      candidates_.push_back({path, reader.record().head});
    } else {
      plan_.warnings.push_back(concat("skipped ", printable(path), ": it is not a file that a node has saved"));
    }
    return {};
  }

  // REQUIRES: there are candidates, the newest first.
  Status add_newest() {
    const Epoch newest = candidates_.front().head.epoch;
    Epoch oldest_read = newest;
    ImportSlots of_newest;
    for (const Candidate& candidate : candidates_) {
      if (covered_.all()) break;
      oldest_read = candidate.head.epoch;
      if (Status added = add_file(candidate.path); !added.ok()) damaged_.push_back({added, oldest_read});
      if (oldest_read == newest) of_newest = covered_;
    }
    for (const auto& [fault, epoch] : damaged_) {
      if (!covered_.all() || oldest_read < epoch.value_or(newest)) {
        return {fault.code(), concat(fault.message(), "; add a directory with another copy, or move the file away")};
      }
      plan_.warnings.push_back(concat("skipped ", fault.message(), "; all slots are in other files"));
    }
    plan_.missing_slots = kSlotCount - covered_.count();
    warn_of(~covered_, "without a file");
    warn_of(covered_ & ~of_newest, "from an earlier shutdown than the others");
    return {};
  }

  void warn_of(const ImportSlots& slots, std::string_view what) {
    if (slots.any())
      plan_.warnings.push_back(concat(quantity_text(slots.count(), "slot"), ' ', what, ": ", slot_runs_text(slots)));
  }

  const CheckProgress& on_progress_;
  ImportPlan plan_;
  std::vector<Candidate> candidates_;
  std::vector<Damaged> damaged_;
  ImportSlots covered_, noted_;
  uint64_t bytes_read_ = 0;
  size_t listed_ = 0;
};

}  // namespace

Result<ImportPlan> plan_import(const std::vector<std::string>& paths, const CheckProgress& on_progress) {
  ImportPlanner planner(on_progress);
  std::error_code ignored;
  const bool one_file = paths.size() == 1 && !fs::is_directory(paths.front(), ignored);
  if (Status added = one_file ? planner.add_file(paths.front()) : planner.add_directories(paths); !added.ok())
    return added;
  return std::move(planner).finish();
}

Status read_planned(const ImportFile& file, const TakeRecord& take) {
  const Result<FilePieces> pieces = read_pieces(file.path);
  if (!pieces) return pieces.status();
  const Result<ImportFile> now = describe_file(file.path);
  if (!now) return now.status();
  if (now->bytes != file.bytes || now->written != file.written) {
    return in_file(file.path, {ErrorCode::corrupt, "it has changed since it was checked"});
  }
  return read_records(file, *pieces, true, take);
}

}  // namespace chainring::cli
