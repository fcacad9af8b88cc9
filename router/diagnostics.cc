#include "router/diagnostics.h"

#include "base/text.h"
#include "peer/coordinator_list.h"
#include "protocol/usage/usage_replies.h"
#include "ring/explain.h"
#include "router/operation/lone_request.h"
#include "router/route/router_readiness.h"
#include "session/client/limits.h"
#include "session/commands/commands.h"
#include "session/diagnostics/port_statistics.h"
#include "session/diagnostics/slow_log.h"

namespace chainring::router {
namespace {

// The number of slots whose head is known and linked.
uint64_t served_slots(const Links& links) {
  uint64_t served = 0;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    if (links.open_lane(static_cast<Place>(slot)) != nullptr) ++served;
  }
  return served;
}

// The logs of the whole cluster, as the cluster map shows them. Members that have ended do not count as behind.
void append_logs_info(const ring::Table& table, session::InfoWriter& out) {
  bool is_enabled = false, is_starting = false, is_behind = false;
  for (const protocol::LogStatus& log : table.message().logs) {
    is_enabled = is_enabled || log.state != protocol::LogState::off;
    const protocol::TableMember* const member = table.member(log.member);
    if (member == nullptr || member->state == protocol::MemberState::absent ||
        member->state == protocol::MemberState::gone)
      continue;
    is_starting = is_starting || log.state == protocol::LogState::starting;
    is_behind = is_behind || log.state == protocol::LogState::behind;
  }
  out.field("aof_enabled", is_enabled ? 1 : 0);
  out.field("aof_rewrite_in_progress", is_starting ? 1 : 0);
  out.field("aof_last_write_failed", is_behind ? 1 : 0);
}

// A node of a later release may append fields to its report.
std::vector<protocol::HotKeysReport> hot_keys_reports(const NodeFigures& figures) {
  std::vector<protocol::HotKeysReport> reports;
  for (const std::string& answer : figures.answers()) {
    ByteReader reader(answer);
    reader(reports.emplace_back());
    if (reader.failed()) reports.pop_back();
  }
  return reports;
}

}  // namespace

void Diagnostics::metrics(MetricsWriter& out) const {
  out.value(Metric::table_version, table_.version());
  out.value(Metric::router_outstanding, dispatcher_.outstanding());
  out.value(Metric::router_parked, dispatcher_.parked_places());
  out.value(Metric::router_parked_bytes, dispatcher_.parked_bytes());
  out.value(Metric::router_reads, dispatcher_.reads().at_heads, {"head"});
  out.value(Metric::router_reads, dispatcher_.reads().at_others, {"other"});
  out.value(Metric::router_local_reads, dispatcher_.reads().local);
  out.value(Metric::router_reads_referred, dispatcher_.reads().referred);
  out.value(Metric::cross_zone_bytes, links_.cross_zone_bytes());
  out.value(Metric::router_retries, dispatcher_.retries());
  out.value(Metric::router_timeouts, dispatcher_.timeouts());
  out.value(Metric::router_wide, operations_.wide_count());
  out.value(Metric::router_slots_served, served_slots(links_));
  out.value(Metric::router_leader_link, links_.leader().open() ? 1 : 0);
  // A chain that stands still may name an earlier incarnation, too. The later one is the node.
  std::map<std::string_view, const Lane*> nodes;
  links_.for_each_node([&](const Lane& lane) { nodes[table_.member(lane.member())->name] = &lane; });
  for (const auto& [name, lane] : nodes) out.value(Metric::router_node_link, lane->open() ? 1 : 0, {name});
  for (const auto& [name, lane] : nodes) out.value(Metric::router_node_backlog, lane->unsent(), {name});
  for (const auto& [name, lane] : nodes) {
    out.histogram(Metric::router_node_duration, lane->times().all(false), {name, "read"});
    out.histogram(Metric::router_node_duration, lane->times().all(true), {name, "write"});
  }
}

