// Makes the records by which a slot votes and carries out an outcome [durable-vote]. A long change is noted in pieces,
// each in a record of its own, and carried out in as many [short-records]. Its keys stay hidden until the last one.
//
// Few bytes are uncommitted at a time, so that the records of others do not wait behind them.
//
// Pure. Thread-safety: none. Lifetime: within the fiber's work. Each function gives that work up when this member has
// stopped to head a slot; the next head finds the notes, and goes on.
#pragma once

#include <deque>
#include <span>
#include <string>
#include <vector>

#include "node/serve/paced_fiber.h"
#include "node/serve/store.h"
#include "protocol/wire/transaction_messages.h"

namespace chainring::node {

class PartRecorder {
 public:
  // `now`: the time of the records.
  PartRecorder(Store& store, PacedFiber& fiber, const protocol::TransactionId& id, Millis now)
      : store_(store), fiber_(fiber), id_(id), now_(now) {}

  // Records the lock on `keys` (hashes; none: the whole slot) with the ops, which the database does not have.
  void note(Slot slot, std::vector<uint64_t> keys, std::span<const std::string> ops);
  // Ends the slot's recorded lock, if it has one.
  void end(Slot slot, bool committed);

  // wait_for_commits() also waits for the present records of these keys (none: of the slot).
  void rest_on(Slot slot, std::span<const uint64_t> keys);
  void wait_for_commits() { wait_for_room(0); }

 private:
  struct Uncommitted {
    Slot slot;
    Epoch epoch;
    Sequence sequence;
    size_t cost;
  };

  void record(Slot slot, Epoch epoch, std::string_view ops, size_t cost);
  void await(Slot slot, Sequence sequence, size_t cost);
  void wait_for_room(size_t cost_max);
  [[nodiscard]] bool heads(Slot slot, Epoch epoch) const;

  Store& store_;
  PacedFiber& fiber_;
  const protocol::TransactionId id_;
  const Millis now_;
  std::deque<Uncommitted> uncommitted_;
  size_t cost_ = 0;  // of uncommitted_, in elements
};

}  // namespace chainring::node
