// How a coordinator takes the requests of its peers and its own clients, and which part executes each.
#include <algorithm>

#include "base/text.h"
#include "coordinator/coordinator.h"
#include "peer/statement_proof.h"
#include "protocol/command/command_docs.h"
#include "protocol/usage/usage_replies.h"
#include "session/users/judge.h"

namespace chainring::coordinator {

using protocol::CommandId;

namespace {

std::string help_reply(CommandId container, protocol::RespVersion resp) {
  std::string body;
  protocol::ReplyWriter writer(body, resp);
  protocol::answer_help(protocol::command(container), writer);
  return body;
}

}  // namespace

void Coordinator::on_request(ConnId conn, Peer& peer, std::string_view payload) {
  protocol::Request header;
  ByteReader reader(payload);
  std::string_view address;
  reader(header);
  if ((header.flags & protocol::kRequestAddressed) != 0) reader(address);
  if (reader.failed()) return env_.log.warning(concat("peer ", peer.who.id, " sent a malformed frame"));
  if (!is_newest_link(conn, peer)) return;
  const bool apart = (header.flags & protocol::kRequestRing) != 0;
  Origin origin{conn, header.id, {}};
  if (!apart) origin.attempt = header.attempt;
  // Requests behind a bounced one must not overtake it [client-order].
  if (origin.attempt && origin.attempt <= peer.bounced) return replies_.answer(origin, ReplyStatus::bounced, {});
  if (!group_.ready()) return replies_.answer(origin, ReplyStatus::not_leader, {});
  // It was sent to an earlier leader, which may have answered another copy without leaving an entry [run-once]. Its
  // sender learns this term from the answer, and sends what it still waits for again.
  const bool other_term = header.number != 0 && header.epoch != group_.term();
  const protocol::Judgement judged = header.judgement();
  const bool is_outdated = has_missed_revocation(conn, judged.revision) || other_term;
  if (apart && is_outdated) peer.ring_bounced = std::max(peer.ring_bounced, std::optional(header.attempt));
  if (is_outdated || (apart && header.attempt <= peer.ring_bounced)) {
    return replies_.answer(origin, ReplyStatus::bounced, {});
  }
  const auto of_peer = [&](LeaderRequest request) {
    // Such requests have a sequence of numbers of their own.
    const Incarnation sender = apart ? ~peer.who.incarnation : peer.who.incarnation;
    request.tag = {sender, header.number, header.answered_below, protocol::sent_of(header.flags)};
    request.of_router = peer.who.role == PeerRole::router;
    request.only_asks_outcome =
        header.number != 0 && (header.flags & protocol::kOutcomeQuery) == protocol::kOutcomeQuery;
    request.client = header.client;
    request.tracks = (header.flags & protocol::kRequestTracks) != 0 && !request.is_transaction();
    request.user = clients_.users().users()->for_scripts(judged.user);
    request.users_revision = judged.revision;
    request.address = address.substr(0, kAddressBytesMax);
    request.db = header.database();
    request.is_follower = (header.db & protocol::kFollowerInDb) != 0;
    request.resp = protocol::resp_of(header.flags);
    return request;
  };
  const std::string_view command = reader.rest();
  const session::RawRequest raw{command, (header.flags & protocol::kRequestTransaction) != 0};
  if (refuse_quarantined(origin, raw, protocol::sent_of(header.flags))) return;
  const Activity activity(raw);
  if (raw.is_transaction) return leading_->locks.submit(of_peer(LeaderRequest(origin, command)));
  if (const protocol::CommandSpec* const spec = parse(origin, command, header.database())) {
    run(of_peer(LeaderRequest(origin, *spec, parser_.args())));
  }
}

// The first request or wait on a link supersedes the sender's earlier links. What still arrives on those is a late
// copy. It must not run, because the sender may have been told since that it has not run [run-once].
bool Coordinator::is_newest_link(ConnId conn, Peer& peer) {
  if (peer.is_superseded) return false;
  if (!std::exchange(peer.has_requests, true)) {
    for (const ConnId earlier : peers_.supersede_earlier(conn)) {
      if (leading_) leading_->locks.forget_waiters(earlier);
    }
  }
  return true;
}

// The sender then gets the list before its request comes back [requests-state-revision].
bool Coordinator::has_missed_revocation(ConnId conn, uint64_t users_revision) {
  if (!clients_.users().is_outdated(users_revision)) return false;
  user_feed_.send(conn);
  return true;
}

const protocol::CommandSpec* Coordinator::parse(const Origin& origin, std::string_view bytes, uint8_t db) {
  const auto refuse = [&](std::string_view why) {
    replies_.error(origin, why);
    return nullptr;
  };
  parser_.next();
  if (parser_.parse(bytes) != protocol::RequestParser::State::ready || parser_.size() != bytes.size() ||
      parser_.args().empty() || db >= engine::kDatabaseCount) {
    return refuse("ERR a peer forwarded something that is not one request");
  }
  const std::span<const std::string_view> args = parser_.args();
  const protocol::CommandSpec* spec = protocol::find_command(args);
  if (spec == nullptr) return refuse(protocol::errors::unknown_command(args[0], args.data() + 1, args.size() - 1));
  if (!protocol::arity_fits(*spec, args.size())) return refuse(protocol::errors::wrong_arity(spec->name));
  return spec;
}

// A copy from an earlier term or an earlier link must not be granted, because its client may have been told "no" since
// [leader-times-out].
void Coordinator::on_lock_wait(ConnId conn, Peer& peer, const protocol::Frame& frame) {
  protocol::LockWait wait;
  std::string_view command;
  if (!frame.split(wait, command)) {
    return env_.log.warning(concat("peer ", peer.who.id, " sent a malformed frame"));
  }
  if (!is_newest_link(conn, peer)) return;
  const Origin origin{.link = conn, .request = wait.id, .ticket = {}, .waits = true};
  if (!group_.ready()) return replies_.answer(origin, ReplyStatus::not_leader, {});
  if (has_missed_revocation(conn, wait.users_revision) || wait.term != group_.term())
    return replies_.answer(origin, ReplyStatus::bounced, {});
  const session::RawRequest raw{command};
  if (refuse_quarantined(origin, raw)) return;
  const Activity activity(raw);
  const auto db = static_cast<uint8_t>(wait.db & ~protocol::kFollowerInDb);
  const protocol::CommandSpec* const spec = parse(origin, command, db);
  if (spec == nullptr) return;
  if (spec->id != CommandId::lock_acquire)
    return replies_.error(origin, "ERR a peer asked to wait in a command other than LOCK ACQUIRE");
  LeaderRequest request(origin, *spec, parser_.args());
  request.client = wait.client;
  request.users_revision = wait.users_revision;
  request.address = wait.address.substr(0, kAddressBytesMax);
  request.db = db;
  request.is_follower = db != wait.db;
  request.resp = wait.resp == protocol::RespVersion::resp3 ? wait.resp : protocol::RespVersion::resp2;
  request.waiter = {peer.who.incarnation, wait.id};
  request.waits_since = env_.now.mono - std::clamp<Micros>(wait.waited, 0, protocol::kLockWaitMsMax * kMicrosPerMilli);
  leading_->locks.submit(std::move(request));
}

// [crash-once]: the sender may not have heard of the crash. Nobody knows the outcome of a write that was sent before.
bool Coordinator::refuse_quarantined(const Origin& origin, const session::RawRequest& request, protocol::Sent sent) {
  const session::Quarantine::Entry* const crash = quarantine_.find(request);
  if (crash == nullptr) return false;
  if (sent == protocol::Sent::again) {
    replies_.answer(origin, ReplyStatus::expired, {});
  } else {
    replies_.error(origin, quarantine_.refusal(*crash));
  }
  return true;
}

// For a request of a client that is connected here.
void Coordinator::add_client(LeaderRequest& request) const {
  const session::Ticket ticket = request.origin.ticket;
  request.address = clients_.address_of(ticket.client);
  request.user = clients_.judge().user_of_scripts(ticket);
  request.users_revision = clients_.users().list().revision;
}

void Coordinator::request(const session::ClientRequest& from) {
  Origin origin{kNoConn, 0, from.ticket};
  const CommandId id = from.command->id;
  const bool needs_cluster = id != CommandId::ring_help && id != CommandId::ring_recover && id != CommandId::lock_help;
  if (needs_cluster && !group_.ready()) return replies_.answer(origin, ReplyStatus::not_leader, {});
  const session::RawRequest raw{from.bytes};
  if (refuse_quarantined(origin, raw)) return;
  const Activity activity(raw);
  origin.waits = from.blocks && id == CommandId::lock_acquire;
  // These take several turns, and must not see what their client sends after them [client-order].
  origin.holds_client = LockCommand{from.command, from.args}.walks() || protocol::changes_users(*from.command);
  if (origin.holds_client) clients_.hold(from.ticket.client, session::HoldReason::execution);
  LeaderRequest request(origin, *from.command, from.args);
  if (origin.waits) {
    request.waiter = {0, from.ticket.client};
    request.waits_since = env_.now.mono;
  }
  add_client(request);
  request.db = from.db;
  request.resp = from.resp;
  run(std::move(request));
}

session::CommandPlacement Coordinator::placement(const protocol::CommandSpec& command,
                                                 std::span<const std::string_view> args) const {
  constexpr session::Place kLocks = 0;  // the only place that a coordinator has
  const LockCommand wanted{&command, args};
  const bool watches = command.id == CommandId::watch;
  std::string refusal = watches ? refuse_lock_command(wanted) : refuse_in_transaction(wanted);
  if (protocol::publishes(command)) refusal = "ERR a coordinator has no channels; publish at a router";
  for (const std::string_view key : wanted.keys()) {
    const bool needs_lock = refusal.empty() && !protocol::runs_script(command);
    if (needs_lock && !kept_.lock_names.contains(key)) refusal = protocol::not_a_lock(key);
  }
  if (!refusal.empty()) return {{}, std::move(refusal)};
  return {kLocks, {}};
}

void Coordinator::transaction(const session::ClientTransaction& transaction) {
  const Origin origin{kNoConn, 0, transaction.ticket};
  if (!group_.ready()) return replies_.answer(origin, ReplyStatus::not_leader, {});
  const session::RawRequest raw{transaction.payload, true};
  if (refuse_quarantined(origin, raw)) return;
  const Activity activity(raw);
  LeaderRequest request(origin, transaction.payload);
  add_client(request);
  request.db = transaction.db;
  request.resp = transaction.resp;
  leading_->locks.submit(std::move(request));
}

// A write to a lock is acknowledged when a majority has it.
int64_t Coordinator::replicas(std::span<const session::Place>) const {
  return static_cast<int64_t>(group_.replica().configuration().voters.size() / 2);
}

// REQUIRES: RaftGroup::ready(), except for RING HELP, LOCK HELP and RING RECOVER.
void Coordinator::run(LeaderRequest request) {
  const protocol::CommandSpec& command = *request.spec;
  if (!command.has(protocol::kTakesKeys | protocol::kLockCommand)) agenda_.wake_all();
  if (command.id == CommandId::lock_help)
    return replies_.done(request.origin, help_reply(CommandId::lock, request.resp));
  if (command.id == CommandId::ring_help)
    return replies_.done(request.origin, help_reply(CommandId::ring, request.resp));
  if (SharedRequests::takes(command)) return leading_->shared.run(std::move(request));
  if (command.id == CommandId::ring || command.id == CommandId::lock) {
    const std::string_view unknown = request.command().args[1].substr(0, 128);
    return replies_.error(request.origin, concat("ERR unknown subcommand '", unknown, "'. See COMMAND DOCS."));
  }
  const auto is_built_in = [&] { return clients_.logins().is_built_in(request.origin.ticket.client); };
  const bool recovers = command.id == CommandId::ring_recover || command.id == CommandId::ring_table;
  if (recovers && state_.users().is_in_use() && !is_built_in()) {
    return replies_.error(request.origin, peer::kOnlyBuiltInRecovers);  // [users-recovered]
  }
  if (!group_.leading()) return replies_.answer(request.origin, ReplyStatus::not_leader, {});
  if (command.id == CommandId::ring_recover) return leading_->founder.recover(request, is_built_in());
  if (command.id == CommandId::ring_table && request.command().args.size() > 2)
    return replies_.error(request.origin, "ERR only nodes keep the maps of other clusters; send this to a node");
  if (protocol::tracks_hot_keys(command.id)) return replies_.error(request.origin, "ERR send HOTKEYS to a router");
  if (command.id == CommandId::ring_coordinator) return leading_->group_changes.run(request);
  if (command.id == CommandId::ring_upgrade) return leading_->upgrades.finish(request);
  if (command.id == CommandId::ring_restart)
    return leading_->upgrades.restart(request, leading_->reporter.report_after_login(leading_->locks.time()));
  if (command.has(protocol::kRingCommand)) return leading_->ring_requests.run(request, leading_->locks.time());
  leading_->locks.submit(std::move(request));
}

}  // namespace chainring::coordinator
