// The requests of one place that are not answered yet: their order, their numbers, and whether they wait [client-order,
// run-once].
//
// A place is *flowing* when requests leave as they come, and *parked* when they wait. It is parked when a request did
// not come to an end: a bounce, a broken link, or an answer of an older epoch. It stays parked until its head has
// answered a request that was sent after that. While the place is parked and nothing is in flight, the first request
// alone is sent as a probe. When the probe is answered, all others follow in their order. They also follow if the head
// keeps the probe waiting, and lets other clients pass it. A transaction over several slots that was in flight at a
// bounce does not delay the probe. Only its own client waits for it [clients-wait-apart].
//
// *Replica reads* are in flight at any member of the chain, also while the place is parked. They have no order
// with requests of other clients. Reads of one client are ordered with its other requests, see order_constraint().
//
// An answer to a read is *held* while an earlier request of its client is not answered. If that earlier request comes
// back and is sent again, the read is sent again too. Otherwise the client would see the read's older state after the
// earlier request's newer state.
//
// Pure state: it sends nothing. A SlotQueue fits one cache line, because the requests of a
// pipeline go to slots all over the table.
// Thread-safety: none. Ownership: the requests are the caller's and must stay until they are removed.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>

#include <boost/intrusive/list.hpp>
#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

#include "session/sender/outstanding.h"
#include "session/sender/retry_timer.h"

namespace chainring::session {

// The last request of each client in each place, so that nobody searches among the requests of a thousand clients. A
// request that has been alone in its queue so far is left out, as most are in a sharded cluster.
using LastRequests = boost::unordered_flat_map<std::pair<Place, ClientId>, Outstanding*>;
using ClientSet = boost::unordered_flat_set<ClientId>;

class alignas(64) SlotQueue {
 public:
  using Requests =
      boost::intrusive::list<Outstanding,
                             boost::intrusive::member_hook<Outstanding, ListHook, &Outstanding::queue_hook>,
                             boost::intrusive::constant_time_size<false>>;

  // Appends at the end of the order. A write gets its number. REQUIRES: all calls get the same `index`.
  void append(Outstanding& request, LastRequests& index);
  // The request was answered or given up: its number will not be sent again. REQUIRES: !request.out(), !request.held.
  void remove(Outstanding& request, LastRequests& index);
  [[nodiscard]] const Outstanding* last_of(ClientId client, const LastRequests& index) const;  // nullptr for none

  // Whether an earlier read of the same client is not answered yet, or its answer is held. The write must wait for that
  // read: if the link broke now, the read would run again after the write, and the client would see its own later write
  // [client-order].
  [[nodiscard]] bool waits_for_read(const Outstanding& write) const;

  // Gives a number to each waiting read for which a write would have to wait, so that both can be in flight together
  // [numbered-reads]. Only the numbers of requests that were never sent change for that.
  void number_reads();
  void take_number_back(Outstanding& read);  // REQUIRES: it is a numbered read that has not run

  // What the client's nearest earlier request, of those neither answered nor held, demands of this one [client-order].
  struct OrderConstraint {
    enum class Kind : uint8_t {
      none,    // there is no such request: a read may go to any member
      head,    // it is in flight at the head: this request goes there, too
      member,  // it is a replica read: this one may go to the same `lane`, and nowhere else before
      waits,   // it waits to be sent (again)
    };
    Kind kind = Kind::none;
    Lane* lane = nullptr;
  };
  [[nodiscard]] OrderConstraint order_constraint(const Outstanding& request) const;

  // Whether `request` must not be sent to the head now, although the place flows.
  [[nodiscard]] bool must_wait(const Outstanding& request) const;

  // Whether an earlier request of the same client came back and waits to be sent again, or is in flight at another
  // member. Then the head's answer to `read` must not be used: the earlier request could still see a later state than
  // `read` did.
  [[nodiscard]] bool would_overtake(const Outstanding& read) const;

  // The client's nearest earlier request, held ones included; nullptr for none.
  [[nodiscard]] static Outstanding* own_before(const Outstanding& request) {
    return request.alone ? nullptr : request.own_previous;
  }
  static constexpr uint16_t kHeldMax = UINT16_MAX;
  [[nodiscard]] bool can_hold() const { return held_ < kHeldMax; }
  void hold(Outstanding& read);  // REQUIRES: can_hold(), own_before(read), and that it came back
  // The held read whose answer may be given once `request` is removed; nullptr for none.
  [[nodiscard]] Outstanding* freed_by(Outstanding& request);
  void release_held(Outstanding& read);  // the read will be removed, or waits to be sent again. REQUIRES: read.held
  [[nodiscard]] bool holds_any() const { return held_ > 0; }

  // The header of a request's frame, without its id. Epoch and counters are the present ones.
  [[nodiscard]] protocol::Request header(Place place, const Outstanding& request) const;

  // Events of a request. Each keeps the counters in step with the request's own state.
  void sent(Outstanding& request);  // REQUIRES: it is a replica read, or the place is flowing, or it is a probe
  // Any answer came, or the link is gone: the request waits again, and is no replica read any more.
  void came_back(Outstanding& request);
  // Returns whether this was the first bounce of its attempt. Then the next attempt begins.
  bool bounced(const Outstanding& request);
  void answered(const Outstanding& request, Epoch epoch);

  // A write was given up without an answer. It may still be on its way to the head. The head refuses it only after a
  // later request that tells so [run-once]. Until such a request is answered its outcome is unknown. Meanwhile no read
  // goes to another member, as it could miss the effect of that write.
  void note_unknown_outcome() {
    ++unknown_outcomes_;
    all_answered_ = false;
  }
  [[nodiscard]] bool has_unknown_outcome() const { return unknown_outcomes_ != settled_outcomes_; }
  // The record of this write is committed, and so are those of all writes that timed out before it was first sent.
  // An ordinary answer does not prove that, because the head sends some answers at once, such as refusals [lazy-acks].
  void note_commit(const Outstanding& write) {
    if (!all_answered_) all_answered_ = write.unknown_outcomes == unknown_outcomes_ && !write.may_have_run;
  }

