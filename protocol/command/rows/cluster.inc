// Commands about the cluster as clients and peers see it. protocol/command/command.h explains the fields.
COMMAND(asking, "asking", "", 1, kFast | kClusterOnly, Routing::session, .group = Group::cluster, .since = "3.0.0",
  .complexity = "O(1)", .summary = "Signals that the next command follows an ASK redirection.",
  .categories = "connection")
COMMAND(cluster, "cluster", "", -2, kContainer | kClusterOnly, Routing::session, .group = Group::cluster,
  .since = "3.0.0", .complexity = "Depends on subcommand.", .summary = "Commands for cluster-aware clients.")
COMMAND(cluster_count_failure_reports, "cluster|count-failure-reports", "node-id", 3, kAdmin | kStale | kClusterOnly,
  Routing::session, .group = Group::cluster, .since = "3.0.0", .complexity = "O(N) where N is the number of nodes",
  .summary = "Returns the number of failure reports for a node. It is always 0, because the coordinators detect "
    "failures.", .tips = "nondeterministic_output")
COMMAND(cluster_countkeysinslot, "cluster|countkeysinslot", "slot", 3, kStale | kClusterOnly, Routing::session,
  .group = Group::cluster, .since = "3.0.0", .complexity = "O(1)", .summary = "Returns the number of keys in a slot.")
COMMAND(cluster_getkeysinslot, "cluster|getkeysinslot", "slot count", 4, kStale | kClusterOnly, Routing::session,
  .group = Group::cluster, .since = "3.0.0", .complexity = "O(N) where N is the number of keys asked for",
  .summary = "Returns names of keys in a slot.", .tips = "nondeterministic_output")
COMMAND(cluster_help, "cluster|help", "", 2, kLoading | kStale | kClusterOnly, Routing::session,
  .group = Group::cluster, .since = "5.0.0", .complexity = "O(1)", .summary = "Lists the subcommands.")
COMMAND(cluster_info, "cluster|info", "", 2, kStale | kClusterOnly, Routing::session, .group = Group::cluster,
  .since = "3.0.0", .complexity = "O(1)", .summary = "Describes the state of the cluster.",
  .tips = "nondeterministic_output")
COMMAND(cluster_keyslot, "cluster|keyslot", "key", 3, kStale | kClusterOnly, Routing::session, .group = Group::cluster,
  .since = "3.0.0", .complexity = "O(N) where N is the length of the key", .summary = "Returns the slot of a key.")
COMMAND(cluster_links, "cluster|links", "", 2, kStale | kClusterOnly, Routing::session, .group = Group::cluster,
  .since = "7.0.0", .complexity = "O(1)", .summary = "Returns an empty list, because there is no cluster bus.",
  .tips = "nondeterministic_output")
COMMAND(cluster_myid, "cluster|myid", "", 2, kStale | kClusterOnly, Routing::session, .group = Group::cluster,
  .since = "3.0.0", .complexity = "O(1)", .summary = "Returns the id of the node.")
COMMAND(cluster_myshardid, "cluster|myshardid", "", 2, kStale | kClusterOnly, Routing::session, .group = Group::cluster,
  .since = "7.2.0", .complexity = "O(1)", .summary = "Returns the id of the shard that the node leads.",
  .tips = "nondeterministic_output")
COMMAND(cluster_nodes, "cluster|nodes", "", 2, kStale | kClusterOnly, Routing::session, .group = Group::cluster,
  .since = "3.0.0", .complexity = "O(N) where N is the number of nodes",
  .summary = "Returns the nodes as lines of text.", .tips = "nondeterministic_output")
COMMAND(cluster_replicas, "cluster|replicas", "node-id", 3, kAdmin | kStale | kClusterOnly, Routing::session,
  .group = Group::cluster, .since = "5.0.0", .complexity = "O(N) where N is the number of nodes",
  .summary = "Returns the replicas of a node: none, since every node is listed as a master of its own.",
  .tips = "nondeterministic_output")
COMMAND(cluster_shards, "cluster|shards", "", 2, kStale | kClusterOnly, Routing::session, .group = Group::cluster,
  .since = "7.0.0", .complexity = "O(N) where N is the number of nodes",
  .summary = "Returns slots and nodes of each shard.", .tips = "nondeterministic_output")
COMMAND(cluster_slaves, "cluster|slaves", "node-id", 3, kAdmin | kStale | kClusterOnly, Routing::session,
  .group = Group::cluster, .since = "3.0.0", .complexity = "O(N) where N is the number of nodes",
  .summary = "Returns the replicas of a node: none, since every node is listed as a master of its own.",
  .tips = "nondeterministic_output", .deprecated = "5.0.0 CLUSTER REPLICAS")
COMMAND(cluster_slot_stats, "cluster|slot-stats",
  "<SLOTSRANGE start-slot end-slot | ORDERBY metric [LIMIT limit] [ASC | DESC]>", -4, kStale | kLoading | kAllNodes,
  Routing::session, .group = Group::cluster, .since = "8.2.0", .complexity = "O(N) where N is the number of slots",
  .summary = "Returns the size and load statistics of slots.",
  .tips = "nondeterministic_output request_policy:all_shards")
COMMAND(cluster_slots, "cluster|slots", "", 2, kStale | kClusterOnly, Routing::session, .group = Group::cluster,
  .since = "3.0.0", .complexity = "O(N) where N is the number of nodes",
  .summary = "Returns the nodes of each range of slots.", .tips = "nondeterministic_output")
COMMAND(peer, "peer", "<version cluster-id role id incarnation nonce target relay | proof [proof ...]>", -2,
  kAdmin | kNoScript | kLoading | kStale | kNoAuth, Routing::session, .group = Group::cluster, .since = "0.1.0",
  .complexity = "O(1)", .summary = "Internal: starts the handshake between two processes of a cluster.")
COMMAND(readonly, "readonly", "", 1, kLoading | kStale | kFast | kClusterOnly, Routing::session,
  .group = Group::cluster, .since = "3.0.0", .complexity = "O(1)",
  .summary = "Has no effect, because any member of a chain answers reads.", .categories = "connection")
COMMAND(readwrite, "readwrite", "", 1, kLoading | kStale | kFast | kClusterOnly, Routing::session,
  .group = Group::cluster, .since = "3.0.0", .complexity = "O(1)", .summary = "Ends READONLY.",
  .categories = "connection")
