#include "coordinator/requests/replies.h"

#include "base/text.h"
#include "protocol/resp.h"
#include "protocol/standby.h"
#include "session/users/judge.h"

namespace chainring::coordinator {

constexpr Micros kSilentHeartbeats = 3;
constexpr std::string_view kTooBusy = "TRYAGAIN the coordinators are overloaded; the command was not executed";

std::string Replies::refuse_growth(const Growth& growth) const {
  const MemoryLimit limit = group_.least_memory();
  if (!memory_.admits(state_.memory_bytes(limit.bytes), limit.bytes, growth)) return full_memory_error(limit);
  return group_.refuse_growth(state_.snapshot_bytes(), growth);
}

std::string_view Replies::write_refusal(const LeaderRequest& request) const {
  return protocol::write_refusal(!state_.shared_settings().standby_of(env_.settings).empty(), request.is_follower);
}

// A follower's state may still be catching up, so each term starts afresh.
void Replies::follow_memory() {
  const uint64_t limit = group_.least_memory().bytes;
  if (group_.leading()) return memory_.follow(state_.memory_bytes(limit), limit);
  memory_ = {};
}

bool Replies::must_wait_for_log(size_t entry_bytes) const {
  constexpr size_t kSmallEntryBytes = size_t{8} << 10;
  return entry_bytes > kSmallEntryBytes && group_.replica().is_log_full();
}

Result<uint64_t> Replies::propose(LockBatch batch) {
  std::string entry = encode_entry(LockBatchEntry{std::move(batch)}, version().current());
  if (must_wait_for_log(entry.size())) return Status(ErrorCode::resource_exhausted, "the log is full");
  return group_.replica().propose(std::move(entry));
}

std::string Replies::not_leader_error() const {
  const std::string leader = host_and_port(group_.leader_address());
  if (leader.empty() && group_.replica().founded() && group_.role() != GroupRole::voter)
    return "-NOTLEADER this coordinator does not vote, and knows no leader; ask another coordinator or a router\r\n";
  return leader.empty() ? "-NOTLEADER the coordinators have no leader at the moment; try again\r\n"
                        : concat("-NOTLEADER this coordinator does not lead; ask ", leader, "\r\n");
}

// A coordinator has no channels, so the messages of such a client's scripts reach nobody.
void Replies::answer_client(const Origin& origin, ReplyStatus status, std::string_view body) {
  if (origin.holds_client) clients_.release(origin.ticket.client, session::HoldReason::execution);
  switch (status) {
    case ReplyStatus::done:
      static_cast<void>(protocol::take_messages(body));
      return clients_.complete(origin.ticket, body);
    case ReplyStatus::bounced:
      return clients_.complete(origin.ticket, protocol::error_reply(kTooBusy));
    case ReplyStatus::unsettled:
      return clients_.complete(origin.ticket, protocol::error_reply(protocol::errors::kOutcomeUnknown));
    default:
      return clients_.complete(origin.ticket, not_leader_error());
  }
}

void Replies::answer(const Origin& origin, ReplyStatus status, std::string_view body) {
  if (origin.link == kNoConn) return answer_client(origin, status, body);
  if (origin.waits) {
    return env_.send(origin.link, FrameType::lock_wait_reply,
                     protocol::LockWaitReply{origin.request, own_term(), status, {}}, body);
  }
  if (status != ReplyStatus::done && status != ReplyStatus::expired && status != ReplyStatus::in_line)
    hold_back(origin);
  const std::string leader = status == ReplyStatus::not_leader ? host_and_port(group_.leader_address()) : std::string();
  env_.send(origin.link, FrameType::reply, protocol::Reply{origin.request, own_term(), status},
            leader.empty() ? body : std::string_view(leader));
}

// A peer judges its request again, and sends it with a newer revision. A client that is gone may have been closed
// because its user was deleted.
bool Replies::stops_revoked(LeaderRequest& request) {
  if (!clients_.users().is_outdated(request.users_revision)) return false;
  const Origin& origin = request.origin;
  const session::Judge& judge = clients_.judge();
  if (origin.link != kNoConn || judge.is_orphan(origin.ticket)) {
    answer(origin, ReplyStatus::bounced, {});
    return true;
  }
  std::string bytes = request.is_transaction() ? request.payload() : std::string();
  if (!request.is_transaction()) protocol::append_request(bytes, request.command().args);
  const std::string refusal = judge.refusal_now(origin.ticket, {bytes, request.is_transaction()});
  if (!refusal.empty()) error(origin, refusal);
  request.user = judge.user_of_scripts(origin.ticket);
  request.users_revision = clients_.users().list().revision;
  return !refusal.empty();
}

void Replies::script_ran(const Origin& origin, protocol::ScriptRan ran) {
  if (origin.link == kNoConn) return clients_.script_ran(origin.ticket, ran);
  ran.request = origin.request;
  env_.send(origin.link, FrameType::script_ran, ran);
}

void Replies::hold_back(const Origin& origin) {
  if (Peer* const peer = peers_.find(origin.link)) peer->bounced = std::max(peer->bounced, origin.attempt);
}

bool Replies::grant(const Origin& origin, std::string_view body, std::string_view give_back) {
  if (origin.link == kNoConn) {
    answer_client(origin, ReplyStatus::done, body);
    return clients_.has(origin.ticket.client);
  }
  env_.send(origin.link, FrameType::lock_wait_reply,
            protocol::LockWaitReply{origin.request, own_term(), ReplyStatus::done, give_back}, body);
  return true;
}

// Frames that were delayed on their way can make a router look alive before it has heard of a revocation.
bool Replies::is_out_of_touch(ConnId link) const {
  const Peer* const peer = peers_.find(link);
  if (peer == nullptr || peer->users_revision < peer->users_promised) return true;
  return env_.now.mono - peer->heard_at > kSilentHeartbeats * env_.micros(Setting::heartbeat_ms);
}

void Replies::log_broken(std::string_view description) { env_.log.warning(concat("the lock ", description)); }

void Replies::send(ConnId link, protocol::FrameType type, std::string_view payload) {
  std::string* out = env_.transport.output(link);
  if (out == nullptr) return;
  protocol::append_frame(*out, protocol::label(type, env_.transport),
                         [payload](std::string& body) { body.append(payload); });
}

ConnId Replies::link_of_head(Slot slot) const {
  for (const protocol::TableRange& range : ring_.ranges()) {
    if (slot < range.first || slot > range.last || range.chain.empty()) continue;
    const Member* head = ring_.member(range.chain.front());
    return head == nullptr ? kNoConn : peers_.link_of(head->listed.incarnation);
  }
  return kNoConn;
}

}  // namespace chainring::coordinator
