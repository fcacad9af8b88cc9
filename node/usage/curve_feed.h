// Connects the HitCurve with the real cache: it chooses the followed keys, sizes the models, and passes the uses on.
// Reads in slots that this node does not head are collected for their heads [hit-curve].
//
// The share is chosen so that about 2,000 keys are followed when the node is full. The reads of other members arrive
// after the write with which a client reacts to a miss. So the head keeps all uses for 100 ms, and puts such a miss
// before that write.
//
// Thread-safety: none; one owner. The Database is not owned and outlives it.
#pragma once

#include <bitset>
#include <map>
#include <memory>

#include "base/settings/eviction_scope.h"
#include "engine/database.h"
#include "engine/usage_observer.h"
#include "node/usage/hit_curve.h"

namespace chainring::node {

class CurveFeed {
 public:
  // The memory of the node, in bytes.
  struct Room {
    uint64_t target = 0;      // the level that eviction aims for; 0: nothing is predicted
    uint64_t remembered = 0;  // the part of the level that is not keys
    uint64_t fixed = 0;       // the part of that which does not depend on maxmemory
    engine::EvictionSettings eviction;
  };

  CurveFeed(engine::Database& database, std::function<Room()> room) : database_(database), room_(std::move(room)) {}

  void set_headed(const std::vector<protocol::SlotRange>& slots);
  // Call it when the settings have changed.
  void fit();

  // As in engine::UsageObserver. REQUIRES: the key is followed.
  void on_read(const engine::Key& key, const engine::Entry* entry);
  void before_write(const engine::Key& key);
  void after_writes();
  void on_flush(uint16_t databases);

  // The reads for other heads. They are complete below followed_below(), unless they were taken too late.
  [[nodiscard]] bool has_member_reads() const { return !member_reads_.empty(); }
  [[nodiscard]] std::vector<protocol::FollowedUse> take_member_reads() { return std::exchange(member_reads_, {}); }
  [[nodiscard]] uint32_t followed_below() const;
  void on_member_reads(MemberId from, const protocol::KeysRead& reads);

  // Call it about once a second.
  [[nodiscard]] protocol::CurveCounts report(Millis now);

 private:
  [[nodiscard]] protocol::FollowedUse use_of(const engine::KeyPlace& key, const engine::Entry* entry,
                                             protocol::FollowedUse::Kind kind) const;
  void count_use();
  [[nodiscard]] bool is_of_cache(const engine::Key& key) const;

  engine::Database& database_;
  const std::function<Room()> room_;
  std::unique_ptr<HitCurve> curve_;  // nullptr while nothing is predicted
  std::vector<protocol::SlotRange> headed_;
  std::bitset<kSlotCount> is_headed_;
  bool has_lost_slots_ = false;
  std::map<MemberId, uint32_t> member_thresholds_;
  std::vector<protocol::FollowedUse> member_reads_;
  std::vector<engine::KeyPlace> written_;  // by commands that have not ended
  size_t uses_since_fit_ = 0;
  Room fitted_to_;
  EvictionScope fitted_scope_;
  double usable_share_ = 1;     // of the target; it is less if this head evicts for a smaller member
  double last_filled_ = 0;      // the share of the target that was in use
  bool fits_all_sizes_ = true;  // the keys have never filled the smallest size
  engine::Database::Statistics seen_;
  std::pair<Millis, uint16_t> last_flush_;  // its time and its databases
};

}  // namespace chainring::node
