// What operators see and set: INFO with the nodes' figures, slow requests for SLOWLOG, EXPLAIN, and what concerns all
// routers.

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/text.h"
#include "protocol/slot_figures.h"
#include "protocol/wire/transaction.h"
#include "ring/explain.h"
#include "router/node_info.h"
#include "router/router.h"
#include "session/peer/coordinator_list.h"

namespace chainring::router {

void Router::took_long(const Outstanding& request, Micros duration) {
  // A command with keys in many slots is one command to its client.
  const std::pair whose(request.to.ticket.client, request.to.ticket.position);
  if (request.to.operation != nullptr && std::exchange(last_slow_, whose) == whose) return;
  const Lane* const head = links_.lane(request.place);
  const protocol::TableMember* const node = head == nullptr ? nullptr : table_.member(head->member());
  const std::string_view server = node == nullptr ? std::string_view("the coordinators") : std::string_view(node->name);
  if ((request.flags & protocol::kRequestTransaction) != 0) {
    constexpr std::string_view kExec[] = {"EXEC"};
    return clients_.note_slow(request.to.ticket, kExec, duration, server);
  }
  protocol::RequestParser parser;
  if (parser.parse(request.bytes) != protocol::RequestParser::State::ready) return;
  clients_.note_slow(request.to.ticket, parser.args(), duration, server);
}

// Apart: waiting here, until the slot had a head, and waiting for the node.
void Router::note_answer(Lane& lane, const Outstanding& request) {
  const Micros took = now_.mono - request.sent_at;
  lane.times().add(request.is_write(), took);
  const Micros waited = request.sent_at - request.came_at;
  if (std::max(took, waited) < kMicrosPerMilli) return;
  clients_.note_event("wait-slot", {}, waited);
  const protocol::TableMember* const node = table_.member(lane.member());
  if (node != nullptr) clients_.note_event("wait-node-", node->name, took);
}

void Router::tell_times(protocol::Subscribe& message) {
  tell_times_at_ = now_.mono + kMicrosPerSecond;
  const bool begins = now_.mono >= times_period_ends_;
  if (begins) times_period_ends_ = now_.mono + AnswerTimes::kPeriod;
  message.tells_times = true;
  for (Lane* const lane : links_.open_node_lanes()) {
    if (begins) lane->times().begin_period();
    const protocol::NodeTimes times{lane->member(), lane->times().recent(false), lane->times().recent(true)};
    if (times.reads.count + times.writes.count > 0) message.times.push_back(times);
  }
}

void Router::explain(const session::ClientRequest& request) {
  std::string text;
  protocol::ReplyWriter reply(text, request.resp);
  if (table_.has_ranges()) {
    const std::string_view reads = replica_reads_allowed_ ? "any member of the chain, by its load" : "the node";
    const Place place = Placing{lock_prefixes_, table_.placement()}.place_of(request.args[1]);
    const Lane* const reader = is_slot(place) ? dispatcher_.next_reader(place, replica_reads_allowed_) : nullptr;
    ring::explain_key(table_, request.args[1], reads, reader == nullptr ? kNoMember : reader->member(), reply);
  } else {
    reply.error(protocol::errors::kClusterDown);
  }
  clients_.complete(request.ticket, text);
}

// ---- INFO ---------------------------------------------------------------------------------------------------------

int64_t Router::replicas(std::span<const session::Place> written) const {
  return static_cast<int64_t>(written.empty() ? table_.replicas_of_all() : table_.replicas_of(written));
}

bool Router::gathers(protocol::CommandId command) const {
  return protocol::command(command).has(protocol::kAllNodes | protocol::kAllRouters | protocol::kSetsForAll);
}

std::unique_ptr<Operation> Router::node_info(const session::ClientRequest& request, Micros deadline) {
  std::vector<std::string> args(request.args.begin(), request.args.end());
  if (request.command->id == protocol::CommandId::cluster_slot_stats) {
    return std::make_unique<NodeInfo>(services_, request, deadline, std::vector<std::string>{std::string(kSlotStats)},
                                      [resp = request.resp, args = std::move(args)](const NodeFigures& figures) {
                                        const std::vector<std::string_view> views(args.begin(), args.end());
                                        std::string text;
                                        protocol::ReplyWriter reply(text, resp);
                                        protocol::answer_slot_stats(views, figures.slots(), reply);
                                        return text;
                                      });
  }
  std::vector<std::string> sections = {"memory", "keyspace"};
  if (request.command->id == protocol::CommandId::info) sections.assign(args.begin() + 1, args.end());
  return std::make_unique<NodeInfo>(services_, request, deadline, std::move(sections),
                                    [this, resp = request.resp, args = std::move(args)](const NodeFigures& figures) {
                                      figures_ = figures;
                                      const std::vector<std::string_view> views(args.begin(), args.end());
                                      std::string reply = clients_.run(0, views, resp);
                                      figures_ = {};
                                      return reply;
                                    });
}

void Router::info(std::string_view section, session::InfoWriter& out) {
  if (section == "keyspace") {
    for (const auto& [db, sum] : figures_.keyspace()) {
      const auto average_ttl =
          sum.expires == 0 ? 0 : static_cast<int64_t>(sum.ttl_sum / static_cast<double>(sum.expires));
      out.field(concat("db", db), concat("keys=", sum.keys, ",expires=", sum.expires, ",avg_ttl=", average_ttl));
    }
  } else if (section == "chainring") {
    out.field("chainring_table_version", static_cast<int64_t>(table_.version()));
    out.field(session::kCoordinatorsField, session::coordinator_list(table_.message().coordinators, settings_));
    out.field("chainring_leader_linked", links_.leader().open() ? 1 : 0);
    out.field("chainring_nodes", static_cast<int64_t>(links_.node_count()));
    out.field("chainring_nodes_linked", static_cast<int64_t>(links_.open_node_lanes().size()));
    out.field("chainring_outstanding", static_cast<int64_t>(dispatcher_.outstanding()));
    out.field("chainring_parked_bytes", static_cast<int64_t>(dispatcher_.parked_bytes()));
    out.field("chainring_reads_from_heads", static_cast<int64_t>(dispatcher_.reads().at_heads));
    out.field("chainring_reads_from_others", static_cast<int64_t>(dispatcher_.reads().at_others));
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
      const bool is_size = section == "memory" && !name.starts_with("number_of_");
      is_size ? out.bytes(name, value) : out.field(name, value);
    }
  }
}

// ---- other routers ------------------------------------------------------------------------------------------------

void Router::on_other_router(Lane& lane, std::string_view payload) {
  protocol::BetweenRouters said;
  std::string_view tail;
  if (!protocol::split_payload(payload, said, tail)) return;
  if (Operation* const caller = other_routers_.on_frame(lane, said, tail, now_.mono)) retire_if_finished(*caller);
}

void Router::on_shared(const protocol::Shared& said) {
  const bool news = std::exchange(shared_revision_, said.revision) != said.revision;
  if (news) subscribe_at_ = now_.mono;  // the leader waits for this router's word
  if (std::exchange(script_flushes_, said.scripts.flushes) != said.scripts.flushes) eval_texts_.clear();
  clients_.follow(said);
}

int64_t Router::memory_limit() const {
  const auto* const memory = figures_.section("memory");
  if (memory == nullptr) return 0;
  const auto limit = memory->find("maxmemory");
  return limit == memory->end() ? 0 : limit->second;
}

}  // namespace chainring::router
