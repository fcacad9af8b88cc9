// INFO: the fields that every role has. The Backend adds its own fields to each section.
#include <algorithm>
#include <charconv>
#include <cstdio>

#include "base/release.h"
#include "base/settings/percentiles.h"
#include "protocol/redis_version.h"
#include "session/commands/commands.h"
#include "session/outage/availability.h"
#include "session/settings/setting_overrides.h"

namespace chainring::session {
namespace {

std::string with_decimals(int decimals, double value) {
  std::array<char, 32> text;
  const auto [end, failure] = std::to_chars(text.begin(), text.end(), value, std::chars_format::fixed, decimals);
  ASSERT(failure == std::errc(), "no figure has that many digits");
  return {text.begin(), end};
}

std::string human_bytes(int64_t bytes) {
  constexpr std::array<char, 5> kUnits = {'K', 'M', 'G', 'T', 'P'};
  if (bytes < 1024) return concat(bytes, 'B');
  double scaled = static_cast<double>(bytes) / 1024;
  size_t unit = 0;
  for (; scaled >= 1024 && unit + 1 < kUnits.size(); ++unit) scaled /= 1024;
  return with_decimals(2, scaled) + kUnits[unit];
}

std::string two_decimals(double value) { return with_decimals(2, value); }
std::string three_decimals(double value) { return with_decimals(3, value); }

double ratio(int64_t part, int64_t whole) {
  return whole == 0 ? 0 : static_cast<double>(part) / static_cast<double>(whole);
}

// Fields of Redis for what does not exist here. Monitoring reads them, and none of it ever happens.
void zeros(InfoWriter& out, std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names) out.field(name, 0);
}

std::string seconds(Micros duration) {
  std::array<char, 32> text;
  std::snprintf(text.data(), text.size(), "%lld.%06lld", static_cast<long long>(duration / kMicrosPerSecond),
                static_cast<long long>(duration % kMicrosPerSecond));
  return text.data();
}

int64_t of_port(const Clients& clients, PortFigures::Number which) { return clients.statistics().number(which); }

void server(Clients& clients, InfoWriter& out) {
  constexpr int64_t kSecondsPerDay = 86400;
  const RoleFacts& facts = clients.facts();
  const Now now = clients.env().now;
  const int64_t uptime = std::max<Micros>(now.mono - clients.statistics().started_at(), 0) / kMicrosPerSecond;
  out.field("redis_version", protocol::kRedisVersion);
  out.field("redis_mode", clients.env().role.speaks_cluster ? "cluster" : "standalone");
  out.field("os", facts.os);
  out.field("arch_bits", 64);
  out.field("multiplexing_api", facts.multiplexing_api);
  out.field("process_id", facts.pid);
  out.field("process_supervised", "no");
  out.field("run_id", clients.statistics().run_id());
  out.field("tcp_port", clients.port());
  out.field("server_time_usec", now.wall * kMicrosPerMilli);
  out.field("uptime_in_seconds", uptime);
  out.field("uptime_in_days", uptime / kSecondsPerDay);
  out.field("hz", clients.env().settings.number(Setting::hz));
  out.field("configured_hz", clients.env().settings.number(Setting::hz));
  out.field("executable", facts.executable);
  out.field("config_file", facts.config_file);
  out.field("io_threads_active", 0);
  out.field("chainring_version", kChainringVersion);
  out.field("chainring_role", facts.role.name);
  if (!facts.from_environment.empty()) out.field("chainring_from_environment", facts.from_environment);
}

void client_stats(Clients& clients, InfoWriter& out) {
  const RecentLoad& recent = clients.connections().recent();
  const Micros now = clients.env().now.mono;
  out.field("connected_clients", of_port(clients, PortFigures::kConnected));
  out.field("cluster_connections", 0);
  out.field("maxclients", of_port(clients, PortFigures::kConnectedMax));
  out.field("client_recent_max_input_buffer", static_cast<int64_t>(recent.input_buffer.peak(now)));
  out.field("client_recent_max_output_buffer", static_cast<int64_t>(recent.output_buffer.peak(now)));
  out.field("blocked_clients", of_port(clients, PortFigures::kBlocked));
  out.field("tracking_clients", of_port(clients, PortFigures::kTracking));
  out.field("pubsub_clients", of_port(clients, PortFigures::kSubscribed));
  out.field("watching_clients", of_port(clients, PortFigures::kWatching));
  out.field("clients_in_timeout_table", 0);
  out.field("total_watched_keys", static_cast<int64_t>(clients.connections().watch_counts().keys()));
}

// BullMQ and Sidekiq warn unless the policy is noeviction, which it is for a database whose keys are all kept.
void memory_limits(Clients& clients, uint8_t db, InfoWriter& out) {
  const Settings& settings = clients.env().settings;
  const bool may_evict = clients.overrides().eviction_scope(settings).has_any_of(db);
  const int64_t limit = clients.env().backend.memory_limit();  // a router's is that of all nodes, as is used_memory
  out.bytes("maxmemory", limit != 0 ? limit : settings.memory_budget().data);
  out.field("maxmemory_policy", may_evict ? settings.text(Setting::maxmemory_policy) : "noeviction");
}

void memory(Clients& clients, InfoWriter& out) {
  out.field("mem_clients_normal", static_cast<int64_t>(clients.statistics().client_memory()));
  zeros(out, {"mem_clients_slaves", "mem_cluster_links", "mem_aof_buffer", "mem_replication_backlog",
              "mem_total_replication_buffers", "mem_not_counted_for_evict", "lazyfree_pending_objects",
              "lazyfreed_objects"});
}

// The fields of Redis' append-only file. As in Redis, the sizes are there only while a log is written.
void append_only_log(Clients& clients, InfoWriter& out) {
  InfoWriter log;  // only nodes and routers tell of any
  clients.env().backend.info("append-log", log);
  for (const std::string_view name : {"aof_enabled", "aof_rewrite_in_progress", "aof_rewrite_scheduled"})
    out.field(name, log.number(name).value_or(0));
  out.field("aof_last_rewrite_time_sec", -1);
  out.field("aof_current_rewrite_time_sec", -1);
  out.field("aof_last_bgrewrite_status", "ok");
  out.field("aof_rewrites", log.number("aof_rewrites").value_or(0));
  out.field("aof_rewrites_consecutive_failures", 0);
  out.field("aof_last_write_status", log.number("aof_last_write_failed") == 1 ? "err" : "ok");
  zeros(out, {"aof_last_cow_size", "module_fork_in_progress", "module_fork_last_cow_size"});
  for (const std::string_view name : {"aof_current_size", "aof_base_size", "aof_buffer_length", "aof_delayed_fsync"}) {
    if (const std::optional<int64_t> value = log.number(name)) out.field(name, *value);
  }
}

// Clients and frameworks wait for loading:0. As in Redis, the last save counts from the start.
void persistence(Clients& clients, InfoWriter& out) {
  const Now now = clients.env().now;
  const bool is_loading = clients.availability().is_loading();
  out.field("loading", is_loading ? 1 : 0);
  if (is_loading) out.field("loading_eta_seconds", 1);  // libraries ask again after this time
  zeros(out, {"async_loading", "current_cow_peak", "current_cow_size", "current_cow_size_age"});
  out.field("current_fork_perc", "0.00");
  zeros(out, {"current_save_keys_processed", "current_save_keys_total", "rdb_changes_since_last_save"});
  InfoWriter saves;  // only routers tell of any
  clients.env().backend.info("saves", saves);
  const auto told = [&](std::string_view name, int64_t otherwise) {
    out.field(name, saves.number(name).value_or(otherwise));
  };
  told("rdb_bgsave_in_progress", 0);
  told("rdb_last_save_time",
       now.wall / kMillisPerSecond - (now.mono - clients.statistics().started_at()) / kMicrosPerSecond);
  out.field("rdb_last_bgsave_status", saves.number("rdb_last_bgsave_failed") == 1 ? "err" : "ok");
  told("rdb_last_bgsave_time_sec", -1);
  told("rdb_current_bgsave_time_sec", -1);
  told("rdb_saves", 0);
  zeros(out, {"rdb_last_cow_size", "rdb_last_load_keys_expired", "rdb_last_load_keys_loaded"});
  append_only_log(clients, out);
  out.field("expiry_held", clients.pauses().holds_expiry() ? 1 : 0);
}

void stats(Clients& clients, InfoWriter& out) {
  const Counters& counters = clients.statistics().counters();
  const auto count = [&](std::string_view name, uint64_t value) { out.field(name, static_cast<int64_t>(value)); };
  count("total_connections_received", counters.connections);
  count("total_commands_processed", counters.commands);
  out.field("instantaneous_ops_per_sec", of_port(clients, PortFigures::kCommandsPerSecond));
  count("total_net_input_bytes", counters.net_input_bytes);
  count("total_net_output_bytes", counters.net_output_bytes);
  constexpr double kKilo = 1024;
  out.field("instantaneous_input_kbps",
            two_decimals(static_cast<double>(of_port(clients, PortFigures::kInputPerSecond)) / kKilo));
  out.field("instantaneous_output_kbps",
            two_decimals(static_cast<double>(of_port(clients, PortFigures::kOutputPerSecond)) / kKilo));
  count("rejected_connections", counters.rejected_connections);
  count("evicted_clients", counters.evicted_clients);
  count("client_query_buffer_limit_disconnections", counters.query_limit_closed);
  count("client_output_buffer_limit_disconnections", counters.output_limit_closed);
  count("total_error_replies", counters.error_replies);
  count("acl_access_denied_auth", counters.failed_logins);
  using Reason = protocol::Denial::Reason;
  count("acl_access_denied_cmd", counters.denials[static_cast<size_t>(Reason::command)]);
  count("acl_access_denied_key", counters.denials[static_cast<size_t>(Reason::key)]);
  count("acl_access_denied_channel", counters.denials[static_cast<size_t>(Reason::channel)]);
  count("pubsub_channels", clients.subscriptions().names(protocol::ChannelKind::channel));
  count("pubsub_patterns", clients.subscriptions().names(protocol::ChannelKind::pattern));
  count("pubsubshard_channels", clients.subscriptions().names(protocol::ChannelKind::shard));
  count("tracking_total_keys", clients.tracking().keys());
  count("tracking_total_items", clients.tracking().items());
  count("tracking_total_prefixes", clients.subscriptions().names(protocol::ChannelKind::prefix));
  out.field("expired_stale_perc", "0.00");  // keys that have expired are found by their deadlines
  zeros(out, {"total_net_repl_input_bytes", "total_net_repl_output_bytes", "sync_full", "sync_partial_ok",
              "sync_partial_err", "latest_fork_usec", "total_forks", "migrate_cached_sockets",
              "slave_expires_tracked_keys"});
  zeros(out, {"active_defrag_hits", "active_defrag_misses", "active_defrag_key_hits", "active_defrag_key_misses",
              "total_active_defrag_time", "current_active_defrag_time", "total_eviction_exceeded_time",
              "current_eviction_exceeded_time", "expired_time_cap_reached_count", "unexpected_error_replies",
              "dump_payload_sanitizations", "io_threaded_reads_processed", "io_threaded_writes_processed"});
}

void replication(Clients& clients, InfoWriter& out) {
  out.field("role", "master");
  out.field("connected_slaves", clients.env().backend.replicas({}));
  out.field("master_failover_state", "no-failover");
  out.field("master_replid", clients.statistics().run_id());
  out.field("master_replid2", std::string(40, '0'));
  out.field("master_repl_offset", 0);
  out.field("second_repl_offset", -1);
  zeros(out, {"repl_backlog_active", "repl_backlog_size", "repl_backlog_first_byte_offset", "repl_backlog_histlen"});
}

void cpu(Clients& clients, InfoWriter& out) {
  if (clients.facts().figures == nullptr) return;
  out.field("used_cpu_sys", seconds(of_port(clients, PortFigures::kCpuSystem)));
  out.field("used_cpu_user", seconds(of_port(clients, PortFigures::kCpuUser)));
  out.field("used_cpu_sys_children", seconds(0));
  out.field("used_cpu_user_children", seconds(0));
  out.field("used_cpu_sys_main_thread", seconds(of_port(clients, PortFigures::kCpuSystem)));  // there is no other
  out.field("used_cpu_user_main_thread", seconds(of_port(clients, PortFigures::kCpuUser)));
}

void command_stats(Clients& clients, InfoWriter& out) {
  const Counters& counters = clients.statistics().counters();
  for (const protocol::CommandSpec& command : protocol::command_table()) {
    const auto id = static_cast<size_t>(command.id);
    const uint64_t calls = counters.calls[id];
    if (calls + counters.rejected[id] == 0) continue;
    const double each = ratio(static_cast<int64_t>(counters.time_us[id]), static_cast<int64_t>(calls));
    out.field(concat("cmdstat_", command.name),
              concat("calls=", calls, ",usec=", counters.time_us[id], ",usec_per_call=", two_decimals(each),
                     ",rejected_calls=", counters.rejected[id], ",failed_calls=", counters.failed[id]));
  }
}

void error_stats(Clients& clients, InfoWriter& out) {
  for (const auto& [code, count] : clients.statistics().counters().errors()) {
    out.field(concat("errorstat_", code), concat("count=", count));
  }
}

void latency_stats(Clients& clients, InfoWriter& out) {
  const Settings& settings = clients.env().settings;
  if (!settings.flag(Setting::latency_tracking)) return;
  const auto percentiles = parse_percentiles(settings.text(Setting::latency_tracking_info_percentiles));
  ASSERT(percentiles.has_value(), "the value was checked when it was set");
  for (const protocol::CommandSpec& command : protocol::command_table()) {
    const LatencyHistogram* const durations = clients.statistics().counters().durations_of(command.id);
    if (durations == nullptr) continue;
    std::string values;
    for (const double percentile : *percentiles) {
      append_text(values, values.empty() ? "p" : ",p", percentile_text(percentile), '=',
                  three_decimals(durations->quantile(percentile / 100)));
    }
    out.field(concat("latency_percentiles_usec_", command.name), values);
  }
}

void cluster(Clients& clients, InfoWriter& out) {
  out.field("cluster_enabled", clients.env().role.speaks_cluster ? 1 : 0);
}

void nothing(Clients&, InfoWriter&) {}

// The process's own memory, unless the role has written it, as a router does for its nodes.
void add_process_memory(const Clients& clients, InfoWriter& out) {
  const ProcessFigures* const figures = clients.facts().figures;
  if (figures != nullptr && !out.number("used_memory_rss")) out.process_memory(*figures);
}

// What follows from the role's figures. A router has those of its nodes: their memory, not its own. Written after the
// role's used_memory: redis-cli --stat reads the first field whose name begins with that.
void derived_memory(const Clients& clients, InfoWriter& out) {
  add_process_memory(clients, out);
  for (const std::string_view name :
       {"active_defrag_running", "number_of_cached_scripts", "number_of_functions", "number_of_libraries"}) {
    if (!out.number(name)) out.field(name, 0);
  }
  const int64_t used = out.number("used_memory").value_or(0);
  if (used <= 0) return;
  const int64_t peak = out.number("used_memory_peak").value_or(used);
  const int64_t dataset = out.number("used_memory_dataset").value_or(used);
  out.field("used_memory_peak_perc", two_decimals(100 * ratio(used, peak)) + '%');
  out.field("used_memory_dataset_perc", two_decimals(100 * ratio(dataset, used)) + '%');
  out.field("used_memory_overhead", used - dataset);
  const std::optional<int64_t> rss = out.number("used_memory_rss");
  if (!rss) return;
  // used_memory is that of the data, and an empty process takes some, too.
  const int64_t accounted = used + out.number("used_memory_startup").value_or(0);
  out.field("mem_fragmentation_ratio", two_decimals(ratio(*rss, accounted)));
  out.field("mem_fragmentation_bytes", *rss - accounted);
}

// The keys in all databases, from "db0:keys=3,expires=1,avg_ttl=0" and the like.
int64_t count_keys(std::string_view keyspace) {
  constexpr std::string_view kKeys = ":keys=";
  int64_t keys = 0;
  for (size_t at = 0; (at = keyspace.find(kKeys, at)) != std::string_view::npos;) {
    at += kKeys.size();
    keys += parse_int(keyspace.substr(at, keyspace.find(',', at) - at)).value_or(0);
  }
  return keys;
}

struct Section {
  std::string_view name;  // as clients and the Backend name it
  std::string_view title;
  void (*write)(Clients&, InfoWriter&);
  bool by_default;
};
constexpr Section kSections[] = {
    {"server", "Server", server, true},
    {"clients", "Clients", client_stats, true},
    {"memory", "Memory", memory, true},
    {"persistence", "Persistence", persistence, true},
    {"stats", "Stats", stats, true},
    {"replication", "Replication", replication, true},
    {"cpu", "CPU", cpu, true},
    {"modules", "Modules", nothing, true},
    {"commandstats", "Commandstats", command_stats, false},
    {"errorstats", "Errorstats", error_stats, true},
    {"latencystats", "Latencystats", latency_stats, false},
    {"cluster", "Cluster", cluster, true},
    {"chainring", "Chainring", nothing, true},
    {"keyspace", "Keyspace", nothing, true},
};

bool is_wanted(const Section& section, std::span<const std::string_view> asked) {
  if (asked.empty()) return section.by_default;
  return std::any_of(asked.begin(), asked.end(), [&](std::string_view name) {
    if (equals_ignoring_case(name, "all") || equals_ignoring_case(name, "everything")) return true;
    if (equals_ignoring_case(name, "default")) return section.by_default;
    return equals_ignoring_case(name, section.name);
  });
}

}  // namespace

