#include "cli/lock/lock.h"

#include <algorithm>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/commands/rules.h"
#include "cli/lock/inspect.h"
#include "cli/lock/lease.h"
#include "cli/lock/lock_text.h"
#include "cli/lock/run.h"
#include "client/options.h"

namespace chainring::cli {
namespace {

// What the command line has given, and the command that this means.
struct LockArguments {
  // Keeps what follows the `--` of `lock run`, and returns the arguments before it. CLI11 must not see that command,
  // because it takes an argument in square brackets for a list.
  [[nodiscard]] std::vector<std::string> take_command(const std::vector<std::string>& arguments);
  // REQUIRES: the arguments that take_command() has returned are parsed into the members.
  [[nodiscard]] Result<console::Invocation> invocation() const;

  LockCommand common;    // its cluster options, name and database serve all verbs
  RulesCommand pattern;  // `of_locks` is set when the verb is `pattern`
  bool runs = false;     // the verb is `run`
  LockRunCommand run;
  std::optional<std::string> ttl, at_least, timeout;
  std::vector<std::string> stray;  // words after the name that do not follow a `--`
};

Status wrong_run(std::string_view what) {
  return {ErrorCode::invalid_argument, concat(what, "\ntry: chainring lock run --help")};
}

// Leaves `value` as it is when the option was not given.
Status read_duration(std::string_view option, const std::optional<std::string>& text, Millis& value) {
  if (!text) return {};
  const std::optional<Millis> parsed = parse_duration(*text);
  if (!parsed) {
    return wrong_run(concat(option, ": '", printable(*text), "' is not a duration such as 500ms, 10s, 5m or 2h, of at ",
                            "most a year"));
  }
  value = *parsed;
  return {};
}

Result<console::Invocation> run_invocation(const LockArguments& given) {
  LockRunCommand command = given.run;
  if (command.command.empty() || !given.stray.empty()) {
    return wrong_run("the command must follow --, as in: chainring lock run lock:backup -- tar cf backup.tar data");
  }
  static_cast<client::ClusterOptions&>(command) = given.common;
  command.name = given.common.name;
  command.db = given.common.db;
  if (Status read = read_duration("--ttl", given.ttl, command.ttl); !read.ok()) return read;
  if (Status read = read_duration("--at-least", given.at_least, command.at_least); !read.ok()) return read;
  if (given.timeout) {
    command.wait = true;
    if (Status read = read_duration("--timeout", given.timeout, command.timeout.emplace()); !read.ok()) return read;
  }
  if (command.ttl < Lease::kTtlMin) return wrong_run(concat("--ttl must be at least ", Lease::kTtlMin, "ms"));
  return console::Invocation(std::move(command), run_under_lock);
}

std::vector<std::string> LockArguments::take_command(const std::vector<std::string>& arguments) {
  const auto mark = std::ranges::find(arguments, "--");
  if (mark == arguments.end() || arguments.front() != "lock" || std::find(arguments.begin(), mark, "run") == mark) {
    return arguments;
  }
  run.command.assign(mark + 1, arguments.end());
  return {arguments.begin(), mark};
}

Result<console::Invocation> LockArguments::invocation() const {
  if (runs) return run_invocation(*this);
  if (!run.command.empty()) return wrong_run("only `chainring lock run` takes a command");
  if (!pattern.of_locks) return console::Invocation(common, run_lock);
  RulesCommand command = pattern;
  static_cast<client::ClusterOptions&>(command) = common;
  return console::Invocation(std::move(command), run_rules);
}

// LockArguments interprets the values of the options.
class LockParser {
 public:
  explicit LockParser(console::CommandBuilder app);

  [[nodiscard]] std::vector<std::string> take_arguments(const std::vector<std::string>& arguments) {
    return given_.take_command(arguments);
  }
  [[nodiscard]] Result<console::Invocation> invocation() const { return given_.invocation(); }

 private:
  console::CommandBuilder add_verb(const char* name, const char* doc);
  void add_inspection();
  void add_run();
  void add_pattern();

