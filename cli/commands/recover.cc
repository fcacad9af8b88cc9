#include "cli/commands/recover.h"

#include <algorithm>
#include <set>

#include "base/settings/shown_value.h"
#include "base/text.h"
#include "cli/commands/new_group.h"
#include "cli/commands/node_statements.h"
#include "cli/commands/serve_lost.h"
#include "cli/commands/survivor.h"
#include "client/options.h"
#include "console/command_error.h"
#include "console/confirm.h"
#include "console/print.h"
#include "coordinator/requests/recovery.h"
#include "server/config/environment.h"

namespace chainring::cli {
namespace {

bool is_alone(const RecoverCommand& command) { return command.nodes.empty(); }
bool accepts_loss(const RecoverCommand& command) { return command.accept_loss || is_alone(command); }

struct Proposal {
  NodeStatements nodes;
  std::vector<std::string> statements;  // about the cluster that is recovered
  client::RecoveryReport plan;
  protocol::TableMessage map = {};  // the newest one of the nodes; only on a survivor
};

// Returns an error unless the options allow the plan, and the operator agrees to it.
Status confirm_recovery(const RecoverCommand& command, const Proposal& proposal, std::string_view condition,
                        const char* question, console::Interrupts& interrupts) {
  const client::RecoveryReport& plan = proposal.plan;
  const auto refusal = [](std::string why) { return Status(ErrorCode::invalid_argument, std::move(why)); };
  if (plan.replaces && command.cluster.empty() &&
      (plan.replaced_keys > 0u || proposal.nodes.with_keys().contains(*plan.replaces)))
    return refusal(
        concat("these coordinators have a cluster with keys; to replace it, add --cluster ", plan.cluster_id));
  if (plan.uncovered_slots > 0 && !accepts_loss(command)) {
    return refusal(
        "add the nodes that hold these slots to --nodes, or recover anyway with --accept-loss; `chainring host` then "
        "serves the slots from older copies or empty, and elsewhere they wait for a node or `chainring serve-empty`");
  }
  console::print_now(condition);
  if (!command.yes && !console::confirm(question)) return refusal("nothing was done");
  return interrupts.wait(0) ? Status() : refusal("interrupted, so nothing was done");
}

// The old coordinator must keep its directory until the operator has agreed, so no leader can make this plan.
Result<Proposal> propose_on(const Survivor& survivor, const RecoverCommand& command,
                            const client::RedisEndpoint& login) {
  auto nodes = NodeStatements::ask(is_alone(command) ? std::vector{survivor.own_node()} : command.nodes, login);
  if (!nodes) return nodes.status();
  const Result<std::string> cluster =
      command.cluster.empty() ? nodes->only_cluster(nodes->with_keys()) : command.cluster;
  auto statements = cluster ? nodes->about(*cluster) : cluster.status();
  if (!statements) return statements.status();
  const Result<coordinator::Recovery> recovery =
      coordinator::evaluate_statements(std::vector<std::string_view>(statements->begin(), statements->end()));
  protocol::TableMessage map = recovery ? recovery->table : protocol::TableMessage();
  if (Status alone = is_alone(command) ? survivor.check_alone(map) : Status(); !alone.ok()) return alone;
  if (!recovery) return recovery.status();
  if (Status lost = Survivor::check_no_majority(map, login); !lost.ok()) return lost;
  Result<client::RecoveryReport> plan = client::parse_recovery(coordinator::recovery_json(*recovery));
  if (!plan) return plan.status();
  return Proposal{*std::move(nodes), *std::move(statements), *std::move(plan), std::move(map)};
}

// [survivor-recovers]
Status recover_on_survivor(const RecoverCommand& command) {
  const Result<Survivor> survivor = Survivor::reach(command.directory);
  if (!survivor) return survivor.status();
  const Result<client::RedisEndpoint> login = client::find_login(command);
  if (!login) return login.status();
  console::Interrupts interrupts;
  const Result<Proposal> shown = propose_on(*survivor, command, *login);
  if (!shown) return shown.status();
  const client::RecoveryReport& plan = shown->plan;
  console::print_now(concat(client::to_text(plan), risks_of_survivors(plan, shown->map)));
  Status status = confirm_recovery(command, *shown,
                                   "The other hosts must be down. Any that are only cut off may keep serving, and lose "
                                   "those writes when they return.\n",
                                   "Start a new generation?", interrupts);
  if (!status.ok()) return status;
  // Hosts may have come back while the operator was thinking, and a node's signature lasts only for minutes.
  const Result<Proposal> fresh = propose_on(*survivor, command, *login);
  if (!fresh) return fresh.status();
  if (client::to_text(fresh->plan) != client::to_text(plan))
    return {ErrorCode::unavailable, "the cluster has changed meanwhile, so nothing was done; run the command again"};
  const Result<Settings::NamedAddress> coordinator = survivor->start_new_group();
  if (!coordinator) return coordinator.status();
  NewGroup group({*coordinator}, *login, interrupts);
  if (status = group.found(plan, fresh->statements, accepts_loss(command), fresh->nodes.nodes()); !status.ok())
    return status;
  std::vector<std::string> gone;
  for (const protocol::TableMember& member : fresh->map.members) {
    if (!std::ranges::contains(plan.stated, member.name, &client::RecoveryReport::Node::name))
      gone.push_back(member.name);
  }
  if (status = serve_all_slots(group.first(), gone, plan.uncovered_slots, interrupts); !status.ok()) {
    return {status.code(), concat("generation ", plan.generation, " has started, but some slots are not served yet: ",
                                  status.message(), "\n`chainring status` says what to do")};
  }
  if (status = survivor->await_generation(plan.generation, interrupts); !status.ok())
    return {status.code(), concat("generation ", plan.generation, " has started, but ", status.message())};
  console::print_now(concat("generation ", plan.generation,
                            " serves all slots. Replace the lost hosts in `hosts`, start the new ones, and run "
                            "`chainring reshard hosts`\n"));
  return {};
}

// Without --dir, the `up` in the default directory counts only if it runs these coordinators.
Result<client::RedisEndpoint> recovery_login(const RecoverCommand& command) {
  client::ClusterOptions options;
  static_cast<client::LoginOptions&>(options) = command;
  options.directory_given = true;
  const bool is_named = !command.directory.empty();
  if (const auto usual = server::setting_in_environment(Setting::dir); usual && !usual->empty())
    options.directory = *usual;
  if (is_named) options.directory = command.directory;
  const Result<client::FoundCluster> found = client::find_cluster(options);
  if (is_named && !found) {
    if (found.status().code() != ErrorCode::not_found) return found.status();
    return Status(ErrorCode::not_found,
                  concat("no `chainring up` runs in ", command.directory, "; start it, or leave out --dir"));
  }
  const auto is_of_up = [&](const Settings::NamedAddress& at) {
    return found && found->up && at.host == found->up->host &&
           std::ranges::count(found->up->coordinators, at.port) != 0;
  };
  if (is_named || std::ranges::any_of(command.coordinators, is_of_up)) return found->endpoint;
  return client::find_login(command);
}

Result<Proposal> propose_by(NewGroup& group, const RecoverCommand& command, const client::RedisEndpoint& login) {
  auto nodes = NodeStatements::ask(command.nodes, login);
  if (!nodes) return nodes.status();
  std::set<std::string> ids = command.cluster.empty() ? nodes->with_keys() : std::set{command.cluster};
  group.leave_out_own_cluster(ids);
  const Result<std::string> cluster = nodes->only_cluster(ids);
  auto statements = cluster ? nodes->about(*cluster) : cluster.status();
  if (!statements) return statements.status();
  const Result<std::string> json = group.plan(*statements);
  Result<client::RecoveryReport> plan = json ? client::parse_recovery(*json) : json.status();
  if (!plan) return plan.status();
  return Proposal{*std::move(nodes), *std::move(statements), *std::move(plan)};
}

Status recover_with_named_coordinators(const RecoverCommand& command) {
  const Result<client::RedisEndpoint> login = recovery_login(command);
  if (!login) return login.status();
  console::Interrupts interrupts;
  NewGroup group(command.coordinators, *login, interrupts);
  const Result<Proposal> proposal = propose_by(group, command, *login);
  if (!proposal) return proposal.status();
  const client::RecoveryReport& plan = proposal->plan;
  console::print_now(client::to_text(plan));
  Status status = confirm_recovery(
      command, *proposal,
      "All old coordinators must be stopped permanently, including any that are only cut off from the network.\n",
      "Bootstrap the new coordinators?", interrupts);
  if (status.ok()) status = group.found(plan, proposal->statements, accepts_loss(command), proposal->nodes.nodes());
  if (!status.ok()) return status;
  console::print_now(
      concat("generation ", plan.generation, " is bootstrapped; `chainring status` shows when all slots are served\n"));
  if (std::ranges::any_of(plan.stated,
                          [](const client::RecoveryReport::Node& node) { return node.from_disk.has_value(); }))
    console::print_now(
        "some nodes have restarted: if slots are unavailable, `chainring serve-older` loads them from the logs\n");
  return {};
}

int run_recover(const RecoverCommand& command) {
  const Status done =
      command.coordinators.empty() ? recover_on_survivor(command) : recover_with_named_coordinators(command);
  return done.ok() ? console::kDone : console::fail_command("recover", done.message());
}

// Parses addresses in the notation of the setting `coordinators`.
Result<std::vector<Settings::NamedAddress>> parse_addresses(std::string_view option,
                                                            const std::optional<std::string>& text) {
  Settings settings(kNodeRole);
  if (!text) return std::vector<Settings::NamedAddress>();
  if (Status set = settings.set(Setting::coordinators, *text); !set.ok() || text->empty()) {
    return console::wrong_usage("recover", concat(option, ": '", shown_value(*text), "' is not host:port,host:port"));
  }
  return settings.addresses(Setting::coordinators);
}

struct RecoverArguments {
  RecoverCommand command;
  std::optional<std::string> nodes, coordinators;
};

Result<console::Invocation> recover_invocation(RecoverArguments& given) {
  const auto nodes = parse_addresses("--nodes", given.nodes);
  if (!nodes) return nodes.status();
  const auto coordinators = parse_addresses("--coordinators", given.coordinators);
  if (!coordinators) return coordinators.status();
  given.command.nodes = *nodes;
  given.command.coordinators = *coordinators;
  return console::Invocation(given.command, run_recover);
}

}  // namespace

console::CommandParser define_recover(console::CommandBuilder app) {
  app.description("Serve the keys of the surviving hosts or nodes, after most coordinators are lost.");
  const auto given = std::make_shared<RecoverArguments>();
  console::OptionBuilder nodes =
      app.add_option_function(
             "--nodes", [given](const std::string& value) { given->nodes = value; },
             "The addresses of all nodes that are running. [that of this host, which must be alone]")
          .type_name("HOST:PORT,...");
  app.add_option_function(
         "--coordinators", [given](const std::string& value) { given->coordinators = value; },
         "The names and addresses of the new coordinators. [this host starts one]")
      .type_name("NAME=HOST:PORT,...")
      .needs(nodes);
  app.add_option("--cluster", given->command.cluster, "The cluster to recover, if the nodes have keys of several.")
      .type_name("ID");
  app.add_option("--dir", given->command.directory,
                 "The directory of `chainring host`, or with --coordinators that of `chainring up`. [$CHAINRING_DIR, "
                 "or their default]")
      .type_name("DIR");
  client::add_login_options(app, given->command);
  app.add_flag("--accept-loss", given->command.accept_loss, "Recover even if some slots are on none of these nodes.");
  app.add_flag("--yes", given->command.yes, "Do not ask for confirmation.");
  app.footer(
      "Use this when a majority of the coordinators is lost for good. Do not restart the nodes: a node that has\n"
      "restarted has only what it has saved or logged. All Raft locks are lost.\n"
      "Under `chainring host`, run it as root on a surviving host. It says what may be lost, and asks first.\n"
      "With separate units, stop all old coordinators, start new ones with empty directories and --founding recover,\n"
      "and give --nodes and --coordinators.\n"
      "If the new coordinators have bootstrapped a new cluster, `chainring status` prints the command to run.\n"
      "A cluster that has users needs the peer secret, from the local configuration or $CHAINRING_PEER_SECRET.\n"
      "See docs/operations/recovery.md.");
  return console::parser_for(given, recover_invocation);
}

}  // namespace chainring::cli
