// The requests that wait at a node, in one *queue* for each flow [client-order]. Only the first request of a queue may
// run. The queues take turns, so that a long pipeline holds up no other client.
//
// **[short-replies-pass]** While the link to a router is full, the node parks the requests that expect long replies,
// and reads on. Parked flows take turns, and after each long reply those that expect short ones go first.
//
// Thread-safety: none; one owner. Ownership: it owns copies of the requests, whose addresses stay. Units: bytes.
// Limits: kBytesMax of requests, and kLargeBytesMax of those that are larger than that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <set>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include "node/serve/peeks.h"
#include "node/serve/request.h"

namespace chainring::node {

struct Parked {
  Parked(const Request& copied, Wait first) : request(copied), wait(std::move(first)) {}

  OwnedRequest request;
  Wait wait;
  Peeks::Handle peek;
  size_t cost = 0;  // the bytes that were counted when it came; its slots may change later
  bool executed = false;
};

class ParkedRequests {
 public:
  static constexpr size_t kBytesMax = size_t{64} << 20;
  static constexpr size_t kLargeBytesMax = protocol::kRequestBytesMax;
  static constexpr size_t kEndedPerCallMax = 1000;  // of take_turns()

  using Key = std::tuple<Slot, ConnId, uint64_t>;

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
  // The number of direct clients whose requests wait for anything but their own execution.
  [[nodiscard]] size_t count_direct() const;
  // Appends the requests for one slot, except for the queues that wait for the text of a script.
  void add_those_in_line(std::vector<std::pair<Slot, Destination>>& found) const;
  // The request of this direct client that waits for its own execution, or nullptr.
  [[nodiscard]] Parked* find_suspended(const Destination& to);

  Parked& add(const Request& request, Wait wait);
  // Marks these requests of the link as abandoned. REQUIRES: the ids ascend.
  void abandon(ConnId link, std::span<const uint64_t> ids);
  // Removes the requests of a link, or with kNoConn of a client. It calls `on_end(parked)` before each removal.
  // REQUIRES: take_turns() is not running.
  template <typename OnEnd>
  void forget(ConnId link, session::ClientId client, OnEnd on_end);
  // Gives each queue a turn, which lasts until its first request has to wait. `advance(parked)` tries that request and
  // returns whether it has ended; then it is removed. Returns whether kEndedPerCallMax has been reached.
  template <typename Advance>
  [[nodiscard]] bool take_turns(Advance advance);

 private:
  struct Queue {
    Key key;
    std::list<Parked> requests;  // it may be empty only until end_turn()
  };
  using Queues = std::list<Queue>;

  template <typename Advance>
  void visit_queues(bool with_long_replies, size_t& left, Advance advance);
  void remove_first(Queue& queue);
  // The queue goes behind all others, or ends if it is empty.
  void end_turn(Queues::iterator queue);

  Queues queues_;  // in the order of their turns
  std::map<Key, Queues::iterator> by_key_;
  std::set<Key> writes_;  // the slot, the link and the id of each numbered request
  size_t bytes_ = 0;
  size_t large_bytes_ = 0;
  bool short_replies_go_first_ = false;  // the last request that has run from a queue has expected a long one
};

template <typename OnEnd>
void ParkedRequests::forget(ConnId link, session::ClientId client, OnEnd on_end) {
  for (auto next = queues_.begin(); next != queues_.end();) {
    const auto queue = next++;
    const Destination& to = queue->requests.front().request.to;
    if (to.link != link || to.ticket.client != client) continue;
    for (; !queue->requests.empty(); remove_first(*queue)) on_end(queue->requests.front());
    end_turn(queue);
  }
}

// [short-replies-pass]. A long reply fills the link, or keeps the slot busy. So those who expect short ones go first
// after each. They do not always, because they may be slow too.
template <typename Advance>
bool ParkedRequests::take_turns(Advance advance) {
  size_t left = kEndedPerCallMax;
  if (short_replies_go_first_) visit_queues(false, left, advance);
  visit_queues(true, left, advance);
  return left == 0;
}

// Each queue runs until it has to wait, but `left` requests run at most.
template <typename Advance>
void ParkedRequests::visit_queues(bool with_long_replies, size_t& left, Advance advance) {
  auto next = queues_.begin();
  for (size_t visits = queues_.size(); visits > 0 && left > 0; --visits) {
    const auto queue = next++;
    const size_t left_before = left;
    for (; left > 0 && !queue->requests.empty(); --left) {
      Parked& first = queue->requests.front();
      if ((first.request.expects_long_reply && !with_long_replies) || !advance(first)) break;
      short_replies_go_first_ = first.request.expects_long_reply;
      remove_first(*queue);
    }
    if (left != left_before) end_turn(queue);
  }
}

}  // namespace chainring::node
