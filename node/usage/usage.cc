#include "node/usage/usage.h"

#include <algorithm>

#include "engine/call.h"
#include "engine/keyspace/key_sample.h"
#include "protocol/usage/usage_replies.h"

namespace chainring::node {
namespace {

// A node samples at most about 20,000 commands a second.
constexpr Micros kWeighEvery = 100 * kMicrosPerMilli;
constexpr uint64_t kSamplesPerWeighing = 2000;
constexpr Micros kCensusStepEvery = kMicrosPerMilli;
// A census is followed by a pause of a second, and of so many times its own duration.
constexpr Micros kCensusPauseFactor = 4;

}  // namespace

Usage::Usage(engine::Database& database, const SlotStatistics& statistics, std::function<CurveFeed::Room()> room)
    : store_(database.store()), statistics_(statistics), curve_(database, std::move(room)) {
  store_.observation().observer = this;
  curve_.fit();
}

Usage::~Usage() { store_.observation() = {}; }

// Only its head counts a key [key-counts-once]. A census of the former slots remains a fair sample.
void Usage::set_headed(std::vector<protocol::SlotRange> slots) {
  if (slots == headed_) return;
  headed_ = std::move(slots);
  curve_.set_headed(headed_);
}

uint64_t Usage::headed_keys() const { return count_keys(store_, headed_, engine::Sampled::all_keys); }

uint32_t Usage::draw_command() {
  ++commands_;
  return random_.below(weight_) == 0 ? weight_ : 0;
}

void Usage::on_sampled_command(const engine::Call& call, size_t reply_bytes) {
  if (top_) top_->present.add_command(call, reply_bytes);
  if (tracking_.report.is_active) tracking_.counts.add_command(call, reply_bytes);
}

void Usage::on_read(const engine::Call& call, const engine::Key& key, const engine::Entry* entry) {
  if (store_.observation().follows(key.hash)) curve_.on_read(key, entry);
  if (top_ && call.sample_weight != 0)
    top_->present.add_to_kind(key.text, entry == nullptr ? protocol::kMisses : protocol::kHits, call.sample_weight);
}

void Usage::on_eviction(std::string_view key) {
  if (top_ && random_.below(weight_) == 0) top_->present.add_to_kind(key, protocol::kEvictions, weight_);
}

void Usage::describe_placement(protocol::NodeLoad& load, uint64_t capacity, Micros now) {
  largest_slots_.review(now);
  load.large_slot = largest_slots_.too_large_for(capacity);
  load.rule_candidates = lost_time_.candidates(store_, capacity, LostTime::Names::public_only, now);
}

protocol::TopReport Usage::top(uint64_t capacity, Micros now) {
  if (!top_) top_ = Top{now, {now}, {now}};
  Top& top = *top_;
  top.asked_at = now;
  const auto both_periods = [&](protocol::HeavyNames RequestCounts::* names) {
    protocol::HeavyNames sum;
    for (const RequestCounts* period : {&top.earlier, &top.present})
      sum.add((period->*names).heaviest(protocol::kReportedNames));
    return sum.heaviest(protocol::kReportedNames);
  };
  protocol::TopReport report;
  report.measured_us = static_cast<uint64_t>(now - top.earlier.since);
  report.hot_keys = both_periods(&RequestCounts::keys);
  report.commands = both_periods(&RequestCounts::commands);
  protocol::KindTable reads = top.earlier.kind_reads;
  reads.add(top.present.kind_reads.list());
  report.kind_reads = reads.list();
  report.awaited_keys = lost_time_.awaited_keys(protocol::kReportedNames, now);
  report.rules = lost_time_.candidates(store_, capacity, LostTime::Names::all, now);
  report.keys = headed_keys();
  if (const std::optional<KeyCensus>& census = top.last_census ? top.last_census : top.census) census->describe(report);
  schedule(now);
  return report;
}

protocol::HotKeysReport Usage::hot_keys(protocol::CommandId id, std::span<const std::string_view> args, Now now) {
  using protocol::CommandId;
  if (tracking_.report.is_active) update_tracking(now.mono);
  protocol::HotKeysReport before = tracking_.report;
  if (id != CommandId::hotkeys_get) before.keys.clear();
  if (id == CommandId::hotkeys_stop && before.is_active) stop_tracking(now.mono);
  if (id == CommandId::hotkeys_reset && !before.is_active) tracking_ = {};
  if (id == CommandId::hotkeys_start && !before.is_active) {
    if (const Result<protocol::HotKeysOptions> options = protocol::parse_hot_keys_start(args))
      tracking_ = {{true, true, *options, now.wall, 0, 0, 0, {}}, {now.mono}, statistics_.cpu_ns()};
  }
  schedule(now.mono);
  return before;
}

void Usage::update_tracking(Micros now) {
  protocol::HotKeysReport& report = tracking_.report;
  const RequestCounts& counts = tracking_.counts;
  report.duration = (now - counts.since) / kMicrosPerMilli;
  report.cpu_ns = statistics_.cpu_ns() - tracking_.cpu_ns_before;
  report.network_bytes = counts.network_bytes;
  report.keys = counts.keys.heaviest(protocol::kReportedNames);
  const double price = static_cast<double>(report.cpu_ns) / static_cast<double>(counts.work + 1);
  for (protocol::NamedCounts& key : report.keys) {
    uint64_t& time = key.counts[protocol::kCpuNanos];
    time = 1 + static_cast<uint64_t>(static_cast<double>(time) * price);
  }
}

void Usage::stop_tracking(Micros now) {
  update_tracking(now);
  tracking_.report.is_active = false;
  tracking_.counts = {};
}

void Usage::work(Micros now) {
  if (now < work_at_) return;
  if (now >= weighed_at_ + kWeighEvery) {
    weighed_at_ = now;
    weight_ = static_cast<uint32_t>(std::exchange(commands_, 0) / kSamplesPerWeighing + 1);
  }
  const Micros lasts = tracking_.report.options.seconds * kMicrosPerSecond;
  if (tracking_.report.is_active && lasts != 0 && now >= tracking_.counts.since + lasts) stop_tracking(now);
  if (top_ && now >= top_->asked_at + kTopPeriod) top_.reset();
  if (top_) continue_top(*top_, now);
  work_at_ = kNever;
  schedule(now);
}

void Usage::continue_top(Top& top, Micros now) {
  if (now >= top.present.since + kTopPeriod) top.earlier = std::exchange(top.present, {now});
  if (!top.census && now >= top.census_due_at) {
    top.census.emplace(headed_, headed_keys());
    top.census_began_at = now;
  }
  if (!top.census) return;
  top.census->step(store_);
  if (!top.census->is_done()) return;
  top.last_census = std::exchange(top.census, std::nullopt);
  top.census_due_at = now + kMicrosPerSecond + kCensusPauseFactor * (now - top.census_began_at);
}

void Usage::schedule(Micros now) {
  const bool samples = top_ || tracking_.report.is_active;
  store_.observation().samples = samples;
  if (samples) {
    work_at_ = std::min(work_at_, now + (top_ && top_->census ? kCensusStepEvery : kWeighEvery));
  } else {
    weight_ = 1;
    commands_ = 0;
  }
}

}  // namespace chainring::node
