// The nodes and routers that dial the leader, but belong to another cluster [data-never-hidden]. The leader accepts one
// link of each, only to fetch its statement, and refuses all others. A stranger never becomes a Peer, so it gets no
// lease, map or users [cluster-identity].
//
// A stranger keeps dialling. A node that has joined this cluster instead reports the saved slots and logs in its
// directory with each heartbeat, including those of its former workers. Files count as data unless their map file says
// that the node never had a key.
//
// Volatile. Thread-safety: none; one owner. The Environment outlives it. Limits: kStrangersMax processes, with one link
// each.
#pragma once

#include <deque>
#include <map>

#include "coordinator/group/environment.h"
#include "peer/peer.h"
#include "protocol/wire/messages.h"

namespace chainring::coordinator {

// A node that runs with the slots of another cluster in its memory.
struct StrangeNode {
  std::string name;
  uint64_t cluster_id = 0;
  Address address;  // without a host: its release cannot talk to these coordinators
  bool may_have_keys = true;
  std::vector<uint64_t> on_disk;  // further clusters with keys and a map, up to ClusterFiles::kClustersMax
};

class Strangers {
 public:
  static constexpr size_t kStrangersMax = 4096;
  // A process that is refused dials several times in a second.
  static constexpr Micros kForgottenAfter = 3 * kMicrosPerSecond;
  static constexpr Micros kAskedAgainAfter = kMicrosPerSecond;

  explicit Strangers(const Environment& env) : env_(env) {}

  // A stranger has proved the peer secret. Returns whether its link is to be accepted, and passed to adopt().
  [[nodiscard]] bool on_dial(const peer::PeerIdentity& who);
  void adopt(ConnId conn, const peer::PeerIdentity& who);
  [[nodiscard]] bool owns(ConnId conn) const { return links_.contains(conn); }
  // Returns the stranger's statement when it has arrived. REQUIRES: owns(event.conn).
  [[nodiscard]] std::optional<protocol::TableStatement> on_event(const NetEvent& event);

  // The processes of this cluster are ordered to restart when they dial [recovery-replaces].
  void note_replaced(uint64_t cluster_id);
  // Without those of replaced clusters. After a recovery, it has those of the recovered cluster for a moment.
  [[nodiscard]] std::vector<StrangeNode> nodes() const;

 private:
  struct Stranger {
    StrangeNode node;
    bool has_slots = false;
    bool has_stated = false;
    Micros dialled_at = 0;
    Micros ask_at = 0;
    ConnId link = kNoConn;
  };

  [[nodiscard]] bool is_replaced(uint64_t cluster_id) const;
  [[nodiscard]] bool is_silent(const Stranger& one) const { return env_.now.mono - one.dialled_at > kForgottenAfter; }
  void close(Stranger& stranger);
  void forget_silent();

  const Environment& env_;
  std::map<Incarnation, Stranger> strangers_;
  std::map<ConnId, Incarnation> links_;
  std::deque<uint64_t> replaced_;  // the ids of the latest clusters
};

}  // namespace chainring::coordinator
