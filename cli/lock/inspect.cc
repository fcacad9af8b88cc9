#include "cli/lock/inspect.h"

#include "base/text.h"
#include "base/utf8.h"
#include "cli/cluster/ring_connection.h"
#include "cli/console/command_error.h"
#include "cli/console/print.h"
#include "cli/lock/lock_text.h"

namespace chainring::cli {
namespace {

// Leaves out the locks that are released while it asks for their details.
Result<std::string> list_locks(RingConnection& cluster, const std::string& pattern) {
  const Result<RedisReply> names = cluster.command({"LOCK", "LIST", "MATCH", pattern});
  if (!names) return names.status();
  std::vector<LockReport> locks;
  for (const RedisReply& name : names->elements) {
    const Result<RedisReply> info = cluster.command({"LOCK", "INFO", name.text});
    if (!info) return info.status();
    if (info->kind != RedisReply::Kind::nil) locks.push_back(parse_lock_info(name.text, *info));
  }
  return lock_table(locks);
}

Result<std::string> describe_lock(RingConnection& cluster, const std::string& name) {
  const Result<RedisReply> info = cluster.command({"LOCK", "INFO", name});
  if (!info) return info.status();
  if (info->kind != RedisReply::Kind::nil) return to_text(parse_lock_info(name, *info));
  return Status(ErrorCode::invalid_argument, concat("nobody holds '", printable(name), "'"));
}

// It is never repeated, because a second attempt could break the lock of the next holder.
Result<std::string> break_lock(RingConnection& cluster, const std::string& name) {
  const Result<RedisReply> broken = cluster.command({"LOCK", "BREAK", name});
  if (!broken) return broken.status();
  return std::string(broken->integer != 0 ? "broken\n" : "nothing to do: nobody holds this lock\n");
}

Result<std::string> lock_output(RingConnection& cluster, const LockCommand& command) {
  if (command.verb == LockCommand::Verb::list) return list_locks(cluster, command.name);
  if (command.verb == LockCommand::Verb::info) return describe_lock(cluster, command.name);
  return break_lock(cluster, command.name);
}

}  // namespace

int run_lock(const LockCommand& command) {
  Result<FoundCluster> found = find_cluster(command);
  if (!found) return fail_command("lock", found.status().message());
  found->endpoint.db = command.db;
  RingConnection cluster(found->endpoint, found->origin);
  const Result<std::string> output = lock_output(cluster, command);
  if (!output) return fail_command("lock", cluster.explain(output.status()));
  print_now(*output);
  return kDone;
}

}  // namespace chainring::cli
