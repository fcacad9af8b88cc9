// A PeerLink without a network, and helpers that play its other end.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "peer/peer.h"
#include "tests/support/fake_transport.h"

namespace chainring::peer {

struct LinkRig {
  explicit LinkRig(uint64_t seed = 1);

  // The connection that is being dialled. Time passes until there is one.
  ConnId dialled();
  // Establishes the connection and answers the handshake.
  void accept_handshake(ConnId conn);
  void turn();
  void pass(Micros time);

  test::FakeTransport transport;
  SeededRandom random;
  PeerIdentity ours{0xc1, PeerRole::node, "n1", 0x11, PeerSecrets("secret")};
  PeerIdentity theirs{0xc1, PeerRole::node, "n2", 0x22, PeerSecrets("secret")};
  PeerLink link;
  Micros now = 1000;
  std::vector<PeerLink::Change> changes;
  std::vector<protocol::FrameType> frames;
};

}  // namespace chainring::peer
