#include "transfer/import_plan.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"
#include "transfer/config_changes.h"
#include "transfer/file_survey.h"
#include "transfer/input/directory_search.h"
#include "transfer/input/followed_folder.h"
#include "transfer/input/manifest.h"
#include "transfer/input/stored_config.h"
#include "transfer/node_logs.h"

namespace chainring::transfer {
namespace {

namespace fs = std::filesystem;
using RecordKind = engine::RdbRecord::Kind;

constexpr int kSlotDirectoryDepthMax = 2;  // chainring-data/n1/data
// Copies that end within this time can replace each other.
constexpr Millis kSameEndMillisMax = 1000;
// The nodes of one graceful shutdown may close their logs so far apart.
constexpr Millis kSameShutdownMillisMax = 60'000;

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
  explicit ImportPlanner(ImportChecks checks) : checks_(std::move(checks)) {
    plan_.keeps_config = checks_.keeps_config;
    if (const auto& [db, pattern] = checks_.selection; db || pattern || checks_.until) {
      plan_.fingerprint =
          std::hash<std::string>()(concat(db.value_or(-1), ' ', checks_.until.value_or(0), ' ', pattern.value_or("*")));
    }
  }

  Status add_paths(const std::vector<std::string>& paths) {
    std::vector<std::string> directories;
    for (const std::string& path : paths) {
      Result<std::vector<std::string>> parts = files_of_period(path, checks_.until);
      if (parts->empty()) parts = files_of_manifest(path);
      if (!parts) return parts.status();
      std::error_code ignored;
      if (parts->empty() && path != "-" && fs::is_directory(path, ignored)) {
        directories.push_back(path);
        continue;
      }
      if (checks_.until) limit_.emplace(*checks_.until);
      if (Status added = parts->empty() ? add_file(path, FileRole::alone) : add_parts(*parts); !added.ok())
        return added;
      if (Status known = limit_ ? note_last_change(path) : Status(); !known.ok()) return known;
      has_earlier_server_ = true;
    }
    if (directories.empty()) return {};
    if (checks_.until) {
      return in_file(directories.front(),
                     {ErrorCode::invalid_argument, "it is not an append-only directory, which --until needs"});
    }
    if (directories.size() == paths.size()) return add_directories(directories);
    return in_file(directories.front(), {ErrorCode::invalid_argument,
                                         "it is not an append-only directory, and the directories of nodes cannot be "
                                         "imported together with other files"});
  }

  Status add_input(const InputFile& input, FileRole role) {
    const Result<io::FilePieces> pieces = read_input(input);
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
    if (limit_) survey.limit = &*limit_;
    if (role == FileRole::slots) survey.file.left_out = covered_;
    Status read = survey.read(source);
    if (!read.ok() || (role == FileRole::slots && survey.slots.none() && covered_.any())) return read;
    covered_ |= survey.slots;
    noted_ |= survey.noted;
    transactions_.merge(std::move(survey.transactions));
    contents_.push_back({survey.slots, survey.keys});
    plan_.keys += survey.keys;
    plan_.fingerprint = fingerprint;
    plan_.has_commands = plan_.has_commands || survey.has_commands;
    plan_.token_bound = std::max(plan_.token_bound, survey.token_bound);
    plan_.modules.merge(survey.modules);
    plan_.warnings.insert(plan_.warnings.end(), survey.warnings.begin(), survey.warnings.end());
    survey.file.selection = checks_.selection;
    plan_.files.push_back(std::move(survey.file));
    return {};
  }

  Status add_backup(const InputFile& input, FileRole role) {
    const Status added = add_backup_config(input);
    return added.ok() ? add_input(input, role) : added;
  }

  ImportPlan finish() && {
    if (!checks_.selection.is_all() && plan_.keys == 0 && !plan_.has_commands)
      plan_.warnings.emplace_back("no key in the files is selected by --db and --match");
    if (!covered_.all() || earlier_.any()) warn_of(noted_, "that may contain only a part of a transaction");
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
    Millis ends_at = 0;  // the copy went at least up to this time of keys
  };

