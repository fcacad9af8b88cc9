#include "cli/commands/restart.h"

#include <list>
#include <map>
#include <thread>

#include "base/ids.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cli/commands/restart_progress.h"
#include "cli/commands/upgrade.h"
#include "client/coordinator_survey.h"
#include "client/options.h"
#include "client/ring_connection.h"
#include "console/command_error.h"
#include "console/confirm.h"
#include "console/interrupt.h"
#include "console/print.h"
#include "console/progress_display.h"
#include "coordinator/report/settled.h"
#include "io/real_clock.h"

namespace chainring::cli {
namespace {

constexpr Millis kSavingTimeout = 3600 * kMillisPerSecond;
constexpr int kRestartTriesMax = 5;
constexpr Millis kProcessInfoTimeout = 1000;
constexpr Micros kRestartPollInterval = 100 * kMicrosPerMilli;

int restart_failed(std::string_view why) { return console::fail_command("restart", why); }

class Restart {
 public:
  Restart(const RestartCommand& command, const client::FoundCluster& found) : command_(command), found_(found) {
    rings_.emplace_back(found.endpoint, found.origin);
  }

  int run() {
    client::RingConnection& ring = rings_.front();
    const Result<client::StatusReport> before = with_leader([&] { return ring.status(); });
    if (!before) return restart_failed(ring.explain(before.status()));
    // The given router may come back with another wire version than the coordinators, so these are asked too.
    for (const client::StatusReport::Coordinator& one : before->coordinators)
      rings_.emplace_back(found_.endpoint.at(one.host, one.port));
    if (command_.rolling) return roll(*before);
    remember(*before);
    console::print_now(concat("These processes will exit, and their service managers have to start them again: ",
                              printable(titles_of(services_)),
                              ".\nThe cluster serves no client while the nodes save and load their data.\n"));
    if (!command_.yes && !console::confirm("Restart the whole cluster?")) return restart_failed("nothing was done");
    const Micros began_at = io::read_mono();
    console::print_now("the nodes are saving their slots\n");
    const Result<client::RedisReply> answer =
        with_leader([&] { return ring.command({"RING", "SHUTDOWN", "RESTART"}, kSavingTimeout); });
    if (answer) {
      console::print_now("all slots are saved, and the processes are exiting\n");
    } else if (answer.status().code() == ErrorCode::outcome_unknown) {
      console::print_now("the reply was lost; waiting to see whether the processes restart\n");
    } else if (answer.status().is(ErrorKind::wrong_arity)) {
      return restart_failed(
          "the running release does not have this command, so nothing was done; stop and start the processes as "
          "docs/operations/upgrade.md describes");
    } else {
      return restart_failed(concat(ring.explain(answer.status()), "\nno process was asked to exit"));
    }
    return await_return(began_at);
  }

 private:
  // Repeats a request that was not executed, because the leader may change at any time.
  template <class Ask>
  std::invoke_result_t<Ask> with_leader(const Ask& ask) {
    for (int tries = 1;; ++tries) {
      std::invoke_result_t<Ask> answer = ask();
      const bool may_work = !answer && answer.status().code() == ErrorCode::unavailable;
      if (!may_work || !rings_.front().has_connected() || tries == kRestartTriesMax) return answer;
      std::this_thread::sleep_for(std::chrono::seconds(1));
    }
  }

  static std::string titles_of(const std::vector<RunningService>& services) {
    std::vector<std::string_view> titles;
    titles.reserve(services.size());
    for (const RunningService& service : services) titles.push_back(service.title);
    return join_with(", ", titles);
  }

  void remember(const client::StatusReport& before) {
    services_ = running_services(before);
    for (const RunningService& service : services_) {
      if (const Result<ProcessInfo> info = ask_process(service)) old_run_ids_[service.title] = info->run_id;
    }
  }

  [[nodiscard]] Result<ProcessInfo> ask_process(const RunningService& service) const {
    Result<client::RedisClient> client =
        client::RedisClient::connect(found_.endpoint.at(service.host, service.port), kProcessInfoTimeout);
    if (!client) return client.status();
    const Result<client::RedisReply> info = client->command({"INFO", "server", "chainring"});
    if (!info) return info.status();
    return ProcessInfo{client::info_field(info->text, "run_id"),
                       client::info_field(info->text, "chainring_wire_version")};
  }

