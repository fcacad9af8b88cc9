#include "tests/peer/link_rig.h"

#include <algorithm>

#include "tests/peer/fake_handshake.h"

namespace chainring::peer {

LinkRig::LinkRig(uint64_t seed) : random(seed), link(transport, random, {PeerRole::node}, {"10.0.0.2", 7401}) {}

ConnId LinkRig::dialled() {
  while (link.conn() == kNoConn) pass(std::max<Micros>(link.next_tick() - now, 0));
  return link.conn();
}

void LinkRig::accept_handshake(ConnId conn) {
  transport.establish(conn);
  accept_dialler(transport, conn, theirs, [this] { turn(); });
}

void LinkRig::turn() {
  for (const NetEvent& event : transport.take_events()) {
    if (event.conn != link.conn()) continue;
    const PeerLink::Change change = link.on_event(event, now, ours);
    if (change != PeerLink::Change::none) changes.push_back(change);
    link.frames(now, [&](const protocol::Frame& frame) { frames.push_back(frame.type); });
  }
  link.tick(now, ours);
}

void LinkRig::pass(Micros time) {
  now += time;
  turn();
}

}  // namespace chainring::peer
