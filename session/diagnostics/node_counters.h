// The counters of all nodes together, for a router's INFO. A plain sum would fall whenever a node restarts, leaves or
// answers late, and monitoring takes each fall for a restart. So the last reading of every node is kept.
//
// Thread-safety: a plain value. Limits: it starts over when it has seen more than kNodesMax names.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace chainring::session {

class NodeCounters {
 public:
  static constexpr auto kNames = std::to_array<std::string_view>(
      {"evicted_keys", "expired_keys", "expired_subkeys", "keyspace_hits", "keyspace_misses"});
  using Counts = std::array<int64_t, kNames.size()>;

  // `now` is monotonic. A later process of a node has a greater member id.
  void note(std::string_view name, MemberId member, const Counts& counts, Micros now) {
    Node& node = find_or_add(name);
    if (node.member != kNoMember && member < node.member) return;
    for (size_t i = 0; member != node.member && i < counts.size(); ++i) node.earlier[i] += node.last[i];
    node.member = member;
    node.last = counts;
    node.read_at = now;
  }
  // Takes the readings that another process of this machine has made later.
  void merge(const NodeCounters& other) {
    for (const Node& theirs : other.nodes_) {
      if (Node& own = find_or_add(theirs.name); theirs.read_at > own.read_at) own = theirs;
    }
  }
  [[nodiscard]] Counts sums() const {
    Counts sums{};
    for (const Node& node : nodes_) {
      for (size_t i = 0; i < sums.size(); ++i) sums[i] += node.earlier[i] + node.last[i];
    }
    return sums;
  }
  void fields(auto& a) { a(nodes_); }

 private:
  static constexpr size_t kNodesMax = 4096;

  struct Node {
    std::string name;
    MemberId member = kNoMember;
    Micros read_at = -1;
    Counts earlier{};  // of its former processes
    Counts last{};
    void fields(auto& a) {
      a(name, member, read_at);
      for (size_t i = 0; i < last.size(); ++i) a(earlier[i], last[i]);
    }
  };

  Node& find_or_add(std::string_view name) {
    auto at = std::ranges::partition_point(nodes_, [name](const Node& node) { return node.name < name; });
    if (at != nodes_.end() && at->name == name) return *at;
    if (nodes_.size() == kNodesMax) at = nodes_.erase(nodes_.begin(), nodes_.end());
    return *nodes_.insert(at, Node{std::string(name)});
  }

  std::vector<Node> nodes_;  // by name
};

}  // namespace chainring::session