  // Whoever has answered last is asked first.
  std::optional<client::StatusReport> ask_status() {
    for (size_t left = rings_.size(); left > 0; --left) {
      if (Result<client::StatusReport> report = rings_.front().status()) return *std::move(report);
      rings_.splice(rings_.end(), rings_, rings_.begin());
    }
    return std::nullopt;
  }

  // Saving and loading take as long as the data needs, so that time does not count.
  int await_return(Micros began_at) {
    console::Interrupts interrupts;
    const Micros patience = command_.timeout_seconds * kMicrosPerSecond;
    std::optional<client::StatusReport> report;
    std::vector<RunningService> missing;
    client::StopState state = client::StopState::none;
    for (Micros end = io::read_mono() + patience; io::read_mono() < end;) {
      report = ask_status();
      missing = report ? not_restarted(services_, running_services(*report)) : services_;
      if (report && missing.empty() && report->slots.served == kSlotCount) return succeed(*report, began_at);
      if (report &&
          (report->stop.state == client::StopState::loading || report->stop.state == client::StopState::saving)) {
        if (std::exchange(state, report->stop.state) != report->stop.state)
          console::print_now(concat(printable(report->stop.text), '\n'));
        end = io::read_mono() + patience;
      }
      if (!interrupts.wait(kRestartPollInterval))
        return restart_failed("the restart goes on without this command; see `chainring status`");
    }
    return explain(report, missing);
  }

  int roll(const client::StatusReport& before) {
    if (!before.upgrade) {
      return restart_failed("the running release has no rolling restart, so nothing was done; leave out --rolling");
    }
    Result<client::StatusReport> report = await_rest(nullptr);
    if (!report) {
      return restart_failed(concat(report.status().message(), "\nno process was asked to exit\n",
                                   "Next: remove that cause first. If you cannot, restart the processes by "
                                   "hand, as docs/operations/restart.md describes"));
    }
    remember(*report);
    const std::vector<RunningService> order = rolling_order(*report);
    std::set<std::string> routers;
    for (const client::StatusReport::Router& one : report->routers) routers.insert(one.worker_of.value_or(one.name));
    console::print_now(
        concat("These processes will exit one after the other, and their service managers have to start them again: ",
               printable(titles_of(order)), ".\nThe clients of a router have to reconnect when it restarts.\n"));
    if (report->coordinators.size() < 3 || (report->scaling && report->scaling->nodes < 2) || routers.size() == 1) {
      console::print_now(
          "This cluster is too small to serve throughout: that takes three coordinators, two nodes and two routers.\n");
    }
    if (!command_.yes && !console::confirm("Begin the rolling restart?")) return restart_failed("nothing was done");

    for (auto next = order.begin(); next != order.end(); ++next) {
      // `chainring host` restarts with all its processes when one of them gets the order.
      const bool is_done = not_restarted({*next}, running_services(*report)).empty();
      console::print_now(concat('[', next - order.begin() + 1, '/', order.size(),
                                is_done ? "] already restarted: " : "] restarting ",
                                printable(concat(next->title, " on ", next->host)), '\n'));
      report = await_rest(&*next);
      if (report) continue;
      const std::string left = printable(titles_of({next + 1, order.end()}));
      return restart_failed(
          concat(report.status().message(), left.empty() ? "" : "\nthese were not restarted: ", left));
    }
    console::print_now(concat("all processes have restarted\n", report->upgrade ? upgrade_text(*report->upgrade) : ""));
    return console::kDone;
  }

  // Has `service` restart, unless it is nullptr. Then it waits until the cluster can spare a process [one-at-a-time].
  // Copying takes as long as the data needs, so the timeout begins again whenever a copy has advanced.
  Result<client::StatusReport> await_rest(const RunningService* service) {
    std::optional<console::Interrupts> interrupts;
    if (service != nullptr) interrupts.emplace();  // before that, Ctrl-C has to work at the prompt
    console::ProgressDisplay display(console::ProgressDisplay::Start::delayed);
    const Micros patience = command_.timeout_seconds * kMicrosPerSecond;
    bool is_ordered = service == nullptr;
    int64_t copied = 0;
    for (Micros end = io::read_mono() + patience;;) {
      std::optional<client::StatusReport> report = ask_status();
      std::string why = report ? why_none_can_stop(*report) : "the coordinators have no leader";
      const bool is_away =
          service != nullptr && (!report || !not_restarted({*service}, running_services(*report)).empty());
      if (report && why.empty() && !is_away) return *std::move(report);
      if (why.empty() && !is_ordered) {
        const Result<bool> ordered = order_restart(*service);
        if (!ordered) return ordered.status();
        is_ordered = *ordered;
      }
      const Micros now = io::read_mono();
      if (report && std::exchange(copied, report->reshard.bytes_copied) < report->reshard.bytes_copied)
        end = now + patience;
      if (now >= end) {
        if (is_away && (is_ordered || why.empty())) why = explain_absence(*service, report);
        return Status(ErrorCode::unavailable,
                      concat("stopped after ", command_.timeout_seconds, " s without progress: ", printable(why)));
      }
      display.show(printable(concat("waiting: ", why.empty() ? concat(service->title, " is not back yet") : why)), now);
      if (!interrupts) std::this_thread::sleep_for(std::chrono::microseconds(kRestartPollInterval));
      if (interrupts && !interrupts->wait(kRestartPollInterval)) return Status(ErrorCode::unavailable, "interrupted");
    }
  }

