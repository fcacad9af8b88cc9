// What happens to a cluster with append-only logs. PowerCuts plays these episodes.
//
// Thread-safety: plain values.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

namespace chainring::sim {

enum class Episode : uint8_t {
  cut,              // the power of all hosts fails, at once or a little apart
  cut_in_start,     // it fails again before the cluster serves, or at the moment when it does
  cut_in_pass,      // it fails while a log is rewritten, or just when its earlier files are removed
  cut_in_move,      // it fails while slots are copied to other nodes
  cut_in_shutdown,  // it fails when only some nodes have saved
  frozen_member,    // one node is frozen while all other hosts crash
  chain_lost,       // the members of one chain crash, and the other nodes go on
  bad_disk,         // one disk is slow or full, or fails to sync
  spoilt_disk,      // after a power cut, one disk is empty or damaged
  left_behind,      // the only log that is left belongs to a node that the chains went on without
  logs_behind,      // the only logs that are left had fallen behind
  old_disks,        // all disks are put back from a backup
  switched_on,      // the logs are switched off and on while the cluster serves
  moving_keys,      // some chains crash while a new placement rule moves keys
  cut_in_barrier,   // the power fails while a chain changes, or just when it has changed
  syncs_switched,   // it fails while appendfsync is switched, or just when CONFIG SET has answered
  disks_hang,       // it fails when the disks of all nodes have begun to hang, one after the other
};
// It and the later ones need `appendfsync always`.
inline constexpr Episode kFirstEpisodeWithSyncs = Episode::cut_in_barrier;

inline constexpr std::array<std::string_view, 17> kEpisodeNames = {
    "cut",         "cut-in-start", "cut-in-pass",    "cut-in-move",    "cut-in-shutdown", "frozen-member",
    "chain-lost",  "bad-disk",     "spoilt-disk",    "left-behind",    "logs-behind",     "old-disks",
    "switched-on", "moving-keys",  "cut-in-barrier", "syncs-switched", "disks-hang"};

[[nodiscard]] inline std::optional<Episode> episode_named(std::string_view name) {
  const auto index = static_cast<size_t>(std::ranges::find(kEpisodeNames, name) - kEpisodeNames.begin());
  return index == kEpisodeNames.size() ? std::nullopt : std::optional(static_cast<Episode>(index));
}

}  // namespace chainring::sim
