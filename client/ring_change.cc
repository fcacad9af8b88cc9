#include "client/ring_change.h"

#include <algorithm>

#include "base/settings/worker_name.h"
#include "base/text.h"
#include "protocol/command/words.h"

namespace chainring::client {
namespace {

constexpr std::string_view kUndo = "undo ";

std::string_view verb(RingChange::Kind kind) {
  switch (kind) {
    case RingChange::Kind::add:
      return "add";
    case RingChange::Kind::remove:
      return "remove";
    case RingChange::Kind::weight:
      return "weight";
    case RingChange::Kind::copies:
      break;
  }
  return "copies";
}

bool has_number(RingChange::Kind kind) { return kind == RingChange::Kind::weight || kind == RingChange::Kind::copies; }

bool is_out(const StatusReport::Member& member) {
  const bool is_dead = member.state == NodeState::absent && !member.placed;
  return member.state == NodeState::gone || ((member.state == NodeState::joining || is_dead) && member.slots == 0);
}

// The incarnations of a node and of its workers. The leader does not know that members are workers when none of them
// runs, so then their names decide.
std::vector<const StatusReport::Member*> members_named(const StatusReport& report, const std::string& name) {
  std::vector<const StatusReport::Member*> named, alike;
  for (const auto& member : report.members) {
    if (member.name == name || member.worker_of == name) named.push_back(&member);
    if (member.state == NodeState::absent && worker_number(member.name, name) != 0) alike.push_back(&member);
  }
  return named.empty() ? alike : named;
}

}  // namespace

std::string RingChange::text() const {
  std::string text(verb(kind));
  if (!name.empty()) append_text(text, ' ', name);
  if (has_number(kind)) append_text(text, ' ', number);
  return text;
}

std::vector<std::string> RingChange::words() const {
  std::vector<std::string> words{to_upper(verb(kind))};
  if (!name.empty()) words.push_back(name);
  if (has_number(kind)) words.push_back(std::to_string(number));
  return words;
}

bool is_in_effect(const RingChange& change, const StatusReport& report) {
  if (change.kind == RingChange::Kind::copies) return report.copies == change.number;
  const std::vector<const StatusReport::Member*> named = members_named(report, change.name);
  if (change.kind == RingChange::Kind::remove) {
    return std::all_of(named.begin(), named.end(), [](const auto* member) { return is_out(*member); });
  }
  return std::any_of(named.begin(), named.end(), [&](const auto* member) {
    return change.kind == RingChange::Kind::add ? member->state == NodeState::up
                                                : member->state != NodeState::gone && member->weight == change.number;
  });
}

bool is_under_way(const RingChange& change, const ReshardReport& report) {
  return !report.idle() && is_part_of(change, report.change);
}

bool is_part_of(const RingChange& change, std::string_view named) {
  if (named.starts_with(kUndo)) named.remove_prefix(kUndo.size());
  return std::ranges::count(protocol::split_words(named, ','), change.text()) > 0;
}

std::string idle_node(const StatusReport& report, const std::vector<std::string>& nodes) {
  for (const std::string& name : nodes) {
    int64_t idle = 0, workers = 1;
    // Another incarnation is still in the ring; the node takes its old places by itself.
    bool has_older_incarnation = false;
    for (const StatusReport::Member* const member : members_named(report, name)) {
      if (member->state == NodeState::gone) continue;
      workers = std::max(workers, member->workers.value_or(1));
      if (is_out(*member) && member->lease_ms > 0) {
        ++idle;
      } else {
        has_older_incarnation = true;
      }
    }
    if (idle >= workers && !has_older_incarnation) return name;
  }
  return "";
}

}  // namespace chainring::client
