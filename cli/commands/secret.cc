#include "cli/commands/secret.h"

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <map>
#include <string>
#include <vector>

#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cli/commands/users.h"
#include "client/control_socket.h"
#include "client/coordinator_survey.h"
#include "client/options.h"
#include "client/own_services.h"
#include "client/ring_connection.h"
#include "console/command_error.h"
#include "console/confirm.h"
#include "console/print.h"
#include "console/secret_input.h"
#include "io/whole_file.h"
#include "protocol/users/user.h"
#include "protocol/users/users.h"
#include "server/config/environment.h"
#include "supervisor/up/cluster_plan.h"
#include "supervisor/up/node_manager.h"

namespace chainring::cli {
namespace {

constexpr Millis kSecretReplyTimeout = 5000;
constexpr int kRewritesMax = 20;  // while a disk is slow
constexpr timespec kBetweenRewrites{0, 250'000'000};

struct Process {
  std::string name, host;
  uint16_t port = 0;
  [[nodiscard]] std::string where() const { return concat(name, " at ", host, ':', port); }
};

// The routers of `up` may announce a port mapping that leads to them only from outside of their container.
void use_addresses_of_up(const client::UpReport& up, client::StatusReport& report) {
  for (client::StatusReport::Router& router : report.routers) {
    for (size_t i = 0; i < up.routers.size(); ++i) {
      if (supervisor::node_of_member(router.name) != concat('r', i + 1)) continue;
      router.host = up.host;
      router.port = up.routers[i];
    }
  }
}

// Returns the processes always in the same order. After an interrupted change, the first ones are therefore the
// furthest ahead, and a value that they refuse is refused before any process has changed.
std::vector<Process> processes_of(client::StatusReport report) {
  std::erase_if(report.members, [](const auto& member) { return member.state == client::NodeState::gone; });
  std::vector<Process> all;
  const auto add_by_name = [&all](auto& group) {
    std::ranges::sort(group, {}, [](const auto& one) { return std::string_view(one.name); });
    for (const auto& one : group) all.push_back({one.name, one.host, static_cast<uint16_t>(one.port)});
  };
  add_by_name(report.coordinators);
  add_by_name(report.members);
  add_by_name(report.routers);
  return all;
}

int secret_failed(const SecretCommand& command, std::string_view why) {
  return console::fail_command(command.of_peers ? "secret" : "password", why);
}

std::string_view title_of(const SecretCommand& command) { return command.of_peers ? "peer secret" : "password"; }

std::string explain_at(const client::FoundCluster& found, const Status& error) {
  return client::RingConnection(found.endpoint, found.origin).explain(error);
}

int keep_old_value(const SecretCommand& command) {
  console::print_now(
      concat("The old ", title_of(command),
             " is still accepted. To drop it, run this command again with --yes and enter the same new value.\n"));
  return console::kDone;
}

Result<std::string> read_new_value(const SecretCommand& command) {
  if (command.generate) {
    std::string drawn = console::draw_secret();
    // Before anything else, so that it is known whatever happens.
    console::print_now(concat("new ", title_of(command), ": ", drawn, '\n'));
    return drawn;
  }
  Result<std::string> typed = console::read_secret(concat("New ", title_of(command)));
  if (!typed || !console::is_at_terminal()) return typed;
  const Result<std::string> again = console::read_secret("Type it again");
  if (!again || *again != *typed) return Status(ErrorCode::invalid_argument, "the two values do not match");
  return typed;
}

// Changes a setting at each process. `present` is empty if there is no value, or it is not known.
class SecretChange {
 public:
  SecretChange(const SecretCommand& command, client::FoundCluster found, std::string present, std::string value)
      : command_(command),
        found_(std::move(found)),
        setting_(command.of_peers ? "peer-secret" : "requirepass"),
        title_(title_of(command)),
        present_(std::move(present)),
        new_(std::move(value)) {}

