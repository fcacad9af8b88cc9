#include "cli/lock/lock.h"

#include <algorithm>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/commands/rules.h"
#include "cli/lock/lease.h"
#include "cli/lock/lock_text.h"
#include "cli/lock/run.h"
#include "client/options.h"
#include "client/ring_connection.h"
#include "console/command_error.h"
#include "console/print.h"

namespace chainring::cli {
namespace {

// Leaves out the locks that are released while it asks for their details.
Result<std::string> list_locks(client::RingConnection& cluster, const std::string& pattern) {
  const Result<client::RedisReply> names = cluster.command({"LOCK", "LIST", "MATCH", pattern});
  if (!names) return names.status();
  std::vector<LockReport> locks;
  for (const client::RedisReply& name : names->elements) {
    const Result<client::RedisReply> info = cluster.command({"LOCK", "INFO", name.text});
    if (!info) return info.status();
    if (info->kind != client::RedisReply::Kind::nil) locks.push_back(parse_lock_info(name.text, *info));
  }
  return lock_table(locks);
}

Result<std::string> describe_lock(client::RingConnection& cluster, const std::string& name) {
  const Result<client::RedisReply> info = cluster.command({"LOCK", "INFO", name});
  if (!info) return info.status();
  if (info->kind != client::RedisReply::Kind::nil) return to_text(parse_lock_info(name, *info));
  return Status(ErrorCode::invalid_argument, concat("nobody holds '", printable(name), "'"));
}

// It is never repeated, because a second attempt could break the lock of the next holder.
Result<std::string> break_lock(client::RingConnection& cluster, const std::string& name) {
  const Result<client::RedisReply> broken = cluster.command({"LOCK", "BREAK", name});
  if (!broken) return broken.status();
  return std::string(broken->integer != 0 ? "broken\n" : "nothing to do: nobody holds this lock\n");
}

Result<std::string> lock_output(client::RingConnection& cluster, const LockCommand& command) {
  if (command.verb == LockCommand::Verb::list) return list_locks(cluster, command.name);
  if (command.verb == LockCommand::Verb::info) return describe_lock(cluster, command.name);
  return break_lock(cluster, command.name);
}

int run_lock(const LockCommand& command) {
  Result<client::FoundCluster> found = client::find_cluster(command);
  if (!found) return console::fail_command("lock", found.status().message());
  found->endpoint.db = command.db;
  client::RingConnection cluster(found->endpoint, found->origin);
  const Result<std::string> output = lock_output(cluster, command);
  if (!output) return console::fail_command("lock", cluster.explain(output.status()));
  console::print_now(*output);
  return console::kDone;
}

// What the command line has given.
struct LockArguments {
  LockCommand common;    // its cluster options, name and database serve all verbs
  RulesCommand pattern;  // `of_locks` is set when the verb is `pattern`
  bool runs = false;     // the verb is `run`
  LockRunCommand run;
  std::optional<std::string> ttl, at_least, timeout;
  std::vector<std::string> stray;  // words after the name that do not follow a `--`
};

Status wrong_run(std::string_view what) { return console::wrong_usage("lock run", what); }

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

// Keeps what follows the `--` of `lock run`, and returns the arguments before it. CLI11 must not see that command,
// because it takes an argument in square brackets for a list.
std::vector<std::string> take_command(LockArguments& given, const std::vector<std::string>& arguments) {
  const auto mark = std::ranges::find(arguments, "--");
  if (mark == arguments.end() || std::find(arguments.begin(), mark, "run") == mark) {
    return arguments;
  }
  given.run.command.assign(mark + 1, arguments.end());
  return {arguments.begin(), mark};
}

Result<console::Invocation> lock_invocation(LockArguments& given) {
  if (given.runs) return run_invocation(given);
  if (!given.run.command.empty()) return wrong_run("only `chainring lock run` takes a command");
  if (!given.pattern.of_locks) return console::Invocation(given.common, run_lock);
  RulesCommand command = given.pattern;
  static_cast<client::ClusterOptions&>(command) = given.common;
  return console::Invocation(std::move(command), run_rules);
}

console::CommandBuilder add_lock_verb(console::CommandBuilder app, LockArguments& given, const char* name,
                                      const char* doc) {
  console::CommandBuilder added =
      app.add_subcommand(name, doc).fallthrough();  // the cluster options may also follow the verb
  added.add_option("--db", given.common.db, "The number of the database. [0]").type_name("N");
  return added;
}

void add_inspection(console::CommandBuilder app, LockArguments& given) {
  const auto add = [&](LockCommand::Verb verb, const char* name, const char* doc) {
    return add_lock_verb(app, given, name, doc).callback([&given, verb] { given.common.verb = verb; });
  };
  add(LockCommand::Verb::list, "list", "Show the locks that are held, oldest first.")
      .add_option("PATTERN", given.common.name, "A glob pattern as for KEYS, quoted for the shell. [*]");
  add(LockCommand::Verb::info, "info", "Show the holder of a lock. The exit status is 1 if the lock is free.")
      .add_option("NAME", given.common.name, "The name of the lock.")
      .required();
  add(LockCommand::Verb::break_lock, "break", "Release a lock, whoever holds it. This does not stop its holder.")
      .add_option("NAME", given.common.name, "The name of the lock.")
      .required();
}

void add_run(console::CommandBuilder app, LockArguments& given) {
  console::CommandBuilder run = add_lock_verb(app, given, "run", "Run a command while holding a lock.");
  run.callback([&given] { given.runs = true; });
  run.add_option("NAME", given.common.name, "The name of the lock.").required();
  run.add_option("COMMAND", given.stray, "The program and its arguments. Put -- before them.");
  run.add_flag("--wait", given.run.wait, "Wait for the lock if it is taken.");
  run.add_option("--timeout", given.timeout, "Wait for the lock, but only for this long.").type_name("DURATION");
  run.add_flag("--quiet", given.run.quiet, "Print nothing if the lock is taken.");
  run.add_option("--ttl", given.ttl, "How long the lock lasts without a renewal. [10s]").type_name("DURATION");
  run.add_option("--at-least", given.at_least, "Keep the lock for this long, even if the command exits earlier.")
      .type_name("DURATION");
  run.footer(
      "The lock is renewed after each third of its TTL. If that fails, the command and all its descendants get\n"
      "SIGTERM and then SIGKILL before another client can get the lock. With several addresses, as in\n"
      "--host a,b:7380, a failed request is repeated at the next one. Processes that outlive the command may finish\n"
      "under the lock for 10 seconds, or for the TTL if that is longer. The command finds CHAINRING_LOCK,\n"
      "CHAINRING_LOCK_OWNER and CHAINRING_LOCK_TOKEN in its environment.\n"
      "Exit status: that of the command, or 75 (the lock is taken), 76 (it was lost), 69 (no cluster answers).");
}

void add_pattern(console::CommandBuilder app, LockArguments& given) {
  console::CommandBuilder pattern =
      app.add_subcommand("pattern", "List, add and remove the patterns of key names that are Raft locks.");
  pattern.callback([&given] { given.pattern.of_locks = true; });
  add_rules_verbs(pattern, given.pattern,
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
  const auto given = std::make_shared<LockArguments>();
  app.require_subcommand(1, 1);
  client::add_cluster_options(app, given->common);
  app.footer("These commands work on Raft locks, which the coordinators store. See docs/locks.md.");
  add_inspection(app, *given);
  add_run(app, *given);
  add_pattern(app, *given);
  console::CommandParser parser = console::parser_for(given, lock_invocation);
  parser.take_arguments = std::bind_front(take_command, std::ref(*given));
  return parser;
}

}  // namespace chainring::cli
