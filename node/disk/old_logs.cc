#include "node/disk/old_logs.h"

#include "base/quantity.h"
#include "base/text.h"
#include "node/disk/log_loading.h"
#include "node/disk/spare_files.h"

namespace chainring::node {
namespace {

template <class Visit>
void for_each_source_slot(const protocol::LogStart& start, MemberId reader, const Visit& visit) {
  for (const protocol::LogSource& source : start.sources) {
    if (source.reader != reader) continue;
    for (uint32_t slot = source.first; slot <= source.last && slot < kSlotCount; ++slot)
      visit(source, static_cast<Slot>(slot));
  }
}

}  // namespace

void OldLogs::set_wanted(bool wanted) {
  if (std::exchange(is_wanted_, wanted) == wanted || !wanted) return;
  plan_due_ = true;
  report_due_ = has_surveyed_;
}

// A slot whose barrier names this node keeps what the node may have stated.
bool OldLogs::is_to_load(const protocol::LogSource& source, Slot slot) const {
  const protocol::TableRange& range = view_.table.range(slot);
  return range.epoch == source.epoch && protocol::seal_of(view_.table.message().seals, range) != nullptr &&
         !ring::names(range, view_.self);
}

void OldLogs::follow_table() {
  plan_due_ = true;
  std::erase_if(loaded_, [&](const auto& one) {
    const protocol::TableRange& range = view_.table.range(one.first);
    return range.epoch != one.second.epoch || range.chain.empty();
  });
  if (task_ == Task::remove && !are_needless()) cancel();
  if (task_ != Task::load) return;
  bool is_outdated = view_.table.message().log_start.id != start_.id;
  for_each_source_slot(start_, view_.self, [&](const protocol::LogSource& source, Slot slot) {
    is_outdated = is_outdated || !is_to_load(source, slot);
  });
  if (is_outdated) cancel();
}

void OldLogs::stop() {
  is_stopped_ = true;
  cancel();
}

void OldLogs::cancel() {
  fiber_.cancel();
  task_ = Task::none;
}

// A disk that does not answer must not keep the cluster from starting, so its logs are withdrawn.
void OldLogs::advance() {
  if (!fiber_.is_running()) return plan();
  const Status stuck = fiber_.advance();
  if (stuck.ok()) return;
  log_.error(concat("the append-only logs of earlier processes are not used: ", stuck.message()));
  cancel();
  surveys_.clear();
  trouble_ = stuck.message();
  has_surveyed_ = has_removed_ = report_due_ = true;
}

void OldLogs::plan() {
  plan_due_ = false;
  if (is_stopped_ || view_.self == kNoMember) return;
  if (is_wanted_ && !has_surveyed_) return begin(Task::survey, &OldLogs::survey);
  const protocol::LogStart& start = view_.table.message().log_start;
  if (has_surveyed_ && start.id != 0 && start.id != loaded_for_) {
    start_ = start;
    return begin(Task::load, &OldLogs::load);
  }
  if (!has_removed_ && are_needless()) begin(Task::remove, &OldLogs::remove);
}

void OldLogs::begin(Task task, void (OldLogs::*run)()) {
  task_ = task;
  plan_due_ = true;  // for what follows
  fiber_.start([this, run] {
    (this->*run)();
    task_ = Task::none;
  });
}

OldLogs::Logs OldLogs::list_logs() {
  const Result<std::set<std::string>> present = fiber_.list();
  Logs logs;
  if (!present) {
    trouble_ = present.status().message();
    return logs;
  }
  for (const std::string& name : *present) {
    const std::optional<LogFileName> file = LogFileName::parse(name);
    if (!file || file->text() != name || file->writer == view_.identity.incarnation) continue;
    if (file->node == view_.identity.id && file->cluster_id == view_.identity.cluster_id)
      logs[file->writer].push_back(*file);
  }
  for (auto& [writer, files] : logs) std::ranges::sort(files, {}, &LogFileName::number);
  return logs;
}

void OldLogs::survey() {
  const Micros began_at = view_.now.mono;
  const auto rank_of = [&](const LogSurvey& survey) {
    const auto& members = view_.table.message().members;
    const auto is_listed = std::ranges::count(members, survey.report().writer, &protocol::TableMember::incarnation);
    return std::pair(is_listed, survey.report().ends_at);
  };
  for (auto& [writer, files] : list_logs()) {
    const std::string_view stop_at = view_.settings.text(Setting::appendonly_stop_at);
    LogSurvey surveyed(fiber_, std::move(files), positions_in(stop_at, writer));
    last_mark_ = std::max(last_mark_, surveyed.report().last_mark);
    if (!surveyed.report().trouble.empty()) log_.error(surveyed.report().trouble);
    if (!surveyed.report().slots.empty() || !surveyed.report().trouble.empty())
      surveys_.emplace(writer, std::move(surveyed));
    // Starts that were cut short leave a log each. Those that a chain names are kept, and then the latest ones.
    if (surveys_.size() > protocol::kFoundLogsMax)
      surveys_.erase(std::ranges::min_element(surveys_, {}, [&](const auto& one) { return rank_of(one.second); }));
  }
  has_surveyed_ = report_due_ = true;
  log_.info(concat("found ", quantity_text(surveys_.size(), "append-only log"), " in ",
                   view_.settings.text(Setting::dir), ", and read ", fiber_.bytes_read(), " bytes in ",
                   (view_.now.mono - began_at) / kMicrosPerMilli, " ms"));
}

void OldLogs::load() {
  std::set<std::pair<Incarnation, protocol::Cut>> readings;
  for (const protocol::LogSource& source : start_.sources) {
    if (source.reader == view_.self) readings.emplace(source.writer, source.cut);
  }
  for (const auto& [writer, cut] : readings) {
    if (const auto survey = surveys_.find(writer); survey != surveys_.end()) load_from(survey->second, cut);
  }
  loaded_for_ = start_.id;
  report_due_ = true;
}

void OldLogs::load_from(LogSurvey& survey, protocol::Cut cut) {
  const Incarnation writer = survey.report().writer;
  std::vector<LogLoading::Wanted> wanted;
  for_each_source_slot(start_, view_.self, [&](const protocol::LogSource& source, Slot slot) {
    if (source.writer != writer || source.cut != cut || !is_to_load(source, slot)) return;
    const auto loaded = loaded_.find(slot);
    if (loaded != loaded_.end() && loaded->second.writer == writer && loaded->second.cut == cut) return;
    loaded_.erase(slot);
    files_.forget_loaded(slot);
    store_.chains().learner().drop_loaded(slot);
    wanted.push_back({slot, source.epoch});
  });
  if (wanted.empty()) return;
  const Micros began_at = view_.now.mono;
  log_.info(concat("loading ", wanted.size(), " slots from the append-only log of process ", hex(writer)));
  LogLoading loading(view_, store_, fiber_, survey, wanted, cut);
  loading.run([&](Slot slot) { loaded_[slot] = {slot, slot, view_.table.range(slot).epoch, view_.self, writer, cut}; });
  log_.info(concat("loaded ", wanted.size() - loading.failed().size(), " of ", wanted.size(), " slots in ",
                   (view_.now.mono - began_at) / kMicrosPerMilli, " ms"));
  if (loading.failed().empty()) return remove_superseded(survey);
  log_.error(loading.trouble());
  survey.withdraw(loading.failed(), loading.trouble());
}

// This log has proved that it can be loaded, and it is on the same disk [superseded-logs-go].
void OldLogs::remove_superseded(const LogSurvey& source) {
  if (start_.is_older || start_.is_doubtful) return;
  const auto is_loaded = [&](const protocol::LoggedRun& run) {
    for (uint32_t slot = run.first; slot <= run.last; ++slot) {
      const auto loaded = loaded_.find(static_cast<Slot>(slot));
      if (loaded == loaded_.end() || loaded->second.writer != source.report().writer) return false;
    }
    return true;
  };
  std::vector<LogFileName> files;
  std::erase_if(surveys_, [&](const auto& one) {
    const protocol::SurveyedLog& log = one.second.report();
    const bool goes =
        log.ends_at < source.report().ends_at && log.trouble.empty() && std::ranges::all_of(log.slots, is_loaded);
    if (goes) std::ranges::copy(one.second.files_from(0), std::back_inserter(files));
    return goes;
  });
  remove_files(files);
}

// After a crash, a cluster map may list dead members as running. But it then names this node's predecessor, unless
// whole chains had replaced that one before [old-logs-stay].
bool OldLogs::are_needless() const {
  const protocol::TableMessage& table = view_.table.message();
  const auto serves = [&](MemberId id) {
    const protocol::TableMember& member = *view_.table.member(id);
    return member.state == protocol::MemberState::up && (id == view_.self || member.name != view_.identity.id);
  };
  const auto is_served = [&](const protocol::TableRange& range) { return std::ranges::all_of(range.chain, serves); };
  if (table.ranges.empty() || table.stopped || !table.seals.empty() || files_.has_seen_loss()) return false;
  if (!all_chains_are_whole(view_.table) || !std::ranges::all_of(table.ranges, is_served)) return false;
  const auto is_on = [](const protocol::LogStatus& log) { return log.state != protocol::LogState::off; };
  return std::ranges::none_of(table.logs, is_on) || all_chains_have_logs(view_.table);
}

void OldLogs::remove() {
  surveys_.clear();
  has_surveyed_ = false;
  const Logs logs = list_logs();
  if (!logs.empty() && view_.lease.length() != 0 && !view_.settings.flag(Setting::appendonly))
    log_.warning(
        "appendonly is off, so the append-only logs of earlier processes are removed, and no new one is written");
  for (const auto& [writer, files] : logs) remove_files(files);
  has_removed_ = true;
}

// The oldest file of a log goes first, so what is left never looks like an earlier state of that log.
void OldLogs::remove_files(const std::vector<LogFileName>& files) {
  for (const LogFileName& file : files) {
    const Status removed = fiber_.run([name = file.text()](Disk& disk) { return disk.remove(name); });
    if (!removed.ok()) log_.warning(concat("an old append-only log could not be removed: ", removed.message()));
  }
}

void OldLogs::add_to(protocol::OldLogsReport& report) const {
  if (!is_wanted_ || !has_surveyed_) return;
  report.has_surveyed = true;
  for (const auto& [writer, survey] : surveys_) report.surveyed.push_back(survey.report());
  if (!trouble_.empty()) report.surveyed.push_back({.trouble = trouble_});
  report.loaded_for = loaded_for_;
}

}  // namespace chainring::node
