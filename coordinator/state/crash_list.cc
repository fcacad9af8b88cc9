#include "coordinator/state/crash_list.h"

#include <algorithm>
#include <set>

#include "base/text.h"
#include "session/quarantine/request_digest.h"

namespace chainring::coordinator {

QuarantineEntry plan_quarantine(const protocol::CrashReport& report, Millis time) {
  return {QuarantineVerb::add, time, {report.id, report.process, report.command, report.digest, time + report.left_ms}};
}

Result<QuarantineEntry> plan_lift(std::string_view which, Millis time) {
  if (equals_ignoring_case(which, "all")) return QuarantineEntry{QuarantineVerb::lift_all, time};
  const std::optional<uint64_t> digest = session::parse_digest(which);
  if (!digest) return Status(ErrorCode::invalid_argument, "ERR expected a digest of 16 hexadecimal digits, or ALL");
  QuarantineEntry entry{QuarantineVerb::lift, time};
  entry.crash.digest = *digest;
  return entry;
}

std::string CrashList::apply(const QuarantineEntry& entry) {
  ++revision_;
  std::erase_if(crashes_, [&](const Crash& crash) { return crash.until <= entry.time; });
  if (entry.verb == QuarantineVerb::add) add(entry.crash);
  const bool lifts = entry.verb == QuarantineVerb::lift || entry.verb == QuarantineVerb::lift_all;
  return concat(':', lifts ? lift(entry) : 0, "\r\n");
}

void CrashList::add(const Crash& crash) {
  if (std::ranges::find(crashes_, crash.id, &Crash::id) != crashes_.end()) return;
  if (crashes_.size() == protocol::kCrashReportsMax) crashes_.erase(crashes_.begin());
  crashes_.push_back(crash);
}

size_t CrashList::lift(const QuarantineEntry& entry) {
  std::set<uint64_t> lifted;
  for (Crash& crash : crashes_) {
    if (crash.lifted || (entry.verb == QuarantineVerb::lift && crash.digest != entry.crash.digest)) continue;
    crash.lifted = true;
    lifted.insert(crash.digest);
  }
  return lifted.size();
}

bool CrashList::has_expired(Millis time) const {
  return std::ranges::any_of(crashes_, [time](const Crash& crash) { return crash.until <= time; });
}

std::vector<protocol::CrashReport> CrashList::reports(Millis time) const {
  std::vector<protocol::CrashReport> reports;
  for (const Crash& crash : crashes_) {
    if (crash.until <= time) continue;
    reports.push_back({crash.id, crash.process, crash.command, crash.digest, crash.until - time, crash.lifted});
  }
  return reports;
}

std::vector<protocol::CrashReport> CrashList::refused(Millis time) const {
  std::vector<protocol::CrashReport> newest;
  for (protocol::CrashReport& report : reports(time)) {
    if (report.lifted) continue;
    std::erase_if(newest, [&](const protocol::CrashReport& earlier) { return earlier.digest == report.digest; });
    newest.push_back(std::move(report));
  }
  return newest;
}

}  // namespace chainring::coordinator
