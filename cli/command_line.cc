#include "cli/command_line.h"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <sstream>

#include "base/ids.h"
#include "base/settings/shown_value.h"
#include "base/text.h"
#include "cli/config/secret_arguments.h"
#include "cli/config/setting_options.h"
#include "cli/console/phrases.h"
#include "cli/console/suggest.h"
#include "cli/host/own_address.h"
#include "cli/host/system.h"
#include "cli/parse/ask_parser.h"
#include "cli/parse/builders.h"
#include "cli/parse/common_options.h"
#include "cli/parse/health_parser.h"
#include "cli/parse/lock_parser.h"
#include "cli/parse/reshard_parser.h"
#include "cli/parse/transfer_parser.h"
#include "cli/parse/users_parser.h"
#include "cli/up/cluster_plan.h"
#include "cli/workers/parent_link.h"
#include "protocol/wire/frame.h"
#include "session/version.h"

namespace chainring::cli {
namespace {

constexpr int kCoordinatorsMax = 7, kRoutersMax = 32;  // for `up`, on one machine

constexpr char kHelpAllOption[] = "--help-all";

void add_config_option(CLI::App& to, SettingOptions& given) {
  to.add_option_function<std::string>(
        "--config", [&given](const std::string& path) { given.set_config_file(path); },
        "Read settings from this TOML file or redis.conf. Variables such as CHAINRING_LEASE_MS override the file, and "
        "options override both.")
      ->type_name("FILE");
}

// CLI11 knows the settings only for help texts and suggestions. cli/config/setting_arguments.h parses them.
void list_settings(CLI::App& to, Role role, bool only_everyday) {
  for (const SettingOptions::Option& option : SettingOptions::of(role)) {
    if (only_everyday && !option.everyday) continue;
    to.add_option(option.name, CLI::callback_t(), option.doc)
        ->type_name(option.value_name)
        ->group(only_everyday ? "Everyday settings" : option.heading);
  }
}

struct Parser {
  Parser() {
    app.require_subcommand(1);
    app.set_version_flag("--version",
                         concat("chainring ", session::kChainringVersion, "\nwire version ", protocol::kWireVersion));
    app.footer(
        "Run `chainring COMMAND --help` for the everyday options of a command, and `--help-all` for all of them.\n"
        "Settings are described in docs/settings.md.");
    for (CLI::App* command : {up, node, router, coordinator}) add_config_option(*command, setting_options);
    add_up();
    add_cluster_options(CommandBuilder(*status), status_command);
    status->add_flag("--json", status_command.json, "Print JSON instead of tables (see docs/status.md).");
    status->add_flag("--watch", status_command.watch, "Refresh every second, until Ctrl-C.");
    add_wait();
    add_rules();
    add_serve_empty();
    add_serve_older();
    add_secret(*password, password_command);
    password->add_option("USER", password_command.whose, "The user whose password changes. [default]");
    add_secret(*secret, secret_command);
    secret_command.of_peers = true;
    add_restart();
    add_recover();
    group_commands();
    add_help_all();
  }

  // The headings appear in the order in which their first commands are declared below.
  void group_commands() {
    const auto group = [](const char* heading, std::initializer_list<CLI::App*> commands) {
      for (CLI::App* command : commands) command->group(heading);
    };
    group("Run a cluster", {up, node, router, coordinator});
    group("Watch a cluster", {status, health, wait});
    group("Change a cluster", {reshard, rules, restart});
    group("Work with keys and locks", {lock, ask, app.get_subcommand("import"), app.get_subcommand("export")});
    group("Recover from a loss", {serve_empty, serve_older, recover});
    group("Manage users and secrets", {users, password, secret});
  }

  // Every command takes the option, but only those mention it whose --help leaves something out.
  void add_help_all() {
    app.set_help_all_flag(kHelpAllOption, "Print the options of all commands and exit");
    for (CLI::App* command : app.get_subcommands([](CLI::App*) { return true; })) {
      CLI::Option* const option =
          command->set_help_all_flag(kHelpAllOption, "Print all settings, by subject, and exit");
      if (command->get_group() != up->get_group()) option->group("");
    }
  }

