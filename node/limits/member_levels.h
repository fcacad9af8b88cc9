// A head's side of eviction: the levels that members have stated, and how much it still has to evict for each of them
// [heads-evict].
//
// A debt is set by each statement, and never added to. An eviction pays the debts of all members that have the key.
// Evictions that are not committed yet are taken off a new debt, because the member may have measured its level before
// they arrived.
//
// Pure. Thread-safety: none; one owner. Units: bytes.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "protocol/wire/eviction_messages.h"
#include "protocol/wire/messages.h"

namespace chainring::node {

// Whether the member has the slots of the range, or is about to copy them.
[[nodiscard]] bool stores(const protocol::TableRange& range, MemberId member);

class MemberLevels {
 public:
  struct Member {
    protocol::MemoryLevel level;
    Micros stated_at = 0;
    uint64_t debt = 0;
    bool awaits_offer = false;
  };
  struct Record {
    Slot slot;
    Sequence sequence;
  };

  void on_level(MemberId member, const protocol::MemoryLevel& level, Micros now);
  [[nodiscard]] bool any() const { return !members_.empty(); }
  [[nodiscard]] std::map<MemberId, Member>& members() { return members_; }
  [[nodiscard]] bool has_work() const;

  // Call it for each evicted key, and then end_batch() with the records of these keys.
  void note_eviction(const protocol::TableRange& range, uint64_t bytes);
  void end_batch(std::vector<Record> records, Micros now);
  // Forgets committed evictions, and statements of members that have fallen silent.
  void forget_past(const std::function<bool(const Record&)>& is_committed, Micros now);
  void for_each_uncommitted(const std::function<void(const Record&)>& visit) const;

  [[nodiscard]] bool any_waits() const { return any_waits_; }
  [[nodiscard]] bool waits(MemberId member) const;
  // Whether a member of the chain refuses a write of so many bytes.
  [[nodiscard]] bool refuses(const std::vector<MemberId>& chain, uint64_t bytes) const;
  // A quick test: if it is false, refuses() is false for every chain.
  [[nodiscard]] bool may_refuse(uint64_t bytes) const { return bytes >= refused_from_; }

 private:
  struct Batch {
    std::map<MemberId, uint64_t> bytes;
    std::vector<Record> uncommitted;
    Micros evicted_at = 0;
  };

  void summarize();

  std::map<MemberId, Member> members_;
  Batch batch_;
  std::deque<Batch> in_flight_;
  bool any_waits_ = false;
  uint64_t refused_from_ = UINT64_MAX;
};

}  // namespace chainring::node
