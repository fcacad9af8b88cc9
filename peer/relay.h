// Relays links round a connection that is cut. A process that both ends can reach carries the bytes of their link, when
// the dialler asks for it in its PEER request (docs/design/ring-changes.md).
//
// The relay accepts the dialler like any other peer, and dials the other end. From then on it passes on all bytes as
// they are. So the dialler has a second handshake, with the other end, and to that end the link is like any other. The
// relay cannot answer that handshake in the place of either end.
//
// Limits: kCircuitsMax relayed links at once. Of bytes that one end does not read, up to kBacklogMax are kept; then the
// other end is not read. A link is given up when its far end cannot be reached within kReachWithin, or when its dialler
// is silent for kIdleMax.
//
// Thread-safety: none; one owner. The Transport is not owned and outlives it.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <unordered_map>

#include "base/time.h"
#include "base/world/process.h"
#include "base/world/transport.h"
#include "peer/peer.h"

namespace chainring::peer {

class Relays {
 public:
  static constexpr size_t kCircuitsMax = 1024;
  static constexpr size_t kBacklogMax = size_t{4} << 20;
  static constexpr Micros kReachWithin = 2 * kMicrosPerSecond;
  static constexpr Micros kIdleMax = 120 * kMicrosPerSecond;

  explicit Relays(Transport& transport) : transport_(transport) {}
  ~Relays();  // closes
  Relays(const Relays&) = delete;
  Relays& operator=(const Relays&) = delete;

  // Answers a handshake on `near` that asks for a relay: dials the other end, or refuses. `known`: whether the target
  // is a process of this cluster. REQUIRES: relay_target(words) has a value.
  void answer(Log& log, LoggedRefusals& logged, ConnId near, std::span<const std::string> words,
              const PeerIdentity& ours, bool known, Micros now);

  [[nodiscard]] bool owns(ConnId conn) const { return other_end_.contains(conn); }
  void on_event(const NetEvent& event, Micros now);  // REQUIRES: owns(event.conn)
  void tick(Micros now);
  [[nodiscard]] bool any() const { return !circuits_.empty(); }
  [[nodiscard]] Micros next_tick() const;
  [[nodiscard]] size_t count() const { return circuits_.size(); }

 private:
  struct Circuit {
    ConnId far = kNoConn;
    bool reached = false;  // the far end is connected
    Micros give_up_at = 0;
  };
  void open(ConnId near, const Address& to, Micros now);
  void carry(ConnId from, ConnId to);
  void forget(ConnId near);

  Transport& transport_;
  std::unordered_map<ConnId, Circuit> circuits_;  // key: the near end's connection
  std::unordered_map<ConnId, ConnId> other_end_;  // for both ends of each circuit
};

}  // namespace chainring::peer
