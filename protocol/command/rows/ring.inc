// Commands that administer the cluster. protocol/command/command.h explains the fields.
COMMAND(ring, "ring", "", -2, kContainer, Routing::coordinator, .group = Group::ring, .since = "0.1.0",
  .complexity = "Depends on subcommand.", .summary = "Commands that inspect and administer the cluster.")
COMMAND(ring_add, "ring|add", "node", 3, kAdmin | kNoScript | kWrite | kRingCommand, Routing::coordinator,
  .group = Group::ring, .since = "0.1.0", .complexity = "O(N) where N is the number of slots",
  .summary = "Gives a registered node its share of the slots. The slots stay available while they move.")
COMMAND(ring_cancel, "ring|cancel", "", 2, kAdmin | kNoScript | kWrite | kRingCommand, Routing::coordinator,
  .group = Group::ring, .since = "0.1.0", .complexity = "O(N) where N is the number of slots",
  .summary = "Cancels the resharding that is in progress, and rolls it back.")
COMMAND(ring_copies, "ring|copies", "count", 3, kAdmin | kNoScript | kWrite | kRingCommand, Routing::coordinator,
  .group = Group::ring, .since = "0.1.0", .complexity = "O(N) where N is the number of slots",
  .summary = "Sets how many nodes store a copy of each slot.")
COMMAND(ring_coordinator, "ring|coordinator", "<ADD added_name host_and_port | REMOVE removed_name>", -4,
  kWrite | kAdmin | kNoScript | kRingCommand, Routing::coordinator, .group = Group::ring, .since = "0.1.0",
  .complexity = "O(N) where N is the size of the log",
  .summary = "Adds a coordinator to the Raft group, or removes one.")
COMMAND(ring_expiry, "ring|expiry", "<HOLD | CHECK | RESUME>", -3, kAdmin | kNoScript | kNoMulti | kRingCommand,
  Routing::coordinator, .group = Group::ring, .since = "0.2.0", .complexity = "O(N) where N is the number of slots",
  .summary = "Keeps all keys from expiring while this connection to a router imports data.")
COMMAND(ring_help, "ring|help", "", 2, kLoading | kStale | kRingCommand, Routing::coordinator, .group = Group::ring,
  .since = "0.1.0", .complexity = "O(1)", .summary = "Lists the subcommands.")
COMMAND(ring_lift, "ring|lift", "<ALL | digest>", 3, kAdmin | kNoScript | kWrite | kRingCommand, Routing::coordinator,
  .group = Group::ring, .since = "0.1.0", .complexity = "O(1)",
  .summary = "Lifts the quarantine of a request that crashed a process, or of all such requests.")
COMMAND(ring_locks, "ring|locks", "<LIST | ADD pattern | REMOVE pattern>", -3, kAdmin | kNoScript | kRingCommand,
  Routing::coordinator, .group = Group::ring, .since = "0.2.0",
  .complexity = "O(N) where N is the number of keys for changes, of patterns for LIST",
  .summary = "Lists, adds or removes lock patterns. A key that matches one is a lock key.")
COMMAND(ring_lost, "ring|lost", "", 2, kAdmin | kNoScript | kRingCommand, Routing::coordinator, .group = Group::ring,
  .since = "0.1.0", .complexity = "O(N) where N is the number of slots",
  .summary = "Lists the slots that have lost all their copies, and the nodes that held them.")
COMMAND(ring_pause, "ring|pause", "", 2, kAdmin | kNoScript | kWrite | kRingCommand, Routing::coordinator,
  .group = Group::ring, .since = "0.1.0", .complexity = "O(1)",
  .summary = "Pauses resharding: no more slots start to move.")
COMMAND(ring_plan, "ring|plan", "[ADD node | REMOVE node | WEIGHT node weight | COPIES count]", -2,
  kAdmin | kNoScript | kRingCommand, Routing::coordinator, .group = Group::ring, .since = "0.1.0",
  .complexity = "O(N) where N is the number of slots",
  .summary = "Dry run: shows what a change would move, without making the change.")
COMMAND(ring_recover, "ring|recover", "<PLAN | FOUND | FOUND-ANYWAY> statement [statement ...]", -4,
  kAdmin | kNoScript | kRingCommand, Routing::coordinator, .group = Group::ring, .since = "0.1.0",
  .complexity = "O(N) where N is the number of slots",
  .summary = "Rebuilds a cluster that has lost all its coordinators, from the nodes' replies to RING TABLE.")
COMMAND(ring_remove, "ring|remove", "node", 3, kAdmin | kNoScript | kWrite | kRingCommand, Routing::coordinator,
  .group = Group::ring, .since = "0.1.0", .complexity = "O(N) where N is the number of slots",
  .summary = "Moves all slots of a node to the other nodes.")