  console::CommandBuilder app_;
  LockArguments given_;
};

LockParser::LockParser(console::CommandBuilder app) : app_(app) {
  app_.require_subcommand(1, 1);
  client::add_cluster_options(app_, given_.common);
  app_.footer("These commands work on Raft locks, which the coordinators store. See docs/locks.md.");
  add_inspection();
  add_run();
  add_pattern();
}

console::CommandBuilder LockParser::add_verb(const char* name, const char* doc) {
  console::CommandBuilder added =
      app_.add_subcommand(name, doc).fallthrough();  // the cluster options may also follow the verb
  added.add_option("--db", given_.common.db, "The number of the database. [0]").type_name("N");
  return added;
}

void LockParser::add_inspection() {
  const auto add = [this](LockCommand::Verb verb, const char* name, const char* doc) {
    return add_verb(name, doc).callback([this, verb] { given_.common.verb = verb; });
  };
  add(LockCommand::Verb::list, "list", "Show the locks that are held, oldest first.")
      .add_option("PATTERN", given_.common.name, "A glob pattern as for KEYS, quoted for the shell. [*]");
  add(LockCommand::Verb::info, "info", "Show the holder of a lock. The exit status is 1 if the lock is free.")
      .add_option("NAME", given_.common.name, "The name of the lock.")
      .required();
  add(LockCommand::Verb::break_lock, "break", "Release a lock, whoever holds it. This does not stop its holder.")
      .add_option("NAME", given_.common.name, "The name of the lock.")
      .required();
}

void LockParser::add_run() {
  console::CommandBuilder run = add_verb("run", "Run a command while holding a lock.");
  run.callback([this] { given_.runs = true; });
  run.add_option("NAME", given_.common.name, "The name of the lock.").required();
  run.add_option("COMMAND", given_.stray, "The program and its arguments. Put -- before them.");
  run.add_flag("--wait", given_.run.wait, "Wait for the lock if it is taken.");
  run.add_option("--timeout", given_.timeout, "Wait for the lock, but only for this long.").type_name("DURATION");
  run.add_flag("--quiet", given_.run.quiet, "Print nothing if the lock is taken.");
  run.add_option("--ttl", given_.ttl, "How long the lock lasts without a renewal. [10s]").type_name("DURATION");
  run.add_option("--at-least", given_.at_least, "Keep the lock for this long, even if the command exits earlier.")
      .type_name("DURATION");
  run.footer(
      "The lock is renewed after each third of its TTL. If that fails, the command and all its descendants get\n"
      "SIGTERM and then SIGKILL before another client can get the lock. With several addresses, as in\n"
      "--host a,b:7380, a failed request is repeated at the next one. Processes that outlive the command may finish\n"
      "under the lock for 10 seconds, or for the TTL if that is longer. The command finds CHAINRING_LOCK,\n"
      "CHAINRING_LOCK_OWNER and CHAINRING_LOCK_TOKEN in its environment.\n"
      "Exit status: that of the command, or 75 (the lock is taken), 76 (it was lost), 69 (no cluster answers).");
}

void LockParser::add_pattern() {
  console::CommandBuilder pattern =
      app_.add_subcommand("pattern", "List, add and remove the patterns of key names that are Raft locks.");
  pattern.callback([this] { given_.pattern.of_locks = true; });
  add_rules_verbs(pattern, given_.pattern,
                  {.list = "Show the current patterns.",
                   .add = "Treat matching keys as Raft locks.",
                   .remove = "Treat matching keys as ordinary keys again.",
                   .pattern = "A pattern such as job-lock:**, quoted for the shell."});
  pattern.footer(
      "In a pattern, * matches any text without a colon, and ** matches any text. A change is refused if a matching\n"
      "key exists and is not released in time. See docs/locks.md.");
}

}  // namespace

console::CommandParser define_lock(console::CommandBuilder app) {
  app.description("List and break locks, run a command under one, and manage lock patterns.");
  return parser_of<LockParser>(app);
}

}  // namespace chainring::cli
