#include "coordinator/status/log_wait.h"

#include <iterator>
#include <map>

#include "base/quantity.h"
#include "base/settings/worker_name.h"
#include "base/text.h"
#include "base/utf8.h"

namespace chainring::coordinator {
namespace {

using protocol::CopyRun;
using protocol::DiskCopy;
using protocol::LogState;
using LogLine = LogWaitReport::Log;

// The slots for which each member's log is needed.
using SlotsByWriter = std::map<MemberId, Slots>;

void for_each_logged_slot(const DiskCopy& log, const Slots& wanted, const auto& visit) {
  for (const CopyRun& run : log.slots) {
    for (uint32_t slot = run.first; slot <= run.last && slot < kSlotCount; ++slot) {
      if (wanted[slot]) visit(slot, run);
    }
  }
}

// The slots of the last choice of logs that are not served yet.
Slots slots_being_started(const RingState& ring) {
  Slots slots;
  if (ring.stop().seals.empty() || ring.stopped()) return slots;
  for (const protocol::LogSource& source : ring.stop().append_logs.start().sources) {
    const protocol::TableRange& range = ring.range_of(source.first);
    if (range.epoch == source.epoch && ring.stop().seal_of(range) != nullptr)
      slots |= slots_between(source.first, source.last);
  }
  return slots;
}

SlotsByWriter writers_of(const RingState& ring, const Slots& waiting) {
  SlotsByWriter writers;
  for (const protocol::TableRange& range : ring.ranges()) {
    for (uint32_t slot = range.first; slot <= range.last; ++slot) {
      if (!waiting[slot]) continue;
      for (const MemberId id : range.chain) writers[id].set(slot);
    }
  }
  return writers;
}

// Returns nullptr unless the member runs, and has reported to this leader.
const protocol::DiskReport* report_at(const Member* member, const SealPlanner::Reports& reports) {
  if (member == nullptr || !member->is_there()) return nullptr;
  const auto report = reports.find(member->listed.id);
  return report == reports.end() || report->second.ending != protocol::Ending::no ? nullptr : &report->second;
}

std::string_view why_it_did_not_count(const AppendLogNote& note) {
  if (note.status.change == 0) return "the coordinators were recovered, and know nothing about it";
  if (note.status.state == LogState::starting) return "it did not have all slots yet when its node ended";
  if (note.status.state == LogState::off) return "it had been switched off";
  return "it was behind when its node ended, so it may lack writes";
}

LogLine judge_surveyed(std::string node, const AppendLogNote& note, const DiskCopy& log, const Slots& needed) {
  size_t lacking = needed.count();
  for_each_logged_slot(log, needed, [&](uint32_t, const CopyRun& run) {
    if (run.until == CopyRun::kToTheEnd && lacking > 0) --lacking;
  });
  const auto line = [&](LogVerdict verdict, std::string text) {
    if (!log.trouble.empty()) append_text(text, text.empty() ? "" : "; ", printable(log.trouble));
    return LogLine{node, verdict, log.ends_at == 0 ? std::nullopt : std::optional(log.ends_at), std::move(text)};
  };
  const LogWorth worth = worth_of(note, log);
  if (worth == LogWorth::behind) return line(LogVerdict::behind, std::string(why_it_did_not_count(note)));
  if (worth == LogWorth::too_short) {
    return line(LogVerdict::too_short, concat("it is an old copy or is damaged: it ends at byte ", log.length, ", but ",
                                              note.length_demanded, " bytes had been synced"));
  }
  if (lacking > 0)
    return line(lacking == needed.count() ? LogVerdict::damaged : LogVerdict::incomplete,
                concat("it lacks ", lacking, " of its slots"));
  if (worth == LogWorth::doubtful)
    return line(LogVerdict::doubtful, "it is shorter than its node had last reported as synced");
  return line(LogVerdict::counts, "");
}

LogLine judge_log_of(const RingState& ring, const SealPlanner::Reports& reports, const Member& writer,
                     const Slots& needed) {
  const std::string& node = writer.listed.name;
  const auto line = [&](LogVerdict verdict, const char* text) { return LogLine{node, verdict, std::nullopt, text}; };
  const AppendLogNote* const note = ring.stop().append_logs.of(writer.listed.id);
  const protocol::DiskReport* const found = report_at(ring.members().newest(node), reports);
  if (found != nullptr && found->has_surveyed && note != nullptr) {
    for (const DiskCopy& copy : found->copies) {
      if (copy.is_log && copy.writer == writer.listed.incarnation) return judge_surveyed(node, *note, copy, needed);
    }
  }
  if (note == nullptr || note->status.state == LogState::off)
    return line(LogVerdict::off, "the node had appendonly no");
  if (found == nullptr && note->is_given_up) return line(LogVerdict::given_up, "the node was declared gone");
  if (found == nullptr && writer.gone()) return line(LogVerdict::awaited, "the node does not run");
  if (found == nullptr) return line(LogVerdict::awaited, "the node is absent, and may still have the slots in memory");
  if (!found->has_surveyed) return line(LogVerdict::unread, "the node has not read its logs yet");
  return line(LogVerdict::missing, "the directory of the node has no log of its last process");
}

// Adds the newest log of each node whose writer is in none of the chains, and what [serve-older] would lead to. The
// logs of the chains' members are taken to be preferred, so the estimate is never much too late.
void add_older_logs(const RingState& ring, const SealPlanner::Reports& reports, const SlotsByWriter& writers,
                    const Slots& waiting, LogWait& wait) {
  std::vector<std::pair<bool, Millis>> best(kSlotCount);  // whether its writer is in the chain, and until when
  Slots logged;
  for (const Member& reader : ring.members()) {
    const protocol::DiskReport* const found = report_at(&reader, reports);
    if (found == nullptr) continue;
    std::optional<Millis> newest;
    for (const DiskCopy& log : found->copies) {
      const Member* const writer = ring.members().find(log.writer);
      const auto needed = writer == nullptr ? writers.end() : writers.find(writer->listed.id);
      for_each_logged_slot(log, waiting, [&](uint32_t slot, const CopyRun& run) {
        const bool is_of_chain = needed != writers.end() && needed->second[slot];
        best[slot] = std::max(best[slot], std::pair(is_of_chain, std::min(run.until, log.ends_at)));
        logged.set(slot);
        if (needed == writers.end()) newest = std::max(newest.value_or(0), log.ends_at);
      });
    }
    if (newest)
      wait.logs.push_back({reader.listed.name, LogVerdict::outdated, newest, "the slots were served on without it"});
  }
  wait.in_no_log = static_cast<int64_t>((waiting & ~logged).count());
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    if (logged[slot]) wait.oldest_ms = std::min(wait.oldest_ms.value_or(INT64_MAX), best[slot].second);
  }
}

void explain_awaiting(const RingState& ring, LogWait& wait) {
  const std::string names = join_with(", ", wait.awaited);
  wait.state = LogWaitState::waiting;
  wait.text = concat("no running node holds ", quantity_text(wait.slots, "slot"),
                     ", and the append-only logs are used only when all their nodes have been started again: they wait "
                     "for ",
                     names);
  wait.next = concat(
      "start these nodes with their directories, unless they only hang or are cut off; if they will never run again, "
      "run chainring serve-older",
      gone_options(wait.awaited, absent_parents(ring.members())));
}

void explain_stuck(LogWait& wait) {
  constexpr size_t kReasonsMax = 8;
  wait.state = LogWaitState::stuck;
  wait.text = concat("no append-only log counts for ", quantity_text(wait.slots, "slot"));
  for (size_t i = 0; i < std::min(wait.logs.size(), kReasonsMax); ++i) {
    const LogLine& log = wait.logs[i];
    if (!log.text.empty()) append_text(wait.text, "; ", log.node, ": ", log.text);
  }
  wait.next = wait.oldest_ms
                  ? concat("chainring serve-older loads them from the logs that there are, which go back as far as ",
                           precise_utc_text(*wait.oldest_ms))
                  : "restart a node with a directory that has their log, or run chainring serve-empty to serve them "
                    "without their keys";
}

}  // namespace

