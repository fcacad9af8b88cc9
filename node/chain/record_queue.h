// The records of one slot that a member has applied and whose acknowledgement has not come yet, oldest first.
//
// A queue is short as a rule: records come and go within a millisecond. So the keys that they touch are found by
// looking at all of them, in memory that was written a moment ago. A long queue has an index. Each record takes one
// allocation, unless its body is long and shared.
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
  struct Record {
    protocol::RecordHead head;
    Micros came_at = 0;        // at the head: when the request came
    BatchId batch = kNoBatch;  // at other members: in which batch the record came
    bool owed = false;  // nobody can tell whether the tail has answered the write, so the head has to [head-owes]
    uint32_t body_bytes = 0;
    Record* next = nullptr;

    // The record is followed by its body, or by SharedBytes if the body is long.
    [[nodiscard]] bool shares_body() const { return body_bytes > kCopiedBodyBytesMax; }
    [[nodiscard]] std::string_view body() const {
      if (shares_body()) [[unlikely]]
        return reinterpret_cast<const SharedBytes*>(this + 1)->view();
      return {reinterpret_cast<const char*>(this + 1), body_bytes};
    }
    [[nodiscard]] size_t bytes() const { return sizeof(Record) + body_bytes; }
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
  // REQUIRES: !empty().
  [[nodiscard]] const Record& last() const { return *last_; }

  // Copies the record, or shares its body.
  Record& push_back(const protocol::RecordHead& head, const RecordBody& body);
  void pop_front();  // REQUIRES: !empty()
  void clear();

  // The last record that touches the key; 0 for none. Records of the whole slot do not count.
  [[nodiscard]] Sequence last_touching(uint64_t key_hash) const;

 private:
  using Index = boost::unordered_flat_map<uint64_t, Sequence>;

  void add_to_index(const Record& record);

  Record* first_ = nullptr;
  Record* last_ = nullptr;
  std::unique_ptr<Index> index_;
  size_t keys_ = 0;
};

}  // namespace chainring::node
