// Metrics. Each is declared once, in base/metrics/metric_rows.inc. That table drives /metrics and docs/metrics.md.
//
// We do not use prometheus-cpp, because our counters are plain members of single-threaded objects. That library would
// need a second copy of each, either in a registry of atomics and mutexes or in a MetricFamily with a string for every
// label. It would replace only the hundred lines that write the text format.
//
// Format: Prometheus' text format, version 0.0.4. Names end with their unit: _seconds, _bytes, and _total for counters.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>

#include "base/metrics/latency.h"
#include "base/time.h"

namespace chainring {

enum class Metric : uint8_t {
#define METRIC(id, ...) id,
#include "base/metrics/metric_rows.inc"
#undef METRIC
  count_
};
inline constexpr size_t kMetricCount = static_cast<size_t>(Metric::count_);

enum class MetricType : uint8_t { counter, gauge, histogram };

struct MetricSpec {
  Metric id;
  std::string_view name;  // "chainring_commands_total"
  MetricType type;
  uint8_t roles;                 // the roles that have it: a set of Role (base/settings/settings.h)
  std::string_view labels = {};  // names, separated by spaces
  std::string_view doc;          // the HELP text
};

[[nodiscard]] std::span<const MetricSpec> metric_table();
[[nodiscard]] std::string metrics_markdown();  // docs/metrics.md

// Writes the text of the page /metrics.
// Thread-safety: none. Limits: kSeriesMax series of a metric; the values of further ones are added up under the label
// `others`. REQUIRES: all samples of one metric are written together, with a value for each of its labels.
class MetricsWriter {
 public:
  using Labels = std::initializer_list<std::string_view>;
  static constexpr size_t kSeriesMax = 512;  // more than there are commands

  // Writes the help text of a metric that may have no samples.
  void declare(Metric metric) { begin(metric); }
  // For counters and gauges.
  void value(Metric metric, uint64_t value, Labels labels = {});
  void ratio(Metric metric, double share, Labels labels = {});
  void seconds(Metric metric, Micros duration, Labels labels = {});
  // For histograms of durations, in seconds.
  void histogram(Metric metric, const LatencyHistogram& counts, Labels labels = {});

  // REQUIRES: nothing more is written.
  [[nodiscard]] const std::string& text() {
    finish();
    return text_;
  }

 private:
  const MetricSpec& begin(Metric metric);
  void finish();
  [[nodiscard]] bool is_beyond_limit();
  [[nodiscard]] static std::string text_of(const MetricSpec& spec, Labels labels);
  void sample(const MetricSpec& spec, std::string_view suffix, std::string_view labels, std::string_view value);
  void write_histogram(const MetricSpec& spec, const LatencyHistogram& counts, std::string_view labels);

  std::string text_;
  std::string done_;   // the metrics written so far, one byte each
  size_t series_ = 0;  // of the last one
  uint64_t rest_ = 0;  // the sum of its series beyond the limit
  LatencyHistogram rest_histogram_;
};

}  // namespace chainring