std::optional<LogWait> log_wait(const RingState& ring, const StartPlanner& planner) {
  const SealPlanner::Reports& reports = planner.reports();
  const StartPlanner::Progress& progress = planner.progress();
  using enum StartPlanner::Phase;
  // Slots in their first barrier are no concern of the planner any more. When it is stuck, its other slots have files.
  const Slots starting = slots_being_started(ring);
  const bool is_stuck = progress.phase == stuck && !progress.without_log.empty();
  Slots waiting = is_stuck ? Slots() : starting;
  for (const protocol::SlotRange& range : progress.phase == stuck ? progress.without_log : progress.slots)
    waiting |= slots_between(range.first, range.last);
  if (waiting.none()) return std::nullopt;
  LogWait wait;
  wait.from_logs = waiting | starting;
  wait.slots = static_cast<int64_t>(waiting.count());
  const SlotsByWriter writers = writers_of(ring, waiting);
  // The planner also waits for a new process that has registered, but has not reported yet.
  std::ranges::copy_if(progress.awaited, std::back_inserter(wait.awaited), [&](const std::string& name) {
    const Member* const newest = ring.members().newest(name);
    return newest == nullptr || !newest->is_there() || writers.contains(newest->listed.id);
  });
  if (!wait.awaited.empty() || is_stuck) {
    for (const auto& [id, needed] : writers) wait.logs.push_back(judge_log_of(ring, reports, *ring.member(id), needed));
    add_older_logs(ring, reports, writers, waiting, wait);
    std::ranges::stable_sort(wait.logs, {}, &LogLine::node);
    is_stuck ? explain_stuck(wait) : explain_awaiting(ring, wait);
  } else if (progress.phase == awaiting || progress.phase == surveying) {
    wait.state = LogWaitState::reading;
    wait.text = concat("the nodes are reading their append-only logs, to find the latest one for ",
                       quantity_text(wait.slots, "slot"));
  } else {
    wait.state = LogWaitState::loading;
    wait.text = concat("the nodes are loading ", quantity_text(wait.slots, "slot"), " from their append-only logs");
  }
  return wait;
}