COMMAND(ring_reshard, "ring|reshard", "", 2, kAdmin | kNoScript | kRingCommand, Routing::coordinator,
  .group = Group::ring, .since = "0.1.0", .complexity = "O(N) where N is the number of slots",
  .summary = "Returns the progress of the current resharding.")
COMMAND(ring_restart, "ring|restart", "incarnation", 3, kAdmin | kNoScript | kRingCommand, Routing::coordinator,
  .group = Group::ring, .since = "0.3.0", .complexity = "O(N) where N is the number of members",
  .summary = "Has one process drain and exit, so that its service manager starts it again.")
COMMAND(ring_resume, "ring|resume", "", 2, kAdmin | kNoScript | kWrite | kRingCommand, Routing::coordinator,
  .group = Group::ring, .since = "0.1.0", .complexity = "O(1)", .summary = "Resumes resharding after RING PAUSE.")
COMMAND(ring_rules, "ring|rules", "<LIST | STATUS | ADD pattern [PLAN | MOVE] | REMOVE pattern [PLAN | MOVE]>", -3,
  kAdmin | kNoScript | kRingCommand, Routing::coordinator, .group = Group::ring, .since = "0.1.0",
  .complexity = "O(N) where N is the number of keys for changes, of rules for LIST",
  .summary = "Lists, adds or removes placement rules, which say which part of a key decides its slot.")
COMMAND(ring_serve_empty, "ring|serve-empty", "slots [slots ...] [GONE node [node ...]]", -3,
  kAdmin | kNoScript | kWrite | kRingCommand, Routing::coordinator, .group = Group::ring, .since = "0.1.0",
  .complexity = "O(N) where N is the number of slots",
  .summary = "Makes slots that have lost all their copies available again, without their data.")
COMMAND(ring_serve_older, "ring|serve-older", "[GONE node [node ...]]", -2, kAdmin | kNoScript | kWrite | kRingCommand,
  Routing::coordinator, .group = Group::ring, .since = "0.2.0", .complexity = "O(N) where N is the number of slots",
  .summary = "Lets slots that have lost all their nodes start from append-only logs that may lack writes.")
COMMAND(ring_shutdown, "ring|shutdown", "[RESTART]", -2, kAdmin | kNoScript | kRingCommand, Routing::coordinator,
  .group = Group::ring, .since = "0.1.0", .complexity = "O(N) where N is the number of members",
  .summary = "Begins a graceful shutdown: all nodes save their data. With RESTART, all processes then exit.")
COMMAND(ring_status, "ring|status", "[JSON]", -2, kAdmin | kNoScript | kRingCommand, Routing::coordinator,
  .group = Group::ring, .since = "0.1.0", .complexity = "O(N) where N is the number of members",
  .summary = "Returns the state of the cluster: members, roles, epochs, leases and slots.")
COMMAND(ring_table, "ring|table", "[cluster-id]", -2, kAdmin | kNoScript | kRingCommand, Routing::coordinator,
  .group = Group::ring, .since = "0.1.0", .complexity = "O(N) where N is the number of slots",
  .summary = "Returns the newest cluster map that a node has applied, as bytes for RING RECOVER.")
COMMAND(ring_tokens, "ring|tokens", "[ABOVE token]", -2, kAdmin | kNoScript | kRingCommand, Routing::coordinator,
  .group = Group::ring, .since = "0.2.0", .complexity = "O(1)",
  .summary = "Returns an upper bound of the fencing tokens, or makes all later tokens greater than a number.")
COMMAND(ring_top, "ring|top", "<KEYS | LOCKS>", 3, kAdmin | kNoScript | kRingCommand, Routing::coordinator,
  .group = Group::ring, .since = "0.4.0", .complexity = "O(N) where N is the number of nodes, or of waiters",
  .summary = "Returns what `chainring top` shows, in a binary form.")
COMMAND(ring_upgrade, "ring|upgrade", "FINISH", 3, kAdmin | kNoScript | kRingCommand, Routing::coordinator,
  .group = Group::ring, .since = "0.3.0", .complexity = "O(N) where N is the number of members",
  .summary = "Raises the cluster's wire version once all processes run the new release. It cannot be undone.")
COMMAND(ring_weight, "ring|weight", "node weight", 4, kAdmin | kNoScript | kWrite | kRingCommand, Routing::coordinator,
  .group = Group::ring, .since = "0.1.0", .complexity = "O(N) where N is the number of slots",
  .summary = "Sets the weight of a node, which decides its share of the slots.")
