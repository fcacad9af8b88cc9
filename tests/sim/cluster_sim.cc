// cluster_sim: runs simulated clusters, one for each seed.
//   cluster_sim --seeds N [--first S]   seeds S .. S + N - 1
//   cluster_sim --seed S [--verbose]    one seed, with what its processes say
// With --calm nothing fails; with --failure one node fails, once. Then the time that clients wait is judged too.
// With --restart the whole cluster is stopped in order and started again. With --power the nodes have append-only
// logs, and meet power cuts and bad disks; --episode NAME and --nodes N fix what the seed decides otherwise.
// With --users operators take rights away from users, and give them back.
// With --rolling the nodes are restarted one by one, and are killed when their grace period ends.
// With --sick one machine is slow, lossy or stuttering for long, and then recovers or dies.
// With --restore the disks of one whole machine are put back to an earlier snapshot.
// With --zones a link or a zone fails, or all machines are starved of CPU.
// With --cut-off one machine loses the others for long, while its clients stay connected.
// With --greedy nothing fails, and clients ask for more than the links and the memory can take.
// With --upgrade the processes go back and forth between two releases, and then the upgrade is finished.
// In the other courses, the nodes have logs in every 25th seed, or in all seeds with --logs.
// With --always they have `appendfsync always` in any course, and no power cut may lose a write that a client knows of.
// With --from-disk they have logs too, and some restarted node has to catch up from its disk.
// Placement rules move keys in some seeds of every course, or in all seeds with --moves.
// Clients take backups in every fifth seed, or in all seeds with --backups. --power and --greedy have none.
// Clients cache keys in every third seed, or in all seeds with --caches. The same two courses have none.
// With --router-inside the routers of any course run inside nodes, and many reads have to be local.
// With --unsharded any course begins with `sharding no`, and the checks are stricter until the keys are spread.
// With --switches the operator of any course switches sharding off and on.
// Exit status: 0 all held, 1 a violation (its seed is printed), 2 used wrongly.
//
// It finds by itself when these are broken:
// [writes-stay] [linearizable-keys] [safe-retry] [program-order]
// [only-a-pause] [one-record] [stop-promise] [one-barrier] [copy-stream] [tail-answers] [head-owes] [decision-record]
// [durable-vote] [presumed-abort] [decision-kept] [transaction-once] [key-isolation] [pinned-keys] [readers-vote]
// [prepared-hidden] [no-deadlock] [transaction-time]
// [lock-line] [waiter-leaves] [leader-times-out] [all-names] [shared-locks] [lock-guard] [lock-patterns]
// [crash-kept] [log-passes] [logged-before-joining] [log-of-the-chain] [log-behind] [log-lengths] [one-cut]
// [memory-before-disk] [logs-together] [logged-positions] [logs-are-complete]
// [ok-means-everywhere] [clients-follow] [requests-state-revision] [admin-needs-contact] [users-before-service]
// [ready-with-copies] [stop-in-time] [messages-arrive] [inside-is-a-link] [local-read] [local-order] [backup-cut]
// [one-slot]

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"
#include "tests/sim/cluster.h"
#include "tests/support/abort_line.h"

