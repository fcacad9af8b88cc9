#include "cli/commands/rules.h"

#include <ctime>

#include "base/text.h"
#include "base/utf8.h"
#include "client/options.h"
#include "client/ring_connection.h"
#include "console/command_error.h"
#include "console/print.h"

namespace chainring::cli {
namespace {

constexpr Millis kRulesReplyTimeout = 15'000;  // the leader's reply waits for the append-only logs
constexpr int kAttemptsMax = 400;              // while the nodes are still checking their keys against a change
constexpr timespec kPause{0, 250'000'000};

std::vector<std::string> request_of(const RulesCommand& command) {
  const char* const kind = command.of_locks ? "LOCKS" : "RULES";
  if (command.verb == RulesCommand::Verb::list) return {"RING", kind, "LIST"};
  return {"RING", kind, command.verb == RulesCommand::Verb::add ? "ADD" : "REMOVE", command.pattern};
}

// Repeats the request while the answer is "unavailable". That is safe: a rule is added or removed only once.
Result<client::RedisReply> ask(const RulesCommand& command, const client::RedisEndpoint& endpoint) {
  Result<client::RedisReply> answer = Status(ErrorCode::unavailable, "no answer");
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    client::RingConnection ring(endpoint);
    const bool has_begun = answer.status().is(ErrorKind::still_checking);
    answer = ring.command(request_of(command), kRulesReplyTimeout);
    if (answer && has_begun) answer->integer = 1;  // the change may have ended between two attempts
    if (answer || answer.status().code() != ErrorCode::unavailable || !ring.has_connected()) break;
    // A refusal during a pause would be missed, and the next attempt would begin the change again.
    if (!answer.status().is(ErrorKind::still_checking)) ::nanosleep(&kPause, nullptr);
  }
  return answer;
}

std::string outcome_text(const RulesCommand& command, const client::RedisReply& answer) {
  const char* const noun = command.of_locks ? "pattern" : "rule";
  std::string text;
  if (command.verb == RulesCommand::Verb::list) {
    for (const client::RedisReply& rule : answer.elements) append_text(text, printable(rule.text), '\n');
  } else if (command.verb == RulesCommand::Verb::add) {
    text = answer.integer != 0 ? "added\n" : concat("nothing to do: this ", noun, " already exists\n");
  } else {
    text = answer.integer != 0 ? "removed\n" : concat("nothing to do: there is no such ", noun, '\n');
  }
  return text;
}

}  // namespace

int run_rules(const RulesCommand& command) {
  const char* const name = command.of_locks ? "lock pattern" : "rules";
  const Result<client::FoundCluster> found = client::find_cluster(command);
  if (!found) return console::fail_command(name, found.status().message());
  const Result<client::RedisReply> answer = ask(command, found->endpoint);
  if (!answer)
    return console::fail_command(name, client::RingConnection(found->endpoint, found->origin).explain(answer.status()));
  console::print_now(outcome_text(command, *answer));
  return console::kDone;
}

console::CommandParser define_rules(console::CommandBuilder app) {
  app.description("List, add and remove the rules that keep related keys in one slot.");
  const auto command = std::make_shared<RulesCommand>();
  client::add_cluster_options(app, *command);
  app.footer(
      "For a key without a {hash tag}, the part that a rule matches in parentheses chooses the slot.\n"
      "For example, bull:(*):** keeps all keys of one BullMQ queue in one slot.\n"
      "* matches any text without a colon, and ** matches any text. The first rule that matches is used.\n"
      "A change is refused if it would put existing keys into other slots.");
  add_rules_verbs(app, *command,
                  {.list = "Show the current rules, in order.",
                   .add = "Add a rule after the existing ones.",
                   .remove = "Remove a rule.",
                   .pattern = "A pattern such as bull:(*):**, quoted for the shell."});
  return console::parser_for(command, run_rules);
}

void add_rules_verbs(console::CommandBuilder to, RulesCommand& command, const RulesHelp& help) {
  to.require_subcommand(1, 1);
  to.fallthrough();  // options may also follow the verb
  const auto add_verb = [&](RulesCommand::Verb verb, const char* name, const char* doc) {
    console::CommandBuilder added =
        to.add_subcommand(name, doc).fallthrough().callback([&command, verb] { command.verb = verb; });
    if (verb != RulesCommand::Verb::list) added.add_option("PATTERN", command.pattern, help.pattern).required();
  };
  add_verb(RulesCommand::Verb::list, "list", help.list);
  add_verb(RulesCommand::Verb::add, "add", help.add);
  add_verb(RulesCommand::Verb::remove, "remove", help.remove);
}

}  // namespace chainring::cli
