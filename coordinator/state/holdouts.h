// The names of the nodes that `join yes` must not add, until an operator has added them [removal-stands].
//
// Neither the releases without `join` nor the cluster map that a recovery starts from remember removals. So at an
// upgrade from such a release and at a recovery, all known nodes without a place count as removed. For the upgrade,
// this happens at the first log entry of the new release. That is the same entry at every coordinator, whereas their
// snapshots are from different moments [deterministic-apply].
//
// Replicated, pure and deterministic. Thread-safety: none; one owner.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coordinator/state/members.h"

namespace chainring::coordinator {

// Beyond this number, the oldest name is forgotten that no member has. So a node that keeps running is never forgotten.
inline constexpr size_t kHoldoutsMax = kMembersMax;

class Holdouts {
 public:
  // Snapshots store these numbers.
  enum class Reason : uint8_t {
    removed = 1,
    removed_with_workers = 2,  // the name is that of a node with workers, and need not be a member's
    cancelled = 3,             // an operator has cancelled the change that added it
    unknown = 4,               // it was outside the ring at an upgrade or a recovery, and may have been removed
  };

  // Returns nullopt for a name that is not held out.
  [[nodiscard]] std::optional<Reason> reason_of(std::string_view name) const;
  [[nodiscard]] size_t size() const { return names_.size(); }
  // False while the log has only entries of releases that did not remember removals.
  [[nodiscard]] bool has_begun() const { return has_begun_; }

  void hold(std::string_view name, Reason reason, const Members& members);
  void release(std::string_view name);
  // Replaces all names by those of the members that have no place in the ring.
  void begin_with_outsiders(const Members& members);

  void fields(auto& a) { a(has_begun_, last_number_, names_); }

 private:
  struct Name {
    std::string name;
    Reason reason = Reason::unknown;
    uint64_t number = 0;  // an older name has a lower one
    void fields(auto& a) { a(name, reason, number); }
  };
  [[nodiscard]] std::vector<Name>::const_iterator position_of(std::string_view name) const;

  bool has_begun_ = false;
  uint64_t last_number_ = 0;
  std::vector<Name> names_;  // by ascending name
};

}  // namespace chainring::coordinator
