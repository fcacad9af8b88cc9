#include "server/config/setting_reader.h"

#include <fstream>

#include "base/settings/redis_settings.h"
#include "base/text.h"
#include "cli/command_line.h"
#include "server/config/config_rewrite.h"
#include "server/config/environment.h"
#include "supervisor/up/up.h"
#include "tests/support/fixtures.h"

namespace chainring::server {
namespace {

struct ReadByUp {
  Settings settings{kUpCommand};
  std::string notes, refusal;
};

ReadByUp read_by_up(std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), "up");
  const Result<console::Invocation> invocation = cli::parse_command_line(arguments);
  if (!invocation) return {Settings(kUpCommand), "", std::string(invocation.status().message())};
  const auto& up = *invocation->options<supervisor::UpCommand>();
  return {up.settings, join_with("\n", up.warnings), ""};
}

// Gives one setting as an option, in TOML, in a redis.conf and as a variable.
std::vector<ReadByUp> read_from_each_source(const std::string& name, const std::string& value) {
  const TempDirectory directory;
  const std::string toml = directory.path() + "/a.toml", conf = directory.path() + "/redis.conf";
  std::ofstream(toml) << name << " = \"" << value << "\"\n";
  std::ofstream(conf) << name << ' ' << value << '\n';
  std::vector all{read_by_up({"--" + name, value}), read_by_up({"--config", toml}), read_by_up({conf})};
  const EnvironmentVariable variable(environment_name(name), value);
  all.push_back(read_by_up({}));
  return all;
}

}  // namespace

TEST_CASE("SettingReader: the table of Redis hides no setting that works") {
  for (const RedisSetting& row : redis_setting_table()) {
    CHECK((row.treatment == RedisSetting::Treatment::noted || !row.advice.empty()));
    for (const std::string_view name : row.names()) {
      INFO(name);
      CHECK((find_setting(name) == nullptr || find_setting(name)->fixed));
    }
  }
  for (const SettingSpec& spec : setting_table()) CHECK((!spec.fixed || find_redis_setting(spec.name) != nullptr));
}

TEST_CASE("SettingReader: what protects data or access is refused in every source, without its value") {
  for (const char* name : {"aclfile", "rename-command", "include", "replicaof", "min-replicas-to-write",
                           "enable-debug-command", "unixsocketgroup", "shutdown-on-sigterm", "save"}) {
    for (const ReadByUp& read : read_from_each_source(name, "hidden")) {
      CHECK(contains(read.refusal, concat(name, ": ")));
      CHECK_FALSE(contains(read.refusal, "hidden"));
    }
  }
  CHECK(read_by_up({"--user", "ann", "on", ">hidden", "-@all"}).refusal.ends_with("users load FILE` once"));
  const EnvironmentVariable login("CHAINRING_USER", "ann");
  CHECK(read_by_up({}).refusal.empty());
}

TEST_CASE("SettingReader: the default user of Redis' CONFIG REWRITE is accepted, and hides no protection") {
  const TempDirectory directory;
  const auto read = [conf = directory.path() + "/redis.conf"](const std::string& text) {
    std::ofstream(conf) << text;
    return read_by_up({conf});
  };
  const std::string line = "user default on nopass ~* &* +@all\n";
  CHECK(read(line).refusal.empty());
  CHECK(read("user default on nopass sanitize-payload ~* &* +@all\n").refusal.empty());
  CHECK(read("requirepass kept\n" + line).settings.text(Setting::requirepass) == "kept");
  CHECK(contains(read("user ann on nopass ~* &* +@all\n" + line).refusal, ":1: user: "));
  for (const char* rules : {"off nopass ~* &* +@all", "on >secret ~* &* +@all", "on nopass ~* &* +@all -keys"}) {
    CHECK(contains(read(concat("user default ", rules)).refusal, ":1: user: "));
  }
}

TEST_CASE("SettingReader: a protection turns on its equivalent, and is refused if that is turned off") {
  for (const ReadByUp& read : read_from_each_source("save", "60 1")) {
    CHECK(read.settings.flag(Setting::appendonly));
    CHECK(contains(read.notes, "appendonly yes is used instead"));
  }
  CHECK(read_by_up({"--tls-replication", "yes"}).settings.flag(Setting::tls_cluster));
  CHECK(contains(read_by_up({"--save", "60", "1", "--appendonly", "no"}).refusal, "set appendonly to yes"));
  for (const char* none : {"", "\"\""}) {
    const ReadByUp read = read_by_up({"--save", "60", "1", "--save", none});
    CHECK((contains(read.notes, "save-on-stop") && !read.settings.flag(Setting::appendonly)));
  }
}

