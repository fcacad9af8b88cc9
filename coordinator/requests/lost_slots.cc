#include "coordinator/requests/lost_slots.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>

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

// The parsed arguments of SERVE-EMPTY.
struct LossDeclaration {
  Slots slots;
  std::set<std::string_view> gone;
};

Result<LossDeclaration> parse_declaration(std::span<const std::string_view> args) {
  LossDeclaration declaration;
  size_t at = 0;
  for (; at < args.size() && !equals_ignoring_case(args[at], "gone"); ++at) {
    const std::optional<SlotRange> range = parse_slots(args[at]);
    if (!range) return refused(concat("'", args[at].substr(0, 64), "' is not a slot or first-last, as in 0-5460"));
    for (uint32_t slot = range->first; slot <= range->last; ++slot) declaration.slots.set(slot);
  }
  if (at < args.size()) {
    if (at + 1 == args.size()) return refused("GONE must be followed by node names");
    declaration.gone.insert(args.begin() + static_cast<ptrdiff_t>(at) + 1, args.end());
  }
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

}  // namespace

std::string lost_json(const RingState& ring, const LeaseBook& leases, Micros now) {
  LostReport report;
  std::map<MemberId, uint32_t> holders;  // with the number of these slots that each held
  for (const TableRange& range : ring.ranges()) {
    if (!stands_still(ring, leases, range, now)) continue;
    const bool is_saved = ring.stop().has_unsealed_log(range);
    const bool is_lost = !is_saved && ring.members().all_gone(basis(range));
    report.slots += slot_count(range);
    if (is_lost) report.lost += slot_count(range);
    report.chains.push_back({range.first, range.last, range.epoch, is_lost, std::nullopt, basis(range)});
    if (is_saved) report.chains.back().saved = true;
    for (const MemberId id : basis(range)) holders[id] += slot_count(range);
  }
  for (const auto& [id, slots] : holders) {
    const Member* holder = ring.member(id);
    if (holder == nullptr) continue;
    const Millis lapsed_ms = std::max<Micros>(0, now - leases.ends(id)) / kMicrosPerMilli;
    report.members.push_back({id, holder->listed.name, holder->listed.host, holder->listed.port,
                              holder->gone() ? "gone" : "absent", slots, lapsed_ms});
  }
  return json_of(report);
}

Result<ServeEmptyEntry> plan_serve_empty(const RingState& ring, const LeaseBook& leases, Micros now,
                                         std::span<const std::string_view> args) {
  Result<LossDeclaration> declaration = parse_declaration(args);
  if (!declaration.ok()) return declaration.status();
  if (ring.ranges().empty()) return refused("there is no ring yet, so no slots are lost");
  if (ring.stop().saves) return refused("the cluster was shut down gracefully: start its nodes first");
  if (ring.stopped())
    return refused("the cluster was shut down gracefully without saving: it restarts empty by itself");
  ServeEmptyEntry entry;
  entry.planned_at = ring.last_epoch();
  std::set<MemberId> given_up;
  std::set<std::string_view> unknown = declaration->gone;
  Slots unsaved = declaration->slots;
  for (const TableRange& part : parts_of(ring, declaration->slots)) {
    if (ring.stop().has_unsealed_log(part)) {  // it is sealed and loaded when its members are gone [crash-seal]
      for (uint32_t slot = part.first; slot <= part.last; ++slot) unsaved.reset(slot);
    }
    for (const MemberId id : basis(part)) {
      const Member* holder = ring.member(id);
      if (holder == nullptr) continue;
      unknown.erase(holder->listed.name);
      const bool declared_gone = declaration->gone.contains(holder->listed.name);
      if (const std::string why = objection(ring, leases, now, *holder, declared_gone); !why.empty()) {
        return refused(concat(not_lost_text(part.first, part.last), ": ", why));
      }
      if (!holder->gone()) given_up.insert(id);
    }
  }
  if (!unknown.empty()) return refused(concat("no node '", *unknown.begin(), "' held any of these slots"));
  entry.gone.assign(given_up.begin(), given_up.end());
  if (unsaved.none()) {
    if (given_up.empty()) return refused("these slots are not lost: they are about to be loaded from saved files");
    return entry;
  }
  entry.runs = chains_from_empty(ring, leases, now, unsaved);
  if (entry.runs.empty()) {
    return refused("no node is available to serve them: start one, and add it with RING ADD if it is new");
  }
  return entry;
}

}  // namespace chainring::coordinator