Status Diagnostics::health(Now now) const {
  const auto unhealthy = [](std::string why) { return Status(ErrorCode::unavailable, std::move(why)); };
  if (!table_.has_ranges()) return unhealthy(kNoClusterMapYet);
  if (!links_.leader().open()) return unhealthy("this router has no link to a leading coordinator");
  const uint64_t served = served_slots(links_);
  if (served < kSlotCount) return unhealthy(concat(kSlotCount - served, " of ", kSlotCount, " slots are not served"));
  return clients_.limits().health(now);
}

void Diagnostics::note_slow(const Outstanding& request) {
  if (settings_.number(Setting::slowlog_log_slower_than) != 0) return;
  // A command with keys in many slots is one command to its client.
  const std::pair whose(request.to.ticket.client, request.to.ticket.position);
  if (request.to.operation != nullptr && std::exchange(last_slow_, whose) == whose) return;
  const Lane* const head = links_.lane(request.place);
  const protocol::TableMember* const node = head == nullptr ? nullptr : table_.member(head->member());
  const std::string_view server = node == nullptr ? std::string_view("the coordinators") : std::string_view(node->name);
  std::string_view command = (request.flags & protocol::kRequestTransaction) == 0 ? request.bytes.view() : "";
  if (command.empty() && (request.flags & protocol::kRequestSingle) != 0) command = only_command_of(request.bytes);
  if (command.empty()) command = "EXEC\r\n";
  protocol::RequestParser parser;
  if (parser.parse(command) != protocol::RequestParser::State::ready) return;
  clients_.slow_log().add_run(request.to.ticket,
                              {.slot = request.place, .args = session::SlowLog::shown(parser.args())}, server);
}

void Diagnostics::explain(const session::ClientRequest& request, Place place, bool any_member) {
  std::string text;
  protocol::ReplyWriter reply(text, request.resp);
  if (table_.has_ranges()) {
    const std::string_view reads = any_member ? "any member of the chain, by its load" : "the node";
    const Lane* const reader = is_slot(place) ? dispatcher_.next_reader(place, any_member) : nullptr;
    ring::explain_key(table_, request.args[1], reads, reader == nullptr ? kNoMember : reader->member(), reply);
  } else {
    reply.error(protocol::errors::kClusterDown);
  }
  clients_.complete(request.ticket, text);
}

std::unique_ptr<Operation> Diagnostics::usage(const session::ClientRequest& request, Micros deadline) {
  std::vector<std::string> args(request.args.begin(), request.args.end());
  auto render = [this, id = request.command->id, resp = request.resp,
                 args = std::move(args)](const NodeFigures& figures) {
    std::string text;
    protocol::ReplyWriter reply(text, resp);
    if (id == protocol::CommandId::ring_top) {
      std::vector<protocol::TopReport> reports;
      for (const std::string& answer : figures.answers()) {
        if (auto report = protocol::decode_top(answer)) reports.push_back(*std::move(report));
      }
      protocol::TopReport sum = protocol::sum_of_reports(reports);
      sum.nodes = static_cast<uint32_t>(links_.node_count());
      reply.bulk(protocol::encode_top(sum));
    } else {
      const std::vector<std::string_view> views(args.begin(), args.end());
      protocol::answer_hot_keys(id, views, hot_keys_reports(figures), reply);
    }
    return text;
  };
  return operations_.make<NodeInfo>(request, deadline, std::move(render));
}

