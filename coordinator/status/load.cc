#include "coordinator/status/load.h"

#include "base/quantity.h"
#include "coordinator/report/json.h"

namespace chainring::coordinator {
namespace {

bool tells_load(const Member& member, const StatusFacts& facts) {
  return member.is_there() && facts.loads.contains(member.listed.id);
}

// The memory of a spare node is of no use to the cluster. A node that is leaving may still hold slots.
bool is_in_ring(const Member& member) { return member.placed || member.listed.state == protocol::MemberState::leaving; }

Figures sum_of(std::span<const MemberId> members, const StatusFacts& facts) {
  Figures sum;
  LatencyHistogram times;
  bool is_limited = true;
  for (const MemberId id : members) {
    const protocol::NodeLoad& load = facts.loads.at(id);
    sum.memory_bytes += load.memory;
    sum.memory_max += load.memory_max;
    sum.kept_bytes += load.stored.kept;
    sum.compression_saved_bytes += load.stored.saved();
    is_limited = is_limited && load.memory_max != 0;
    sum.requests_per_s += load.requests;
    sum.writes_per_s += load.writes;
    sum.hits_per_s += load.hits;
    sum.misses_per_s += load.misses;
    sum.evictions_per_s += load.evictions;
    if (const auto known = facts.times.find(id); known != facts.times.end()) times += known->second.all;
  }
  if (!is_limited) sum.memory_max = 0;
  sum.p50_us = static_cast<int64_t>(times.quantile(0.5));
  sum.p99_us = static_cast<int64_t>(times.quantile(0.99));
  return sum;
}

}  // namespace

Figures figures_of(MemberId member, const StatusFacts& facts) { return sum_of({&member, 1}, facts); }

Figures cluster_figures(const RingState& ring, const StatusFacts& facts) {
  std::vector<MemberId> members;
  for (const Member& member : ring.members()) {
    if (is_in_ring(member) && tells_load(member, facts)) members.push_back(member.listed.id);
  }
  return sum_of(members, facts);
}

HitCurveReport hit_curve(const RingState& ring, const StatusFacts& facts) {
  // With so many reads, chance alone changes a ratio by about one point.
  constexpr uint64_t kSimulatedReadsMin = 1000;
  constexpr uint64_t kReadsPerUnexplainedMin = 20;
  protocol::CurveCounts sum{.more_hits = std::vector<int64_t>(protocol::kCurveSizes.size())};
  uint64_t memory = 0;
  for (const Member& member : ring.members()) {
    if (!is_in_ring(member) || !tells_load(member, facts)) continue;
    const protocol::NodeLoad& load = facts.loads.at(member.listed.id);
    if (!load.evicts || load.memory_max == 0)
      return {HitCurveState::no_eviction,
              "The hit ratio at other sizes is estimated only with maxmemory and a policy that evicts."};
    memory += load.memory_max;
    if (load.curve.more_hits.size() != sum.more_hits.size()) continue;
    sum.reads += load.curve.reads;
    sum.hits += load.curve.hits;
    sum.simulated += load.curve.simulated;
    sum.unexplained += load.curve.unexplained;
    for (size_t i = 0; i < sum.more_hits.size(); ++i) sum.more_hits[i] += load.curve.more_hits[i];
  }
  if (std::min(sum.simulated, sum.reads) < kSimulatedReadsMin)
    return {HitCurveState::too_few_reads, "There were too few reads to estimate the hit ratio at other sizes."};
  if (sum.unexplained > sum.reads / kReadsPerUnexplainedMin)
    return {HitCurveState::warming_up,
            "The estimate of the hit ratio at other sizes needs more reads, because it began with a filled cache."};
  HitCurveReport report{HitCurveState::estimated, ""};
  std::map<uint32_t, std::string> texts;
  for (size_t i = 0; i < sum.more_hits.size(); ++i) {
    const uint32_t size = protocol::kCurveSizes.at(i);
    const double hits = static_cast<double>(sum.hits) + static_cast<double>(sum.more_hits[i]);
    report.points.push_back(
        {size, memory / 4 * (size / 25), std::clamp(hits / static_cast<double>(sum.reads), 0.0, 1.0)});
    texts[size] = percent_text(report.points.back().hit_ratio);
  }
  report.text = concat("The hit ratio is ", texts[100], ", and would be about ", texts[50],
                       " with half the memory and about ", texts[200], " with twice as much.");
  return report;
}

void warn_of_overload(const RingState& ring, const StatusFacts& facts, Findings& found) {
  const auto warn = [&](std::string_view process, const protocol::Overload& overload, std::string_view detail,
                        std::string_view advice) {
    found.add(Problem::overloaded,
              concat(process, " has been overloaded for ", overload.seconds, " s: ", overload.text(), detail),
              concat(advice, overload.waiting_clients > 0 ? "; more memory lets it serve more clients at once" : ""));
  };
  std::map<std::string, protocol::Overload> routers = facts.overloaded_routers;
  for (const auto& [name, load] : facts.overloaded_nodes) {
    const auto inner = std::ranges::find(facts.routers, std::optional(name), &StatusReport::Router::inside);
    // A node loads and saves as fast as it can [loads-show-progress].
    if (facts.stop.busy_with_files.contains(name) || (facts.stop.state == StopState::loading && load.keys == 0)) {
      if (inner != facts.routers.end()) routers.erase(inner->name);
      continue;
    }
    std::string process = concat("node ", name);
    protocol::Overload overload = load.overload;
    std::string_view remedy = "reduce the load, or add a node (chainring reshard add)";
    // Both roles of a pair report the same event loop.
    if (inner != facts.routers.end()) {
      process = concat("the process of node ", name, " and router ", inner->name);
      if (const auto own = routers.extract(inner->name)) overload.waiting_clients += own.mapped().waiting_clients;
      remedy = "spread the clients over all routers, or use more cores with router-inside no or with workers";
    }
    const bool is_at_home = ring.is_unsharded() || (ring.has_home() && !load.hot_slots.empty() &&
                                                    load.hot_slots.front().slot == protocol::kHomeSlot);
    if (is_at_home && load.writes > 0)
      remedy = "reduce the load, or let all nodes execute writes with chainring reshard --sharding yes";
    if (facts.moves.learning > 0 || !facts.stop.loading.empty())
      remedy = "wait until the slots that are moving have been copied, or lower copy-rate";
    const protocol::HotSlot hottest =
        load.hot_slots.empty() || is_at_home ? protocol::HotSlot() : load.hot_slots.front();
    if (hottest.busy_us > load.busy_us / 2) remedy = "make the commands of that slot cheaper, or spread its keys";
    warn(process, overload, hottest.busy_us < kMicrosPerSecond / 100 ? "" : concat("; ", hottest.text()),
         concat("find the cause with SLOWLOG GET, chainring top and the logs of the routers; then ", remedy));
  }
  for (const auto& [name, overload] : routers)
    warn(concat("router ", name), overload, "",
         "its log names the busiest client; reduce the load, or add routers or workers");
}

void LoadHistory::sample(const RingState& ring, const StatusFacts& facts, Micros now) {
  due_at_ = now + kEvery;
  if (!facts.loads.empty()) lines_[""].emplace_back(now, cluster_figures(ring, facts));
  for (const Member& member : ring.members()) {
    if (tells_load(member, facts)) lines_[member.listed.name].emplace_back(now, figures_of(member.listed.id, facts));
  }
  for (auto& [name, points] : lines_) {
    while (!points.empty() && points.front().first < now - kKeptFor) points.pop_front();
  }
  std::erase_if(lines_, [](const auto& line) { return line.second.empty(); });
}

std::string LoadHistory::json(Micros now) const {
  JsonWriter out;
  out.begin_object().key("columns").begin_array().text("age_ms");
  const Figures columns;
  for_each_field(columns, [&](std::string_view name, auto) { out.text(name); });
  out.end_array().key("lines").begin_array();
  for (const auto& [name, points] : lines_) {
    out.begin_object().key("name").text(name).key("points").begin_array();
    for (const auto& [at, figures] : points) {
      out.begin_array().number((now - at) / kMicrosPerMilli);
      for_each_field(figures, [&](std::string_view, auto figure) { out.write(figure); });
      out.end_array();
    }
    out.end_array().end_object();
  }
  out.end_array().end_object();
  return std::move(out).take();
}

}  // namespace chainring::coordinator
