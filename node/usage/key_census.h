// One walk over the keys of some slots, which adds up their kinds and finds the largest keys.
//
// Thread-safety: none; one owner. Limits: those of protocol::KindTable [usage-bounded].
#pragma once

#include "engine/database.h"
#include "engine/usage_observer.h"
#include "node/usage/striped_walk.h"
#include "protocol/usage/kind_table.h"

namespace chainring::node {

class KeyCensus {
 public:
  // `keys` is about the number of keys in these slots.
  KeyCensus(const std::vector<protocol::SlotRange>& slots, uint64_t keys) : walk_(slots, keys) {}

  // Looks at about a thousand keys.
  void step(const engine::KeyStore& store);
  [[nodiscard]] bool is_done() const { return walk_.is_done(); }
  // Fills in the contents, scaled to `report.keys`.
  void describe(protocol::TopReport& report) const;

 private:
  void count(const engine::Entry& entry, uint8_t db, bool is_kept);

  StripedWalk walk_;
  uint64_t keys_ = 0;
  uint64_t bytes_ = 0;
  uint64_t saved_bytes_ = 0;  // by compression
  protocol::KindTable kinds_;
  protocol::KindTable kept_kinds_;
  protocol::CountList largest_;  // the largest first
};

}  // namespace chainring::node
