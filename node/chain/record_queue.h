// The records of one slot that a member has applied and whose acknowledgement has not come yet, oldest first.
//
// A queue is short as a rule: records come and go within a millisecond. So the keys that they touch are found by
// looking at all of them, in memory that was written a moment ago. A long queue has an index. Each record takes one
// allocation. Long ops stay in the offered memory in which they are (base/shared_bytes.h), or are copied into some.
//
// Thread-safety: none; one owner. Ownership: of its records. References are valid until the record is removed.
#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include <boost/unordered/unordered_flat_map.hpp>

#include "base/ids.h"
#include "base/shared_bytes.h"
#include "base/time.h"
#include "node/chain/record.h"

namespace chainring::node {

// Names a batch of records that this member has received (node/chain/batches.h).
using BatchId = uint64_t;
inline constexpr BatchId kNoBatch = 0;

class RecordQueue {
 public:
  struct LongOps {
    std::shared_ptr<const OfferedMemory> owner;  // it may hold more than these bytes
    std::string_view bytes;
  };
  struct Record {
    protocol::RecordHead head;
    Micros came_at = 0;        // at the head: when the request came
    BatchId batch = kNoBatch;  // at other members: in which batch the record came
    bool owed = false;  // nobody can tell whether the tail has answered the write, so the head has to [head-owes]
    bool has_long_ops = false;
    uint32_t front_bytes = 0;
    Record* next = nullptr;

    // The record is followed by its LongOps, if it has any, and then by the front of its body.
    [[nodiscard]] const LongOps* long_ops() const {
      return has_long_ops ? reinterpret_cast<const LongOps*>(this + 1) : nullptr;
    }
    [[nodiscard]] BodyParts body() const {
      const std::string_view front(reinterpret_cast<const char*>(this) + bytes() - front_bytes, front_bytes);
      return {front, has_long_ops ? long_ops()->bytes : std::string_view()};
    }
    // The size of its allocation, which leaves out the memory of long ops.
    [[nodiscard]] size_t bytes() const { return sizeof(Record) + (has_long_ops ? sizeof(LongOps) : 0) + front_bytes; }
  };

  // Beyond so many keys in all records there is an index.
  static constexpr size_t kIndexedFrom = 64;

  RecordQueue() = default;
  ~RecordQueue() { clear(); }
  RecordQueue(RecordQueue&& other) noexcept { *this = std::move(other); }
  RecordQueue& operator=(RecordQueue&& other) noexcept;

  [[nodiscard]] bool empty() const { return first_ == nullptr; }
  // nullptr when it is empty. The others follow by Record::next.
  [[nodiscard]] Record* first() { return first_; }
  [[nodiscard]] const Record* first() const { return first_; }
  // nullptr for none. It takes amortised constant time while `sequence` does not fall.
  [[nodiscard]] const Record* first_after(Sequence sequence);
  // REQUIRES: !empty().
  [[nodiscard]] const Record& last() const { return *last_; }

  Record& push_back(const protocol::RecordHead& head, BodyParts body);
  void pop_front();  // REQUIRES: !empty()
  void clear();

  // The last record that touches the key; 0 for none. Records of the whole slot do not count.
  [[nodiscard]] Sequence last_touching(uint64_t key_hash) const;

 private:
  struct Index {
    boost::unordered_flat_map<uint64_t, Sequence> by_key;
    const Record* skipped = nullptr;  // the last record that first_after() has passed
  };

  void add_to_index(const Record& record);

  Record* first_ = nullptr;
  Record* last_ = nullptr;
  std::unique_ptr<Index> index_;
  size_t keys_ = 0;
};

}  // namespace chainring::node