TEST_CASE("SettingReader: what has no meaning gets a note, and what holds anyway gets none") {
  for (const char* name : {"io-threads", "tcp-backlog", "primaryauth", "logfile", "repl-backlog-size"}) {
    for (const ReadByUp& read : read_from_each_source(name, "987654321")) {
      CHECK(contains(read.notes, name));
      CHECK_FALSE(contains(read.notes, "987654321"));
    }
  }
  CHECK(is_setting_variable("CHAINRING_IO_THREADS"));  // so `up` keeps it from its children
  const ReadByUp same = read_by_up({"--databases", "16", "--replicaof", "NO", "ONE", "--cluster-enabled", "no"});
  CHECK((same.refusal.empty() && same.notes.empty()));
  CHECK(contains(read_by_up({"--databases", "1"}).notes, "always 16"));
  CHECK(contains(read_by_up({"--databases", "17"}).refusal, "always 16"));
}

TEST_CASE("SettingReader: up refuses what it assigns, but starts beside such a variable") {
  CHECK(contains(read_by_up({"--http-port", "none"}).refusal, "plus 1000"));
  const EnvironmentVariable name("CHAINRING_NAME", "a"), alias("CHAINRING_LUA_TIME_LIMIT", "7");
  CHECK(read_by_up({}).notes.starts_with("CHAINRING_NAME: name: `up` does not take"));
  CHECK(read_by_up({}).settings.number(Setting::busy_reply_threshold) == 7);
}

TEST_CASE("SettingReader: an option overrides a refused line of a redis.conf, which is never rewritten") {
  const TempDirectory directory;
  const std::string file = directory.path() + "/redis.conf", text = "daemonize yes\nrequirepass «a»\n";
  std::ofstream(file) << text;
  CHECK(read_by_up({file}).refusal.starts_with(file + ":1: daemonize: "));
  const ReadByUp read = read_by_up({file, "--daemonize", "no"});
  CHECK(read.settings.text(Setting::requirepass) == "«a»");
  CHECK(contains(rewritten_config(text, file, read.settings, read.settings).status().message(), "is a redis.conf"));
}

TEST_CASE("SettingReader: options have the syntax of redis-server, and none swallows a password") {
  const ReadByUp read =
      read_by_up({"--client-output-buffer-limit", "pubsub", "64", "32", "60", "--bind", "127.0.0.2", "-::1", "--save",
                  "--requirepass 'a b'", "--slowlog-log-slower-than", "-1", "--peer-secret", "--x"});
  CHECK(read.settings.output_limit(ClientClass::pubsub).soft_bytes == 32);
  CHECK(read.settings.text(Setting::bind) == "127.0.0.2");
  CHECK(read.settings.text(Setting::requirepass) == "a b");
  CHECK(read.settings.number(Setting::slowlog_log_slower_than) == -1);
  CHECK(read.settings.text(Setting::peer_secret) == "--x");
  CHECK(read_by_up({"--requirepass="}).refusal == "--requirepass: the value is missing");
  CHECK(read_by_up({"--requirepass", "--appendonly=yes"}).refusal == "--requirepass: the value is missing");
  CHECK(read_by_up({"--io-threads", "--requirepass=a"}).refusal == "--io-threads: the value is missing");
  CHECK(contains(read_by_up({"--bind 127.0.0.1 --requirepass a"}).refusal, "another option"));
  CHECK(contains(cli::parse_command_line({"--appendonly", "yes"}).status().message(), "after `chainring up`"));
}

TEST_CASE("SettingReader: a Unix socket has octal permissions, and does not replace the port") {
  CHECK(read_by_up({"--unixsocketperm", "0770"}).settings.socket_permissions() == 0770);
  for (const char* wrong : {"778", "1000", "-1"})
    CHECK(contains(read_by_up({"--unixsocketperm", wrong}).refusal, "octal"));
  CHECK(contains(read_by_up({"--unixsocket", "s", "--port", "0"}).refusal, "does not turn TCP off"));
  CHECK(contains(cli::parse_command_line({"node", "--unixsocket", "s"}).status().message(), "another role"));
}

}  // namespace chainring::server
