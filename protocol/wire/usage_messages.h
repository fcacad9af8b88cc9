// What nodes report about their keys and requests, for `chainring top` and HOTKEYS (docs/design/usage.md). These
// messages have names of keys, so they never go to a coordinator [names-need-rights].
//
// Thread-safety: plain values.
#pragma once

#include <array>
#include <string>
#include <vector>

#include "base/time.h"
#include "protocol/wire/load_messages.h"

namespace chainring::protocol {

// Each list below says which of these sets of counts it has.
enum KeyCount : uint8_t { kRequests, kNetworkBytes, kCpuNanos };
enum ReadCount : uint8_t { kHits, kMisses, kEvictions };
enum ContentCount : uint8_t { kKeys, kMemoryBytes, kWithoutTtl };
enum WaitCount : uint8_t { kWaitingTransactions, kLostMicros };

// A key, a kind of keys, a command or a lock, with its counts.
struct NamedCounts {
  using Counts = std::array<uint64_t, 3>;
  static constexpr size_t kNameBytesMax = 1024;

  std::string name;         // its first kNameBytesMax bytes
  uint32_t name_bytes = 0;  // of the whole name
  uint8_t db = 0;
  Counts counts = {};

  [[nodiscard]] static NamedCounts of(std::string_view name, uint8_t db, const Counts& counts) {
    return {std::string(name.substr(0, kNameBytesMax)), static_cast<uint32_t>(name.size()), db, counts};
  }
  void fields(auto& a) { a(name, name_bytes, db, counts[0], counts[1], counts[2]); }
};
using CountList = std::vector<NamedCounts>;

inline void add_counts(NamedCounts::Counts& sum, const NamedCounts::Counts& more) {
  for (size_t which = 0; which < sum.size(); ++which) sum[which] += more[which];
}
[[nodiscard]] inline NamedCounts::Counts total_counts(const CountList& list) {
  NamedCounts::Counts total = {};
  for (const NamedCounts& one : list) add_counts(total, one.counts);
  return total;
}

// The reply to RING TOP, for one node or for all. A reader ignores what follows the fields that it knows.
struct TopReport {
  uint32_t nodes = 1;         // that hold slots
  uint32_t nodes_heard = 1;   // that have answered
  uint64_t measured_us = 0;   // the period of the next three lists
  CountList hot_keys;         // KeyCount
  CountList commands;         // KeyCount
  CountList kind_reads;       // ReadCount
  uint64_t keys = 0;          // at their heads, so each counts once
  uint64_t keys_sampled = 0;  // those on which the rest is based
  uint64_t memory_bytes = 0;
  CountList kind_contents;           // ContentCount
  CountList largest_keys;            // ContentCount
  CountList locks;                   // the first count is that of the waiters
  CountList awaited_keys;            // WaitCount, of the last one to two minutes
  std::vector<RuleCandidate> rules;  // all candidates of one node, or those that are chosen for the cluster
  CountList kept_contents;           // ContentCount, of the kinds that evict-only does not name
  uint64_t saved_bytes = 0;          // by compression
  // Nothing reads these two, and this program leaves them empty. They keep their place in the encoding.
  CountList prefix_reads, prefix_contents;
  void fields(auto& a) {
    a(nodes, nodes_heard, measured_us, hot_keys, commands, prefix_reads, keys, keys_sampled, memory_bytes,
      prefix_contents, largest_keys, locks);
    a(kind_reads, kind_contents, awaited_keys, rules, kept_contents, saved_bytes);
  }
};

// The arguments of HOTKEYS START.
struct HotKeysOptions {
  static constexpr uint32_t kCountMax = 64;

  bool by_cpu = false;
  bool by_network = false;
  uint32_t count = 10;
  uint32_t seconds = 0;  // 0: until HOTKEYS STOP
  uint32_t sample_ratio = 1;
  void fields(auto& a) { a(by_cpu, by_network, count, seconds, sample_ratio); }
};

// A node's answer to any subcommand of HOTKEYS. It describes the tracking as it was before that subcommand.
struct HotKeysReport {
  bool exists = false;
  bool is_active = false;
  HotKeysOptions options;
  Millis started_at = 0;  // a time of keys
  Millis duration = 0;
  uint64_t cpu_ns = 0;  // of all requests, like the next
  uint64_t network_bytes = 0;
  CountList keys;  // KeyCount
  void fields(auto& a) { a(exists, is_active, options, started_at, duration, cpu_ns, network_bytes, keys); }
};

}  // namespace chainring::protocol
