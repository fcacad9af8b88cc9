// Decides which chain each slot should have: virtual nodes, preference lists and the target (docs/architecture.md,
// "Placement").
//
// The same input gives the same output on every machine. It also gives the same output in every version of the program,
// unless a golden file in tests/ring changes. Only the leading coordinator calls target_table(). It replicates the
// result, so the other coordinators do not compute it again.
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace chainring::ring {

using Chain = std::vector<MemberId>;  // head first

struct Candidate {
  MemberId id = kNoMember;
  std::string name;  // its virtual nodes are hashed from it, so a new incarnation keeps its places on the ring
  std::string host;  // failure domains [copies-apart]
  std::string zone;
  uint32_t weight = 100;
  std::string node = {};  // the name of the node whose worker it is; empty: its own name

  [[nodiscard]] std::string_view node_name() const { return node.empty() ? name : node; }
};

inline constexpr uint32_t kVirtualNodesPerWeight100 = 256;
inline constexpr uint32_t kWeightMax = kNodeWeightMax;  // a greater weight has no more virtual nodes than this one
inline constexpr uint32_t kSlotsPerGroup = 16;  // neighbouring slots share a point; ring/groups.h may join groups
inline constexpr uint32_t kGroupCount = kSlotCount / kSlotsPerGroup;

// XXH3 of the name (or of "slots") followed by the number as four bytes, little-endian.
[[nodiscard]] uint64_t virtual_node_point(std::string_view name, uint32_t number);
[[nodiscard]] uint64_t group_point(uint32_t group);

// The preference list of each group of slots: all candidates (as their indices in `candidates`), in the order of a
// clockwise walk from the group's point. Where two points are equal the name decides.
[[nodiscard]] std::vector<std::vector<uint32_t>> preference_lists(std::span<const Candidate> candidates);

// The length of all chains: `copies`, or the number of nodes if that is less. The workers of a node count as one
// [copies-apart].
[[nodiscard]] uint32_t chain_length(std::span<const Candidate> candidates, uint32_t copies);

// The target table: one chain for each slot, computed from the members and the table in force. Slots keep their members
// while these are candidates, within their bounds and in distinct failure domains. Slots that must move go to members
// below their bounds, then to the first member of the preference list that has room, by whole runs where possible.
// Heads are balanced by the order within chains. Loads stay within one slot or 3 % of their fair share by weight.
// Chains have chain_length() members, so that one node never holds two copies. It takes a few milliseconds with ten
// members, and half a second with a thousand. `in_force` is empty (nothing is placed yet) or has kSlotCount chains. Ids
// in it that are no candidates belong to members that are gone. REQUIRES: copies >= 1; candidate ids and names
// distinct; weights > 0.
//
// With `home`, slot 0 has that fraction of all bytes. It then keeps its members as far as the failure domains allow,
// and these get fewer other slots, so that bytes follow the weights [home-is-pinned].
[[nodiscard]] std::vector<Chain> target_table(std::span<const Candidate> candidates, uint32_t copies,
                                              std::span<const Chain> in_force, std::optional<double> home = {});

// The difference between the table in force and the target, for one slot.
struct Move {
  Slot slot;
  Chain from;
  Chain to;
};
// The plan from one table to another: all slots whose chains differ, in slot order. REQUIRES: both have kSlotCount
// chains.
[[nodiscard]] std::vector<Move> plan(std::span<const Chain> in_force, std::span<const Chain> target);

}  // namespace chainring::ring
