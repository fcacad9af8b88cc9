#include "cli/commands/status.h"

#include <cstdio>

#include "base/text.h"
#include "client/coordinator_survey.h"
#include "client/options.h"
#include "client/ring_connection.h"
#include "client/status_report.h"
#include "client/up_advice.h"
#include "console/interrupt.h"
#include "console/print.h"

namespace chainring::cli {
namespace {

Result<std::string> describe(const StatusCommand& command, client::RingConnection& ring) {
  Result<std::string> json = ring.ask({"STATUS", "JSON"});
  if (!json) return json;
  if (command.json) return concat(*json, '\n');
  const Result<client::StatusReport> report = client::parse_status(*json);
  if (!report) return report.status();
  return command.directory_given ? client::with_up_directory(to_text(*report), command.directory) : to_text(*report);
}

// When no coordinator leads, each of them is asked by itself.
std::string error_text(const client::RedisEndpoint& asked, const client::RingConnection& ring, const Status& status) {
  // The hint for a missing right depends on who has logged in.
  const std::string why = status.is(ErrorKind::no_permission) ? ring.explain(status) : client::explain_error(status);
  std::string text = concat("no status from ", ring.where(), ": ", why, '\n');
  if (status.code() == ErrorCode::invalid_argument) return text;
  return concat(text, client::survey_coordinators(asked));
}

int watch(const StatusCommand& command, const client::RedisEndpoint& asked, client::RingConnection& ring) {
  console::Interrupts interrupts;
  do {
    const Result<std::string> text = describe(command, ring);
    const std::string shown = text ? *text : error_text(asked, ring, text.status());
    std::fputs(concat(command.json ? "" : console::kHomeAndClear, shown).c_str(), stdout);
    if (std::fflush(stdout) != 0) return console::kFailed;  // the reader of a pipe has ended
  } while (interrupts.wait(kMicrosPerSecond));
  return console::kDone;
}

int run_status(const StatusCommand& command) {
  const Result<client::FoundCluster> cluster = client::find_cluster(command);
  if (!cluster) {
    std::fputs(concat("chainring: ", cluster.status().message(), '\n').c_str(), stderr);
    return console::kFailed;
  }
  client::RingConnection ring(cluster->endpoint, cluster->origin);
  if (command.watch) return watch(command, cluster->endpoint, ring);
  const Result<std::string> text = describe(command, ring);
  if (!text) {
    std::fputs(concat("chainring: ", error_text(cluster->endpoint, ring, text.status())).c_str(), stderr);
    return console::kFailed;
  }
  std::fputs(text->c_str(), stdout);
  return console::kDone;
}

}  // namespace

console::CommandParser define_status(console::CommandBuilder app) {
  app.description("Show the state of the processes and slots, and any problems.");
  const auto command = std::make_shared<StatusCommand>();
  client::add_cluster_options(app, *command);
  app.add_flag("--json", command->json, "Print JSON instead of tables (see docs/status.md).");
  app.add_flag("--watch", command->watch, "Refresh every second, until Ctrl-C.");
  return console::parser_for(command, run_status);
}

}  // namespace chainring::cli
