// What the surviving nodes say about their cluster, from which `chainring recover` makes the next generation
// [next-generation].
//
// Thread-safety: none; one owner. The calls block.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/settings/settings.h"
#include "client/redis_endpoint.h"

namespace chainring::cli {

class NodeStatements {
 public:
  // Asks these nodes and their other workers, and prints which of them do not answer. One of them has to answer.
  [[nodiscard]] static Result<NodeStatements> ask(std::vector<Settings::NamedAddress> nodes,
                                                  const client::RedisEndpoint& login);

  // The ids of the clusters of which the nodes have keys.
  [[nodiscard]] const std::set<std::string>& with_keys() const { return with_keys_; }
  // Returns the only one of `ids`, or an empty id if there is none. It never guesses between two clusters.
  [[nodiscard]] Result<std::string> only_cluster(const std::set<std::string>& ids) const;
  // Returns each node's statement about this cluster. An empty id stands for the one that the node belonged to last.
  [[nodiscard]] Result<std::vector<std::string>> about(const std::string& cluster) const;
  // The nodes that have answered.
  [[nodiscard]] std::vector<client::RedisEndpoint> nodes() const;

 private:
  struct Answer {
    client::RedisEndpoint node;
    std::string statement;  // about the cluster that the node has belonged to last
  };

  void note_clusters(std::string_view bytes);

  std::vector<Answer> answers_;  // never empty
  std::set<std::string> with_keys_;
};

}  // namespace chainring::cli
