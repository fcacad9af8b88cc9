#include "coordinator/status/other_clusters.h"

#include "base/text.h"
#include "base/utf8.h"
#include "coordinator/group/peers.h"
#include "coordinator/report/status_text.h"

namespace chainring::coordinator {
namespace {

using protocol::ClusterFiles;

constexpr size_t kHoldersShownMax = 12;

std::string holders_text(std::string_view where, const std::map<std::string, std::string>& nodes) {
  std::vector<std::string> names;
  for (const auto& [name, address] : nodes) names.push_back(name);
  return names.empty() ? "" : concat(where, some_names(names, kHoldersShownMax));
}

std::string recover_command(const RingState& ring, const OtherCluster& other) {
  std::vector<std::string> nodes, coordinators;
  for (const auto& [name, address] : other.in_memory) nodes.push_back(address.empty() ? "HOST:PORT" : address);
  for (const auto& [name, address] : other.on_disk) nodes.push_back(address);
  for (const ListedCoordinator& one : ring.coordinators().coordinators)
    coordinators.push_back(concat(one.name, '=', one.host, ':', one.port));
  return concat("chainring recover --cluster ", hex(other.files.cluster_id), " --nodes ", join_with(",", nodes),
                " --coordinators ", join_with(",", coordinators));
}

bool runs_on_disks_of(const OtherCluster& running, const OtherCluster& saved) {
  return std::ranges::any_of(running.in_memory, [&](const auto& node) { return saved.on_disk.contains(node.first); });
}

// A recovery from the disks restarts the nodes, so keys in their memory come first. Returns an empty text if no other
// cluster comes before this one.
std::string way_through_another(const OtherCluster& other, const OtherClusters& all) {
  for (const auto& [prefix, first] : all) {
    if (!first.files.has_keys) continue;
    const std::string follow = concat("follow the advice for cluster ", hex(first.files.cluster_id));
    if (!other.files.has_keys && runs_on_disks_of(other, first))
      return concat(follow, ", whose keys are on the disks of these nodes; they have no keys in memory");
    if (other.in_memory.empty() && runs_on_disks_of(first, other))
      return concat(
          "first ", follow,
          ", which is in the memory of these nodes; the status then shows the way to the data on their disks");
  }
  return {};
}

std::string way_to(const RingState& ring, const OtherCluster& other, const OtherClusters& all) {
  const ClusterFiles& files = other.files;
  const std::string names = concat("the files *-", hex(ClusterFiles::prefix_of(files.cluster_id)), "* in ",
                                   files.directory.empty() ? "dir" : files.directory, " at these nodes");
  const std::string by_import = concat("move ", names,
                                       " into one new directory, and run chainring import DIRECTORY; a cluster that "
                                       "has keys needs --replace, which overwrites those with the same names");
  // These nodes have left this cluster for the other one, so a recovery would lead away from the original data.
  const auto was_member = [&](const auto& node) {
    return std::ranges::any_of(ring.members(), [&](const Member& one) { return one.listed.name == node.first; });
  };
  if (!other.in_memory.empty() && std::ranges::all_of(other.in_memory, was_member)) {
    return "restart these nodes and the routers gracefully, so that they return to this cluster; with save-on-stop, "
           "the nodes save that data first, and the status then shows the way to it";
  }
  if (std::string way = way_through_another(other, all); !way.empty()) return way;
  const bool can_recover = files.has_map && !files.is_of_other_workers;
  if (other.in_memory.empty() && !can_recover) {
    return concat(files.is_of_other_workers
                      ? "start these nodes with their earlier number of workers, and look here again; or "
                      : "",
                  "to add its keys to this cluster, ", by_import);
  }
  // Only the operator knows whether the last recovery has brought back the right cluster.
  if (other.in_memory.empty() && ring.generation() > 1) {
    return concat("if this recovered cluster is the one that you want, add only the keys of the other: ", by_import,
                  ". If you want the other one, with its users and settings, make a backup of this one, and run ",
                  recover_command(ring, other), " to serve that cluster in the place of this one");
  }
  return concat(
      other.in_memory.empty() ? "" : "do not restart these nodes; ",
      ring.ranges().empty() ? "" : "make a backup if you need what clients have written to this cluster; ",
      "if the coordinators' directories of that cluster still exist, start the coordinators with them; otherwise ",
      other.needs_new_coordinators ? "start all coordinators with empty directories and --founding recover, and " : "",
      "run ", recover_command(ring, other), " to serve that cluster in the place of this one",
      other.in_memory.empty() && !ring.ranges().empty()
          ? concat(". To keep this cluster and only add the keys, ", by_import)
          : "");
}

void add_files(const ClusterFiles& files, const std::string& node, const Address& address, OtherClusters& others) {
  OtherCluster& other = others[ClusterFiles::prefix_of(files.cluster_id)];
  if (other.on_disk.empty()) other.files.directory = files.directory;
  if (other.files.directory != files.directory) other.files.directory.clear();
  other.files.cluster_id = std::max(other.files.cluster_id, files.cluster_id);
  other.files.has_keys |= files.has_keys;
  other.files.has_map |= files.has_map;
  other.files.is_of_other_workers |= files.is_of_other_workers;
  other.on_disk[node] = host_and_port(address);
}

}  // namespace

OtherClusters other_clusters(const RingState& ring, const Peers& peers) {
  OtherClusters others;
  for (const auto& [conn, peer] : peers.all()) {
    for (const ClusterFiles& files : peer.other_clusters) add_files(files, peer.who.id, {peer.host, peer.port}, others);
  }
  for (const StrangeNode& node : peers.strangers().nodes()) {
    OtherCluster& other = others[ClusterFiles::prefix_of(node.cluster_id)];
    if (other.on_disk.contains(node.name)) continue;  // it has just restarted
    other.files.cluster_id = node.cluster_id;
    other.in_memory[node.name] = host_and_port(node.address);
    other.needs_new_coordinators |= node.address.host.empty();
    other.files.has_keys |= node.may_have_keys;
    for (const uint64_t id : node.on_disk)
      add_files({.cluster_id = id, .has_keys = true, .has_map = true}, node.name, node.address, others);
  }
  others.erase(ClusterFiles::prefix_of(ring.cluster_id()));
  std::erase_if(others, [](const auto& one) { return one.second.in_memory.empty() && !one.second.files.has_keys; });
  return others;
}

void find_other_clusters(const RingState& ring, const OtherClusters& others, Findings& found) {
  for (const auto& [prefix, other] : others) {
    const uint64_t id = other.files.cluster_id;
    found.add(Problem::other_cluster_data,
              concat("the data of another cluster, ", hex(id == prefix << 32 ? prefix : id), ", is not served: it is ",
                     holders_text("in the memory of ", other.in_memory),
                     other.in_memory.empty() || other.on_disk.empty() ? "" : ", and ",
                     holders_text("on the disks of ", other.on_disk)),
              printable(way_to(ring, other, others)));
  }
}

}  // namespace chainring::coordinator
