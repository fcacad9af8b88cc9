#include "router/export/exports.h"

#include "router/route/leader_link.h"
#include "session/client/connections.h"
#include "session/diagnostics/monitors.h"
#include "session/pubsub/tracking.h"

namespace chainring::router {
namespace {

constexpr std::string_view kNoReplicas =
    "ERR Chainring does not support Redis replicas. SYNC sends one RDB file, after REPLCONF capa eof rdb-only 1: use "
    "redis-cli --rdb FILE or chainring export FILE";

}  // namespace

void Exports::start(LeaderLink& leader, Now now) {
  leader_ = &leader;
  state_.history.saved_at = now.wall;
  state_.on_begun = [this] { leader_->report_backup_begun(clients_.env().now); };
  state_.on_ended = [this](const Status& outcome) { report_end(outcome); };
}

// The first cause stays. A client may report its full disk before the export notices that the connection has closed.
void Exports::report_end(const Status& outcome) {
  const protocol::BackupNews& known = leader_->backups();
  const bool has_cause = known.ended.time > known.begun.time && !known.ended.failure.empty();
  if (outcome.ok() || !has_cause) leader_->report_backup_ended(outcome.message(), clients_.env().now);
}

void Exports::request_stop(Micros now) {
  state_.stopping = true;
  if (state_.running > 0) operations_.for_each_wide([&](Operation& operation) { operation.retry(now); });
}

void Exports::request(const session::ClientRequest& request, Micros deadline) {
  using protocol::CommandId;
  const auto answer = [&](std::string_view reply) { clients_.complete(request.ticket, reply); };
  const CommandId command = request.command->id;
  if (command == CommandId::lastsave) return answer(concat(':', last_save_seconds(), "\r\n"));
  if (command == CommandId::replconf) {
    const std::string error = configure(request);
    return answer(error.empty() ? "+OK\r\n" : protocol::error_reply(error));
  }
  if (request.args.size() > 2 || (request.args.size() == 2 && !equals_ignoring_case(request.args[1], "schedule"))) {
    return answer(protocol::error_reply(protocol::errors::kSyntax));
  }
  ExportOptions options;
  if (command == CommandId::sync) {
    const std::string_view error = sync_refusal(request.ticket.client);
    if (!error.empty()) return answer(protocol::error_reply(error));
    options = configured_.at(request.ticket.client).options;
  } else if (const std::string_view why = save_refusal(); !why.empty()) {
    leader_->report_backup_ended(why, clients_.env().now);
    return answer(protocol::error_reply(concat("ERR ", why)));
  }
  session::ClientRequest plain = request;
  plain.resp = protocol::RespVersion::resp2;
  plain.tracks = plain.names_client = false;
  operations_.begin_alone(operations_.make<Export>(plain, deadline, options, state_));
}

std::string Exports::configure(const session::ClientRequest& request) {
  if (request.args.size() % 2 == 0) return std::string(protocol::errors::kSyntax);
  Configured& said = configured_[request.ticket.client];
  for (size_t i = 1; i < request.args.size(); i += 2) {
    const auto is = [&](std::string_view option) { return equals_ignoring_case(request.args[i], option); };
    const std::string_view value = request.args[i + 1];
    if (is("capa")) {
      said.knows_end_mark = said.knows_end_mark || equals_ignoring_case(value, "eof");
      said.options.retries = said.options.retries || equals_ignoring_case(value, "retry");
    } else if (is("backup-failed")) {  // the client could not store its file, or was refused
      leader_->report_backup_ended(
          concat("its client reports: ", value.substr(0, protocol::BackupEvent::kFailureBytesMax)), clients_.env().now);
    } else if (is("rdb-only") || is("still")) {
      if (value != "0" && value != "1") return "ERR value is out of range, must be 0 or 1";
      (is("still") ? said.options.still : said.rdb_only) = value == "1";
    } else if (is("rdb-filter-only") && !value.empty()) {
      if (!equals_ignoring_case(value, "functions")) return "ERR Unsupported rdb-filter-only option";
      said.options.functions_only = true;
    } else if (is("rdb-filter-only") || is("listening-port") || is("ip-address") || is("ack") || is("getack")) {
      return std::string(kNoReplicas);
    } else {
      return concat("ERR Unrecognized REPLCONF option: ", request.args[i].substr(0, 128));
    }
  }
  return {};
}

std::string_view Exports::sync_refusal(session::ClientId id) const {
  const auto said = configured_.find(id);
  if (said == configured_.end() || !said->second.rdb_only || !said->second.knows_end_mark) return kNoReplicas;
  const session::Clients& clients = clients_;
  const session::Client& client = *clients.connections().find(id);
  const bool gets_pushes = client.listens || clients.monitors().has(id) || clients.tracking().tracks(id);
  const bool is_muted = client.options.replies_off || client.options.skip_this;
  if (!gets_pushes && !is_muted) return {};
  return "ERR SYNC needs a connection without SUBSCRIBE, MONITOR, CLIENT TRACKING and CLIENT REPLY";
}

std::string_view Exports::save_refusal() const {
  if (clients_.env().settings.text(Setting::dbfilename) == "none")
    return "this router saves no file, because dbfilename is none; use chainring export";
  return clients_.facts().disk == nullptr ? "this router cannot write to its dir; its log says why" : "";
}

void Exports::info(session::InfoWriter& out) const {
  const SaveHistory& history = state_.history;
  if (history.running_since) {
    out.field("rdb_bgsave_in_progress", 1);
    const Micros running_for = clients_.env().now.mono - *history.running_since;
    out.field("rdb_current_bgsave_time_sec", running_for / kMicrosPerSecond);
  }
  out.field("rdb_last_save_time", last_save_seconds());
  out.field("rdb_last_bgsave_failed", history.last_failed ? 1 : 0);
  out.field("rdb_last_bgsave_time_sec", history.last_seconds);
  out.field("rdb_saves", history.saves);
}

}  // namespace chainring::router
