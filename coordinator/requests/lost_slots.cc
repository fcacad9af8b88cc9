#include "coordinator/requests/lost_slots.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>

#include "base/settings/worker_name.h"
#include "base/text.h"
#include "coordinator/report/json.h"
#include "coordinator/report/reports.h"
#include "coordinator/ring/planner.h"
#include "coordinator/state/refusal.h"
#include "protocol/wire/runs.h"

namespace chainring::coordinator {
namespace {

using protocol::SlotRange;
using protocol::TableRange;

std::string not_lost_text(Slot first, Slot last) {
  return first == last ? concat("slot ", first, " is not lost") : concat("slots ", first, "-", last, " are not lost");
}

std::optional<SlotRange> parse_slots(std::string_view text) {
  const size_t dash = text.find('-');
  const auto first = parse_uint(text.substr(0, dash));
  const auto last = dash == std::string_view::npos ? first : parse_uint(text.substr(dash + 1));
  if (!first || !last || *last < *first || *last >= kSlotCount) return std::nullopt;
  return SlotRange{static_cast<Slot>(*first), static_cast<Slot>(*last)};
}

using NodeNames = std::set<std::string_view>;

// Parses "GONE node ...", or no words at all.
Result<NodeNames> parse_gone(std::span<const std::string_view> args) {
  if (args.empty()) return NodeNames();
  if (!equals_ignoring_case(args[0], "gone")) return refused("only GONE and node names may follow");
  if (args.size() == 1) return refused("GONE must be followed by node names");
  return NodeNames(args.begin() + 1, args.end());
}

// Replaces the name of a node by the names of those of its workers that hold these parts [name-covers-workers].
NodeNames holders_named(const RingState& ring, const std::vector<TableRange>& parts, const NodeNames& given) {
  const std::vector<std::string> parents = absent_parents(ring.members());
  NodeNames holders, named;
  for (const TableRange& part : parts) {
    for (const MemberId id : basis(part)) {
      if (const Member* const holder = ring.member(id)) holders.insert(holder->listed.name);
    }
  }
  for (const std::string_view name : given) {
    const auto is_covered = [&](std::string_view holder) { return name_covers(name, holder, parents); };
    std::ranges::copy_if(holders, std::inserter(named, named.end()), is_covered);
    if (std::ranges::none_of(holders, is_covered)) named.insert(name);
  }
  return named;
}

// The parsed arguments of SERVE-EMPTY.
struct LossDeclaration {
  Slots slots;
  NodeNames gone;
};

Result<LossDeclaration> parse_declaration(std::span<const std::string_view> args) {
  LossDeclaration declaration;
  size_t at = 0;
  for (; at < args.size() && !equals_ignoring_case(args[at], "gone"); ++at) {
    const std::optional<SlotRange> range = parse_slots(args[at]);
    if (!range) return refused(concat("'", args[at].substr(0, 64), "' is not a slot or first-last, as in 0-5460"));
    for (uint32_t slot = range->first; slot <= range->last; ++slot) declaration.slots.set(slot);
  }
  Result<NodeNames> gone = parse_gone(args.subspan(at));
  if (!gone.ok()) return gone.status();
  declaration.gone = *std::move(gone);
  if (declaration.slots.none())
    return refused("name the slots, as in 0-5460; RING LOST lists the slots that are not served");
  return declaration;
}

// The parts of the table that contain these slots.
std::vector<TableRange> parts_of(const RingState& ring, const Slots& slots) {
  std::vector<SlotRange> wanted;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    if (slots.test(slot)) protocol::append_run(wanted, SlotRange{static_cast<Slot>(slot), static_cast<Slot>(slot)});
  }
  std::vector<TableRange> parts;
  for_each_part(ring.ranges(), wanted, [&](Slot first, Slot last, const TableRange& range, const SlotRange&) {
    TableRange& part = parts.emplace_back(range);
    part.first = first;
    part.last = last;
  });
  return parts;
}

// Why the data that `holder` has must not be given up; empty when it may.
std::string objection(const RingState& ring, const LeaseBook& leases, Micros now, const Member& holder,
                      bool declared_gone) {
  const protocol::TableMember& listed = holder.listed;
  if (holder.gone()) return {};
  if (!leases.lapsed(listed.id, now)) {
    const Millis left = (leases.ends(listed.id) - now) / kMicrosPerMilli + 1;
    return concat(listed.name, " (member ", listed.id, ") holds them, and may serve for ", left, " ms or longer");
  }
  if (ring.members().superseded(holder))
    return concat(listed.name, " (member ", listed.id, ") is about to be gone; try again");
  if (declared_gone) return {};
  return concat(listed.name, " (member ", listed.id, " at ", listed.host, ":", listed.port,
                ") is only absent. If its process is frozen or cut off, wait until it reconnects, and the slots keep "
                "their data. If it will never run again, add GONE ",
                listed.name);
}

// Whether a process with this name may be serving.
bool node_has_lease(const RingState& ring, const LeaseBook& leases, Micros now, std::string_view name) {
  const Member* const newest = ring.members().newest(name);
  return newest != nullptr && !newest->gone() && !leases.lapsed(newest->listed.id, now);
}

// Whether a start waits for the node of this member, because that node has its append-only log and does not run.
bool is_log_awaited(const RingState& ring, const LeaseBook& leases, Micros now, const Member& holder) {
  const AppendLogNote* const note = ring.stop().append_logs.of(holder.listed.id);
  return note != nullptr && note->status.state != protocol::LogState::off && !note->is_given_up &&
         !node_has_lease(ring, leases, now, holder.listed.name);
}

// The members of these parts that the operator's names give up, by ascending id. The error says why one of the members
// may still have the data.
Result<std::vector<MemberId>> members_to_give_up(const RingState& ring, const LeaseBook& leases, Micros now,
                                                 const std::vector<TableRange>& parts, const NodeNames& given) {
  const NodeNames gone = holders_named(ring, parts, given);
  std::set<MemberId> given_up;
  NodeNames unknown = gone;
  for (const TableRange& part : parts) {
    for (const MemberId id : basis(part)) {
      const Member* holder = ring.member(id);
      if (holder == nullptr) continue;
      unknown.erase(holder->listed.name);
      const bool declared_gone = gone.contains(holder->listed.name);
      if (const std::string why = objection(ring, leases, now, *holder, declared_gone); !why.empty()) {
        return refused(concat(not_lost_text(part.first, part.last), ": ", why));
      }
      if (!holder->gone() || (declared_gone && is_log_awaited(ring, leases, now, *holder))) given_up.insert(id);
    }
  }
  if (!unknown.empty()) return refused(concat("no node '", *unknown.begin(), "' held any of these slots"));
  return std::vector<MemberId>(given_up.begin(), given_up.end());
}

// Refuses unless the operator has named every node that does not run and may have a log of these parts.
Status check_awaited_logs(const RingState& ring, const LeaseBook& leases, Micros now,
                          const std::vector<TableRange>& parts, const NodeNames& given) {
  const NodeNames gone = holders_named(ring, parts, given);
  std::set<MemberId> members;
  for (const TableRange& part : parts) members.insert(part.chain.begin(), part.chain.end());
  for (const MemberId id : members) {
    const Member& holder = *ring.member(id);
    if (gone.contains(holder.listed.name) || !is_log_awaited(ring, leases, now, holder)) continue;
    return refused(concat(holder.listed.name, " does not run, and may have the latest log. Start it. If it will never ",
                          "run again, add GONE ", holder.listed.name));
  }
  return {};
}

bool no_log_counts(const std::optional<LogWaitReport>& logs) { return logs && logs->state == LogWaitState::stuck; }

// Whether the range is loaded by itself once its members are gone [crash-seal, logs-together].
bool is_on_disk(const RingState& ring, const TableRange& range, const std::optional<LogWaitReport>& logs) {
  const protocol::Seal* const seal = ring.stop().seal_of(range);
  if (seal == nullptr) return ring.stop().has_unsealed_log(range);
  const bool is_being_started = range.next_epoch != seal->held;
  return ring.stop().append_logs.any_of(range.chain) && (is_being_started || !no_log_counts(logs));
}

}  // namespace

