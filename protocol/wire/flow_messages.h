// The messages of flow control between routers and nodes (docs/design/flow-control.md).
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <vector>

namespace chainring::protocol {

// A router changes its mind about requests that it has sent on this link. The node acts on it ahead of the requests
// that it has not read yet, and ignores it for those that have begun. The ids of each list ascend.
struct HoldRequests {
  std::vector<uint64_t> held;       // their replies would not fit their client's window [late-window]
  std::vector<uint64_t> released;   // they may run now
  std::vector<uint64_t> abandoned;  // the same, but a read need not run, because nobody waits for it [abandoned-reads]
  void fields(auto& a) { a(held, released, abandoned); }
};

}  // namespace chainring::protocol
