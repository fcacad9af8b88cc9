#include "cli/commands/upgrade.h"

#include <unistd.h>

#include <algorithm>
#include <cstring>

#include "base/release.h"
#include "base/text.h"
#include "base/utf8.h"
#include "client/options.h"
#include "client/ring_connection.h"
#include "console/command_error.h"
#include "console/confirm.h"
#include "console/interrupt.h"
#include "console/print.h"
#include "coordinator/report/status_text.h"
#include "io/real_clock.h"

namespace chainring::cli {
namespace {

constexpr Micros kFinishWithin = 30 * kMicrosPerSecond;
constexpr Micros kFinishAsksEvery = kMicrosPerSecond / 4;

struct UpgradeCommand : client::ClusterOptions {
  bool finishes = false;
  bool yes = false;
};

// Says what to do if this program is newer than some process of the cluster, and is empty otherwise
// [installed-is-not-finished].
std::string only_installed(const coordinator::UpgradeReport& upgrade) {
  const std::string own(kChainringVersion);
  const auto older = std::ranges::find_if(upgrade.releases, [&](const auto& running) {
    return running.wire_version < kWireVersion || ::strverscmp(running.release.c_str(), own.c_str()) < 0;
  });
  if (older == upgrade.releases.end()) return {};
  const bool can_roll = older->wire_version >= oldest_spoken(kWireVersion);
  return concat("release ", own, " is installed here, but the cluster still runs ", printable(older->release),
                "\nNext: install it on all hosts, and run chainring restart",
                can_roll ? " --rolling" : ", which is an outage",
                "; under chainring up, stop up and start it again; then run chainring upgrade finish");
}

// The request changes nothing the second time, so it is also repeated when its outcome is unknown.
Status finish_upgrade(client::RingConnection& ring) {
  console::Interrupts interrupts;
  const Micros end = io::read_mono() + kFinishWithin;
  for (;;) {
    Status status = ring.ask({"UPGRADE", "FINISH"}).status();
    const bool is_final =
        status.ok() || (status.code() == ErrorCode::invalid_argument && !status.is(ErrorKind::try_again));
    if (is_final || io::read_mono() >= end || !interrupts.wait(kFinishAsksEvery)) return status;
  }
}

int run_upgrade(const UpgradeCommand& command) {
  const auto fail = [](std::string_view why) { return console::fail_command("upgrade", why); };
  const Result<client::FoundCluster> found = client::find_cluster(command);
  if (!found) return fail(found.status().message());
  client::RingConnection ring(found->endpoint, found->origin);
  const Result<client::StatusReport> report = ring.status();
  if (!report) return fail(ring.explain(report.status()));
  if (!report->upgrade) {
    return fail(
        "the cluster runs a release before 0.3.0, which has no rolling upgrade. Install the new release on all hosts, "
        "and run `chainring restart`");
  }
  const coordinator::UpgradeReport& upgrade = *report->upgrade;
  const std::string installed = only_installed(upgrade);
  if (command.finishes && !upgrade.is_under_way() && !installed.empty()) return fail(installed);
  if (!command.finishes || !upgrade.is_under_way()) {
    console::print_now(upgrade_text(upgrade));
    return console::kDone;
  }
  if (upgrade.state != client::UpgradeState::ready)
    return fail(printable(upgrade.text) + "\nNext: " + printable(upgrade.next));
  // The word `finish` is consent enough in a script.
  if (!command.yes && ::isatty(STDIN_FILENO) == 1 &&
      !console::confirm("The previous release cannot be put back afterwards. Finish the upgrade?"))
    return fail("nothing was done");
  if (const Status finished = finish_upgrade(ring); !finished.ok()) return fail(ring.explain(finished));
  if (!installed.empty()) return fail(concat("only the earlier upgrade is finished: ", installed));
  console::print_now("the upgrade is finished, and the previous release can no longer be put back\n");
  return console::kDone;
}

}  // namespace

std::string upgrade_text(const coordinator::UpgradeReport& upgrade) {
  std::string text = concat(releases_text(upgrade, true), "wire version: ", upgrade.wire_version, '\n');
  if (!upgrade.unheard.empty()) append_text(text, "not heard: ", printable(join_with(", ", upgrade.unheard)), '\n');
  if (upgrade.is_under_way()) return concat(text, "The upgrade is unfinished. Next: ", printable(upgrade.next), ".\n");
  if (const std::string installed = only_installed(upgrade); !installed.empty()) return concat(text, installed, '\n');
  return concat(text,
                "There is no upgrade to finish. To begin one, install the next release on all hosts, and run chainring "
                "restart --rolling.\n");
}

console::CommandParser define_upgrade(console::CommandBuilder app) {
  app.description("Show which process runs which release, and what to do next.");
  const auto command = std::make_shared<UpgradeCommand>();
  client::add_cluster_options(app, *command);
  app.add_flag("--yes", command->yes, "With finish: do not ask for confirmation at a terminal.");
  app.add_subcommand("finish", "Switch the cluster to the new release for good. This cannot be undone.")
      .fallthrough()
      .callback([command] { command->finishes = true; });
  app.footer(
      "Until `finish`, the previous release can be put back on any host, and new features are refused. `finish` fails\n"
      "while some process lacks the new release. See docs/operations/upgrade.md.\n"
      "Exit status: 0 on success, 1 after an error or a refusal, 2 for a usage error.");
  return console::parser_for(command, run_upgrade);
}

}  // namespace chainring::cli