std::string lost_json(const RingState& ring, const LeaseBook& leases, Micros now,
                      const std::optional<LogWaitReport>& logs, const KeptBook& kept) {
  LostReport report;
  for (const IntendedRun& run : kept_offers(ring, leases, now, logs, kept)) {
    if (!report.kept) report.kept.emplace();
    report.kept->push_back({run.first, run.last, ring.member(run.chain.front())->listed.name});
  }
  report.log_wait = logs;
  std::map<MemberId, uint32_t> holders;  // with the number of these slots that each held
  for (const TableRange& range : ring.ranges()) {
    if (!stands_still(ring, leases, range, now)) continue;
    const bool is_saved = is_on_disk(ring, range, logs);
    const bool is_lost = !is_saved && ring.members().all_gone(basis(range));
    report.slots += slot_count(range);
    if (is_lost) report.lost += slot_count(range);
    report.chains.push_back({range.first, range.last, range.epoch, is_lost, std::nullopt, basis(range)});
    if (is_saved) report.chains.back().saved = true;
    if (ring.stop().append_logs.any_of(range.chain)) report.chains.back().logged = true;
    for (const MemberId id : basis(range)) holders[id] += slot_count(range);
  }
  for (const auto& [id, slots] : holders) {
    const Member* holder = ring.member(id);
    if (holder == nullptr) continue;
    const Millis lapsed_ms = std::max<Micros>(0, now - leases.ends(id)) / kMicrosPerMilli;
    report.members.push_back({id, holder->listed.name, holder->listed.host, holder->listed.port,
                              holder->gone() ? NodeState::gone : NodeState::absent, slots, lapsed_ms});
  }
  if (auto names = absent_keepers(ring); report.slots > 0 && !names.empty()) report.may_have_kept = std::move(names);
  if (auto names = absent_parents(ring.members()); report.slots > 0 && !names.empty())
    report.with_workers = std::move(names);
  return json_of(report);
}

