#include "node/node_metrics.h"

#include <algorithm>

#include "base/text.h"
#include "peer/coordinator_list.h"
#include "protocol/wire/log_state_names.h"

namespace chainring::node {
namespace {

void slots_and_keys(const Store& store, MetricsWriter& out) {
  const Chains& chains = store.chains();
  uint64_t headed = 0;
  uint64_t followed = 0;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    const Chains::View view = chains.view(static_cast<Slot>(slot));
    if (view.active) ++(view.head ? headed : followed);
  }
  out.value(Metric::node_slots, headed, {"head"});
  out.value(Metric::node_slots, followed, {"follower"});
  const engine::Database* database = store.database();
  if (database == nullptr) return;
  out.value(Metric::node_keys, store.count_keys(chains.headed(protocol::kAllSlots)));
  out.value(Metric::node_data, store.memory.used_bytes());
  out.value(Metric::node_hits, database->statistics().hits);
  out.value(Metric::node_misses, database->statistics().misses);
  out.value(Metric::node_expired, database->statistics().expired);
  out.value(Metric::node_evicted, database->statistics().evicted);
  out.value(Metric::node_compressed, database->strings_compressed());
}

// As in Redis, the first copy after CONFIG SET appendonly yes counts as a rewrite in progress.
void append_log_info(const AppendLog& log, session::InfoWriter& out) {
  const protocol::LogState state = log.report().state;
  const AppendLog::Figures figures = log.figures();
  out.field("aof_enabled", state == protocol::LogState::off ? 0 : 1);
  out.field("aof_rewrite_in_progress", figures.is_in_pass || state == protocol::LogState::starting ? 1 : 0);
  out.field("aof_rewrites", static_cast<int64_t>(figures.passes));
  out.field("aof_last_write_failed", state == protocol::LogState::behind ? 1 : 0);
  if (state == protocol::LogState::off) return;
  out.field("aof_current_size", static_cast<int64_t>(figures.bytes));
  out.field("aof_base_size", static_cast<int64_t>(figures.base_bytes));
  out.field("aof_buffer_length", static_cast<int64_t>(figures.unsynced_bytes));
  out.field("aof_delayed_fsync", static_cast<int64_t>(figures.times_behind));
}

void append_log_metrics(const AppendLog& log, MetricsWriter& out) {
  for (const std::string_view state : protocol::kLogStateNames)
    out.value(Metric::node_log_state, state == protocol::log_state_name(log.report().state) ? 1 : 0, {state});
  const AppendLog::Figures figures = log.figures();
  out.value(Metric::node_log_bytes, figures.bytes);
  out.value(Metric::node_log_unsynced, figures.unsynced_bytes);
  out.seconds(Metric::node_log_last_sync, figures.last_sync_took);
  out.value(Metric::node_log_written, figures.written_bytes);
  out.value(Metric::node_log_rewrites, figures.passes);
  out.value(Metric::node_log_behind, figures.times_behind);
}

}  // namespace

// [reports-shared]. The mean TTL needs a walk over the slots. It is an estimate, so it is kept for a while, as in
// Redis.
void NodeMetrics::keyspace_info(const engine::Database& database, session::InfoWriter& out) const {
  constexpr Micros kMeanTtlKeptFor = 100 * kMicrosPerMilli;
  const std::vector<protocol::SlotRange> headed = view_.table.headed_by(view_.self);
  const engine::SlotSums::OfDatabases sums = database.running_counts(headed);
  for (uint8_t db = 0; db < engine::kDatabaseCount; ++db) {
    const engine::KeyCounts& counts = sums[db];
    MeanTtl& mean = mean_ttls_[db];
    if (counts.expires == 0) {
      mean = {};
    } else if (view_.now.mono >= mean.kept_until) {
      mean = {database.mean_ttl(headed, db, view_.key_time()), view_.now.mono + kMeanTtlKeptFor};
    }
    if (counts.keys == 0) continue;
    out.field(concat("db", int{db}), concat("keys=", counts.keys, ",expires=", counts.expires, ",avg_ttl=", mean.ttl,
                                            ",subexpiry=", counts.subexpiry));
  }
}

