// What the requests of all clients for one place have in common: its epoch, the numbers of its writes, and whether its
// head serves it [run-once, client-order]. The order of each client's requests is in flow.h.
//
// A gate *closes* when the head has bounced a request, or cannot be reached. The flows then park what is for the head.
// One request at a time is sent as a *probe*. The gate opens when the head has answered that one, or has said that it
// is in line. Reads for any member pass a closed gate.
//
// The coordinators' leader, and a node before kGrowthVersion, know no flows. After a bounce they send back all requests
// of that attempt. So a probe for them waits until no request is in flight.
//
// Pure state: it sends nothing. A SlotGate fits one cache line, because the requests of a pipeline go to slots all over
// the table.
// Thread-safety: none. Ownership: the requests are the caller's and must stay until they are removed.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>

#include <boost/intrusive/list.hpp>
#include <boost/unordered/unordered_flat_map.hpp>

#include "session/sender/outstanding.h"
#include "session/sender/retry_timer.h"

namespace chainring::session {

// The last request of each flow, so that nobody searches among the requests of a thousand clients. A request that has
// been alone at its gate so far is left out, as most are in a sharded cluster.
using LastRequests = boost::unordered_flat_map<std::pair<Place, ClientId>, Outstanding*>;

class alignas(64) SlotGate {
 public:
  // Appends the request to its flow. REQUIRES: all calls get the same `index`.
  void append(Outstanding& request, LastRequests& index);
  // The request was answered or given up: its number will not be sent again. REQUIRES: it is Stage::in_hand.
  void remove(Outstanding& request, LastRequests& index);
  // The request changes places with the one before it in its flow. REQUIRES: both are parked.
  static void move_ahead(Outstanding& request, LastRequests& index);
  [[nodiscard]] const Outstanding* last_of(ClientId client, const LastRequests& index) const;  // nullptr for none

  // A write has a number only while it may run or have run. So one that waits here keeps no node from forgetting the
  // replies to later ones [replies-kept].
  void give_number(Outstanding& request);
  void take_number_back(Outstanding& request);  // REQUIRES: no copy of it has run, or is in flight

  // The header of a request's frame, without its id and its flow. Epoch and counters are the present ones.
  [[nodiscard]] protocol::Request header(Place place, const Outstanding& request) const;

  // Events of a request. Each keeps the counters in step with its stage.
  void sent(Outstanding& request, Stage stage);  // for the head through a closed gate: it is the probe
  void came_back(Outstanding& request);          // any answer came, or it will be ignored
  void answered(const Outstanding& request);     // by the head; call it behind came_back()
  void hold(Outstanding& read);                  // REQUIRES: own_before(read), and that it came back
  void release_held(Outstanding& read);
  [[nodiscard]] bool holds_any() const { return held_ > 0; }
  // Returns whether this was the first bounce of its attempt. Then the next attempt begins.
  bool bounced(const Outstanding& request);
  // The head has taken the request. Returns whether that was the probe, so that the gate can open.
  bool note_admission(const Outstanding& request);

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

  [[nodiscard]] bool is_closed() const { return state_ != State::open; }
  [[nodiscard]] bool wants_probe() const { return state_ == State::closed && (names_flows_ || out_ == 0); }
  // Whether the requests to the head name their flows. That changes only while none is in flight.
  [[nodiscard]] bool names_flows() const { return names_flows_; }
  void name_flows(bool names) { names_flows_ = out_ == 0 ? names : names_flows_; }
  [[nodiscard]] uint32_t out() const { return out_; }  // requests in flight in the head's order
  [[nodiscard]] uint32_t replica_reads() const { return replica_reads_; }
  // When the write of that number came; nullopt once it is answered.
  [[nodiscard]] std::optional<Micros> came_at(uint64_t number) const;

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

 private:
  friend class SlotGates;
  enum class State : uint8_t { open, closed, probed, served };

  void settle_number(Outstanding& request);

  // Those with numbers are in the order of these.
  boost::intrusive::list<Outstanding, boost::intrusive::member_hook<Outstanding, ListHook, &Outstanding::queue_hook>,
                         boost::intrusive::constant_time_size<false>>
      requests_;
  uint64_t next_number_ = 1;
  uint64_t answered_below_ = 1;
  Epoch epoch_ = 0;
  uint32_t attempt_ = 0;
  uint32_t out_ = 0;
  uint32_t replica_reads_ = 0;
  uint32_t held_ = 0;
  uint16_t unknown_outcomes_ = 0;
  uint16_t settled_outcomes_ = 0;
  State state_ = State::open;
  bool names_flows_ = false;
  // Whether every write that has ended was answered, or is followed by a committed one.
  bool all_answered_ = true;
};
static_assert(sizeof(SlotGate) == 64);

// The gates of all places from `first` on: which of them are closed, and when those are probed next.
class SlotGates {
 public:
  explicit SlotGates(Place first) : first_(first), gates_(kPlaceCount - first), waits_(gates_.size()) {}

  [[nodiscard]] bool has_slot(uint64_t slot) const { return slot >= first_ && slot < kSlotCount; }
  [[nodiscard]] SlotGate& operator[](Place place) { return gates_[place - first_]; }
  // Returns the slots whose epochs differ from those in the last table. `is_new_generation`: see
  // Dispatcher::on_table(). REQUIRES: `first` is 0.
  [[nodiscard]] std::bitset<kSlotCount> learn_epochs(const protocol::TableMessage& table, bool is_new_generation);

  void close(SlotGate& gate, Micros now);
  // Opens the gates whose heads have taken their probes, and those at which nobody waits.
  void open_ready();
  void probe_all_now(Micros now);
  [[nodiscard]] RetryTimer& retry_of(const SlotGate& gate) { return waits_of(gate).retry; }

  void add_parked_flow(const SlotGate& gate) { parked_places_ += waits_of(gate).flows++ == 0 ? 1U : 0U; }
  void remove_parked_flow(SlotGate& gate);
  [[nodiscard]] size_t parked_places() const { return parked_places_; }

 private:
  struct Waits : boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::normal_link>> {
    RetryTimer retry;
    uint32_t flows = 0;  // that are parked
  };
  [[nodiscard]] Waits& waits_of(const SlotGate& gate) { return waits_[static_cast<size_t>(&gate - gates_.data())]; }
  void open_if_ready(SlotGate& gate);

  const size_t first_;
  std::vector<SlotGate> gates_;  // one for each place; neither this nor waits_ is ever resized
  std::vector<Waits> waits_;
  std::vector<Epoch> table_epochs_;  // of each slot, from the last table
  boost::intrusive::list<Waits> closed_;
  size_t parked_places_ = 0;
};

}  // namespace chainring::session
