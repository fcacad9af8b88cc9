#include "protocol/usage/usage_replies.h"

#include <algorithm>
#include <set>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/text.h"
#include "protocol/reply_errors.h"
#include "protocol/usage/heavy_names.h"
#include "protocol/usage/kind_table.h"
#include "protocol/usage/rule_choice.h"

namespace chainring::protocol {
namespace {

Status refused_start(std::string_view why) { return {ErrorCode::invalid_argument, concat("ERR ", why)}; }

bool parse_up_to(std::string_view text, uint32_t most, uint32_t& value) {
  const int64_t number = parse_int(text).value_or(0);
  value = static_cast<uint32_t>(number);
  return number >= 1 && number <= most;
}

Status parse_start_option(std::string_view name, std::string_view value, HotKeysOptions& options) {
  if (equals_ignoring_case(name, "count"))
    return parse_up_to(value, HotKeysOptions::kCountMax, options.count)
               ? Status()
               : refused_start("COUNT must be between 1 and 64");
  if (equals_ignoring_case(name, "duration"))
    return parse_up_to(value, 1'000'000, options.seconds) ? Status()
                                                          : refused_start("DURATION must be between 1 and 1000000");
  if (equals_ignoring_case(name, "sample"))
    return parse_up_to(value, INT32_MAX, options.sample_ratio) ? Status()
                                                               : refused_start("SAMPLE ratio must be positive");
  return refused_start(equals_ignoring_case(name, "slots") ? "SLOTS parameter cannot be used in non-cluster mode"
                                                           : "syntax error");
}

// A node that has missed the last START or RESET may still have the results of an earlier tracking.
HotKeysReport latest_tracking(std::span<const HotKeysReport> reports) {
  HotKeysReport sum;
  for (const HotKeysReport& one : reports) {
    if (!one.exists || one.started_at < sum.started_at) continue;
    sum.exists = true;
    sum.options = one.options;
    sum.started_at = one.started_at;
  }
  constexpr Millis kStartsDifferBy = kMillisPerSecond;
  HeavyNames keys;
  for (const HotKeysReport& one : reports) {
    if (!one.is_active && one.started_at + one.duration + kStartsDifferBy < sum.started_at) continue;
    sum.is_active |= one.is_active;
    sum.duration = std::max(sum.duration, one.duration);
    sum.cpu_ns += one.cpu_ns;
    sum.network_bytes += one.network_bytes;
    for (const NamedCounts& key : one.keys) keys.add(key.name, 0, key.counts);  // as in Redis, whatever its database
  }
  sum.keys = keys.heaviest(sum.options.count);
  return sum;
}

// With SAMPLE, Redis reports only what it has sampled. So do we, although our sample has a rate of its own.
void write_tracking(const HotKeysReport& tracking, ReplyWriter& reply) {
  const HotKeysOptions& options = tracking.options;
  const uint64_t ratio = std::max(options.sample_ratio, 1U);
  const auto number = [&](std::string_view name, auto value) {
    reply.bulk(name);
    reply.integer(static_cast<int64_t>(value));
  };
  const auto keys = [&](std::string_view name, KeyCount which, uint64_t unit) {
    const CountList list = highest(tracking.keys, which, options.count);
    reply.bulk(name);
    reply.array(2 * list.size());
    for (const NamedCounts& key : list) number(key.name, (key.counts[which] + unit - 1) / unit);
  };
  reply.array(1);
  reply.map(7 + (options.by_cpu ? 3 : 0) + (options.by_network ? 2 : 0));
  number("tracking-active", tracking.is_active);
  number("sample-ratio", ratio);
  reply.bulk("selected-slots");
  reply.array(1);
  reply.array(2);
  reply.integer(0);
  reply.integer(kSlotCount - 1);
  number("all-commands-all-slots-us", tracking.cpu_ns / 1000);
  number("net-bytes-all-commands-all-slots", tracking.network_bytes);
  number("collection-start-time-unix-ms", tracking.started_at);
  number("collection-duration-ms", tracking.duration);
  if (options.by_cpu) {
    number("total-cpu-time-user-ms", tracking.cpu_ns / 1'000'000);
    number("total-cpu-time-sys-ms", 0);
  }
  if (options.by_network) number("total-net-bytes", tracking.network_bytes / ratio);
  if (options.by_cpu) keys("by-cpu-time-us", kCpuNanos, 1000 * ratio);
  if (options.by_network) keys("by-net-bytes", kNetworkBytes, ratio);
}

}  // namespace

Result<HotKeysOptions> parse_hot_keys_start(std::span<const std::string_view> args) {
  if (args.size() < 4 || !equals_ignoring_case(args[2], "metrics"))
    return refused_start("METRICS parameter is required");
  uint32_t metrics = 0;
  if (!parse_up_to(args[3], 2, metrics)) return refused_start("METRICS count must be > 0 and <= 2");
  if (args.size() < 4 + metrics) return refused_start("METRICS count does not match number of metric types provided");
  HotKeysOptions options;
  for (const std::string_view metric : args.subspan(4, metrics)) {
    if (equals_ignoring_case(metric, "cpu") && std::exchange(options.by_cpu, true))
      return refused_start("METRICS CPU defined more than once!");
    if (equals_ignoring_case(metric, "net") && std::exchange(options.by_network, true))
      return refused_start("METRICS NET defined more than once!");
  }
  if (!options.by_cpu && !options.by_network)
    return refused_start("METRICS no valid metrics passed. Supported: CPU|NET");
  for (size_t i = 4 + metrics; i < args.size(); i += 2) {
    if (i + 1 == args.size()) return refused_start("syntax error");
    if (Status parsed = parse_start_option(args[i], args[i + 1], options); !parsed.ok()) return parsed;
  }
  return options;
}

void answer_hot_keys(CommandId id, std::span<const std::string_view> args, std::span<const HotKeysReport> reports,
                     ReplyWriter& reply) {
  if (reports.empty()) return reply.error(errors::kClusterDown);
  const HotKeysReport before = latest_tracking(reports);
  if (id == CommandId::hotkeys_get) return before.exists ? write_tracking(before, reply) : reply.null();
  if (id == CommandId::hotkeys_stop) return before.is_active ? reply.ok() : reply.null();
  if (id == CommandId::hotkeys_reset)
    return before.is_active ? reply.error("ERR hotkey tracking session in progress, stop tracking first") : reply.ok();
  if (before.is_active) return reply.error("ERR hotkey tracking session already in progress");
  const Result<HotKeysOptions> options = parse_hot_keys_start(args);
  options.ok() ? reply.ok() : reply.error(options.status().message());
}

// The nodes have measured for different times, so their requests are scaled to the longest.
TopReport sum_of_reports(std::span<const TopReport> reports) {
  TopReport sum;
  sum.nodes = sum.nodes_heard = static_cast<uint32_t>(reports.size());
  for (const TopReport& one : reports) sum.measured_us = std::max(sum.measured_us, one.measured_us);
  HeavyNames hot_keys, commands, awaited;
  KindTable reads, contents, kept;
  for (const TopReport& one : reports) {
    awaited.add(one.awaited_keys);
    sum.rules.insert(sum.rules.end(), one.rules.begin(), one.rules.end());
    if (one.measured_us == 0) continue;
    const double longer = static_cast<double>(sum.measured_us) / static_cast<double>(one.measured_us);
    hot_keys.add(scaled(one.hot_keys, longer));
    commands.add(scaled(one.commands, longer));
    reads.add(scaled(one.kind_reads, longer));
  }
  sum.hot_keys = hot_keys.heaviest(kReportedNames);
  sum.commands = commands.heaviest(kReportedNames);
  sum.kind_reads = reads.list();
  sum.awaited_keys = awaited.heaviest(HotKeysOptions::kCountMax);
  sum.rules = choose_rules(sum.rules);
  uint64_t described_keys = 0;
  std::set<std::pair<uint8_t, std::string_view>> listed;  // a former head may still list a key
  for (const TopReport& one : reports) {
    sum.keys += one.keys;
    sum.keys_sampled += one.keys_sampled;
    sum.memory_bytes += one.memory_bytes;
    sum.saved_bytes += one.saved_bytes;
    contents.add(one.kind_contents);
    kept.add(one.kept_contents);
    if (one.keys_sampled > 0) described_keys += one.keys;
    for (const NamedCounts& key : one.largest_keys) {
      if (listed.emplace(key.db, key.name).second) sum.largest_keys.push_back(key);
    }
  }
  // A node that has no sample yet is taken to be like the others.
  const double factor = static_cast<double>(sum.keys) / static_cast<double>(std::max<uint64_t>(described_keys, 1));
  sum.memory_bytes = static_cast<uint64_t>(static_cast<double>(sum.memory_bytes) * factor);
  sum.saved_bytes = static_cast<uint64_t>(static_cast<double>(sum.saved_bytes) * factor);
  sum.kind_contents = scaled(contents.list(), factor);
  sum.kept_contents = scaled(kept.list(), factor);
  sum.largest_keys = highest(std::move(sum.largest_keys), kMemoryBytes, HotKeysOptions::kCountMax);
  return sum;
}

std::string encode_top(const TopReport& report) { return encode(report, kWireVersion); }

std::optional<TopReport> decode_top(std::string_view bytes) {
  TopReport report;
  VersionedReader reader(bytes, oldest_spoken(kWireVersion));
  reader(report);
  if (reader.failed()) return std::nullopt;
  return report;
}

}  // namespace chainring::protocol
