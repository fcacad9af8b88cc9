// Commands about the connection of a client. protocol/command/command.h explains the fields.
COMMAND(auth, "auth", "[username] password", -2, kNoScript | kLoading | kStale | kFast | kNoAuth | kAllowBusy,
  Routing::session, .group = Group::connection, .since = "1.0.0", .complexity = "O(1)",
  .summary = "Authenticates the connection.", .categories = "connection")
COMMAND(client, "client", "", -2, kContainer, Routing::session, .group = Group::connection, .since = "2.4.0",
  .complexity = "Depends on subcommand.", .summary = "Commands about client connections.")
COMMAND(client_caching, "client|caching", "<YES | NO>", 3, kNoScript | kLoading | kStale, Routing::session,
  .group = Group::connection, .since = "6.0.0", .complexity = "O(1)",
  .summary = "Sets whether the keys that the next command reads are tracked.", .categories = "connection")
COMMAND(client_getname, "client|getname", "", 2, kNoScript | kLoading | kStale, Routing::session,
  .group = Group::connection, .since = "2.6.9", .complexity = "O(1)", .summary = "Returns the name of the connection.",
  .categories = "connection")
COMMAND(client_getredir, "client|getredir", "", 2, kNoScript | kLoading | kStale, Routing::session,
  .group = Group::connection, .since = "6.0.0", .complexity = "O(1)",
  .summary = "Returns the client to which tracking messages are redirected.", .categories = "connection")
COMMAND(client_help, "client|help", "", 2, kLoading | kStale, Routing::session, .group = Group::connection,
  .since = "5.0.0", .complexity = "O(1)", .summary = "Lists the subcommands.", .categories = "connection")
COMMAND(client_id, "client|id", "", 2, kNoScript | kLoading | kStale, Routing::session, .group = Group::connection,
  .since = "5.0.0", .complexity = "O(1)", .summary = "Returns the id of the connection.", .categories = "connection")
COMMAND(client_info, "client|info", "", 2, kNoScript | kLoading | kStale, Routing::session, .group = Group::connection,
  .since = "6.2.0", .complexity = "O(1)", .summary = "Describes the connection.", .categories = "connection",
  .tips = "nondeterministic_output")
COMMAND(client_kill, "client|kill",
  "<ip:port | [ID client-id] [TYPE <NORMAL | MASTER | SLAVE | REPLICA | PUBSUB>] [USER username] [ADDR ip:port] [LADDR "
    "ip:port] [SKIPME yes/no] [MAXAGE maxage]>", -3, kAdmin | kNoScript | kLoading | kStale | kAllRouters,
  Routing::session, .group = Group::connection, .since = "2.4.0",
  .complexity = "O(N) where N is the number of connections",
  .summary = "Closes connections.", .categories = "connection")
COMMAND(client_list, "client|list",
  "[TYPE <NORMAL | MASTER | REPLICA | PUBSUB> | USER username | ID client-id [client-id ...]]", -2,
  kAdmin | kNoScript | kLoading | kStale | kAllRouters, Routing::session, .group = Group::connection, .since = "2.4.0",
  .complexity = "O(N) where N is the number of connections", .summary = "Describes the connections of this process.",
  .categories = "connection", .tips = "nondeterministic_output")
COMMAND(client_no_evict, "client|no-evict", "<ON | OFF>", 3, kAdmin | kNoScript | kLoading | kStale, Routing::session,
  .group = Group::connection, .since = "7.0.0", .complexity = "O(1)",
  .summary = "Sets whether the connection is exempt from client eviction.", .categories = "connection")
COMMAND(client_no_touch, "client|no-touch", "<ON | OFF>", 3, kNoScript | kLoading | kStale, Routing::session,
  .group = Group::connection, .since = "7.2.0", .complexity = "O(1)",
  .summary = "Sets whether commands of this connection update the LRU and LFU data of their keys.",
  .categories = "connection")
COMMAND(client_pause, "client|pause", "timeout [WRITE | ALL]", -3, kAdmin | kNoScript | kLoading | kStale | kSetsForAll,
  Routing::session, .group = Group::connection, .since = "2.9.50", .complexity = "O(1)",
  .summary = "Suspends the commands of all clients for a time in milliseconds.", .categories = "connection")
