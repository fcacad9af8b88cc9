// Keeps the members of a full cache at their targets [heads-evict]; see docs/design/eviction.md.
//
// As a member, this node compresses its values and states its level. As a head, it evicts keys for the members of its
// chains, itself among them.
//
// Pure: messages come in and go out. Thread-safety: none; one owner. What the constructor takes is not owned and
// outlives it.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "node/execution/slot_set.h"
#include "node/keys/transaction_locks.h"
#include "node/limits/compression_trial.h"
#include "node/limits/eviction_rounds.h"
#include "node/store/memory_limit.h"
#include "ring/table.h"

namespace chainring::node {

class Eviction {
 public:
  struct Message {
    MemberId to;
    protocol::FrameType type;
    WireVersion version;
    std::string payload;
  };

  Eviction(DatabaseRef database, Chains& chains, const TransactionLocks& locks, const BusySlots& busy,
           Committer& committer, MemoryLimit& memory, Random& random)
      : database_(database),
        chains_(chains),
        locks_(locks),
        busy_(busy),
        committer_(committer),
        memory_(memory),
        random_(random) {}

  [[nodiscard]] static bool handles(protocol::FrameType type);
  // Malformed frames are ignored. REQUIRES: handles(frame.type).
  void on_frame(MemberId from, const protocol::Frame& frame, Micros now);

  // Does one turn's work. Call it again at next_work(). `may_change`: values may be compressed now. REQUIRES: the
  // table has ranges, and is the one that the chains have applied.
  void work(const ring::Table& table, bool may_change, Now now);
  [[nodiscard]] Micros next_work(Micros now) const;
  // Messages may be dropped when there is no link.
  [[nodiscard]] std::vector<Message> take_messages() { return std::exchange(messages_, {}); }

 private:
  using Slots = std::vector<protocol::SlotRange>;
  // The coldest keys in the slots that this node heads and one member stores.
  struct Shared {
    Slots slots;
    engine::Victims victims;
    Micros sampled_at = -kNever;
    Micros blocked_since = kNever;  // all victims have been locked, or in busy slots, since then
  };

  void follow(const ring::Table& table);
  void compress(Micros now);
  [[nodiscard]] bool has_kept_keys_to_walk() const;
  [[nodiscard]] protocol::MemoryLevel statement() const;
  void state_level(Micros now);
  void pay_debts(const ring::Table& table, Now now);
  void pay_debt(const ring::Table& table, MemberId member, size_t& keys_left, Micros now);
  void make_offers(Micros now);
  void send(MemberId to, protocol::FrameType type, const auto& message);

  [[nodiscard]] Shared& shared_with(const ring::Table& table, MemberId member);
  void sample(Shared& shared, uint64_t bytes, Micros now);
  [[nodiscard]] bool waits_for_busy_slots(Shared& shared, Micros now);
  [[nodiscard]] MemberId self() const { return chains_.membership().self(); }

  DatabaseRef database_;
  Chains& chains_;
  const TransactionLocks& locks_;
  const BusySlots& busy_;
  Committer& committer_;
  MemoryLimit& memory_;
  Random& random_;

  TableVersion followed_ = 0;
  engine::EvictionPolicy sampled_under_ = engine::EvictionPolicy::noeviction;
  CompressionTrial trial_;
  bool compression_goes_on_ = false;
  EvictionRounds rounds_;
  std::map<MemberId, Shared> shared_;
  Micros history_fitted_at_ = -kNever;
  std::vector<Message> messages_;
  engine::Ops ops_;  // scratch memory
};

}  // namespace chainring::node
