// The leading coordinator's list of routers, from which every router answers Sentinel clients [sentinel-agreement].
//
// Thread-safety: plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace chainring::protocol {

// An address at which clients reach a router. The workers of a router share one.
struct ListedRouter {
  enum class State : uint8_t {
    healthy = 0,     // clients are sent to it
    recovering = 1,  // it serves again after a failure, but not yet for long enough [sentinel-no-storm]
    down = 2,        // it has exited, is silent, drains, or reaches no node
  };
  std::string host;
  uint16_t port = 0;
  uint16_t sentinel_port = 0;  // 0: it has none
  State state = State::healthy;
  void fields(auto& a) { a(host, port, sentinel_port, state); }
  friend bool operator==(const ListedRouter&, const ListedRouter&) = default;
};

inline constexpr size_t kListedRoutersMax = 1024;

struct RouterList {
  // False while a new leader waits for the routers to find it. The receiver then keeps what it knew about routers that
  // the list does not mention.
  bool complete = false;
  std::vector<ListedRouter> routers;
  void fields(auto& a) { a(complete, routers); }
  friend bool operator==(const RouterList&, const RouterList&) = default;
};

}  // namespace chainring::protocol
