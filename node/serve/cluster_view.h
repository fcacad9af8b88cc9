// The cluster as this node shows it to clients: CLUSTER SLOTS, SHARDS, NODES and INFO, made from a table.
//
// All of them tell the same: every node is a master, with the slots that it heads, and there are no replicas. Nodes do
// have copies of each other's slots, and answer reads of them. But a library derives three things from the answer, and
// each goes wrong when a node is master of some slots and replica of others:
// - Who is asked for SCAN, KEYS, DBSIZE and FLUSHALL: each master, or one replica of each. A node answers these for the
//   slots that it heads, whoever asks. So the masters together have every key once. Replicas that are picked for their
//   masters may be the same node twice, and then the keys of another are missing (phpredis, redis-rb).
// - The role of a node. Most libraries keep one for each address: the first that they meet (redis-py, node-redis), or
//   the last.
// - The slots of a master. Some keep one shard for each, so all that a node heads has to be in a single one.
// Most libraries that find no replica read from masters. For the others each node can have a second port, which is
// listed as its only replica (replica-port-offset).
//
// Each answer is made once for a table, when it is first asked for, and kept as bytes. A planned change has many small
// steps, and clients fetch everything again when they notice one. So planned steps are shown every kPlannedInterval at
// most. A failed head is shown at once, since clients would run into it.
//
// Pure. Thread-safety: none; one owner. Ownership: owns a copy of what it shows.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "protocol/reply.h"
#include "protocol/resp.h"
#include "protocol/wire/messages.h"
#include "ring/table.h"

namespace chainring::node {

// 40 hexadecimal digits, as Redis names its nodes: the same on every node, another for every incarnation
// [new-incarnation].
[[nodiscard]] std::string cluster_node_id(std::string_view name, Incarnation incarnation);
// The shard that a node leads.
[[nodiscard]] std::string cluster_shard_id(std::string_view name, Incarnation incarnation);

class ClusterView {
 public:
  static constexpr Micros kPlannedInterval = 100 * kMicrosPerMilli;

  explicit ClusterView(uint16_t replica_offset = 0) : replica_offset_(replica_offset) {}

  // Shows `table`: now, or at a later call when the last change was shown less than kPlannedInterval ago. `self` is
  // this node, which is listed even when the table does not have it yet.
  void follow(const ring::Table& table, const protocol::TableMember& self, Micros now);

  // A client was answered MOVED by a table that is not shown yet. Some libraries (node-redis) go only by the slots that
  // they fetch next, and give up after a few redirections. So the next follow() shows the table at once.
  void outdate() { outdated_ = true; }

  // RESP. Lifetime of these: until the next follow().
  [[nodiscard]] std::string_view slots(protocol::RespVersion version);
  [[nodiscard]] std::string_view shards(protocol::RespVersion version);
  // Text.
  [[nodiscard]] std::string_view nodes();
  // `in_touch`: this node holds a lease, so its table is one that a majority of the coordinators agreed on.
  [[nodiscard]] std::string info(bool in_touch) const;

  // Whether the id is that of a member that is shown.
  [[nodiscard]] bool knows(std::string_view node_id) const;
  [[nodiscard]] TableVersion version() const { return version_; }

 private:
  struct Node {
    protocol::TableMember member;
    std::string id;
    std::vector<protocol::SlotRange> headed;
    Epoch epoch = 0;  // the greatest epoch of the chains that it heads

    [[nodiscard]] bool is_shown() const { return member.state != protocol::MemberState::gone || !headed.empty(); }
  };
  // Neighbouring slots with the same head.
  struct Run {
    protocol::SlotRange slots;
    size_t head;  // index of nodes_
  };

  void show(const ring::Table& table, const protocol::TableMember& self);
  // The node itself, and its second port if it has one.
  struct Endpoint {
    int port;
    std::string id;
    bool is_replica;
  };
  [[nodiscard]] std::vector<Endpoint> endpoints(const Node& node) const;
  void add_node(const protocol::TableMember& member);
  [[nodiscard]] bool urgent(const ring::Table& table) const;

  uint16_t replica_offset_;
  TableVersion version_ = 0;
  bool shown_ = false;
  bool outdated_ = false;
  Micros shown_at_ = 0;
  Incarnation self_ = 0;
  Epoch epoch_ = 0;  // the greatest of all
  std::vector<Node> nodes_;
  std::vector<Run> runs_;  // ascending
  // Empty until asked for. By version of RESP: 2, 3.
  std::array<std::string, 2> slots_;
  std::array<std::string, 2> shards_;
  std::string nodes_text_;
};

}  // namespace chainring::node
