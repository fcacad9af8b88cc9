#include "node/disk/log_survey.h"

#include "protocol/wire/runs.h"

namespace chainring::node {
namespace {

constexpr size_t kKeptMarksMax = 1024;  // far more than protocol::kCutWindow

}  // namespace

LogSurvey::LogSurvey(const LogInput& input, std::vector<LogFileName> files, std::vector<LogPosition> stop_at)
    : files_(std::move(files)), stop_at_(std::move(stop_at)), slots_(kSlotCount) {
  report_.writer = files_.front().writer;
  report_.length = read_log(input, files_, *this);
  list_marks();
  list_slots();
}

void LogSurvey::on_file(const LogFileHead& head) {
  heads_.push_back(head);
  times_before_.push_back(report_.ends_at);
}

// All slots name the same files of an earlier log.
void LogSurvey::add_ancestor(const LogInheritance& inherited) {
  constexpr size_t kAncestorsMax = 16;
  if (ancestors_.contains(inherited.writer) || ancestors_.size() == kAncestorsMax) return;
  std::vector<LogFileName>& files = ancestors_[inherited.writer];
  for (uint64_t i = 0; i <= inherited.last_file - inherited.first_file; ++i)
    files.push_back({files_.front().node, files_.front().cluster_id, inherited.writer, inherited.first_file + i});
}

uint64_t LogSurvey::inherited_bytes() const {
  uint64_t bytes = 0;
  for (const auto& [writer, files] : ancestors_) bytes += files.size() * kLogFileBytes;
  return bytes;
}

bool LogSurvey::on_item(const LogItem& item, LogPosition position, Millis time) {
  report_.ends_at = std::max(report_.ends_at, time);
  report_.is_closed = item.type == LogItemType::closed;
  ends_sealed_ = item.type == LogItemType::sealed || (ends_sealed_ && item.type != LogItemType::record);
  History& history = slots_[item.head.slot];
  if (!stop_at_.empty() && std::ranges::count(stop_at_, position) != 0) {
    if (item.type == LogItemType::record) history.refused.push_back(position);
    if (item.type == LogItemType::copy_ops || item.type == LogItemType::copy_end) history.copying_since = kNowhere;
  }
  if (item.type == LogItemType::copy_begin) {
    history.copying_since = position;
    history.inheriting.reset();
  } else if (item.type == LogItemType::inherited) {
    history.inheriting = item.inheritance;
    add_ancestor(item.inheritance);
  } else if (item.type == LogItemType::copy_end && history.copying_since != kNowhere) {
    const Copy copy{std::exchange(history.copying_since, kNowhere), position, history.inheriting};
    if (history.ends_at != kNowhere) history = {};
    history.copies.push_back(copy);
  } else if (item.type == LogItemType::outdated && history.ends_at == kNowhere) {
    history.is_outdated = item.head.time != 0;
    history.until = item.head.time == 0 ? protocol::CopyRun::kToTheEnd : item.head.time;
  } else if (item.type == LogItemType::memory) {
    memory_bytes_ = std::max(memory_bytes_, item.memory_bytes);
  } else if (item.type == LogItemType::sealed) {
    seals_.push_back(item.seal);
  } else if (item.type == LogItemType::left) {
    end_history(history, position);
  } else if (item.type == LogItemType::mark && (marks_.empty() || item.mark.number > marks_.back().first.number)) {
    marks_.emplace_back(item.mark, position);
    if (item.mark.time == 0) marks_.back().first.time = time;
    if (marks_.size() > kKeptMarksMax) marks_.pop_front();
  } else if (item.type == LogItemType::rules && item.bytes != rules_) {
    rules_ = item.bytes;
    rules_since_ = position;
  }
  return true;
}

void LogSurvey::on_gap(LogPosition position, std::string_view damage) {
  if (!damage.empty()) {
    report_.trouble = damage;
    is_damaged_ = true;
  }
  report_.is_closed = ends_sealed_ = false;
  for (History& history : slots_) end_history(history, position);
}

void LogSurvey::end_history(History& history, LogPosition position) const {
  history.copying_since = kNowhere;
  if (history.ends_at != kNowhere) return;
  history.ends_at = position;
  history.until = std::min(history.until, report_.ends_at);
}

// A learner's log may lack records that were committed just before its last mark, so that mark does not count.
void LogSurvey::list_marks() {
  if (marks_.empty()) return;
  // A log may begin before its writer knows a cut number. Its first real mark then tells its age [own-disk-first].
  const bool has_earlier_mark = marks_.size() > 1 && marks_[marks_.size() - 2].first.number != 0;
  const bool is_learning = has_earlier_mark && marks_.back().first.is_learning && !report_.is_closed;
  const LogMark& last = marks_[marks_.size() - (is_learning ? 2 : 1)].first;
  report_.last_mark = last.number;
  report_.marked_at = last.time;
  if (marks_.size() > protocol::kCutWindow)
    report_.lowest_cut = marks_[marks_.size() - 1 - protocol::kCutWindow].first.number;
  if (!is_learning) return;
  highest_cut_ = last.number;
  report_.ends_at = last.time;
}

// The position of the first mark that is not below the cut; the end of the log for none.
LogPosition LogSurvey::position_of(protocol::Cut cut) const {
  const auto mark = std::ranges::lower_bound(marks_, cut, {}, [](const auto& one) { return one.first.number; });
  return mark == marks_.end() ? report_.length : mark->second;
}

// A copy makes up for damage before it only if it has settled. Otherwise it may have writes from after the cut.
void LogSurvey::list_slots() {
  report_.slots.clear();
  const LogPosition lowest_cut_at = position_of(report_.lowest_cut);
  for (uint32_t number = 0; number < kSlotCount; ++number) {
    const auto slot = static_cast<Slot>(number);
    const History& history = slots_[slot];
    if (history.copies.empty()) continue;
    const bool lacks_a_cut = is_damaged_ && history.copies.front().ends_at >= lowest_cut_at;
    const Millis until = lacks_a_cut ? std::min(history.until, report_.ends_at) : history.until;
    protocol::append_run(report_.slots, protocol::CopyRun{slot, slot, until},
                         [](const auto& a, const auto& b) { return a.until == b.until; });
  }
}

void LogSurvey::close_at_last_seal() {
  if (!ends_sealed_) return;
  report_.is_closed = true;
  highest_cut_ = protocol::kNoCut;
}

LogFindings LogSurvey::findings() const {
  LogFindings found;
  found.report = report_;
  found.seals = seals_;
  for (const auto& [writer, files] : ancestors_) found.ancestors.insert(writer);
  if (has_rules_from(protocol::kNoCut, rules_)) found.rules = rules_;
  for (Slot slot = 0; slot < kSlotCount; ++slot) {
    const History& history = slots_[slot];
    found.unbroken[slot] = !history.copies.empty() && history.until == protocol::CopyRun::kToTheEnd && stop_at_.empty();
    found.continuable[slot] = may_continue(slot);
  }
  return found;
}

void LogSurvey::withdraw(std::span<const Slot> slots, std::string why) {
  for (const Slot slot : slots) slots_[slot] = {};
  report_.trouble = std::move(why);
  list_slots();
}

// When all copies end after the cut, the slot was not served before the first of them [logged-before-joining].
std::optional<LogSurvey::Span> LogSurvey::span_of(Slot slot, protocol::Cut cut) const {
  const History& history = slots_[slot];
  if (history.copies.empty()) return std::nullopt;
  const LogPosition cut_at = position_of(cut);
  LogPosition stops_at = std::min(history.ends_at, report_.length);
  Copy chosen = history.copies.front();
  for (const Copy& copy : history.copies) {
    if (copy.ends_at < cut_at) chosen = copy;
  }
  for (const LogPosition refused : history.refused) {
    if (refused > chosen.ends_at) stops_at = std::min(stops_at, refused);
  }
  return Span{{chosen.begins_at, chosen.ends_at, stops_at}, chosen.inherited};
}

// The writer may have died of a record with which it was catching up. A fresh copy of the slot avoids that record.
bool LogSurvey::may_continue(Slot slot) const {
  const History& history = slots_[slot];
  return !history.copies.empty() && heads_.back().format != kFirstLogFormat &&
         (report_.is_closed || !history.is_outdated);
}

// The stated memory is a little too high, and does not cover the items after the last mark.
LoadSize LogSurvey::load_size() const {
  if (heads_.empty()) return {};
  const bool is_stated = heads_.back().format != kFirstLogFormat && !marks_.empty();
  const LogPosition unstated_from = is_stated ? marks_.back().second : heads_.front().begins_at;
  return {memory_bytes_ - memory_bytes_ / 16, memory_bytes_ + LoadSize::of_save(report_.length - unstated_from).most};
}

LogEnd LogSurvey::last_records(Millis period) const {
  LogEnd end{.files = {}, .since = report_.ends_at - period};
  for (size_t i = 0; i < heads_.size(); ++i) {
    if (i + 1 == heads_.size() || times_before_[i + 1] >= end.since) end.files.push_back(heads_[i].name);
  }
  return end;
}

std::span<const LogFileName> LogSurvey::files_from(LogPosition position) const {
  uint64_t first = 0;
  for (const LogFileHead& head : heads_) {
    if (head.begins_at <= position) first = head.name.number;
  }
  return {std::ranges::lower_bound(files_, first, {}, &LogFileName::number), files_.end()};
}

}  // namespace chainring::node
