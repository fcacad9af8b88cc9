#include "cli/commands/serve_empty.h"

#include "base/text.h"
#include "cli/cluster/lost_report.h"
#include "cli/cluster/ring_connection.h"
#include "cli/command_error.h"
#include "cli/console/confirm.h"
#include "cli/console/phrases.h"
#include "cli/console/print.h"

namespace chainring::cli {
namespace {

int serve_empty_failed(std::string_view why) { return fail_command("serve-empty", why); }

std::string consequences(const SlotsToEmpty& given) {
  std::string text;
  if (given.saved > 0)
    append_text(text, "\n", quantity_text(given.saved, "slot"), " will be loaded from disk, without losing keys.\n");
  if (given.saved == given.count) return text;
  return concat(text, "\n", quantity_text(given.count - given.saved, "slot"),
                " will be served again, EMPTY: ", given.saved > 0 ? "the unsaved ones among " : "",
                join_with(" ", given.slots),
                "\nTheir keys are then lost permanently, even if one of these nodes comes back.\n");
}

}  // namespace

int run_serve_empty(const ServeEmptyCommand& command) {
  const Result<FoundCluster> found = find_cluster(command);
  if (!found) return serve_empty_failed(found.status().message());
  RingConnection ring(found->endpoint, found->origin);
  const Result<std::string> json = ring.ask({"LOST"});
  if (!json) return serve_empty_failed(ring.explain(json.status()));
  const Result<LostReport> report = parse_lost(*json);
  if (!report) return serve_empty_failed(report.status().message());
  if (report->slots == 0) {
    print_now("nothing is lost: every slot has a running node\n");
    return kDone;
  }
  print_now(to_text(*report));
  if (const std::string_view unknown = first_unknown_name(command.gone, *report); !unknown.empty()) {
    return serve_empty_failed(concat("--gone ", unknown, ": no node of this name held any of these slots"));
  }
  const SlotsToEmpty given = slots_to_empty(*report, command.gone);
  if (given.count == 0) {
    return serve_empty_failed(
        "the absent nodes may still come back with their data. Wait for them, or restart them under their old names, "
        "which tells the cluster that the old processes are gone. If a node will never run again, name it with --gone "
        "NAME");
  }
  print_now(consequences(given));
  const int64_t emptied = given.count - given.saved;
  if (!command.yes && !confirm(emptied > 0 ? "Serve them empty?" : "Continue without these nodes?"))
    return serve_empty_failed("nothing was done");
  std::vector<std::string> words{"SERVE-EMPTY"};
  words.insert(words.end(), given.slots.begin(), given.slots.end());
  if (!command.gone.empty()) words.push_back("GONE");
  words.insert(words.end(), command.gone.begin(), command.gone.end());
  const Result<std::string> answer = ring.ask(words);
  if (!answer) return serve_empty_failed(ring.explain(answer.status()));
  print_now(concat(
      emptied > 0 ? concat(quantity_text(emptied, "slot"), " will start empty") : "the saved slots are being loaded",
      "; `chainring status` shows when they are served\n"));
  return kDone;
}

}  // namespace chainring::cli
