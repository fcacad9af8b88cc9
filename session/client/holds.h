// Why a client's next request is not taken up [client-order, memory-backpressure, read-fallback]. A client is read
// while it has no hold.
//
// Thread-safety: none; plain state of one client.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace chainring::session {

enum class HoldReason : uint8_t {
  // In every role.
  turn,       // its share of this turn is used up, or that of all clients
  pipeline,   // its window is full
  output,     // it does not read its replies
  order,      // its earlier requests have to be answered first
  pause,      // CLIENT PAUSE
  login,      // it has given wrong passwords
  users,      // this process cannot rely on its list of users
  blocked,    // it is in a blocking command
  execution,  // a request is under way that no later one may overtake
  room,       // the clients of this process have too many bytes in flight
  // At routers.
  parked,     // too many bytes are parked
  link,       // a link has no room for its requests, or for their replies
  placement,  // its requests are routed again, since the placement rules have changed
  commit,     // its next read can be a local one when its writes are answered [read-after-commit]
  // At nodes.
  slot,     // the slot is between two chains, or this head has no lease or too much to commit
  busy,     // the slot is busy with an execution that takes long
  keys,     // a transaction has locked its keys
  script,   // the coordinators are asked for its script
  log,      // the append-only logs of all members of the slot's chain are behind
  receipt,  // its router has to confirm replies first, so no direct client waits for this
  count_,
};

// Holds are counted: several requests of a client may each need one for the same reason.
class Holds {
 public:
  [[nodiscard]] bool any() const { return total_ != 0; }
  [[nodiscard]] bool has(HoldReason reason) const { return counts_[static_cast<size_t>(reason)] != 0; }
  // Whether the client waits for nothing but the replies to its own requests.
  [[nodiscard]] bool only_keep_order() const {
    const auto count = [this](HoldReason reason) { return counts_[static_cast<size_t>(reason)]; };
    return total_ == count(HoldReason::order) + count(HoldReason::execution) + count(HoldReason::commit);
  }
  void add(HoldReason reason) {
    ++counts_[static_cast<size_t>(reason)];
    ++total_;
  }
  // Returns false when there is none for this reason.
  bool remove(HoldReason reason) {
    if (!has(reason)) return false;
    --counts_[static_cast<size_t>(reason)];
    --total_;
    return true;
  }
  // For CLIENT LIST: "output,pause".
  [[nodiscard]] std::string names() const {
    std::string all;
    for (size_t i = 0; i < kNames.size(); ++i) {
      if (counts_[i] != 0) all.append(all.empty() ? "" : ",").append(kNames[i]);
    }
    return all;
  }

 private:
  static constexpr auto kNames = std::to_array<std::string_view>(
      {"turn",   "pipeline", "output",    "order",  "pause", "login", "users", "blocked", "execution", "room",
       "parked", "link",     "placement", "commit", "slot",  "busy",  "keys",  "script",  "log",       "receipt"});
  static_assert(kNames.size() == static_cast<size_t>(HoldReason::count_));

  uint32_t total_ = 0;
  std::array<uint32_t, kNames.size()> counts_{};
};

}  // namespace chainring::session
