// The messages of flow control between routers and nodes (docs/design/flow-control.md).
//
// Thread-safety: plain values. Units: bytes.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace chainring::protocol {

// A request that states this room takes any reply.
inline constexpr uint32_t kAnyRoom = UINT32_MAX;

// The part of a Request that says with which others it keeps its order, and how long its reply may be. A *flow* is the
// requests of one client for one slot [client-order].
struct InFlow {
  enum Flag : uint8_t {
    kProbe = 1u << 0,      // a head that serves the slot says so at once, with ReplyStatus::in_line
    kBehindAll = 1u << 1,  // it passes no write of its sender, because one of them has timed out [run-once]
  };
  // The id of the request since which its flow has always had one in flight on this link; 0 if that is this one. It is
  // sent back if one of those has been.
  uint64_t since = 0;
  uint32_t client = 0;       // the low bits of its id
  uint32_t room = kAnyRoom;  // [reply-room]
  uint8_t flags = 0;
};

// From now on, the replies on this link may exceed the room of their requests by so many bytes in all [spare-room].
struct SpareRoom {
  uint64_t bytes = 0;
  void fields(auto& a) { a(bytes); }
};

// Nobody waits for these reads, so they need not run [abandoned-reads]. The node acts on it ahead of the requests that
// it has not read yet. The ids ascend.
struct AbandonedReads {
  std::vector<uint64_t> ids;
  // Only a router before kGrowthVersion fills these two, and a node need not obey them.
  std::vector<uint64_t> held = {};
  std::vector<uint64_t> released = {};
  void fields(auto& a) { a(held, released, ids); }
};

inline constexpr std::string_view kAbandonedRead =
    "TRYAGAIN the connection was closed while this read was queued; it was not executed";

}  // namespace chainring::protocol
