#include "cli/commands/user_password.h"

#include <algorithm>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/users/cluster_users.h"
#include "console/command_error.h"
#include "console/confirm.h"
#include "console/print.h"
#include "console/secret_input.h"
#include "protocol/users/users.h"

namespace chainring::cli {
namespace {

int password_failed(std::string_view why) { return console::fail_command("password", why); }

}  // namespace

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

int change_user_password(const SecretCommand& command, const client::FoundCluster& found, const std::string& password) {
  const auto ask = [&](const std::vector<std::string>& words) {
    return ask_with_either_password(command, found, password, words, kUserChangeTimeout);
  };
  const auto explain = [&](const Status& error) {
    return client::RingConnection(found.endpoint, found.origin).explain(error);
  };
  const auto step_failed = [&](const Status& error) {
    return password_failed(concat(explain(error), "\nrun this command again with the same new value"));
  };
  const std::string name = printable(command.whose), rule = concat('#', protocol::hash_password(password));

  // ACL SETUSER would create a user whose name was mistyped.
  const Result<client::RedisReply> list = ask({"ACL", "LIST"});
  if (!list) return password_failed(explain(list.status()));
  const auto line = std::ranges::find(list->elements, std::string_view(command.whose),
                                      [](const client::RedisReply& one) { return protocol::name_in_line(one.text); });
  if (line == list->elements.end()) return password_failed(concat("there is no user ", name, "; ACL USERS lists them"));
  const Result<protocol::User> user = protocol::User::parse(line->text);
  if (!user) return password_failed(concat("this program cannot read the rules of ", name));

  const bool is_first = !user->needs_password();
  if (is_first) {
    console::print_now(
        concat("The user ", name, " has no password yet. Once it is set, clients that do not send it are refused.\n"));
    if (console::is_at_terminal() && !command.yes && !console::confirm("Continue?"))
      return password_failed("nothing was changed");
  }
  if (const auto added = ask({"ACL", "SETUSER", command.whose, rule}); !added) return step_failed(added.status());
  console::print_now(concat("all processes accept the new password of ", name,
                            user->is_on() ? "" : " as soon as that user is switched on", '\n'));
  if (is_first) return console::kDone;

  const char* const question =
      "Have you updated all clients? The old password will stop working, and the connections that used it are closed.";
  if (!command.yes && !(console::is_at_terminal() && console::confirm(question))) {
    console::print_now(
        "The old password is still accepted. To drop it, run this command again with --yes and enter the same new "
        "value.\n");
    return console::kDone;
  }
  if (const auto alone = ask({"ACL", "SETUSER", command.whose, "resetpass", rule}); !alone) {
    return step_failed(alone.status());
  }
  console::print_now("done: no process accepts the old password any more\n");
  return console::kDone;
}

}  // namespace chainring::cli
