// CLUSTER and RING TABLE, by which clients that know Redis Cluster find the heads of their slots.
//
// Thread-safety: none; one owner. The state and the clients are not owned and outlive it.
#pragma once

#include "node/member/node_state.h"
#include "node/serve/cluster_view.h"

namespace chainring::node {

class ClusterCommands {
 public:
  ClusterCommands(const NodeState& state, session::Clients& clients) : state_(state), clients_(clients) {}

  // CLUSTER.
  void answer(const session::ClientRequest& request);
  // RING TABLE: the table that this node knows. It is needed when no coordinator knows a table any more
  // [next-generation].
  void answer_ring_table(const session::ClientRequest& request);
  // A client was answered MOVED: see ClusterView.
  void outdate() { view_.outdate(); }

 private:
  void count_keys_in_slot(const session::ClientRequest& request, protocol::ReplyWriter& reply) const;
  void list_keys_in_slot(const session::ClientRequest& request, protocol::ReplyWriter& reply) const;
  void follow_table();

  const NodeState& state_;
  session::Clients& clients_;
  ClusterView view_{static_cast<uint16_t>(state_.settings.number(Setting::replica_port_offset))};
};

}  // namespace chainring::node