  int run() {
    Result<client::StatusReport> report = ask_status();
    if (!report) return fail(explain_at(found_, report.status()));
    if (found_.up) use_addresses_of_up(*found_.up, *report);
    processes_ = processes_of(*report);
    const bool is_first = !command_.of_peers && present_.empty();
    const bool asks = console::is_at_terminal() && !command_.yes;
    if (is_first)
      console::print_now("There is no password yet. Once it is set, clients that do not send it are refused.\n");
    if (is_first && asks && !console::confirm("Continue?")) return fail("nothing was changed");
    bool all = everywhere([this](const Process& at) { return accept_both(at); });
    all = tell_up(accepting()) && all;
    if (!all) {
      return fail(concat("the processes above do not have the new ", title_,
                         ". The others accept both values, so the cluster keeps working. Restart the listed processes, "
                         "or remove them from the cluster (chainring reshard remove, RING COORDINATOR REMOVE). Then "
                         "run this command again with the same new value"));
    }
    console::print_now(concat(quantity_text(processes_.size(), "process accepts", "processes accept"), " the new ",
                              title_, "\n", places_text()));
    const bool is_kept = command_.of_peers && io::read_file(supervisor::peer_secret_path(command_.directory)).ok();
    if (found_.up && !is_kept) {
      console::print_now(concat("Pass the new ", title_, " to `chainring up` the next time you start it.\n"));
    }
    if (is_first) return console::kDone;
    if (!may_forget()) return keep_old_value(command_);
    // A process that accepts the new value under either name lets us set both to it. Clearing one is always allowed.
    const std::vector<std::string> alone = {setting_, new_, previous(), new_}, forget = {previous(), ""};
    all = everywhere([&](const Process& at) { return set(at, {alone, forget}); });
    all = tell_up(alone) && tell_up(forget) && all;
    if (!all) {
      return fail(concat("the processes above may still accept the old ", title_,
                         ". When they are reachable, run this command again with the same new value"));
    }
    console::print_now(concat("done: no process accepts the old ", title_, " any more\n"));
    return console::kDone;
  }

 private:
  [[nodiscard]] int fail(std::string_view why) const { return secret_failed(command_, why); }
  [[nodiscard]] std::string previous() const { return concat(setting_, "-previous"); }

  // A process that is ahead of the others may know the new peer secret alone. A change of requirepass logs in by the
  // present password, because only that proves that it is the one which the processes have to go on accepting.
  [[nodiscard]] client::RedisEndpoint login() const {
    client::RedisEndpoint endpoint = found_.endpoint;
    std::vector<std::string>& secrets = endpoint.peer_secrets;
    if (command_.of_peers && !secrets.empty()) secrets.insert(secrets.begin() + 1, new_);
    if (!command_.of_peers && !secrets.empty() && endpoint.user.empty()) endpoint.user = "default";
    return endpoint;
  }

  // A process that is ahead of the others may know the new password alone.
  Result<client::RedisClient> connect(const std::string& host, uint16_t port) const {
    std::vector<std::string> passwords = {found_.endpoint.password};
    if (!command_.of_peers) passwords.insert(present_.empty() ? passwords.begin() : passwords.end(), new_);
    Result<client::RedisClient> client = Status(ErrorCode::unavailable, "nobody was asked");
    for (const std::string& password : passwords) {
      client::RedisEndpoint endpoint = login().at(host, port);
      endpoint.password = password;
      client = client::RedisClient::connect(endpoint, kSecretReplyTimeout);
      if (client || !client.status().is(ErrorKind::wrong_password)) break;
    }
    return client;
  }

  Result<client::StatusReport> ask_status() {
    Result<client::StatusReport> report = client::RingConnection(login()).status();
    const bool kept_out = report.status().is(ErrorKind::wrong_password, ErrorKind::no_auth);
    if (command_.of_peers || !kept_out) return report;
    client::RedisEndpoint ahead = login();
    ahead.password = new_;
    Result<client::StatusReport> second = client::RingConnection(ahead).status();
    if (second && present_.empty()) present_ = new_;
    return second ? second : report;
  }

