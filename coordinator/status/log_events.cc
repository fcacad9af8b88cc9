#include "coordinator/status/log_events.h"

#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"
#include "coordinator/status/log_wait.h"

namespace chainring::coordinator {

void LogEvents::follow(Micros now) {
  if (std::exchange(version_, ring_.version()) == ring_.version()) return;
  follow_states();
  follow_start(now);
}

void LogEvents::follow_states() {
  const AppendLogs& logs = ring_.stop().append_logs;
  if (logs.all().empty()) return;
  std::set<MemberId> behind;
  for (const Member& member : ring_.members()) {
    const MemberId id = member.listed.id;
    if (!member.is_there()) continue;
    if (log_counts(logs.state_of(id)) && behind_.contains(id))
      log_.info(concat("the append-only log of node ", member.listed.name, " has caught up, and counts again"));
    if (logs.state_of(id) != protocol::LogState::behind) continue;
    behind.insert(id);
    if (behind_.contains(id)) continue;
    const auto report = book_.reports().find(id);
    const std::string trouble = report == book_.reports().end() ? "" : printable(report->second.trouble);
    log_.warning(concat("the append-only log of node ", member.listed.name,
                        " is behind, so it does not count after a crash", trouble.empty() ? "" : ": ", trouble));
  }
  behind_ = std::move(behind);
  const uint32_t refused = slots_with_all_logs_behind(ring_);
  if (std::exchange(refused_slots_, refused) > 0 || refused == 0) return;
  log_.error(concat("all append-only logs of ", quantity_text(refused, "slot"),
                    " are behind, so their writes are refused: repair a disk, or run CONFIG SET appendonly no"));
}

void LogEvents::follow_start(Micros now) {
  const TableVersion start = ring_.stop().append_logs.start().id;
  if (start == told_start_) return;
  const std::optional<StatusReport::WentBack> back = went_back(ring_);
  const bool has_ended = back || has_started_whole(ring_);
  if (!has_ended) pending_start_ = start;
  if (!has_ended || pending_start_ != start) return;
  told_start_ = start;
  if (!back) return log_.info("the slots were loaded from append-only logs, with every acknowledged write");
  went_back_at_ = now;
  log_.warning(back->text);
}

}  // namespace chainring::coordinator
