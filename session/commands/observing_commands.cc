// SLOWLOG, MONITOR and LATENCY: what operators see of commands.

#include <algorithm>

#include "protocol/command/categories.h"
#include "session/commands/commands.h"

namespace chainring::session {
namespace {

using protocol::CommandId;
using Event = LatencyEvents::Event;
using Sample = LatencyEvents::Sample;

// ---- SLOWLOG ----------------------------------------------------------------------------------------------------

void slowlog_get(CommandContext& call) {
  constexpr int64_t kDefaultCount = 10;
  const auto count = call.args.size() > 2 ? parse_int(call.args[2]) : kDefaultCount;
  if (call.args.size() > 3) {
    return call.reply.error("ERR unknown subcommand or wrong number of arguments for 'GET'. Try SLOWLOG HELP.");
  }
  if (!count || *count < -1) return call.reply.error("ERR count should be greater than or equal to -1");
  const std::deque<SlowLog::Entry>& entries = call.clients.slow_log().entries();
  const size_t shown = *count < 0 ? entries.size() : std::min(entries.size(), static_cast<size_t>(*count));
  call.reply.array(shown);
  for (size_t i = 0; i < shown; ++i) {
    const SlowLog::Entry& entry = entries[i];
    call.reply.array(6);
    call.reply.id(entry.id);
    call.reply.integer(entry.at / 1000);
    call.reply.integer(entry.duration);
    call.reply.array(entry.args.size());
    for (const std::string& arg : entry.args) call.reply.bulk(arg);
    call.reply.bulk(entry.address);
    call.reply.bulk(entry.name);
  }
}

void slowlog_len(CommandContext& call) {
  call.reply.integer(static_cast<int64_t>(call.clients.slow_log().entries().size()));
}

void slowlog_reset(CommandContext& call) {
  call.clients.slow_log().clear();
  call.reply.ok();
}

// ---- MONITOR ----------------------------------------------------------------------------------------------------

void monitor(CommandContext& call) {
  call.clients.monitors().add(call.client.id);
  call.reply.ok();
}

// ---- LATENCY ----------------------------------------------------------------------------------------------------

void latest(CommandContext& call) {
  const LatencyEvents::Events& events = call.clients.latency_events().all();
  call.reply.array(events.size());
  for (const auto& [name, event] : events) {
    call.reply.array(4);
    call.reply.bulk(name);
    call.reply.integer(event.samples.back().at);
    call.reply.integer(event.samples.back().ms);
    call.reply.integer(event.most_ms);
  }
}

void history(CommandContext& call) {
  const Event* const event = call.clients.latency_events().find(call.args[2]);
  call.reply.array(event == nullptr ? 0 : event->samples.size());
  if (event == nullptr) return;
  for (const Sample& sample : event->samples) {
    call.reply.array(2);
    call.reply.integer(sample.at);
    call.reply.integer(sample.ms);
  }
}

void reset_events(CommandContext& call) {
  LatencyEvents& events = call.clients.latency_events();
  int64_t count = static_cast<int64_t>(events.all().size());
  if (call.args.size() == 2) {
    events.clear();
  } else {
    count = 0;
    for (const std::string_view name : call.args.subspan(2)) count += events.forget(name) ? 1 : 0;
  }
  call.reply.integer(count);
}

std::string age(int64_t seconds) {
  if (seconds < 60) return concat(seconds, 's');
  if (seconds < 3600) return concat(seconds / 60, 'm');
  if (seconds < 24 * 3600) return concat(seconds / 3600, 'h');
  return concat(seconds / (24 * 3600), 'd');
}

// Columns of characters, one for each sample, with its age written downward below it.
void append_graph(std::string& out, const std::vector<Sample>& samples, int64_t low, int64_t high, int64_t now) {
  constexpr int64_t kRows = 4;
  constexpr std::string_view kLevels = "_o#";  // within one row
  const auto levels = static_cast<int64_t>(kLevels.size());
  const int64_t steps = kRows * levels;
  size_t longest = 0;
  for (const Sample& sample : samples) longest = std::max(longest, age(now - sample.at).size());
  for (int64_t row = kRows - 1; row >= 0; --row) {
    for (const Sample& sample : samples) {
      const int64_t range = std::max<int64_t>(high - low, 1);
      const int64_t step = std::min((sample.ms - low) * steps / range, steps - 1) - row * levels;
      out.push_back(step < 0 ? ' ' : step < levels ? kLevels[static_cast<size_t>(step)] : '|');
    }
    out.push_back('\n');
  }
  out.push_back('\n');
  for (size_t i = 0; i < longest; ++i) {
    for (const Sample& sample : samples) {
      const std::string text = age(now - sample.at);
      out.push_back(i < text.size() ? text[i] : ' ');
    }
    out.push_back('\n');
  }
}

void graph(CommandContext& call) {
  constexpr size_t kColumns = 80;
  const Event* const event = call.clients.latency_events().find(call.args[2]);
  if (event == nullptr) {
    return call.reply.error(concat("ERR No samples available for event '", call.args[2], "'"));
  }
  const size_t shown = std::min(event->samples.size(), kColumns);
  const std::vector<Sample> samples(event->samples.end() - static_cast<ptrdiff_t>(shown), event->samples.end());
  const auto by_length = [](const Sample& a, const Sample& b) { return a.ms < b.ms; };
  const auto [low, high] = std::minmax_element(samples.begin(), samples.end(), by_length);
  std::string text = concat(call.args[2], " - high ", high->ms, " ms, low ", low->ms, " ms (all time high ",
                            event->most_ms, " ms)\n", std::string(kColumns, '-'), '\n');
  append_graph(text, samples, low->ms, high->ms, call.clients.env().now.wall / 1000);
  call.reply.verbatim(text);
}

void doctor(CommandContext& call) {
  const int64_t threshold = call.clients.env().settings.number(Setting::latency_monitor_threshold);
  const LatencyEvents::Events& events = call.clients.latency_events().all();
  std::string text;
  if (threshold == 0 && events.empty()) {
    text =
        "Latency monitoring is disabled. Enable it with CONFIG SET latency-monitor-threshold MILLISECONDS. LATENCY "
        "HISTOGRAM always shows the durations of all commands.\n";
  } else if (events.empty()) {
    text = concat("No command has taken ", threshold, " ms or longer.\n");
  }
  size_t number = 0;
  for (const auto& [name, event] : events) {
    int64_t sum = 0;
    for (const Sample& sample : event.samples) sum += sample.ms;
    const auto count = static_cast<int64_t>(event.samples.size());
    const int64_t period = (event.samples.back().at - event.samples.front().at) / std::max<int64_t>(count - 1, 1);
    append_text(text, ++number, ". ", name, ": ", count, " latency spikes (average ", sum / count, " ms, period ",
                period, " s). Worst all time event ", event.most_ms, " ms.\n");
  }
  if (!events.empty()) {
    text.append(
        "\nThe other events show where commands spent their time: `execution` is work in this process, and the `wait-` "
        "events are waits for others. SLOWLOG GET lists the slow commands and, on a router, the nodes that executed "
        "them. INFO commandstats shows the time per command, and INFO chainring on a router the time per node. "
        "`wait-slot` means that a slot was unavailable; `chainring status` shows whether any slot still is.\n");
  }
  call.reply.verbatim(text);
}

// How many calls took less than each power of two, as Redis tells it: only where the number grows.
void write_histogram(const LatencyHistogram& counts, protocol::ReplyWriter& reply) {
  std::vector<std::pair<int64_t, int64_t>> buckets;
  uint64_t calls = 0;
  for (size_t i = 0; i < LatencyHistogram::kBuckets; ++i) {
    if (counts.bucket(i) == 0) continue;
    calls += counts.bucket(i);
    buckets.emplace_back(int64_t{1} << i, static_cast<int64_t>(calls));
  }
  reply.map(2);
  reply.bulk("calls");
  reply.integer(static_cast<int64_t>(calls));
  reply.bulk("histogram_usec");
  reply.map(buckets.size());
  for (const auto& [below, count] : buckets) {
    reply.integer(below);
    reply.integer(count);
  }
}

void histogram(CommandContext& call) {
  call.clients.statistics().add_up();
  const Counters& counters = call.clients.statistics().counters();
  std::vector<const protocol::CommandSpec*> shown;
  const auto add = [&](const protocol::CommandSpec& command) {
    if (counters.durations_of(command.id) != nullptr && !std::ranges::contains(shown, &command))
      shown.push_back(&command);
  };
  for (const std::string_view name : call.args.subspan(2)) {
    const protocol::CommandSpec* const command = protocol::find_command(name);
    if (command == nullptr) continue;
    add(*command);
    std::ranges::for_each(protocol::subcommands(*command), add);
  }
  if (call.args.size() == 2) std::ranges::for_each(protocol::command_table(), add);
  call.reply.map(shown.size());
  for (const protocol::CommandSpec* const command : shown) {
    call.reply.bulk(command->name);
    write_histogram(*counters.durations_of(command->id), call.reply);
  }
}

}  // namespace

void add_observing_commands(HandlerTable& table) {
  set_handler(table, CommandId::slowlog_get, slowlog_get);
  set_handler(table, CommandId::slowlog_len, slowlog_len);
  set_handler(table, CommandId::slowlog_reset, slowlog_reset);
  set_handler(table, CommandId::monitor, monitor);
  set_handler(table, CommandId::latency_doctor, doctor);
  set_handler(table, CommandId::latency_graph, graph);
  set_handler(table, CommandId::latency_histogram, histogram);
  set_handler(table, CommandId::latency_history, history);
  set_handler(table, CommandId::latency_latest, latest);
  set_handler(table, CommandId::latency_reset, reset_events);
}

}  // namespace chainring::session