void NodeMetrics::info(std::string_view section, session::InfoWriter& out) const {
  const engine::Database* database = store_.database();
  const Chains& chains = store_.chains();
  if (equals_ignoring_case(section, "memory")) {
    out.bytes("used_memory", static_cast<int64_t>(store_.memory.used_bytes()));
    out.bytes("used_memory_peak", static_cast<int64_t>(std::max(memory_peak_, store_.memory.used_bytes())));
    if (database != nullptr) {
      out.field("compression_saved_bytes", static_cast<int64_t>(store_.memory.saved_bytes()));
      out.field("protected_keys", static_cast<int64_t>(database->protected_keys().keys));
      out.field("protected_bytes", static_cast<int64_t>(database->protected_keys().bytes));
    }
    if (direct_clients_.sessions().facts().figures != nullptr)
      out.process_memory(*direct_clients_.sessions().facts().figures);
    const engine::Database::ScriptFigures run =
        database == nullptr ? engine::Database::ScriptFigures() : database->script_figures();
    const engine::Catalogue& loaded = store_.scripts.catalogue();
    size_t functions = 0;
    for (const auto& [name, library] : loaded.libraries()) functions += library->functions.size();
    out.bytes("used_memory_dataset", database == nullptr ? 0 : static_cast<int64_t>(database->memory_bytes()));
    if (store_.memory.keeps()) out.bytes("used_memory_kept", static_cast<int64_t>(store_.memory.kept_bytes()));
    out.field("allocator_frag_bytes", static_cast<int64_t>(store_.defragmenter.sparse_bytes()));
    out.field("active_defrag_running", store_.defragmenter.is_running() ? 1 : 0);
    out.bytes("used_memory_lua", static_cast<int64_t>(run.bytes));
    out.field("number_of_cached_scripts", static_cast<int64_t>(std::max<uint64_t>(run.scripts, loaded.script_count())));
    out.field("number_of_functions", static_cast<int64_t>(functions));
    out.field("number_of_libraries", static_cast<int64_t>(loaded.libraries().size()));
  } else if (equals_ignoring_case(section, "stats") && database != nullptr) {
    out.field("expired_keys", static_cast<int64_t>(database->statistics().expired));
    out.field("expired_subkeys", static_cast<int64_t>(database->statistics().expired_elements));
    out.field("evicted_keys", static_cast<int64_t>(database->statistics().evicted));
    out.field("compressed_strings", static_cast<int64_t>(database->strings_compressed()));
    out.field("keyspace_hits", static_cast<int64_t>(database->statistics().hits));
    out.field("keyspace_misses", static_cast<int64_t>(database->statistics().misses));
  } else if (equals_ignoring_case(section, "keyspace") && database != nullptr) {
    keyspace_info(*database, out);
  } else if (section == "append-log") {
    append_log_info(append_log_, out);
  } else if (equals_ignoring_case(section, "chainring")) {
    out.field("chainring_member", view_.self);
    out.field(peer::kCoordinatorsField, peer::coordinator_list(view_.table.message().coordinators, view_.settings));
    out.field("chainring_wire_version", int64_t{kWireVersion});
    out.field("chainring_table_version", static_cast<int64_t>(chains.membership().table_version()));
    out.field("chainring_lease_left_ms", view_.lease.left(view_.now.mono) / kMicrosPerMilli);
    out.field("chainring_uncommitted_bytes", static_cast<int64_t>(chains.uncommitted_bytes()));
    out.field("chainring_parked_requests", static_cast<int64_t>(requests_.count_parked()));
    out.field("chainring_forwarded_requests", static_cast<int64_t>(direct_clients_.leader_requests().count()));
    out.field("chainring_held_replies", static_cast<int64_t>(store_.committer.outbox().count()));
    out.field("chainring_held_bytes", static_cast<int64_t>(store_.committer.outbox().bytes()));
    out.field("chainring_remembered_bytes", static_cast<int64_t>(chains.remembered_bytes()));
    out.field("chainring_log_state", protocol::log_state_name(append_log_.report().state));
  }
}

