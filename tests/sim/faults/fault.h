// The kinds of faults in a simulated cluster, and counts of them.
//
// Thread-safety: plain values.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace chainring::sim {

enum class Fault : uint8_t {
  stream_broken,          // bytes on their way are lost
  stream_late,            // bytes of an old connection arrive after the sender has opened a new one
  node_killed,            // kill -9, and a restart later
  node_cut_short,         // it dies while it sends: of its last turn's messages some have left, and some have not
  node_ended,             // SIGTERM
  node_paused,            // between two turns
  node_stalled,           // within a turn: its output leaves up to three seconds after it has read the clock
  node_slowed,            // each turn takes a hundred times as long
  name_copied,            // a second process with the name of a node that runs
  slow_command,           // a command that takes three seconds at each member that applies it
  coordinator_killed,     // unsynced writes are lost or torn
  coordinator_paused,     // between two turns, or within one
  coordinator_disk_lost,  // the disk is replaced by an empty one
  disk_slowed,            // of a coordinator: each sync takes long
  disk_sync_failed,       // of a coordinator, which then has to end
  link_cut,               // both ways
  link_cut_one_way,
  neighbours_cut,  // two members that follow each other in a chain; the first one may die then
  router_cut_from_leader,
  router_cut_from_node,
  host_isolated,         // from everybody
  network_parted,        // into two sides, clients on both
  coordinators_cut_off,  // all nodes or some, from all coordinators, for two seconds
  chain_lost,            // all members of a chain are killed
  coordinators_lost,     // all of them, with their disks
  wall_clock_stepped,
  clock_drifted,  // a monotonic clock runs at another rate, as far as is allowed
  replies_cut,    // from a node or coordinator to a router; requests still arrive
  router_killed,
  router_paused,
  client_killed,
  client_paused,
  exit_notice_prompt,  // the parent of a node tells the coordinators of its exit
  exit_notice_late,
  exit_notice_repeated,
  exit_notice_lost,
  power_cut,          // of several hosts, whose nodes have append-only logs
  node_disk_stalled,  // it does nothing for up to some seconds
  node_disk_full,
  node_disk_sync_failed,
  node_disk_spoilt,  // it is empty, has a wrong bit, or is put back from a backup
  router_cut_from_coordinators,
  router_isolated,        // from all processes, but not from its clients
  server_cut_from_peers,  // the same for a node or coordinator
  leader_killed,
  machine_cut_off,  // for long, from the other machines, but not from its clients
  count_,
};
inline constexpr size_t kFaultKinds = static_cast<size_t>(Fault::count_);

inline constexpr std::array<std::string_view, kFaultKinds> kFaultNames = {"stream broken",
                                                                          "stream late",
                                                                          "node killed",
                                                                          "node cut short",
                                                                          "node ended",
                                                                          "node paused",
                                                                          "node stalled",
                                                                          "node slowed",
                                                                          "name copied",
                                                                          "slow command",
                                                                          "coordinator killed",
                                                                          "coordinator paused",
                                                                          "coordinator disk lost",
                                                                          "disk slowed",
                                                                          "disk sync failed",
                                                                          "link cut",
                                                                          "link cut one way",
                                                                          "neighbours cut",
                                                                          "router cut from leader",
                                                                          "router cut from node",
                                                                          "host isolated",
                                                                          "network parted",
                                                                          "coordinators cut off",
                                                                          "chain lost",
                                                                          "coordinators lost",
                                                                          "wall clock stepped",
                                                                          "clock drifted",
                                                                          "replies cut",
                                                                          "router killed",
                                                                          "router paused",
                                                                          "client killed",
                                                                          "client paused",
                                                                          "exit notice prompt",
                                                                          "exit notice late",
                                                                          "exit notice repeated",
                                                                          "exit notice lost",
                                                                          "power cut",
                                                                          "node disk stalled",
                                                                          "node disk full",
                                                                          "node disk sync failed",
                                                                          "node disk spoilt",
                                                                          "router cut from coordinators",
                                                                          "router isolated",
                                                                          "server cut from peers",
                                                                          "leader killed",
                                                                          "machine cut off"};

class FaultCounts {
 public:
  void add(Fault fault) { ++counts_[static_cast<size_t>(fault)]; }
  void add(const FaultCounts& other) {
    for (size_t kind = 0; kind < kFaultKinds; ++kind) counts_[kind] += other.counts_[kind];
  }
  [[nodiscard]] uint64_t of(size_t kind) const { return counts_[kind]; }

 private:
  std::array<uint64_t, kFaultKinds> counts_{};
};

}  // namespace chainring::sim
