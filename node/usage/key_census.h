// One walk over the keys of some slots, which adds up their kinds and finds the largest keys.
//
// It takes a stripe of hashes from every slot, and then the next stripe. So the keys that it has seen are a fair sample
// long before it ends, even if hash tags crowd some slots. The keys may change between two steps.
//
// Thread-safety: none; one owner. Limits: those of protocol::KindTable [usage-bounded].
#pragma once

#include "engine/database.h"
#include "engine/usage_observer.h"
#include "protocol/usage/kind_table.h"

namespace chainring::node {

class KeyCensus {
 public:
  // `keys` is about the number of keys in these slots.
  KeyCensus(const std::vector<protocol::SlotRange>& slots, uint64_t keys);

  // Looks at about a thousand keys.
  void step(const engine::KeyStore& store);
  [[nodiscard]] bool is_done() const { return stripe_ == stripes_; }
  // Fills in the contents, scaled to `report.keys`.
  void describe(protocol::TopReport& report) const;

 private:
  void count(const engine::Entry& entry, uint8_t db, bool is_kept);

  std::vector<Slot> slots_;
  uint64_t stripes_;
  uint64_t stripe_ = 0;
  size_t table_ = 0;       // counts the databases of all slots
  uint64_t position_ = 0;  // in that table
  uint64_t keys_ = 0;
  uint64_t bytes_ = 0;
  uint64_t saved_bytes_ = 0;  // by compression
  protocol::KindTable kinds_;
  protocol::KindTable kept_kinds_;
  protocol::CountList largest_;  // the largest first
};

}  // namespace chainring::node