  void list_settings_of_roles(bool only_everyday = false) const {
    list_settings(*up, kUpCommand, only_everyday);
    list_settings(*node, kNodeRole, only_everyday);
    list_settings(*router, kRouterRole, only_everyday);
    list_settings(*coordinator, kCoordinatorRole, only_everyday);
  }

  void add_up() {
    const auto count = [&](const char* name, std::optional<int>& value, int least, int greatest, const char* doc) {
      up->add_option(name, value, doc)->type_name("N")->check(CLI::Range(least, greatest));
    };
    count("--nodes", up_command.nodes, 1, kNodesMax, "The number of nodes in a new cluster. [3]");
    count("--coordinators", up_command.coordinators, 1, kCoordinatorsMax, "The number of coordinators: 1, 3 or 5. [3]");
    count("--routers", up_command.routers, 1, kRoutersMax,
          "The number of routers. Their ports count down from --port. [1]");
    up->add_flag("--no-restart", up_command.no_restart, "Do not restart processes that exit or crash.");
    up->footer(
        "The first router listens at --port. The ports of the nodes begin 22 above it, and those of the coordinators\n"
        "78 below it. Each process also serves HTTP at its own port plus 1000.\n"
        "The command line of redis-server works too, as in `chainring up redis.conf --save 60 1`. See "
        "docs/settings.md.");
  }

  void add_wait() {
    add_cluster_options(CommandBuilder(*wait), wait_command);
    wait->add_option("--nodes", wait_command.nodes, "Also wait until the ring has exactly this number of nodes.")
        ->type_name("N")
        ->check(CLI::Range(1, INT32_MAX));
    wait->add_option("--timeout", wait_command.timeout_seconds, "Give up after this time. [no limit]")
        ->type_name("SECONDS")
        ->check(CLI::Range(1, INT32_MAX));
    wait->footer(
        "It also waits for a cluster that is not running yet, for absent nodes of the ring, and for nodes that are to\n"
        "join or to leave by themselves. After lowering the count in node-count-file, give the new count with "
        "--nodes,\n"
        "because the file may reach the coordinators late. See docs/operations/resharding.md.\n"
        "Exit status: 0 when all copies are there, 1 after a timeout, a signal or a refusal, 2 for a usage error.");
  }

  void add_rules() {
    add_cluster_options(CommandBuilder(*rules), rules_command);
    rules->footer(
        "For a key without a {hash tag}, the part that a rule matches in parentheses chooses the slot.\n"
        "For example, bull:(*):** keeps all keys of one BullMQ queue in one slot.\n"
        "* matches any text without a colon, and ** matches any text. The first rule that matches is used.\n"
        "A change is refused if it would put existing keys into other slots.");
    add_rules_verbs(CommandBuilder(*rules), rules_command,
                    {.list = "Show the current rules, in order.",
                     .add = "Add a rule after the existing ones.",
                     .remove = "Remove a rule.",
                     .pattern = "A pattern such as bull:(*):**, quoted for the shell."});
  }

  static void add_loss_options(CLI::App& to, ServeLostCommand& command) {
    add_cluster_options(CommandBuilder(to), command);
    to.add_option("--gone", command.gone, "Declare that this absent node will never run again. Can be repeated.")
        ->type_name("NAME");
    to.add_flag("--yes", command.yes, "Do not ask for confirmation.");
  }

  void add_serve_older() {
    add_loss_options(*serve_older, serve_older_command);
    serve_older_command.from_older_logs = true;
    serve_older->footer(
        "After a crash, slots come back from the append-only logs when all their nodes run again and a log counts.\n"
        "Use this command when a node cannot be started, or when no log counts. It shows when each log ends, and\n"
        "then loads the latest ones. Later writes are lost, and it cannot be undone.\n"
        "It also serves the copies that running nodes have kept since they dropped out of their chains.\n"
        "See docs/operations/persistence.md and docs/operations/recovery.md.");
  }

