// The command table. Each command has one row in protocol/command/rows/, and that row is its only declaration:
//
//   COMMAND(id, name, syntax, arity, flags, routing, .field = value, ...)
//
// The arguments are the fields of CommandSpec. The named ones must be in the order of that struct, and a row leaves out
// those that it does not need. The arity check, the routing, the search for keys, the replies of COMMAND and
// docs/commands.md all come from the rows. The engine and the roles register their handlers by CommandId.
//
// Code that treats some commands specially tests a flag, the type or the id. It never inspects the name or the
// documentation, so that editing a help text cannot change how a command runs.
//
// Thread-safety: constant data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "protocol/command/value_type.h"

namespace chainring::protocol {

// Each row has an id, including containers (`client`) and subcommands (`client_id`). The numeric values follow the
// order of the rows and change when a row is added, so they must never be stored or sent.
enum class CommandId : uint16_t {
#define COMMAND(ID, ...) ID,
#include "protocol/command/rows/all.inc"
#undef COMMAND
  count_  // not a command
};
inline constexpr size_t kCommandCount = static_cast<size_t>(CommandId::count_);

// Which process answers a command that a router receives. (A node answers `session` itself and `slot` for its slots.)
enum class Routing : uint8_t {
  session,       // the role that the client is connected to: PING, HELLO, CLIENT, CONFIG, COMMAND ...
  slot,          // the one slot of its keys (CROSSSLOT when they differ)
  split_sum,     // split by slot, integer replies added: DEL UNLINK EXISTS TOUCH
  split_values,  // split by slot, values joined into one array in the keys' order: MGET
  split_ok,      // split by slot, OK when all say OK: MSET
  all_slots,     // to every head with its list of slots, replies merged: DBSIZE KEYS RANDOMKEY FLUSHALL SWAPDB
  scan,          // SCAN: by its cursor
  channel,       // PUBLISH and SPUBLISH: the head of the slot that the channel's name has; PUBSUB: any node
  coordinator,   // the Raft group's leader: LOCK, RING (lock keys of `slot` and `split_*` commands go there too)
};

// The flags of Redis, which COMMAND reports, and internal flags of our own, which it does not. Combine them with |.
enum CommandFlag : uint64_t {
  kWrite = 1u << 0,
  kReadonly = 1u << 1,
  kDenyOom = 1u << 2,
  kAdmin = 1u << 3,
  kFast = 1u << 4,
  kNoAuth = 1u << 5,  // allowed before AUTH
  kLoading = 1u << 6,
  kStale = 1u << 7,
  kNoScript = 1u << 8,
  kBlocking = 1u << 9,
  kPubSub = 1u << 10,
  kMovableKeys = 1u << 11,
  kContainer = 1u << 12,  // ours: has subcommands, is not run itself
  kNoMulti = 1u << 13,
  kAllowBusy = 1u << 14,
  kSkipMonitor = 1u << 15,
  kNoMandatoryKeys = 1u << 16,  // scripts: may have no keys, and may touch others than are named
  kMayWrite = 1u << 17,         // ours: scripts and PUBLISH, which Redis does not mark as writes
  // Ours: the plan by which a command runs whose keys are in several slots (node/transaction/plans.h). Without one, all
  // values but the largest travel to the largest.
  kApartEach = 1u << 18,   // every slot takes its keys, and the replies are merged
  kApartFirst = 1u << 19,  // it runs on the first key that has elements
  kApartPass = 1u << 20,   // an element is removed here and added there
  kApartMove = 1u << 21,   // the whole value goes to the other key
  // Ours: where it works, beyond what follows from its keys and its Routing.
  kManagesScripts = 1u << 22,  // concerns the scripts or functions of the whole cluster: SCRIPT LOAD, FUNCTION KILL
  kSetsForAll = 1u << 23,      // a router has the coordinators set it for all processes [shared-settings]
  kAllRouters = 1u << 24,      // a router asks the other routers, too
  kAllNodes = 1u << 25,        // a router adds the figures of all nodes
  kHeadOnly = 1u << 26,        // a read that tells or changes how one member keeps a value
  kClusterOnly = 1u << 27,     // for clients that know the cluster; routers refuse it
  kNotQueued = 1u << 28,       // refused after MULTI: it would change the form of EXEC's reply
  kInScripts = 1u << 29,       // scripts may call it, although it has no keys
  kOnLocks = 1u << 30,         // covers the lock keyspace, although it has no keys
  kNotOnLocks = 1u << 31,      // refused on locks: it would cost the coordinators too much
  // Ours: when the command may run for long. A node then runs it on a fiber, so that it can yield to the event loop.
  // Without these flags, a command must take little time whatever its keys hold.
  kLongRunning = 1ull << 32,     // always
  kLongWithCount = 1ull << 33,   // if it has more arguments than its key: LPOP key count
  kLongWithString = 1ull << 34,  // if its first key holds a long string: GET
  // Ours: other facts.
  kStoresResult = 1ull << 35,   // replaces its destination key, so an empty result causes only the keyspace event `del`
  kScoreRange = 1ull << 36,     // its arguments `min` and `max` are scores
  kNamesChannels = 1ull << 37,  // the arguments at its key positions are sharded channels
  kLockCommand = 1ull << 38,    // LOCK and its subcommands
  kRingCommand = 1ull << 39,    // a subcommand of RING
  // Ours: the table derives these from the other fields, so a row does not state them.
  kSubcommand = 1ull << 41,  // is declared as "container|name"
  kTakesKeys = 1ull << 42,   // has key positions or a key search, and not kNamesChannels
  kPlain = 1ull << 43,       // works on the keys that it names, never blocks, and is no concern of the session
  kOneKey = 1ull << 44,      // is plain, and its first argument is its only key
  kSignals = 1ull << 45,     // can wake a blocked client, or free an ordinary lock [signals-wait]
};

// `lock` and `ring` are our own groups, and the others are those of Redis.
enum class Group : uint8_t {
#define COMMAND_GROUP(ID, ...) ID,
#include "protocol/command/group_rows.inc"
#undef COMMAND_GROUP
};

struct GroupSpec {
  Group group;
  std::string_view name;          // in COMMAND DOCS
  std::string_view title;         // of its chapter in docs/commands.md
  std::optional<ValueType> type;  // that its commands work on
  std::string_view category;      // the ACL category of all its commands except containers; may be empty
};
inline constexpr GroupSpec kGroups[] = {
#define COMMAND_GROUP(ID, NAME, TITLE, TYPE, CATEGORY) {Group::ID, (NAME), (TITLE), (TYPE), (CATEGORY)},
#include "protocol/command/group_rows.inc"
#undef COMMAND_GROUP
};
[[nodiscard]] constexpr const GroupSpec& group_spec(Group group) { return kGroups[static_cast<size_t>(group)]; }
[[nodiscard]] constexpr std::string_view name_of(Group group) { return group_spec(group).name; }

// How to find keys that have no fixed positions.
struct KeySearch {
  enum class Kind : uint8_t {
    none,     // first_key, last_key and step tell all keys
    count,    // their number stands at `from`, and they follow it: EVAL LMPOP ZUNIONSTORE
    pairs,    // the same, and a value follows each key: MSETEX
    streams,  // the first half of what follows STREAMS, which stands at `from` or later: XREAD
    store,    // behind each STORE and STOREDIST from `from` on: GEORADIUS
    sort,     // behind the last STORE among the options of SORT, which begin at `from`
  };
  Kind kind = Kind::none;
  uint8_t from = 0;
};

struct CommandSpec {
  CommandId id;
  std::string_view name;    // in lower case; a subcommand is named like "client|id"
  std::string_view syntax;  // for the documentation (protocol/command/syntax.h): "key value [NX | XX] [EX seconds]"
  int arity;                // as in Redis: includes the name and the subcommand, and is negative for "at least"
  uint64_t flags;           // of CommandFlag
  Routing routing;
  int first_key = 0, last_key = 0, step = 0;  // as in Redis; all 0 if no key has a fixed position
  KeySearch search = {};                      // finds more keys, after those at fixed positions
  std::optional<ValueType> type = {};         // the table derives it from the group, so a row does not state it
  Group group;