void InfoWriter::field(std::string_view name, std::string_view value) { append_text(out_, name, ':', value, "\r\n"); }

void InfoWriter::field(std::string_view name, int64_t value) { append_text(out_, name, ':', value, "\r\n"); }

std::optional<int64_t> InfoWriter::number(std::string_view name) const {
  const std::string start = concat(name, ':');
  size_t at = out_.find(start);
  while (at != std::string::npos && at != 0 && out_[at - 1] != '\n') at = out_.find(start, at + 1);
  if (at == std::string::npos) return std::nullopt;
  const std::string_view rest = std::string_view(out_).substr(at + start.size());
  return parse_int(rest.substr(0, rest.find('\r')));
}

void InfoWriter::bytes(std::string_view name, int64_t value) {
  field(name, value);
  field(concat(name, "_human"), human_bytes(value));
}

void InfoWriter::process_memory(const ProcessFigures& figures) {
  bytes("used_memory_rss", figures.rss_bytes);
  bytes("used_memory_startup", figures.startup_bytes);
  bytes("total_system_memory", figures.system_memory_bytes);
}

void write_memory_stats(Clients& clients, protocol::ReplyWriter& reply) {
  InfoWriter figures, keyspace;
  clients.env().backend.info("memory", figures);
  clients.env().backend.info("keyspace", keyspace);
  const int64_t used = figures.number("used_memory").value_or(0);
  const int64_t peak = figures.number("used_memory_peak").value_or(used);
  add_process_memory(clients, figures);
  const int64_t rss = figures.number("used_memory_rss").value_or(0);
  const int64_t startup = figures.number("used_memory_startup").value_or(0);
  const int64_t dataset = figures.number("used_memory_dataset").value_or(used);
  const int64_t keys = count_keys(keyspace.out());
  const std::pair<std::string_view, int64_t> numbers[] = {
      {"peak.allocated", peak},
      {"total.allocated", used},
      {"startup.allocated", startup},
      {"replication.backlog", 0},
      {"clients.slaves", 0},
      {"clients.normal", static_cast<int64_t>(clients.statistics().client_memory())},
      {"cluster.links", 0},
      {"aof.buffer", 0},
      {"lua.caches", figures.number("used_memory_lua").value_or(0)},
      {"functions.caches", 0},
      {"overhead.total", used - dataset},
      {"keys.count", keys},
      {"keys.bytes-per-key", keys == 0 ? 0 : dataset / keys},
      {"dataset.bytes", dataset},
      {"fragmentation.bytes", rss - used - startup}};
  const std::pair<std::string_view, double> ratios[] = {{"dataset.percentage", 100 * ratio(dataset, used)},
                                                        {"peak.percentage", 100 * ratio(used, peak)},
                                                        {"fragmentation", ratio(rss, used + startup)}};
  reply.map(std::size(numbers) + std::size(ratios));
  for (const auto& [name, value] : numbers) {
    reply.bulk(name);
    reply.integer(value);
  }
  for (const auto& [name, value] : ratios) {
    reply.bulk(name);
    reply.number(value);
  }
}

