#include "engine/snapshot/deadline_ops.h"

#include <utility>

#include "engine/hash/hash_ops.h"
#include "engine/hash/hash_value.h"
#include "engine/op_layout.h"
#include "engine/snapshot/frozen_table.h"

namespace chainring::engine {
namespace {

constexpr size_t kDeadlineChunkBytes = size_t{16} << 10;

// Only these two encodings can have deadlines.
bool has_field_deadlines(const Entry& entry) {
  if (entry.type() != ValueType::hash) return false;
  if (entry.encoding() != Encoding::listpackex && entry.encoding() != Encoding::hashtable) return false;
  return HashValue::next_deadline(entry.value()) != kNoDeadline;
}

void append_deadline_op(uint8_t db, std::string_view key, std::string_view field, Millis deadline, Millis now,
                        std::string& out) {
  if (deadline == kNoDeadline || deadline <= now) return;
  std::string payload;
  ByteWriter{payload}(deadline, field);
  append_op(out, {kHashExpireAt, db, key, payload});
}

// Each element of an op of hashes begins with its field.
void each_field_of_change(const Entry&, const ValueChange& change, const NameVisitor& visit) {
  const OpLayout layout = type_ops(ValueType::hash).layout_of(change.code);
  ByteReader reader(change.payload);
  for (layout.skip_prefix(reader); !reader.rest().empty() && !reader.failed(); layout.skip_element(reader)) {
    std::string_view field;
    ByteReader(reader.rest())(field);
    visit(field);
  }
}

// Makes one more pass over the fields after those that write the hash.
class FrozenHashWithDeadlines final : public FrozenValue {
 public:
  FrozenHashWithDeadlines(std::unique_ptr<FrozenValue> hash, const HashTable<HashField>& table, QueuedTexts& texts,
                          FrozenTable<HashField>::Write write)
      : hash_(std::move(hash)), pass_(table, texts, each_field_of_change, std::move(write)) {}

  void before_change(const Entry& entry, const ValueChange& change) override {
    if (!is_written_) hash_->before_change(entry, change);
    pass_.before_change(entry, change);
  }
  bool read(const Entry& entry, size_t work, RdbQueue& out) override {
    if (is_written_) return pass_.read(entry, work, out);
    is_written_ = !hash_->read(entry, work, out);
    return true;
  }
  [[nodiscard]] uint64_t held_bytes() const override { return hash_->held_bytes() + pass_.held_bytes(); }
  [[nodiscard]] bool has_written_deadlines() const override { return hash_->has_written_deadlines(); }
  bool free_some() override { return hash_->free_some() || pass_.free_some(); }

 private:
  const std::unique_ptr<FrozenValue> hash_;
  FrozenTable<HashField> pass_;
  bool is_written_ = false;
};

}  // namespace

void append_deadline_ops(const Entry& entry, uint8_t db, Millis now, std::string& out) {
  if (!has_field_deadlines(entry)) return;
  HashIterator fields(entry.value());
  for (HashValue::Field field; fields.next(field);)
    append_deadline_op(db, entry.key(), field.field, field.deadline, now, out);
}

std::unique_ptr<FrozenValue> DeadlineOps::collect(const Entry& entry, uint8_t db, Millis now,
                                                  std::unique_ptr<FrozenValue> value, QueuedTexts& texts) {
  if (!has_field_deadlines(entry)) return value;
  if (value == nullptr) {
    std::string ops;
    append_deadline_ops(entry, db, now, ops);
    add(ops);
    return nullptr;
  }
  const auto write = [this, db, now, key = std::string(entry.key())](RdbWriter&, const HashField& field) {
    std::string op;
    append_deadline_op(db, key, field.key(), field.deadline(), now, op);
    add(op);
  };
  const auto& table = static_cast<const HashFields*>(entry.value().data)->table;
  return std::make_unique<FrozenHashWithDeadlines>(std::move(value), table, texts, write);
}

void DeadlineOps::add(std::string_view ops) {
  if (ops.empty()) return;
  if (chunks_.empty() || chunks_.back().size() >= kDeadlineChunkBytes) chunks_.emplace_back();
  chunks_.back() += ops;
  bytes_ += ops.size();
}

size_t DeadlineOps::take(size_t bytes, std::string& out) {
  size_t taken = 0;
  for (; taken < bytes && !chunks_.empty(); chunks_.pop_front()) {
    out += chunks_.front();
    taken += chunks_.front().size();
  }
  bytes_ -= taken;
  return taken;
}

}  // namespace chainring::engine
