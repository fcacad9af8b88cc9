#include "cli/commands/status.h"

#include <cstdio>

#include "base/text.h"
#include "cli/cluster/coordinator_survey.h"
#include "cli/cluster/options.h"
#include "cli/cluster/ring_connection.h"
#include "cli/cluster/status_report.h"
#include "cli/console/interrupt.h"

namespace chainring::cli {
namespace {

constexpr char kHomeAndClear[] = "\x1b[H\x1b[J";

Result<std::string> describe(const StatusCommand& command, RingConnection& ring) {
  Result<std::string> json = ring.ask({"STATUS", "JSON"});
  if (!json) return json;
  if (command.json) return concat(*json, '\n');
  const Result<StatusReport> report = parse_status(*json);
  if (!report) return report.status();
  return to_text(*report);
}

// When no coordinator leads, each of them is asked by itself.
std::string error_text(const RedisEndpoint& asked, const RingConnection& ring, const Status& status) {
  // The hint for a missing right depends on who has logged in.
  const std::string why = status.is(ErrorKind::no_permission) ? ring.explain(status) : explain_error(status);
  std::string text = concat("no status from ", ring.where(), ": ", why, '\n');
  if (status.code() == ErrorCode::invalid_argument) return text;
  return concat(text, survey_coordinators(asked));
}

int watch(const StatusCommand& command, const RedisEndpoint& asked, RingConnection& ring) {
  Interrupts interrupts;
  do {
    const Result<std::string> text = describe(command, ring);
    const std::string shown = text ? *text : error_text(asked, ring, text.status());
    std::fputs(concat(command.json ? "" : kHomeAndClear, shown).c_str(), stdout);
    if (std::fflush(stdout) != 0) return kFailed;  // the reader of a pipe has ended
  } while (interrupts.wait(kMicrosPerSecond));
  return kDone;
}

}  // namespace

int run_status(const StatusCommand& command) {
  const Result<FoundCluster> cluster = find_cluster(command);
  if (!cluster) {
    std::fputs(concat("chainring: ", cluster.status().message(), '\n').c_str(), stderr);
    return kFailed;
  }
  const FoundCluster& found = *cluster;
  RingConnection ring(found.endpoint, found.origin);
  if (command.watch) return watch(command, found.endpoint, ring);
  const Result<std::string> text = describe(command, ring);
  if (!text) {
    std::fputs(concat("chainring: ", error_text(found.endpoint, ring, text.status())).c_str(), stderr);
    return kFailed;
  }
  std::fputs(text->c_str(), stdout);
  return kDone;
}

CommandParser define_status(CommandBuilder app) {
  app.description("Show the state of the processes and slots, and any problems.");
  const auto command = std::make_shared<StatusCommand>();
  add_cluster_options(app, *command);
  app.add_flag("--json", command->json, "Print JSON instead of tables (see docs/status.md).");
  app.add_flag("--watch", command->watch, "Refresh every second, until Ctrl-C.");
  return parser_for(command, run_status);
}

}  // namespace chainring::cli
