#include "transfer/standby/standby.h"

#include "base/quantity.h"
#include "base/text.h"
#include "console/command_error.h"
#include "console/confirm.h"
#include "console/print.h"
#include "transfer/router_client.h"
#include "transfer/standby/follower.h"
#include "transfer/standby/note.h"

namespace chainring::transfer {
namespace {

struct StandbyCommand : FollowCommand {
  bool accepts = false;
  bool yes = false;
};

// The agreement counts only for the history that the follower has refused, and not for a later loss.
Status accept_source(const StandbyCommand& command) {
  Result<ImportTarget> cluster = as_follower(connect_to_router(command));
  const Result<StandbyNote> note = cluster ? read_note(cluster->router()) : cluster.status();
  if (!note) return note.status();
  if (note->offered.empty())
    return {ErrorCode::not_found, "the standby has refused no source; `chainring status` shows what it does"};
  const Result<uint64_t> keys = cluster->key_count();
  if (!keys) return keys.status();
  const std::string question = concat("Replace the ", quantity_text(*keys - std::min<uint64_t>(*keys, 1), "key"),
                                      " of this cluster with what its source has now?");
  if (!command.yes && !console::confirm(question)) return {ErrorCode::unavailable, "nothing was changed"};
  StandbyNote next = *note;
  next.accepted = note->offered;
  if (Status noted = replace_note(cluster->router(), *note, next); !noted.ok()) return noted;
  console::print_now("the standby takes a full copy, and keeps its keys until that has arrived\n");
  return {};
}

int run_standby(const StandbyCommand& command) {
  const Status status = command.accepts ? accept_source(command) : follow_as_standby(command);
  return status.ok() ? console::kDone : console::fail_command("standby", status.message());
}

}  // namespace

console::CommandParser define_standby(console::CommandBuilder app) {
  app.description("Follow the cluster that the setting standby-of names, or accept a source that has lost data.");
  const auto command = std::make_shared<StandbyCommand>();
  add_site_options(app, *command);
  app.require_subcommand(1, 1);
  console::CommandBuilder follow =
      app.add_subcommand("follow", "Run a follower until it is stopped. `chainring host` does this by itself.")
          .fallthrough();
  follow.add_option("SPOOL", command->spool, "A folder for this follower alone, with room for one backup.")
      .type_name("DIR")
      .required();
  follow.add_flag("--exit-idle", command->exits_idle, "Exit when the cluster follows no other.");
  app.add_subcommand("accept", "Let the standby replace its keys with those of a source that it has refused.")
      .fallthrough()
      .callback([command] { command->accepts = true; })
      .add_flag("--yes", command->yes, "Do not ask.");
  app.footer(
      "Several followers may run, and one of them works. They log in at the source as masteruser, with the password "
      "in\n"
      "$CHAINRING_MASTERAUTH, or else as they do at their own cluster. See docs/operations/standby.md.");
  return console::parser_for(command, run_standby);
}

}  // namespace chainring::transfer