  void add_serve_empty() {
    add_loss_options(*serve_empty, serve_empty_command);
    serve_empty->footer(
        "A slot is lost when all nodes that held it are gone. This command accepts the loss, and cannot be undone.\n"
        "It applies only to the slots that are lost when you run it. It skips those of a node that is only absent,\n"
        "because that node may come back with its data. With appendonly yes, try chainring serve-older first.\n"
        "See docs/operations/recovery.md.");
  }

  static void add_secret(CLI::App& to, SecretCommand& command) {
    add_cluster_options(CommandBuilder(to), command);
    to.add_flag("--generate", command.generate, "Generate a random value and print it.");
    to.add_flag("--yes", command.yes, "Do not ask for confirmation, and stop accepting the old value at once.");
    to.footer(
        "Type the new value when asked, or pass it as the first line of standard input. All processes then accept\n"
        "both the old and the new value, until you confirm that the old one is no longer needed. If the command is\n"
        "interrupted, run it again with the same new value. See docs/operations/changes.md.");
  }

  void add_restart() {
    constexpr int kTimeoutSecondsMax = 86400;
    add_cluster_options(CommandBuilder(*restart), restart_command);
    restart
        ->add_option("--timeout", restart_command.timeout_seconds,
                     "How long to wait for the processes to come back, apart from saving and loading. [60]")
        ->type_name("SECONDS")
        ->check(CLI::Range(1, kTimeoutSecondsMax));
    restart->add_flag("--yes", restart_command.yes, "Do not ask for confirmation.");
    restart->footer(
        "The nodes save their data, and then every process exits. A service manager such as systemd has to start them\n"
        "again. Clients are not served meanwhile. If saving fails, no process exits. See docs/operations/upgrade.md.\n"
        "Exit status: 0 when all processes are back and all slots are served, 1 otherwise, 2 for a usage error.");
  }

  void add_recover() {
    recover->add_option("--nodes", recover_nodes, "The addresses of all nodes that are running.")
        ->type_name("HOST:PORT,...")
        ->required();
    recover->add_option("--coordinators", recover_coordinators, "The names and addresses of the new coordinators.")
        ->type_name("NAME=HOST:PORT,...")
        ->required();
    add_login_options(CommandBuilder(*recover), recover_command);
    recover->add_flag("--accept-loss", recover_command.accept_loss,
                      "Recover even if some slots are on none of these nodes.");
    recover->add_flag("--yes", recover_command.yes, "Do not ask for confirmation.");
    recover->footer(
        "Use this when a majority of the coordinators has lost its disks. Do not restart the nodes: a node that has\n"
        "restarted has data only with appendonly yes. Stop all old coordinators, start new ones at the old addresses\n"
        "with empty directories and --founding recover, and then run this command. All Raft locks are lost.\n"
        "A cluster that has users needs the peer secret, from the local configuration or $CHAINRING_PEER_SECRET.\n"
        "See docs/operations/recovery.md.");
  }

