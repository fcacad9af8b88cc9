#include "cli/commands/top_kinds.h"

#include <algorithm>
#include <map>

#include "base/text.h"
#include "protocol/usage/heavy_names.h"
#include "protocol/usage/key_kinds.h"
#include "protocol/usage/kind_table.h"

namespace chainring::cli {
namespace {

// Kinds are folded further while the rows explain less than this share of the memory.
constexpr uint64_t kExplainedPercentMin = 80;

void add_to_row(KindRow& sum, const KindRow& more) {
  protocol::add_counts(sum.contents, more.contents);
  protocol::add_counts(sum.reads, more.reads);
}

// A kind without a word, such as *:*, explains nothing.
uint64_t explained_bytes(const protocol::CountList& kinds, size_t count) {
  uint64_t bytes = 0;
  for (const protocol::NamedCounts& one : protocol::highest(kinds, protocol::kMemoryBytes, count)) {
    if (!std::ranges::all_of(one.name, protocol::is_separator)) bytes += one.counts[protocol::kMemoryBytes];
  }
  return bytes;
}

protocol::CountList folded_to_fit(protocol::CountList kinds, size_t count) {
  const uint64_t all = protocol::total_counts(kinds)[protocol::kMemoryBytes];
  for (const size_t parts : {64U, 16U, 8U}) {
    const uint64_t explained = explained_bytes(kinds, count);
    if (explained * 100 >= all * kExplainedPercentMin) break;
    protocol::CountList folded = protocol::fold_kinds(kinds, parts);
    if (explained_bytes(folded, count) > explained) kinds = std::move(folded);
  }
  return kinds;
}

// The reads were folded by other counts, so a hot user:ann:feed has to find its row user:*:feed.
std::vector<KindRow> all_kind_rows(const protocol::TopReport& report, size_t count) {
  std::vector<KindRow> rows;
  for (const protocol::NamedCounts& one : folded_to_fit(report.kind_contents, count))
    rows.push_back({one.name, one.counts});
  for (const protocol::NamedCounts& one : report.kind_reads) {
    KindRow* narrowest = nullptr;
    for (KindRow& row : rows) {
      if (!protocol::kind_covers(row.kind, one.name)) continue;
      if (narrowest == nullptr || protocol::kind_covers(narrowest->kind, row.kind)) narrowest = &row;
    }
    if (narrowest == nullptr) narrowest = &rows.emplace_back(KindRow{one.name});
    protocol::add_counts(narrowest->reads, one.counts);
  }
  return rows;
}

// Its greatest share of the reads, the evictions, or the memory, which counts four times. Single hot keys have their
// own list.
double weight_of_row(const KindRow& row, const KindRow& all) {
  const auto share = [](uint64_t part, uint64_t whole) {
    return static_cast<double>(part) / (static_cast<double>(whole) + 1);
  };
  const auto reads = [](const KindRow& one) { return one.reads[protocol::kHits] + one.reads[protocol::kMisses]; };
  const double memory = share(row.contents[protocol::kMemoryBytes], all.contents[protocol::kMemoryBytes]);
  if (row.kind.find('*') == std::string::npos) return 4 * memory;
  return std::max({4 * memory, share(reads(row), reads(all)),
                   share(row.reads[protocol::kEvictions], all.reads[protocol::kEvictions])});
}

std::vector<KindRow> weightiest_and_rest(std::vector<KindRow> rows, size_t count) {
  KindRow all, rest;
  for (const KindRow& row : rows) add_to_row(all, row);
  std::ranges::stable_sort(rows, std::greater(), [&](const KindRow& row) { return weight_of_row(row, all); });
  std::vector<KindRow> shown;
  for (KindRow& row : rows) {
    if (shown.size() < count && !row.kind.empty()) {
      shown.push_back(std::move(row));
    } else {
      add_to_row(rest, row);
    }
  }
  std::ranges::stable_sort(shown, std::greater(),
                           [](const KindRow& row) { return row.contents[protocol::kMemoryBytes]; });
  if (shown.size() < rows.size()) shown.push_back(std::move(rest));
  return shown;
}

}  // namespace

std::vector<KindRow> kind_rows(const protocol::TopReport& report, size_t count) {
  return weightiest_and_rest(all_kind_rows(report, count), count);
}

std::vector<KindRow> prefix_rows(const protocol::TopReport& report, size_t count) {
  std::map<std::string, std::vector<KindRow>> groups;
  for (const KindRow& row : all_kind_rows(report, count)) {
    const std::string_view prefix = protocol::first_prefix(row.kind);
    groups[prefix.empty() ? row.kind : concat(prefix, '*')].push_back(row);
  }
  std::vector<KindRow> rows;
  for (const auto& [name, parts] : groups) {
    KindRow& row = rows.emplace_back(KindRow{parts.size() == 1 ? parts.front().kind : name});
    for (const KindRow& part : parts) add_to_row(row, part);
    if (parts.size() > 1) row.parts = weightiest_and_rest(parts, count);
  }
  return weightiest_and_rest(std::move(rows), count);
}

}  // namespace chainring::cli
