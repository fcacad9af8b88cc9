#include "base/settings/memory_budget.h"

#include <algorithm>

#include "base/settings/router_memory.h"

namespace chainring {
namespace {

// A process with too little memory still gets limits with which it can work.
constexpr int64_t kBudgetPartMin = 1 << 20;

int64_t part_of(int64_t spare, int64_t parts) { return std::max(spare / parts, kBudgetPartMin); }

}  // namespace

int64_t automatic_maxmemory(int64_t limit) { return std::max((limit - kNodeBaseBytes) / 5 * 3, kBudgetPartMin); }

// A sixth of the spare memory is not assigned. It is for sparse pages, and for what arrives before a limit takes hold.
MemoryBudget node_budget(int64_t limit, int64_t data) {
  const int64_t spare = limit - kNodeBaseBytes - data;
  MemoryBudget budget{
      data, part_of(spare, 4), part_of(spare, 6), part_of(spare, 16), part_of(spare, 8), part_of(spare, 6), true};
  budget.subscriptions = part_of(data, 2);  // they count as data
  return budget;
}

// The base of the process has room for sparse pages, and for what arrives before a limit takes hold.
MemoryBudget router_budget(int64_t limit) {
  const int64_t spare = limit - kOtherProcessBaseBytes;
  MemoryBudget budget{
      0, MemoryBudget::kUnlimited, part_of(spare, 4), part_of(spare, 8), part_of(spare, 8), part_of(spare, 4), true};
  budget.subscriptions = part_of(spare, 4);
  return budget;
}

// The log is in memory twice, and may grow to five times its part until a snapshot is done.
MemoryBudget coordinator_budget(int64_t limit, bool is_cgroup_limit) {
  const int64_t spare = limit - kIdleProcessBytes;
  return {.transactions = std::max(spare / 8, 8 * kBudgetPartMin),
          .clients = part_of(spare, 16),
          .in_flight = 2 * part_of(spare, 32),
          .free_pages = is_cgroup_limit ? part_of(spare, 16) : MemoryBudget::kUnlimited,
          .sockets = part_of(spare, 16),
          .state = part_of(spare, 2),
          .log = part_of(spare, 16) / 2};
}

// The node's budget has the code, the free pages and the unassigned part of the process, so the clients get more.
MemoryBudget inner_router_budget(int64_t limit) {
  MemoryBudget budget = router_budget(limit + kOtherProcessBaseBytes / 2);
  budget.clients *= 2;
  budget.subscriptions = part_of(limit, 1);  // the node counts them as its data, and limits them
  budget.free_pages = MemoryBudget::kUnlimited;
  return budget;
}

int64_t share_of_each_router(int64_t system_bytes, int64_t routers, int64_t workers) {
  const int64_t needed = workers * 3 * kOtherProcessBaseBytes / 2 / (system_bytes / 100 + 1) + 1;
  return std::max(kRoutersShare / routers, needed);
}

int64_t inner_router_share(int64_t system_bytes, int64_t node_share, int64_t router_share) {
  const int64_t usual = std::min(share_of_each_router(system_bytes, 1, 1), 2 * kRoutersShare);
  return std::min(router_share, std::max(100 - node_share, usual));
}

// Watching the free pages takes time, and pays only where the kernel would kill the process for them.
MemoryBudget lenient_budget(MemoryBudget automatic, int64_t data, bool is_cgroup_limit) {
  automatic.data = data;
  automatic.transactions = MemoryBudget::kUnlimited;
  if (!is_cgroup_limit) automatic.free_pages = MemoryBudget::kUnlimited;
  automatic.is_strict = false;
  return automatic;
}

}  // namespace chainring