COMMAND(client_reply, "client|reply", "<ON | OFF | SKIP>", 3, kNoScript | kLoading | kStale,
  Routing::session, .group = Group::connection, .since = "3.2.0", .complexity = "O(1)",
  .summary = "Sets whether the connection gets replies.", .categories = "connection")
COMMAND(client_setinfo, "client|setinfo", "<LIB-NAME libname | LIB-VER libver>", 4, kNoScript | kLoading | kStale,
  Routing::session, .group = Group::connection, .since = "7.2.0", .complexity = "O(1)",
  .summary = "Sets name or version of the client library.", .categories = "connection")
COMMAND(client_setname, "client|setname", "connection-name", 3, kNoScript | kLoading | kStale, Routing::session,
  .group = Group::connection, .since = "2.6.9", .complexity = "O(1)", .summary = "Sets the name of the connection.",
  .categories = "connection")
COMMAND(client_tracking, "client|tracking",
  "<ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]", -3,
  kNoScript | kLoading | kStale, Routing::session, .group = Group::connection, .since = "6.0.0", .complexity = "O(1)",
  .summary = "Turns client-side caching on or off. The client is notified when keys that it has read change.",
  .categories = "connection")
COMMAND(client_trackinginfo, "client|trackinginfo", "", 2, kNoScript | kLoading | kStale, Routing::session,
  .group = Group::connection, .since = "6.2.0", .complexity = "O(1)",
  .summary = "Describes the tracking of keys for the connection.", .categories = "connection")
COMMAND(client_unblock, "client|unblock", "client-id [TIMEOUT | ERROR]", -3,
  kAdmin | kNoScript | kLoading | kStale | kAllRouters, Routing::session, .group = Group::connection, .since = "5.0.0",
  .complexity = "O(1)", .summary = "Unblocks a client that waits in a blocking command.", .categories = "connection")
COMMAND(client_unpause, "client|unpause", "", 2, kAdmin | kNoScript | kLoading | kStale | kSetsForAll, Routing::session,
  .group = Group::connection, .since = "6.2.0", .complexity = "O(N) where N is the number of paused clients",
  .summary = "Ends CLIENT PAUSE.", .categories = "connection")
COMMAND(echo, "echo", "message", 2, kLoading | kStale | kFast | kInScripts, Routing::session,
  .group = Group::connection, .since = "1.0.0", .complexity = "O(1)", .summary = "Returns its argument.",
  .categories = "connection")
COMMAND(hello, "hello", "[protover [AUTH username password] [SETNAME clientname]]", -1,
  kNoScript | kLoading | kStale | kFast | kNoAuth | kAllowBusy | kNotQueued, Routing::session,
  .group = Group::connection, .since = "6.0.0", .complexity = "O(1)",
  .summary = "Performs the handshake: sets the protocol version, authenticates and names the connection.",
  .categories = "connection")
COMMAND(ping, "ping", "[message]", -1, kFast | kInScripts, Routing::session, .group = Group::connection,
  .since = "1.0.0", .complexity = "O(1)", .summary = "Returns PONG, or the given message.", .categories = "connection",
  .tips = "request_policy:all_shards response_policy:all_succeeded")
COMMAND(quit, "quit", "", -1, kNoScript | kLoading | kStale | kFast | kNoAuth | kAllowBusy, Routing::session,
  .group = Group::connection, .since = "1.0.0", .complexity = "O(1)", .summary = "Closes the connection.",
  .categories = "connection", .deprecated = "7.2.0 just closing the connection")
COMMAND(reset, "reset", "", 1, kNoScript | kLoading | kStale | kFast | kNoAuth | kAllowBusy, Routing::session,
  .group = Group::connection, .since = "6.2.0", .complexity = "O(1)",
  .summary = "Resets the connection to its initial state.", .categories = "connection")
COMMAND(select, "select", "index", 2, kLoading | kStale | kFast | kInScripts, Routing::session,
  .group = Group::connection, .since = "1.0.0", .complexity = "O(1)",
  .summary = "Selects the database of the connection.", .categories = "connection")
