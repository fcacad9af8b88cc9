// The servers from which `chainring import --from` copies: one server, or all masters of a Redis Cluster.
//
// **[import-all-masters]** The streams of the masters need no common order as long as each key stays at one master. So
// the import fails if any master reports an open slot or other owners of the slots, at the beginning or at the end. It
// also fails when a stream has a key that was migrated.
//
// Thread-safety: none; every call blocks for a bounded time.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "transfer/source/old_server.h"

namespace chainring::transfer {

class Source {
 public:
  // `named` may be any node of a Redis Cluster. The masters get the same login. An error names its server.
  [[nodiscard]] static Result<Source> find(const client::RedisEndpoint& named);

  // There is at least one, and each has passed OldServer::examine().
  [[nodiscard]] std::span<OldServer> servers() { return servers_; }
  // Fails if a slot is moving, or has another master than at find() [import-all-masters].
  [[nodiscard]] Status check_slots();
  // Warns if the server is a replica whose data may differ from that of its master.
  void warn_of_stale_replica();

 private:
  [[nodiscard]] Status add_masters(const OldServer& named, const client::RedisReply& slots);

  std::vector<OldServer> servers_;
  std::string layout_;  // which node has which slots; empty unless the source is a cluster
};

// The error for a cluster whose keys do not stay at their masters.
[[nodiscard]] Status slots_are_moving();

}  // namespace chainring::transfer
