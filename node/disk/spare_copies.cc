// Which of the copies in a node's directory are removed, and when [old-logs-stay, superseded-logs-go, lost-keys-stay].
#include "base/text.h"
#include "node/disk/append_log.h"
#include "node/disk/disk_copies.h"
#include "node/disk/name_parts.h"

namespace chainring::node {
namespace {

// After a crash, a cluster map may list dead members as running. But it then names this node's predecessor, unless the
// chains had gone on without that one before.
bool all_slots_are_served(const NodeView& view) {
  const protocol::TableMessage& table = view.table.message();
  const auto serves = [&](MemberId id) {
    const protocol::TableMember& member = *view.table.member(id);
    return member.state == protocol::MemberState::up && (id == view.self || member.name != view.identity.id);
  };
  const auto is_served = [&](const protocol::TableRange& range) { return std::ranges::all_of(range.chain, serves); };
  return !table.ranges.empty() && !table.stopped && table.seals.empty() && std::ranges::all_of(table.ranges, is_served);
}

// Whether no chain is changing, and each has as many members as it can have.
bool all_chains_are_whole(const protocol::TableMessage& table) {
  const auto stays = [](const protocol::TableMember& one) { return one.state != protocol::MemberState::gone; };
  const size_t whole = std::min<size_t>(table.copies, std::ranges::count_if(table.members, stays));
  return std::ranges::none_of(table.ranges,
                              [&](const auto& one) { return one.next_epoch != 0 || one.chain.size() < whole; });
}

// A recovery counts as a loss, but empties no slot. It takes the first versions of its generation.
bool is_last_loss_a_recovery(const protocol::TableMessage& table) {
  constexpr TableVersion kVersionsPerGeneration = TableVersion{1} << 40;
  constexpr TableVersion kVersionsOfRecovery = 2;
  return table.generation > 1 && table.last_loss % kVersionsPerGeneration <= kVersionsOfRecovery;
}

// This file has the names of the kept files, one in a line.
std::string kept_list_name(const NodeView& view, TableVersion loss) {
  return concat(view.identity.id, '-', hex(view.identity.cluster_id), '-', loss, ".kept");
}

// The losses for which this node has a list among these files.
std::set<TableVersion> listed_losses(const NodeView& view, const std::set<std::string>& files) {
  std::set<TableVersion> losses;
  for (const std::string& file : files) {
    std::string_view rest = file;
    TableVersion loss = 0;
    if (take_suffix(rest, ".kept") && take_last_number(rest, 10, loss) && file == kept_list_name(view, loss))
      losses.insert(loss);
  }
  return losses;
}

Status write_kept_list(Disk& disk, const std::string& unfinished, const std::string& name, std::string_view lines) {
  const Result<std::unique_ptr<DiskFile>> file = disk.open(unfinished);
  if (!file) return file.status();
  Status written = (*file)->truncate(0);
  if (written.ok()) written = (*file)->append(lines);
  if (written.ok()) written = (*file)->sync();
  if (written.ok()) written = disk.rename(unfinished, name);
  return written.ok() ? disk.sync_directory() : written;
}

}  // namespace

size_t DiskCopies::kept_files() const {
  size_t files = 0;
  for (const auto& [name, copy] : copies_) files += copy.kept == Kept::no ? 0 : copy.files.size();
  return files;
}

// Only the map of the loss itself shows which slots restart empty. A node that has skipped a map has to be cautious.
bool DiskCopies::may_have_lost_slots(const CopyName& name, const Copy& copy) const {
  if (name.kind == CopyName::Kind::sealed && copy.is_used) return false;
  if (copy.is_damaged || (copy.survey && !copy.survey->report().trouble.empty())) return true;
  if (!copy.survey && !copy.is_used) return !may_count(name);
  const bool has_skipped = view_.table.version() != previous_map_ + 1;
  return std::ranges::any_of(view_.table.message().ranges, [&](const protocol::TableRange& range) {
    if (has_skipped ? ring::contains(range.chain, view_.self) || is_of_chain(name, range) : !range.chain.empty())
      return false;
    const auto overlaps = [&](const protocol::CopyRun& run) {
      return run.first <= range.last && run.last >= range.first;
    };
    if (copy.survey) return std::ranges::any_of(copy.survey->report().slots, overlaps);
    const auto file = copy.files.lower_bound(range.first - range.first % CopyName::kSlotsPerFile);
    return file != copy.files.end() && *file <= range.last;
  });
}

// All copies were written before a loss that is news to this node.
void DiskCopies::keep_after_loss() {
  const protocol::TableMessage& table = view_.table.message();
  if (std::exchange(known_loss_, table.last_loss) >= table.last_loss || is_last_loss_a_recovery(table)) return;
  bool keeps_more = false;
  for (auto& [name, copy] : copies_) {
    if (copy.kept != Kept::no || !is_own(name) || !may_have_lost_slots(name, copy)) continue;
    copy.kept = Kept::by_this_process;
    keeps_more = true;
  }
  if (!keeps_more) return;
  update_kept_at_ = 0;
  for (auto& [name, copy] : copies_) {
    if (copy.kept != Kept::by_predecessor) continue;
    copy.kept = Kept::no;
    log_.warning(concat("giving up files that were kept after a loss: those of a later loss replace ", hex(name.id)));
  }
}

void DiskCopies::read_kept_list() {
  for (const protocol::TableStatement& map : view_.on_disk.maps) {
    if (map.table.cluster_id == view_.identity.cluster_id) known_loss_ = map.table.last_loss;
  }
  if (view_.table.message().last_loss == 0) return;
  const Result<std::set<std::string>> present = fiber_.list();
  const std::set<TableVersion> losses = present ? listed_losses(view_, *present) : std::set<TableVersion>();
  if (losses.empty()) return;
  known_loss_ = std::max(known_loss_, *losses.rbegin());
  update_kept_at_ = 0;
  const Result<std::string> lines = fiber_.read(kept_list_name(view_, *losses.rbegin()))();
  for (auto& [name, copy] : copies_) {
    if (is_own(name) && (!lines || lines->find(name.file(*copy.files.begin())) != std::string::npos))
      copy.kept = Kept::by_predecessor;
  }
}

// It runs once a second while files are kept, because an operator may move them away. So a failed write is repeated.
void DiskCopies::update_kept_list() {
  update_kept_at_ = view_.now.mono + kMicrosPerSecond;
  const Result<std::set<std::string>> present = fiber_.list();
  if (!present) return;
  std::string lines;
  for (auto& [name, copy] : copies_) {
    if (copy.kept == Kept::no) continue;
    for (const uint64_t number : std::exchange(copy.files, {})) {
      if (!present->contains(name.file(number))) continue;
      copy.files.insert(number);
      append_text(lines, name.file(number), '\n');
    }
  }
  std::erase_if(copies_, [](const auto& one) { return one.second.files.empty(); });
  std::set<TableVersion> outdated = listed_losses(view_, *present);
  if (lines.empty()) {
    update_kept_at_ = kNever;
  } else if (outdated.erase(known_loss_) == 0) {
    const std::string unfinished = concat(view_.identity.id, ".unfinished-list");
    const std::string list = kept_list_name(view_, known_loss_);
    if (!fiber_.run([=](Disk& disk) { return write_kept_list(disk, unfinished, list, lines); }).ok()) return;
  }
  for (const TableVersion loss : outdated)
    static_cast<void>(fiber_.run([list = kept_list_name(view_, loss)](Disk& disk) { return disk.remove(list); }));
}

// Whether some slots may come back from this copy without an operator, now or when they are sealed.
bool DiskCopies::may_count(const CopyName& name) const {
  const auto is_writer = [&](MemberId id) { return view_.table.member(id)->incarnation == name.id; };
  return std::ranges::any_of(view_.table.message().ranges, [&](const protocol::TableRange& range) {
    return is_of_chain(name, range) || std::ranges::any_of(range.next_chain, is_writer);
  });
}

// Whether the slots of the copy are safe without it.
bool DiskCopies::is_spare(const CopyName& name, const Copy& copy) const {
  if (!is_own(name) || may_count(name)) return false;
  const protocol::TableMessage& table = view_.table.message();
  if (copy.kept != Kept::no && !budget_.is_tight()) return false;
  if (name.kind != CopyName::Kind::log) return all_slots_are_served(view_);

  const auto is_on = [](const protocol::LogStatus& log) { return log.state != protocol::LogState::off; };
  const bool wants_logs = view_.settings.flag(Setting::appendonly) || std::ranges::any_of(table.logs, is_on);
  if (all_slots_are_served(view_))
    return !wants_logs || all_chains_have_logs(view_.table) || budget_.needs_room_of_old_logs();
  // A start that is cut short again and again must not leave a log each time.
  if (!copy.survey || !copy.survey->report().trouble.empty() || table.log_start.is_older || table.log_start.is_doubtful)
    return false;
  return std::ranges::all_of(copy.survey->report().slots, [&](const protocol::CopyRun& run) {
    return std::distance(loaded_.lower_bound(run.first), loaded_.upper_bound(run.last)) == run.last - run.first + 1;
  });
}

// Until the chains are whole, a spare copy may be all that an operator has after one more failure. So the one with the
// most slots stays while there is room.
std::vector<CopyName> DiskCopies::not_kept_back() const {
  std::vector<CopyName> spare;
  for (const auto& [name, copy] : copies_) {
    if (is_spare(name, copy)) spare.push_back(name);
  }
  if (spare.empty() || budget_.is_tight() || all_chains_are_whole(view_.table.message())) return spare;
  spare.erase(std::ranges::max_element(spare, {}, [&](const CopyName& name) {
    const Copy& copy = copies_.at(name);
    if (!copy.survey) return std::pair(copy.files.size() * CopyName::kSlotsPerFile, copy.is_used ? INT64_MAX : 0);
    size_t slots = 0;
    for (const protocol::CopyRun& run : copy.survey->report().slots) slots += run.last - run.first + 1u;
    return std::pair(slots, copy.survey->report().ends_at);
  }));
  return spare;
}

// A log that stays for its own sake needs the logs that it refers to [log-inherits].
std::vector<CopyName> DiskCopies::needless() const {
  std::vector<CopyName> names = not_kept_back();
  std::set<Incarnation> ancestors = append_log_.ancestors();
  for (const auto& [name, copy] : copies_) {
    if (!copy.survey || std::ranges::count(names, name) != 0) continue;
    for (const auto& [writer, files] : copy.survey->ancestors()) ancestors.insert(writer);
  }
  std::erase_if(names,
                [&](const CopyName& name) { return name.kind == CopyName::Kind::log && ancestors.contains(name.id); });
  return names;
}

// The oldest file of a log goes first, so what is left never looks like an earlier state of that log.
void DiskCopies::remove_needless() {
  const bool any_log_stays = std::ranges::any_of(copies_, [&](const auto& one) {
    return one.first.kind == CopyName::Kind::log && is_own(one.first) && !is_spare(one.first, one.second);
  });
  if (any_log_stays || (!budget_.is_tight() && !all_chains_are_whole(view_.table.message()))) survey();
  for (std::vector<CopyName> names = needless(); !names.empty(); names = needless()) {
    const auto copy = copies_.extract(names.front());
    if (copy.mapped().kept != Kept::no)
      log_.warning(concat("giving up files that were kept after a loss: the disk lacks room for ", hex(copy.key().id)));
    if (copy.key().kind == CopyName::Kind::log && view_.lease.length() != 0 &&
        !view_.settings.flag(Setting::appendonly))
      log_.warning(
          "appendonly is off, so the append-only logs of earlier processes are removed, and no new one is written");
    if (copy.key().kind == CopyName::Kind::log && budget_.is_tight())
      log_.info(
          concat("the disk is nearly full, so the old append-only log of process ", hex(copy.key().id), " is removed"));
    for (const uint64_t number : copy.mapped().files) {
      const Status removed = fiber_.run([file = copy.key().file(number)](Disk& disk) { return disk.remove(file); });
      if (!removed.ok() && removed.code() != ErrorCode::not_found)
        log_.warning(concat("an old file could not be removed: ", removed.message()));
    }
  }
}

}  // namespace chainring::node
