#include "base/metrics/metrics.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <iterator>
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
using M = Metric;

constexpr MetricSpec kTable[] = {
    // id, name, type, roles, labels, doc
    {M::build_info, "chainring_build_info", gauge, kRoles, "version role name",
     "Always 1; says which release runs here, and what the process is called in the cluster."},
    {M::wire_version, "chainring_wire_version", gauge, kRoles, "",
     "Processes of one wire version work together, whatever their release."},
    {M::uptime, "chainring_uptime_seconds", gauge, kRoles, "", "Time since the process started."},
    {M::longest_turn, "chainring_longest_turn_seconds", gauge, kRoles, "",
     "The longest turn of the event loop since the start or CONFIG RESETSTAT. Every client of the process waits so "
     "long."},
    {M::process_cpu, "chainring_process_cpu_seconds_total", counter, kRoles, "mode",
     "Processor time that the process has used, by mode: user, system."},
    {M::process_memory, "chainring_process_resident_memory_bytes", gauge, kRoles, "",
     "Memory of the process as the system counts it."},
    {M::open_files, "chainring_open_files", gauge, kRoles, "", "Files and sockets that the process has open."},
    {M::open_files_max, "chainring_open_files_max", gauge, kRoles, "",
     "How many the system lets it open: ulimit -n, LimitNOFILE."},
    {M::clients, "chainring_clients", gauge, kRoles, "", "Clients that are connected."},
    {M::clients_max, "chainring_clients_max", gauge, kRoles, "", "Clients that may be connected: maxclients."},
    {M::client_memory, "chainring_client_memory_bytes", gauge, kRoles, "",
     "Memory of clients: unfinished requests and unread replies."},
    {M::connections, "chainring_connections_total", counter, kRoles, "", "Connections of clients that were accepted."},
    {M::connections_refused, "chainring_connections_refused_total", counter, kRoles, "",
     "Connections of clients that were refused because of maxclients."},
    {M::clients_closed, "chainring_clients_closed_total", counter, kRoles, "reason",
     "Clients that were closed because of a limit, by reason: idle, output, query, memory, login."},
    {M::failed_logins, "chainring_failed_logins_total", counter, kRoles, "",
     "Wrong passwords that clients gave; many of them are somebody who guesses."},
    {M::client_input, "chainring_client_input_bytes_total", counter, kRoles, "", "Bytes of requests of clients."},
    {M::client_output, "chainring_client_output_bytes_total", counter, kRoles, "", "Bytes of replies to clients."},
    {M::commands, "chainring_commands_total", counter, kRoles, "command",
     "Commands of clients of this process that were executed or sent on, by name."},
    {M::commands_refused, "chainring_commands_refused_total", counter, kRoles, "command",
     "Commands of clients that were refused before their execution, by name."},
    {M::error_replies, "chainring_error_replies_total", counter, kRoles, "code",
     "Error replies to clients, by their first word."},
    {M::command_duration, "chainring_command_duration_seconds", histogram, kRoles, "",
     "From the turn of the event loop that read a request to the one that put its reply in line for sending."},
    {M::duration_by_command, "chainring_duration_by_command_seconds", histogram, kRoles, "command",
     "The same for each command, by name."},
    {M::table_version, "chainring_table_version", gauge, kRoles, "", "Version of the table that this process goes by."},
    {M::node_requests, "chainring_node_requests_total", counter, kNode, "command",
     "Requests for single slots that routers sent here and that were executed, by name."},
    {M::node_request_duration, "chainring_node_request_duration_seconds", histogram, kNode, "",
     "From the turn that read a router's request to the one that answered it: mostly waiting for the chain."},
    {M::node_execution, "chainring_node_execution_seconds_total", counter, kNode, "command",
     "Time that commands were executed, without waiting, by name: their share of the time that the node has worked."},
    {M::node_requests_bounced, "chainring_node_requests_bounced_total", counter, kNode, "",
     "Routers' requests that were sent back because their slot was not served here."},
    {M::node_member_reads, "chainring_node_member_reads_total", counter, kNode, "",
     "Reads of slots that the node does not head, answered as another member of their chains."},
    {M::node_reads_referred, "chainring_node_reads_referred_total", counter, kNode, "",
     "Routers' reads that were sent back because the head has to answer them."},
    {M::node_lease_left, "chainring_node_lease_left_seconds", gauge, kNode, "",
     "How long the node may serve without another renewal; 0: it may not."},
    {M::node_slots, "chainring_node_slots", gauge, kNode, "place",
     "Slots that the node serves, by its place in their chains: head, follower."},
    {M::node_keys, "chainring_node_keys", gauge, kNode, "", "Keys in the slots that the node heads."},
    {M::node_data, "chainring_node_data_bytes", gauge, kNode, "",
     "Memory that counts against maxmemory: keys and values of all slots held, and all that is kept for them."},
    {M::node_data_max, "chainring_node_data_max_bytes", gauge, kNode, "", "The limit of that: maxmemory; 0: none."},
    {M::node_evicts, "chainring_node_evicts", gauge, kNode, "",
     "1 while maxmemory-policy evicts keys: such a cache is full by design; 0 under noeviction."},
    {M::node_writes_refused, "chainring_node_writes_refused_total", counter, kNode, "reason",
     "Writes that were refused, by reason: memory (maxmemory is reached here), chain_memory (another member of the "
     "slot's chain is near its own), size (the command would change too much at once)."},
    {M::node_hits, "chainring_node_keyspace_hits_total", counter, kNode, "", "Keys that were looked up and found."},
    {M::node_misses, "chainring_node_keyspace_misses_total", counter, kNode, "",
     "Keys that were looked up and not found."},
    {M::node_evicted, "chainring_node_evicted_keys_total", counter, kNode, "",
     "Keys that were evicted for lack of memory, as maxmemory-policy says."},
    {M::node_compressed, "chainring_node_compressed_strings_total", counter, kNode, "",
     "Strings that were compressed for lack of memory."},
    {M::node_expired, "chainring_node_expired_keys_total", counter, kNode, "", "Keys that went when their time came."},
    {M::node_records_sent, "chainring_node_records_sent_total", counter, kNode, "",
     "Records sent down chains, those sent again included."},
    {M::node_records_applied, "chainring_node_records_applied_total", counter, kNode, "",
     "Records of other members that were applied."},
    {M::node_uncommitted, "chainring_node_uncommitted_bytes", gauge, kNode, "",
     "Records that are not known to be applied by their whole chain."},
    {M::node_held_replies, "chainring_node_held_replies", gauge, kNode, "",
     "Replies that wait until what they rest on is committed."},
    {M::node_held_bytes, "chainring_node_held_bytes", gauge, kNode, "", "Memory of these."},
    {M::node_remembered, "chainring_node_remembered_bytes", gauge, kNode, "",
     "Memory of what settles writes that are sent again, and of records that learners have not acknowledged."},
    {M::node_backpressure, "chainring_node_door_closed", gauge, kNode, "",
     "1 while no requests are taken because too much waits for its chain."},
    {M::node_links, "chainring_node_links", gauge, kNode, "peer",
     "Links that are open, by who is at the other end: predecessor, successor, router."},
    {M::node_transactions, "chainring_node_transactions_total", counter, kNode, "",
     "Transactions over several slots that this node has led and that have changed something."},
    {M::node_transaction_attempts, "chainring_node_transaction_attempts_total", counter, kNode, "",
     "Attempts at transactions over several slots. More than one each: they use the same keys, or slots have moved."},
    {M::node_transactions_under_way, "chainring_node_transactions_under_way", gauge, kNode, "",
     "Transactions over several slots that this node leads now."},
    {M::node_transactions_yielded, "chainring_node_transactions_yielded_total", counter, kNode, "reason",
     "Transactions and scripts that gave up for an older one and began again, by reason: keys (it had locked them), "
     "memory (maxmemory-transactions)."},
    {M::node_transaction_memory, "chainring_node_transaction_memory_bytes", gauge, kNode, "",
     "What counts against maxmemory-transactions."},
    {M::node_locked_key_waiters, "chainring_node_locked_key_waiters", gauge, kNode, "",
     "Requests and transactions that wait in line for keys that a transaction has locked."},
    {M::router_outstanding, "chainring_router_outstanding_requests", gauge, kRouter, "",
     "Requests that are not answered yet, parked ones included."},
    {M::router_parked, "chainring_router_parked_slots", gauge, kRouter, "",
     "Slots whose requests wait here because nobody serves them at the moment; the locks count as one."},
    {M::router_parked_bytes, "chainring_router_parked_bytes", gauge, kRouter, "",
     "Memory of the requests that wait here; at parked-bytes-max clients are not read any more."},
    {M::router_reads, "chainring_router_reads_total", counter, kRouter, "member",
     "Requests that write nothing, by the member of the chain that they were sent to: head, other."},
    {M::router_reads_referred, "chainring_router_reads_referred_total", counter, kRouter, "",
     "Reads that a member sent back because the head has to answer them."},
    {M::router_retries, "chainring_router_retries_total", counter, kRouter, "",
     "Requests that came back or were lost on the way, to be sent again."},
    {M::router_timeouts, "chainring_router_timeouts_total", counter, kRouter, "",
     "Requests that were given up after request-timeout-ms."},
    {M::router_wide, "chainring_router_wide_operations", gauge, kRouter, "",
     "Commands over all slots that are under way."},
    {M::router_slots_served, "chainring_router_slots_served", gauge, kRouter, "",
     "Slots with a chain whose head this router is linked with; all is well at 16384."},
    {M::router_leader_link, "chainring_router_leader_link_up", gauge, kRouter, "",
     "1 while there is a link to the leading coordinator."},
    {M::router_node_link, "chainring_router_node_link_up", gauge, kRouter, "node",
     "1 while there is a link to the node, for each node in the table's chains."},
    {M::router_node_backlog, "chainring_router_node_backlog_bytes", gauge, kRouter, "node",
     "Bytes that wait to leave on the link to the node."},
    {M::router_node_duration, "chainring_router_node_duration_seconds", histogram, kRouter, "node kind",
     "From sending a request to the node until its reply, by kind: read shows the node, write its whole chains."},
    {M::coordinator_leads, "chainring_coordinator_leads", gauge, kCoordinator, "",
     "1 at the leading coordinator; the sum over all is 1, but for elections."},
    {M::coordinator_term, "chainring_coordinator_term", gauge, kCoordinator, "",
     "The term of Raft; it grows with every election."},
    {M::coordinator_applied, "chainring_coordinator_applied_index", gauge, kCoordinator, "",
     "The last entry of the log that is in the state."},
    {M::coordinator_committed, "chainring_coordinator_committed_index", gauge, kCoordinator, "",
     "The last entry of the log that is known to be committed."},
    {M::coordinator_leaderships, "chainring_coordinator_leaderships_total", counter, kCoordinator, "",
     "How often this coordinator has begun to lead."},
    {M::coordinator_members, "chainring_coordinator_members", gauge, kCoordinator, "state",
     "Nodes in the table by state: joining, up, absent, leaving, gone."},
    {M::coordinator_slots, "chainring_coordinator_slots", gauge, kCoordinator, "state",
     "Slots by state: served, changing, short (fewer copies than wanted), lost, standing (nobody of the chain has a "
     "lease), unassigned; at the leader alone."},
    {M::coordinator_copies, "chainring_coordinator_copies", gauge, kCoordinator, "",
     "How many members each chain should have, as far as there are as many nodes."},
    {M::coordinator_stopped, "chainring_coordinator_stopped", gauge, kCoordinator, "",
     "1 after RING SHUTDOWN, until the next start has a table."},
    {M::coordinator_routers, "chainring_coordinator_routers", gauge, kCoordinator, "",
     "Routers that the leader hears; at the leader alone."},
    {M::coordinator_reshard_slots, "chainring_coordinator_reshard_slots", gauge, kCoordinator, "state",
     "Slots of the change of the ring under way: total, left (still to be changed), copying; at the leader alone."},
    {M::coordinator_reshard_copied, "chainring_coordinator_reshard_copied_bytes", gauge, kCoordinator, "",
     "Bytes that were copied since that change began; at the leader alone."},
    {M::coordinator_lease_grants, "chainring_coordinator_lease_grants_total", counter, kCoordinator, "",
     "Leases that this coordinator has granted or renewed."},
    {M::coordinator_locks, "chainring_coordinator_locks", gauge, kCoordinator, "", "Locks that are held."},
    {M::coordinator_lock_waiters, "chainring_coordinator_lock_waiters", gauge, kCoordinator, "",
     "Clients that wait in LOCK ACQUIRE, or were refused a lock in the last seconds and still lack it; "
     "at the leader alone."},
    {M::coordinator_lock_grants, "chainring_coordinator_lock_grants_total", counter, kCoordinator, "",
     "Grants of locks since the cluster was founded."},
    {M::coordinator_quarantine_left, "chainring_coordinator_quarantine_left_seconds", gauge, kCoordinator,
     "command digest",
     "How long a request that crashed a process is still refused, with one series for each; at the leader alone."},
    {M::coordinator_clock_ahead, "chainring_coordinator_clock_ahead_seconds", gauge, kCoordinator, "",
     "By how much the wall clock here is ahead of the time of keys, the median of the coordinators' clocks."},
    {M::coordinator_disk_syncs, "chainring_coordinator_disk_sync_duration_seconds", histogram, kCoordinator, "",
     "How long the disk took to make writes durable."},
    {M::coordinator_disk_free, "chainring_coordinator_disk_free_bytes", gauge, kCoordinator, "",
     "Space that is left for the coordinator's directory."},
};
static_assert(std::size(kTable) == kMetricCount);
static_assert(
    [] {
      for (size_t i = 0; i < kMetricCount; ++i) {
        if (static_cast<size_t>(kTable[i].id) != i) return false;
      }
      return true;
    }(),
    "rows stand in the order of the ids");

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
  std::string out =
      "# Metrics\n\n"
      "Every metric is declared once, in base/metrics/metrics.cc, and a test keeps this page equal to it. Each process "
      "answers\n"
      "HTTP at its `http-port`, by default its own port + 1000, at the address that it binds to:\n\n"
      "| path | answer |\n| --- | --- |\n"
      "| `/` | the [dashboard](operations/monitoring.md#the-dashboard) of the whole cluster |\n"
      "| `/status.json`, `/history.json` | what [feeds it](status.md#by-http) |\n"
      "| `/metrics` | the metrics below, in Prometheus' text format |\n"
      "| `/healthz` | 200 when the process can serve, otherwise 503 and the reason in one line |\n\n"
      "Nothing there is secret, and nothing can be changed. A process can serve: a node while it has a lease and knows "
      "a\n"
      "table; a router while it knows the leading coordinator and is linked with the head of every slot; a "
      "coordinator\n"
      "while it leads or knows who does. Durations are counted in buckets of powers of two, from 1 microsecond to 8\n"
      "seconds, by the clock reading of each turn of the event loop: what is answered within one turn counts as 0. Of "
      "each\n"
      "metric with labels there are at most 512 series; what is beyond is added up under the label `others`.\n\n"
      "| metric | type | labels | of | what it is |\n| --- | --- | --- | --- | --- |\n";
  for (const MetricSpec& spec : kTable) {
    append_text(out, "| `", spec.name, "` | ", type_name(spec.type), " | ", spec.labels, " | ", role_names(spec.roles),
                " | ", spec.doc, " |\n");
  }
  return out;
}

}  // namespace chainring
