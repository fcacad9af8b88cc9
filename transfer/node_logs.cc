#include "transfer/node_logs.h"

#include "base/text.h"
#include "engine/keyspace/key_store.h"
#include "node/disk/log_replay.h"
#include "node/disk/map_format.h"

namespace chainring::transfer {
namespace {

bool is_complete_log(const std::string& directory, const node::LogFileName& log) {
  const Result<io::FilePieces> next =
      io::read_pieces(concat(directory, '/', node::map_file_name(log.node, log.cluster_id)));
  if (!next) return false;
  std::string bytes;
  for (Result<std::string> piece = (*next)(); piece && !piece->empty(); piece = (*next)()) bytes += *piece;
  const Result<node::StoredMap> map = node::parse_map_file(bytes);
  return map && std::ranges::any_of(map->table.members, [&](const protocol::TableMember& member) {
           return member.incarnation == log.writer &&
                  log_status_of(map->table.logs, member.id).state == protocol::LogState::complete;
         });
}

}  // namespace

std::optional<Millis> NodeLog::end_of(Slot slot) const {
  const protocol::DiskCopy& report = survey.report();
  const protocol::CopyRun* const run = report.run_of(slot);
  if (run == nullptr || (!report.trouble.empty() && run->until != protocol::CopyRun::kToTheEnd)) return std::nullopt;
  // A slot that has left ranks after one that has stayed, even within the same millisecond.
  return std::min(run->until - 1, report.ends_at);
}

node::LogInput NodeLogs::input_in(const std::string& directory) {
  const auto read = [this, directory](const std::string& file) -> io::FilePieces {
    return [this, next = io::read_pieces(concat(directory, '/', file))]() -> Result<std::string> {
      if (!next) return next.status();
      Result<std::string> piece = (*next)();
      if (!piece) return piece;
      bytes_read_ += piece->size();
      on_read_(piece->size());
      return piece;
    };
  };
  return {read, pacer_};
}

void NodeLogs::add(const std::string& directory, const std::vector<std::string>& files) {
  std::map<Incarnation, std::vector<node::LogFileName>> logs;
  for (const std::string& name : files) {
    const std::optional<node::LogFileName> file = node::LogFileName::parse(name);
    if (file && file->text() == name) logs[file->writer].push_back(*file);
  }
  for (auto& [writer, names] : logs) {
    std::ranges::sort(names, {}, &node::LogFileName::number);
    const uint64_t read_before = bytes_read_;
    node::LogSurvey survey(input_in(directory), names, {});
    survey.close_at_last_seal();
    if (survey.report().slots.empty() && survey.report().trouble.empty()) continue;
    found.push_back({directory, names.back(), std::move(survey), bytes_read_ - read_before,
                     is_complete_log(directory, names.back())});
  }
}

NodeLogs::Choice NodeLogs::choose(const ImportSlots& wanted, Millis after) const {
  Choice choice;
  for (Slot slot = 0; slot < kSlotCount && !found.empty(); ++slot) {
    if (!wanted[slot]) continue;
    const auto best = std::ranges::max_element(found, {}, [&](const NodeLog& log) {
      return std::tuple(log.end_of(slot), log.survey.report().is_closed, log.last_file.writer);
    });
    if (best->end_of(slot) > after) choice[static_cast<size_t>(best - found.begin())].push_back(slot);
  }
  return choice;
}

// The cut that the leader would choose for a start from these logs [one-cut].
protocol::Cut NodeLogs::common_cut(const Choice& choice) const {
  if (std::ranges::all_of(choice, [&](const auto& one) { return found[one.first].is_complete; }))
    return protocol::kAllRecords;
  std::set<const protocol::DiskCopy*> logs;
  for (const auto& [index, slots] : choice) logs.insert(&found[index].survey.report());
  const protocol::DiskCopy* const first = protocol::log_that_ends_first(logs);
  return first == nullptr ? protocol::kNoCut : first->last_mark;
}

void NodeLogs::convert(ImportSlots wanted, Millis after, const TakeFile& take) {
  Choice choice = choose(wanted, after);
  const protocol::Cut cut = common_cut(choice);
  for (; !choice.empty(); choice = choose(wanted, after)) {
    auto& [index, slots] = *choice.begin();
    NodeLog& log = found[index];
    size_t logged = 0;
    for (const protocol::CopyRun& run : log.survey.report().slots) logged += size_t{1} + run.last - run.first;
    slots.resize(std::min<size_t>(
        slots.size(), 1 + logged / (1 + (log.bytes + log.survey.inherited_bytes()) / kImportLogBytesAtOnce)));
    const Result<InputFile> file = write_slot_file(log, slots, cut);
    if (const Status taken = file ? take(*file, log, slots) : file.status(); !taken.ok()) {
      log.survey.withdraw(slots, concat(log.last_file.text(), ": ", taken.message()));
    } else {
      for (const Slot slot : slots) wanted.reset(slot);
    }
  }
}

// The same log always gives the same bytes, so an interrupted import can resume.
Result<InputFile> NodeLogs::write_slot_file(const NodeLog& log, std::span<const Slot> slots, protocol::Cut cut) {
  engine::Database database({.hash_seed = log.last_file.writer});
  // The slots were chosen by their size in the log, so compressed values have to stay that small.
  database.store().reshaper().set_received_bytes_max(UINT64_MAX);
  node::LogReplay replay(input_in(log.directory), log.survey, database, cut);
  replay.replay({slots.begin(), slots.end()});
  if (!replay.failed().empty()) return Status(ErrorCode::corrupt, replay.trouble());
  const Result<std::shared_ptr<TemporaryFile>> file = save_slots(database, slots);
  if (!file) return file.status();
  return InputFile{log.path(), *file};
}

}  // namespace chainring::transfer
