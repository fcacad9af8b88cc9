#include "cli/commands/reshard_hosts.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "base/host_port.h"
#include "base/text.h"
#include "cli/commands/hosts_plan.h"
#include "client/own_services.h"
#include "client/ring_connection.h"
#include "console/command_error.h"
#include "console/confirm.h"
#include "console/interrupt.h"
#include "console/print.h"
#include "coordinator/state/roster.h"
#include "io/real_clock.h"
#include "server/config/config_file.h"
#include "server/config/host_settings.h"

namespace chainring::cli {
namespace {

// A host that has just started listens for 3 s before it joins, and a running one reads its list every 5 s.
constexpr Micros kHostsWaitMax = 20 * kMicrosPerSecond;
constexpr std::chrono::milliseconds kAskHostsEvery{500};
constexpr int kWatchRoundsMax = 10;
constexpr Micros kGroupChangeWaitMax = 70 * kMicrosPerSecond;  // the leader answers after a minute at the latest

class HostListChange {
 public:
  HostListChange(const ReshardCommand& command, supervisor::HostList list, int port, client::FoundCluster found)
      : command_(command), list_(std::move(list)), port_(port), found_(std::move(found)) {}

  int run() {
    const Result<HostsPlan> plan = await_plan();
    if (!plan) return console::fail_command("reshard", plan.status().message());
    console::print_now(plan->text());
    if (command_.verb == ReshardCommand::Verb::plan && !plan->is_empty()) return console::kDone;
    const bool removes = !plan->removed_nodes.empty() || !plan->removed_coordinators.empty();
    if (removes && !command_.yes && !console::confirm("Make these changes?"))
      return console::fail_command("reshard", "nothing was done");
    if (const Status changed = change_group(*plan); !changed.ok())
      return console::fail_command("reshard", concat(ring_.explain(changed), "\nrun the command again to continue"));
    if (const int changed = change_nodes(*plan); changed != console::kDone) return changed;
    console::print_now(concat("the cluster matches the list ", join_with(", ", list_.hosts),
                              removes ? "; stop chainring-host on any other host\n" : "\n"));
    return console::kDone;
  }

 private:
  Result<HostsPlan> await_plan() {
    std::string printed;
    for (const Micros end = io::read_mono() + kHostsWaitMax;;) {
      std::vector<client::SurveyedCoordinator> offered;
      for (const std::string& host : list_.hosts)
        offered.push_back(client::ask_coordinator(found_.endpoint.at(host, port_)));
      const Result<client::StatusReport> status = ring_.status();
      if (!status) {
        return Status(status.status().code(),
                      concat(ring_.explain(status.status()), '\n', client::survey_coordinators(found_.endpoint)));
      }
      HostsPlan plan = plan_hosts(list_, *status, offered);
      if (plan.obstacle.empty()) return plan;
      if (std::exchange(printed, plan.obstacle) != plan.obstacle)
        console::print_error("reshard", concat("waiting: ", plan.obstacle.substr(0, plan.obstacle.find(';'))));
      if (io::read_mono() >= end)
        return Status(ErrorCode::unavailable, concat("nothing was done, because ", plan.obstacle));
      std::this_thread::sleep_for(kAskHostsEvery);
    }
  }

  // A successor joins before its predecessor leaves, unless the group has no room for both.
  Status change_group(const HostsPlan& plan) {
    const auto& added = plan.added_coordinators;
    const auto& removed = plan.removed_coordinators;
    for (size_t i = 0; i < std::max(added.size(), removed.size()); ++i) {
      const bool is_full = size_of_group() >= coordinator::kCoordinatorsMax;
      Status status = is_full && i < removed.size() ? remove_coordinator(removed[i]) : Status();
      if (status.ok() && i < added.size()) status = add_coordinator(added[i]);
      if (status.ok() && !is_full && i < removed.size()) status = remove_coordinator(removed[i]);
      if (!status.ok()) return status;
    }
    return {};
  }

  size_t size_of_group() {
    const Result<client::StatusReport> status = ring_.status();
    return status ? status->coordinators.size() : 0;
  }

  Status add_coordinator(const Settings::NamedAddress& one) {
    const std::string address = host_port(one.host, one.port);
    return ask_group({"RING", "COORDINATOR", "ADD", one.name, address}, concat(one.name, " has a vote\n"));
  }

  Status remove_coordinator(const std::string& name) {
    return ask_group({"RING", "COORDINATOR", "REMOVE", name}, concat(name, " has left the group\n"));
  }

