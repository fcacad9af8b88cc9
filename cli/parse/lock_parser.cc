#include "cli/parse/lock_parser.h"

#include "cli/parse/common_options.h"

namespace chainring::cli {

LockParser::LockParser(CommandBuilder app, LockArguments& given) : app_(app), given_(given) {
  app_.require_subcommand(1, 1);
  add_cluster_options(app_, given_.common);
  app_.footer("These commands work on Raft locks, which the coordinators store. See docs/locks.md.");
  add_inspection();
  add_run();
  add_pattern();
}

CommandBuilder LockParser::add_verb(const char* name, const char* doc) {
  CommandBuilder added = app_.add_subcommand(name, doc).fallthrough();  // the cluster options may also follow the verb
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
  CommandBuilder run = add_verb("run", "Run a command while holding a lock.");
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
  CommandBuilder pattern =
      app_.add_subcommand("pattern", "List, add and remove the patterns of key names that are Raft locks.");
  pattern.callback([this] { given_.pattern.of_locks = true; });
  add_rules_verbs(pattern, given_.pattern,
                  {.list = "Show the current patterns.",
                   .add = "Treat matching keys as Raft locks.",
                   .remove = "Treat matching keys as ordinary keys again.",
                   .pattern = "A pattern such as job-lock:**, quoted for the shell."});
  pattern.footer(
      "In a pattern, * matches any text without a colon, and ** matches any text. A change waits until the matching\n"
      "keys have expired. It is refused if one of them has no TTL, or more than a minute left.");
}

}  // namespace chainring::cli
