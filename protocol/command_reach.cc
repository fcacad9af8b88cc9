#include "protocol/command_reach.h"

#include <algorithm>
#include <vector>

#include "base/text.h"
#include "protocol/reply.h"
#include "protocol/words.h"

namespace chainring::protocol {
namespace {

constexpr Difference kDifferences[] = {
    {"mget mset del unlink exists touch",
     "Of keys in several slots the command is split, and atomic only within each slot, but for within MULTI."},
    {"blpop brpop blmove blmpop brpoplpush bzpopmin bzpopmax bzmpop xread xreadgroup",
     "Who waits longest is served first, at whatever router; after a change of the slot's head the order begins anew. "
     "Of several lists, the first that has elements is served, as long as others do not push at the same time. On lock "
     "keys there is no order: clients ask the coordinators again and again."},
    {"dump function|dump",
     "The bytes are those of the plainest encoding that Redis reads, not always those that it writes."},
    {"fcall fcall_ro", "The variables of a library are each node's own, so functions keep in keys what has to last."},
    {"flushall flushdb swapdb",
     "They run slot by slot, so others may see some slots changed and some not. Locks stay."},
    {"function|delete function|flush function|load function|restore script|flush",
     "In a transaction they may not stand behind scripts, nor may keys be watched: all nodes have to know of the "
     "change before the transaction runs in its slot."},
    {"hlen", "Fields that have expired do not count. Redis counts them until it has removed them."},
    {"keys scan randomkey dbsize", "They cover all slots, one after the other, and find locks as well."},
    {"restore", "Entries of a stream that are pending for a consumer, but were deleted, are left out."},
    {"debug", "Only what test suites of clients use. SLEEP stops its own client alone."},
    {"config|set",
     "At a router, settings that are marked *cluster* in settings.md are set for all processes, those that start "
     "later included, over what their files say; OK means that all know. The value `default` takes this back. Each "
     "node has maxmemory for itself."},
    {"client|pause client|unpause",
     "At a router they concern the clients of all processes, at a node its own. OK means that all know."},
    {"config|resetstat", "At a router it resets what all processes have counted."},
    {"monitor",
     "At a router it shows what the clients of all routers send, those of others from a moment later on. What scripts "
     "on locks call is not shown."},
    {"client|kill client|list client|unblock",
     "At a router they concern the clients of all routers, and in a transaction those of this one; at a node its own."},
    {"client|tracking", "REDIRECT names a client of any router, or of the same node."},
    {"dbsize flushall flushdb keys randomkey scan swapdb info pubsub|channels pubsub|numpat pubsub|numsub hello "
     "client|reply client|tracking",
     "A transaction cannot have them: its commands run in the slots of their keys."},
    {"latency|doctor latency|graph latency|histogram latency|history latency|latest latency|reset",
     "The events `command` and `fast-command` have the time from the request to the reply. The others take it apart: "
     "`execution`, how long the process has worked without a pause; at a node `wait-chain`, how long a router's "
     "request "
     "has waited for others of its slot's chain; at a router `wait-slot`, until the slot had a head, and "
     "`wait-node-NAME`, for the answer of that node. Each process has its own."},
    {"cluster|slot-stats",
     "A router answers for the whole cluster, with the reads of all members; a node for the slots that it heads, with "
     "its own. `cpu-usec` is each slot's share of the time that nodes have worked since they began."},
    {"slowlog|get slowlog|len slowlog|reset",
     "A router has what clients of all routers sent to any node, and names the node behind the client. The time is "
     "that from the request to the reply; what is answered at once has none."},
    {"psubscribe ssubscribe subscribe",
     "A transaction cannot have them, since they are answered when all nodes know of them. A message may be lost when "
     "the node that carries it fails, and comes once at most. Of the keyspace events, those of new and of missed keys "
     "(`n`, `m`) are not told, nor those of lock keys."},
    {"publish spublish",
     "While a channel is used at several routers, a message of a transaction or a script may be overtaken."},
    {"sort sort_ro",
     "At a node, the keys that the patterns of BY and GET lead to must be in the slot. Texts are compared byte by "
     "byte, whatever the locale."},
    {"wait", "It answers at once: an acknowledged write is on all members of its chain already."},
};

constexpr std::string_view kNoFiles =
    "Data lives in memory, and is kept by its copies, see RING COPIES. DUMP and RESTORE take single keys elsewhere.";
constexpr std::string_view kNoReplicaCommands =
    "The coordinators decide who copies whom. RING COPIES sets on how many nodes each slot is, and RING ADD and RING "
    "REMOVE which nodes have slots.";
constexpr std::string_view kTables =
    "The coordinators decide which node has which slots: see RING ADD, RING REMOVE and RING WEIGHT.";

constexpr Difference kAbsent[] = {
    {"acl|deluser acl|dryrun acl|genpass acl|load acl|log acl|save acl|setuser",
     "There is one user, with one password for all: CONFIG SET requirepass."},
    {"bgrewriteaof bgsave lastsave save", kNoFiles},
    {"waitaof", kNoFiles},
    {"cluster|addslots cluster|addslotsrange cluster|bumpepoch cluster|delslots cluster|delslotsrange cluster|failover "
     "cluster|flushslots cluster|forget cluster|meet cluster|replicate cluster|reset cluster|saveconfig "
     "cluster|set-config-epoch cluster|setslot",
     kTables},
    {"pfdebug pfselftest script|debug", "They are for those who work on Redis itself, or on one script."},
    {"failover psync replconf replicaof slaveof sync", kNoReplicaCommands},
    {"memory|malloc-stats memory|purge", "They are about Redis' allocator."},
    {"migrate restore-asking", "Slots move by themselves, see RING RESHARD; DUMP and RESTORE move single keys."},
    {"module|load module|loadex module|unload", "There are no modules."},
    {"shutdown", "Processes end on SIGTERM, and a whole cluster by RING SHUTDOWN."},
};

}  // namespace

bool is_cluster_command(const CommandSpec& command) {
  if (command.id == CommandId::cluster_slot_stats) return false;  // a router asks all nodes
  return command.name == "cluster" || command.name.starts_with("cluster|") || command.id == CommandId::readonly ||
         command.id == CommandId::readwrite || command.id == CommandId::asking;
}

bool sets_for_all(CommandId command) {
  return command == CommandId::config_set || command == CommandId::config_resetstat ||
         command == CommandId::client_pause || command == CommandId::client_unpause;
}

bool goes_with_locks(const CommandSpec& command) { return command.group == "scripting" && takes_keys(command); }

bool runs_on_locks(const CommandSpec& command) {
  switch (command.id) {
    case CommandId::lcs:  // its cost is the product of two lengths, and comparing locks is of no use
      return false;
    case CommandId::dbsize:
    case CommandId::keys:
    case CommandId::lock_flush:
    case CommandId::lock_list:
    case CommandId::randomkey:
    case CommandId::scan:
      return true;
    default:
      return takes_keys(command);
  }
}

bool runs_in_scripts(const CommandSpec& command) {
  if (covers_keyspace(command)) return true;
  switch (command.id) {
    case CommandId::echo:
    case CommandId::info:
    case CommandId::ping:
    case CommandId::publish:
    case CommandId::select:
    case CommandId::spublish:
    case CommandId::time:
      return true;
    default:
      return (command.flags & kNoScript) == 0 && takes_keys(command) && command.routing != Routing::coordinator;
  }
}

std::span<const Difference> differences() { return kDifferences; }
std::span<const Difference> absent_commands() { return kAbsent; }

// The beginning is Redis' own, by which programs know that a command is missing.
std::string unknown_command(std::span<const std::string_view> args) {
  constexpr size_t kNameBytesMax = 64;
  const CommandSpec* const container = find_command(args);
  const std::string_view said = container == nullptr ? args[0] : args[1];
  std::string error = container == nullptr ? errors::unknown_command(said, args.data() + 1, args.size() - 1)
                                           : errors::unknown_subcommand(container->name, said);
  std::string name = to_lower(said.substr(0, kNameBytesMax));
  if (container != nullptr) name = concat(container->name, '|', name);
  for (const Difference& group : kAbsent) {
    const std::vector<std::string_view> names = split_words(group.command, ' ');
    if (std::find(names.begin(), names.end(), name) == names.end()) continue;
    return concat(error, error.ends_with(' ') ? "(" : " (", group.text, ')');
  }
  return error;
}

}  // namespace chainring::protocol
