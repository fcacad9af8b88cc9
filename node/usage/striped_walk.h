// A walk over the keys of some slots that takes a stripe of hashes from every slot, and then the next stripe. So the
// keys that it has seen are a fair sample long before it ends, even if hash tags crowd some slots. The keys may change
// between two steps.
//
// Thread-safety: none; one owner.
#pragma once

#include <functional>
#include <vector>

#include "engine/database.h"

namespace chainring::node {

class StripedWalk {
 public:
  using Visit = std::function<void(const engine::Entry& entry, uint8_t db)>;

  // `keys` is about the number of keys in these slots. A stripe has up to half a million of them.
  StripedWalk(const std::vector<protocol::SlotRange>& slots, uint64_t keys);

  // Visits about a thousand keys, and stops at the end of a stripe.
  void step(const engine::KeyStore& store, const Visit& visit);
  [[nodiscard]] bool is_done() const { return stripe_ == stripes_; }
  [[nodiscard]] bool has_sample() const { return stripe_ > 0 || is_done(); }

 private:
  std::vector<Slot> slots_;
  uint64_t stripes_;
  uint64_t stripe_ = 0;
  size_t table_ = 0;       // counts the databases of all slots
  uint64_t position_ = 0;  // in that table
};

}  // namespace chainring::node
