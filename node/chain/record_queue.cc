#include "node/chain/record_queue.h"

#include <cstring>
#include <new>

#include "base/check.h"

namespace chainring::node {
namespace {

std::string_view hashes_of(const RecordQueue::Record& record) {
  ByteReader reader(record.body());
  const uint64_t count = reader.varint();
  return reader.raw(count * sizeof(uint64_t));
}

RecordQueue::Record* make_copied(std::string_view body) {
  auto* const record = new (::operator new(sizeof(RecordQueue::Record) + body.size())) RecordQueue::Record;
  std::memcpy(record + 1, body.data(), body.size());
  return record;
}

[[gnu::noinline]] RecordQueue::Record* make_shared_record(std::string_view body) {
  static_assert(sizeof(RecordQueue::Record) % alignof(SharedBytes) == 0);
  ASSERT(body.size() <= UINT32_MAX, "a record fits a frame");
  SharedBytes shared(body);
  shared.shrink_to_fit();  // only its own bytes count [memory-backpressure]
  auto* const record = new (::operator new(sizeof(RecordQueue::Record) + sizeof shared)) RecordQueue::Record;
  new (record + 1) SharedBytes(std::move(shared));
  return record;
}

[[gnu::noinline]] void free_shared_record(RecordQueue::Record* record) {
  std::destroy_at(reinterpret_cast<SharedBytes*>(record + 1));
  ::operator delete(record, sizeof(RecordQueue::Record) + sizeof(SharedBytes));
}

}  // namespace

RecordQueue& RecordQueue::operator=(RecordQueue&& other) noexcept {
  std::swap(first_, other.first_);
  std::swap(last_, other.last_);
  std::swap(index_, other.index_);
  std::swap(keys_, other.keys_);
  return *this;
}

RecordQueue::Record& RecordQueue::push_back(const protocol::RecordHead& head, const RecordBody& body) {
  Record* const record =
      body.bytes.size() > kCopiedBodyBytesMax ? make_shared_record(body.bytes) : make_copied(body.bytes);
  record->head = head;
  record->body_bytes = static_cast<uint32_t>(body.bytes.size());
  (first_ == nullptr ? first_ : last_->next) = record;
  last_ = record;
  keys_ += body.key_hashes.size() / sizeof(uint64_t);
  if (index_) {
    add_to_index(*record);
  } else if (keys_ > kIndexedFrom) {
    index_ = std::make_unique<Index>();
    for (const Record* each = first_; each != nullptr; each = each->next) add_to_index(*each);
  }
  return *record;
}

[[gnu::noinline]] void RecordQueue::add_to_index(const Record& record) {
  for_each_hash(hashes_of(record), [&](uint64_t hash) { (*index_)[hash] = record.head.sequence; });
}

void RecordQueue::pop_front() {
  ASSERT(!empty(), "there is a record to remove");
  Record* const record = first_;
  const std::string_view hashes = hashes_of(*record);
  if (index_) {
    for_each_hash(hashes, [&](uint64_t hash) {
      const auto at = index_->find(hash);
      if (at != index_->end() && at->second == record->head.sequence) index_->erase(at);
    });
  }
  keys_ -= hashes.size() / sizeof(uint64_t);
  first_ = record->next;
  record->shares_body() ? free_shared_record(record) : ::operator delete(record, record->bytes());
  if (first_ == nullptr) index_.reset();
}

void RecordQueue::clear() {
  while (!empty()) pop_front();
}

Sequence RecordQueue::last_touching(uint64_t key_hash) const {
  if (index_) {
    const auto at = index_->find(key_hash);
    return at == index_->end() ? 0 : at->second;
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
