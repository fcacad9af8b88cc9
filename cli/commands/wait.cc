#include "cli/commands/wait.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/ids.h"
#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"
#include "client/options.h"
#include "client/ring_connection.h"
#include "console/command_error.h"
#include "console/interrupt.h"
#include "console/print.h"
#include "console/progress_display.h"
#include "coordinator/report/progress.h"
#include "coordinator/report/settled.h"
#include "coordinator/report/sharding.h"
#include "io/real_clock.h"

namespace chainring::cli {
namespace {

struct WaitCommand : client::ClusterOptions {
  int nodes = 0;                // that the ring must have; 0: any number
  int64_t timeout_seconds = 0;  // 0: no limit
};

constexpr Micros kWaitAsksEvery = kMicrosPerSecond / 4;

std::string settled_text(const client::StatusReport& status, const client::StatusReport::Scaling& scaling) {
  size_t copies = SIZE_MAX;
  for (const client::StatusReport::Range& range : status.ranges) copies = std::min(copies, range.chain.size());
  return concat("the ring has ", quantity_text(scaling.nodes, "node"), ", every slot has ",
                quantity_text(copies, "copy", "copies"), ", and no move is due\n",
                status.home ? coordinator::home_text(*status.home) : "",
                status.home && status.sharding ? coordinator::costs_of_spreading() : "");
}

class Wait {
 public:
  explicit Wait(const WaitCommand& command) : command_(command) {}

  int run() {
    const Micros end = command_.timeout_seconds == 0 ? kNever : began_at_ + command_.timeout_seconds * kMicrosPerSecond;
    do {
      if (const std::optional<int> exit_status = look(end)) return *exit_status;
      const Micros now = io::read_mono();
      if (now >= end) return fail(concat("gave up after ", command_.timeout_seconds, " s: ", reason_));
      display_.show(concat("waiting: ", reason_), now);
    } while (interrupts_.wait(kWaitAsksEvery));
    return fail(concat("interrupted: ", reason_));
  }

 private:
  // Asks the cluster once. Returns the exit status, or sets reason_.
  std::optional<int> look(Micros end) {
    if (!ring_) {
      Result<client::FoundCluster> found = client::find_cluster(command_);
      if (!found) {
        if (found.status().code() == ErrorCode::invalid_argument) return fail(found.status().message());
        reason_ = found.status().message();
        return std::nullopt;
      }
      ring_.emplace(std::move(found->endpoint), std::move(found->origin));
    }
    // The status can have megabytes, so it is not asked for while slots are moving.
    const Result<client::ReshardReport> moves = ask(*ring_, {"RING", "RESHARD"}, end, client::parse_reshard);
    if (!moves) return on_error(*ring_, moves.status());
    const Micros asked_at = io::read_mono();
    if (moves->state == client::ReshardState::moving) {
      reason_ = progress_line(moves->change.empty() ? "repair" : printable(moves->change), *moves);
      return std::nullopt;
    }
    const Result<client::StatusReport> status = ask(*ring_, {"RING", "STATUS", "JSON"}, end, client::parse_status);
    if (!status) return on_error(*ring_, status.status());
    if (!status->scaling) return fail("the coordinators are of an earlier release; use `chainring reshard status`");
    reason_ = reason_to_wait(*status, command_.nodes, asked_at - began_at_);
    if (!reason_.empty()) return std::nullopt;
    display_.end();
    if (const std::string& trouble = status->scaling->count_trouble; !trouble.empty())
      console::print_error("wait", printable(trouble));
    console::print_now(settled_text(*status, *status->scaling));
    return console::kDone;
  }

  template <class Report>
  static Result<Report> ask(client::RingConnection& ring, const std::vector<std::string>& words, Micros end,
                            Result<Report> (*parse)(std::string_view)) {
    const Millis left = (end - io::read_mono()) / kMicrosPerMilli;
    const Millis timeout = std::clamp(left, Millis{kMillisPerSecond}, client::RingConnection::kReplyTimeout);
    return client::parsed(ring.command(words, timeout), parse);
  }

  // A refusal, such as for a wrong password, does not go away by itself. After any other error the cluster is looked
  // for again, because it may start at another address.
  std::optional<int> on_error(const client::RingConnection& ring, const Status& error) {
    const std::string explanation = ring.explain(error);
    if (error.code() == ErrorCode::invalid_argument) return fail(explanation);
    reason_ = explanation.substr(0, explanation.find('\n'));
    ring_.reset();
    return std::nullopt;
  }

  int fail(std::string_view text) {
    display_.end();
    return console::fail_command("wait", text);
  }

  const WaitCommand& command_;
  const Micros began_at_ = io::read_mono();
  console::Interrupts interrupts_;
  console::ProgressDisplay display_{console::ProgressDisplay::Start::delayed};
  std::optional<client::RingConnection> ring_;
  std::string reason_;
};

int run_wait(const WaitCommand& command) { return Wait(command).run(); }

}  // namespace

std::string reason_to_wait(const client::StatusReport& status, int nodes, Micros waited) {
  if (!status.scaling) return "the status does not say whether nodes are to join or to leave";
  const client::StatusReport::Scaling& scaling = *status.scaling;
  if (std::string why = coordinator::why_unsettled(status); !why.empty()) return why;
  if (status.keys_moving) return "keys are moving to other slots";
  if (nodes != 0 && scaling.nodes != nodes) {
    return concat("the ring has ", quantity_text(scaling.nodes, "node"), " instead of ", nodes,
                  scaling.wanted ? concat(", and the leader's count file says ", *scaling.wanted) : "",
                  scaling.count_trouble.empty() ? "" : concat(", and ", printable(scaling.count_trouble)));
  }
  // The leader has made the status after the request was sent, so what is younger than `waited` is from after the
  // start.
  const Millis waited_ms = waited / kMicrosPerMilli;
  if (scaling.count_age_ms.value_or(0) > waited_ms) return "the leader has not read the count file again yet";
  if (scaling.heard_age_ms > waited_ms) return "the leader has not heard from all nodes again yet";
  return {};
}

console::CommandParser define_wait(console::CommandBuilder app) {
  app.description("Wait until every slot has all its copies and no move is due.");
  const auto command = std::make_shared<WaitCommand>();
  client::add_cluster_options(app, *command);
  app.add_option("--nodes", command->nodes, "Also wait until the ring has exactly this number of nodes.")
      .type_name("N")
      .range(1, INT32_MAX);
  app.add_option("--timeout", command->timeout_seconds, "Give up after this time. [no limit]")
      .type_name("SECONDS")
      .range(1, INT32_MAX);
  app.footer(
      "It also waits for a cluster that is not running yet, for absent nodes of the ring, and for nodes that are to\n"
      "join or to leave by themselves. After lowering the count in node-count-file, give the new count with "
      "--nodes,\n"
      "because the file may reach the coordinators late. See docs/operations/resharding.md.\n"
      "Exit status: 0 when all copies are there, 1 after a timeout, a signal or a refusal, 2 for a usage error.");
  return console::parser_for(command, run_wait);
}

}  // namespace chainring::cli
