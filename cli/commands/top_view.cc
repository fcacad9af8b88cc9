#include "cli/commands/top_view.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <optional>

#include "base/quantity.h"
#include "base/text_table.h"
#include "coordinator/report/json.h"
#include "protocol/usage/heavy_names.h"
#include "protocol/usage/prefixes.h"

namespace chainring::cli {
namespace {

// The names of the fields are the JSON keys.
struct TopView {
  struct Key {
    std::string key;
    int64_t db = 0;
    std::optional<int64_t> key_bytes = {};  // only if the name is cut
    std::optional<double> requests_per_s = {}, bytes_per_s = {};
    std::optional<uint64_t> memory_bytes = {}, waiters = {};
  };
  struct Prefix {
    std::string prefix;
    uint64_t keys = 0, memory_bytes = 0;
    double memory_share = 0, reads_per_s = 0, evictions_per_s = 0;
    std::optional<double> without_ttl_share = {}, hit_ratio = {};
    std::vector<Prefix> parts = {};
    double weight = 0;  // its greatest share of the memory, the reads or the evictions; not in the JSON
  };
  struct Command {
    std::string command;
    double requests_per_s = 0, share = 0;
  };
  bool estimated = true;
  uint64_t measured_ms = 0, nodes = 0, nodes_heard = 0, keys = 0, keys_sampled = 0, memory_bytes = 0;
  std::vector<Key> hottest_by_requests = {}, hottest_by_bytes = {}, largest_keys = {}, locks = {};
  std::vector<Prefix> prefixes = {};
  std::vector<Command> commands = {};
};
BOOST_DESCRIBE_STRUCT(TopView::Key, (), (key, db, key_bytes, requests_per_s, bytes_per_s, memory_bytes, waiters))
BOOST_DESCRIBE_STRUCT(TopView::Prefix, (),
                      (prefix, keys, memory_bytes, memory_share, without_ttl_share, reads_per_s, hit_ratio,
                       evictions_per_s, parts))
BOOST_DESCRIBE_STRUCT(TopView::Command, (), (command, requests_per_s, share))
BOOST_DESCRIBE_STRUCT(TopView, (),
                      (estimated, measured_ms, nodes, nodes_heard, keys, keys_sampled, memory_bytes,
                       hottest_by_requests, hottest_by_bytes, largest_keys, prefixes, commands, locks))

// A longer prefix is shown within its shorter one from this weight on.
constexpr double kPartWeightMin = 0.02;
constexpr size_t kShownNameBytesMax = 120;

double share_of(uint64_t part, uint64_t whole) {
  return whole == 0 ? 0 : static_cast<double>(part) / static_cast<double>(whole);
}
double per_second(uint64_t count, const protocol::TopReport& report) {
  return share_of(count, report.measured_us) * kMicrosPerSecond;
}

std::string escaped_name(std::string_view name) {
  std::string doubled;
  for (const char c : name) doubled.append(c == '\\' ? 2 : 1, c);
  return printable(doubled);
}

TopView::Key key_row(const protocol::NamedCounts& one) {
  TopView::Key row{escaped_name(one.name), one.db};
  if (one.name_bytes != one.name.size()) row.key_bytes = one.name_bytes;
  return row;
}

std::vector<TopView::Key> hottest_rows(const protocol::TopReport& report, protocol::KeyCount which, size_t count) {
  std::vector<TopView::Key> rows;
  for (const protocol::NamedCounts& one : protocol::highest(report.hot_keys, which, count)) {
    TopView::Key& row = rows.emplace_back(key_row(one));
    row.requests_per_s = per_second(one.counts[protocol::kRequests], report);
    row.bytes_per_s = per_second(one.counts[protocol::kNetworkBytes], report);
  }
  return rows;
}

// Returns the next shorter prefix, or an empty text.
std::string_view enclosing_prefix(std::string_view prefix) {
  std::string_view enclosing;
  protocol::for_each_prefix(prefix, [&](std::string_view one) {
    if (one.size() < prefix.size()) enclosing = one;
  });
  return enclosing;
}

std::map<std::string_view, TopView::Prefix> flat_prefixes(const protocol::TopReport& report) {
  std::map<std::string_view, TopView::Prefix> rows;
  for (const protocol::NamedCounts& one : report.prefix_contents) {
    TopView::Prefix& row = rows[one.name];
    row.keys = one.counts[protocol::kKeys];
    row.memory_bytes = one.counts[protocol::kMemoryBytes];
    row.weight = row.memory_share = share_of(row.memory_bytes, report.memory_bytes);
    row.without_ttl_share = share_of(one.counts[protocol::kWithoutTtl], row.keys);
  }
  uint64_t all_reads = 0, all_evictions = 0;
  for (const protocol::NamedCounts& one : report.prefix_reads) {
    if (!enclosing_prefix(one.name).empty()) continue;
    all_reads += one.counts[protocol::kHits] + one.counts[protocol::kMisses];
    all_evictions += one.counts[protocol::kEvictions];
  }
  for (const protocol::NamedCounts& one : report.prefix_reads) {
    const auto [hits, misses, evictions] = one.counts;
    TopView::Prefix& row = rows[one.name];
    row.reads_per_s = per_second(hits + misses, report);
    row.evictions_per_s = per_second(evictions, report);
    if (hits + misses > 0) row.hit_ratio = share_of(hits, hits + misses);
    // The reads of a single hot key do not make its name a prefix worth showing.
    if (row.keys > 1 || enclosing_prefix(one.name).empty())
      row.weight = std::max({row.weight, share_of(hits + misses, all_reads), share_of(evictions, all_evictions)});
  }
  return rows;
}

void keep_weightiest(std::vector<TopView::Prefix>& rows, size_t count) {
  std::ranges::stable_sort(rows, std::greater(), &TopView::Prefix::weight);
  rows.resize(std::min(rows.size(), count));
  std::ranges::stable_sort(rows, std::greater(), &TopView::Prefix::memory_bytes);
}

// In reverse order, a prefix comes after all its parts.
std::vector<TopView::Prefix> prefix_rows(const protocol::TopReport& report, size_t count) {
  std::map<std::string_view, TopView::Prefix> flat = flat_prefixes(report);
  std::vector<TopView::Prefix> rows;
  while (!flat.empty()) {
    auto last = flat.extract(std::prev(flat.end()));
    TopView::Prefix& row = last.mapped();
    row.prefix = last.key().empty() ? "(no prefix)" : escaped_name(last.key()) + '*';
    keep_weightiest(row.parts, count);
    const std::string_view enclosing = enclosing_prefix(last.key());
    if (enclosing.empty()) {
      rows.push_back(std::move(row));
    } else if (row.weight >= kPartWeightMin && flat.contains(enclosing)) {
      flat[enclosing].parts.push_back(std::move(row));
    }
  }
  keep_weightiest(rows, count);
  return rows;
}

TopView top_view(const protocol::TopReport& report, size_t count, size_t prefixes) {
  TopView view{true,
               report.measured_us / kMicrosPerMilli,
               report.nodes,
               report.nodes_heard,
               report.keys,
               report.keys_sampled,
               report.memory_bytes};
  view.hottest_by_requests = hottest_rows(report, protocol::kRequests, count);
  view.hottest_by_bytes = hottest_rows(report, protocol::kNetworkBytes, count);
  for (const protocol::NamedCounts& one : protocol::highest(report.largest_keys, protocol::kMemoryBytes, count))
    view.largest_keys.emplace_back(key_row(one)).memory_bytes = one.counts[protocol::kMemoryBytes];
  for (const protocol::NamedCounts& one : protocol::highest(report.locks, 0, count))
    view.locks.emplace_back(key_row(one)).waiters = one.counts[0];
  view.prefixes = prefix_rows(report, prefixes);
  uint64_t all = 0;
  for (const protocol::NamedCounts& one : report.commands) all += one.counts[protocol::kRequests];
  for (const protocol::NamedCounts& one : protocol::highest(report.commands, protocol::kRequests, count)) {
    const uint64_t requests = one.counts[protocol::kRequests];
    view.commands.push_back({printable(one.name), per_second(requests, report), share_of(requests, all)});
  }
  return view;
}

std::string per_second_text(double rate) { return rate > 0 && rate < 1 ? "<1" : concat(std::llround(rate)); }

// The name is the last column, so that a long or wide one cannot shift the figures.
std::string key_table(std::vector<std::string> heading, const std::vector<TopView::Key>& keys) {
  if (keys.empty()) return {};
  TextTable table(std::move(heading));
  for (const TopView::Key& key : keys) {
    std::vector<std::string> row;
    if (key.requests_per_s) row.push_back(per_second_text(*key.requests_per_s));
    if (key.bytes_per_s) row.push_back(bytes_text(std::llround(*key.bytes_per_s)));
    if (key.memory_bytes) row.push_back(bytes_text(static_cast<int64_t>(*key.memory_bytes)));
    if (key.waiters) row.push_back(concat(*key.waiters));
    row.push_back(concat(key.db));
    row.push_back(key.key.size() > kShownNameBytesMax ? key.key.substr(0, kShownNameBytesMax) + "..." : key.key);
    table.add(std::move(row));
  }
  return '\n' + table.text();
}

void add_prefix_rows(const std::vector<TopView::Prefix>& prefixes, const std::string& indent, TextTable& table) {
  const auto percent = [](std::optional<double> share) { return share ? percent_text(*share) : "-"; };
  for (const TopView::Prefix& one : prefixes) {
    table.add({concat(one.keys), bytes_text(static_cast<int64_t>(one.memory_bytes)), percent(one.memory_share),
               percent(one.without_ttl_share), per_second_text(one.reads_per_s), percent(one.hit_ratio),
               per_second_text(one.evictions_per_s), indent + one.prefix});
    add_prefix_rows(one.parts, indent + "  ", table);
  }
}

}  // namespace

std::string top_json(const protocol::TopReport& report, size_t count) {
  return coordinator::json_of(top_view(report, count, count)) + '\n';
}

std::string top_text(const protocol::TopReport& report, size_t count, size_t prefixes) {
  const TopView view = top_view(report, count, prefixes);
  std::string text = concat("Estimates from ", duration_text(static_cast<Micros>(report.measured_us)),
                            " of requests and ", view.keys_sampled, " of ", quantity_text(view.keys, "key"), " (",
                            bytes_text(static_cast<int64_t>(view.memory_bytes)), " a copy)\n");
  if (view.nodes_heard < view.nodes)
    append_text(text, "Only ", view.nodes_heard, " of ", view.nodes, " nodes have answered.\n");
  std::vector<std::string> commands;
  commands.reserve(view.commands.size());
  for (const TopView::Command& one : view.commands)
    commands.push_back(
        concat(one.command, ' ', percent_text(one.share), " (", per_second_text(one.requests_per_s), "/s)"));
  append_text(text, "Commands: ", commands.empty() ? "none" : join_with(", ", commands), '\n');
  TextTable table({"KEYS", "MEMORY", "SHARE", "NO TTL", "READS/S", "HITS", "EVICTED/S", "PREFIX"});
  add_prefix_rows(view.prefixes, "", table);
  if (!view.prefixes.empty()) append_text(text, '\n', table.text());
  return concat(text, key_table({"REQUESTS/S", "BYTES/S", "DB", "HOTTEST KEYS BY REQUESTS"}, view.hottest_by_requests),
                key_table({"REQUESTS/S", "BYTES/S", "DB", "HOTTEST KEYS BY BYTES"}, view.hottest_by_bytes),
                key_table({"MEMORY", "DB", "LARGEST KEYS"}, view.largest_keys),
                key_table({"WAITERS", "DB", "LOCKS"}, view.locks));
}

}  // namespace chainring::cli