void NodeMetrics::write(Now now, MetricsWriter& out) const {
  direct_clients_.sessions().metrics(now, out);
  out.value(Metric::table_version, view_.table.version());
  const RouterRequests::Counts& routed = router_requests_.counts();
  for (const protocol::CommandSpec& command : protocol::command_table()) {
    const uint64_t count = routed.requests[static_cast<size_t>(command.id)];
    if (count > 0) out.value(Metric::node_requests, count, {command.name});
  }
  out.histogram(Metric::node_request_duration, routed.durations);
  for (const protocol::CommandSpec& command : protocol::command_table()) {
    const uint64_t nanos = store_.statistics.cpu_ns(command.id);
    if (nanos > 0) out.seconds(Metric::node_execution, static_cast<Micros>(nanos / 1000), {command.name});
  }
  out.value(Metric::node_requests_bounced, routed.bounced);
  out.value(Metric::node_member_reads, store_.member_reads());
  out.value(Metric::node_reads_referred, routed.referred);
  out.value(Metric::cross_zone_bytes, member_links_.cross_zone_bytes());
  out.seconds(Metric::node_lease_left, view_.lease.left(now.mono));
  slots_and_keys(store_, out);
  out.value(Metric::node_data_max, store_.memory.max());
  out.value(Metric::node_evicts, view_.settings.text(Setting::maxmemory_policy) == "noeviction" ? 0 : 1);
  out.value(Metric::node_kept, store_.memory.stored_bytes().kept);
  out.value(Metric::node_compression_saved, store_.memory.stored_bytes().saved());
  out.value(Metric::node_writes_refused, store_.memory.refused().memory, {"memory"});
  out.value(Metric::node_writes_refused, store_.memory.refused().chain_memory, {"chain_memory"});
  out.value(Metric::node_writes_refused, store_.memory.refused().size, {"size"});
  const Chains& chains = store_.chains();
  out.value(Metric::node_records_sent, chains.records_sent());
  out.value(Metric::node_records_applied, chains.records_applied());
  out.value(Metric::node_uncommitted, chains.uncommitted_bytes());
  out.value(Metric::node_held_replies, store_.committer.outbox().count());
  out.value(Metric::node_held_bytes, store_.committer.outbox().bytes());
  out.value(Metric::node_remembered, chains.remembered_bytes());
  out.value(Metric::node_backlog, chains.backlog().bytes());
  out.value(Metric::node_copy_sent, chains.copies().bytes_sent());
  out.value(Metric::node_slots_received, chains.learner().slots_caught_up(), {"backlog"});
  out.value(Metric::node_slots_received, chains.learner().slots_copied(), {"copy"});
  out.value(Metric::node_backpressure, store_.memory.backpressure() ? 1 : 0);
  const TransactionLeader& leader = transactions_.leader();
  out.value(Metric::node_transactions, leader.counts().committed);
  out.value(Metric::node_transaction_attempts, leader.counts().attempts);
  out.value(Metric::node_transactions_under_way, leader.under_way());
  out.value(Metric::node_transactions_yielded, leader.counts().met_locks, {"keys"});
  out.value(Metric::node_transactions_yielded, transactions_.yielded_for_memory(), {"memory"});
  out.value(Metric::node_transaction_memory, transactions_.memory_bytes());
  out.value(Metric::node_locked_key_waiters, store_.locks().waiting());
  const size_t routers = accepted_links_.count_routers();
  out.value(Metric::node_links, accepted_links_.count() - routers, {"predecessor"});
  out.value(Metric::node_links, member_links_.count_up(), {"successor"});
  out.value(Metric::node_links, routers, {"router"});
  append_log_metrics(append_log_, out);
  out.value(Metric::node_disk_shortfall, disk_budget_.shortfall());
}

}  // namespace chainring::node
