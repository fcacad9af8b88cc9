#include "transfer/source/source.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/quantity.h"
#include "base/text.h"
#include "console/print.h"
#include "transfer/import_target.h"
#include "transfer/source/server_url.h"

namespace chainring::transfer {
namespace {

constexpr size_t kSourceMastersMax = 1000;
constexpr int kRedirectProbes = 64;

// An element of the reply to CLUSTER SLOTS is [first, last, [host, port, id], replicas...].
bool is_slot_range(const client::RedisReply& range) {
  return range.elements.size() >= 3 && range.elements[2].elements.size() >= 3;
}

std::string layout_of(const client::RedisReply& slots) {
  std::set<std::string> ranges;
  for (const client::RedisReply& range : slots.elements) {
    if (!is_slot_range(range)) return {};
    const std::vector<client::RedisReply>& parts = range.elements;
    ranges.insert(concat(parts[0].integer, '-', parts[1].integer, ' ', parts[2].elements[2].text, '\n'));
  }
  return join_with("", ranges);
}

// A user who may send neither INFO nor CLUSTER must not take one master for the whole source.
bool is_cluster_node(OldServer& server) {
  if (const std::string enabled = server.told("cluster_enabled"); !enabled.empty()) return enabled == "1";
  if (server.ask({"CLUSTER", "SLOTS"}).ok()) return true;
  for (int i = 0; i < kRedirectProbes; ++i) {
    const Result<client::RedisReply> reply = server.ask({"DUMP", concat("chainring:probe:", i)});
    if (!reply) return reply.status().is(ErrorKind::moved);
  }
  return false;
}

}  // namespace

Status slots_are_moving() {
  return {ErrorCode::unavailable,
          "slots of the Redis Cluster are moving or have a new master, so keys could be missed; import when "
          "`redis-cli --cluster check` finds no open slots, and do not reshard meanwhile"};
}

Result<Source> Source::find(const client::RedisEndpoint& named) {
  OldServer server(named);
  if (Status usable = server.examine(); !usable.ok()) return server.fault(usable);
  if (server.ignores_password()) import_warns("the old server has no password, so the given one was not checked");
  Source source;
  if (server.is_chainring() || !is_cluster_node(server)) {
    source.servers_.push_back(std::move(server));
    return source;
  }
  const Result<client::RedisReply> slots = server.ask({"CLUSTER", "SLOTS"});
  if (!slots) {
    return server.fault({slots.status().code(), concat("the import needs CLUSTER SLOTS to find the masters of its "
                                                       "Redis Cluster: ",
                                                       slots.status().message())});
  }
  if (!server.ask({"CLUSTER", "NODES"})) {
    import_warns("the old server refuses CLUSTER NODES, so the import may miss keys of a slot that is moving");
  }
  if (Status added = source.add_masters(server, *slots); !added.ok()) return added;
  if (Status stable = source.check_slots(); !stable.ok()) return stable;
  console::print_now(
      concat("the source is a Redis Cluster with ", quantity_text(source.servers_.size(), "master"), '\n'));
  return source;
}

Status Source::add_masters(const OldServer& named, const client::RedisReply& slots) {
  layout_ = layout_of(slots);
  if (layout_.empty()) return named.fault({ErrorCode::unavailable, "it knows no master that has slots"});
  std::set<std::string> addresses;
  for (const client::RedisReply& range : slots.elements) {
    const std::vector<client::RedisReply>& master = range.elements[2].elements;
    // A node that does not know its own address sends an empty host.
    const std::string& host = master[0].text.empty() ? named.endpoint().host : master[0].text;
    if (!is_valid_host(host)) return named.fault({ErrorCode::corrupt, "it names a master without a valid host"});
    client::RedisEndpoint endpoint = named.endpoint().at(host, master[1].integer);
    if (!addresses.insert(address_text(endpoint)).second) continue;
    if (addresses.size() > kSourceMastersMax) {
      return named.fault({ErrorCode::resource_exhausted, concat("it names more than ", kSourceMastersMax, " masters")});
    }
    OldServer& server = servers_.emplace_back(std::move(endpoint));
    if (Status usable = server.examine(); !usable.ok()) return server.fault(usable);
  }
  return {};
}

// Each master is asked, because only the two ends of a move know of it at once.
Status Source::check_slots() {
  if (layout_.empty()) return {};
  for (OldServer& server : servers_) {
    const Result<client::RedisReply> slots = server.ask({"CLUSTER", "SLOTS"});
    if (!slots) return server.fault(slots.status());
    const Result<client::RedisReply> nodes = server.ask({"CLUSTER", "NODES"});
    const auto has = [&](std::string_view mark) { return nodes && nodes->text.find(mark) != std::string::npos; };
    if (layout_of(*slots) != layout_ || has("->-") || has("-<-")) return server.fault(slots_are_moving());
  }
  return {};
}

void Source::warn_of_stale_replica() {
  OldServer& server = servers_.front();
  if (!server.is_replica()) return;
  const Result<client::RedisReply> info = server.ask({"INFO", "replication"});
  if (!info || client::info_field(info->text, "master_link_status") == "down") {
    import_warns(
        "the old server is a replica without a link to its master, so the master's last writes may be missing");
  }
}

}  // namespace chainring::transfer
