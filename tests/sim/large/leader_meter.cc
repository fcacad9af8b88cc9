#include "tests/sim/large/leader_meter.h"

#include "coordinator/coordinator.h"

#include <algorithm>
#include <utility>

namespace chainring::sim {

LeaderMeter::LeaderMeter(World& world, const Hosts& hosts) : world_(world), hosts_(hosts), since_(world.now()) {
  world_.code_begins = [this](HostId host) {
    if (hosts_.is_coordinator(host)) turn_began_ = std::clock();
  };
  world_.code_ended = [this](HostId host) { end_turn(host); };
  world_.on_send = [this](HostId from, HostId to, std::string_view bytes) { count(from, to, bytes); };
}

LeaderCost LeaderMeter::take() {
  cost_.length = world_.now() - std::exchange(since_, world_.now());
  return std::exchange(cost_, {});
}

bool LeaderMeter::leads(HostId host) const {
  return hosts_.is_coordinator(host) && world_.running(host) && hosts_.coordinator(host)->leads();
}

void LeaderMeter::end_turn(HostId host) {
  if (!leads(host)) return;
  static_cast<void>(world_.process(host)->next_wake());  // the event loop asks for it after each turn
  const Micros took = (std::clock() - turn_began_) * kMicrosPerSecond / CLOCKS_PER_SEC;
  cost_.cpu += took;
  cost_.longest_turn = std::max(cost_.longest_turn, took);
  ++cost_.turns;
}

void LeaderMeter::count(HostId from, HostId to, std::string_view bytes) {
  if (!leads(from) && !leads(to)) return;
  Traffic& traffic = leads(from) ? cost_.sent : cost_.received;
  traffic.bytes += bytes.size();
  while (!bytes.empty()) {
    ++traffic.messages;
    protocol::Frame frame;
    if (protocol::parse_frame(bytes, frame) != protocol::FrameState::ready) return;  // a line of a handshake
    bytes.remove_prefix(frame.size);
    if (frame.type != protocol::FrameType::table) continue;
    ++cost_.tables.messages;
    cost_.tables.bytes += frame.size;
  }
}

}  // namespace chainring::sim
