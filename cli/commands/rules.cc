#include "cli/commands/rules.h"

#include <unistd.h>

#include <ctime>
#include <utility>

#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cli/commands/rules_plan.h"
#include "client/options.h"
#include "client/ring_connection.h"
#include "console/command_error.h"
#include "console/confirm.h"
#include "console/interrupt.h"
#include "console/print.h"
#include "console/progress_display.h"
#include "console/secret_input.h"
#include "coordinator/report/sharding.h"
#include "io/real_clock.h"
#include "protocol/placement_rules.h"

namespace chainring::cli {
namespace {

constexpr Millis kRulesReplyTimeout = 15'000;  // the leader's reply waits for the append-only logs
constexpr int kAttemptsMax = 400;              // while the nodes are still checking their keys against a change
constexpr timespec kPause{0, 250'000'000};
constexpr Micros kRulesPollEvery = 100 * kMicrosPerMilli;
constexpr Micros kRulesSilenceMax = 60 * kMicrosPerSecond;

std::vector<std::string> request_of(const RulesCommand& command) {
  const char* const kind = command.of_locks ? "LOCKS" : "RULES";
  if (command.verb == RulesCommand::Verb::list) return {"RING", kind, "LIST"};
  return {"RING", kind, command.verb == RulesCommand::Verb::add ? "ADD" : "REMOVE", command.pattern};
}

// Repeats the request while the answer is "unavailable". That is safe: a rule is added or removed only once.
// `option` is the last word of the request, and `activity` is shown if the nodes take long. Both may be empty.
Result<client::RedisReply> ask(const RulesCommand& command, const client::RedisEndpoint& endpoint,
                               std::string_view option = {}, std::string_view activity = {}) {
  std::vector<std::string> request = request_of(command);
  if (!option.empty()) request.emplace_back(option);
  console::ProgressDisplay display(console::ProgressDisplay::Start::delayed);
  Result<client::RedisReply> answer = Status(ErrorCode::unavailable, "no answer");
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    client::RingConnection ring(endpoint);
    const bool has_begun = answer.status().is(ErrorKind::still_checking);
    if (has_begun && !activity.empty()) display.show(activity, io::read_mono());
    answer = ring.command(request, kRulesReplyTimeout);
    if (answer && has_begun) answer->integer = 1;  // the change may have ended between two attempts
    if (answer || answer.status().code() != ErrorCode::unavailable || !ring.has_connected()) break;
    // A refusal during a pause would be missed, and the next attempt would begin the change again.
    if (!answer.status().is(ErrorKind::still_checking)) ::nanosleep(&kPause, nullptr);
  }
  return answer;
}

Result<RulesPlan> ask_rules_plan(const RulesCommand& command, const client::RedisEndpoint& endpoint) {
  const Result<client::RedisReply> answer = ask(command, endpoint, "PLAN", "counting the keys");
  if (!answer) return answer.status();
  return read_rules_plan(*answer);
}

RulesCommand sharding_command(const client::ClusterOptions& cluster, bool to_sharding) {
  return {cluster, to_sharding ? RulesCommand::Verb::remove : RulesCommand::Verb::add,
          std::string(protocol::kHomeRule)};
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

std::string placement_text(const client::StatusReport& status) {
  if (!status.sharding) return "all keys are in one slot\n";
  return status.home ? coordinator::home_text(*status.home) : "the keys are spread over the slots\n";
}

// A script that captures the output may still have the terminal as its input, and nobody would see the question.
MoveConsent consent_of(const RulesCommand& command) {
  if (command.moves) return MoveConsent::given;
  return console::is_at_terminal() && ::isatty(STDOUT_FILENO) == 1 ? MoveConsent::can_be_asked : MoveConsent::absent;
}

// Each step returns the exit status.
class RulesRun {
 public:
  // `name` begins the error messages. `again` says how to run the command in order to watch a move.
  RulesRun(const RulesCommand& command, const client::FoundCluster& found, const char* name, std::string_view again)
      : name_(name),
        how_to_watch_(concat("run the command ", again, " to see its progress")),
        command_(command),
        endpoint_(found.endpoint),
        ring_(found.endpoint, found.origin) {}

  static const char* name_of(const RulesCommand& command) { return command.of_locks ? "lock pattern" : "rules"; }

  int run() {
    if (command_.of_locks || command_.verb == RulesCommand::Verb::list) return send_without_moving();
    const Result<RulesPlan> plan = ask_rules_plan(command_, endpoint_);
    if (!plan) return failed(ring_.explain(plan.status()));
    console::print_now(rules_plan_text(*plan));
    const RulesStep step = next_rules_step(*plan, consent_of(command_));
    if (step == RulesStep::change_only) return send_without_moving();
    if (step == RulesStep::refuse) return failed(plan->misfit);
    if (step == RulesStep::ask && !console::confirm("Move the keys?")) return failed("nothing was changed");
    const Result<client::RedisReply> begun = begin_move();
    const Result<bool> was_moving = begun ? await_move() : begun.status();
    if (!was_moving) return failed(was_moving.status().message());
    console::print_now(*was_moving && begun->integer == 0 ? "the keys have moved\n" : outcome_text(command_, *begun));
    return console::kDone;
  }

  int run_switch(const ShardingSwitch& wanted) {
    const Result<client::StatusReport> status = ring_.status();
    if (!status) return failed(ring_.explain(status.status()));
    if (wanted.to_sharding ? coordinator::has_home(*status) : status->sharding) {
      if (const Status fits = show_switch_plan(*status, wanted.to_sharding); !fits.ok()) return failed(fits.message());
      if (wanted.only_plans) return console::kDone;
      if (const auto begun = begin_move(); !begun) return failed(begun.status().message());
    } else if (!status->keys_moving) {
      console::print_now(concat("nothing to do: ", placement_text(*status)));
      return console::kDone;
    }
    if (wanted.only_plans || !wanted.waits) {
      console::print_now("the keys are moving; `chainring status` says so until they have arrived\n");
      return console::kDone;
    }
    if (follow_move("") != console::kDone) return console::kFailed;
    const Result<client::StatusReport> after = ring_.status();
    console::print_now(after ? placement_text(*after) : "the keys have moved\n");
    return console::kDone;
  }

  int follow_move(std::string_view outcome) {
    if (const Result<bool> moved = await_move(); !moved) return failed(moved.status().message());
    console::print_now(outcome);
    return console::kDone;
  }

 private:
  int failed(std::string_view why) const { return console::fail_command(name_, why); }

  int send_without_moving() const {
    const Result<client::RedisReply> answer = ask(command_, endpoint_);
    if (!answer) return failed(ring_.explain(answer.status()));
    console::print_now(outcome_text(command_, *answer));
    return console::kDone;
  }

  // The error says why the switch would be refused.
  Status show_switch_plan(const client::StatusReport& status, bool to_sharding) const {
    if (status.keys_moving)
      return {ErrorCode::unavailable, "keys are still moving for an earlier change; try again afterwards"};
    const Result<RulesPlan> plan = ask_rules_plan(command_, endpoint_);
    if (!plan) return ring_.explained(plan.status());
    if (!plan->misfit.empty()) return {ErrorCode::invalid_argument, plan->misfit};
    console::print_now(sharding_plan_text(*plan, status, to_sharding));
    return {};
  }

  Result<client::RedisReply> begin_move() const {
    Result<client::RedisReply> answer =
        ask(command_, endpoint_, "MOVE", "preparing the move, which waits for running exports");
    if (answer) return answer;
    const bool is_refused = answer.status().code() == ErrorCode::invalid_argument;
    return Status(
        answer.status().code(),
        concat(ring_.explain(answer.status()), is_refused ? "" : concat("\nthe move may have begun; ", how_to_watch_)));
  }

  Result<bool> await_move() {
    const Result<bool> was_moving = watch_move();
    if (was_moving) return *was_moving;
    return Status(was_moving.status().code(),
                  concat(was_moving.status().message(), "\nthe move continues; ", how_to_watch_));
  }

  // Shows the progress until no keys move. Returns whether it has seen a move.
  Result<bool> watch_move() {
    console::Interrupts interrupts;
    console::ProgressDisplay display;
    RulesProgress last;
    Micros answered_at = io::read_mono();
    do {
      const Result<client::RedisReply> answer = ring_.command({"RING", "RULES", "STATUS"});
      const Micros now = io::read_mono();
      if (!answer) {
        if (answer.status().code() == ErrorCode::invalid_argument || now - answered_at > kRulesSilenceMax)
          return ring_.explained(answer.status());
        display.show(concat("no answer for ", duration_text(now - answered_at), "; retrying"), now);
        continue;
      }
      answered_at = now;
      RulesProgress progress = read_rules_progress(*answer);
      if (!progress.is_moving) {
        if (last.is_moving) display.show(progress_bar(1, 1), now);
        return last.is_moving;
      }
      if (!progress.obstacle.empty() && progress.obstacle != last.obstacle) {
        display.end();
        console::print_error(name_, concat("the move waits: ", progress.obstacle));
      }
      display.show(rules_progress_line(progress), now);
      last = std::move(progress);
    } while (interrupts.wait(kRulesPollEvery));
    return Status(ErrorCode::unavailable, "interrupted");
  }

  const char* const name_;
  const std::string how_to_watch_;
  const RulesCommand& command_;
  const client::RedisEndpoint endpoint_;
  client::RingConnection ring_;
};

Result<console::Invocation> rules_invocation(RulesCommand& command) {
  if (command.moves && command.verb == RulesCommand::Verb::list)
    return console::wrong_usage("rules", "--move can be used only with add and remove");
  return console::Invocation(command, run_rules);
}

}  // namespace

int run_rules(const RulesCommand& command) {
  const Result<client::FoundCluster> found = client::find_cluster(command);
  if (!found) return console::fail_command(RulesRun::name_of(command), found.status().message());
  return RulesRun(command, *found, RulesRun::name_of(command), "again with --move").run();
}

int switch_sharding(const client::ClusterOptions& cluster, const ShardingSwitch& wanted) {
  const Result<client::FoundCluster> found = client::find_cluster(cluster);
  if (!found) return console::fail_command("reshard", found.status().message());
  const RulesCommand command = sharding_command(cluster, wanted.to_sharding);
  return RulesRun(command, *found, "reshard", "again").run_switch(wanted);
}

int follow_key_move(const client::ClusterOptions& cluster) {
  const Result<client::FoundCluster> found = client::find_cluster(cluster);
  if (!found) return console::fail_command("reshard", found.status().message());
  const RulesCommand command{cluster};
  return RulesRun(command, *found, "reshard", "again").follow_move("the keys have moved\n");
}

Result<std::string> ask_why_keys_cannot_spread(const client::RedisEndpoint& endpoint,
                                               const std::optional<std::string>& kind) {
  const RulesCommand command = kind
                                   ? RulesCommand{{}, RulesCommand::Verb::add, concat(protocol::kSpreadRuleMark, *kind)}
                                   : sharding_command({}, true);
  const Result<RulesPlan> plan = ask_rules_plan(command, endpoint);
  if (!plan) return plan.status();
  return plan->misfit;
}

console::CommandParser define_rules(console::CommandBuilder app) {
  app.description("List, add and remove the rules that keep related keys in one slot.");
  const auto command = std::make_shared<RulesCommand>();
  client::add_cluster_options(app, *command);
  app.add_flag("--move", command->moves, "With add or remove: move existing keys without asking.");
  app.footer(
      "For a key without a {hash tag}, the part that a rule matches in parentheses chooses the slot.\n"
      "For example, bull:(*):** keeps all keys of one BullMQ queue in one slot.\n"
      "* matches any text without a colon, and ** matches any text. The first rule that matches is used.\n"
      "In a cluster with a home, spread:session:# lets the keys session:ID leave it. # matches an id.\n"
      "If a change gives existing keys other slots, the command shows their number and size. It moves them if you\n"
      "confirm at a terminal or give --move, and otherwise refuses the change. Applications can keep running.\n"
      "Ctrl-C only stops the display, and the move continues. See docs/operations/rules.md.");
  add_rules_verbs(app, *command,
                  {.list = "Show the current rules, in order.",
                   .add = "Add a rule after the existing ones. --move moves keys without asking.",
                   .remove = "Remove a rule. --move moves keys without asking.",
                   .pattern = "A pattern such as bull:(*):**, quoted for the shell."});
  return console::parser_for(command, rules_invocation);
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
