// A router with little memory, in front of two nodes that each head half of the slots.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/text.h"
#include "tests/router/rig.h"

namespace chainring::test {

struct FlowRig : Rig {
  static constexpr size_t kBudget = size_t{8} << 20;  // of its clients

  FlowRig()
      : Rig({.settings = {{Setting::maxmemory, "auto"}},
             .memory_bytes = kOtherProcessBaseBytes + 4 * int64_t{kBudget}}) {
    lease = 500 * kMicrosPerMilli;
    publish(table({1, 2}));
  }
  ConnId get(Slot first, Slot count) {
    const ConnId client = connect();
    for (Slot slot = first; slot < first + count; ++slot) request(client, {"GET", key_in(slot)});
    return client;
  }
  void switch_sharding_off() {
    protocol::TableMessage unsharded = table({1, 2});
    unsharded.rules = {std::string(protocol::kHomeRule)};
    publish(unsharded);
  }
  void stay_busy(MemberId member, Millis duration) {
    std::string frame;
    protocol::append_frame(frame, {protocol::FrameType::busy, kWireVersion}, protocol::Ping{}, {});
    for (; duration > 0; duration -= 20) {
      send(link(member), frame);
      advance(20);
    }
  }

  const std::string page = concat("$1000000\r\n", std::string(1'000'000, 'v'), "\r\n");
};

}  // namespace chainring::test
