#include "cli/transfer/import_plan.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/console/phrases.h"
#include "cli/transfer/file_survey.h"
#include "cli/transfer/input/manifest.h"

namespace chainring::cli {
namespace {

namespace fs = std::filesystem;
using RecordKind = engine::RdbRecord::Kind;

constexpr size_t kSlotFilesMax = 100'000;
constexpr int kSlotDirectoryDepthMax = 2;  // chainring-data/n1/data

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

class ImportPlanner {
 public:
  explicit ImportPlanner(const ImportChecks& checks) : checks_(checks) {}

  Status add_paths(const std::vector<std::string>& paths) {
    std::vector<std::string> directories;
    for (const std::string& path : paths) {
      const Result<std::vector<std::string>> parts = files_of_manifest(path);
      if (!parts) return parts.status();
      std::error_code ignored;
      if (parts->empty() && path != "-" && fs::is_directory(path, ignored)) {
        directories.push_back(path);
        continue;
      }
      if (Status added = parts->empty() ? add_file(path, FileRole::alone) : add_parts(*parts); !added.ok())
        return added;
      has_earlier_server_ = true;
    }
    if (directories.empty()) return {};
    if (directories.size() == paths.size()) return add_directories(directories);
    return in_file(directories.front(), {ErrorCode::invalid_argument,
                                         "it is not an append-only directory, and the directories of nodes cannot be "
                                         "imported together with other files"});
  }

  Status add_input(const InputFile& input, FileRole role) {
    const Result<FilePieces> pieces = read_input(input);
    if (!pieces) return pieces.status();
    uint64_t fingerprint = plan_.fingerprint;
    const auto source = [&] {
      Result<std::string> piece = (*pieces)();
      if (!piece) return piece;
      fingerprint = fingerprint * 31 + std::hash<std::string>()(*piece);
      checks_.on_progress(bytes_read_ += piece->size());
      return piece;
    };
    FileSurvey survey(checks_, role, has_earlier_server_);
    survey.file.input = input;
    if (role == FileRole::slots) survey.file.left_out = covered_;
    Status read = survey.read(source);
    if (!read.ok() || (role == FileRole::slots && survey.slots.none() && covered_.any())) return read;
    covered_ |= survey.slots;
    noted_ |= survey.noted;
    plan_.keys += survey.keys;
    plan_.fingerprint = fingerprint;
    plan_.has_commands = plan_.has_commands || survey.has_commands;
    plan_.token_bound = std::max(plan_.token_bound, survey.token_bound);
    plan_.modules.merge(survey.modules);
    if (!survey.warning.empty()) plan_.warnings.push_back(survey.warning);
    plan_.files.push_back(std::move(survey.file));
    return {};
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

  Status add_file(const std::string& path, FileRole role) {
    const Result<InputFile> input = open_input(path, [&](size_t bytes) { checks_.on_progress(bytes_read_ += bytes); });
    return input ? add_input(*input, role) : input.status();
  }

  Status add_parts(const std::vector<std::string>& parts) {
    for (const std::string& part : parts) {
      Status added = add_file(part, &part == &parts.back() ? FileRole::last_part : FileRole::part);
      if (!added.ok()) return added;
    }
    return {};
  }

  Status add_directories(const std::vector<std::string>& directories) {
    for (const std::string& directory : directories) {
      if (Status listed = list(directory, kSlotDirectoryDepthMax); !listed.ok()) return listed;
    }
    if (candidates_.empty()) {
      if (!damaged_.empty()) return damaged_.front().fault;
      return {ErrorCode::not_found,
              "no node has saved slots there; give the nodes' `dir`, an append-only directory, or a file by its name"};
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

  // Subdirectories count only if the directory itself has no files of a node.
  Status list(const std::string& directory, int depth) {
    const size_t known = candidates_.size();
    std::vector<std::string> subdirectories;
    std::error_code error;
    for (fs::directory_iterator entry(directory, error), end; !error && entry != end; entry.increment(error)) {
      std::error_code ignored;
      const bool descends = depth > 0 && entry->is_directory(ignored);
      if (!descends && (entry->path().extension() != ".rdb" || !entry->is_regular_file(ignored))) continue;
      if (++listed_ > kSlotFilesMax)
        return {ErrorCode::resource_exhausted, concat("more than ", kSlotFilesMax, " files")};
      if (descends) {
        subdirectories.push_back(entry->path().string());
      } else if (Status read = read_head(entry->path().string()); !read.ok()) {
        damaged_.push_back({read, std::nullopt});
      }
    }
    if (error) return in_file(directory, {ErrorCode::io_error, error.message()});
    if (candidates_.size() > known) return {};
    for (const std::string& subdirectory : subdirectories) {
      Status listed = list(subdirectory, depth - 1);
      if (!listed.ok() && listed.code() != ErrorCode::io_error) return listed;
      if (!listed.ok()) damaged_.push_back({listed, std::nullopt});
    }
    return {};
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
      if (Status added = add_file(candidate.path, FileRole::slots); !added.ok())
        damaged_.push_back({added, oldest_read});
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

  const ImportChecks& checks_;
  ImportPlan plan_;
  std::vector<Candidate> candidates_;
  std::vector<Damaged> damaged_;
  ImportSlots covered_, noted_;
  uint64_t bytes_read_ = 0;
  size_t listed_ = 0;
  bool has_earlier_server_ = false;  // the plan already has the data of one server
};

}  // namespace

Result<ImportPlan> plan_import(const std::vector<std::string>& paths, const ImportChecks& checks) {
  ImportPlanner planner(checks);
  if (Status added = planner.add_paths(paths); !added.ok()) return added;
  return std::move(planner).finish();
}

Result<ImportPlan> plan_snapshot(const InputFile& snapshot, const ImportChecks& checks) {
  ImportPlanner planner(checks);
  if (Status added = planner.add_input(snapshot, FileRole::snapshot); !added.ok()) return added;
  return std::move(planner).finish();
}

Status read_planned(const ImportFile& file, const TakeRecord& take, const TakeCommand& take_command) {
  const Result<FilePieces> pieces = read_input(file.input);
  if (!pieces) return pieces.status();
  Result<RdbEnd> end = file.has_rdb ? read_records(file, *pieces, true, take) : RdbEnd();
  if (!end || file.commands_end == 0) return end.status();
  // An error of `take_command` may be the reply to an earlier command, so it must not get this command's offset.
  Status taken;
  CommandReader reader(end->offset);
  while (reader.fed() < file.commands_end) {
    const Result<std::string> piece = end->bytes_after.empty() ? (*pieces)() : std::exchange(end->bytes_after, {});
    if (!piece) return in_file(file.input.path, piece.status());
    if (piece->empty()) return in_file(file.input.path, {ErrorCode::corrupt, "it has become shorter"});
    const Status read =
        reader.feed(std::string_view(*piece).substr(0, file.commands_end - reader.fed()),
                    [&](std::span<const std::string_view> words) { return taken = take_command(words); });
    if (!read.ok()) return taken.ok() ? in_file(file.input.path, read) : taken;
  }
  return {};
}

}  // namespace chainring::cli