  // Returns false if the order has to be repeated. The parent of workers exits when any of them gets it.
  Result<bool> order_restart(const RunningService& service) {
    for (const std::string& incarnation : service.incarnations) {
      const Result<client::RedisReply> reply = rings_.front().command({"RING", "RESTART", incarnation});
      if (reply && reply->integer == 1) return true;
      if (reply.status().is(ErrorKind::try_again)) return false;
      if (!reply && reply.status().code() == ErrorCode::invalid_argument)
        return Status(ErrorCode::invalid_argument, rings_.front().explain(reply.status()));
    }
    return false;
  }

  std::string explain_absence(const RunningService& service, const std::optional<client::StatusReport>& report) {
    return why_not_back(service, ask_process(service), old_run_ids_[service.title], report ? report->wire_version : -1);
  }

  [[nodiscard]] int succeed(const client::StatusReport& report, Micros began_at) const {
    console::print_now(concat("all processes have restarted with wire version ", report.wire_version,
                              ", and all slots are served again after ", (io::read_mono() - began_at) / kMicrosPerMilli,
                              " ms\n"));
    return console::kDone;
  }

  int explain(const std::optional<client::StatusReport>& report, const std::vector<RunningService>& missing) {
    std::string text = concat("the restart is not complete after ", command_.timeout_seconds, " s");
    for (const RunningService& service : missing) {
      append_text(text, "\n  ", printable(explain_absence(service, report)));
    }
    if (report) {
      append_text(text, '\n', report->slots.served, " of ", kSlotCount, " slots are served");
      if (!report->stop.text.empty()) append_text(text, "; ", printable(report->stop.text));
    }
    return restart_failed(concat(text, "\n`chainring status` shows how the cluster goes on"));
  }

  const RestartCommand& command_;
  const client::FoundCluster& found_;
  std::list<client::RingConnection> rings_;
  std::vector<RunningService> services_;            // before the restart
  std::map<std::string, std::string> old_run_ids_;  // by title
};

}  // namespace

int run_restart(const RestartCommand& command) {
  const Result<client::FoundCluster> found = client::find_cluster(command);
  if (!found) return restart_failed(found.status().message());
  if (found->up) {
    return restart_failed(
        "`chainring up` runs this cluster, and would itself remain the old program. Stop it with Ctrl-C, which saves "
        "the keys, and start it again");
  }
  return Restart(command, *found).run();
}

console::CommandParser define_restart(console::CommandBuilder app) {
  app.description("Restart all processes, such as for an upgrade.");
  const auto command = std::make_shared<RestartCommand>();
  constexpr int kTimeoutSecondsMax = 86400;
  client::add_cluster_options(app, *command);
  app.add_option("--timeout", command->timeout_seconds,
                 "How long to wait for the processes to come back, apart from saving, loading and copying. [60]")
      .type_name("SECONDS")
      .range(1, kTimeoutSecondsMax);
  app.add_flag("--rolling", command->rolling, "Restart one process at a time, while the cluster keeps serving.");
  app.add_flag("--yes", command->yes, "Do not ask for confirmation.");
  app.footer(
      "The processes exit, and a service manager such as systemd has to start them again. With --rolling, the command\n"
      "waits until each is ready, and stops at the first that does not come back. Without it, the nodes save their "
      "data\n"
      "first, and clients are not served meanwhile. If saving fails, no process exits. See "
      "docs/operations/restart.md.\n"
      "Exit status: 0 when all processes are back and all slots are served, 1 otherwise, 2 for a usage error.");
  return console::parser_for(command, run_restart);
}

}  // namespace chainring::cli
