// CLUSTER and RING TABLE, by which clients that know Redis Cluster find the heads of their slots.
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it.
#pragma once

#include "node/member/node_view.h"
#include "node/serve/cluster_view.h"
#include "node/store/store.h"

namespace chainring::node {

// What this node knows for a recovery, without a signature and without the scripts. It is about the cluster
// whose hexadecimal id is `wanted`, or by default about the one that the node has belonged to last.
// `may_have_keys` is about the memory of the node.
[[nodiscard]] protocol::TableStatement table_statement(const NodeView& view, const protocol::UserList& users,
                                                       std::string_view wanted = {}, bool may_have_keys = true);

class ClusterCommands {
 public:
  ClusterCommands(const NodeView& view, Store& store, session::Clients& clients)
      : view_(view), store_(store), clients_(clients) {}

  // CLUSTER.
  void answer(const session::ClientRequest& request);
  // RING TABLE: the table that this node knows. It is needed when no coordinator knows a table any more
  // [next-generation].
  void answer_ring_table(const session::ClientRequest& request);
  // A client was answered MOVED: see ClusterView.
  void outdate() { topology_.outdate(); }

 private:
  void answer_hot_keys(const session::ClientRequest& request, protocol::ReplyWriter& reply);
  void count_keys_in_slot(const session::ClientRequest& request, protocol::ReplyWriter& reply) const;
  void list_keys_in_slot(const session::ClientRequest& request, protocol::ReplyWriter& reply) const;
  void follow_table();

  const NodeView& view_;
  Store& store_;
  session::Clients& clients_;
  ClusterView topology_{static_cast<uint16_t>(view_.settings.number(Setting::replica_port_offset))};
};

}  // namespace chainring::node