std::string memory_advice(Clients& clients) {
  constexpr int64_t kLittle = int64_t{5} << 20;
  InfoWriter figures;
  clients.env().backend.info("memory", figures);
  if (!figures.number("used_memory")) return "No memory statistics are available: no node has answered.\n";
  const int64_t used = *figures.number("used_memory");
  const int64_t peak = figures.number("used_memory_peak").value_or(used);
  const int64_t most = clients.env().backend.memory_limit();
  const auto buffers = static_cast<int64_t>(clients.statistics().client_memory());
  std::string advice;
  const auto advise = [&advice](std::string_view what) { append_text(advice, " * ", what, '\n'); };
  if (most > 0 && used > most / 10 * 9 && clients.env().settings.text(Setting::maxmemory_policy) == "noeviction") {
    advise(concat("Nearly full: ", human_bytes(used), " of ", human_bytes(most),
                  " are used, and with maxmemory-policy noeviction writes will soon be refused. Raise maxmemory, add "
                  "nodes, or choose a policy that evicts keys. To keep some keys, first name the others in "
                  "evict-only."));
  }
  if (used > kLittle && peak > used / 2 * 3) {
    advise(concat("High peak: ", human_bytes(peak), " were used at the peak, and ", human_bytes(used),
                  " are used now. The process may not have returned all of the difference to the system."));
  }
  if (buffers > kLittle && buffers > used / 2) {
    advise(concat("Big clients: their buffers take ", human_bytes(buffers),
                  ". See tot-mem in CLIENT LIST to find them, and set maxmemory-clients to limit them."));
  }
  if (!advice.empty()) return concat("Possible memory problems:\n\n", advice);
  if (used < kLittle) return "There is very little data here, so there is nothing to say about its memory.\n";
  return concat("Nothing is wrong with the memory: ", human_bytes(used), " are used.\n");
}

std::string info_text(Clients& clients, uint8_t db, std::span<const std::string_view> sections) {
  clients.statistics().add_up();
  InfoWriter out;
  for (const Section& section : kSections) {
    if (!is_wanted(section, sections)) continue;
    append_text(out.out(), out.out().empty() ? "" : "\r\n", "# ", section.title, "\r\n");
    if (section.write == memory) memory_limits(clients, db, out);
    section.write(clients, out);
    clients.env().backend.info(section.name, out);
    if (section.write == memory) derived_memory(clients, out);
  }
  return std::move(out.out());
}

}  // namespace chainring::session
