// The names of workers. The workers of the node or router n1 are n1-1 to n1-N.
//
// A name alone does not prove that a process is a worker, because an operator may call two separate nodes cache-1 and
// cache-2. Workers therefore report their number in their heartbeats.
//
// Thread-safety: pure functions.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/settings/settings.h"
#include "base/text.h"

namespace chainring {

[[nodiscard]] inline std::string worker_name(std::string_view parent, int number) {
  return concat(parent, '-', number);
}

struct WorkerName {
  std::string_view parent;  // points into the parsed name
  int number = 0;           // 1 to kWorkersMax
};

// Returns nullopt for a name that worker_name() does not produce.
[[nodiscard]] inline std::optional<WorkerName> parse_worker_name(std::string_view name) {
  const size_t dash = name.rfind('-');
  if (dash == std::string_view::npos || dash == 0) return std::nullopt;
  const std::string_view digits = name.substr(dash + 1);
  const std::optional<uint64_t> number = parse_uint(digits);
  if (!number || digits.starts_with('0') || *number > kWorkersMax) return std::nullopt;
  return WorkerName{name.substr(0, dash), static_cast<int>(*number)};
}

// The number of a worker of `parent`, or 0 if `name` is not the name of such a worker.
[[nodiscard]] inline int worker_number(std::string_view name, std::string_view parent) {
  const std::optional<WorkerName> parsed = parse_worker_name(name);
  return parsed && parsed->parent == parent ? parsed->number : 0;
}

// The name of the node to which a member belongs. `has_workers(name)` says whether a node is known to have workers.
[[nodiscard]] std::string_view node_of(std::string_view member, const auto& has_workers) {
  const std::optional<WorkerName> worker = parse_worker_name(member);
  return worker && has_workers(worker->parent) ? worker->parent : member;
}

// Tells workers from separate nodes where no heartbeat can, as for members that are absent. Workers share a host. None
// of them has the number 0, which the first pod of a StatefulSet has. REQUIRES: the texts outlive this object.
class WorkersByName {
 public:
  // Without a host, only the member's name counts.
  void add(std::string_view member, std::optional<std::string_view> host) {
    if (member.ends_with("-0")) pods_.insert(member.substr(0, member.size() - 2));
    if (const std::optional<WorkerName> worker = parse_worker_name(member); worker && host)
      add_host(worker->parent, *host);
  }
  void add_host(std::string_view node, std::string_view host) { hosts_[node].insert(host); }

  [[nodiscard]] bool has_workers(std::string_view node) const {
    const auto found = hosts_.find(node);
    return found != hosts_.end() && found->second.size() == 1 && !pods_.contains(node);
  }

 private:
  std::map<std::string_view, std::set<std::string_view>> hosts_;  // by node
  std::set<std::string_view> pods_;                               // the names of StatefulSets
};

// In the next two, `parents` has the names of the nodes that are taken to have workers [name-covers-workers].

// Whether the name that an operator has given stands for the member.
[[nodiscard]] inline bool name_covers(std::string_view given, std::string_view member,
                                      const std::vector<std::string>& parents) {
  return given == member || (worker_number(member, given) != 0 && std::ranges::count(parents, given) != 0);
}

// The options that declare these members gone, such as " --gone n1 --gone n2". Several workers of a node take one.
[[nodiscard]] inline std::string gone_options(const std::vector<std::string>& members,
                                              const std::vector<std::string>& parents) {
  std::string options;
  for (const std::string& member : members) {
    const std::string_view parent = parse_worker_name(member).value_or(WorkerName{member, 0}).parent;
    const auto is_covered = [&](const std::string& other) { return name_covers(parent, other, parents); };
    if (std::ranges::count_if(members, is_covered) < 2) {
      append_text(options, " --gone ", member);
    } else if (&*std::ranges::find_if(members, is_covered) == &member) {
      append_text(options, " --gone ", parent);
    }
  }
  return options;
}

}  // namespace chainring