  Status add_file(const std::string& path, FileRole role) {
    if (role == FileRole::alone && node::LogFileName::parse(fs::path(path).filename().string()))
      return in_file(path, {ErrorCode::invalid_argument, "it is a part of a node's log; import the whole directory"});
    const Result<InputFile> input = open_input(path, [&](size_t bytes) { checks_.on_progress(bytes_read_ += bytes); });
    if (!input) return input.status();
    const bool is_backup = role == FileRole::alone || (role == FileRole::part && input->is_followed);
    return is_backup ? add_backup(*input, role) : add_input(*input, role);
  }

  Status add_backup_config(const InputFile& input) {
    const Result<std::optional<engine::BackupConfig>> found = config_of_backup(input);
    if (!found || !found->has_value()) return found.status();
    const engine::BackupConfig& config = **found;
    plan_.notes.push_back(concat(printable(input.path), ": ", consistency_text(config)));
    return config.is_point_in_time.has_value() && checks_.selection.is_all() ? add_config(config) : Status();
  }

  Status add_nodes_config() {
    if (!checks_.selection.is_all()) return {};
    if (const auto config = config_of_map_files(map_files_, cluster_id_)) return add_config(*config);
    plan_.notes.emplace_back(
        "the directories have no cluster map, so no lock patterns, placement rules or settings are restored");
    return {};
  }

  // The keys of all files have to fit the lock patterns that the cluster will have.
  Status add_config(const engine::BackupConfig& config) {
    merge_config(plan_.config ? *plan_.config : plan_.config.emplace(), config);
    if (checks_.keeps_config) return {};
    Result<LockNames> locks = lock_names_of(restored_rules(checks_.rules, *plan_.config, false));
    if (!locks) {
      return {locks.status().code(),
              concat("the rules of the backup cannot be restored: ", printable(locks.status().message()),
                     "; add --keep-config to import without them")};
    }
    checks_.locks = *std::move(locks);
    return checks_.skip_unsupported ? Status() : check_earlier_files();
  }

  Status check_earlier_files() {
    for (const ImportFile& file : plan_.files) {
      const Result<io::FilePieces> pieces = read_input(file.input);
      if (!pieces) return pieces.status();
      FileSurvey survey(checks_, FileRole::last_part, false);
      survey.file.input = file.input;
      Status read = survey.read([&] {
        checks_.on_progress(bytes_read_);
        return (*pieces)();
      });
      if (!read.ok()) return read;
    }
    return {};
  }

  Status add_parts(const std::vector<std::string>& parts) {
    for (const std::string& part : parts) {
      Status added = add_file(part, &part == &parts.back() ? FileRole::last_part : FileRole::part);
      if (!added.ok() || (limit_ && limit_->is_reached())) return added;
    }
    return {};
  }

  Status note_last_change(const std::string& path) {
    const bool has_later_period = files_of_period(path, checks_.until) != files_of_period(path, {});
    const Result<std::string> note = limit_->describe_last_change(has_later_period);
    if (!note) return in_file(path, note.status());
    plan_.notes.push_back(concat(printable(path), ": ", *note));
    return {};
  }

  Status add_directories(const std::vector<std::string>& directories) {
    DirectorySearch search([this](const auto& directory, const auto& files) { return find_copies(directory, files); });
    for (const std::string& directory : directories) {
      if (Status listed = search.visit(directory, kSlotDirectoryDepthMax); !listed.ok()) return listed;
    }
    for (const Status& fault : search.unreadable()) damaged_.push_back({fault, std::nullopt});
    if (candidates_.empty() && logs_.found.empty()) {
      if (!damaged_.empty()) return damaged_.front().fault;
      return {ErrorCode::not_found,
              "no node has saved slots there; give the nodes' `dir`, an append-only directory, or a file by its name"};
    }
    std::sort(candidates_.begin(), candidates_.end(), [](const Candidate& a, const Candidate& b) {
      return std::tie(b.head.epoch, a.path) < std::tie(a.head.epoch, b.path);
    });
    if (Status same = check_clusters(); !same.ok()) return same;
    if (Status added = add_nodes_config(); !added.ok()) return added;
    return add_newest();
  }

