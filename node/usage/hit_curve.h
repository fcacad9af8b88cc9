// Predicts the hits that the slots of one head would have with more or less memory [hit-curve]. It follows the keys
// whose hashes are below a threshold (SHARDS; Waldspurger and others, 2015), and applies their uses to a MiniatureCache
// of each size. docs/design/usage.md has the reasons.
//
// Deterministic. Thread-safety: none; one owner. Limits: kModelledKeysMax keys in all models together, which take about
// 1.4 MB. Times are those of keys.
#pragma once

#include <array>
#include <deque>

#include "node/usage/miniature_cache.h"
#include "protocol/wire/load_messages.h"

namespace chainring::node {

class HitCurve {
 public:
  static constexpr size_t kModelledKeysMax = 24'576;

  // This head's part of today's memory, in bytes.
  struct Memory {
    double for_keys = 0;
    double fixed = 0;  // it would be the same at any size
  };

  // Keys from `followed_below` on are no longer followed. A much higher threshold than before empties the models,
  // because they lack the additional keys.
  // REQUIRES: followed_below > 0.
  void fit(uint32_t followed_below, Memory memory, const engine::EvictionSettings& settings);
  [[nodiscard]] size_t modelled_keys() const;

  void add(const protocol::FollowedUse& use);
  // A read that another member has answered some milliseconds ago.
  void add_late(const protocol::FollowedUse& read);
  // Removes keys from the models, after all uses so far.
  void flush(const std::function<bool(const MiniatureCache::Key&)>& goes);

  // Call it about once a second, with the real hits and misses since the last call.
  [[nodiscard]] protocol::CurveCounts report(Millis now, uint64_t hits, uint64_t misses);
  void forget_counts() { counts_ = {}; }

 private:
  struct Counts {
    double reads = 0, hits = 0, simulated = 0, unexplained = 0;  // as in protocol::CurveCounts
    std::array<double, protocol::kCurveSizes.size()> model_hits = {};
  };

  void apply_until(Millis time);
  void apply(const protocol::FollowedUse& use);
  void lower_threshold(uint32_t followed_below);
  void limit_models();
  [[nodiscard]] bool follows(uint64_t hash) const { return static_cast<uint32_t>(hash) < followed_below_; }
  [[nodiscard]] double followed_share() const { return followed_below_ / double{UINT32_MAX}; }

  std::array<MiniatureCache, protocol::kCurveSizes.size()> models_;
  std::deque<protocol::FollowedUse> waiting_;  // for reads that come late
  uint32_t followed_below_ = 0;
  uint32_t fitted_below_ = 0;  // what fit() has asked for; the other one is lower if the models had too many keys
  Memory memory_;
  engine::EvictionSettings settings_;
  Counts counts_;
  Millis reported_at_ = 0;
  bool may_have_expired_keys_ = false;
};

}  // namespace chainring::node
