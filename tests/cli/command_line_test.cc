#include "cli/command_line.h"

#include <sys/stat.h>

#include <fstream>

#include "base/release.h"
#include "base/text.h"
#include "cli/commands/ask.h"
#include "cli/commands/recover.h"
#include "cli/commands/reshard.h"
#include "cli/commands/rules.h"
#include "cli/commands/secret.h"
#include "cli/commands/serve_lost.h"
#include "cli/commands/status.h"
#include "cli/lock/lock.h"
#include "cli/lock/run.h"
#include "protocol/wire/frame.h"
#include "server/role_command.h"
#include "supervisor/up/up.h"
#include "tests/support/fixtures.h"
#include "transfer/export.h"
#include "transfer/import.h"

namespace chainring::cli {
namespace {

const std::vector<std::string> kNode = {"node", "--name", "n1", "--coordinators", "c1=127.0.0.1:7301"};

std::vector<std::string> with(std::vector<std::string> arguments, const std::vector<std::string>& more) {
  arguments.insert(arguments.end(), more.begin(), more.end());
  return arguments;
}

template <class T>
T parsed(const std::vector<std::string>& arguments) {
  Result<console::Invocation> invocation = parse_command_line(arguments);
  INFO(invocation.status().message());
  REQUIRE(invocation.ok());
  REQUIRE(invocation->options<T>() != nullptr);
  return *invocation->options<T>();
}

std::string refused(const std::vector<std::string>& arguments) {
  const Result<console::Invocation> invocation = parse_command_line(arguments);
  REQUIRE_FALSE(invocation.ok());
  return std::string(invocation.status().message());
}

}  // namespace

TEST_CASE("parse_command_line: import takes paths, and export one file") {
  const auto in = parsed<transfer::ImportCommand>({"import", "n1", "n2", "--replace", "--port", "7000"});
  CHECK(in.paths == std::vector<std::string>{"n1", "n2"});
  CHECK(in.replace);
  CHECK(parsed<transfer::ExportCommand>({"export", "--still", "a.rdb"}).still);
  CHECK(parsed<transfer::ExportCommand>({"export", "--format", "valkey-9", "a.rdb"}).format.number == 80);
  CHECK(contains(refused({"export", "--format", "redis", "a.rdb"}), "must be redis-7.0, redis-7.4 or valkey-9"));
  CHECK(contains(refused({"import"}), "PATH is required"));
  CHECK(contains(refused({"export", "a.rdb", "b.rdb"}), "try: chainring export --help"));
}

TEST_CASE("parse_command_line: import --from takes a URL, and no error shows its password") {
  const auto from = [](const char* url) {
    return parsed<transfer::ImportCommand>({"import", "--from", url}).from.value_or(client::RedisEndpoint());
  };
  const client::RedisEndpoint full = from("redis://ann:p%40:s/s@[::1]:7000/");
  CHECK(concat(full.user, ' ', full.password, ' ', full.host, ' ', full.port) == "ann p@:s/s ::1 7000");
  CHECK(from("valkey://old.example").port == 6379);
  CHECK(from("redis://secret@old").password == "secret");
  for (const char* url : {"http://:secret@old", "redis://:secret@old/3", "redis://:secret@old:0", "redis://ann:secret",
                          "redis://:secret%@old", "redis://:secret@", ":secret@old", "redis://:secret@a;b"}) {
    CHECK(contains(refused({"import", "--from", url}), "--from: "));
    CHECK_FALSE(contains(refused({"import", "--from", url}), "secret"));
  }
  CHECK_FALSE(contains(refused({"import", "redis://:secret@old"}), "secret"));
  CHECK_FALSE(contains(refused({"import", "--form=redis://:secret@old"}), "secret"));
  CHECK(contains(refused({"import", "a.rdb", "--from", "redis://old"}), "excludes"));
  CHECK(contains(refused({"import", "a.rdb", "--cut-over"}), "--from"));
}

TEST_CASE("parse_command_line: import --from takes a user before the @, and TLS options of its own") {
  const EnvironmentVariable password("CHAINRING_FROM_PASSWORD", "secret");
  const auto in = parsed<transfer::ImportCommand>(
      {"import", "--from", "rediss://ann@old", "--from-cacert", "old.crt", "--user", "bob"});
  const client::RedisEndpoint from = in.from.value_or(client::RedisEndpoint());
  CHECK(concat(from.user, ' ', from.password, ' ', from.tls.cacert, ' ', in.user) == "ann secret old.crt bob");
  CHECK((from.tls.enabled && !in.tls.is_used()));
  CHECK(parsed<transfer::ImportCommand>({"import", "--from", "redis://secret@old"}).from.value_or(from).user.empty());
  CHECK(contains(refused({"import", "--from", "redis://old", "--from-cacert", "old.crt"}), "rediss://"));
  CHECK(contains(refused({"import", "--from", "rediss://old", "--from-key", "own.key"}), "needs --from-cert"));
}

TEST_CASE("parse_command_line: ask takes options, and then any words") {
  const auto ask =
      parsed<AskCommand>({"ask", "--tls", "--user", "ann", "--db=2", "ACL", "-@all", "[a,b]", "--port", ""});
  CHECK((ask.tls.enabled && ask.user == "ann" && ask.db == 2 && !ask.port));
  CHECK(ask.words == std::vector<std::string>{"ACL", "-@all", "[a,b]", "--port", ""});
  CHECK(parsed<AskCommand>({"ask", "--", "-a"}).words == std::vector<std::string>{"-a"});
  CHECK(contains(refused({"ask", "--tls"}), "a command is required"));
  CHECK(contains(refused({"ask", "--port"}), "--port"));
  CHECK_FALSE(contains(refused({"ask", "--prot", "AUTH", "secret"}), "secret"));
}

TEST_CASE("parse_command_line: lock list, info and break take a name, a database and the cluster options") {
  CHECK(parsed<LockCommand>({"lock", "list"}).name == "*");
  CHECK(parsed<LockCommand>({"lock", "list", "lock:[ab]*"}).name == "lock:[ab]*");
  const auto info = parsed<LockCommand>({"lock", "info", "lock:a", "--db", "3", "--port", "7000"});
  CHECK((info.verb == LockCommand::Verb::info && info.name == "lock:a" && info.db == 3 && info.port == 7000));
  CHECK(parsed<LockCommand>({"lock", "break", "--", "-a"}).name == "-a");
  CHECK(parsed<LockCommand>({"lock", "break", "list"}).verb == LockCommand::Verb::break_lock);
  CHECK(contains(refused({"lock", "break"}), "NAME is required"));
  CHECK(contains(refused({"lock", "info", "run", "--", "x"}), "takes a command"));
  CHECK(contains(refused({"lock"}), "try: chainring lock --help"));
}

TEST_CASE("parse_command_line: lock run passes on all that follows -- unchanged") {
  const std::vector<std::string> command{"sh", "-c", "[ -f a,b ]", "", "--", "--wait", "--help"};
  const auto plain = parsed<LockRunCommand>(with({"lock", "run", "lock:a", "--"}, command));
  CHECK(plain.command == command);
  CHECK((plain.name == "lock:a" && !plain.wait && plain.ttl == 10'000 && plain.at_least == 0));
  const auto full = parsed<LockRunCommand>(
      {"lock", "--port", "7000", "run", "--wait", "lock:a", "--ttl", "3s", "--at-least", "2m", "--db", "1", "--", "x"});
  CHECK((full.port == 7000 && full.wait && full.ttl == 3000 && full.at_least == 120'000 && full.db == 1));
  const auto limited = parsed<LockRunCommand>({"lock", "run", "lock:a", "--timeout", "2s", "--quiet", "--", "x"});
  CHECK((limited.wait && limited.timeout == 2000 && limited.quiet && !full.timeout && !full.quiet));
}

TEST_CASE("parse_command_line: lock run needs a command after --, and durations with a unit") {
  const std::vector<std::string> run{"lock", "run", "lock:a"};
  CHECK(contains(refused(run), "must follow --"));
  CHECK(contains(refused(with(run, {"--"})), "must follow --"));
  CHECK(contains(refused(with(run, {"true"})), "must follow --"));
  CHECK(contains(refused(with(run, {"lock:b", "--", "true"})), "must follow --"));
  CHECK(contains(refused(with(run, {"--at-least", "50", "--", "true"})), "--at-least: '50' is not a duration"));
  CHECK(contains(refused(with(run, {"--ttl", "499ms", "--", "true"})), "at least 500ms"));
}

TEST_CASE("parse_command_line: lock pattern changes the rules that are lock patterns", "[lock-patterns]") {
  const auto add = parsed<RulesCommand>({"lock", "pattern", "add", "job:**", "--port", "7000"});
  CHECK((add.of_locks && add.verb == RulesCommand::Verb::add && add.pattern == "job:**" && add.port == 7000));
  CHECK(parsed<RulesCommand>({"lock", "pattern", "list"}).verb == RulesCommand::Verb::list);
  CHECK_FALSE(parsed<RulesCommand>({"rules", "list"}).of_locks);
  CHECK(contains(refused({"lock", "pattern", "remove"}), "try: chainring lock pattern remove --help"));
}

TEST_CASE("parse_command_line: help and version are texts, for every command") {
  CHECK(contains(parsed<console::ShowText>({"--help"}).text, "coordinator"));
  CHECK(parsed<console::ShowText>({"--version"}).text ==
        concat("chainring ", kChainringVersion, "\nwire version ", kWireVersion, "\n"));
  for (const char* command : {"up", "node", "router", "coordinator", "status", "reshard", "serve-empty", "serve-older",
                              "restart", "recover", "standby", "promote", "demote"}) {
    CHECK(contains(parsed<console::ShowText>({command, "--help"}).text, "Usage: "));
  }
}

TEST_CASE("parse_command_line: every setting of a role is an option, with its default in the help, and no other") {
  for (const auto& [role, command] : {std::pair{kNodeRole, "node"}, std::pair{kRouterRole, "router"},
                                      std::pair{kCoordinatorRole, "coordinator"}, std::pair{kUpCommand, "up"}}) {
    const std::string help = parsed<console::ShowText>({command, "--help-all"}).text;
    const std::string everyday = parsed<console::ShowText>({command, "--help"}).text;
    for (const SettingSpec& spec : setting_table()) {
      INFO(command << " " << spec.name);
      const bool counted = role == kUpCommand && spec.id == Setting::coordinators;  // there it is how many
      const bool has = counted || ((spec.roles & role) != 0 && !spec.fixed && !spec.idle);
      CHECK(contains(help, "  --" + std::string(spec.name) + " ") == has);
      CHECK(contains(everyday, concat("  --", spec.name, ' ')) == (has && spec.everyday));
    }
  }
  CHECK(contains(parsed<console::ShowText>({"node", "--help-all"}).text, "[450]"));
}

TEST_CASE("parse_command_line: help groups the commands by task, and the settings by subject") {
  const std::string help = parsed<console::ShowText>({"--help"}).text;
  CHECK(contains(help, "Recover from a loss:\n  serve-empty "));
  CHECK_FALSE(contains(to_lower(help), "subcommands:"));  // the heading of a command without a group
  CHECK(contains(parsed<console::ShowText>({"up", "--save", "60", "1", "-h"}).text, "  --help-all "));
  CHECK(contains(parsed<console::ShowText>({"up", "--help-all"}).text, "TLS:\n  --tls-port "));
  CHECK(contains(parsed<console::ShowText>({"--help-all"}).text, "--lease-ms"));
  CHECK(contains(parsed<console::ShowText>({"status", "--help-all"}).text, "--json"));
}

TEST_CASE("parse_command_line: options set what they name") {
  const auto command =
      parsed<server::RoleCommand>(with(kNode, {"--lease-ms=500", "--maxmemory", "64mb", "--port", "0"}));
  CHECK(command.settings.role() == kNodeRole);
  CHECK(command.settings.number(Setting::lease_ms) == 500);
  CHECK(command.settings.number(Setting::maxmemory) == 64 << 20);
  CHECK(command.settings.number(Setting::port) == 0);
  CHECK(command.settings.text(Setting::bind) == "127.0.0.1");
  CHECK(parsed<server::RoleCommand>({"router", "--name", "r1", "--coordinators", "127.0.0.1:7301"}).settings.role() ==
        kRouterRole);
}

TEST_CASE("parse_command_line: options override the file, the file overrides the defaults") {
  const TempDirectory directory;
  const std::string file = directory.path() + "/n.toml";
  std::ofstream(file) << "name = \"n1\"\ncoordinators = \"c1=127.0.0.1:7301\"\nlease-ms = 600\nport = 7402\n";
  const auto command = parsed<server::RoleCommand>({"node", "--config", file, "--lease-ms", "700"});
  CHECK(command.settings.number(Setting::lease_ms) == 700);
  CHECK(command.settings.number(Setting::port) == 7402);
  CHECK(command.config_file == file);
}

TEST_CASE("parse_command_line: an empty variable does not remove the password of the file") {
  const TempDirectory directory;
  const std::string file = directory.path() + "/n.toml";
  std::ofstream(file) << "requirepass = \"secret\"\n";
  const EnvironmentVariable empty("CHAINRING_REQUIREPASS", "");
  CHECK(contains(refused(with(kNode, {"--config", file})),
                 "CHAINRING_REQUIREPASS: is empty, and would remove the requirepass that is set in " + file + ";"));
  CHECK(parsed<server::RoleCommand>(kNode).settings.text(Setting::requirepass).empty());  // there is nothing to remove
}

TEST_CASE("parse_command_line: an empty password file is a warning") {
  const EnvironmentVariable file("CHAINRING_REQUIREPASS_FILE", "/dev/null");
  CHECK(parsed<server::RoleCommand>(kNode).warnings ==
        std::vector<std::string>{"CHAINRING_REQUIREPASS_FILE names an empty file, so no password is set"});
}

TEST_CASE("parse_command_line: the value of a mistyped option is not repeated") {
  for (const std::string& refusal :
       {refused({"up", "--requirpass", "sesame"}), refused({"up", "--requirpass=sesame"})}) {
    CHECK(contains(refusal, "--requirpass; did you mean '--requirepass'?"));
    CHECK_FALSE(contains(refusal, "sesame"));
  }
}

TEST_CASE("parse_command_line: a secret in a file that every user can read is a warning") {
  const TempDirectory directory;
  const std::string file = directory.path() + "/n.toml";
  std::ofstream(file) << "requirepass = \"secret\"\npeer-secret = \"another\"\n";
  REQUIRE(::chmod(file.c_str(), 0644) == 0);
  const auto warnings = parsed<server::RoleCommand>(with(kNode, {"--config", file})).warnings;
  REQUIRE(warnings.size() == 1);
  CHECK(contains(warnings[0], "every user of this machine can read requirepass and peer-secret in " + file));
  REQUIRE(::chmod(file.c_str(), 0640) == 0);
  CHECK(parsed<server::RoleCommand>(with(kNode, {"--config", file})).warnings.empty());
  std::ofstream(file) << "port = 7401\n";
  REQUIRE(::chmod(file.c_str(), 0644) == 0);
  CHECK(parsed<server::RoleCommand>(with(kNode, {"--config", file})).warnings.empty());
}

TEST_CASE("parse_command_line: what is wrong is named, with what is right") {
  CHECK(contains(refused(with(kNode, {"--lese-ms", "1"})), "did you mean '--lease-ms'?\ntry: chainring node --help"));
  CHECK(contains(refused(with(kNode, {"--lese-ms=1"})), "did you mean '--lease-ms'?"));
  CHECK(contains(refused(with(kNode, {"--port", "x"})),
                 "--port: 'x' is not allowed: expected a whole number from 0 to 65535"));
  CHECK(contains(refused(with(kNode, {"--port"})), "--port"));
  CHECK(contains(refused({"nodes"}), "did you mean 'node'?\ntry: chainring --help"));
  CHECK(contains(refused({}), "try: chainring --help"));
  CHECK(contains(refused({"up", "--nodes", "0"}), "--nodes"));
  CHECK(contains(refused({"up", "--nodes", "many"}), "--nodes"));
  CHECK(contains(refused({"status", "--port", "0"}), "--port"));
  CHECK(contains(refused({"node"}), "coordinators: is missing"));
  CHECK(contains(refused(with(kNode, {"--config", "/nowhere.toml"})), "/nowhere.toml"));
  CHECK_FALSE(refused(with(kNode, {"extra"})).empty());
}

TEST_CASE("parse_command_line: a combination that cannot work does not start") {
  CHECK(contains(refused(with(kNode, {"--bind", "0.0.0.0"})), "without a password: set requirepass"));
  CHECK(contains(refused(with(kNode, {"--lease-ms", "100"})), "lease-ms: 100 must be more than"));
  CHECK(contains(refused({"router", "--name", "r1", "--coordinators", "127.0.0.1:7301", "--request-timeout-ms", "100"}),
                 "request-timeout-ms: 100 must be more than"));
  CHECK(contains(refused({"up", "--bind", "0.0.0.0"}), "without a password"));
  CHECK(contains(refused({"up", "--election-ms", "400"}), "lease-ms: 450 must be more than"));
}

TEST_CASE("parse_command_line: up knows what was asked for and what was not") {
  const auto plain = parsed<supervisor::UpCommand>({"up"});
  CHECK_FALSE(plain.nodes.has_value());
  CHECK(plain.given.empty());
  CHECK_FALSE(plain.no_restart);
  const auto asked =
      parsed<supervisor::UpCommand>({"up", "--nodes", "5", "--copies", "3", "--port", "9000", "--no-restart"});
  CHECK(asked.nodes == 5);
  CHECK(asked.given == std::set<Setting>{Setting::port, Setting::copies});
  CHECK(asked.settings.number(Setting::port) == 9000);
  CHECK(asked.no_restart);
}

TEST_CASE("parse_command_line: status") {
  const auto plain = parsed<StatusCommand>({"status"});
  CHECK_FALSE(plain.host.has_value());
  CHECK_FALSE(plain.port.has_value());
  CHECK_FALSE(plain.json);
  const auto asked = parsed<StatusCommand>({"status", "--json", "--watch", "--host", "h", "--port", "1"});
  CHECK(asked.json);
  CHECK(asked.watch);
  CHECK(asked.host == "h");
  CHECK(asked.port == 1);
  const EnvironmentVariable host("CHAINRING_HOST", "by-variable"), port("CHAINRING_PORT", "7");
  CHECK(parsed<StatusCommand>({"status"}).host == "by-variable");
  CHECK(parsed<StatusCommand>({"status"}).port == 7);
  CHECK(parsed<StatusCommand>({"status", "--host", "h"}).host == "h");
}

TEST_CASE("parse_command_line: password and secret take no value, for ps would show it") {
  CHECK_FALSE(parsed<SecretCommand>({"password"}).of_peers);
  const auto secret = parsed<SecretCommand>({"secret", "--generate", "--yes", "--port", "1"});
  CHECK(secret.of_peers);
  CHECK(secret.generate);
  CHECK(secret.yes);
  CHECK(secret.port == 1);
  CHECK_FALSE(refused({"secret", "new-one"}).empty());
}

TEST_CASE("parse_command_line: serve-empty and recover") {
  const auto lost = parsed<ServeLostCommand>({"serve-empty", "--gone", "n1", "--gone", "n2", "--port", "1"});
  CHECK(lost.gone == std::vector<std::string>{"n1", "n2"});
  CHECK(lost.port == 1);
  CHECK_FALSE(lost.yes);
  CHECK_FALSE(lost.from_older_logs);
  const auto older = parsed<ServeLostCommand>({"serve-older", "--gone", "n3", "--yes"});
  CHECK((older.from_older_logs && older.yes && older.gone == std::vector<std::string>{"n3"}));
  const auto recover = parsed<RecoverCommand>({"recover", "--nodes", "10.0.0.1:7401,10.0.0.2:7401", "--coordinators",
                                               "c1=10.0.0.1:7301", "--yes", "--accept-loss"});
  REQUIRE(recover.nodes.size() == 2);
  CHECK(recover.nodes[1].host == "10.0.0.2");
  CHECK(recover.nodes[1].port == 7401);
  REQUIRE(recover.coordinators.size() == 1);
  CHECK(recover.coordinators[0].name == "c1");
  CHECK(recover.yes);
  CHECK(recover.accept_loss);
  CHECK(contains(refused({"recover", "--coordinators", "c1=h:1"}), "--nodes"));
  CHECK(contains(refused({"recover", "--nodes", "here", "--coordinators", "c1=h:1"}), "'here' is not host:port"));
}

TEST_CASE("parse_command_line: reshard has a verb, and options before or behind it") {
  using Kind = client::RingChange::Kind;
  using Verb = ReshardCommand::Verb;
  const auto change = [](const std::vector<std::string>& words) {
    const auto command = parsed<ReshardCommand>(with({"reshard"}, words));
    CHECK(command.verb == Verb::change);
    REQUIRE(command.change.has_value());
    return *command.change;
  };
  CHECK(change({"add"}) == client::RingChange{Kind::add, "", 0});
  CHECK(change({"add", "n4"}) == client::RingChange{Kind::add, "n4", 0});
  CHECK(change({"remove", "n1"}) == client::RingChange{Kind::remove, "n1", 0});
  CHECK(change({"weight", "n1", "200"}) == client::RingChange{Kind::weight, "n1", 200});
  CHECK(change({"copies", "2"}) == client::RingChange{Kind::copies, "", 2});

  const auto plain = parsed<ReshardCommand>({"reshard", "status"});
  CHECK(plain.verb == Verb::status);
  CHECK_FALSE(plain.change.has_value());
  CHECK_FALSE(plain.port.has_value());
  CHECK(plain.directory == "./chainring-data");
  const auto asked = parsed<ReshardCommand>(
      {"reshard", "--host", "h", "add", "n4", "--port", "1", "--password", "p", "--dir", "d", "--no-wait"});
  CHECK(asked.host == "h");
  CHECK(asked.port == 1);
  CHECK(asked.password == "p");
  CHECK(asked.directory == "d");
  CHECK(asked.no_wait);
  for (const auto& [word, verb] : {std::pair{"pause", Verb::pause}, std::pair{"resume", Verb::resume},
                                   std::pair{"cancel", Verb::cancel}, std::pair{"plan", Verb::plan}}) {
    CHECK(parsed<ReshardCommand>({"reshard", word}).verb == verb);
    CHECK_FALSE(parsed<ReshardCommand>({"reshard", word}).change.has_value());
  }
  const auto plan = parsed<ReshardCommand>({"reshard", "plan", "weight", "n1", "50", "--json"});
  CHECK(plan.verb == Verb::plan);
  CHECK(plan.change == client::RingChange{Kind::weight, "n1", 50});
  CHECK(plan.json);
  CHECK(contains(parsed<console::ShowText>({"reshard", "--help"}).text, "Ctrl-C"));
  CHECK(contains(parsed<console::ShowText>({"reshard", "add", "--help"}).text, "NAME"));
}

TEST_CASE("parse_command_line: reshard used wrongly, with what is right") {
  CHECK(contains(refused({"reshard"}), "try: chainring reshard --help"));
  CHECK(contains(refused({"reshard", "pasue"}), "did you mean 'pause'?\ntry: chainring reshard --help"));
  CHECK(contains(refused({"reshard", "status", "--prot", "1"}), "did you mean '--port'?"));
  CHECK(contains(refused({"reshard", "plan", "ad", "n4"}), "did you mean 'add'?\ntry: chainring reshard plan --help"));
  CHECK(contains(refused({"reshard", "remove"}), "NAME"));
  CHECK(contains(refused({"reshard", "remove"}), "try: chainring reshard remove --help"));
  CHECK(contains(refused({"reshard", "plan", "remove"}), "NAME"));
  for (const std::vector<std::string>& wrong : {std::vector<std::string>{"weight", "n1", "0"},
                                                {"weight", "n1", "10001"},
                                                {"weight", "n1"},
                                                {"copies", "0"},
                                                {"copies", "17"},
                                                {"add", "n4", "n5"},
                                                {"pause", "now"},
                                                {"--sharding", "maybe"},
                                                {"--sharding", "no", "--json"},
                                                {"add", "--sharding", "no"},
                                                {"add", "--json"},
                                                {"plan", "--watch"},
                                                {"status", "--no-wait"},
                                                {"status", "--watch", "--json"}}) {
    CHECK(contains(refused(with({"reshard"}, wrong)), "try: chainring reshard"));
  }
}

}  // namespace chainring::cli