Result<ServeEmptyEntry> plan_serve_empty(const RingState& ring, const LeaseBook& leases, Micros now,
                                         std::span<const std::string_view> args,
                                         const std::optional<LogWaitReport>& logs) {
  Result<LossDeclaration> declaration = parse_declaration(args);
  if (!declaration.ok()) return declaration.status();
  if (ring.ranges().empty()) return refused("there is no ring yet, so no slots are lost");
  if (ring.stop().saves) return refused("the cluster was shut down gracefully: start its nodes first");
  if (ring.stopped())
    return refused("the cluster was shut down gracefully without saving: it restarts empty by itself");
  const std::vector<TableRange> parts = parts_of(ring, declaration->slots);
  Result<std::vector<MemberId>> given_up = members_to_give_up(ring, leases, now, parts, declaration->gone);
  if (!given_up.ok()) return given_up.status();
  ServeEmptyEntry entry;
  entry.planned_at = ring.last_epoch();
  entry.gone = *std::move(given_up);
  Slots unsaved = declaration->slots;
  bool has_logs = false;
  for (const TableRange& part : parts) {
    if (!is_on_disk(ring, part, logs)) continue;
    has_logs = has_logs || ring.stop().append_logs.any_of(part.chain);
    for (uint32_t slot = part.first; slot <= part.last; ++slot) unsaved.reset(slot);
  }
  if (unsaved.none()) {
    if (!entry.gone.empty()) return entry;
    return refused(has_logs ? "these slots are not lost: they wait for their append-only logs; see RING SERVE-OLDER"
                            : "these slots are not lost: they are about to be loaded from saved files");
  }
  entry.runs = chains_from_empty(ring, leases, now, unsaved);
  if (entry.runs.empty()) {
    return refused("no node is available to serve them: start one, and add it with RING ADD if it is new");
  }
  return entry;
}