  // Does one step at every process, also when some of them fail.
  template <class Step>
  bool everywhere(const Step& step) {
    bool all = true;
    places_.clear();
    for (const Process& at : processes_) {
      const Status done = step(at);
      if (done.ok()) continue;
      std::fputs(concat(at.where(), ": ", printable(console::without_error_code(done.message())), '\n').c_str(),
                 stderr);
      all = false;
      if (done.is(ErrorKind::needs_peer_secret)) return false;  // the others would refuse it, too
    }
    return all;
  }

  // `chainring up` gives the secrets to the nodes that it adds, and to all at its next start.
  [[nodiscard]] bool tell_up(std::vector<std::string> pairs) const {
    if (!found_.up) return true;
    pairs.insert(pairs.begin(), {"CONFIG", "SET"});
    const Status told = client::ControlSocket::ask(command_.directory, pairs).status();
    if (!told.ok()) std::fputs(concat(told.message(), '\n').c_str(), stderr);
    return told.ok();
  }

  Status accept_both(const Process& at) {
    Status done = set(at, {accepting()});
    if (!command_.of_peers || !done.is(ErrorKind::needs_peer_secret)) return done;
    if (!console::is_at_terminal()) {
      return Status(done.code(), "permission denied; give the present peer-secret in CHAINRING_PEER_SECRET",
                    done.kind());
    }
    const Result<std::string> typed = console::read_secret("Current peer secret");
    if (!typed) return typed.status();
    present_ = *typed;
    return set(at, {accepting()});
  }

  // What makes a process accept the new one and the present one. Where the present one is not known here, the new one
  // is set as the second: a process takes that when it has no peers' secret, or knows the new one already.
  [[nodiscard]] std::vector<std::string> accepting() const {
    if (!present_.empty() && present_ != new_) return {setting_, new_, previous(), present_};
    if (command_.of_peers) return {previous(), new_};
    return {setting_, new_};
  }

  // One CONFIG SET after the other.
  Status set(const Process& at, std::vector<std::vector<std::string>> changes) {
    Result<client::RedisClient> client = connect(at.host, at.port);
    if (!client) return client.status();
    for (std::vector<std::string>& pairs : changes) {
      pairs.insert(pairs.begin(), {"CONFIG", "SET"});
      if (const auto done = client->command(pairs); !done) return done.status();
    }
    note_place(at, *client);
    return {};
  }

  // Notes where the operator has to write the new one for later starts, unless the process has written it itself.
  void note_place(const Process& at, client::RedisClient& client) {
    const auto info = client.command({"INFO", "server"});
    const std::string text = info ? info->text : "";
    const std::string environment = concat(',', client::info_field(text, "chainring_from_environment"), ',');
    const std::string file = client::info_field(text, "config_file");
    if (environment.find(concat(',', setting_, "-file,")) != std::string::npos) {
      places_[concat("the file that ", server::secret_file_variable(*find_setting(setting_)), " names")].push_back(
          at.where());
      return;
    }
    if (environment.find(concat(',', setting_, ',')) != std::string::npos || file.empty()) {
      places_[concat(client::services_folder(), "/secrets.env, as ", environment_name(*find_setting(setting_)))]
          .push_back(at.where());
      return;
    }
    Status written;
    for (int i = 0; i < kRewritesMax; ++i) {
      written = client.command({"CONFIG", "REWRITE"}).status();
      if (!written.is(ErrorKind::still_writing)) break;
      ::nanosleep(&kBetweenRewrites, nullptr);
    }
    if (!written.ok()) places_[concat(file, ", as ", setting_)].push_back(at.where());
  }

  [[nodiscard]] std::string places_text() const {
    if (places_.empty()) return "";
    std::string text = concat("Before any of these processes restarts, write the new ", title_, " to:\n");
    for (const auto& [place, processes] : places_) {
      append_text(text, "  ", place, ": for ", join_with(", ", processes), '\n');
    }
    return text;
  }

