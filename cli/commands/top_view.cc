#include "cli/commands/top_view.h"

#include <algorithm>
#include <boost/describe/class.hpp>
#include <cmath>
#include <optional>

#include "base/quantity.h"
#include "base/utf8.h"
#include "cli/commands/top_kinds.h"
#include "cli/commands/top_table.h"
#include "console/phrases.h"
#include "coordinator/report/json.h"
#include "coordinator/report/sharding.h"
#include "protocol/placement_rules.h"
#include "protocol/usage/heavy_names.h"
#include "protocol/usage/rule_choice.h"

namespace chainring::cli {
namespace {

// The names of the fields are the JSON keys.
struct TopView {
  struct Key {
    std::string key;
    int64_t db = 0;
    std::optional<int64_t> key_bytes = {};  // only if the name is cut
    std::optional<double> requests_per_s = {}, bytes_per_s = {};
    std::optional<uint64_t> memory_bytes = {}, waiters = {}, lost_ms = {}, transactions = {};
  };
  struct Prefix {
    std::string prefix;
    uint64_t keys = 0, memory_bytes = 0;
    double memory_share = 0, reads_per_s = 0, evictions_per_s = 0;
    std::optional<double> without_ttl_share = {}, hit_ratio = {};
    std::vector<Prefix> parts = {};
  };
  struct Kept {
    std::string prefix;
    uint64_t keys = 0, memory_bytes = 0;
  };
  struct Command {
    std::string command;
    double requests_per_s = 0, share = 0;
  };
  struct Suggestion {
    std::string rule, command;
    uint64_t lost_ms = 0, transactions = 0;
  };
  bool estimated = true;
  uint64_t measured_ms = 0, nodes = 0, nodes_heard = 0, keys = 0, keys_sampled = 0, memory_bytes = 0;
  std::vector<Key> hottest_by_requests = {}, hottest_by_bytes = {}, largest_keys = {}, locks = {}, awaited_keys = {};
  std::vector<Prefix> prefixes = {};
  std::vector<Command> commands = {};
  std::vector<Suggestion> suggestions = {};
  uint64_t kept_bytes = 0, compression_saved_bytes = 0;
  std::vector<Kept> kept_prefixes = {};
  std::optional<coordinator::HomeReport> home = {};
};
BOOST_DESCRIBE_STRUCT(TopView::Key, (),
                      (key, db, key_bytes, requests_per_s, bytes_per_s, memory_bytes, waiters, lost_ms, transactions))
BOOST_DESCRIBE_STRUCT(TopView::Suggestion, (), (rule, command, lost_ms, transactions))
BOOST_DESCRIBE_STRUCT(TopView::Prefix, (),
                      (prefix, keys, memory_bytes, memory_share, without_ttl_share, reads_per_s, hit_ratio,
                       evictions_per_s, parts))
BOOST_DESCRIBE_STRUCT(TopView::Kept, (), (prefix, keys, memory_bytes))
BOOST_DESCRIBE_STRUCT(TopView::Command, (), (command, requests_per_s, share))
BOOST_DESCRIBE_STRUCT(TopView, (),
                      (estimated, measured_ms, nodes, nodes_heard, keys, keys_sampled, memory_bytes,
                       hottest_by_requests, hottest_by_bytes, largest_keys, prefixes, commands, locks, awaited_keys,
                       suggestions, kept_bytes, compression_saved_bytes, kept_prefixes, home))

// On a low screen, the kinds get at least so many more rows than each list of keys.
constexpr size_t kMoreKindRows = 4;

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

std::vector<TopView::Key> awaited_rows(const protocol::TopReport& report, size_t count) {
  std::vector<TopView::Key> rows;
  for (const protocol::NamedCounts& one : protocol::highest(report.awaited_keys, protocol::kLostMicros, count)) {
    if (one.counts[protocol::kLostMicros] < protocol::kSuggestedLostMicrosMin) break;
    // One sampled transaction stands for many, so a low count says little.
    if (one.counts[protocol::kWaitingTransactions] < protocol::kSuggestedTransactionsMin) continue;
    TopView::Key& row = rows.emplace_back(key_row(one));
    row.lost_ms = one.counts[protocol::kLostMicros] / kMicrosPerMilli;
    row.transactions = one.counts[protocol::kWaitingTransactions];
  }
  return rows;
}

std::vector<TopView::Prefix> kind_figures(const std::vector<KindRow>& kinds, const protocol::TopReport& report) {
  std::vector<TopView::Prefix> rows;
  for (const KindRow& one : kinds) {
    const auto [hits, misses, evictions] = one.reads;
    TopView::Prefix& row = rows.emplace_back();
    row.prefix = one.kind.empty() ? "(rest)" : escaped_name(one.kind);
    row.keys = one.contents[protocol::kKeys];
    row.memory_bytes = one.contents[protocol::kMemoryBytes];
    row.memory_share = share_of(row.memory_bytes, report.memory_bytes);
    if (row.keys > 0) row.without_ttl_share = share_of(one.contents[protocol::kWithoutTtl], row.keys);
    row.reads_per_s = per_second(hits + misses, report);
    row.evictions_per_s = per_second(evictions, report);
    if (hits + misses > 0) row.hit_ratio = share_of(hits, hits + misses);
    row.parts = kind_figures(one.parts, report);
  }
  return rows;
}

std::vector<TopView::Kept> kept_rows(const protocol::TopReport& report, size_t count) {
  protocol::TopReport kept;
  kept.kind_contents = report.kept_contents;
  std::vector<TopView::Kept> rows;
  for (const TopView::Prefix& one : kind_figures(kind_rows(kept, count), kept))
    rows.push_back({one.prefix, one.keys, one.memory_bytes});
  return rows;
}

std::vector<TopView::Suggestion> suggested_rules(const protocol::TopReport& report, const TopFormat& format) {
  std::vector<TopView::Suggestion> suggestions;
  for (const protocol::RuleCandidate& one : report.rules) {
    if (one.is_too_large) continue;
    const std::string rule = printable(protocol::pattern_to_add(one));
    suggestions.push_back({rule,
                           concat("chainring rules add ", console::shell_quoted(rule),
                                  format.moves_unasked ? " --move" : "", format.cluster_options),
                           one.lost_us / kMicrosPerMilli, one.transactions});
  }
  return suggestions;
}

// A transaction counts for each of its keys, so the figures of keys cannot be added up.
std::vector<TopView::Suggestion> suggested_switch(const protocol::TopReport& report, const TopView& view,
                                                  const TopFormat& format) {
  TopView::Suggestion all{std::string(protocol::kHomeRule),
                          concat("chainring reshard --sharding no", format.cluster_options)};
  for (const protocol::RuleCandidate& one : report.rules) {
    all.lost_ms += one.lost_us / kMicrosPerMilli;
    all.transactions += one.transactions;
  }
  for (const TopView::Key& key : view.awaited_keys) {
    all.lost_ms = std::max(all.lost_ms, key.lost_ms.value_or(0));
    all.transactions = std::max(all.transactions, key.transactions.value_or(0));
  }
  if (all.transactions == 0) return {};
  return {all};
}

// It has all but the kinds, which the text and the JSON group differently.
TopView top_view(const protocol::TopReport& report, const TopFormat& format) {
  const size_t count = format.count;
  TopView view{true,
               report.measured_us / kMicrosPerMilli,
               report.nodes,
               report.nodes_heard,
               report.keys,
               report.keys_sampled,
               report.memory_bytes};
  view.kept_bytes = protocol::total_counts(report.kept_contents)[protocol::kMemoryBytes];
  view.home = format.home;
  view.kept_prefixes = kept_rows(report, count);
  view.compression_saved_bytes = report.saved_bytes;
  view.hottest_by_requests = hottest_rows(report, protocol::kRequests, count);
  view.hottest_by_bytes = hottest_rows(report, protocol::kNetworkBytes, count);
  for (const protocol::NamedCounts& one : protocol::highest(report.largest_keys, protocol::kMemoryBytes, count))
    view.largest_keys.emplace_back(key_row(one)).memory_bytes = one.counts[protocol::kMemoryBytes];
  for (const protocol::NamedCounts& one : protocol::highest(report.locks, 0, count))
    view.locks.emplace_back(key_row(one)).waiters = one.counts[0];
  view.awaited_keys = awaited_rows(report, count);
  if (format.remedy == TopRemedy::rules) view.suggestions = suggested_rules(report, format);
  if (format.remedy == TopRemedy::no_sharding) view.suggestions = suggested_switch(report, view, format);
  uint64_t all = 0;
  for (const protocol::NamedCounts& one : report.commands) all += one.counts[protocol::kRequests];
  for (const protocol::NamedCounts& one : protocol::highest(report.commands, protocol::kRequests, count)) {
    const uint64_t requests = one.counts[protocol::kRequests];
    view.commands.push_back({printable(one.name), per_second(requests, report), share_of(requests, all)});
  }
  return view;
}

std::string per_second_text(double rate) { return rate > 0 && rate < 1 ? "<1" : concat(std::llround(rate)); }

std::string lost_text(uint64_t lost_ms) { return duration_text(static_cast<Micros>(lost_ms) * kMicrosPerMilli); }

std::string key_table(std::vector<std::string> heading, const std::vector<TopView::Key>& keys, size_t count,
                      size_t width) {
  if (keys.empty()) return {};
  std::vector<std::vector<std::string>> rows = {std::move(heading)};
  for (const TopView::Key& key : keys) {
    if (rows.size() > count) break;
    std::vector<std::string>& row = rows.emplace_back();
    if (key.requests_per_s) row.push_back(per_second_text(*key.requests_per_s));
    if (key.bytes_per_s) row.push_back(bytes_text(std::llround(*key.bytes_per_s)));
    if (key.memory_bytes) row.push_back(bytes_text(static_cast<int64_t>(*key.memory_bytes)));
    if (key.waiters) row.push_back(concat(*key.waiters));
    if (key.lost_ms) row.push_back(lost_text(*key.lost_ms));
    if (key.transactions) row.push_back(concat(*key.transactions));
    row.push_back(concat(key.db));
    row.push_back(key.key_bytes ? key.key + "..." : key.key.empty() ? "(empty)" : key.key);
  }
  return fitted_table(std::move(rows), width);
}

std::string kind_table(const protocol::TopReport& report, size_t count, size_t width) {
  const auto percent = [](std::optional<double> share) { return share ? percent_text(*share) : "-"; };
  std::vector<std::vector<std::string>> rows = {
      {"KEYS", "MEMORY", "SHARE", "NO TTL", "READS/S", "HITS", "EVICTED/S", "KIND OF KEY"}};
  for (const TopView::Prefix& one : kind_figures(kind_rows(report, count), report)) {
    rows.push_back({concat(one.keys), bytes_text(static_cast<int64_t>(one.memory_bytes)), percent(one.memory_share),
                    percent(one.without_ttl_share), per_second_text(one.reads_per_s), percent(one.hit_ratio),
                    per_second_text(one.evictions_per_s), one.prefix});
  }
  if (rows.size() == 1) return {};
  // Columns without figures go first.
  const auto [hits, misses, evictions] = protocol::total_counts(report.kind_reads);
  std::vector<std::string_view> dispensable = {"NO TTL", "KEYS", "READS/S", "EVICTED/S", "HITS"};
  if (hits + misses == 0) dispensable.insert(dispensable.begin(), {"HITS", "READS/S"});
  if (evictions == 0) dispensable.insert(dispensable.begin(), "EVICTED/S");
  return fitted_table(std::move(rows), width, dispensable);
}

// It lists as many kinds as fit [kept-shown].
std::string kept_line(const TopView& view, size_t width) {
  std::string line = concat("Kept: ", bytes_text(static_cast<int64_t>(view.kept_bytes)), " (",
                            percent_text(share_of(view.kept_bytes, view.memory_bytes)), ')');
  std::string_view separator = " in ";
  for (const TopView::Kept& one : view.kept_prefixes) {
    const std::string more = concat(separator, one.prefix, ' ', bytes_text(static_cast<int64_t>(one.memory_bytes)));
    if (line.size() + more.size() > width) break;
    line += more;
    separator = ", ";
  }
  return line + '\n';
}

std::string top_summary(const TopView& view, size_t width) {
  std::string text = concat("Estimates from ", duration_text(static_cast<Micros>(view.measured_ms) * kMicrosPerMilli),
                            " and ", view.keys_sampled, " of ", quantity_text(view.keys, "key"), " (",
                            bytes_text(static_cast<int64_t>(view.memory_bytes)), " a copy)\n");
  if (view.nodes_heard < view.nodes)
    append_text(text, "Only ", view.nodes_heard, " of ", view.nodes, " nodes have answered.\n");
  if (view.home) text += coordinator::home_text(*view.home);
  if (view.kept_bytes > 0) text += kept_line(view, width);
  if (view.compression_saved_bytes > 0) {
    append_text(text, "Compression saves ", bytes_text(static_cast<int64_t>(view.compression_saved_bytes)),
                " a copy\n");
  }
  std::string line = view.commands.empty() ? "Commands: none" : "Commands:";
  for (const TopView::Command& one : view.commands) {
    const std::string more = concat(line.ends_with(':') ? " " : ", ", one.command, ' ', percent_text(one.share), " (",
                                    per_second_text(one.requests_per_s), "/s)");
    if (line.size() + more.size() > width) break;
    line += more;
  }
  return concat(text, line, '\n');
}

std::string top_advice(const protocol::TopReport& report, const TopView& view) {
  std::string text;
  if (!view.suggestions.empty()) text = "Transactions would be faster with their keys in one slot. Run:\n";
  for (const TopView::Suggestion& one : view.suggestions) append_text(text, "  ", one.command, '\n');
  if (!text.empty() || view.awaited_keys.empty()) return text;
  return report.rules.empty() ? "No placement rule is suggested. Keys with the same {tag} share a slot.\n"
                              : "A placement rule would put too much into one slot. Give related keys a {tag}.\n";
}

// The length of the whole lines that fit above the cursor's row.
size_t bytes_on_screen(std::string_view text, const TopFormat& format) {
  size_t bytes = 0;
  for (size_t rows = 0; bytes < text.size();) {
    const size_t length = text.find('\n', bytes) - bytes;
    rows += length == 0 ? 1 : (length - 1) / format.width + 1;
    if (rows >= format.height) break;
    bytes += length + 1;
  }
  return bytes;
}

}  // namespace

std::string top_json(const protocol::TopReport& report, const TopFormat& format) {
  TopView view = top_view(report, format);
  view.prefixes = kind_figures(prefix_rows(report, format.count), report);
  return coordinator::json_of(view) + '\n';
}

std::string top_text(const protocol::TopReport& report, const TopFormat& format) {
  constexpr size_t kSpacedRowsMin = 3;  // shorter lists may do without the empty lines between them
  const TopView view = top_view(report, format);
  const auto fits = [&](const std::string& text) { return bytes_on_screen(text, format) == text.size(); };
  const auto text_with = [&](size_t kinds, size_t keys) {
    std::vector<std::string> sections = {
        top_summary(view, format.width),
        kind_table(report, std::min(kinds, format.count), format.width),
        key_table({"LOST", "TRANSACTIONS", "DB", "KEYS THAT TRANSACTIONS WAIT FOR"}, view.awaited_keys, keys + 1,
                  format.width) +
            (format.remedy == TopRemedy::none ? "" : top_advice(report, view)),
        key_table({"REQUESTS/S", "BYTES/S", "DB", "HOTTEST KEYS BY REQUESTS"}, view.hottest_by_requests, keys,
                  format.width),
        key_table({"REQUESTS/S", "BYTES/S", "DB", "HOTTEST KEYS BY BYTES"}, view.hottest_by_bytes, keys, format.width),
        key_table({"MEMORY", "DB", "LARGEST KEYS"}, view.largest_keys, keys, format.width),
        key_table({"WAITERS", "DB", "LOCKS"}, view.locks, keys, format.width)};
    std::erase(sections, "");
    const std::string spaced = join_with("\n", sections);
    return keys >= kSpacedRowsMin || fits(spaced) ? spaced : join_with("", sections);
  };
  size_t keys = std::min(format.count, format.height), kinds = keys;
  while (keys > 1 && !fits(text_with(keys + kMoreKindRows, keys))) --keys;
  while (kinds > 1 && !fits(text_with(kinds, keys))) --kinds;
  const std::string text = text_with(kinds, keys);
  return text.substr(0, bytes_on_screen(text, format));
}

}  // namespace chainring::cli
