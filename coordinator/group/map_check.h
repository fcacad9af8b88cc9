// Notices that the coordinators' directories have been put back to an earlier state [newer-map-refused]. A new node
// process then has a cluster map on its disk that these coordinators cannot have given to it.
//
// Comparing it with the present version would not be enough, because that version goes on rising. A node that this
// leader has not heard yet can only have maps from before the leadership.
//
// A newer revision of the users is refused too. The refused node marks its file, so the refusal lasts until a recovery,
// whichever version the coordinators reach. The map of a later generation is not marked, because its own coordinators
// may still return.
//
// Volatile and pure. Thread-safety: none; one owner. Limits: kNamesMax names.
#pragma once

#include <set>
#include <string>

#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

class MapCheck {
 public:
  static constexpr size_t kNamesMax = 4 * kMembersMax;

  // The cluster map has this version at the beginning of the term.
  explicit MapCheck(TableVersion inherited) : inherited_(inherited) {}

  // The leader sends its cluster maps to a process with this name.
  void on_heard(const std::string& node, TableVersion version) {
    if (heard_.size() >= kNamesMax) *this = MapCheck(version);
    heard_.insert(node);
  }

  // Whether coordinators whose map now has this version cannot have given the node its kept map. REQUIRES: that map is
  // from their cluster.
  [[nodiscard]] bool is_unknown(const std::string& node, const protocol::KeptMap& kept, TableVersion version) const {
    if (kept.version >> kGenerationShift < version >> kGenerationShift) return false;  // a recovery has replaced it
    return kept.is_refused || kept.version > (heard_.contains(node) ? version : inherited_);
  }

 private:
  TableVersion inherited_;
  std::set<std::string> heard_;
};

}  // namespace chainring::coordinator
