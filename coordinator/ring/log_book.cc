#include "coordinator/ring/log_book.h"

namespace chainring::coordinator {

// A heartbeat from an earlier link may come late.
void LogBook::on_report(MemberId member, const protocol::LogReport& report) {
  if (report.change == 0) return;
  protocol::LogReport& known = reports_[member];
  if (report.change > known.change) changed_.insert(member);
  if (report.change >= known.change) known = report;
}

bool LogBook::withholds_lease(MemberId member) const {
  const auto report = reports_.find(member);
  const AppendLogNote* const note = ring_.stop().append_logs.of(member);
  return report != reports_.end() && note != nullptr && note->status.state == protocol::LogState::counts &&
         report->second.change > note->status.change && report->second.state != protocol::LogState::complete;
}

bool LogBook::is_last_disk(MemberId member) const {
  const auto keeps_up = [&](MemberId id) {
    const auto report = reports_.find(id);
    const AppendLogNote* const note = ring_.stop().append_logs.of(id);
    return report != reports_.end() && note != nullptr && note->status.state == protocol::LogState::complete &&
           report->second.change == note->status.change && ring_.member(id)->is_there();
  };
  const auto needs_it = [&](const std::vector<MemberId>& chain) {
    return std::ranges::count(chain, member) != 0 && std::ranges::none_of(chain, keeps_up);
  };
  return ring_.stop().append_logs.state_of(member) == protocol::LogState::complete &&
         std::ranges::any_of(ring_.ranges(),
                             [&](const auto& one) { return needs_it(one.chain) || needs_it(one.next_chain); });
}

bool LogBook::makes_room_first(MemberId member) const {
  const AppendLogs& logs = ring_.stop().append_logs;
  if (logs.state_of(member) != protocol::LogState::behind) return false;
  const auto keeps_its_log = [&](MemberId id) {
    const auto report = reports_.find(id);
    return id != member && report != reports_.end() && report->second.has_outdated && ring_.member(id)->is_there();
  };
  const auto counts = [&](MemberId id) { return log_counts(logs.state_of(id)); };
  bool is_needed = false;
  for (const protocol::TableRange& range : ring_.ranges()) {
    if (std::ranges::count(range.chain, member) == 0 || std::ranges::any_of(range.chain, counts)) continue;
    if (std::ranges::max(range.chain) != member || std::ranges::none_of(range.chain, keeps_its_log)) return false;
    is_needed = true;
  }
  return is_needed;
}

std::vector<LogStateEntry> LogBook::news() {
  std::vector<LogStateEntry> entries;
  std::erase_if(changed_, [&](MemberId id) {
    const protocol::LogReport& report = reports_.at(id);
    const AppendLogNote* const note = ring_.stop().append_logs.of(id);
    const bool is_gone = ring_.member(id) == nullptr || ring_.member(id)->gone();
    if (is_gone || (note != nullptr && note->status.change >= report.change)) return true;
    if (!report.is_only_slow || !is_last_disk(id))
      entries.push_back({{id, report.change, report.state}, report.synced});
    return false;
  });
  return entries;
}

std::optional<LogLengthsEntry> LogBook::take_lengths(Micros now) {
  if (now < lengths_at_) return std::nullopt;
  lengths_at_ = now + kLengthsEvery;
  std::erase_if(reports_, [&](const auto& one) {
    return !changed_.contains(one.first) && (ring_.member(one.first) == nullptr || ring_.member(one.first)->gone());
  });
  LogLengthsEntry entry;
  for (const auto& [id, report] : reports_) {
    const AppendLogNote* const note = ring_.stop().append_logs.of(id);
    if (note == nullptr || !log_counts(note->status.state)) continue;
    if (report.synced > note->length_expected) entry.lengths.push_back({id, report.synced});
  }
  return entry.lengths.empty() ? std::nullopt : std::optional(entry);
}

// Only the note before the last one is demanded, so each log gets two.
std::optional<LogLengthsEntry> LogBook::lengths_of(const SavedEntry& saves) const {
  LogLengthsEntry entry;
  for (const protocol::Saved& saved : saves.saved) {
    const auto report = reports_.find(saved.member);
    if (report == reports_.end() || report->second.synced == 0) continue;
    entry.lengths.push_back({saved.member, report->second.synced - 1});
    entry.lengths.push_back({saved.member, report->second.synced});
  }
  return entry.lengths.empty() ? std::nullopt : std::optional(entry);
}

}  // namespace chainring::coordinator
