// A node's answers to INFO and at /metrics.
//
// Thread-safety: none; one owner. It only reads the components of the node, which outlive it.
#pragma once

#include <array>

#include "node/disk/append_log.h"
#include "node/serve/accepted_links.h"
#include "node/serve/direct_clients.h"
#include "node/transaction/transaction_manager.h"

namespace chainring::node {

class NodeMetrics {
 public:
  NodeMetrics(const NodeView& view, const Store& store, const RequestScheduler& requests,
              const DirectClients& direct_clients, const RouterRequests& router_requests,
              const TransactionManager& transactions, const MemberLinks& member_links,
              const AcceptedLinks& accepted_links, const AppendLog& append_log, const DiskBudget& disk_budget)
      : view_(view),
        store_(store),
        requests_(requests),
        direct_clients_(direct_clients),
        router_requests_(router_requests),
        transactions_(transactions),
        member_links_(member_links),
        accepted_links_(accepted_links),
        append_log_(append_log),
        disk_budget_(disk_budget) {}

  // Call it at the end of each turn.
  void note_memory(uint64_t used_bytes) { memory_peak_ = std::max(memory_peak_, used_bytes); }
  void info(std::string_view section, session::InfoWriter& out) const;
  void write(Now now, MetricsWriter& out) const;

 private:
  struct MeanTtl {
    Millis ttl = 0;
    Micros kept_until = 0;
  };

  void keyspace_info(const engine::Database& database, session::InfoWriter& out) const;

  const NodeView& view_;
  const Store& store_;
  const RequestScheduler& requests_;
  const DirectClients& direct_clients_;
  const RouterRequests& router_requests_;
  const TransactionManager& transactions_;
  const MemberLinks& member_links_;
  const AcceptedLinks& accepted_links_;
  const AppendLog& append_log_;
  const DiskBudget& disk_budget_;
  uint64_t memory_peak_ = 0;  // bytes
  mutable std::array<MeanTtl, engine::kDatabaseCount> mean_ttls_{};
};

}  // namespace chainring::node
