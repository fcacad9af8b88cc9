#include "coordinator/state/reshard.h"

#include "base/text.h"
#include "base/utf8.h"
#include "coordinator/state/refusal.h"

namespace chainring::coordinator {
namespace {

std::string text_of(const ReshardEntry& entry) {
  switch (entry.verb) {
    case ReshardVerb::add:
      return concat("add ", entry.name);
    case ReshardVerb::remove:
      return concat("remove ", entry.name);
    case ReshardVerb::weight:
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

}  // namespace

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
      if (member == nullptr) return unknown_node(entry.name);
      if (!member->placed) return refused(concat("node '", entry.name, "' is not in the ring"));
      if (!member->dropped_from_target && members.placed_count() == 1) {
        return refused(concat("node '", entry.name, "' is the last of the ring: add another one first, or stop the ",
                              "cluster with RING SHUTDOWN"));
      }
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
  }
  return refused("unknown change of the ring");
}

bool Reshard::apply(const ReshardEntry& entry, Members& members, uint32_t& copies) {
  begin_change(entry, members, copies);
  Member* const member = members.newest(entry.name);
  switch (entry.verb) {
    case ReshardVerb::add:
    case ReshardVerb::remove:
      member->placed = entry.verb == ReshardVerb::add;
      break;
    case ReshardVerb::weight:
      member->listed.weight = entry.value;
      member->weight_overridden = true;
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

// Requests that arrive during a change become a part of it, and are undone with it.
void Reshard::begin_change(const ReshardEntry& entry, const Members& members, uint32_t copies) {
  const std::string text = text_of(entry);
  if (text.empty()) return;
  if (change_.text.empty() || change_.undo_copies == 0) {
    change_ = {text, {}, copies};
  } else {
    append_text(change_.text, kPartSeparator, text);
    keep_latest(change_.text);
  }
  const Member* const named = members.newest(entry.name);
  const bool known = std::any_of(change_.undo.begin(), change_.undo.end(),
                                 [&](const RingChange::Undo& before) { return before.name == entry.name; });
  if (named == nullptr || known) return;
  change_.undo.push_back({entry.name, named->placed, named->weight_overridden, named->listed.weight});
}

void Reshard::undo_change(Members& members, uint32_t& copies) {
  for (const RingChange::Undo& before : change_.undo) {
    Member* const member = members.newest(before.name);
    if (member == nullptr) continue;
    member->placed = before.placed;
    member->weight_overridden = before.weight_overridden;
    member->listed.weight = before.weight;
  }
  copies = change_.undo_copies;
  change_ = {concat("undo ", change_.text), {}, 0};
  paused_ = false;
}

}  // namespace chainring::coordinator