  // Both commands may be repeated. The leader refuses them while it fills a vacancy by itself [vacancy-filled].
  Status ask_group(const std::vector<std::string>& words, std::string_view done) {
    for (const Micros end = io::read_mono() + kHostsWaitMax;;) {
      const Status status = ring_.command(words, kGroupChangeWaitMax / kMicrosPerMilli).status();
      if (status.ok()) console::print_now(done);
      if (status.ok() || io::read_mono() >= end) return status;
      std::this_thread::sleep_for(kAskHostsEvery);
    }
  }

  // All changes begin together, because an addition would otherwise wait for a dead node that is about to be removed.
  int change_nodes(const HostsPlan& plan) {
    std::vector<client::RingChange> changes;
    for (const std::string& name : plan.added_nodes) changes.push_back({client::RingChange::Kind::add, name});
    for (const std::string& name : plan.removed_nodes) changes.push_back({client::RingChange::Kind::remove, name});
    ReshardCommand step = command_;
    for (const client::RingChange& change : changes) {
      if (has_begun(change)) continue;
      step.change = change;
      if (const int begun = run_reshard_at(step, found_); begun != console::kDone) return begun;
    }
    // Nodes with `join yes` may have begun their moves without this command.
    const Result<client::ReshardReport> present = ring_.reshard();
    const bool is_paused = present && present->paused.value_or(false);
    if (changes.empty() && (command_.verb == ReshardCommand::Verb::plan || is_paused || (present && present->idle())))
      return console::kDone;
    // An operator pauses before a replacement, so that the further node spreads no keys meanwhile.
    if (is_paused) {
      if (const Status resumed = ring_.ask({"RESUME"}).status(); !resumed.ok())
        return console::fail_command("reshard", ring_.explain(resumed));
      console::print_now("resharding is resumed\n");
    }
    step.verb = ReshardCommand::Verb::status;
    step.watch = true;
    console::Interrupts interrupts;
    for (int round = 0; round < kWatchRoundsMax; ++round) {  // the leader may not have planned the moves yet
      if (const int watched = run_reshard_at(step, found_); watched != console::kDone) return watched;
      const Result<client::ReshardReport> moves = ring_.reshard();
      const auto is_done = [this](const client::RingChange& change) { return is_in_effect(change); };
      if (moves && moves->idle() && std::ranges::all_of(changes, is_done)) return console::kDone;
      if (!interrupts.wait(kMicrosPerSecond)) break;
    }
    return console::fail_command("reshard", "the change is not complete; run the command again to continue");
  }

  // An earlier run may have begun it, and a node with `join yes` enters the ring by itself.
  bool has_begun(const client::RingChange& change) {
    const Result<client::StatusReport> status = ring_.status();
    if (!status) return false;
    const bool adds = change.kind == client::RingChange::Kind::add;
    return client::is_under_way(change, status->reshard) ||
           (adds ? has_place(*status, change.name) : client::is_in_effect(change, *status));
  }

  bool is_in_effect(const client::RingChange& change) {
    const Result<client::StatusReport> status = ring_.status();
    return status && client::is_in_effect(change, *status);
  }

  const ReshardCommand& command_;
  const supervisor::HostList list_;
  const int port_;  // of the coordinators
  const client::FoundCluster found_;
  client::RingConnection ring_{found_.endpoint, found_.origin};
};

}  // namespace

int apply_host_list(const ReshardCommand& command) {
  const client::Installation installed = client::read_installation();
  const std::string path = command.host_file.empty() ? installed.host_path : command.host_file;
  const server::HostFile file = command.host_file.empty() ? installed.host : server::read_host_file(path);
  if (file.hosts.empty()) {
    return console::fail_command("reshard",
                                 concat(file.outcome.ok() ? concat(path, " lists no hosts") : file.outcome.message(),
                                        "\nname the file of `chainring host` with --config"));
  }
  // Such an entry may name another host than the operator means, and the one that is meant would be removed.
  if (!file.hosts_flaws.empty())
    return console::fail_command("reshard", concat("correct the list in ", path, " first: ", file.hosts_flaws));
  supervisor::HostList list = supervisor::resolve_hosts(file.hosts, server::read_machine_network());
  // Only a listed host is certain to stay.
  client::ClusterOptions options = command;
  if (!options.host) options.host = join_with(",", list.hosts);
  if (!options.port) options.port = static_cast<uint16_t>(server::port_under_host(file.settings, kRouterRole));
  Result<client::FoundCluster> found = client::find_cluster(options);
  if (!found) return console::fail_command("reshard", found.status().message());
  const int port = server::port_under_host(file.settings, kCoordinatorRole);
  return HostListChange(command, std::move(list), port, *std::move(found)).run();
}

}  // namespace chainring::cli