Result<ServeOlderEntry> plan_serve_older(const RingState& ring, const LeaseBook& leases, Micros now,
                                         std::span<const std::string_view> args,
                                         const std::optional<LogWaitReport>& logs) {
  const Result<NodeNames> gone = parse_gone(args);
  if (!gone.ok()) return gone.status();
  if (ring.stopped()) return refused("the cluster was shut down gracefully: start its nodes first");
  for (const std::string_view name : *gone) {
    if (node_has_lease(ring, leases, now, name)) return refused(concat(name, " has a lease, so it is not gone"));
  }
  std::vector<TableRange> parts;
  std::set<MemberId> members;
  for (const TableRange& range : ring.ranges()) {
    if (!ring.stop().append_logs.any_of(range.chain) || !stands_still(ring, leases, range, now)) continue;
    parts.push_back(range);
    members.insert(range.chain.begin(), range.chain.end());
  }
  if (parts.empty()) return refused("no slot waits for an append-only log; RING LOST lists the slots that stand still");
  Result<std::vector<MemberId>> given_up = members_to_give_up(ring, leases, now, parts, *gone);
  if (!given_up.ok()) return given_up.status();
  if (Status named = check_awaited_logs(ring, leases, now, parts, *gone); !named.ok()) return named;
  if (given_up->empty()) {
    if (!logs || !no_log_counts(logs)) return refused("these slots need no older log: they are about to be loaded");
    if (logs->in_no_log == logs->slots)
      return refused("no running node has a log of these slots; RING SERVE-EMPTY serves them without their keys");
  }
  return ServeOlderEntry{{members.begin(), members.end()}, *std::move(given_up)};
}

std::vector<IntendedRun> kept_offers(const RingState& ring, const LeaseBook& leases, Micros now,
                                     const std::optional<LogWaitReport>& logs, const KeptBook& kept) {
  const auto runs_again = [&](MemberId id) { return node_has_lease(ring, leases, now, ring.member(id)->listed.name); };
  const bool has_older_logs = logs && no_log_counts(logs) && logs->in_no_log < logs->slots;
  std::vector<IntendedRun> offers;
  for (const TableRange& range : ring.ranges()) {
    if (range.chain.empty() || !stands_still(ring, leases, range, now)) continue;
    if ((has_older_logs || is_on_disk(ring, range, logs)) && std::ranges::any_of(range.chain, runs_again)) continue;
    for (const IntendedRun& run : kept.latest(range, leases, now)) append_run(offers, run.first, run.last, run.chain);
  }
  return offers;
}

Result<ServeKeptEntry> plan_serve_kept(const RingState& ring, const LeaseBook& leases, Micros now,
                                       std::span<const std::string_view> args, std::vector<IntendedRun> offers) {
  const Result<NodeNames> gone = parse_gone(args);
  if (!gone.ok()) return gone.status();
  Slots slots;
  for (const IntendedRun& run : offers) {
    for (uint32_t slot = run.first; slot <= run.last; ++slot) slots.set(slot);
  }
  const std::vector<TableRange> parts = parts_of(ring, slots);
  Result<std::vector<MemberId>> given_up = members_to_give_up(ring, leases, now, parts, *gone);
  if (!given_up.ok()) return given_up.status();
  if (Status named = check_awaited_logs(ring, leases, now, parts, *gone); !named.ok()) return named;
  ServeKeptEntry entry;
  entry.planned_at = ring.last_epoch();
  entry.gone = *std::move(given_up);
  entry.runs = std::move(offers);
  return entry;
}

}  // namespace chainring::coordinator