  // A node never removes the logs of a cluster to which it belonged earlier, so later slot files overrule them.
  Status check_clusters() {
    std::map<uint64_t, std::string> examples;
    for (const Candidate& candidate : candidates_) {
      examples.try_emplace(candidate.head.cluster_id, candidate.path);
      newest_end_ = std::max(newest_end_, candidate.head.time);
    }
    std::erase_if(logs_.found, [&](const NodeLog& log) {
      if (examples.contains(log.last_file.cluster_id) || log.survey.report().ends_at >= newest_end_) return false;
      plan_.warnings.push_back(concat("skipped ", printable(log.path()), ": it is the log of an earlier cluster"));
      return true;
    });
    for (const NodeLog& log : logs_.found) {
      examples.try_emplace(log.last_file.cluster_id, log.path());
      newest_end_ = std::max(newest_end_, log.survey.report().ends_at);
    }
    if (!examples.empty()) cluster_id_ = examples.begin()->first;
    if (examples.size() < 2) return {};
    return {ErrorCode::invalid_argument, printable(concat(examples.begin()->second, " and ", examples.rbegin()->second,
                                                          " come from different clusters"))};
  }

  // Returns whether the directory has files of a node.
  bool find_copies(const fs::path& directory, const std::vector<std::string>& files) {
    const size_t known = candidates_.size() + logs_.found.size();
    for (const std::string& name : files) {
      if (name.ends_with(".map")) map_files_.push_back(directory / name);
      if (!name.ends_with(".rdb")) continue;
      if (Status read = read_head(directory / name); !read.ok()) damaged_.push_back({read, std::nullopt});
    }
    logs_.add(directory, files);
    return candidates_.size() + logs_.found.size() > known;
  }

