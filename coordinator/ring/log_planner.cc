#include "coordinator/ring/log_planner.h"

#include <tuple>

#include "protocol/wire/runs.h"
#include "ring/table.h"

namespace chainring::coordinator {
namespace {

using protocol::LoggedRun;
using protocol::LogSource;
using protocol::SurveyedLog;

// The log whose last mark is the cut, or nullptr when all logs are read to their ends [one-cut].
const SurveyedLog* log_that_ends_first(const std::set<const SurveyedLog*>& logs) {
  if (logs.size() < 2) return nullptr;
  protocol::Cut lowest = 0;
  for (const SurveyedLog* const log : logs) lowest = std::max(lowest, log->lowest_cut);
  const SurveyedLog* first = nullptr;
  for (const SurveyedLog* const log : logs) {
    if (log->is_closed || log->last_mark < lowest) continue;
    if (first == nullptr || std::tie(log->last_mark, log->marked_at) < std::tie(first->last_mark, first->marked_at))
      first = log;
  }
  return first;
}

bool has_same_source(const LogSource& a, const LogSource& b) {
  return std::tie(a.epoch, a.reader, a.writer, a.cut) == std::tie(b.epoch, b.reader, b.writer, b.cut);
}

}  // namespace

LogWorth worth_of(const AppendLogNote& note, const SurveyedLog& log) {
  if (note.status.state != protocol::LogState::counts) return LogWorth::behind;
  if (log.length < note.length_demanded) return LogWorth::too_short;
  return log.length < note.length_expected ? LogWorth::doubtful : LogWorth::counts;
}

bool LogPlanner::Offer::counts() const {
  return (worth == LogWorth::counts || worth == LogWorth::doubtful) && until == LoggedRun::kToTheEnd;
}

// The order of logs that count does not depend on the slot, so one log wins all slots that it has [one-log-wins].
bool LogPlanner::Offer::is_better_than(const Offer& other) const {
  const auto rank = [](const Offer& offer) {
    const bool counts = offer.counts();
    return std::tuple(counts, counts && offer.worth == LogWorth::counts, counts && offer.log->is_closed,
                      counts ? offer.log->last_mark : 0, std::min(offer.until, offer.log->ends_at));
  };
  return rank(*this) != rank(other) ? rank(*this) > rank(other) : reader->listed.name < other.reader->listed.name;
}

LogPlanner::Plan LogPlanner::plan(Micros now) {
  begin();
  if (ring_.stopped() || ring_.stop().append_logs.all().empty()) return {};
  // A member that this leader has not heard yet may be dead, although its lease is assumed to be valid.
  const auto is_heard = [&](MemberId id) { return seals_.report_of(id, now) != nullptr; };
  const auto is_live = [&](MemberId id) { return seals_.is_live(id, now); };
  RangeList ranges;
  bool any_needs = false;
  for (const protocol::TableRange& range : ring_.ranges()) {
    if (!ring_.stop().append_logs.any_of(range.chain) || std::ranges::any_of(range.chain, is_heard)) continue;
    const protocol::Seal* const seal = ring_.stop().seal_of(range);
    if (seal != nullptr && range.next_epoch != seal->held && std::ranges::any_of(range.next_chain, is_live)) continue;
    ranges.push_back(&range);
    if (any_needs || !needs_log(range, now)) continue;
    may_need_logs_ = true;
    any_needs = std::ranges::none_of(range.chain, is_live);
  }
  if (!any_needs) return {};
  for (const protocol::TableRange* const range : ranges)
    protocol::append_run(progress_.slots, {range->first, range->last});
  progress_.phase = check_nodes(ranges, now);
  if (progress_.phase != Phase::loading) return {};

  Slots in_no_log;
  const std::vector<Choice> choices = choose(ranges, now, in_no_log);
  if (choices.empty()) {
    progress_.phase = Phase::stuck;
    if (!empty_on_loss_ || in_no_log.none()) return {};
    const IntentionEntry entry{chains_from_empty(ring_, leases_, now, in_no_log), true, ring_.ranges_version()};
    return {std::nullopt, entry.runs.empty() ? std::nullopt : std::optional(entry)};
  }
  protocol::LogStart start = start_for(choices, ranges);
  if (start.sources == ring_.stop().append_logs.start().sources) return {std::nullopt, first_barrier(now)};
  return {LogStartEntry{std::move(start), ring_.ranges_version()}, std::nullopt};
}

// Whether a running node has loaded the slot from the files of a graceful shutdown.
bool LogPlanner::has_files(const protocol::TableRange& range, Slot slot, Micros now) const {
  return !seals_.loaders_of(range, slot, slot, now).empty();
}

// Whether the files of a graceful shutdown cannot bring all slots of the range back.
bool LogPlanner::needs_log(const protocol::TableRange& range, Micros now) const {
  const protocol::Seal* const seal = ring_.stop().seal_of(range);
  const protocol::LogStart& start = ring_.stop().append_logs.start();
  const bool was_chosen = std::ranges::count(start.sources, range.epoch, &LogSource::epoch) != 0 ||
                          std::ranges::count(start.kept_cuts, range.epoch, &protocol::KeptCut::epoch) != 0;
  if (seal == nullptr || was_chosen) return true;
  for (const MemberId id : range.chain) {
    const protocol::DiskReport* const report = seals_.report_of(seals_.heir_of(id), now);
    const AppendLogNote* const note = ring_.stop().append_logs.of(id);
    const bool may_come = report == nullptr ? note == nullptr || !note->is_given_up : !has_searched(*report, *seal);
    if (may_come && ring_.stop().has_files(*seal, id)) return false;
  }
  for (uint32_t first = range.first; first <= range.last;) {
    Slot last = range.last;
    if (seals_.loaders_of(range, static_cast<Slot>(first), last, now).empty()) return true;
    first = last + 1u;
  }
  return false;
}

// Returns Phase::loading when all members are gone [memory-before-disk], and all nodes that may have their logs have
// surveyed them [logs-together].
LogPlanner::Phase LogPlanner::check_nodes(const RangeList& ranges, Micros now) {
  bool is_ready = !seals_.any_loads(now);
  for (const protocol::TableRange* const range : ranges) {
    const protocol::Seal* const seal = ring_.stop().seal_of(*range);
    is_ready = is_ready && seal != nullptr && ring_.members().all_gone(range->chain);
    for (const MemberId id : range->chain) {
      const Member& member = *ring_.member(id);
      const AppendLogNote* const note = ring_.stop().append_logs.of(id);
      const bool is_needed = note != nullptr && note->status.state != protocol::LogState::off && !note->is_given_up;
      const protocol::DiskReport* const report = seals_.report_of(seals_.heir_of(id), now);
      if (report != nullptr && report->ending == protocol::Ending::no) {
        is_ready = is_ready && seal != nullptr && has_searched(*report, *seal);
      } else if (!member.gone() || is_needed) {
        progress_.awaited.insert(member.listed.name);
      }
    }
  }
  if (!progress_.awaited.empty()) return Phase::awaiting;
  for (const Member& member : ring_.members()) {
    if (!seals_.is_live(member.listed.id, now) || !member.is_there()) continue;
    const protocol::DiskReport* const report = seals_.report_of(member.listed.id, now);
    is_ready = is_ready && report != nullptr && report->old_logs.has_surveyed;
  }
  return is_ready ? Phase::loading : Phase::surveying;
}

// All surveyed logs, with their worth for the range.
std::vector<LogPlanner::Offer> LogPlanner::offers_for(const protocol::TableRange& range, Micros now) const {
  std::vector<Offer> offers;
  for (const auto& [id, report] : seals_.reports()) {
    if (!seals_.is_live(id, now) || report.ending != protocol::Ending::no) continue;
    for (const SurveyedLog& log : report.old_logs.surveyed) {
      Offer& offer = offers.emplace_back(Offer{ring_.member(id), &log});
      const Member* const writer = ring_.members().find(log.writer);
      if (writer == nullptr || !ring::contains(range.chain, writer->listed.id)) continue;  // [log-of-the-chain]
      if (const AppendLogNote* const note = ring_.stop().append_logs.of(writer->listed.id))
        offer.worth = worth_of(*note, log);
    }
  }
  return offers;
}

std::vector<LogPlanner::Choice> LogPlanner::choose(const RangeList& ranges, Micros now, Slots& in_no_log) {
  std::vector<Choice> choices;
  for (const protocol::TableRange* const range : ranges) {
    const std::vector<Offer> offers = offers_for(*range, now);
    const bool has_trouble = std::ranges::any_of(offers, [](const Offer& one) { return !one.log->trouble.empty(); });
    const bool may_be_older = ring_.stop().append_logs.may_be_older(range->chain);
    for (uint32_t number = range->first; number <= range->last; ++number) {
      const auto slot = static_cast<Slot>(number);
      std::optional<Offer> best;
      for (Offer offer : offers) {
        const LoggedRun* const run = offer.log->run_of(slot);
        if (run == nullptr) continue;
        offer.until = run->until;
        if (!best || offer.is_better_than(*best)) best = offer;
      }
      if (best && best->counts()) {
        choices.push_back({range, slot, *best});
      } else if (has_files(*range, slot, now)) {
        continue;
      } else if (best && may_be_older) {
        choices.push_back({range, slot, *best});
      } else {
        protocol::append_run(progress_.without_log, {slot, slot});
        in_no_log[slot] = !best && !has_trouble;
      }
    }
  }
  return choices;
}

// The cuts of the latest choice are final as soon as some of its slots have gone on to their barrier.
std::vector<protocol::KeptCut> LogPlanner::cuts_to_keep(const RangeList& ranges) const {
  const protocol::LogStart& earlier = ring_.stop().append_logs.start();
  Slots waiting;
  for (const protocol::TableRange* const range : ranges) {
    for (uint32_t slot = range->first; slot <= range->last; ++slot) waiting.set(slot);
  }
  const bool is_partly_served = std::ranges::any_of(earlier.sources, [&](const LogSource& source) {
    return !waiting[source.first] || !waiting[source.last] || ring_.range_of(source.first).epoch != source.epoch;
  });
  std::vector<protocol::KeptCut> kept = earlier.kept_cuts;
  for (const LogSource& source : earlier.sources) {
    if (is_partly_served && std::ranges::count(kept, source.epoch, &protocol::KeptCut::epoch) == 0)
      kept.push_back({source.epoch, source.cut});
  }
  std::erase_if(kept, [&](const protocol::KeptCut& one) {
    return std::ranges::count(ring_.stop().seals, one.epoch, &protocol::Seal::epoch) == 0;
  });
  return kept;
}

protocol::LogStart LogPlanner::start_for(const std::vector<Choice>& choices, const RangeList& ranges) const {
  const protocol::LogStart& earlier = ring_.stop().append_logs.start();
  protocol::LogStart start{.moment = INT64_MAX, .kept_cuts = cuts_to_keep(ranges)};
  const auto kept_cut = [&](const Choice& choice) -> const protocol::KeptCut* {
    const auto at = std::ranges::find(start.kept_cuts, choice.range->epoch, &protocol::KeptCut::epoch);
    return at == start.kept_cuts.end() ? nullptr : &*at;
  };
  std::set<const SurveyedLog*> logs;
  for (const Choice& choice : choices) {
    if (kept_cut(choice) == nullptr) logs.insert(choice.offer.log);
  }
  const SurveyedLog* const first = log_that_ends_first(logs);

