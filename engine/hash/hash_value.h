// The value of a hash: a listpack while it is small, then a hash table of fields.
//
// A small hash of which fields expire is a listpack of field, value and deadline, ordered by deadline; 0 stands for
// none and is last, as in Redis. A large one has a heap of deadlines beside its table. A hash whose fields do not
// expire pays for neither.
//
// A HashValue does not judge whether a field has expired: it gives deadlines.
//
// Thread-safety: none. Ownership: a HashValue does not own its data. Whoever keeps value() frees it by free_some().
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/random.h"
#include "engine/keyspace/entry.h"
#include "engine/packed/listpack.h"
#include "engine/table/deadline_heap.h"
#include "engine/table/elements_ahead.h"
#include "engine/table/hash_table.h"
#include "engine/table/table_iterator.h"
#include "engine/value.h"

namespace chainring::engine {

// A field of a large hash, with its value, in one allocation:
//   [sizes 2][field size 4, value size 4: only of long ones][deadline 8, place in the heap 4: only when it expires]
//   [field][value]
// A very long field or value is a pointer (engine/long_texts.h).
class HashField {
 public:
  [[nodiscard]] static HashField* make(std::string_view field, std::string_view value, Millis deadline);
  static void destroy(HashField* field);

  [[nodiscard]] std::string_view key() const;
  [[nodiscard]] std::string_view value() const;
  [[nodiscard]] uint64_t memory_bytes() const;
  // Replaces the value where it is. Returns false when that needs another allocation, or the field expires.
  [[nodiscard]] bool overwrite(std::string_view value);

  [[nodiscard]] Millis deadline() const;
  // As DeadlineHeap needs them.
  [[nodiscard]] bool timed() const { return timed_ != 0; }
  [[nodiscard]] uint32_t heap_index() const;
  void set_heap_index(uint32_t index);

 private:
  struct Sizes {
    uint32_t field;
    uint32_t value;
  };
  static constexpr uint8_t kLongField = 127;
  static constexpr uint8_t kLongValue = 255;
  static constexpr size_t kTimingBytes = sizeof(Millis) + sizeof(uint32_t);

  [[nodiscard]] static size_t allocation_bytes(size_t field_size, size_t value_size, bool timed);
  [[nodiscard]] bool is_long() const { return field_size_ == kLongField || value_size_ == kLongValue; }
  [[nodiscard]] Sizes sizes() const;
  [[nodiscard]] char* timing() { return bytes() + sizeof(HashField) + (is_long() ? sizeof(Sizes) : 0); }
  [[nodiscard]] const char* timing() const { return const_cast<HashField*>(this)->timing(); }
  [[nodiscard]] const char* text() const { return timing() + (timed() ? kTimingBytes : 0); }
  [[nodiscard]] char* bytes() { return reinterpret_cast<char*>(this); }

  uint8_t field_size_ : 7;
  uint8_t timed_ : 1;
  uint8_t value_size_;
};

struct HashFields {
  explicit HashFields(uint64_t seed) : table(seed) {}
  HashTable<HashField> table;
  DeadlineHeap<HashField> deadlines;
  uint64_t field_bytes = 0;
};

class HashScratch;

class HashValue {
 public:
  struct Field {
    std::string_view field;
    std::string_view value;
    Millis deadline = kNoDeadline;
  };

  [[nodiscard]] static Value make();  // an empty one
  // An empty hash table, for fields that come one by one.
  [[nodiscard]] static Value make_table(const ValueContext& context);
  [[nodiscard]] static uint64_t size(const Value& value);
  [[nodiscard]] static uint64_t memory_bytes(const Value& value);
  [[nodiscard]] static Millis next_deadline(const Value& value);
  // Whether there are fields, and all have expired.
  [[nodiscard]] static bool all_expired(const Value& value, Millis now);
  // Frees about `fields_max` fields, and the value itself when none is left. Returns their number.
  static size_t free_some(Value& value, size_t fields_max);

  // The context must outlive the HashValue.
  HashValue(const ValueContext& context, Value value) : context_(context), value_(value) {}
  [[nodiscard]] Value value() const { return value_; }
  [[nodiscard]] uint64_t size() const { return size(value_); }
  // Calls visit(field) for the fields that have expired, until it returns false.
  template <class Visit>
  static void visit_expired(const Value& value, Millis now, Visit&& visit);

  // Returns false when the field is not there. Lifetime of the value: until the hash changes, and that of `scratch`.
  [[nodiscard]] bool find(std::string_view field, Field& found, IntegerText& scratch) const;

  // Valid until the hash has another encoding.
  [[nodiscard]] ElementsAhead<HashField> elements_ahead() const {
    return {value_.encoding == Encoding::hashtable ? &fields().table : nullptr, context_.hash_seed};
  }

  // REQUIRES: size() > 0. Lifetime as of find().
  [[nodiscard]] Field random(Random& random, HashScratch& scratch) const;

  // Says how many fields are going to be set: very many make a hash table at once, as in Redis.
  void expect(uint64_t fields);
  // Sets value and deadline, whatever the field had. REQUIRES: no text is part of the hash.
  void set(std::string_view field, std::string_view value, Millis deadline);
  // These return false when the field is not there.
  bool remove(std::string_view field);
  bool set_deadline(std::string_view field, Millis deadline);
  // Removes the field, which the caller then owns. Returns nullptr if it is not there. REQUIRES: this is a hash table.
  [[nodiscard]] HashField* take(std::string_view field);
  void put_back(HashField* taken);  // REQUIRES: the hash has no field of that name

 private:
  [[nodiscard]] HashFields& fields() const { return *static_cast<HashFields*>(value_.data); }
  [[nodiscard]] bool fits_listpack(std::string_view field, std::string_view value) const;
  void set_in_listpack(std::string_view field, std::string_view value, Millis deadline);
  void set_in_table(std::string_view field, std::string_view value, Millis deadline);
  void become_listpackex();
  void become_table();

  const ValueContext& context_;
  Value value_;
};

// The texts of a field that was integers in a listpack.
class HashScratch {
 public:
  HashValue::Field keep(const HashValue::Field& field) {
    field_ = field.field;
    value_ = field.value;
    return {field_, value_, field.deadline};
  }

 private:
  std::string field_;
  std::string value_;
};

template <class Visit>
void HashValue::visit_expired(const Value& value, Millis now, Visit&& visit) {
  if (next_deadline(value) > now) return;
  if (value.encoding == Encoding::hashtable) {
    const auto& deadlines = static_cast<const HashFields*>(value.data)->deadlines;
    return deadlines.visit_due(now, [&](const HashField* field) { return visit(field->key()); });
  }
  const Listpack pack(value.data);
  IntegerText scratch;
  for (Listpack::Position at = pack.first(); at != Listpack::kEnd;) {
    const std::string_view field = pack.get(at).as_text(scratch);
    const Listpack::Position deadline = pack.next(pack.next(at));
    const int64_t expires = pack.get(deadline).integer;
    if (expires == 0 || expires > now || !visit(field)) return;
    at = pack.next(deadline);
  }
}

// All fields, one after the other. Lifetime: until the hash changes.
class HashIterator {
 public:
  explicit HashIterator(const Value& value);
  // From this field of a listpack on.
  HashIterator(const Value& value, Listpack::Position from);
  // Returns false at the end. Lifetime of the texts: of those in a listpack, until the next call.
  bool next(HashValue::Field& field);

 private:
  Value value_;
  uint64_t place_ = 0;  // listpack position
  TableIterator<HashField> in_table_;
  IntegerText field_scratch_;
  IntegerText value_scratch_;
};

}  // namespace chainring::engine