  // The remaining fields are documentation. Only COMMAND, the HELP subcommands and docs/commands.md use them, except
  // that the rights of users depend on `categories` and `key_use`.
  std::string_view since;  // the version of Redis, or of Chainring for our own commands
  std::string_view complexity;
  std::string_view summary;
  std::string_view categories = {};  // ACL categories beside those of the flags and the group: "keyspace dangerous"
  // The flags of the key specifications in COMMAND INFO: "RW access update". Semicolons separate several
  // specifications, as in "RO access; OW update". Each then covers one key, and the last covers all remaining keys
  // (COPY, BITOP).
  std::string_view key_use = {};
  std::string_view tips = {};        // COMMAND INFO's tips: "request_policy:multi_shard response_policy:agg_sum"
  std::string_view deprecated = {};  // since which version, and the replacement: "6.2.0 GET with the PERSIST option"

  // Whether it has any of these flags.
  [[nodiscard]] constexpr bool has(uint64_t any) const { return (flags & any) != 0; }
};

[[nodiscard]] inline bool takes_keys(const CommandSpec& command) { return command.has(kTakesKeys); }
[[nodiscard]] inline bool publishes(const CommandSpec& command) {
  return command.id == CommandId::publish || command.id == CommandId::spublish;
}
[[nodiscard]] inline bool may_write(const CommandSpec& command) { return command.has(kWrite | kMayWrite); }
[[nodiscard]] inline bool changes_users(const CommandSpec& command) {
  return command.id == CommandId::acl_setuser || command.id == CommandId::acl_deluser ||
         command.id == CommandId::acl_replace;
}
// EVAL, FCALL and their like.
[[nodiscard]] inline bool runs_script(const CommandSpec& command) { return command.has(kNoMandatoryKeys); }
// Whether the command gives work only to the parts of a process that its roles check in every turn [always-woken].
[[nodiscard]] inline bool is_routine(const CommandSpec& command) { return command.has(kPlain) || runs_script(command); }
// KEYS, FLUSHALL and their like: commands on the keys of all slots.
[[nodiscard]] inline bool covers_keyspace(const CommandSpec& command) {
  return (command.routing == Routing::all_slots || command.routing == Routing::scan) && !command.has(kManagesScripts);
}
// Whether the leader of the coordinators runs the command on lock keys, which it keeps.
[[nodiscard]] inline bool runs_on_locks(const CommandSpec& command) {
  return command.has(kOnLocks) || (takes_keys(command) && !command.has(kNotOnLocks));
}
[[nodiscard]] inline bool runs_in_scripts(const CommandSpec& command) {
  return command.has(kInScripts) || covers_keyspace(command) ||
         (!command.has(kNoScript) && takes_keys(command) && command.routing != Routing::coordinator);
}
[[nodiscard]] inline bool is_function(const CommandSpec& command) {
  return command.id == CommandId::fcall || command.id == CommandId::fcall_ro;
}
// Whether the command may touch keys that no argument names: scripts, and patterns of SORT.
[[nodiscard]] inline bool touches_other_keys(const CommandSpec& command) {
  return command.has(kNoMandatoryKeys) || command.search.kind == KeySearch::Kind::sort;
}
// Whether the command only reads, and only the keys that key_positions() finds. Members that follow may then answer it.
[[nodiscard]] inline bool reads_named_keys(const CommandSpec& command) {
  return command.has(kReadonly) && takes_keys(command) && !touches_other_keys(command);
}

// Whether the command may put its key into another database.
[[nodiscard]] inline bool may_name_database(const CommandSpec& command) {
  return command.id == CommandId::move || command.id == CommandId::copy;
}

// All rows, sorted by name.
[[nodiscard]] std::span<const CommandSpec> command_table();
[[nodiscard]] const CommandSpec& command(CommandId id);

// The row for a request; case is ignored. For "CLIENT ID" it is the subcommand's row. When the subcommand is unknown or
// missing it is the container's row, and the caller answers as Redis does. nullptr for an unknown command.
// REQUIRES: !args.empty().
[[nodiscard]] const CommandSpec* find_command(std::span<const std::string_view> args);
[[nodiscard]] const CommandSpec* find_command(std::string_view name);  // top level, or "client|id"

[[nodiscard]] inline bool arity_fits(const CommandSpec& command, size_t arg_count) {
  const auto count = static_cast<int64_t>(arg_count);
  return command.arity >= 0 ? count == command.arity : count >= -command.arity;
}

// Finds the positions of the keys in args; none for commands without keys. Returns false when the arguments do not fit
// together, such as a number of keys that is greater than what follows. `out` then has the keys that are sure, and the
// command's handler answers by Redis' error. REQUIRES: arity_fits().
bool key_positions(const CommandSpec& command, std::span<const std::string_view> args, std::vector<size_t>& out);
// Whether the request is a SET or DELEX that may compute the digest of its key's string. It then takes as long as a
// command with kLongWithString.
[[nodiscard]] bool may_compare_digest(const CommandSpec& command, std::span<const std::string_view> args);
// The patterns by which SORT finds further keys, `weight:*`.
[[nodiscard]] std::vector<std::string_view> key_patterns(const CommandSpec& command,
                                                         std::span<const std::string_view> args);
[[nodiscard]] inline bool uses_key_patterns(const CommandSpec& command, std::span<const std::string_view> args) {
  return command.search.kind == KeySearch::Kind::sort && !key_patterns(command, args).empty();
}

}  // namespace chainring::protocol