  for (const Choice& choice : choices) {
    const Offer& offer = choice.offer;
    const protocol::KeptCut* const kept = kept_cut(choice);
    const protocol::Cut cut = kept != nullptr ? kept->cut : first != nullptr ? first->last_mark : protocol::kNoCut;
    protocol::append_run(
        start.sources,
        LogSource{choice.slot, choice.slot, choice.range->epoch, offer.reader->listed.id, offer.log->writer, cut},
        has_same_source);
    const Millis cut_at = kept != nullptr ? earlier.moment : first != nullptr ? first->marked_at : INT64_MAX;
    start.moment = std::min({start.moment, cut_at, offer.until, offer.log->ends_at});
    start.ends_at = std::max(start.ends_at, offer.log->ends_at);
    start.is_doubtful = start.is_doubtful || offer.worth == LogWorth::doubtful;
    start.is_older = start.is_older || !offer.counts();
  }
  return start;
}

// One epoch activates all slots, so a second power cut finds either all of them started, or none.
std::optional<IntentionEntry> LogPlanner::first_barrier(Micros now) const {
  const protocol::LogStart& start = ring_.stop().append_logs.start();
  IntentionEntry entry{.runs = {}, .planned_on = ring_.ranges_version()};
  for (const LogSource& source : start.sources) {
    if (seals_.report_of(source.reader, now)->old_logs.loaded_for != start.id) return std::nullopt;
    append_run(entry.runs, source.first, source.last, {source.reader});
  }
  return entry;
}

}  // namespace chainring::coordinator
