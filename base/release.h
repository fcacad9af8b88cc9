// The release of this program, and the wire versions that it speaks. RELEASES.md lists all releases, and
// CONTRIBUTING.md explains when these numbers change.
//
// Thread-safety: constants and plain values.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

namespace chainring {

// It names the form of all that processes exchange and store: frames, ops, Raft entries and files.
using WireVersion = uint16_t;

inline constexpr std::string_view kChainringVersion = "0.7.0";
inline constexpr WireVersion kWireVersion = 36;
// The commands and cluster-wide settings that the version before kWireVersion lacks, such as "lock|guard".
inline constexpr std::array<std::string_view, 5> kNewNames = {"auto-spread", "psync", "standby-of", "stream-backlog",
                                                              "waitaof"};

// Earlier programs had no cluster version. This one reads their files, but does not talk to them.
inline constexpr WireVersion kFirstClusterVersion = 32;
// From this version on, Raft entries, snapshots, map files and the statements of nodes have more fields.
// ClusterVersion::current() is never below it, but what an earlier release has written can be.
inline constexpr WireVersion kGroupsVersion = 34;
// The same holds for this version. From it on, cluster maps and snapshots have more fields, and the Raft log has
// reserved space.
inline constexpr WireVersion kDeliveryVersion = 35;
// The version of release 0.7.0. What that release adds to messages, entries and files exists from this version on.
inline constexpr WireVersion kGrowthVersion = 36;

// What a program speaks. Only the simulator and tests make other values than the default.
struct Release {
  std::string_view number = kChainringVersion;
  WireVersion newest = kWireVersion;
  std::span<const std::string_view> new_names = kNewNames;
};

// A program speaks its own wire version and the one before it.
[[nodiscard]] constexpr WireVersion oldest_spoken(WireVersion newest) {
  return newest > kFirstClusterVersion ? static_cast<WireVersion>(newest - 1) : newest;
}

}  // namespace chainring
