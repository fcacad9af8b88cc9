#include "cli/commands/ask.h"

#include <unistd.h>

#include <cstdio>
#include <sstream>

#include "base/text.h"
#include "base/utf8.h"
#include "client/options.h"
#include "client/ring_connection.h"
#include "console/command_error.h"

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

int run_ask(const AskCommand& command) {
  Result<client::FoundCluster> found =
      is_about_users(command.words) ? client::find_cluster_for_users(command) : client::find_cluster(command);
  if (!found) return console::fail_command("ask", found.status().message());
  found->endpoint.db = command.db;
  client::RingConnection cluster(found->endpoint, found->origin);
  const Result<client::RedisReply> reply = cluster.command(command.words, command.timeout_seconds * kMillisPerSecond);
  if (!reply) {
    // The advice for other errors is about RING commands.
    const std::string_view message = reply.status().message();
    const bool is_plain = reply.status().is(ErrorKind::unknown_command, ErrorKind::cluster_down, ErrorKind::timeout);
    return console::fail_command("ask", is_plain ? std::string(message) : cluster.explain(reply.status()));
  }
  const std::string lines = reply_lines(*reply, ::isatty(STDOUT_FILENO) == 1);
  const bool is_written = std::fwrite(lines.data(), 1, lines.size(), stdout) == lines.size();
  return is_written && std::fflush(stdout) == 0 ? console::kDone
                                                : console::fail_command("ask", "cannot write to standard output");
}

// Keeps the words of the Redis command, and returns the arguments before them. CLI11 must not see the words, because
// it takes -@all for an option and [a] for a list.
std::vector<std::string> take_words(console::CommandBuilder app, AskCommand& command,
                                    std::vector<std::string> arguments) {
  size_t end = 1;
  while (end < arguments.size() && arguments[end].starts_with('-') && arguments[end] != "--") {
    end += app.takes_value(arguments[end]) ? 2 : 1;
  }
  if (end >= arguments.size()) return arguments;
  const size_t first_word = arguments[end] == "--" ? end + 1 : end;
  command.words.assign(arguments.begin() + static_cast<ptrdiff_t>(first_word), arguments.end());
  arguments.resize(end);
  return arguments;
}

Result<console::Invocation> ask_invocation(AskCommand& command) {
  if (command.words.empty()) return console::wrong_usage("ask", "a command is required, as in: chainring ask ACL LIST");
  return console::Invocation(command, run_ask);
}

}  // namespace

std::string reply_lines(const client::RedisReply& reply, bool escapes) {
  if (reply.kind == client::RedisReply::Kind::integer) return concat(reply.integer, '\n');
  if (reply.kind != client::RedisReply::Kind::list)
    return escapes ? escaped_lines(reply.text) : concat(reply.text, '\n');
  std::string lines;
  for (const client::RedisReply& element : reply.elements) lines += reply_lines(element, escapes);
  return lines;
}

console::CommandParser define_ask(console::CommandBuilder app) {
  app.description("Send one Redis command to the cluster, and print the reply.");
  const auto command = std::make_shared<AskCommand>();
  constexpr int kTimeoutSecondsMax = 86400;
  client::add_cluster_options(app, *command);
  app.add_option("--db", command->db, "The number of the database. [0]").type_name("N");
  app.add_option("--timeout", command->timeout_seconds, "How long to wait for the reply. [60]")
      .type_name("SECONDS")
      .range(1, kTimeoutSecondsMax);
  app.add_option("WORDS", command->words, "A Redis command and its arguments, after all options.");
  app.footer(
      "If the peer secret can be read, the command runs as the built-in user, who may do everything. So an operator\n"
      "who is locked out gets in again with, for example: chainring ask ACL SETUSER default on +@all '~*' '&*'\n"
      "Each element of the reply is printed on a line of its own. The exit status is 1 if the reply is an error.");
  console::CommandParser parser = console::parser_for(command, ask_invocation);
  parser.take_arguments = std::bind_front(take_words, app, std::ref(*command));
  return parser;
}

}  // namespace chainring::cli
