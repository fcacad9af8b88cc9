#include "base/metrics/metrics.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include "base/check.h"
#include "base/settings/settings.h"
#include "base/text.h"

namespace chainring {
namespace {

constexpr uint8_t kNode = kNodeRole;
constexpr uint8_t kRouter = kRouterRole;
constexpr uint8_t kCoordinator = kCoordinatorRole;
constexpr uint8_t kRoles = kNode | kRouter | kCoordinator;

using enum MetricType;

constexpr MetricSpec kTable[] = {
#define METRIC(id_, name_, type_, roles_, ...) \
  {.id = Metric::id_, .name = (name_), .type = (type_), .roles = (roles_), __VA_ARGS__},
#include "base/metrics/metric_rows.inc"
#undef METRIC
};

constexpr std::string_view kIntroduction = R"(# Metrics

Every process serves HTTP on its `bind` address at `http-port`, which is its `port` + 1000 by default. These pages are
read-only and contain no secrets:

| path | response |
| --- | --- |
| `/` | the [dashboard](operations/monitoring.md#the-dashboard) of the whole cluster |
| `/status.json`, `/history.json` | the [data of the dashboard](status.md#by-http) |
| `/metrics` | the metrics below, in the Prometheus text format |
| `/healthz` | 200 if the process is healthy, otherwise 503 with the reason in one line |
| `/livez`, `/readyz` | the [probes](operations/monitoring.md#health-checks) for orchestrators and load balancers |

A node is healthy while it has a lease and a cluster map. A router is healthy while it is connected to the leading
coordinator and to the head of every slot. A coordinator is healthy while it is the leader or knows the leader.

Histogram buckets are powers of two, from 1 microsecond to 8 seconds. The clock is read once per event-loop iteration,
so a request that is answered within one iteration has a duration of 0. A metric has at most 512 series. Any further
series are summed under the label value `others`.

This page is generated from `base/metrics/metric_rows.inc`.

| metric | type | labels | roles | description |
| --- | --- | --- | --- | --- |
)";

std::string_view type_name(MetricType type) {
  switch (type) {
    case counter:
      return "counter";
    case gauge:
      return "gauge";
    case histogram:
      return "histogram";
  }
  check_failed(__FILE__, __LINE__, "type", "a MetricType is one of three");
}

std::string seconds_text(uint64_t micros) {
  std::array<char, 32> text;
  std::snprintf(text.data(), text.size(), "%llu.%06llu", static_cast<unsigned long long>(micros / kMicrosPerSecond),
                static_cast<unsigned long long>(micros % kMicrosPerSecond));
  return text.data();
}

void append_escaped(std::string& out, std::string_view label) {
  for (const char c : label) {
    if (c == '\n') {
      out += "\\n";
    } else {
      if (c == '"' || c == '\\') out.push_back('\\');
      out.push_back(c);
    }
  }
}

// `name="value",...`; value_of(i) is that of the i-th label.
template <class ValueOf>
std::string labels_text(const MetricSpec& spec, ValueOf&& value_of) {
  std::string text;
  std::string_view names = spec.labels;
  for (size_t i = 0; !names.empty(); ++i) {
    const size_t end = std::min(names.find(' '), names.size());
    append_text(text, text.empty() ? "" : ",", names.substr(0, end), "=\"");
    append_escaped(text, value_of(i));
    text.push_back('"');
    names.remove_prefix(std::min(end + 1, names.size()));
  }
  return text;
}

std::string role_names(uint8_t roles) {
  if (roles == kRoles) return "all";
  if (roles == (kNode | kRouter)) return "node, router";
  return roles == kNode ? "node" : roles == kRouter ? "router" : "coordinator";
}

}  // namespace

std::span<const MetricSpec> metric_table() { return kTable; }

const MetricSpec& MetricsWriter::begin(Metric metric) {
  const MetricSpec& spec = kTable[static_cast<size_t>(metric)];
  const char mark = static_cast<char>(metric);
  if (!done_.empty() && done_.back() == mark) return spec;
  finish();
  ASSERT(done_.find(mark) == std::string::npos, "the samples of a metric stand together");
  done_.push_back(mark);
  append_text(text_, "# HELP ", spec.name, ' ', spec.doc, "\n# TYPE ", spec.name, ' ', type_name(spec.type), '\n');
  return spec;
}

bool MetricsWriter::is_beyond_limit() {
  if (series_ < kSeriesMax) {
    ++series_;
    return false;
  }
  return true;
}

// Writes what the last metric's samples beyond the limit add up to.
void MetricsWriter::finish() {
  series_ = 0;
  if (rest_ == 0 && rest_histogram_.count() == 0) return;
  const MetricSpec& spec = kTable[static_cast<uint8_t>(done_.back())];
  const std::string labels = labels_text(spec, [](size_t) { return std::string_view("others"); });
  if (spec.type == MetricType::histogram) {
    write_histogram(spec, std::exchange(rest_histogram_, {}), labels);
  } else {
    sample(spec, "", labels, concat(std::exchange(rest_, 0)));
  }
}

std::string MetricsWriter::text_of(const MetricSpec& spec, Labels labels) {
  const auto declared = static_cast<size_t>(std::count(spec.labels.begin(), spec.labels.end(), ' '));
  ASSERT(labels.size() == (spec.labels.empty() ? 0 : declared + 1), "a sample has the labels that its metric declares");
  return labels_text(spec, [&](size_t i) { return labels.begin()[i]; });
}

void MetricsWriter::sample(const MetricSpec& spec, std::string_view suffix, std::string_view labels,
                           std::string_view value) {
  append_text(text_, spec.name, suffix);
  if (!labels.empty()) append_text(text_, '{', labels, '}');
  append_text(text_, ' ', value, '\n');
}

void MetricsWriter::value(Metric metric, uint64_t value, Labels labels) {
  const MetricSpec& spec = begin(metric);
  ASSERT(spec.type != MetricType::histogram, "a histogram is written whole");
  if (is_beyond_limit()) {
    rest_ += value;
  } else {
    sample(spec, "", text_of(spec, labels), concat(value));
  }
}

void MetricsWriter::ratio(Metric metric, double share, Labels labels) {
  const MetricSpec& spec = begin(metric);
  ASSERT(spec.type == MetricType::gauge, "a ratio can fall");
  sample(spec, "", text_of(spec, labels), std::to_string(share));
}

void MetricsWriter::seconds(Metric metric, Micros duration, Labels labels) {
  const MetricSpec& spec = begin(metric);
  ASSERT(spec.type != MetricType::histogram, "a histogram is written whole");
  sample(spec, "", text_of(spec, labels),
         concat(duration < 0 ? "-" : "", seconds_text(static_cast<uint64_t>(std::abs(duration)))));
}

void MetricsWriter::histogram(Metric metric, const LatencyHistogram& counts, Labels labels) {
  const MetricSpec& spec = begin(metric);
  ASSERT(spec.type == MetricType::histogram, "a histogram is declared as one");
  if (is_beyond_limit()) {
    rest_histogram_ += counts;
  } else {
    write_histogram(spec, counts, text_of(spec, labels));
  }
}

void MetricsWriter::write_histogram(const MetricSpec& spec, const LatencyHistogram& counts, std::string_view labels) {
  const std::string_view comma = labels.empty() ? "" : ",";
  uint64_t count = 0;
  for (size_t i = 0; i + 1 < LatencyHistogram::kBuckets; ++i) {
    count += counts.bucket(i);
    append_text(text_, spec.name, "_bucket{", labels, comma, "le=\"", seconds_text(uint64_t{1} << i), "\"} ", count,
                '\n');
  }
  count += counts.bucket(LatencyHistogram::kBuckets - 1);
  append_text(text_, spec.name, "_bucket{", labels, comma, "le=\"+Inf\"} ", count, '\n');
  sample(spec, "_sum", labels, seconds_text(counts.sum_us()));
  sample(spec, "_count", labels, concat(count));
}

std::string metrics_markdown() {
  std::string out(kIntroduction);
  for (const MetricSpec& spec : kTable) {
    append_text(out, "| `", spec.name, "` | ", type_name(spec.type), " | ", spec.labels, " | ", role_names(spec.roles),
                " | ", spec.doc, " |\n");
  }
  return out;
}

}  // namespace chainring