namespace {

using chainring::append_text;
using chainring::concat;
using chainring::parse_uint;
namespace sim = chainring::sim;

constexpr uint64_t kLogsEvery = 25;        // seeds
constexpr uint64_t kLocalReadsLeast = 20;  // of a seed, on average
constexpr uint64_t kNodesLeast = 3, kNodesMost = 20;

struct Options {
  uint64_t first = 1;
  uint64_t seeds = 1;
  bool needs_disk_catch_ups = false;
  sim::ClusterPlan plan;
  std::string course;  // the options that choose what happens, to play a seed again
};

std::optional<sim::Scenario> scenario_named(std::string_view option) {
  if (option == "--calm") return sim::Scenario::calm;
  if (option == "--failure") return sim::Scenario::failure;
  if (option == "--restart") return sim::Scenario::restart;
  if (option == "--power") return sim::Scenario::power;
  if (option == "--users") return sim::Scenario::users;
  if (option == "--rolling") return sim::Scenario::rolling;
  if (option == "--upgrade") return sim::Scenario::upgrade;
  if (option == "--greedy") return sim::Scenario::greedy;
  if (option == "--sick") return sim::Scenario::sick;
  if (option == "--restore") return sim::Scenario::restore;
  if (option == "--zones") return sim::Scenario::zones;
  if (option == "--cut-off") return sim::Scenario::cut_off;
  return std::nullopt;
}

// The options that can be added to any course.
bool* flag_named(std::string_view option, sim::ClusterPlan& plan) {
  if (option == "--logs" || option == "--from-disk") return &plan.logs;
  if (option == "--always") return &plan.syncs;
  if (option == "--backups") return &plan.backups;
  if (option == "--follower") return &plan.follower;
  if (option == "--caches") return &plan.caches;
  if (option == "--unsharded") return &plan.unsharded;
  if (option == "--switches") return &plan.switches;
  if (option == "--moves") return &plan.moves_keys;
  return option == "--router-inside" ? &plan.router_inside : nullptr;
}

std::optional<Options> parse(int argc, char** argv) {
  Options options;
  for (int i = 1; i < argc; ++i) {
    const std::string_view name = argv[i];
    if (name == "--verbose") {
      options.plan.verbose = true;
      continue;
    }
    bool* const flag = flag_named(name, options.plan);
    if (const auto scenario = scenario_named(name); scenario || flag != nullptr) {
      options.plan.scenario = scenario.value_or(options.plan.scenario);
      if (flag != nullptr) *flag = true;
      options.needs_disk_catch_ups |= name == "--from-disk";
      append_text(options.course, " ", name);
      continue;
    }
    const std::string_view text = i + 1 < argc ? argv[++i] : "";
    const auto value = parse_uint(text);
    if (name == "--episode" && sim::episode_named(text)) {
      options.plan.episode = sim::episode_named(text);
      append_text(options.course, " ", name, " ", text);
    } else if (name == "--nodes" && value && *value >= kNodesLeast && *value <= kNodesMost) {
      options.plan.nodes = *value;
      append_text(options.course, " ", name, " ", text);
    } else if (name == "--seeds" && value) {
      options.seeds = *value;
    } else if ((name == "--first" || name == "--seed") && value) {
      options.first = *value;
    } else {
      return std::nullopt;
    }
  }
  return options;
}

double cpu_millis() { return static_cast<double>(std::clock()) * 1000 / CLOCKS_PER_SEC; }

// The sums over all seeds so far.
struct Total {
  sim::RunReport runs;
  std::vector<double> cpu;                      // milliseconds of each seed
  std::vector<chainring::Micros> served_after;  // of each seed
  std::vector<chainring::Micros> longest_waits;

  void add(const sim::RunReport& run, double millis) {
    runs.operations += run.operations;
    runs.answered += run.answered;
    runs.errors += run.errors;
    runs.grants += run.grants;
    runs.guarded_writes += run.guarded_writes;
    runs.spanning += run.spanning;
    runs.on_expiring_keys += run.on_expiring_keys;
    runs.taken += run.taken;
    runs.given_up += run.given_up;
    runs.waiters_in_order += run.waiters_in_order;
    runs.ring_changes.of_the_ring += run.ring_changes.of_the_ring;
    runs.ring_changes.of_placement_rules += run.ring_changes.of_placement_rules;
    runs.ring_changes.of_duty += run.ring_changes.of_duty;
    runs.unjudged_keys += run.unjudged_keys;
    runs.loads_compared += run.loads_compared;
    runs.disk_catch_ups += run.disk_catch_ups;
    runs.writes_undone += run.writes_undone;
    runs.revocations += run.revocations;
    runs.limited_calls_done += run.limited_calls_done;
    runs.limited_calls_refused += run.limited_calls_refused;
    runs.local_reads += run.local_reads;
    runs.switches += run.switches;
    runs.backups += run.backups;
    runs.segments += run.segments;
    runs.full_copies += run.full_copies;
    runs.failed_backups += run.failed_backups;
    runs.cached_values += run.cached_values;
    runs.faults.add(run.faults);
    cpu.push_back(millis);
    served_after.push_back(run.served_after);
    longest_waits.push_back(run.longest_wait);
    std::sort(cpu.begin(), cpu.end());
    std::sort(served_after.begin(), served_after.end());
    std::sort(longest_waits.begin(), longest_waits.end());
  }
};

// Whether too many keys were not judged. A key whose history is too wide for the judge proves nothing, and there are
// very few.
bool too_much_unjudged(const Total& total) { return total.runs.unjudged_keys > 3 + total.cpu.size() / 100; }

std::string summary(const Total& total) {
  const sim::RunReport& runs = total.runs;
  const size_t middle = total.cpu.size() / 2;
  std::string text = concat(
      total.cpu.size(), " seeds: ", runs.operations, " operations, ", runs.answered, " answers, ", runs.errors,
      " errors, ", runs.local_reads, " local reads, ", runs.grants, " locks granted, ", runs.guarded_writes,
      " guarded writes, ", runs.spanning, " transactions over slots, ", runs.on_expiring_keys,
      " calls on expiring keys, ", runs.taken, " elements of queues, ", runs.given_up, " keys given up, ",
      runs.waiters_in_order, " pairs of waiting clients, ", runs.ring_changes.of_the_ring, " changes of the ring, ",
      runs.ring_changes.of_placement_rules, " of placement rules, ", runs.switches, " switches of sharding, ",
      runs.ring_changes.of_duty, " after losses, ", runs.loads_compared, " slots from logs compared, ",
      runs.disk_catch_ups, " catch-ups from disk, ", runs.writes_undone, " writes undone, ", runs.revocations,
      " revocations, ", runs.limited_calls_done, " calls of limited users done and ", runs.limited_calls_refused,
      " refused, ", runs.backups, " backups complete and ", runs.failed_backups, " failed, ", runs.segments,
      " segments followed after ", runs.full_copies, " full copies, ", runs.cached_values, " values cached, ",
      runs.unjudged_keys, " keys unjudged; milliseconds of CPU: median ", std::llround(total.cpu[middle]), ", most ",
      std::llround(total.cpu.back()), "; served again after: median ",
      total.served_after[middle] / chainring::kMicrosPerMilli, " ms, most ",
      total.served_after.back() / chainring::kMicrosPerMilli, " ms; longest wait of a client: median ",
      total.longest_waits[middle] / chainring::kMicrosPerMilli, " ms, most ",
      total.longest_waits.back() / chainring::kMicrosPerMilli, " ms; faults:");
  for (size_t kind = 0; kind < sim::kFaultKinds; ++kind) {
    append_text(text, kind == 0 ? " " : ", ", runs.faults.of(kind), " ", sim::kFaultNames[kind]);
  }
  return text;
}

}  // namespace

