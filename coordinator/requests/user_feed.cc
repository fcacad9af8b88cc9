#include "coordinator/requests/user_feed.h"

#include <algorithm>

#include "base/text.h"

namespace chainring::coordinator {

// ---- at every coordinator -------------------------------------------------------------------------------------------

void UserFeed::follow() {
  session::KnownUsers& users = clients_.users();
  if (users.list().revision < state_.users_revision()) clients_.follow(state_.user_list());
  if (state_.users().count() > 0 && env_.settings.text(Setting::peer_secret).empty() && !group_.ended()) {
    return group_.end(
        Status(ErrorCode::invalid_argument,  // [secret-first]
               "peer-secret: is missing, and this cluster has users. Without it, whoever knows requirepass "
               "could do everything. Start every process with the same peer-secret"));
  }
  if (!group_.ready()) return ask_leader();
  users.note_leader();
  users.rely_until(confirmed_at_ + lease_us_);
}

// Raft's heartbeats give a follower a turn often enough, so this needs no timer.
void UserFeed::ask_leader() {
  const session::KnownUsers& users = clients_.users();
  if (users.is_known() && !users.is_in_use()) return;
  if (env_.now.mono < ask_at_ && asked_with_ == users.list().revision) return;
  const auto* const leader = group_.replica().founded() ? group_.links().find(group_.replica().leader()) : nullptr;
  if (leader == nullptr || !leader->link->up()) return;
  ask_at_ = env_.now.mono + env_.micros(Setting::heartbeat_ms);
  asked_with_ = users.list().revision;
  leader->link->send(FrameType::users_query, protocol::UsersQuery{asked_with_, env_.now.mono});
}

void UserFeed::on_leader_frame(const protocol::Frame& frame) {
  if (frame.type == FrameType::users) {
    if (auto list = frame.read<protocol::UserList>()) clients_.follow(*std::move(list));
  } else if (const auto valid = frame.read<protocol::UsersValid>()) {
    clients_.users().note_leader();
    clients_.users().rely_until(valid->sent_at + valid->valid_us);
  }
}

// ---- at the leader --------------------------------------------------------------------------------------------------

// After a recovery, a process may have a list that the new generation lacks. It has to hear that there are no users.
void UserFeed::send(ConnId conn) {
  Peer* const peer = peers_.find(conn);
  if (peer != nullptr && (state_.users().is_in_use() || state_.ring().generation() > 1)) send(conn, *peer);
}

void UserFeed::send(ConnId conn, Peer& peer) {
  if (std::max(peer.users_sent, peer.users_revision) >= state_.users_revision()) return;
  peer.users_sent = state_.users_revision();
  env_.send(conn, FrameType::users, state_.user_list());
}

// A later leader was elected after the confirmed round began, and acknowledges no change for a lease.
void UserFeed::on_query(ConnId conn, Peer& peer, const protocol::Frame& frame) {
  const auto query = frame.read<protocol::UsersQuery>();
  if (!query || !group_.ready()) return;
  peer.users_revision = query->revision;
  send(conn, peer);
  const Micros valid = std::max<Micros>(confirmed_at_ + lease_us_ - env_.now.mono, 0);
  env_.send(conn, FrameType::users_valid, protocol::UsersValid{query->sent_at, valid});
}

// Processes ignore a list that is not newer than theirs, so a change would be acknowledged without any effect.
std::string UserFeed::refuse_change() const {
  const bool is_confirmed = env_.now.mono < confirmed_at_ + lease_us_;  // otherwise another may lead by now
  for (const auto& [conn, peer] : peers_.all()) {
    if (!is_confirmed || peer.users_revision <= state_.users_revision()) continue;
    return concat("ERR ", peer.who.id,
                  " knows newer users than the coordinators. Their directories have been put back to an "
                  "earlier state: replace them with `chainring recover`");
  }
  return state_.users().is_in_use() ? std::string() : refuse_first_change();
}

std::string UserFeed::refuse_first_change() const {
  const auto refusal = [](std::string_view role, std::string_view name) {
    return concat("TRYAGAIN the first user can only be made while all processes are reachable, and ", role, ' ', name,
                  " is not; see `chainring status`");
  };
  for (const Member& member : state_.ring().members()) {
    if (member.gone() || state_.ring().members().superseded(member)) continue;
    const bool is_linked = peers_.link_of(member.listed.incarnation) != kNoConn;
    if (!is_linked || !member.is_there()) return refusal("node", member.listed.name);
  }
  for (const ListedCoordinator& listed : state_.ring().coordinators().coordinators) {
    if (listed.disk_id != group_.identity().disk_id && !group_.is_heard(listed))
      return refusal("coordinator", listed.name);
  }
  for (const auto& [conn, peer] : peers_.all()) {
    if (peer.secrets == protocol::SecretMarks{} || peer.secrets.peer_secret == group_.secrets().peer_secret) continue;
    return concat("TRYAGAIN the first user can only be made while all processes have the same peer secret, and ",
                  peer.who.id, " has another one; finish `chainring secret`");
  }
  return {};
}

}  // namespace chainring::coordinator
