#include "coordinator/state/holdouts.h"

#include <algorithm>
#include <set>
#include <utility>

namespace chainring::coordinator {

std::vector<Holdouts::Name>::const_iterator Holdouts::position_of(std::string_view name) const {
  return std::lower_bound(names_.begin(), names_.end(), name,
                          [](const Name& held, std::string_view wanted) { return held.name < wanted; });
}

std::optional<Holdouts::Reason> Holdouts::reason_of(std::string_view name) const {
  const auto at = position_of(name);
  return at != names_.end() && at->name == name ? std::optional(at->reason) : std::nullopt;
}

void Holdouts::hold(std::string_view name, Reason reason, const Members& members) {
  release(name);
  names_.insert(position_of(name), {std::string(name), reason, ++last_number_});
  if (names_.size() <= kHoldoutsMax) return;
  names_.erase(std::ranges::min_element(
      names_, {}, [&](const Name& held) { return std::pair(members.newest(held.name) != nullptr, held.number); }));
}

void Holdouts::release(std::string_view name) {
  if (const auto at = position_of(name); at != names_.end() && at->name == name) names_.erase(at);
}

void Holdouts::begin_with_outsiders(const Members& members) {
  *this = Holdouts();
  has_begun_ = true;
  std::set<std::string_view> placed;
  for (const Member& member : members) {
    if (member.placed) placed.insert(member.listed.name);
  }
  for (const Member& member : members) {
    if (!placed.contains(member.listed.name)) hold(member.listed.name, Reason::unknown, members);
  }
}

}  // namespace chainring::coordinator
