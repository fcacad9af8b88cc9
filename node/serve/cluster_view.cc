#include "node/serve/cluster_view.h"

#include <algorithm>
#include <unordered_map>

#include "base/text.h"
#include "protocol/slot.h"
#include "protocol/wire/runs.h"

namespace chainring::node {
namespace {

using protocol::MemberState;
using protocol::ReplyWriter;
using protocol::RespVersion;
using protocol::TableMember;

std::string hex_id(std::string_view what, std::string_view name, Incarnation incarnation) {
  constexpr size_t kDigits = 40;
  constexpr std::string_view kHex = "0123456789abcdef";
  std::string id;
  for (int part = 0; id.size() < kDigits; ++part) {
    uint64_t hash = protocol::key_hash(concat(what, ' ', part, ' ', incarnation, ' ', name));
    for (int digit = 0; digit < 16; ++digit, hash >>= 4) id.push_back(kHex[hash & 0xf]);
  }
  id.resize(kDigits);
  return id;
}

bool is_alive(const TableMember& member) {
  return member.state != MemberState::absent && member.state != MemberState::gone;
}

size_t index_of(RespVersion version) { return version == RespVersion::resp3 ? 1 : 0; }

void append_range(std::string& line, const protocol::SlotRange& range) {
  append_text(line, ' ', range.first);
  if (range.last != range.first) append_text(line, '-', range.last);
}

size_t count_slots(const std::vector<protocol::SlotRange>& ranges) {
  size_t slots = 0;
  for (const protocol::SlotRange& range : ranges) slots += size_t{range.last} - range.first + 1;
  return slots;
}

// The node of a shard, as Redis 7 describes it. Chainring has no replication offset, so the field is 0.
void write_shard_node(ReplyWriter& reply, const TableMember& member, int port, std::string_view id, bool is_replica) {
  reply.map(7);
  reply.bulk("id");
  reply.bulk(id);
  reply.bulk("port");
  reply.integer(port);
  reply.bulk("ip");
  reply.bulk(member.host);
  reply.bulk("endpoint");
  reply.bulk(member.host);
  reply.bulk("role");
  reply.bulk(is_replica ? "replica" : "master");
  reply.bulk("replication-offset");
  reply.integer(0);
  reply.bulk("health");
  reply.bulk(is_alive(member) ? "online" : "failed");
}

}  // namespace

std::string cluster_node_id(std::string_view name, Incarnation incarnation) {
  return hex_id("node", name, incarnation);
}

std::string cluster_shard_id(std::string_view name, Incarnation incarnation) {
  return hex_id("shard", name, incarnation);
}

void ClusterView::follow(const ring::Table& table, const TableMember& self, Micros now) {
  if (shown_ && table.version() == version_) return;
  if (shown_ && now - shown_at_ < kPlannedInterval && !outdated_ && !urgent(table)) return;
  show(table, self);
  shown_ = true;
  shown_at_ = now;
}

// Whether a head that is shown has failed, or a slot without a head has got one.
bool ClusterView::urgent(const ring::Table& table) const {
  const bool head_failed = std::any_of(nodes_.begin(), nodes_.end(), [&](const Node& node) {
    if (node.headed.empty() || !is_alive(node.member)) return false;
    const TableMember* now = table.member(node.member.id);
    return now == nullptr || !is_alive(*now);
  });
  if (head_failed) return true;
  size_t shown = 0;
  for (const Run& run : runs_) {
    if (is_alive(nodes_[run.head].member)) shown += count_slots({run.slots});
  }
  return shown < kSlotCount && table.has_ranges();
}

void ClusterView::add_node(const TableMember& member) {
  nodes_.push_back({member, cluster_node_id(member.name, member.incarnation), {}, 0});
}

std::vector<ClusterView::Endpoint> ClusterView::endpoints(const Node& node) const {
  const TableMember& member = node.member;
  std::vector<Endpoint> all = {{member.port, node.id, false}};
  if (replica_offset_ != 0)
    all.push_back({member.port + replica_offset_, hex_id("replica", member.name, member.incarnation), true});
  return all;
}

void ClusterView::show(const ring::Table& table, const TableMember& self) {
  *this = ClusterView(replica_offset_);
  version_ = table.version();
  self_ = self.incarnation;
  std::unordered_map<MemberId, size_t> index;
  for (const TableMember& member : table.message().members) {
    index[member.id] = nodes_.size();
    add_node(member);
  }
  std::span<const protocol::TableRange> ranges = table.message().ranges;
  protocol::TableRange whole;
  // Clients compute the slots of keys by themselves, so every slot has to lead to the one that has the keys.
  if (table.placement().is_unsharded() && table.has_ranges()) {
    whole = table.range(protocol::kHomeSlot);
    whole.last = kSlotCount - 1;
    ranges = {&whole, 1};
  }
  for (const protocol::TableRange& range : ranges) {
    epoch_ = std::max(epoch_, range.epoch);
    if (range.chain.empty()) continue;
    const size_t head = index.at(range.chain.front());
    nodes_[head].epoch = std::max(nodes_[head].epoch, range.epoch);
    protocol::append_run(nodes_[head].headed, {range.first, range.last});
    if (!runs_.empty() && runs_.back().slots.last + 1 == range.first && runs_.back().head == head) {
      runs_.back().slots.last = range.last;
    } else {
      runs_.push_back({{range.first, range.last}, head});
    }
  }
  const bool listed = std::any_of(nodes_.begin(), nodes_.end(),
                                  [&](const Node& node) { return node.member.incarnation == self.incarnation; });
  if (!listed) add_node(self);
}

std::string_view ClusterView::slots(RespVersion version) {
  std::string& out = slots_[index_of(version)];
  if (!out.empty()) return out;
  ReplyWriter reply(out, version);
  reply.array(runs_.size());
  for (const Run& run : runs_) {
    const Node& head = nodes_[run.head];
    const std::vector<Endpoint> listed = endpoints(head);
    reply.array(2 + listed.size());
    reply.integer(run.slots.first);
    reply.integer(run.slots.last);
    for (const Endpoint& endpoint : listed) {
      reply.array(4);
      reply.bulk(head.member.host);
      reply.integer(endpoint.port);
      reply.bulk(endpoint.id);
      reply.map(0);  // other names of the node
    }
  }
  return out;
}

std::string_view ClusterView::shards(RespVersion version) {
  std::string& out = shards_[index_of(version)];
  if (!out.empty()) return out;
  std::vector<const Node*> shown;
  for (const Node& node : nodes_) {
    if (node.is_shown()) shown.push_back(&node);
  }
  ReplyWriter reply(out, version);
  reply.array(shown.size());
  for (const Node* const node : shown) {
    reply.map(2);
    reply.bulk("slots");
    reply.array(2 * node->headed.size());
    for (const protocol::SlotRange& range : node->headed) {
      reply.integer(range.first);
      reply.integer(range.last);
    }
    reply.bulk("nodes");
    const std::vector<Endpoint> listed = endpoints(*node);
    reply.array(listed.size());
    for (const auto& [port, id, is_replica] : listed) write_shard_node(reply, node->member, port, id, is_replica);
  }
  return out;
}

// Peers use the same port as clients, so it is also listed as the port of the cluster bus.
std::string_view ClusterView::nodes() {
  std::string& text = nodes_text_;
  if (!text.empty()) return text;
  for (const Node& node : nodes_) {
    const TableMember& member = node.member;
    if (!node.is_shown()) continue;
    const std::string_view role = member.incarnation == self_ ? "myself,master" : "master";
    for (const auto& [port, id, is_replica] : endpoints(node)) {
      append_text(text, id, ' ', member.host, ':', port, '@', port, ' ', is_replica ? "slave" : role,
                  is_alive(member) ? " " : ",fail ", is_replica ? node.id : "-", " 0 0 ", node.epoch,
                  is_alive(member) ? " connected" : " disconnected");
      if (!is_replica) {
        for (const protocol::SlotRange& range : node.headed) append_range(text, range);
      }
      text.push_back('\n');
    }
  }
  return text;
}

std::string ClusterView::info(bool in_touch) const {
  size_t assigned = 0;
  size_t failed = 0;
  size_t heads = 0;
  size_t known = 0;
  Epoch own_epoch = 0;
  for (const Node& node : nodes_) {
    const size_t slots = count_slots(node.headed);
    assigned += slots;
    if (!is_alive(node.member)) failed += slots;
    if (slots != 0) ++heads;
    if (node.member.state != MemberState::gone) ++known;
    if (node.member.incarnation == self_) own_epoch = node.epoch;
  }
  // Slots without a head do not stop the others, as in a Redis Cluster that does not require full coverage.
  const bool ok = in_touch && assigned > failed;
  return concat("cluster_state:", ok ? "ok" : "fail", "\r\ncluster_slots_assigned:", assigned,
                "\r\ncluster_slots_ok:", assigned - failed, "\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:", failed,
                "\r\ncluster_known_nodes:", known, "\r\ncluster_size:", heads, "\r\ncluster_current_epoch:", epoch_,
                "\r\ncluster_my_epoch:", own_epoch,
                "\r\ncluster_stats_messages_sent:0\r\ncluster_stats_messages_received:0\r\n"
                "total_cluster_links_buffer_limit_exceeded:0\r\n");
}

bool ClusterView::knows(std::string_view node_id) const {
  return std::any_of(nodes_.begin(), nodes_.end(), [&](const Node& node) { return node.id == node_id; });
}

}  // namespace chainring::node
