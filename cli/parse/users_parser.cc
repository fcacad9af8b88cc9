#include "cli/parse/users_parser.h"

#include "cli/parse/common_options.h"

namespace chainring::cli {

UsersParser::UsersParser(CommandBuilder app) {
  app.require_subcommand(1, 1);
  app.fallthrough();  // options may also follow the verb
  add_cluster_options(app, command_);
  app.footer("An export has no users, so save them with this command. See docs/operations/security.md.");

  CommandBuilder save = app.add_subcommand("save", "Write all users to a file, with the hashes of their passwords.");
  save.fallthrough();
  save.add_option("FILE", command_.file, "The file to write, or - for standard output. Only its owner can read it.")
      .type_name("FILE")
      .required();
  save.footer("The user default is left out for as long as requirepass is its password.");

  CommandBuilder load = app.add_subcommand("load", "Replace all users by those in a file.");
  load.fallthrough().callback([this] { command_.loads = true; });
  load.add_option("FILE", command_.file, "An ACL file, a redis.conf with user lines, or the output of ACL LIST.")
      .type_name("FILE")
      .required();
  load.add_flag("--yes", command_.yes, "Do not ask for confirmation.");
  load.footer(
      "The command first shows who would be new, gone or changed. It then makes all changes, or none. If the file\n"
      "has no line for the user default, that user stays as it is.");
}

}  // namespace chainring::cli
