#include "coordinator/requests/upgrade_requests.h"

#include <algorithm>

#include "base/text.h"
#include "coordinator/report/settled.h"
#include "coordinator/status/upgrade_status.h"
#include "protocol/reply_errors.h"

namespace chainring::coordinator {
namespace {

// No list has all routers. One that runs and can reach the leader has done so within this many leases.
constexpr Micros kRoutersLinkWithinLeases = 4;

}  // namespace

// The state of an earlier release has no cluster version until the leader has logged an entry.
void UpgradeRequests::tick() {
  const WireVersion current = env_.version().current();
  if (state_.wire_version() >= current || group_.is_pending(proposed_)) return;
  proposed_ = group_.propose(VersionEntry{static_cast<uint8_t>(current)}).value_or(0);
}

// [finish-when-all]
void UpgradeRequests::finish(const LeaderRequest& request) {
  if (!equals_ignoring_case(request.command().args[2], "finish"))
    return replies_.error(request.origin, protocol::errors::kSyntax);
  const UpgradeReport upgrade = upgrade_status(env_.version(), state_.ring(), group_, peers_);
  if (!upgrade.is_under_way()) return replies_.done(request.origin, "+OK\r\n");
  if (upgrade.state != UpgradeState::ready) return replies_.error(request.origin, concat("ERR ", upgrade.text));
  const Micros quiet_for = env_.now.mono - std::max(leads_since_, peers_.older_link_closed_at());
  if (quiet_for < kRoutersLinkWithinLeases * env_.micros(Setting::lease_ms)) {
    return replies_.error(request.origin, "TRYAGAIN the leader may not have heard from all routers yet");
  }
  const WireVersion newest = env_.version().release().newest;
  env_.log.info(concat("an operator finishes the upgrade to wire version ", newest));
  requests_.propose(request.origin, VersionEntry{static_cast<uint8_t>(newest)});
}

// The request names an incarnation, so a repeated one cannot restart the successor. The leader checks the status
// itself, because two operators may have seen the same one [one-at-a-time].
void UpgradeRequests::restart(const LeaderRequest& request, const StatusSummary& status) {
  if (const std::string why = why_none_can_stop(status); !why.empty())
    return replies_.error(request.origin, concat("TRYAGAIN ", why));
  replies_.done(request.origin, order_restart(request.command().args[2]) ? ":1\r\n" : ":0\r\n");
}

bool UpgradeRequests::order_restart(std::string_view incarnation) {
  bool is_found = hex(group_.self().incarnation) == incarnation;
  restarts_.own_is_due |= is_found;
  if (is_found) peers_.ordered_restart().begin(group_.self(), env_.now.mono);
  const auto order = [&](const peer::PeerIdentity& who, ConnId link) {
    if (hex(who.incarnation) != incarnation) return false;
    env_.send(link, FrameType::restart, protocol::RestartOrder{});
    peers_.ordered_restart().begin(who, env_.now.mono);
    is_found = true;
    return true;
  };
  for (const auto& other : group_.links().others()) {
    if (other->link->up()) order(other->link->theirs(), other->link->conn());
  }
  for (const auto& [conn, peer] : peers_.all()) {
    if ((peer.who.role != PeerRole::node && peer.who.role != PeerRole::router) || !order(peer.who, conn)) continue;
    if (const Peer* const partner = peers_.partner_of(peer)) peers_.ordered_restart().also_await(partner->who);
  }
  return is_found;
}

}  // namespace chainring::coordinator
