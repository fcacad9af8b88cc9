// The requests that wait at a node, in one *queue* for each flow [client-order]. Only the first request of a queue may
// run. The queues take turns, so that a long pipeline holds up no other client.
//
// Thread-safety: none; one owner. Ownership: it owns copies of the requests, whose addresses stay. Units: bytes.
// Limits: kBytesMax of requests, and kLargeBytesMax of those that are larger than that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "node/serve/peeks.h"
#include "node/serve/request.h"

namespace chainring::node {

struct Parked {
  Parked(const Request& copied, Wait first) : request(copied), wait(std::move(first)) {}

  OwnedRequest request;
  Wait wait;
  Peeks::Handle peek;
  bool executed = false;
};

class ParkedRequests {
 public:
  static constexpr size_t kBytesMax = size_t{64} << 20;
  static constexpr size_t kLargeBytesMax = protocol::kRequestBytesMax;

  using Key = std::tuple<Slot, ConnId, uint64_t>;
  struct Queue {
    Key key;
    std::list<Parked> requests;
  };
  using Queues = std::list<Queue>;

  [[nodiscard]] bool empty() const { return queues_.empty(); }
  [[nodiscard]] size_t bytes() const { return bytes_ + large_bytes_; }
  // Whether the request has to wait for one that is parked, because it is of the same flow or because of the next.
  [[nodiscard]] bool holds_back(const Request& request) const;
  // See protocol::InFlow::kBehindAll.
  [[nodiscard]] bool has_write_before(const Request& request) const;
  // Whether a parked request of a direct client for the slot may write.
  [[nodiscard]] bool has_direct_writer(Slot slot) const;
  // `bytes_max` is the limit for the requests of routers.
  [[nodiscard]] bool has_room_for(const Request& request, size_t bytes_max) const;

  Parked& add(const Request& request, Wait wait);
  void remove_first(Queue& queue);

  // In the order of their turns. A queue may be empty only until end_turn().
  [[nodiscard]] Queues& queues() { return queues_; }
  [[nodiscard]] const Queues& queues() const { return queues_; }
  // The queue goes behind all others, or ends if it is empty.
  void end_turn(Queues::iterator queue);

 private:
  Queues queues_;
  std::map<Key, Queues::iterator> by_key_;
  std::set<Key> writes_;  // the slot, the link and the id of each numbered request
  size_t bytes_ = 0;
  size_t large_bytes_ = 0;
};

}  // namespace chainring::node