  CLI::App app{"Chainring: a strongly consistent, self-resharding distributed cache that speaks the Redis protocol.",
               "chainring"};
  CLI::App* up = app.add_subcommand("up", "Start a whole cluster on this machine; Ctrl-C stops it.");
  CLI::App* status = app.add_subcommand("status", "Show the state of the processes and slots, and any problems.");
  CLI::App* health = app.add_subcommand("health", "Ask a process whether it is alive, ready or serving.");
  CLI::App* reshard = app.add_subcommand("reshard", "Add or remove nodes, or change weights or the number of copies.");
  CLI::App* wait = app.add_subcommand("wait", "Wait until every slot has all its copies and no move is due.");
  CLI::App* rules = app.add_subcommand("rules", "List, add and remove the rules that keep related keys in one slot.");
  CLI::App* lock =
      app.add_subcommand("lock", "List and break locks, run a command under one, and manage lock patterns.");
  CLI::App* ask = app.add_subcommand("ask", "Send one Redis command to the cluster, and print the reply.");
  TransferParser transfer{CommandBuilder(app)};
  CLI::App* serve_empty =
      app.add_subcommand("serve-empty", "Accept the loss of slots that have no copy left, and serve them empty.");
  CLI::App* serve_older =
      app.add_subcommand("serve-older", "Serve slots from older copies or logs, when the latest ones are lost.");
  CLI::App* users = app.add_subcommand("users", "Save the users to a file, or load them from one.");
  CLI::App* password =
      app.add_subcommand("password", "Change the clients' password, or that of one user, without a restart.");
  CLI::App* secret = app.add_subcommand("secret", "Change the peer secret without a restart.");
  CLI::App* restart = app.add_subcommand("restart", "Save all data and restart all processes, such as for an upgrade.");
  CLI::App* recover =
      app.add_subcommand("recover", "Bootstrap new coordinators from the nodes, after the old ones are lost.");
  CLI::App* node = app.add_subcommand("node", "Run a node, which stores data.");
  CLI::App* router = app.add_subcommand("router", "Run a router, which looks like a single Redis server to clients.");
  CLI::App* coordinator =
      app.add_subcommand("coordinator", "Run a coordinator, which manages the cluster and stores locks.");
  SettingOptions setting_options;
  UpCommand up_command{Settings(kUpCommand), {}, {}, {}, {}, {}, {}};
  StatusCommand status_command;
  WaitCommand wait_command;
  RulesCommand rules_command;
  ServeLostCommand serve_empty_command, serve_older_command;
  SecretCommand password_command, secret_command;
  RestartCommand restart_command;
  RecoverCommand recover_command;
  std::string recover_nodes, recover_coordinators;
  ReshardParser reshard_parser{CommandBuilder(*reshard)};
  AskParser ask_parser{CommandBuilder(*ask)};
  HealthParser health_parser{CommandBuilder(*health)};
  UsersParser users_parser{CommandBuilder(*users)};
  LockArguments lock_arguments;
  LockParser lock_parser{CommandBuilder(*lock), lock_arguments};
};

// The innermost subcommand that was given. Error messages name its --help.
const CLI::App& chosen(const CLI::App& app) {
  const CLI::App* inner = &app;
  while (!inner->get_subcommands().empty()) inner = inner->get_subcommands().front();
  return *inner;
}

// "chainring reshard add"
std::string path_of(const CLI::App& app) {
  return app.get_parent() == nullptr ? "chainring" : concat(path_of(*app.get_parent()), ' ', app.get_name());
}

std::string hint_for_unknown(const CLI::App& app, const std::vector<std::string>& arguments) {
  if (app.get_parent() == nullptr && !arguments.empty() &&
      (!setting_of_argument(arguments.front()).empty() || arguments.front() == "redis-server")) {
    return "; to start a cluster, put the settings after `chainring up`";
  }
  std::vector<std::string> owned;
  for (const CLI::App* place = &app; place != nullptr; place = place->get_parent()) {
    for (const CLI::Option* option : place->get_options()) owned.push_back(option->get_name());
    owned.push_back(place->get_name());
    if (!place->get_fallthrough()) break;
  }
  const std::vector<const CLI::App*> subcommands = app.get_subcommands([](const CLI::App*) { return true; });
  for (const CLI::App* subcommand : subcommands) owned.push_back(subcommand->get_name());
  const std::vector<std::string_view> known(owned.begin(), owned.end());
  for (const std::string& argument : arguments) {
    const std::string name = argument.substr(0, argument.find('='));
    if (std::find(known.begin(), known.end(), name) != known.end()) continue;
    if (name.starts_with("--") || !subcommands.empty()) return did_you_mean(name, known);
  }
  return "";
}

// CLI11 quotes the arguments that it does not understand, and a URL among them may hold a password.
std::string without_credentials(std::string text, const std::vector<std::string>& arguments) {
  for (const std::string& argument : arguments) {
    const size_t begin = argument.find("://"), end = argument.rfind('@');
    if (end == std::string::npos || begin > end) continue;
    const std::string credentials = argument.substr(begin, end - begin + 1);
    for (size_t at = text.find(credentials); at != std::string::npos; at = text.find(credentials, at + 1)) {
      text.replace(at, credentials.size(), "://");
    }
  }
  return text;
}

// The value of a mistyped option may be a password, so this names only the option. A stray word may be the second half
// of a secret that the command line has.
std::string describe_parse_error(const CLI::App& app, const CLI::ParseError& error, bool has_secret) {
  if (dynamic_cast<const CLI::ExtrasError*>(&error) == nullptr) return error.what();
  for (const std::string& argument : app.remaining(true)) {
    if (argument.size() < 2 || argument == "--" || !argument.starts_with('-')) continue;
    const size_t name_end = argument.starts_with("--") ? argument.find_first_of("= ") : 2;
    return concat("The following argument was not expected: ", argument.substr(0, name_end));
  }
  return has_secret ? "An argument was not expected. It is not shown, because it may be a secret" : error.what();
}

Status usage_error(const CLI::App& app, const CLI::ParseError& error, const std::vector<std::string>& arguments,
                   bool has_secret) {
  const CLI::App& place = chosen(app);
  const bool unknown = dynamic_cast<const CLI::ExtrasError*>(&error) != nullptr ||
                       dynamic_cast<const CLI::RequiredError*>(&error) != nullptr;
  return Status(ErrorCode::invalid_argument,
                concat(without_credentials(describe_parse_error(app, error, has_secret), arguments),
                       unknown ? hint_for_unknown(place, arguments) : "", "\ntry: ", path_of(place), " --help"));
}

Result<Invocation> role_invocation(Role role, SettingOptions& options) {
  RoleCommand command{Settings(role), options.config_file(), {}, {}};
  std::set<Setting> given;
  if (is_worker_process()) options.set_worker();
  if (Status resolved = options.resolve(command.settings, given); !resolved.ok()) return resolved;
  command.from_environment = options.from_environment();
  command.from_secret_files = options.from_secret_files();
  command.given = std::move(given);
  command.warnings = options.warnings();
  return Invocation(std::move(command));
}

// All processes of `up` announce the same host, so `up` chooses it for them. In a container, only the routers
// are reached from outside, and they choose it themselves.
Status choose_host_of_up(UpCommand& up) {
  if (!lacks_announced_host(up.settings) || up.settings.flag(Setting::container)) return {};
  const Result<OwnAddress> own = choose_own_address(up.settings, read_machine_network());
  if (!own) return own.status();
  up.given.insert(Setting::announce_host);
  return up.settings.set(Setting::announce_host, own->host);
}

// Parses addresses in the notation of the setting `coordinators`.
Result<std::vector<Settings::NamedAddress>> parse_addresses(std::string_view option, const std::string& text) {
  Settings settings(kNodeRole);
  if (Status set = settings.set(Setting::coordinators, text); !set.ok() || text.empty()) {
    return Status(
        ErrorCode::invalid_argument,
        concat(option, ": '", shown_value(text), "' is not host:port,host:port\n", "try: chainring recover --help"));
  }
  return settings.addresses(Setting::coordinators);
}

Result<Invocation> recover_invocation(Parser& parser) {
  const auto nodes = parse_addresses("--nodes", parser.recover_nodes);
  if (!nodes) return nodes.status();
  const auto coordinators = parse_addresses("--coordinators", parser.recover_coordinators);
  if (!coordinators) return coordinators.status();
  parser.recover_command.nodes = *nodes;
  parser.recover_command.coordinators = *coordinators;
  return Invocation(std::move(parser.recover_command));
}

Result<Invocation> invocation(Parser& parser) {
  if (parser.node->parsed()) return role_invocation(kNodeRole, parser.setting_options);
  if (parser.router->parsed()) return role_invocation(kRouterRole, parser.setting_options);
  if (parser.coordinator->parsed()) return role_invocation(kCoordinatorRole, parser.setting_options);
  if (parser.status->parsed()) return Invocation(parser.status_command);
  if (parser.wait->parsed()) return Invocation(parser.wait_command);
  if (parser.rules->parsed()) return Invocation(parser.rules_command);
  if (parser.lock->parsed()) return parser.lock_arguments.invocation();
  if (parser.health->parsed()) return parser.health_parser.invocation();
  if (parser.ask->parsed()) return parser.ask_parser.invocation();
  if (parser.serve_empty->parsed()) return Invocation(parser.serve_empty_command);
  if (parser.serve_older->parsed()) return Invocation(parser.serve_older_command);
  if (parser.users->parsed()) return parser.users_parser.invocation();
  if (parser.password->parsed()) return Invocation(parser.password_command);
  if (parser.secret->parsed()) return Invocation(parser.secret_command);
  if (parser.transfer.in.parsed()) return parser.transfer.import_invocation();
  if (parser.transfer.out.parsed()) return parser.transfer.export_invocation();
  if (parser.restart->parsed()) return Invocation(parser.restart_command);
  if (parser.recover->parsed()) return recover_invocation(parser);
  if (parser.reshard->parsed()) return parser.reshard_parser.invocation();
  UpCommand& up = parser.up_command;
  if (Status resolved = parser.setting_options.resolve(up.settings, up.given); !resolved.ok()) return resolved;
  if (Status found = choose_host_of_up(up); !found.ok()) return found;
  up.warnings = parser.setting_options.warnings();
  return Invocation(std::move(up));
}

// "N" of CLI11's "N:INT in [1 - 200]": the bounds are for error messages.
std::string value_of(const CLI::Option& option) {
  if (option.get_items_expected_max() == 0) return "";
  const std::string type = option.get_type_name();
  return type.substr(0, std::min(type.find(":INT in "), type.find(":UINT in ")));
}

CommandDoc describe(const CLI::App& app) {
  CommandDoc doc{app.get_name(), app.get_description(), app.get_footer(), {}, {}, {}, false};
  for (const CLI::Option* option : app.get_options()) {
    std::vector<OptionDoc>& list = option->nonpositional() ? doc.options : doc.arguments;
    list.push_back({option->get_name(), value_of(*option), option->get_description()});
  }
  for (const CLI::App* inner : app.get_subcommands([](const CLI::App*) { return true; })) {
    doc.commands.push_back(describe(*inner));
    doc.commands.back().takes_options_of_its_parent = inner->get_fallthrough();
  }
  return doc;
}

}  // namespace

OptionBuilder OptionBuilder::type_name(const char* name) { return OptionBuilder(*option_->type_name(name)); }

OptionBuilder OptionBuilder::envname(const char* variable) { return OptionBuilder(*option_->envname(variable)); }

OptionBuilder OptionBuilder::group(const char* heading) { return OptionBuilder(*option_->group(heading)); }

OptionBuilder OptionBuilder::required() { return OptionBuilder(*option_->required()); }

OptionBuilder OptionBuilder::range(int least, int greatest) {
  return OptionBuilder(*option_->check(CLI::Range(least, greatest)));
}

OptionBuilder OptionBuilder::range(unsigned least, unsigned greatest) {
  return OptionBuilder(*option_->check(CLI::Range(least, greatest)));
}

OptionBuilder OptionBuilder::needs(OptionBuilder other) { return OptionBuilder(*option_->needs(other.option_)); }

OptionBuilder OptionBuilder::excludes(OptionBuilder other) { return OptionBuilder(*option_->excludes(other.option_)); }

OptionBuilder CommandBuilder::add_option(const char* name, std::string& value, const std::string& doc) {
  return OptionBuilder(*app_->add_option(name, value, doc));
}

OptionBuilder CommandBuilder::add_option(const char* name, std::optional<std::string>& value, const std::string& doc) {
  return OptionBuilder(*app_->add_option(name, value, doc));
}

OptionBuilder CommandBuilder::add_option(const char* name, std::vector<std::string>& value, const std::string& doc) {
  return OptionBuilder(*app_->add_option(name, value, doc));
}

OptionBuilder CommandBuilder::add_option(const char* name, int& value, const std::string& doc) {
  return OptionBuilder(*app_->add_option(name, value, doc));
}

OptionBuilder CommandBuilder::add_option(const char* name, int64_t& value, const std::string& doc) {
  return OptionBuilder(*app_->add_option(name, value, doc));
}

OptionBuilder CommandBuilder::add_option(const char* name, std::optional<uint16_t>& value, const std::string& doc) {
  return OptionBuilder(*app_->add_option(name, value, doc));
}

OptionBuilder CommandBuilder::add_option_function(const char* name, const std::function<void(const std::string&)>& set,
                                                  const char* doc) {
  return OptionBuilder(*app_->add_option_function<std::string>(name, set, doc));
}

OptionBuilder CommandBuilder::add_flag(const char* name, bool& value, const char* doc) {
  return OptionBuilder(*app_->add_flag(name, value, doc));
}

CommandBuilder CommandBuilder::add_subcommand(const char* name, const char* doc) {
  return CommandBuilder(*app_->add_subcommand(name, doc));
}

CommandBuilder CommandBuilder::fallthrough() { return CommandBuilder(*app_->fallthrough()); }

CommandBuilder CommandBuilder::callback(std::function<void()> run) {
  return CommandBuilder(*app_->callback(std::move(run)));
}

void CommandBuilder::require_subcommand(size_t least, size_t greatest) { app_->require_subcommand(least, greatest); }

void CommandBuilder::footer(const char* text) { app_->footer(std::string(text)); }

const std::string& CommandBuilder::name() const { return app_->get_name(); }

bool CommandBuilder::parsed() const { return app_->parsed(); }

bool CommandBuilder::takes_value(const std::string& option) const {
  const CLI::Option* const found = app_->get_option_no_throw(option);
  return found != nullptr && found->get_items_expected_max() > 0;
}

bool CommandBuilder::was_typed(const char* option) const {
  return std::ranges::count(app_->parse_order(), app_->get_option(option)) > 0;
}

Result<Invocation> parse_command_line(const std::vector<std::string>& arguments) {
  Parser parser;
  SplitArguments split = split_setting_arguments(arguments);
  parser.setting_options.set_typed(std::move(split.settings));
  const std::vector<std::string> own = parser.ask_parser.take_words(parser.lock_arguments.take_command(split.rest));
  std::vector<std::string> reversed(own.rbegin(), own.rend());  // as CLI11 takes them
  try {
    parser.app.parse(std::move(reversed));
  } catch (const CLI::Success& success) {  // --help, --help-all and --version
    parser.list_settings_of_roles(/*only_everyday=*/dynamic_cast<const CLI::CallForAllHelp*>(&success) == nullptr);
    std::ostringstream text;
    parser.app.exit(success, text, text);
    return Invocation(ShowText{text.str()});
  } catch (const CLI::ParseError& error) {
    parser.list_settings_of_roles();
    const bool has_secret =
        parser.password->parsed() || parser.secret->parsed() || without_secrets(arguments) != arguments;
    return usage_error(parser.app, error, own, has_secret);
  }
  return invocation(parser);
}

CommandDoc describe_commands() {
  Parser parser;
  parser.list_settings_of_roles();
  return describe(parser.app);
}

}  // namespace chainring::cli
