// Pub/sub commands. protocol/command/command.h explains the fields.
COMMAND(psubscribe, "psubscribe", "pattern [pattern ...]", -2, kPubSub | kNoScript | kLoading | kStale,
  Routing::session, .group = Group::pubsub, .since = "2.0.0", .complexity = "O(N) where N is the number of patterns",
  .summary = "Subscribes to all channels that match patterns.")
COMMAND(publish, "publish", "channel message", 3, kPubSub | kLoading | kStale | kFast | kMayWrite | kInScripts,
  Routing::channel, .group = Group::pubsub, .since = "2.0.0",
  .complexity = "O(N+M) where N is the number of listeners and M that of all patterns",
  .summary = "Sends a message to the subscribers of a channel, and returns their number.")
COMMAND(pubsub, "pubsub", "", -2, kContainer, Routing::session, .group = Group::pubsub, .since = "2.8.0",
  .complexity = "Depends on subcommand.", .summary = "Commands about channels.")
COMMAND(pubsub_channels, "pubsub|channels", "[pattern]", -2, kPubSub | kLoading | kStale, Routing::channel,
  .group = Group::pubsub, .since = "2.8.0", .complexity = "O(N) where N is the number of channels",
  .summary = "Lists the channels that have subscribers.")
COMMAND(pubsub_help, "pubsub|help", "", 2, kLoading | kStale, Routing::session, .group = Group::pubsub,
  .since = "6.2.0", .complexity = "O(1)", .summary = "Lists the subcommands.")
COMMAND(pubsub_numpat, "pubsub|numpat", "", 2, kPubSub | kLoading | kStale, Routing::channel, .group = Group::pubsub,
  .since = "2.8.0", .complexity = "O(1)", .summary = "Returns the number of patterns that have subscribers.")
COMMAND(pubsub_numsub, "pubsub|numsub", "[channel [channel ...]]", -2, kPubSub | kLoading | kStale, Routing::channel,
  .group = Group::pubsub, .since = "2.8.0", .complexity = "O(N) where N is the number of channels",
  .summary = "Returns the number of subscribers of each channel.")
COMMAND(pubsub_shardchannels, "pubsub|shardchannels", "[pattern]", -2, kPubSub | kLoading | kStale, Routing::channel,
  .group = Group::pubsub, .since = "7.0.0", .complexity = "O(N) where N is the number of channels",
  .summary = "Lists the sharded channels that have subscribers.")
COMMAND(pubsub_shardnumsub, "pubsub|shardnumsub", "[shardchannel [shardchannel ...]]", -2, kPubSub | kLoading | kStale,
  Routing::channel, .group = Group::pubsub, .since = "7.0.0", .complexity = "O(N) where N is the number of channels",
  .summary = "The same as PUBSUB NUMSUB, for sharded channels.")
COMMAND(punsubscribe, "punsubscribe", "[pattern [pattern ...]]", -1, kPubSub | kNoScript | kLoading | kStale,
  Routing::session, .group = Group::pubsub, .since = "2.0.0", .complexity = "O(N) where N is the number of patterns",
  .summary = "Unsubscribes from the given patterns, or from all.")
COMMAND(spublish, "spublish", "shardchannel message", 3,
  kPubSub | kLoading | kStale | kFast | kMayWrite | kInScripts | kNamesChannels, Routing::channel, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::pubsub, .since = "7.0.0",
  .complexity = "O(N) where N is the number of listeners",
  .summary = "Sends a message to the subscribers of a sharded channel, and returns their number.", .key_use = "not_key")
COMMAND(ssubscribe, "ssubscribe", "shardchannel [shardchannel ...]", -2,
  kPubSub | kNoScript | kLoading | kStale | kNamesChannels, Routing::session, .first_key = 1, .last_key = -1, .step = 1,
  .group = Group::pubsub, .since = "7.0.0", .complexity = "O(N) where N is the number of channels",
  .summary = "Subscribes to sharded channels.", .key_use = "not_key")
COMMAND(subscribe, "subscribe", "channel [channel ...]", -2, kPubSub | kNoScript | kLoading | kStale, Routing::session,
  .group = Group::pubsub, .since = "2.0.0", .complexity = "O(N) where N is the number of channels",
  .summary = "Subscribes to channels.")
COMMAND(sunsubscribe, "sunsubscribe", "[shardchannel [shardchannel ...]]", -1,
  kPubSub | kNoScript | kLoading | kStale | kNamesChannels, Routing::session, .first_key = 1, .last_key = -1, .step = 1,
  .group = Group::pubsub, .since = "7.0.0", .complexity = "O(N) where N is the number of channels",
  .summary = "Unsubscribes from the given sharded channels, or from all.", .key_use = "not_key")
COMMAND(unsubscribe, "unsubscribe", "[channel [channel ...]]", -1, kPubSub | kNoScript | kLoading | kStale,
  Routing::session, .group = Group::pubsub, .since = "2.0.0", .complexity = "O(N) where N is the number of channels",
  .summary = "Unsubscribes from the given channels, or from all.")
