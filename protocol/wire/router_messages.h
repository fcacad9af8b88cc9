// The leading coordinator's list of routers, from which every router answers Sentinel clients [sentinel-agreement].
//
// Thread-safety: plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/release.h"
#include "base/time.h"

namespace chainring::protocol {

// An address at which clients reach a router. The workers of a router share one.
struct ListedRouter {
  enum class State : uint8_t {
    healthy = 0,     // clients are sent to it
    recovering = 1,  // it serves again after a failure, but not yet for long enough [sentinel-no-storm]
    down = 2,        // it has exited, is silent, or does not serve [sentinel-health]
  };
  std::string host;
  uint16_t port = 0;
  uint16_t sentinel_port = 0;  // 0: it has none
  State state = State::healthy;
  bool is_preferred = false;  // its host holds the home, and it is not overloaded [clients-near-home]
  void fields(auto& a) {
    a(host, port, sentinel_port, state);
    if (a.version() >= kGrowthVersion) a(is_preferred);
  }
  friend bool operator==(const ListedRouter&, const ListedRouter&) = default;
};

inline constexpr size_t kListedRoutersMax = 1024;

// A hash of the router's address. It is never kNoRouter.
[[nodiscard]] uint64_t address_id(const ListedRouter& router);
inline constexpr uint64_t kNoRouter = 0;

// The hosts of clients are hashed into groups, which bounds the number of assignments.
using HostGroup = uint16_t;
inline constexpr size_t kHostGroupsMax = 8192;

// The router to which the Sentinel clients of a group of hosts are sent [sentinel-stays].
struct Assignment {
  // Routers repeat the assignments of connected hosts this often, and the leader forgets those that nobody repeats.
  static constexpr Micros kRenewedEvery = 10 * kMicrosPerSecond;
  static constexpr Micros kKeptFor = 6 * kRenewedEvery;

  HostGroup group = 0;
  uint64_t router = kNoRouter;  // its address_id(); kNoRouter: the group has lost its router, and needs another
  void fields(auto& a) { a(group, router); }
  friend bool operator==(const Assignment&, const Assignment&) = default;
};

struct RouterList {
  // False while a new leader waits for the routers to find it. The receiver then keeps what it knew about routers that
  // the list does not mention.
  bool complete = false;
  std::vector<ListedRouter> routers;
  std::vector<Assignment> assignments = {};
  void fields(auto& a) { a(complete, routers, assignments); }
  friend bool operator==(const RouterList&, const RouterList&) = default;
};

}  // namespace chainring::protocol
