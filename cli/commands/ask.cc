#include "cli/commands/ask.h"

#include <unistd.h>

#include <cstdio>
#include <sstream>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/cluster/ring_connection.h"
#include "cli/command_error.h"

namespace chainring::cli {
namespace {

// A text such as that of INFO keeps its lines.
std::string escaped_lines(const std::string& text) {
  std::string escaped;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (line.ends_with('\r')) line.pop_back();
    append_text(escaped, printable(line), '\n');
  }
  return escaped.empty() ? "\n" : escaped;
}

// ACL LOG is about the process that is asked.
bool is_about_users(const std::vector<std::string>& words) {
  return words.size() > 1 && equals_ignoring_case(words[0], "acl") && !equals_ignoring_case(words[1], "log");
}

}  // namespace

std::string reply_lines(const RedisReply& reply, bool escapes) {
  if (reply.kind == RedisReply::Kind::integer) return concat(reply.integer, '\n');
  if (reply.kind != RedisReply::Kind::list) return escapes ? escaped_lines(reply.text) : concat(reply.text, '\n');
  std::string lines;
  for (const RedisReply& element : reply.elements) lines += reply_lines(element, escapes);
  return lines;
}

int run_ask(const AskCommand& command) {
  Result<FoundCluster> found = is_about_users(command.words) ? find_cluster_for_users(command) : find_cluster(command);
  if (!found) return fail_command("ask", found.status().message());
  found->endpoint.db = command.db;
  RingConnection cluster(found->endpoint, found->origin);
  const Result<RedisReply> reply = cluster.command(command.words, command.timeout_seconds * kMillisPerSecond);
  if (!reply) {
    // The advice for other errors is about RING commands.
    const std::string_view message = reply.status().message();
    const bool is_plain = reply.status().is(ErrorKind::unknown_command, ErrorKind::cluster_down, ErrorKind::timeout);
    return fail_command("ask", is_plain ? std::string(message) : cluster.explain(reply.status()));
  }
  const std::string lines = reply_lines(*reply, ::isatty(STDOUT_FILENO) == 1);
  const bool is_written = std::fwrite(lines.data(), 1, lines.size(), stdout) == lines.size();
  return is_written && std::fflush(stdout) == 0 ? kDone : fail_command("ask", "cannot write to standard output");
}

}  // namespace chainring::cli
