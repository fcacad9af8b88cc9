// Names of processes: each belongs to its holder, and a newcomer with the same name waits or is refused
// [new-incarnation].

#include <algorithm>

#include "base/text.h"
#include "coordinator/coordinator.h"
#include "session/peer/name_taken.h"

namespace chainring::coordinator {

// The member that has the name of this newcomer. nullptr: the name is free. A member that has just registered and not
// been granted its first lease holds its name, too.
const Member* Coordinator::name_holder(const protocol::Heartbeat& newcomer) const {
  const Member* const holder = state_.ring().newest(newcomer.name);
  if (holder == nullptr || holder->listed.incarnation == newcomer.incarnation) return nullptr;
  const auto registered = registering_.find(holder->listed.incarnation);
  const bool is_expected = registered != registering_.end() && now_.mono < registered->second.holds_until;
  return is_expected || !leases_.lapsed(holder->listed.id, now_.mono) ? holder : nullptr;
}

// Whether the registration of another process with this name is under way.
bool Coordinator::is_registering(const protocol::Heartbeat& newcomer) const {
  return std::any_of(registering_.begin(), registering_.end(), [&](const auto& entry) {
    return entry.first != newcomer.incarnation && entry.second.name == newcomer.name &&
           entry.second.index > replica_->applied();
  });
}

bool Coordinator::may_register(ConnId conn, const protocol::Heartbeat& newcomer) {
  const Member* const holder = name_holder(newcomer);
  if (holder == nullptr && !is_registering(newcomer)) return true;
  session::send_pong(transport_, conn);  // the leader is here: the newcomer need not look for another one
  if (holder == nullptr) return false;
  // The last heartbeats of a dead process may arrive late. Its link ends behind them.
  const bool is_linked = link_of(holder->listed.incarnation) != kNoConn;
  const Micros renewed_at = is_linked ? leases_.renewed_at(holder->listed.id) : 0;
  if (name_claims_.refuses(newcomer.incarnation, renewed_at, now_.mono)) {
    refuse_name(conn, {holder->listed.host, holder->listed.port});
  }
  return false;
}

// A router that has a table has held its name before. It keeps it when it comes to a new leader second.
bool Coordinator::may_subscribe(ConnId conn, const Peer& newcomer, TableVersion version) {
  if (version != 0 || newcomer.tables.wanted()) return true;
  for (const auto& [other_conn, holder] : peers_) {
    const bool holds = holder.who.role == session::PeerRole::router && holder.who.id == newcomer.who.id &&
                       holder.who.incarnation != newcomer.who.incarnation && holder.tables.wanted() &&
                       now_.mono - holder.heard_at <= leases_.lease_us();
    if (!holds) continue;
    if (name_claims_.refuses(newcomer.who.incarnation, holder.heard_at, now_.mono)) {
      refuse_name(conn, {holder.host, holder.port});
    }
    return false;
  }
  return true;
}

// Each coordinator hears only one process of a name. So a second one, perhaps with a copy of the first one's directory,
// neither votes nor changes the roster.
bool Coordinator::holds_name(ConnId conn, Peer& newcomer) {
  if (newcomer.holds_name) return true;
  std::vector<ConnId> silent;
  for (const auto& [other_conn, holder] : peers_) {
    const bool same_name = holder.who.role == session::PeerRole::coordinator && holder.who.id == newcomer.who.id;
    if (!same_name || !holder.holds_name || holder.who.incarnation == newcomer.who.incarnation) continue;
    if (now_.mono - holder.heard_at > kPatienceLeases * leases_.lease_us()) {
      silent.push_back(other_conn);
      continue;
    }
    if (name_claims_.refuses(newcomer.who.incarnation, holder.heard_at, now_.mono)) {
      const ListedCoordinator* const listed = find_name(identity_.roster, newcomer.who.id);
      refuse_name(conn, listed == nullptr ? session::parse_address(transport_.peer_name(other_conn))
                                          : Address{listed->host, listed->port});
    }
    return false;
  }
  for (const ConnId old : silent) drop_peer(old);
  newcomer.holds_name = true;
  return true;
}

void Coordinator::refuse_name(ConnId conn, const Address& holder) {
  const session::PeerIdentity& who = peers_.at(conn).who;
  const std::string why = concat("the name belongs to the one at ", holder.host, ":", holder.port);
  const std::string name = concat(session::role_name(who.role), " ", who.id);
  if (logged_refusals_.is_new(name, why)) {
    log_.info(concat("another ", name, " at ", transport_.peer_name(conn), " is refused: ", why, " (told once)"));
  }
  if (std::string* out = transport_.output(conn)) {
    protocol::append_frame(*out, protocol::FrameType::name_taken, protocol::NameTaken{holder.host, holder.port}, {});
  }
}

// A coordinator that takes part in its group is certainly the holder of its name.
void Coordinator::check_own_name() {
  const std::optional<Address> holder = links_.take_name_holder();
  if (holder && !leading_ && !has_heard_leader()) end(session::name_taken(self_, *holder));
}

}  // namespace chainring::coordinator
