// Parses the command line. The options of the roles come from the table of settings (base/settings/settings.h).
//
// Thread-safety: safe. It reads the environment, and the configuration files that the arguments name.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "base/settings/settings.h"
#include "cli/cluster/find_cluster.h"
#include "cli/cluster/ring_change.h"
#include "cli/command_doc.h"
#include "engine/rdb/rdb_format.h"

namespace chainring::cli {

inline constexpr int kDone = 0, kFailed = 1, kUsedWrongly = 2;  // exit statuses

struct RoleCommand {
  Settings settings;  // file, environment, then options; validated
  std::string config_file;
  std::set<Setting> from_environment;
  std::vector<std::string> warnings;         // for the log
  std::set<Setting> from_secret_files = {};  // a part of from_environment
  std::set<Setting> given = {};              // by an option, the file or the environment
};

struct UpCommand {
  Settings settings;        // of kUpCommand
  std::set<Setting> given;  // by an option, the file or the environment; `up` passes these on to its children
  // The numbers of processes. Without them cluster.toml decides, or a new cluster has 3, 3 and 1.
  std::optional<int> nodes;
  std::optional<int> coordinators;
  std::optional<int> routers;
  bool no_restart = false;            // leave children ended that have ended by themselves
  std::vector<std::string> warnings;  // for standard error
};

struct StatusCommand : ClusterOptions {
  bool json = false;
  bool watch = false;
};

struct ReshardCommand : ClusterOptions {
  enum class Verb { change, plan, pause, resume, cancel, status };
  Verb verb = Verb::status;
  // For `change`, and for a `plan` of a named change. When a node is added without a name, `chainring up` chooses it.
  std::optional<RingChange> change;
  bool json = false;
  bool watch = false;
  bool no_wait = false;
};

struct WaitCommand : ClusterOptions {
  int nodes = 0;                // that the ring must have; 0: any number
  int64_t timeout_seconds = 0;  // 0: no limit
};

struct RulesCommand : ClusterOptions {
  enum class Verb { list, add, remove };
  Verb verb = Verb::list;
  std::string pattern;    // for add and remove
  bool of_locks = false;  // `chainring lock pattern`
};

// `chainring lock list`, `info` and `break`.
struct LockCommand : ClusterOptions {
  enum class Verb { list, info, break_lock };
  Verb verb = Verb::list;
  std::string name = "*";  // for list: a glob pattern
  int db = 0;
};

struct LockRunCommand : ClusterOptions {
  std::string name;
  int db = 0;
  bool wait = false;
  std::optional<Millis> timeout;  // limits the wait
  bool quiet = false;
  Millis ttl = 10 * kMillisPerSecond;
  Millis at_least = 0;               // the lock stays held for this long after the grant
  std::vector<std::string> command;  // the program and its arguments; not empty
};

struct HealthCommand {
  std::string host = "127.0.0.1";
  std::optional<uint16_t> http_port;  // none: the default ports of all roles
  std::string path;                   // of the probe
};

struct AskCommand : ClusterOptions {
  std::vector<std::string> words;  // a Redis command and its arguments; not empty
  int db = 0;
  int64_t timeout_seconds = 60;
};

// `chainring serve-empty` and `chainring serve-older`.
struct ServeLostCommand : ClusterOptions {
  bool from_older_logs = false;   // the slots are loaded from logs that may not count, instead of restarting empty
  std::vector<std::string> gone;  // names of absent nodes that will never come back
  bool yes = false;               // do not ask for confirmation
};

// `chainring password` and `chainring secret`.
struct SecretCommand : ClusterOptions {
  bool of_peers = false;          // the peers' secret, not the clients' password
  std::string whose = "default";  // the user whose password changes
  bool generate = false;          // draw the new value; otherwise it is read from standard input
  bool yes = false;               // do not ask for confirmation
};

// `chainring users save` and `chainring users load`.
struct UsersCommand : ClusterOptions {
  bool loads = false;
  std::string file;
  bool yes = false;  // do not ask for confirmation
};

struct RestartCommand : ClusterOptions {
  int64_t timeout_seconds = 60;  // for the processes to come back
  bool yes = false;              // do not ask for confirmation
};

struct RecoverCommand : LoginOptions {
  std::vector<Settings::NamedAddress> nodes;         // the living nodes, whose tables are read
  std::vector<Settings::NamedAddress> coordinators;  // new ones, with empty directories
  bool accept_loss = false;                          // go on although none of the nodes holds some of the slots
  bool yes = false;                                  // do not ask for confirmation
};

struct ImportCommand : ClusterOptions {
  // Either `paths` or `from` is set.
  std::vector<std::string> paths;     // RDB files, append-only files or directories, or the directories of nodes
  std::optional<RedisEndpoint> from;  // a running server
  bool replace = false;               // the cluster may have keys
  bool flush = false;                 // empty the cluster first
  bool skip_unsupported = false;
  bool cut_over = false;  // do not ask before the old server is closed
  bool scan = false;      // copy by SCAN and DUMP even if the server could be followed
};

struct ExportCommand : ClusterOptions {
  std::string file;    // "-" for standard output
  bool still = false;  // writes pause meanwhile
  engine::RdbVersion format;
};

struct ShowText {  // --help, --version
  std::string text;
};

using Invocation =
    std::variant<ShowText, RoleCommand, UpCommand, StatusCommand, ReshardCommand, RulesCommand, ServeLostCommand,
                 SecretCommand, RestartCommand, RecoverCommand, ImportCommand, ExportCommand, LockCommand,
                 LockRunCommand, AskCommand, HealthCommand, UsersCommand, WaitCommand>;

// `arguments` does not include the program's name. An error says what is wrong and what would be right; the program
// then exits with kUsedWrongly.
[[nodiscard]] Result<Invocation> parse_command_line(const std::vector<std::string>& arguments);

// All commands and options that parse_command_line() takes.
[[nodiscard]] CommandDoc describe_commands();

}  // namespace chainring::cli