bool has_started_whole(const RingState& ring) {
  const protocol::LogStart& start = ring.stop().append_logs.start();
  return start.id != 0 && start.is_whole() && slots_being_started(ring).none();
}

std::optional<StatusReport::WentBack> went_back(const RingState& ring) {
  const protocol::LogStart& start = ring.stop().append_logs.start();
  if (start.id == 0 || slots_being_started(ring).any() || has_started_whole(ring)) return std::nullopt;
  StatusReport::WentBack back;
  for (const protocol::LogSource& source : start.sources) {
    back.slots += source.last - source.first + 1;
    back.last_reader = std::max<int64_t>(back.last_reader, source.reader);
  }
  if (ring.last_loss().version > start.id && ring.last_loss().slots >= back.slots) return std::nullopt;
  back.version = static_cast<int64_t>(start.id);
  back.moment_ms = start.moment;
  back.doubtful = start.is_doubtful;
  back.older = start.is_older;
  back.text = concat(quantity_text(back.slots, "slot was", "slots were"),
                     " loaded from append-only logs, and the data went back to ", precise_utc_text(start.moment));
  if (start.is_older) {
    append_text(back.text, "; logs that did not count were accepted, so a transaction may be there by half");
  } else if (start.is_doubtful) {
    append_text(
        back.text,
        "; a log was shorter than its node had reported as synced, so it was put back or its disk has lost writes");
  }
  return back;
}

uint32_t slots_with_all_logs_behind(const RingState& ring) {
  const auto is_there = [&](MemberId id) { return ring.member(id)->is_there(); };
  uint32_t slots = 0;
  for (const protocol::TableRange& range : ring.ranges()) {
    if (ring.stop().append_logs.all_behind(range.chain) && std::ranges::any_of(range.chain, is_there))
      slots += slot_count(range);
  }
  return slots;
}

}  // namespace chainring::coordinator