std::unique_ptr<Operation> Diagnostics::node_info(const session::ClientRequest& request, Micros deadline) {
  std::vector<std::string> args(request.args.begin(), request.args.end());
  const bool of_slots = request.command->id == protocol::CommandId::cluster_slot_stats;
  std::vector<std::string> sections = {"memory", "keyspace"};
  if (of_slots) sections = {std::string(kSlotStats)};
  const bool is_info = request.command->id == protocol::CommandId::info;
  if (is_info) sections.assign(args.begin() + 1, args.end());
  auto render = [this, of_slots, is_info, db = request.db, client = request.ticket.client, resp = request.resp,
                 args = std::move(args)](const NodeFigures& figures) {
    const std::vector<std::string_view> views(args.begin(), args.end());
    std::string text;
    if (of_slots) {
      protocol::ReplyWriter reply(text, resp);
      protocol::answer_slot_stats(views, figures.slots(), reply);
    } else {
      figures_ = figures;
      if (is_info) {  // Other clients may share this reply, although its own client is gone.
        protocol::ReplyWriter(text, resp).verbatim(session::info_text(clients_, db, std::span(views).subspan(1)));
      } else {
        text = clients_.run(client, views, resp);
      }
      figures_ = {};
    }
    return text;
  };
  if (request.command->id == protocol::CommandId::memory_purge)
    return operations_.make<NodeInfo>(request, deadline, std::move(render));
  return operations_.make<NodeInfo>(request, deadline, std::move(sections), std::move(render));
}

void Diagnostics::info(std::string_view section, session::InfoWriter& out) const {
  if (section == "keyspace") {
    for (const auto& [db, sum] : figures_.keyspace()) {
      const auto average_ttl =
          sum.expires == 0 ? 0 : static_cast<int64_t>(sum.ttl_sum / static_cast<double>(sum.expires));
      out.field(concat("db", db), concat("keys=", sum.keys, ",expires=", sum.expires, ",avg_ttl=", average_ttl,
                                         ",subexpiry=", sum.subexpiry));
    }
  } else if (section == "reads") {
    out.field("from_heads", static_cast<int64_t>(dispatcher_.reads().at_heads));
    out.field("from_others", static_cast<int64_t>(dispatcher_.reads().at_others));
  } else if (section == "append-log") {
    append_logs_info(table_, out);
  } else if (section == "chainring") {
    out.field("chainring_wire_version", int64_t{kWireVersion});
    out.field("chainring_table_version", static_cast<int64_t>(table_.version()));
    out.field(peer::kCoordinatorsField, peer::coordinator_list(table_.message().coordinators, settings_));
    out.field("chainring_leader_linked", links_.leader().open() ? 1 : 0);
    out.field("chainring_nodes", static_cast<int64_t>(links_.node_count()));
    out.field("chainring_nodes_linked", static_cast<int64_t>(links_.open_node_lanes().size()));
    out.field("chainring_outstanding", static_cast<int64_t>(dispatcher_.outstanding()));
    out.field("chainring_parked_bytes", static_cast<int64_t>(dispatcher_.parked_bytes()));
    const session::PortStatistics& of_port = clients_.statistics();
    out.field("chainring_reads_from_heads", of_port.number(session::PortFigures::kReadsFromHeads));
    out.field("chainring_reads_from_others", of_port.number(session::PortFigures::kReadsFromOthers));
    for (const Lane* const lane : links_.open_node_lanes()) {
      const protocol::AnswerTimes reads = lane->times().recent(false);
      const protocol::AnswerTimes writes = lane->times().recent(true);
      const auto mean = [](const protocol::AnswerTimes& times) {
        return times.sum_us / std::max<uint64_t>(times.count, 1);
      };
      out.field(concat("chainring_node_", table_.member(lane->member())->name),
                concat("reads=", reads.count, ",usec_per_read=", mean(reads), ",p99_usec_read=", reads.p99_us,
                       ",writes=", writes.count, ",usec_per_write=", mean(writes), ",p99_usec_write=", writes.p99_us));
    }
  } else if (const auto* fields = figures_.section(section)) {
    for (const auto& [name, value] : *fields) {
      if (name == "maxmemory") continue;  // was written already, see memory_limit()
      const bool is_size = section == "memory" && (name.contains("_memory") || name.ends_with("_bytes"));
      is_size ? out.bytes(name, value) : out.field(name, value);
    }
  }
}

int64_t Diagnostics::memory_limit() const {
  const auto* const memory = figures_.section("memory");
  if (memory == nullptr) return 0;
  const auto limit = memory->find("maxmemory");
  return limit == memory->end() ? 0 : limit->second;
}

}  // namespace chainring::router
