// What a node knows about itself and the cluster: its settings, the time, its lease and the cluster map.
//
// The components of a node get it as a const reference. It holds only values, so no component can reach another one
// through it. Node sets the time, the lapses, the cut number and `users`, and CoordinatorClient sets what the
// coordinators send. The three other writers get a reference to one field: CONFIG SET changes `settings`, MapFile sets
// `on_disk`, and a transaction may advance the clock of `lease`.
//
// Thread-safety: none; all calls come from one event loop. Node owns it, and it outlives the components.
#pragma once

#include <optional>
#include <utility>

#include "base/settings/settings.h"
#include "node/member/cut_clock.h"
#include "node/member/lease.h"
#include "node/member/node_readiness.h"
#include "peer/peer.h"
#include "ring/table.h"
#include "session/quarantine/quarantine.h"

namespace chainring::node {

// What earlier processes have left in the node's directory [map-on-disk].
struct FoundOnDisk {
  std::vector<protocol::TableStatement> maps;  // the first is of the cluster that the node has belonged to last
  std::vector<protocol::ClusterFiles> files;
  bool is_unread = false;  // the node has just started or its disk has stalled, so the directory may have more
};

struct NodeView {
  NodeView(Settings initial, Random& random, Incarnation chosen = 0, const ClusterVersion& of_cluster = kOwnVersion)
      : settings(std::move(initial)),
        identity(peer::own_identity(peer::PeerRole::node, settings, random, chosen)),
        version(of_cluster) {}

  // Whether this node may serve its slots [lease-grant].
  [[nodiscard]] bool serving() const { return lease.valid(now.mono); }
  [[nodiscard]] const protocol::Seal* seal_of(const protocol::TableRange& range) const {
    return protocol::seal_of(table.message().seals, range);
  }
  // The wall-clock time by which keys expire.
  [[nodiscard]] Millis key_time() const { return lease.wall(now.mono); }
  [[nodiscard]] Micros lease_length() const { return settings.number(Setting::lease_ms) * kMicrosPerMilli; }
  [[nodiscard]] Micros request_timeout() const {
    return settings.number(Setting::request_timeout_ms) * kMicrosPerMilli;
  }
  // **[lapses-end-waits]** A node without a steady lease tells no router that a request is in line. It could otherwise
  // keep a client waiting for as long as its host is cut off or starved. The request ends at its router's timeout.
  [[nodiscard]] bool lacks_steady_lease() const {
    if (last_lapse_at && !serving() && now.mono >= *last_lapse_at + request_timeout() / 2) return true;
    return earlier_lapse_at && now.mono < *earlier_lapse_at + 2 * request_timeout();
  }
  void note_lapse() { earlier_lapse_at = std::exchange(last_lapse_at, now.mono); }
  // The member id of a process, or kNoMember if the cluster map does not list it or lists it as gone.
  [[nodiscard]] MemberId member_of(Incarnation incarnation) const {
    for (const protocol::TableMember& member : table.message().members) {
      if (member.incarnation == incarnation && member.state != protocol::MemberState::gone) return member.id;
    }
    return kNoMember;
  }

  Settings settings;
  peer::PeerIdentity identity;
  const ClusterVersion& version;  // the Transport owns it
  uint16_t port = 0;              // the port that was bound
  uint64_t machine = 0;           // see protocol::Heartbeat
  Now now;                        // read once for each turn of the event loop
  uint64_t turn = 0;
  CutClock cut;
  protocol::Overload overload;  // OverloadReporter renews it once a second
  FoundOnDisk on_disk;
  std::optional<Micros> last_lapse_at, earlier_lapse_at;  // when this node noticed that its lease had run out

  // From the coordinators.
  NodeLease lease;
  NodeReadiness readiness;
  ring::Table table;
  MemberId self = kNoMember;
  uint64_t shared_revision = 0;    // of the cluster-wide settings [shared-settings]
  Micros paused_until = 0;         // when the routers' CLIENT PAUSE ends
  uint64_t token_generation = 0;   // a recovery has to begin above it [tokens-go-on]
  protocol::UsersNote users;       // about the list that the node's clients are judged by [users-recovered]
  session::Quarantine quarantine;  // requests that have crashed a process [crash-once]

  // These are only kept for a recovery [shared-recovered].
  protocol::KeptSettings kept_settings;
  protocol::KeptScripts kept_scripts;
  protocol::UserList kept_users;
};

}  // namespace chainring::node
