// Finds the cluster that an operator's command is about, when the options do not say it.
// Thread-safety: none; reads files and the environment, and connects.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/settings/settings.h"
#include "client/redis_client.h"
#include "client/up_report.h"

namespace chainring::client {

struct Installation;

// How a command logs in, as the options and the environment say.
struct LoginOptions {
  std::string user;  // empty: the built-in user if the peer secret can be read, and otherwise the default user
  std::string password;
  TlsOptions tls;
  std::string typed_options{};  // as in RedisEndpoint
};

// Which cluster a command is about, as the options and the environment say.
struct ClusterOptions : LoginOptions {
  std::optional<std::string> host;  // of a router or a coordinator, or a list such as "a,b:7380"
  std::optional<uint16_t> port;
  std::string directory = "./chainring-data";  // where `chainring up` may run; CHAINRING_DIR replaces it
  bool directory_given = false;                // by --dir
};

struct FoundCluster {
  RedisEndpoint endpoint;      // use endpoint.at() for the other processes of the cluster
  std::string origin;          // how it was found, for messages; empty: the options name it
  std::optional<UpReport> up;  // of the `chainring up` that runs it
  std::string peer_secret;     // empty: not found
};

// A given port names the process to ask. Otherwise a given directory names the cluster, and it is an error if no `up`
// answers there [dir-is-binding]. Without either it is the cluster that `up` runs in the default directory, or the
// first process that answers of those that the configuration files of this host name. Then comes 127.0.0.1:7379,
// unless the default directory belongs to a cluster. The coordinators in CHAINRING_COORDINATORS are the last resort.
// From a list of hosts, it takes the first that answers.
[[nodiscard]] Result<FoundCluster> find_cluster(const ClusterOptions& options);
// The same for a command that reads the users, which each process lists from its own copy. A coordinator's copy may be
// empty or outdated, so the leader takes its place [any-coordinator]. Without a leader, an empty coordinator is an
// error.
[[nodiscard]] Result<FoundCluster> find_cluster_for_users(const ClusterOptions& options);

// Like find_cluster(), but returns every entry of a list of hosts, in order. The result is not empty.
[[nodiscard]] Result<std::vector<FoundCluster>> find_addresses(const ClusterOptions& options);

// The login of a command whose options name all processes. The peer secret comes from the environment or from the files
// of this host's services. The result has no address; see RedisEndpoint::at().
[[nodiscard]] Result<RedisEndpoint> find_login(const LoginOptions& options);

// The login of a parent at the processes that it has started with these settings. The result has no address.
[[nodiscard]] RedisEndpoint parent_login(const Settings& settings);

// Routers and coordinators that the installed files name, those of this host first, with the secrets as far as the
// files can be read.
[[nodiscard]] std::vector<FoundCluster> clusters_in(const Installation& installed);

}  // namespace chainring::client
