#include "node/chain/record_queue.h"

#include <cstring>
#include <new>

#include "base/check.h"

namespace chainring::node {
namespace {

std::string_view hashes_of(const RecordQueue::Record& record) {
  ByteReader reader(record.body().front);
  const uint64_t count = reader.varint();
  return reader.raw(count * sizeof(uint64_t));
}

// All of the shared memory counts as uncommitted, so ops that are only a small part of it are copied.
[[gnu::noinline]] RecordQueue::LongOps share_ops(std::string_view ops) {
  constexpr size_t kWasteFactorMax = 4;
  std::shared_ptr<const OfferedMemory> owner = OfferedMemory::owner_of(ops);
  if (owner != nullptr && owner->offered_bytes() <= kWasteFactorMax * ops.size()) return {std::move(owner), ops};
  const std::shared_ptr<const std::string> copy = offer(std::string(ops));
  return {OfferedMemory::owner_of(*copy), *copy};
}

RecordQueue::Record* make_record(BodyParts body) {
  static_assert(sizeof(RecordQueue::Record) % alignof(RecordQueue::LongOps) == 0);
  static_assert(kCopiedOpsBytesMax >= kUnsharedBytesMax, "offer() offers a copy of long ops");
  ASSERT(body.front.size() <= UINT32_MAX, "a record fits a frame");
  const bool has_long_ops = !body.long_ops.empty();
  const size_t front_at = sizeof(RecordQueue::Record) + (has_long_ops ? sizeof(RecordQueue::LongOps) : 0);
  void* const memory = ::operator new(front_at + body.front.size());
  auto* const record = new (memory) RecordQueue::Record;
  record->has_long_ops = has_long_ops;
  record->front_bytes = static_cast<uint32_t>(body.front.size());
  if (has_long_ops) new (record + 1) RecordQueue::LongOps(share_ops(body.long_ops));
  std::memcpy(static_cast<char*>(memory) + front_at, body.front.data(), body.front.size());
  return record;
}

}  // namespace

RecordQueue& RecordQueue::operator=(RecordQueue&& other) noexcept {
  std::swap(first_, other.first_);
  std::swap(last_, other.last_);
  std::swap(index_, other.index_);
  std::swap(keys_, other.keys_);
  return *this;
}

RecordQueue::Record& RecordQueue::push_back(const protocol::RecordHead& head, BodyParts body) {
  Record* const record = make_record(body);
  record->head = head;
  (first_ == nullptr ? first_ : last_->next) = record;
  last_ = record;
  keys_ += ByteReader(body.front).varint();
  if (index_) {
    add_to_index(*record);
  } else if (keys_ > kIndexedFrom) {
    index_ = std::make_unique<Index>();
    for (const Record* each = first_; each != nullptr; each = each->next) add_to_index(*each);
  }
  return *record;
}

[[gnu::noinline]] void RecordQueue::add_to_index(const Record& record) {
  for_each_hash(hashes_of(record), [&](uint64_t hash) { index_->by_key[hash] = record.head.sequence; });
}

void RecordQueue::pop_front() {
  ASSERT(!empty(), "there is a record to remove");
  Record* const record = first_;
  const std::string_view hashes = hashes_of(*record);
  if (index_) {
    if (index_->skipped == record) index_->skipped = nullptr;
    for_each_hash(hashes, [&](uint64_t hash) {
      const auto at = index_->by_key.find(hash);
      if (at != index_->by_key.end() && at->second == record->head.sequence) index_->by_key.erase(at);
    });
  }
  keys_ -= hashes.size() / sizeof(uint64_t);
  first_ = record->next;
  if (record->has_long_ops) [[unlikely]]
    std::destroy_at(record->long_ops());
  ::operator delete(record, record->bytes());
  if (first_ == nullptr) index_.reset();
}

void RecordQueue::clear() {
  while (!empty()) pop_front();
}

const RecordQueue::Record* RecordQueue::first_after(Sequence sequence) {
  const bool resumes = index_ && index_->skipped != nullptr && index_->skipped->head.sequence <= sequence;
  const Record* record = resumes ? index_->skipped : first_;
  for (; record != nullptr && record->head.sequence <= sequence; record = record->next) {
    if (index_) index_->skipped = record;
  }
  return record;
}

Sequence RecordQueue::last_touching(uint64_t key_hash) const {
  if (index_) {
    const auto at = index_->by_key.find(key_hash);
    return at == index_->by_key.end() ? 0 : at->second;
  }
  Sequence last = 0;
  for (const Record* record = first_; record != nullptr; record = record->next) {
    for_each_hash(hashes_of(*record), [&](uint64_t hash) {
      if (hash == key_hash) last = record->head.sequence;
    });
  }
  return last;
}

}  // namespace chainring::node
