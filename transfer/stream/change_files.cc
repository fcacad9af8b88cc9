#include "transfer/stream/change_files.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/quantity.h"
#include "base/settings/typed_list.h"
#include "base/text.h"
#include "console/command_error.h"
#include "transfer/input/followed_folder.h"

namespace chainring::transfer {
namespace {

constexpr char kManifestName[] = "appendonly.aof.manifest";
constexpr char kUnfinishedManifestName[] = "manifest.part", kUnfinishedBaseName[] = "base.part";
constexpr std::string_view kCutLabel = "#CUT:";
// An idle cluster costs one line and one sync in so many cuts.
constexpr uint64_t kUnwrittenCutsMax = 10;
constexpr size_t kUnsyncedBaseBytesMax = size_t{16} << 20;
constexpr size_t kChangesPieceBytes = size_t{1} << 20;
constexpr size_t kChangesHeadBytes = 256;

std::string timestamp_line(Millis time) { return concat("#TS:", time / kMillisPerSecond, "\r\n"); }

struct CutLine {
  static std::optional<CutLine> parse(std::string_view line) {
    if (!line.starts_with(kCutLabel)) return std::nullopt;
    const auto words = split_exactly(line.substr(0, line.find('\r')).substr(kCutLabel.size()), ' ');
    if (words.size() < 3) return std::nullopt;
    return CutLine{{std::string(words[0]), parse_uint(words[1]).value_or(0)}, parse_uint(words[2]).value_or(0)};
  }
  [[nodiscard]] std::string text() const {
    return concat(kCutLabel, place.id, ' ', place.cut, ' ', token_bound, "\r\n");
  }

