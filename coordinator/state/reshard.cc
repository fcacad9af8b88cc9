#include "coordinator/state/reshard.h"

#include <map>
#include <set>
#include <utility>

#include "base/settings/worker_name.h"
#include "base/text.h"
#include "base/utf8.h"
#include "coordinator/state/refusal.h"

namespace chainring::coordinator {
namespace {

std::string text_of(const ReshardEntry& entry) {
  switch (entry.verb) {
    case ReshardVerb::add:
    case ReshardVerb::add_workers:
      return concat("add ", entry.name);
    case ReshardVerb::remove:
    case ReshardVerb::remove_former:
    case ReshardVerb::remove_workers:
      return concat("remove ", entry.name);
    case ReshardVerb::weight:
    case ReshardVerb::weight_workers:
      return concat("weight ", entry.name, " ", entry.value);
    case ReshardVerb::copies:
      return concat("copies ", entry.value);
    default:
      return {};
  }
}

constexpr std::string_view kPartSeparator = ", ";
constexpr std::string_view kOmittedParts = "..., ";

// A change that does not end can collect any number of requests, and its text is in every snapshot and status.
void keep_latest(std::string& text) {
  if (text.size() <= kChangeTextBytesMax) return;
  const size_t end = text.find(kPartSeparator, text.size() - (kChangeTextBytesMax - kOmittedParts.size()));
  const size_t kept = std::min(end, text.rfind(kPartSeparator)) + kPartSeparator.size();
  text.replace(0, kept, kOmittedParts);
}

Status unknown_node(std::string_view requested, std::string_view advice = "") {
  return refused(concat("no node '", printable(requested.substr(0, 128)), "' has registered", advice,
                        "; RING STATUS lists the members"));
}

// A node can only be added after it has registered.
Status unknown_new_node(std::string_view name) {
  return unknown_node(
      name, concat(": start it with --name ", printable(name.substr(0, 128)), " and the coordinators' addresses"));
}

Status last_of_ring(std::string_view name) {
  return refused(concat("node '", name,
                        "' is the last of the ring: add another one first, or stop the cluster with RING SHUTDOWN"));
}

// One request for each member that the entry concerns, or the entry itself if it is not for workers. The node may have
// run as one process before, whose member has the node's own name. That member is weighted and removed together with
// the workers, and it is removed when they are added, because they replace it.
std::vector<ReshardEntry> parts_of(const ReshardEntry& entry, const Members& members) {
  const bool adds = entry.verb == ReshardVerb::add_workers;
  const bool removes = entry.verb == ReshardVerb::remove_workers;
  if (!adds && !removes && entry.verb != ReshardVerb::weight_workers) return {entry};
  const ReshardVerb verb = adds ? ReshardVerb::add : removes ? ReshardVerb::remove : ReshardVerb::weight;
  std::set<std::string> names;
  for (const Member& member : members) {
    const auto number = static_cast<uint32_t>(worker_number(member.listed.name, entry.name));
    const bool belongs = adds ? number != 0 && number <= entry.value : number != 0 || member.listed.name == entry.name;
    if (belongs && !member.gone()) names.insert(member.listed.name);
  }
  std::vector<ReshardEntry> parts;
  parts.reserve(names.size());
  for (const std::string& name : names) parts.push_back({verb, name, entry.value});
  if (adds && !parts.empty()) parts.push_back({ReshardVerb::remove, entry.name});
  return parts;
}

bool is_removed_as_gone(const Member& member, const ReshardEntry& entry) {
  const std::string& name = member.listed.name;
  return member.gone() && member.placed &&
         (name == entry.name || (entry.value != 0 && worker_number(name, entry.name) != 0));
}

}  // namespace

// A member that is gone may be from before its node moved to another host. So its host counts only if all are gone.
std::vector<std::string> absent_parents(const Members& members) {
  WorkersByName workers;
  std::map<std::string_view, std::map<int, const Member*>> newest_by_parent;
  for (const Member& member : members) {
    workers.add(member.listed.name, std::nullopt);
    if (const auto worker = parse_worker_name(member.listed.name))
      newest_by_parent[worker->parent][worker->number] = &member;
  }
  std::vector<std::string> parents;
  for (auto& [parent, newest] : newest_by_parent) {
    const Member* const single = members.newest(parent);
    if (single != nullptr && (single->placed || single->is_there())) newest[0] = single;
    if (std::ranges::any_of(newest, [](const auto& one) { return one.second->is_there(); })) continue;
    const bool are_all_gone = std::ranges::all_of(newest, [](const auto& one) { return one.second->gone(); });
    for (const auto& [number, member] : newest) {
      if (are_all_gone || !member->gone()) workers.add_host(parent, member->listed.failure_host);
    }
    if (workers.has_workers(parent)) parents.emplace_back(parent);
  }
  return parents;
}

ReshardEntry for_workers(ReshardEntry entry, const Members& members, uint32_t workers) {
  if (workers == 0 && std::ranges::count(absent_parents(members), entry.name) == 0) return entry;
  if (entry.verb == ReshardVerb::add && workers != 0) {
    entry.verb = ReshardVerb::add_workers;
    entry.value = workers;
  }
  if (entry.verb == ReshardVerb::remove) entry.verb = ReshardVerb::remove_workers;
  if (entry.verb == ReshardVerb::weight) entry.verb = ReshardVerb::weight_workers;
  return entry;
}

ReshardEntry for_gone_node(ReshardEntry entry, const Members& members) {
  if (entry.verb != ReshardVerb::remove && entry.verb != ReshardVerb::remove_workers) return entry;
  const auto is_listed = [&](const ReshardEntry& part) { return members.newest(part.name) != nullptr; };
  if (std::ranges::any_of(parts_of(entry, members), is_listed)) return entry;
  entry.value = entry.verb == ReshardVerb::remove_workers ? 1 : 0;
  entry.verb = ReshardVerb::remove_gone;
  return entry;
}

// The request is allowed if it is for one worker at least. Otherwise it is refused for the reason of the first one.
Status Reshard::check_workers(const ReshardEntry& entry, const Members& members) const {
  const std::vector<ReshardEntry> parts = parts_of(entry, members);
  if (parts.empty()) return unknown_node(entry.name);
  if (entry.verb == ReshardVerb::remove_workers) {
    const auto placed = static_cast<size_t>(std::ranges::count_if(parts, [&](const ReshardEntry& part) {
      const Member* const member = members.newest(part.name);
      return member->placed && !member->dropped_from_target;
    }));
    if (placed > 0 && placed == members.placed_count()) return last_of_ring(entry.name);
  }
  const auto is_allowed = [&](const ReshardEntry& part) { return check(part, members).ok(); };
  return std::ranges::any_of(parts, is_allowed) ? Status() : check(parts.front(), members);
}

Status Reshard::check(const ReshardEntry& entry, const Members& members) const {
  const Member* const member = members.newest(entry.name);
  switch (entry.verb) {
    case ReshardVerb::add:
      if (member == nullptr) return unknown_new_node(entry.name);
      if (member->draining) return refused(concat("node '", entry.name, "' is about to end; start it again first"));
      if (member->dropped_from_target && member->placed) {
        return refused(concat("node '", entry.name, "' is absent; it takes its place again when it comes back"));
      }
      if (member->placed) return refused(concat("node '", entry.name, "' is in the ring already"));
      return {};
    case ReshardVerb::remove:
    case ReshardVerb::remove_former:
      if (member == nullptr) return unknown_node(entry.name);
      if (!member->placed) return refused(concat("node '", entry.name, "' is not in the ring"));
      if (!member->dropped_from_target && members.placed_count() == 1) return last_of_ring(entry.name);
      return {};
    case ReshardVerb::weight:
      if (member == nullptr) return unknown_node(entry.name);
      if (entry.value < 1 || entry.value > kNodeWeightMax) {
        return refused(concat("a weight is a number from 1 to ", kNodeWeightMax, "; 100 is the usual one"));
      }
      return {};
    case ReshardVerb::copies:
      if (entry.value < 1 || entry.value > kCopiesMax) return refused(concat("copies are 1 to ", kCopiesMax));
      return {};
    case ReshardVerb::pause:
      return paused_ ? refused("moving is paused already; RING RESUME goes on") : Status();
    case ReshardVerb::resume:
      return paused_ ? Status() : refused("moving is not paused");
    case ReshardVerb::cancel:
      if (change_.text.empty()) return refused("no change is under way");
      if (change_.undo_copies == 0) return refused("the change is being undone already");
      return {};
    case ReshardVerb::add_workers:
    case ReshardVerb::remove_workers:
    case ReshardVerb::weight_workers:
      return check_workers(entry, members);
    case ReshardVerb::remove_gone: {
      const auto is_named = [&](const Member& one) { return is_removed_as_gone(one, entry); };
      if (std::ranges::none_of(members, is_named)) return unknown_node(entry.name);
      return members.placed_count() == 0 ? last_of_ring(entry.name) : Status();
    }
  }
  return refused("unknown change of the ring");
}

bool Reshard::apply(const ReshardEntry& entry, Members& members, uint32_t& copies) {
  begin_change(entry, copies);
  switch (entry.verb) {
    case ReshardVerb::add:
    case ReshardVerb::remove:
    case ReshardVerb::remove_former:
    case ReshardVerb::weight:
    case ReshardVerb::add_workers:
    case ReshardVerb::remove_workers:
    case ReshardVerb::weight_workers:
      note_decision(entry, members);
      change_members(entry, members);
      break;
    case ReshardVerb::remove_gone:  // what follows is a repair, so there is no change to cancel
      for (Member& member : members) {
        if (!is_removed_as_gone(member, entry)) continue;
        member.placed = false;
        holdouts_.hold(member.listed.name, Holdouts::Reason::removed, members);
      }
      break;
    case ReshardVerb::copies:
      copies = entry.value;
      break;
    case ReshardVerb::pause:
    case ReshardVerb::resume:
      paused_ = entry.verb == ReshardVerb::pause;
      return false;
    case ReshardVerb::cancel:
      undo_change(members, copies);
      break;
  }
  return true;
}

bool Reshard::apply(const ScaleEntry& entry, Members& members, uint32_t copies) {
  bool changed = false;
  for (const ScaleEntry::Step& step : entry.steps) {
    const ReshardEntry request = step.request();
    if (!check(request, members).ok()) continue;
    begin_change(request, copies);
    change_members(request, members);
    changed = true;
  }
  return changed;
}

void Reshard::change_members(const ReshardEntry& entry, Members& members) {
  for (const ReshardEntry& part : parts_of(entry, members)) {
    if (!check(part, members).ok()) continue;
    Member* const member = members.newest(part.name);
    remember_for_undo(*member);
    if (part.verb == ReshardVerb::weight) {
      member->listed.weight = part.value;
      member->weight_overridden = true;
    } else {
      member->placed = part.verb == ReshardVerb::add;
    }
  }
}

// [removal-stands]. The member that a node's workers replace is not held out, because the node stays in the ring.
void Reshard::note_decision(const ReshardEntry& entry, const Members& members) {
  const bool adds = entry.verb == ReshardVerb::add || entry.verb == ReshardVerb::add_workers;
  const bool removes = entry.verb == ReshardVerb::remove || entry.verb == ReshardVerb::remove_workers;
  for (const ReshardEntry& part : parts_of(entry, members)) {
    if (adds) holdouts_.release(part.name);
    if (removes) holdouts_.hold(part.name, Holdouts::Reason::removed, members);
  }
  if (entry.verb == ReshardVerb::remove_workers)
    holdouts_.hold(entry.name, Holdouts::Reason::removed_with_workers, members);
}

// A cancellation has just given the member its place back, or has taken it away [removal-stands].
void Reshard::note_undone(const Member& member, const Members& members) {
  const std::string& name = member.listed.name;
  if (!member.placed) return holdouts_.hold(name, Holdouts::Reason::cancelled, members);
  holdouts_.release(name);
  const std::optional<WorkerName> worker = parse_worker_name(name);
  if (worker && holdouts_.reason_of(worker->parent) == Holdouts::Reason::removed_with_workers)
    holdouts_.release(worker->parent);
}

// Requests that arrive during a change become a part of it, and are undone with it.
void Reshard::begin_change(const ReshardEntry& entry, uint32_t copies) {
  const std::string text = text_of(entry);
  if (text.empty()) return;
  if (change_.text.empty()) done_ = {};
  if (change_.text.empty() || change_.undo_copies == 0) {
    change_ = {text, {}, copies};
  } else {
    append_text(change_.text, kPartSeparator, text);
    keep_latest(change_.text);
  }
}

void Reshard::remember_for_undo(const Member& member) {
  if (std::ranges::count(change_.undo, member.listed.name, &RingChange::Undo::name) != 0) return;
  change_.undo.push_back({member.listed.name, member.placed, member.weight_overridden, member.listed.weight});
}

void Reshard::undo_change(Members& members, uint32_t& copies) {
  done_ = {};
  for (const RingChange::Undo& before : change_.undo) {
    Member* const member = members.newest(before.name);
    if (member == nullptr) continue;
    if (std::exchange(member->placed, before.placed) != before.placed) note_undone(*member, members);
    member->weight_overridden = before.weight_overridden;
    member->listed.weight = before.weight;
  }
  copies = change_.undo_copies;
  change_ = {concat("undo ", change_.text), {}, 0};
  paused_ = false;
}

void Reshard::finish() {
  change_ = {};
  done_ = {};
}

void Reshard::record(const MoveProgress& progress) {
  MoveProgress& known = done_.progress;
  known = {std::max(known.share, progress.share), std::max(known.keys, progress.keys),
           std::max(known.bytes, progress.bytes)};
}

}  // namespace chainring::coordinator
