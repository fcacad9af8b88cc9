// large_sim: runs one large simulated cluster through a failure and a resharding, and prints what its leader needs.
//   large_sim [--nodes N] [--routers N] [--lease-ms MS] [--seed S] [--verbose]
// It also judges the leader's traffic, which is the same in each run. It does not judge times.
// Exit status: 0 all held, 1 a violation, 2 used wrongly.

#include <cstdio>
#include <optional>
#include <string>

#include "base/text.h"
#include "tests/sim/large/large_cluster.h"

namespace chainring::sim {
namespace {

std::optional<LargePlan> parse_plan(int argc, char** argv) {
  constexpr Millis kLeaseMin = 450, kLeaseMax = 60'000;
  LargePlan plan;
  for (int i = 1; i < argc; ++i) {
    const std::string_view name = argv[i];
    if (name == "--verbose") {
      plan.verbose = true;
      continue;
    }
    const auto value = i + 1 < argc ? parse_uint(argv[++i]) : std::nullopt;
    if (!value) return std::nullopt;
    if (name == "--nodes") {
      plan.nodes = *value;
    } else if (name == "--routers") {
      plan.routers = *value;
    } else if (name == "--lease-ms") {
      plan.lease = static_cast<Millis>(*value);
    } else if (name == "--seed") {
      plan.seed = *value;
    } else {
      return std::nullopt;
    }
  }
  const bool fits = plan.nodes >= LargePlan::kNodesMin && plan.nodes <= LargePlan::kNodesMax && plan.routers >= 1 &&
                    plan.routers <= LargePlan::kRoutersMax && plan.lease >= kLeaseMin && plan.lease <= kLeaseMax;
  return fits ? std::optional(plan) : std::nullopt;
}

double per_second(uint64_t count, const LeaderCost& cost) {
  return static_cast<double>(count) * kMicrosPerSecond / static_cast<double>(cost.length);
}

void print_cost(const char* phase, const LeaderCost& cost) {
  const auto real = [](Micros time) { return static_cast<double>(time); };
  std::printf("%-11s%8.2f%8.0f%8.2f%13.1f%9.0f%11.0f%11.0f%10.0f%10.0f%8.0f%10.0f\n", phase,
              real(cost.length) / kMicrosPerSecond, real(cost.cpu) / kMicrosPerMilli,
              100 * real(cost.cpu) / real(cost.length), real(cost.longest_turn) / kMicrosPerMilli,
              per_second(cost.turns, cost), per_second(cost.received.messages, cost),
              per_second(cost.sent.messages, cost), per_second(cost.received.bytes, cost) / 1000,
              per_second(cost.sent.bytes, cost) / 1000, static_cast<double>(cost.tables.messages),
              static_cast<double>(cost.tables.bytes) / 1000);
}

// Returns what is wrong with the leader's traffic; empty if nothing is.
std::string judge_traffic(const LargePlan& plan, const LargeReport& report) {
  constexpr double kHeartbeatsPerSecond = 10;
  constexpr double kRaftMessagesPerSecondMax = 1200;  // 500 read rounds with two followers, and Raft's heartbeats
  constexpr double kBytesPerMessageMax = 300;         // on average
  constexpr double kLatencyReportBytesMax = 150;      // a second, of one router about one node
  const double messages_max =
      static_cast<double>(plan.nodes + plan.routers) * kHeartbeatsPerSecond * 1.05 + kRaftMessagesPerSecondMax;
  const double bytes_max =
      messages_max * kBytesPerMessageMax + static_cast<double>(plan.nodes * plan.routers) * kLatencyReportBytesMax;
  for (const Traffic& traffic : {report.rest.sent, report.rest.received}) {
    if (per_second(traffic.messages, report.rest) > messages_max) return "the leader has too many messages at rest";
    if (per_second(traffic.bytes, report.rest) > bytes_max) return "the leader's traffic has too many bytes at rest";
  }
  if (report.rest.tables.messages != 0) return "the leader sends the cluster map at rest";
  // A change of one node in a hundred concerns a few percent of the slots.
  if (plan.nodes < 100) return {};
  for (const Traffic& tables : {report.failure.tables, report.resharding.tables}) {
    if (tables.bytes > tables.messages * report.table_bytes / 10) return "the leader sends whole cluster maps";
  }
  return {};
}

int run_large(int argc, char** argv) {
  const std::optional<LargePlan> plan = parse_plan(argc, argv);
  if (!plan) {
    std::fprintf(stderr,
                 "usage: large_sim [--nodes 4..1500] [--routers 1..1000] [--lease-ms 450..60000] [--seed S] "
                 "[--verbose]\n");
    return 2;
  }
  LargeReport report = LargeCluster(*plan).run();
  if (report.violation.empty()) {
    std::puts(concat(plan->nodes, " nodes, ", plan->routers, " routers, lease-ms ", plan->lease, ": ", report.writes,
                     " writes were answered correctly, and the cluster map has ", report.table_bytes, " bytes")
                  .c_str());
    std::printf("%-11s%8s%8s%8s%13s%9s%11s%11s%10s%10s%8s%10s\n", "leader", "seconds", "CPU, ms", "CPU %",
                "longest, ms", "turns/s", "msgs in/s", "msgs out/s", "kB in/s", "kB out/s", "maps", "their kB");
    print_cost("at rest", report.rest);
    print_cost("failure", report.failure);
    print_cost("resharding", report.resharding);
    report.violation = judge_traffic(*plan, report);
  }
  if (report.violation.empty()) return 0;
  std::puts(concat(report.violation, "\nSEED=", plan->seed).c_str());
  return 1;
}

}  // namespace
}  // namespace chainring::sim

int main(int argc, char** argv) { return chainring::sim::run_large(argc, argv); }