  CutPlace place;
  uint64_t token_bound = 0;  // 0 directly after the base
};

Result<std::unique_ptr<DiskFile>> create_with(Disk& disk, std::string_view name, std::string_view text) {
  Result<std::unique_ptr<DiskFile>> file = disk.open(name);
  Status status = file ? (*file)->truncate(0) : file.status();
  if (status.ok()) status = (*file)->append(text);
  if (status.ok()) status = (*file)->sync();
  if (!status.ok()) return status;
  return file;
}

}  // namespace

Result<ChangeFiles> ChangeFiles::open(const std::string& folder) {
  Result<std::unique_ptr<io::RealDisk>> disk = io::RealDisk::open_directory(folder);
  if (!disk) return disk.status();
  ChangeFiles files(*std::move(disk));
  if (Status loaded = files.load(); !loaded.ok()) return loaded;
  return files;
}

Status ChangeFiles::load() {
  const Result<std::vector<std::string>> names = disk_->list();
  if (!names) return names.status();
  periods_ = periods_in(*names);
  if (periods_.empty() && std::ranges::contains(*names, kManifestName))
    return {ErrorCode::already_exists, "the folder has the append-only files of a server; choose another one"};
  for (const std::string& name : *names) {
    const std::optional<Millis> period = period_of(name);
    const bool is_left_over = period ? !std::ranges::contains(periods_, *period) : name == kUnfinishedBaseName;
    if (Status removed = is_left_over ? disk_->remove(name) : Status(); !removed.ok()) return removed;
  }
  if (periods_.empty()) return {};
  const Status resumed = resume();
  return resumed.ok() ? write_manifest() : resumed;
}

Status ChangeFiles::resume() {
  const std::string name = changes_name(began());
  Result<std::unique_ptr<DiskFile>> file = disk_->open(name);
  if (!file) return file.status();
  changes_ = *std::move(file);
  uint64_t end = 0;
  CommandReader reader;
  reader.follow_annotations([&](std::string_view line, uint64_t line_end) {
    const std::optional<CutLine> cut = CutLine::parse(line);
    if (!cut) return;
    place_ = cut->place;
    token_bound_ = cut->token_bound;
    if (first_token_bound_ == 0) first_token_bound_ = token_bound_;
    end = line_end;
  });
  for (;;) {
    const Result<std::string> piece = disk_->read_part(name, reader.fed(), kChangesPieceBytes);
    if (!piece) return piece.status();
    if (piece->empty()) break;
    const Status fed = reader.feed(*piece, [](std::span<const std::string_view>) { return Status(); });
    if (fed.ok()) continue;
    // Complete segments may follow the damage, so the file stays as it is.
    console::print_error("export", concat("warning: ", name, " cannot be continued: ", fed.message()));
    place_.cut = 0;
    return {};
  }
  written_cut_ = place_.cut;
  if (end == reader.fed() || end == 0) return {};
  console::print_error("export", concat("removing an incomplete segment of ",
                                        bytes_text(static_cast<int64_t>(reader.fed() - end)), " from ", name));
  const Status cut = changes_->truncate(end);
  return cut.ok() ? changes_->sync() : cut;
}

Status ChangeFiles::write_manifest() {
  const Millis number = began() / kMillisPerSecond;
  const std::string text = concat("file ", base_name(began()), " seq ", number, " type b\nfile ", changes_name(began()),
                                  " seq ", number, " type i\n");
  Status status = create_with(*disk_, kUnfinishedManifestName, text).status();
  if (status.ok()) status = disk_->rename(kUnfinishedManifestName, kManifestName);
  return status.ok() ? disk_->sync_directory() : status;
}

// A change of the functions has no time of its own.
Millis ChangeFiles::time_of(const Segment& segment) {
  return segment.time == 0 ? time_of_cut(segment.from) : segment.time / kMillisPerSecond * kMillisPerSecond;
}

Status ChangeFiles::append(const Segment& segment) {
  place_.cut = segment.next;
  token_bound_ = segment.token_bound;
  if (first_token_bound_ == 0) first_token_bound_ = token_bound_;
  const bool has_commands = segment.weight > 0;
  if (!has_commands && !segment.functions && place_.cut < written_cut_ + kUnwrittenCutsMax) return {};
  std::string before, after;
  if (has_commands || segment.functions) before = timestamp_line(time_of(segment));
  if (segment.functions)
    protocol::append_request(before,
                             std::array<std::string_view, 4>{"FUNCTION", "RESTORE", *segment.functions, "FLUSH"});
  if (has_commands) {
    protocol::append_request(before, std::array<std::string_view, 1>{"MULTI"});
    protocol::append_request(after, std::array<std::string_view, 1>{"EXEC"});
  }
  written_cut_ = place_.cut;
  is_synced_ = false;
  Status status = changes_->append(before);
  if (status.ok()) status = segment.read_bytes([&](std::string_view bytes) { return changes_->append(bytes); });
  return status.ok() ? changes_->append(after + CutLine{place_, token_bound_}.text()) : status;
}

Status ChangeFiles::sync() { return std::exchange(is_synced_, true) ? Status() : changes_->sync(); }

Status ChangeFiles::begin_base() {
  Result<std::unique_ptr<DiskFile>> file = create_with(*disk_, kUnfinishedBaseName, "");
  if (!file) return file.status();
  base_ = *std::move(file);
  return {};
}

Status ChangeFiles::append_to_base(std::string_view bytes) {
  Status appended = base_->append(bytes);
  unsynced_base_bytes_ += bytes.size();
  if (!appended.ok() || unsynced_base_bytes_ < kUnsyncedBaseBytesMax) return appended;
  unsynced_base_bytes_ = 0;
  return base_->sync();
}

Status ChangeFiles::drop_base() {
  base_.reset();
  return disk_->remove(kUnfinishedBaseName);
}

// A period exists when its base has its name, so everything else comes first.
Status ChangeFiles::finish_base(const CutPlace& place, Millis made_at) {
  const Millis next =
      std::max(made_at / kMillisPerSecond * kMillisPerSecond, periods_.empty() ? 0 : began() + kMillisPerSecond);
  if (Status synced = std::exchange(base_, nullptr)->sync(); !synced.ok()) return synced;
  auto changes = create_with(*disk_, changes_name(next), timestamp_line(next) + CutLine{place}.text());
  Status status = changes ? disk_->sync_directory() : changes.status();
  if (status.ok()) status = disk_->rename(kUnfinishedBaseName, base_name(next));
  if (status.ok()) status = disk_->sync_directory();
  if (!status.ok()) return status;
  changes_ = *std::move(changes);
  periods_.push_back(next);
  place_ = place;
  written_cut_ = place.cut;
  first_token_bound_ = token_bound_ = 0;
  return write_manifest();
}

Result<std::string> ChangeFiles::history_of_period(Millis began) const {
  Result<std::string> head = disk_->read_part(changes_name(began), 0, kChangesHeadBytes);
  if (!head) return head;
  return history_of(CutLine::parse(std::string_view(*head).substr(head->find('\n') + 1)).value_or(CutLine()).place.id);
}

Status ChangeFiles::remove_before(Millis time) {
  for (size_t i = 0; i + 1 < periods_.size() && periods_[i + 1] < time;) {
    const Result<std::string> own = history_of_period(periods_[i]), next = history_of_period(periods_[i + 1]);
    const bool is_gone = !own && own.status().code() == ErrorCode::not_found;  // an operator has deleted it
    if (!is_gone && !(own && next && *own == *next)) {
      ++i;
      continue;
    }
    for (const std::string& name : {base_name(periods_[i]), changes_name(periods_[i])}) {
      if (Status removed = disk_->remove(name); !removed.ok() && removed.code() != ErrorCode::not_found) return removed;
    }
    periods_.erase(periods_.begin() + static_cast<ptrdiff_t>(i));
  }
  return {};
}

}  // namespace chainring::transfer
