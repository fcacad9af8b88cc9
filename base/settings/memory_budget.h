// Divides the memory that a process may use among its data, its buffers and its allocator [auto-fits].
//
// Huge pages that are partly used take about 16 MiB. A process whose part for free pages is smaller than that at its
// start uses no huge pages. With `auto`, that is a node below 368 MiB, or a router below 152 MiB.
//
// A process first reserves its base memory, and `auto` sets a node's maxmemory to 3/5 of the rest. The table shows how
// a node and a router divide what remains. If maxmemory is a size or 0, the buffers get the parts that they have with
// `auto`, and transactions have only their own setting.
//
//   use                                                       node  router
//   transactions and scripts, at most maxmemory-transactions  1/4
//   buffers of clients, at most maxmemory-clients             1/6   1/4
//   free pages that the allocator keeps                       1/8   1/8
//   uncommitted writes                                        1/16
//   replies that wait for a commit                            1/16
//   requests that wait for their slot                               1/8
//   socket buffers [socket-budget]                            1/6   1/4
//   subscriptions [subscriptions-fit]                               1/4
//   unassigned                                                1/6
//
// Thread-safety: plain values and pure functions. Units: bytes.
#pragma once

#include <cstdint>

namespace chainring {

// What the system lets a process use, together with the others in its cgroup or on its machine.
struct SystemMemory {
  int64_t bytes = 0;  // 0: unknown, as in the simulator
  bool is_cgroup_limit = false;
  int64_t inner_router_share = 0;  // the percentage for the router in a node's process; 0: the process has one role
};

// A process without data: its code, its stacks, the structures of all slots, and the buffers of its links.
inline constexpr int64_t kNodeBaseBytes = 48 << 20;
inline constexpr int64_t kOtherProcessBaseBytes = 24 << 20;
inline constexpr int64_t kIdleProcessBytes = 12 << 20;  // of a coordinator or a parent, which have few clients
// The percentage of the memory for the routers that share it with nodes, unless that is too little for them to work.
inline constexpr int64_t kRoutersShare = 12;

struct MemoryBudget {
  static constexpr int64_t kUnlimited = INT64_MAX;

  int64_t data = 0;  // maxmemory; 0: no limit
  // These limits follow from the memory of the process. Settings of their own may be lower.
  int64_t transactions = kUnlimited;
  int64_t clients = kUnlimited;
  int64_t in_flight = kUnlimited;   // each of uncommitted records, held replies, and a router's parked requests
  int64_t free_pages = kUnlimited;  // that the allocator keeps for reuse
  int64_t sockets = kUnlimited;     // the kernel's buffers, and what is read ahead of the role [socket-budget]
  // Whether a request or reply that can never fit is refused, as with `auto` or a percentage. Otherwise it runs alone.
  bool is_strict = false;
  // Only a coordinator has these two [state-fits].
  int64_t state = kUnlimited;  // locks, stored replies, scripts and users, with their copies
  int64_t log = kUnlimited;    // the entries of the Raft log between two snapshots
  // The channels, patterns and prefixes of this process's own clients [subscriptions-fit].
  int64_t subscriptions = kUnlimited;

  [[nodiscard]] int64_t one_client() const { return is_strict ? clients : kUnlimited; }
};

// What `maxmemory auto` gives a node that may use `limit` in all.
[[nodiscard]] int64_t automatic_maxmemory(int64_t limit);
// For a node with `data` as maxmemory, and for a router. REQUIRES: limit > 0.
[[nodiscard]] MemoryBudget node_budget(int64_t limit, int64_t data);
[[nodiscard]] MemoryBudget router_budget(int64_t limit);
// For a coordinator. Its `transactions` is for one script on locks, and its `in_flight` for each of its queues.
[[nodiscard]] MemoryBudget coordinator_budget(int64_t limit, bool is_cgroup_limit);
// The percentage of `system_bytes` for a router inside a node, from the memory-share of each [inside-has-budget].
[[nodiscard]] int64_t inner_router_share(int64_t system_bytes, int64_t node_share, int64_t router_share);
// The budget for a maxmemory in bytes, or 0. It makes clients wait as `automatic` does, but it refuses nothing.
[[nodiscard]] MemoryBudget lenient_budget(MemoryBudget automatic, int64_t data, bool is_cgroup_limit);

}  // namespace chainring