  void park() {
    parked_ = true;
    serving_ = false;
  }
  // Parked only until nothing is in flight: its head serves.
  void drain() {
    parked_ = true;
    serving_ = true;
  }
  void unpark() { parked_ = false; }
  [[nodiscard]] bool parked() const { return parked_; }
  [[nodiscard]] bool empty() const { return requests_.empty(); }
  [[nodiscard]] uint32_t out() const { return out_; }  // requests in flight in the head's order
  [[nodiscard]] uint32_t replica_reads() const { return replica_reads_; }
  // When the write of that number came; nullopt once it is answered.
  [[nodiscard]] std::optional<Micros> came_at(uint64_t number) const;
  [[nodiscard]] Outstanding* first_waiting(const ClientSet& but = {});  // nullptr when no other client has one
  // Whether a parked place has to wait for a request in flight, other than `but`. This looks only at the front of the
  // queue, and says yes when in doubt.
  [[nodiscard]] bool awaits_replies(const Outstanding* but = nullptr) const;
  // The clients with a transaction over several slots in flight from before the last bounce. Its leader may still send
  // it back, and would not bounce a request of the present attempt for that. So these clients must send nothing, and
  // the place must stay parked [client-order].
  [[nodiscard]] ClientSet clients_of_earlier_attempts() const;
  // Whether a request that was sent under the present attempt has been answered: the head serves, although the place is
  // parked.
  [[nodiscard]] bool serving() const { return serving_; }
  // Whether the place is parked, and waits only for this request, which is in flight under the present attempt.
  [[nodiscard]] bool is_probe(const Outstanding& request) const {
    return parked_ && !serving_ && request.out() && !request.replica_read && request.attempt == attempt_ &&
           !awaits_replies(&request);
  }

  // The newest epoch of the slot that is known. A reply of an older epoch must not be used [lease-check].
  [[nodiscard]] Epoch epoch() const { return epoch_; }
  void learn(Epoch epoch) {
    if (epoch > epoch_) epoch_ = epoch;
  }
  // Also to a lower one: the cluster has begun another generation.
  void restart_epochs(Epoch epoch) { epoch_ = epoch; }

  [[nodiscard]] uint64_t answered_below() const { return answered_below_; }
  // The writes with lower numbers are known to be committed.
  [[nodiscard]] uint64_t committed_below() const { return all_answered_ ? answered_below_ : 0; }
  [[nodiscard]] Requests& requests() { return requests_; }
  [[nodiscard]] const Requests& requests() const { return requests_; }

 private:
  void settle_number(Outstanding& request);
  [[nodiscard]] bool outlasts_attempt(const Outstanding& request) const;

  Requests requests_;
  uint64_t next_number_ = 1;
  uint64_t answered_below_ = 1;
  Epoch epoch_ = 0;
  uint32_t attempt_ = 0;
  uint32_t out_ = 0;
  uint32_t replica_reads_ = 0;
  uint32_t reads_ = 0;  // how many of requests_ are reads
  uint16_t unknown_outcomes_ = 0;
  uint16_t settled_outcomes_ = 0;
  uint16_t held_ = 0;
  bool parked_ : 1 = false;
  bool serving_ : 1 = false;
  // Whether every write that has ended was answered, or is followed by a committed one.
  bool all_answered_ : 1 = true;
};
static_assert(sizeof(SlotQueue) == 64);

// The queues of all places from `first` on: which of them are parked, and when those are probed next.
class SlotQueues {
 public:
  explicit SlotQueues(Place first) : first_(first), queues_(kPlaceCount - first), parking_(queues_.size()) {}

  [[nodiscard]] bool has_slot(uint64_t slot) const { return slot >= first_ && slot < kSlotCount; }
  [[nodiscard]] SlotQueue& operator[](Place place) { return queues_[place - first_]; }
  [[nodiscard]] Place place_of(const SlotQueue& queue) const { return static_cast<Place>(index_of(queue) + first_); }
  // Returns the slots whose epochs differ from those in the last table. `is_new_generation`: see
  // Dispatcher::on_table(). REQUIRES: `first` is 0.
  [[nodiscard]] std::bitset<kSlotCount> learn_epochs(const protocol::TableMessage& table, bool is_new_generation);

  void park(SlotQueue& queue, Micros now);
  // Nothing more is sent until everything that is in flight has been answered.
  void drain(SlotQueue& queue, Micros now);
  void unpark(SlotQueue& queue);
  [[nodiscard]] RetryTimer& retry_of(const SlotQueue& queue) { return parking_[index_of(queue)].retry; }
  [[nodiscard]] size_t parked() const { return parked_.size(); }
  // visit(queue) may unpark that queue.
  template <class Visit>
  void for_each_parked(Visit&& visit) {
    for (auto at = parked_.begin(); at != parked_.end();) visit(queues_[static_cast<size_t>(&*at++ - parking_.data())]);
  }

 private:
  struct Parking : boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::normal_link>> {
    RetryTimer retry;
  };
  [[nodiscard]] size_t index_of(const SlotQueue& queue) const { return static_cast<size_t>(&queue - queues_.data()); }

  const size_t first_;
  std::vector<SlotQueue> queues_;  // one for each place; neither this nor parking_ is ever resized
  std::vector<Parking> parking_;
  std::vector<Epoch> table_epochs_;  // of each slot, from the last table
  boost::intrusive::list<Parking> parked_;
};

}  // namespace chainring::session
