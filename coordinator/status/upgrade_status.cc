#include "coordinator/status/upgrade_status.h"

#include <map>
#include <utility>

#include "base/text.h"
#include "coordinator/report/status_text.h"

namespace chainring::coordinator {
namespace {

// By role and name, as in "node n1". It is nullptr for a process that belongs to the cluster and is not linked.
using Offers = std::map<std::string, const VersionOffer*>;

// Workers run the program of their parent, so they stand for it.
Offers offers_of_others(const RingState& ring, const RaftGroup& group, const Peers& peers) {
  Offers offers;
  for (const ListedCoordinator& listed : ring.coordinators().coordinators) {
    const peer::PeerIdentity* const other = group.is_heard(listed) ? peers.coordinator_named(listed.name) : nullptr;
    offers[concat("coordinator ", listed.name)] = other == nullptr ? nullptr : &other->versions;
  }
  for (const Member& member : ring.members()) {  // a later incarnation replaces an earlier one
    const bool has_place = member.placed && !member.gone();
    if (!member.is_there() && !has_place && !ring.in_any_chain(member.listed.id)) continue;
    const ConnId link = member.is_there() ? peers.link_of(member.listed.incarnation) : kNoConn;
    offers[concat("node ", member.listed.name)] = link == kNoConn ? nullptr : &peers.all().at(link).who.versions;
  }
  std::map<std::string_view, ConnId> routers;  // the latest link of each name
  for (const auto& [conn, peer] : peers.all()) {
    if (peer.who.role == PeerRole::router) routers[peer.who.id] = std::max(routers[peer.who.id], conn);
  }
  for (const auto& [name, conn] : routers) {
    const Peer& router = peers.all().at(conn);
    offers[concat("router ", name)] = peers.is_heard(router) ? &router.who.versions : nullptr;
  }
  if (const std::optional<std::string> awaited = peers.restarting()) offers.try_emplace(*awaited, nullptr);
  return offers;
}

void describe_upgrade(UpgradeReport& report) {
  constexpr size_t kShownMax = 20;
  const UpgradeReport::Release& target = report.releases.back();
  if (target.wire_version <= report.wire_version) return;
  report.state = UpgradeState::ready;
  report.text = concat("the upgrade to release ", target.release, " is unfinished");
  report.next = concat("run chainring upgrade finish; until then the previous release can be put back, but only ",
                       report.wire_version == kDeliveryVersion ? "0.6.0, which has" : "one that has", " wire version ",
                       report.wire_version);
  if (!report.unheard.empty()) {
    report.state = UpgradeState::mixed;
    append_text(report.text, "; the leader does not hear ", some_names(report.unheard, kShownMax));
    report.next = "start these processes again with the new release, or stop them and remove them from the cluster";
  }
  for (const UpgradeReport::Release& older : report.releases) {
    if (older.wire_version == target.wire_version) break;
    report.state = UpgradeState::mixed;
    append_text(report.text, "; release ", older.release, " still runs at ", some_names(older.processes, kShownMax));
    report.next =
        "install the same release on all hosts, and run chainring restart --rolling; in Kubernetes, wait for the "
        "rollout";
  }
}

}  // namespace

UpgradeReport upgrade_status(const ClusterVersion& version, const RingState& ring, const RaftGroup& group,
                             const Peers& peers) {
  const VersionOffer own = version.offer();
  Offers offers = offers_of_others(ring, group, peers);
  offers[concat("coordinator ", group.self().id)] = &own;
  UpgradeReport report;
  report.wire_version = version.current();
  report.restarting = peers.restarting();
  std::map<std::pair<WireVersion, std::string>, std::vector<std::string>> by_release;
  for (const auto& [name, offer] : offers)
    (offer == nullptr ? report.unheard : by_release[{offer->newest, offer->release}]).push_back(name);
  for (auto& [release, names] : by_release)
    report.releases.push_back({release.second, release.first, std::move(names)});
  describe_upgrade(report);
  return report;
}

}  // namespace chainring::coordinator
