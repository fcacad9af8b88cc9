#include "cli/lock/inspect.h"

#include "base/text.h"
#include "base/utf8.h"
#include "cli/lock/lock_text.h"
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

}  // namespace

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

}  // namespace chainring::cli