  [[nodiscard]] bool may_forget() const {
    if (command_.yes || (command_.of_peers && places_.empty())) return true;
    return console::is_at_terminal() &&
           console::confirm(command_.of_peers
                                ? "Have you updated these files? The old peer secret will stop working."
                                : "Have you updated all clients and files? The old password will stop working.");
  }

  const SecretCommand& command_;
  const client::FoundCluster found_;
  const std::string setting_, title_;
  std::string present_, new_;
  std::vector<Process> processes_;
  std::map<std::string, std::vector<std::string>> places_;  // where the new one has to be written, and for whom
};

// Sends a command. If `found` is refused as the user whose password changes, it logs in with the new `password`.
// Each call opens a new connection, because the operator may take hours between the steps.
Result<client::RedisReply> ask_with_either_password(const SecretCommand& command, const client::FoundCluster& found,
                                                    const std::string& password, const std::vector<std::string>& words,
                                                    Millis timeout) {
  Result<client::RedisReply> reply = client::RingConnection(found.endpoint).command(words, timeout);
  const std::string_view own_name = found.endpoint.user.empty() ? protocol::kDefaultUser : found.endpoint.user;
  if (own_name != command.whose || !reply.status().is(ErrorKind::wrong_password, ErrorKind::no_auth)) return reply;
  client::RedisEndpoint ahead = found.endpoint;
  ahead.password = password;
  Result<client::RedisReply> second = client::RingConnection(ahead).command(words, timeout);
  return second.status().is(ErrorKind::wrong_password) ? reply : second;
}

// For a user that the coordinators keep, this adds the new password, and later removes all others. Each step is one
// ACL SETUSER that can be repeated, so the command can be run again after an interruption. Only the hash of `password`
// leaves the process, unless it is needed to log in.
int change_user_password(const SecretCommand& command, const client::FoundCluster& found, const std::string& password) {
  const auto ask = [&](const std::vector<std::string>& words) {
    return ask_with_either_password(command, found, password, words, kUserChangeTimeout);
  };
  const auto step_failed = [&](const Status& error) {
    return secret_failed(command, concat(explain_at(found, error), "\nrun this command again with the same new value"));
  };
  const std::string name = printable(command.whose), rule = concat('#', protocol::hash_password(password));

  // ACL SETUSER would create a user whose name was mistyped.
  const Result<client::RedisReply> list = ask({"ACL", "LIST"});
  if (!list) return secret_failed(command, explain_at(found, list.status()));
  const auto line = std::ranges::find(list->elements, std::string_view(command.whose),
                                      [](const client::RedisReply& one) { return protocol::name_in_line(one.text); });
  if (line == list->elements.end())
    return secret_failed(command, concat("there is no user ", name, "; ACL USERS lists them"));
  const Result<protocol::User> user = protocol::User::parse(line->text);
  if (!user) return secret_failed(command, concat("this program cannot read the rules of ", name));

  const bool is_first = !user->needs_password();
  if (is_first) {
    console::print_now(
        concat("The user ", name, " has no password yet. Once it is set, clients that do not send it are refused.\n"));
    if (console::is_at_terminal() && !command.yes && !console::confirm("Continue?"))
      return secret_failed(command, "nothing was changed");
  }
  if (const auto added = ask({"ACL", "SETUSER", command.whose, rule}); !added) return step_failed(added.status());
  console::print_now(concat("all processes accept the new password of ", name,
                            user->is_on() ? "" : " as soon as that user is switched on", '\n'));
  if (is_first) return console::kDone;

  const char* const question =
      "Have you updated all clients? The old password will stop working, and the connections that used it are closed.";
  if (!command.yes && !(console::is_at_terminal() && console::confirm(question))) return keep_old_value(command);
  if (const auto alone = ask({"ACL", "SETUSER", command.whose, "resetpass", rule}); !alone) {
    return step_failed(alone.status());
  }
  console::print_now("done: no process accepts the old password any more\n");
  return console::kDone;
}

// The value of requirepass or requirepass-previous that is to be replaced by `value`, in a reply to CONFIG GET.
std::string older_password(const client::RedisReply& settings, const std::string& value) {
  std::string older;
  for (size_t i = 1; i < settings.elements.size(); i += 2) {
    const std::string& one = settings.elements[i].text;
    if (!one.empty() && (older.empty() || older == value)) older = one;
  }
  return older;
}

// CONFIG GET hides requirepass once the coordinators keep the passwords of `default` [default-taken-over].
int change_password(const SecretCommand& command, const client::FoundCluster& found, const std::string& value) {
  if (command.whose != protocol::kDefaultUser) return change_user_password(command, found, value);
  const Result<client::RedisReply> settings = ask_with_either_password(
      command, found, value, {"CONFIG", "GET", "requirepass", "requirepass-previous"}, kSecretReplyTimeout);
  if (!settings) return secret_failed(command, explain_at(found, settings.status()));
  if (settings->elements.empty()) return change_user_password(command, found, value);
  // Another user's own password must not become one of `default`.
  const bool is_default = found.endpoint.user.empty() || found.endpoint.user == protocol::kDefaultUser;
  return SecretChange(command, found, is_default ? found.endpoint.password : older_password(*settings, value), value)
      .run();
}

// Finds a mistyped name before a password is generated or typed.
Status check_user_exists(const SecretCommand& command, const client::FoundCluster& found) {
  if (command.of_peers || command.whose == protocol::kDefaultUser) return {};
  client::RingConnection ring(found.endpoint, found.origin);
  const Result<client::RedisReply> list = ring.command({"ACL", "LIST"});
  // A user who repeats the change of its own password may get in only with the one that it has yet to type.
  if (!list) return command.generate ? ring.explained(list.status()) : Status();
  const auto is_named = [&](const client::RedisReply& line) {
    return protocol::name_in_line(line.text) == command.whose;
  };
  if (std::ranges::any_of(list->elements, is_named)) return {};
  return {ErrorCode::not_found, concat("there is no user ", printable(command.whose), "; ACL USERS lists them")};
}

int run_secret(const SecretCommand& command) {
  const Result<client::FoundCluster> found = client::find_cluster_for_users(command);
  if (!found) return secret_failed(command, found.status().message());
  if (const Status known = check_user_exists(command, *found); !known.ok()) {
    return secret_failed(command, known.message());
  }
  const Result<std::string> value = read_new_value(command);
  if (!value) return secret_failed(command, value.status().message());
  if (!command.of_peers) return change_password(command, *found, *value);
  return SecretChange(command, *found, found->peer_secret, *value).run();
}

void add_secret_options(console::CommandBuilder to, SecretCommand& command) {
  client::add_cluster_options(to, command);
  to.add_flag("--generate", command.generate, "Generate a random value and print it.");
  to.add_flag("--yes", command.yes, "Do not ask for confirmation, and stop accepting the old value at once.");
  to.footer(
      "Type the new value when asked, or pass it as the first line of standard input. All processes then accept\n"
      "both the old and the new value, until you confirm that the old one is no longer needed. If the command is\n"
      "interrupted, run it again with the same new value. See docs/operations/connecting.md.");
}

}  // namespace

console::CommandParser define_password(console::CommandBuilder app) {
  app.description("Change the clients' password, or that of one user, without a restart.");
  const auto command = std::make_shared<SecretCommand>();
  add_secret_options(app, *command);
  app.add_option("USER", command->whose, "The user whose password changes. [default]");
  return console::parser_for(command, run_secret);
}

console::CommandParser define_secret(console::CommandBuilder app) {
  app.description("Change the peer secret without a restart.");
  const auto command = std::make_shared<SecretCommand>();
  add_secret_options(app, *command);
  command->of_peers = true;
  return console::parser_for(command, run_secret);
}

}  // namespace chainring::cli
