// Counts the kinds of keys at home while the leader wants to know them [spread-by-size]. In a cluster without a home,
// it counts the slots that the node heads. It walks one sample of keys twice: to find the kinds, and to try their
// rules.
//
// Thread-safety: none; one owner. Limits: a step of about a thousand keys in a millisecond.
#pragma once

#include <optional>

#include "node/usage/striped_walk.h"
#include "protocol/usage/kind_table.h"
#include "protocol/usage/spread_patterns.h"
#include "ring/table.h"

namespace chainring::node {

class HomeCensusTaker {
 public:
  // Takes Grant::wanted_census. Any other count or result is dropped.
  void follow(std::optional<uint64_t> wanted);
  // Returns whether result() is new.
  bool work(const engine::KeyStore& store, const ring::Table& table, MemberId self, Micros now);
  [[nodiscard]] Micros next_work() const { return count_ ? work_at_ : kNever; }
  [[nodiscard]] const std::optional<protocol::HomeCensus>& result() const { return result_; }

 private:
  struct Count {
    StripedWalk first, second;
    protocol::KindTable kinds = {};
    std::optional<protocol::SpreadPatterns> patterns = {};
  };

  std::optional<uint64_t> wanted_;
  std::optional<Count> count_;
  std::optional<protocol::HomeCensus> result_;
  Micros work_at_ = 0;
};

}  // namespace chainring::node
