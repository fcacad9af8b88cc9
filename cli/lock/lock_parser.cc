#include "cli/lock/lock_parser.h"

#include <algorithm>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/lock/lease.h"
#include "cli/lock/lock_text.h"

namespace chainring::cli {
namespace {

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

}  // namespace

LockParser::LockParser(CLI::App& program)
    : app_(program.add_subcommand("lock", "List and break locks, run a command under one, and make names locks.")) {
  app_->require_subcommand(1);
  add_cluster_options(*app_, common_);
  app_->footer("These commands work on the locks that the coordinators keep: see docs/locks.md.");
  add_inspection();
  add_run();
  add_pattern();
}

CLI::App* LockParser::add_verb(const char* name, const char* doc) {
  CLI::App* added = app_->add_subcommand(name, doc);
  added->fallthrough();  // the cluster options may also follow the verb
  added->add_option("--db", common_.db, "The number of the database. [0]")->type_name("N");
  return added;
}

void LockParser::add_inspection() {
  const auto add = [this](LockCommand::Verb verb, const char* name, const char* doc) {
    return add_verb(name, doc)->callback([this, verb] { common_.verb = verb; });
  };
  add(LockCommand::Verb::list, "list", "Show the locks that are held, oldest first.")
      ->add_option("PATTERN", common_.name, "A glob pattern as for KEYS, quoted for the shell. [*]");
  add(LockCommand::Verb::info, "info", "Show the holder of a lock. The exit status is 1 if the lock is free.")
      ->add_option("NAME", common_.name, "The name of the lock.")
      ->required();
  add(LockCommand::Verb::break_lock, "break", "Free a lock, whoever holds it. This does not stop its holder.")
      ->add_option("NAME", common_.name, "The name of the lock.")
      ->required();
}

void LockParser::add_run() {
  run_ = add_verb("run", "Run a command while holding a lock.");
  run_->add_option("NAME", common_.name, "The name of the lock.")->required();
  run_->add_option("COMMAND", stray_, "The program and its arguments. Put -- before them.");
  run_->add_flag("--wait", run_command_.wait, "Wait for the lock if it is taken.");
  run_->add_option("--ttl", ttl_, "How long the lock lasts without a renewal. [10s]")->type_name("DURATION");
  run_->add_option("--at-least", at_least_, "Keep the lock for this long, even if the command ends earlier.")
      ->type_name("DURATION");
  run_->footer(
      "The lock is renewed after each third of its TTL. If that fails, the command's process group is killed before\n"
      "another client can get the lock. What is left of the group when the command ends is killed too. The command\n"
      "finds CHAINRING_LOCK, CHAINRING_LOCK_OWNER and CHAINRING_LOCK_TOKEN in its environment.\n"
      "Exit status: that of the command, or 75 (the lock is taken), 76 (it was lost), 69 (no cluster answers).");
}

void LockParser::add_pattern() {
  pattern_ = app_->add_subcommand("pattern", "List, add and remove the patterns that make names locks.");
  pattern_command_.of_locks = true;
  add_rules_verbs(*pattern_, pattern_command_,
                  {.list = "Show the patterns in force.",
                   .add = "Make the matching names locks.",
                   .remove = "Make the matching names ordinary keys again.",
                   .pattern = "As in job-lock:**, quoted for the shell."});
  pattern_->footer(
      "In a pattern, * matches any text without a colon, and ** matches any text. A change waits until the matching\n"
      "keys have expired. It is refused if one of them has no TTL, or more than a minute left.");
}

std::vector<std::string> LockParser::take_command(const std::vector<std::string>& arguments) {
  const auto mark = std::ranges::find(arguments, "--");
  if (mark == arguments.end() || arguments.front() != "lock" || std::find(arguments.begin(), mark, "run") == mark) {
    return arguments;
  }
  run_command_.command.assign(mark + 1, arguments.end());
  return {arguments.begin(), mark};
}

Result<Invocation> LockParser::invocation() const {
  if (run_->parsed()) return run_invocation();
  if (!run_command_.command.empty()) return wrong_run("only `chainring lock run` takes a command");
  if (!pattern_->parsed()) return Invocation(common_);
  RulesCommand command = pattern_command_;
  static_cast<ClusterOptions&>(command) = common_;
  return Invocation(std::move(command));
}

Result<Invocation> LockParser::run_invocation() const {
  LockRunCommand command = run_command_;
  if (command.command.empty() || !stray_.empty()) {
    return wrong_run("the command must follow --, as in: chainring lock run lock:backup -- tar cf backup.tar data");
  }
  static_cast<ClusterOptions&>(command) = common_;
  command.name = common_.name;
  command.db = common_.db;
  if (Status read = read_duration("--ttl", ttl_, command.ttl); !read.ok()) return read;
  if (Status read = read_duration("--at-least", at_least_, command.at_least); !read.ok()) return read;
  if (command.ttl < Lease::kTtlMin) return wrong_run(concat("--ttl must be at least ", Lease::kTtlMin, "ms"));
  return Invocation(std::move(command));
}

}  // namespace chainring::cli
