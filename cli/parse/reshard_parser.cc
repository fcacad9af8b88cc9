#include "cli/parse/reshard_parser.h"

#include "base/ids.h"
#include "base/text.h"
#include "cli/parse/common_options.h"

namespace chainring::cli {

ReshardParser::ReshardParser(CommandBuilder app) {
  app.require_subcommand(1, 1);
  app.fallthrough();  // options may also follow the verb
  add_cluster_options(app, command_);
  app.add_flag("--no-wait", command_.no_wait, "Exit as soon as the change has begun, without showing progress.");
  app.add_flag("--watch", command_.watch, "With status: keep showing the progress until the change is complete.");
  app.add_flag("--json", command_.json, "With plan or status: print JSON (see docs/status.md).");
  add_changes(app, ReshardCommand::Verb::change);
  CommandBuilder plan =
      add_verb(app, "plan", ReshardCommand::Verb::plan, "Show which slots a change would move, without moving them.");
  plan.require_subcommand(0, 1);
  plan.footer("Without a subcommand, this shows the plan of the change that is in progress or would come next.");
  add_changes(plan, ReshardCommand::Verb::plan);
  add_verb(app, "pause", ReshardCommand::Verb::pause,
           "Pause resharding and repairs. A few slots that are already moving still finish.");
  add_verb(app, "resume", ReshardCommand::Verb::resume, "Continue after a pause.");
  add_verb(app, "cancel", ReshardCommand::Verb::cancel,
           "Roll back the change in progress. Its slots return to their old nodes.");
  add_verb(app, "status", ReshardCommand::Verb::status, "Show the progress of the current change.");
  app.footer(
      "The coordinators carry out the change. Ctrl-C only stops the display, and the change continues.\n"
      "Exit status: 0 on success, 1 if the change failed or is not complete, 2 for a usage error.");
}

Result<Invocation> ReshardParser::invocation() const {
  using Verb = ReshardCommand::Verb;
  const Verb verb = command_.verb;
  const auto misplaced = [](const char* option) {
    return Status(ErrorCode::invalid_argument,
                  concat(option, " cannot be used with this subcommand\ntry: chainring reshard --help"));
  };
  if (command_.json && verb != Verb::plan && verb != Verb::status) return misplaced("--json");
  if (command_.watch && (verb != Verb::status || command_.json)) return misplaced("--watch");
  if (command_.no_wait && verb != Verb::change && verb != Verb::cancel) return misplaced("--no-wait");
  return Invocation(command_);
}

CommandBuilder ReshardParser::add_verb(CommandBuilder app, const char* name, ReshardCommand::Verb verb,
                                       const char* doc) {
  return app.add_subcommand(name, doc).fallthrough().callback([this, verb] { command_.verb = verb; });
}

void ReshardParser::add_changes(CommandBuilder app, ReshardCommand::Verb verb) {
  const auto add = [&](Kind kind, const char* name, const char* doc) {
    return app.add_subcommand(name, doc).fallthrough().callback([this, kind, verb] {
      command_.verb = verb;
      command_.change = RingChange{kind, name_, number_};
    });
  };
  CommandBuilder added = add(Kind::add, "add", "Give slots to a node that has registered.");
  OptionBuilder name =
      added.add_option("NAME", name_, "The name of the node. [a new node, which `chainring up` starts]");
  if (verb == ReshardCommand::Verb::plan) name.required();
  add(Kind::remove, "remove", "Move all slots off a node. Under `chainring up`, the node is then stopped.")
      .add_option("NAME", name_, "The name of the node.")
      .required();
  CommandBuilder weight = add(Kind::weight, "weight", "Change a node's share of the slots.");
  weight.add_option("NAME", name_, "The name of the node.").required();
  weight.add_option("N", number_, "The new weight. Nodes have the weight 100 by default.")
      .required()
      .range(1u, kNodeWeightMax);
  add(Kind::copies, "copies", "Change how many copies of each slot there are.")
      .add_option("N", number_, "The new number of copies.")
      .required()
      .range(1u, kCopiesMax);
}

}  // namespace chainring::cli
