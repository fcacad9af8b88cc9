// Starts the transactions that do nothing but move keys to their new slots [key-moves-once]. A *fetch* gets the keys
// that requests are waiting for, and their new slot leads it. A *sweep* carries keys that a walk has found, and one
// of their previous slots leads it. Neither is retried here: the requests and the walk come back to a key that stays.
//
// **[sweeps-yield]** A sweep of several keys never waits for a claimed key, because the clients of its other keys would
// wait with it. It tries again with half of its keys, and a later walk finds the rest. A sweep of one key waits in
// line, so the move advances however busy its keys are. Fetches yield in the same way, and a busy key gets a fetch of
// its own.
//
// Pure. Thread-safety: none; one owner. The arguments of the constructor outlive it. Limits: the constants below.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "node/transaction/leader.h"

namespace chainring::node {

// The keys of one sweep. A request takes dozens of turns during a move, and waits behind the sweeps in each. So a sweep
// is short. Only its last key exceeds `full_bytes`, and a key of that size goes alone.
struct Sweep {
  static constexpr size_t kFullKeys = 256;
  static constexpr uint64_t kFullBytes = uint64_t{256} << 10;

  std::vector<std::string> keys = {};
  uint64_t bytes = 0;
  Slot home = 0;
  uint64_t full_bytes = kFullBytes;

  // A full cache evicts keys for the values in flight, so these take only a small part of it. 0 means no limit.
  [[nodiscard]] static Sweep for_maxmemory(uint64_t maxmemory) {
    return {.full_bytes = maxmemory == 0 ? kFullBytes : std::clamp<uint64_t>(maxmemory / 64, 1, kFullBytes)};
  }
  // Returns false if there is no room for the key.
  bool add(Slot previous_slot, std::string_view key, uint64_t value_bytes);
  [[nodiscard]] bool is_full() const { return keys.size() >= kFullKeys || bytes >= full_bytes; }
};

class KeyMover final : private ReplyReceiver {
 public:
  static constexpr size_t kBatchKeysMax = 256;
  static constexpr size_t kSweepsMax = 2;  // in flight
  // The same, for each head of previous slots. These may all be one slot, where each step takes longer with every
  // transaction in flight. The fetches of large keys have a separate limit of the same size.
  static constexpr size_t kFetchesMax = 16;

  KeyMover(const NodeView& view, Store& store, TransactionLeader& leader)
      : view_(view), store_(store), leader_(leader) {}

  // Starts the fetches that are due. Call it in each turn of a move.
  void work();
  [[nodiscard]] Micros next_tick() const;

  // REQUIRES: sweeps() < kSweepsMax.
  void sweep(const Sweep& sweep) {
    if (!sweep.keys.empty()) start(sweep.home, sweep.keys, std::nullopt);
  }
  [[nodiscard]] size_t sweeps() const { return in_flight_.size() - fetching_.size(); }

  [[nodiscard]] uint64_t keys_moved() const { return leader_.counts().keys_moved; }  // since the node started
  [[nodiscard]] const std::string& obstacle() const { return obstacle_; }            // see protocol::MoveReport

 private:
  // The new slot, and the head of the previous ones. One fetch is in flight on each route, so the keys that are wanted
  // meanwhile share the next one. A head that is down holds up only its own keys.
  // A large key has a route of its own, which is told by its hash.
  using Route = std::tuple<Slot, MemberId, std::optional<uint64_t>>;
  using Source = std::pair<MemberId, bool>;  // the head of a route, and whether the route is that of a large key
  struct Started {
    std::optional<Route> route;         // a sweep has none
    std::vector<uint64_t> hashes = {};  // the keys of a fetch
    uint64_t at_leader = 0;             // its number there
  };

  [[nodiscard]] static Source source_of(const Route& route) {
    return {std::get<1>(route), std::get<2>(route).has_value()};
  }

  void withdraw_fetches_of_large_keys();

  void start(Slot home, const std::vector<std::string>& keys, std::optional<Route> route);
  void end(uint64_t number, bool has_moved);

  void release(Slot slot, const Destination& to, std::string_view reply) override;
  void unsettled(Slot /*slot*/, const Destination& to) override { end(to.request, false); }
  void undone(Slot /*slot*/, const Destination& to, std::optional<Slot> /*wanted*/) override { end(to.request, false); }

  const NodeView& view_;
  Store& store_;
  TransactionLeader& leader_;
  std::map<uint64_t, Started> in_flight_;  // by number
  std::set<Route> fetching_;
  std::set<Source> backlogged_;  // the last work() has left some of their keys for later
  uint64_t last_number_ = 0;
  size_t fetched_keys_max_ = kBatchKeysMax;
  bool has_free_route_ = false;  // since the last work()
  Micros rests_until_ = 0;
  std::string obstacle_;
};

}  // namespace chainring::node