  Status read_head(const std::string& path) {
    const Result<io::FilePieces> pieces = io::read_pieces(path);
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

  // Adds the missing slots that logs have beyond this time of keys.
  void add_logs(Millis after) {
    logs_.convert(~covered_, after, [&](const InputFile& file, const NodeLog& log, std::span<const Slot> slots) {
      if (Status added = add_input(file, FileRole::slots); !added.ok()) return added;
      const protocol::DiskCopy& report = log.survey.report();
      for (const Slot slot : slots) {
        const Millis end = log.end_of(slot).value_or(0);
        oldest_end_ = std::min(oldest_end_, end);
        earlier_[slot] = end < std::max(report.ends_at, newest_end_ - kSameShutdownMillisMax);
        unclosed_[slot] = !report.is_closed;
      }
      return Status();
    });
  }

  void add_slot_file(const Candidate& file, Epoch newest) {
    const ImportSlots before = covered_;
    if (Status added = add_file(file.path, FileRole::slots); !added.ok())
      damaged_.push_back({added, file.head.epoch, file.head.time});
    if (file.head.epoch < newest) earlier_ |= covered_ & ~before;
    if (logs_.found.empty() || covered_ == before) return;  // logs have no epochs, so only they are compared by time
    oldest_end_ = std::min(oldest_end_, file.head.time);
    if (file.head.time < newest_end_ - kSameShutdownMillisMax) earlier_ |= covered_ & ~before;
  }

  // REQUIRES: the newest candidate is the first.
  Status add_newest() {
    const Epoch newest = candidates_.empty() ? 0 : candidates_.front().head.epoch;
    Epoch oldest_read = newest;
    for (const Candidate& candidate : candidates_) {
      add_logs(candidate.head.time);
      if (covered_.all()) break;
      oldest_read = candidate.head.epoch;
      add_slot_file(candidate, newest);
    }
    add_logs(INT64_MIN);
    for (const NodeLog& log : logs_.found) {
      const protocol::DiskCopy& report = log.survey.report();
      if (report.trouble.empty()) continue;
      damaged_.push_back({in_file(log.directory, {ErrorCode::corrupt, report.trouble}), std::nullopt, report.ends_at});
    }
    for (const auto& [fault, epoch, ends_at] : damaged_) {
      if (!covered_.all() || oldest_read < epoch.value_or(newest) || oldest_end_ < ends_at - kSameEndMillisMax) {
        return {fault.code(), concat(fault.message(), "; add a directory with another copy, or move the file away")};
      }
      plan_.warnings.push_back(concat("skipped ", fault.message(), "; all slots are in other files"));
    }
    if (Status finished = finish_transactions(); !finished.ok()) return finished;
    plan_.missing_slots = kSlotCount - covered_.count();
    warn_of(~covered_, "without a file");
    warn_of(earlier_, "from an earlier shutdown than the others");
    warn_of(unclosed_, "from the log of a crashed or running node, which may lack the latest writes");
    return {};
  }

  // [import-finishes]. The changed slots get a file of their own, and the rest of their old file is surveyed again.
  Status finish_transactions() {
    const ImportSlots unfinished = transactions_.unfinished(), covered = covered_;
    for (size_t index = plan_.files.size(); index-- > 0;) {
      const Contents had = contents_[index];
      if ((had.slots & unfinished).none()) continue;
      const InputFile old = plan_.files[index].input;
      const Result<InputFile> finished = transactions_.finish(old, had.slots & unfinished);
      if (!finished) return finished.status();
      plan_.files.erase(plan_.files.begin() + static_cast<ptrdiff_t>(index));
      contents_.erase(contents_.begin() + static_cast<ptrdiff_t>(index));
      plan_.keys -= had.keys;
      covered_ = ~had.slots;
      for (const InputFile& input : {*finished, old}) {
        if (Status added = add_input(input, FileRole::slots); !added.ok()) return added;
      }
    }
    covered_ = covered;
    return {};
  }

  void warn_of(const ImportSlots& slots, std::string_view what) {
    if (slots.any())
      plan_.warnings.push_back(concat(quantity_text(slots.count(), "slot"), ' ', what, ": ", slot_runs_text(slots)));
  }

  ImportChecks checks_;
  ImportPlan plan_;
  struct Contents {
    ImportSlots slots;
    uint64_t keys = 0;
  };
  std::vector<Contents> contents_;  // of each file of the plan
  OpenTransactions transactions_;
  std::optional<TimeLimit> limit_;  // of the server whose files are being added
  std::vector<Candidate> candidates_;
  std::vector<Damaged> damaged_;
  std::vector<std::string> map_files_;
  uint64_t cluster_id_ = 0;  // of the directories
  NodeLogs logs_{[this](size_t bytes) { checks_.on_progress(bytes_read_ += bytes); }};
  ImportSlots covered_, noted_, earlier_, unclosed_;
  Millis newest_end_ = 0, oldest_end_ = INT64_MAX;  // times of keys: of all copies, and of those that are imported
  uint64_t bytes_read_ = 0;
  bool has_earlier_server_ = false;  // the plan already has the data of one server
};

}  // namespace

Result<ImportPlan> plan_import(const std::vector<std::string>& paths, const ImportChecks& checks) {
  ImportPlanner planner(checks);
  if (Status added = planner.add_paths(paths); !added.ok()) return added;
  return std::move(planner).finish();
}

Result<ImportPlan> plan_backup(const InputFile& backup, const ImportChecks& checks) {
  ImportPlanner planner(checks);
  if (Status added = planner.add_backup(backup, FileRole::snapshot); !added.ok()) return added;
  return std::move(planner).finish();
}

Result<ImportPlan> plan_snapshots(const std::vector<InputFile>& snapshots, const ImportChecks& checks) {
  ImportPlanner planner(checks);
  for (const InputFile& snapshot : snapshots) {
    if (Status added = planner.add_input(snapshot, FileRole::snapshot); !added.ok()) return added;
  }
  return std::move(planner).finish();
}

Status read_planned(const ImportFile& file, const TakeRecord& take, const TakeCommand& take_command) {
  const Result<io::FilePieces> pieces = read_input(file.input);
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

}  // namespace chainring::transfer
