#include "cli/commands/users.h"

#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "base/quantity.h"
#include "base/text.h"
#include "cli/users/load_plan.h"
#include "cli/users/users_file.h"
#include "client/find_cluster.h"
#include "client/options.h"
#include "client/ring_connection.h"
#include "console/command_error.h"
#include "console/confirm.h"
#include "console/print.h"
#include "io/whole_file.h"
#include "protocol/users/users.h"

namespace chainring::cli {
namespace {

// `chainring users save` and `chainring users load`.
struct UsersCommand : client::ClusterOptions {
  bool loads = false;
  std::string file;
  bool yes = false;  // do not ask for confirmation
};

int users_failed(std::string_view why) { return console::fail_command("users", why); }

// A symbolic link stays, and a device is never replaced.
Status write_users_file(const std::string& path, std::string_view text) {
  std::error_code error;
  if (!std::filesystem::exists(path, error)) return io::write_file(path, text);
  const std::filesystem::path real = std::filesystem::canonical(path, error);
  if (error || !std::filesystem::is_regular_file(real, error)) {
    return {ErrorCode::invalid_argument, concat(path, " is not a regular file")};
  }
  return io::write_file(real.string(), text);
}

// Returns the lines of ACL LIST. The line of `default` is left out while requirepass is its password
// [default-taken-over]: loading that line later would bring back an old password, or none at all.
//
// In the order below, a `default` that is taken over between the two questions is listed with its new line.
Result<std::vector<std::string>> ask_user_lines(client::RingConnection& ring) {
  const Result<client::RedisReply> setting = ring.command({"CONFIG", "GET", "requirepass"});
  if (!setting) return setting.status();
  const bool is_taken_over = setting->elements.empty();
  Result<client::RedisReply> list = ring.command({"ACL", "LIST"});
  if (!list) return list.status();
  std::vector<std::string> lines;
  for (client::RedisReply& line : list->elements) {
    if (is_taken_over || protocol::name_in_line(line.text) != protocol::kDefaultUser)
      lines.push_back(std::move(line.text));
  }
  return lines;
}

int save_users(const UsersCommand& command, const std::vector<std::string>& lines) {
  const std::string text = users_file_text(lines);
  if (command.file == "-") {
    console::print_now(text);
    return console::kDone;
  }
  if (const Status written = write_users_file(command.file, text); !written.ok())
    return users_failed(written.message());
  console::print_now(concat("saved ", quantity_text(lines.size(), "user"), " to ", command.file, '\n'));
  if (protocol::count_users(lines) > lines.size())
    console::print_now("The file has no line for default, because the setting requirepass still defines that user.\n");
  return console::kDone;
}

Result<UsersFile> wanted_users(const UsersCommand& command, client::RingConnection& ring) {
  Result<std::string> bytes = io::read_file(command.file, kUsersFileBytesMax);
  if (!bytes) return bytes.status();
  if (bytes->size() > kUsersFileBytesMax)
    return {ErrorCode::invalid_argument, concat(command.file, " is longer than ", kUsersFileBytesMax >> 20, " MiB")};
  const Result<client::RedisReply> setting = ring.command({"CONFIG", "GET", "acl-pubsub-default"});
  if (!setting) return ring.explained(setting.status());
  const bool has_all = !setting->elements.empty() && setting->elements.back().text == "allchannels";
  return parse_users_file(*std::move(bytes), command.file,
                          has_all ? protocol::NewChannels::all : protocol::NewChannels::none);
}

int load_users(const UsersCommand& command, const std::vector<std::string>& lines, client::RingConnection& ring) {
  const Result<UsersFile> file = wanted_users(command, ring);
  if (!file) return users_failed(concat(file.status().message(), "\nnothing was changed"));
  std::vector<protocol::User> present;
  for (const std::string& line : lines) {
    Result<protocol::User> user = protocol::User::parse(line);
    present.push_back(user ? *std::move(user) : protocol::User(std::string(protocol::name_in_line(line))));
  }
  for (const std::string& note : file->notes) console::print_now(concat(note, '\n'));
  const LoadPlan plan = plan_load(present, file->users);
  if (plan.changes.empty()) {
    console::print_now(file->users.empty() ? "nothing to do: the file has no users\n"
                                           : "nothing to do: the cluster has the users of this file\n");
    return console::kDone;
  }
  if (file->users.empty()) {
    return users_failed(concat(command.file, " has no `user` line, so nothing was changed; ACL DELUSER deletes users"));
  }
  console::print_now(to_text(plan));
  if (!command.yes && !console::confirm("Make these changes?")) return users_failed("nothing was changed");
  std::vector<std::string> words = {"ACL", "REPLACE"};
  for (const protocol::User& user : file->users) words.push_back(user.line());
  if (const Status done = ring.command(words, kUserChangeTimeout).status(); !done.ok()) {
    const bool is_open = done.code() == ErrorCode::outcome_unknown;
    return users_failed(concat(ring.explain(done), is_open ? "\neither all changes were made or none; `chainring "
                                                             "users load` shows what is left to do"
                                                           : "\nnothing was changed"));
  }
  console::print_now(concat("loaded ", quantity_text(file->users.size(), "user"), '\n'));
  return console::kDone;
}

int run_users(const UsersCommand& command) {
  const Result<client::FoundCluster> found = client::find_cluster_for_users(command);
  if (!found) return users_failed(found.status().message());
  client::RingConnection ring(found->endpoint, found->origin);
  const Result<std::vector<std::string>> lines = ask_user_lines(ring);
  if (!lines) return users_failed(ring.explain(lines.status()));
  return command.loads ? load_users(command, *lines, ring) : save_users(command, *lines);
}

}  // namespace

console::CommandParser define_users(console::CommandBuilder app) {
  app.description("Save the users to a file, or load them from one.");
  const auto command = std::make_shared<UsersCommand>();
  app.require_subcommand(1, 1);
  app.fallthrough();  // options may also follow the verb
  client::add_cluster_options(app, *command);
  app.footer("An export has no users, so save them with this command. See docs/operations/security.md.");

  console::CommandBuilder save =
      app.add_subcommand("save", "Write all users to a file, with the hashes of their passwords.");
  save.fallthrough();
  save.add_option("FILE", command->file, "The file to write, or - for standard output. Only its owner can read it.")
      .type_name("FILE")
      .required();
  save.footer("The user default is left out for as long as requirepass is its password.");

  console::CommandBuilder load = app.add_subcommand("load", "Replace all users by those in a file.");
  load.fallthrough().callback([command] { command->loads = true; });
  load.add_option("FILE", command->file, "An ACL file, a redis.conf with user lines, or the output of ACL LIST.")
      .type_name("FILE")
      .required();
  load.add_flag("--yes", command->yes, "Do not ask for confirmation.");
  load.footer(
      "The command first shows who would be new, gone or changed. It then makes all changes, or none. If the file\n"
      "has no line for the user default, that user stays as it is.");
  return console::parser_for(command, run_users);
}

}  // namespace chainring::cli