int main(int argc, char** argv) {
  const auto options = parse(argc, argv);
  if (!options) {
    std::fprintf(stderr,
                 "usage: cluster_sim --seeds N [--first S] | --seed S [--verbose] [--backups] [--logs] [--moves] "
                 "[--router-inside] [--from-disk]\n"
                 "  [--unsharded] [--switches] [--caches] [--always] [--follower]\n"
                 "  [--calm | --failure | --greedy | --restart | --rolling | --sick | --upgrade | --users |\n"
                 "   --restore | --cut-off | --zones | --power [--episode NAME] [--nodes N]]\n");
    return 2;
  }
  Total total;
  for (uint64_t i = 0; i < options->seeds; ++i) {
    sim::ClusterPlan plan = options->plan;
    plan.seed = options->first + i;
    plan.syncs = plan.syncs || plan.episode >= sim::kFirstEpisodeWithSyncs;
    plan.logs = plan.logs || plan.syncs || plan.seed % kLogsEvery == 0;
    // The outages fill a cache. If its keys are at home, each check of that slot reads megabytes.
    const bool has_large_slot = plan.scenario == sim::Scenario::zones && (plan.unsharded || plan.switches);
    chainring::testing::set_abort_line(concat("SEED=", plan.seed, "  run again: ./dev sim cluster --seed ", plan.seed,
                                              " --verbose", options->course, "\n"),
                                       (has_large_slot ? 5 : 1) * chainring::testing::kRunTakesMost);
    const double begun = cpu_millis();
    const sim::RunReport report = sim::Cluster(plan).run();
    if (!report.violation.empty()) {
      std::printf("%s\n%s", report.violation.c_str(), chainring::testing::abort_line().c_str());
      return 1;
    }
    total.add(report, cpu_millis() - begun);
    if ((i + 1) % 100 == 0 || i + 1 == options->seeds) {
      std::printf("%s\n", summary(total).c_str());
      std::fflush(stdout);
    }
  }
  if (too_much_unjudged(total)) {
    std::printf("%s keys could not be judged\n", concat(total.runs.unjudged_keys).c_str());
    return 1;
  }
  if (options->needs_disk_catch_ups && total.runs.disk_catch_ups == 0) {
    std::printf("no restarted node has caught up from its disk\n");
    return 1;
  }
  if (options->plan.caches && total.runs.cached_values == 0) {
    std::printf("no client has cached a value\n");
    return 1;
  }
  if (options->plan.switches && options->seeds > 1 && total.runs.switches == 0) {
    std::printf("sharding was never switched\n");
    return 1;
  }
  // One seed alone may have hardly any, for example if its keys move all the time.
  if (options->plan.router_inside && options->seeds > 1 && total.runs.local_reads < kLocalReadsLeast * options->seeds) {
    std::printf("only %s reads were local\n", concat(total.runs.local_reads).c_str());
    return 1;
  }
  return 0;
}
