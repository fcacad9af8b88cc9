#include "engine/hash/hash_value.h"

#include <algorithm>
#include <charconv>
#include <cstring>
#include <new>
#include <utility>
#include <vector>

#include "base/check.h"
#include "engine/allocated_bytes.h"
#include "engine/table/hash_table_impl.h"

namespace chainring::engine {

template class HashTable<HashField>;

namespace {

constexpr size_t kPackedHashBytesMax = size_t{1} << 29;  // well below what a Listpack can hold

// Elements of the listpack for each field.
uint32_t stride(Encoding encoding) { return encoding == Encoding::listpackex ? 3 : 2; }

// A deadline as a listpackex has it: 0 for none.
int64_t stored_deadline(Millis deadline) { return deadline == kNoDeadline ? 0 : deadline; }
Millis deadline_from_stored(int64_t stored) { return stored == 0 ? kNoDeadline : stored; }

std::string_view integer_text(int64_t value, IntegerText& scratch) {
  return Listpack::Element{true, value, {}}.as_text(scratch);
}

// Where a field with this deadline belongs in a listpackex.
Listpack::Position place_by_deadline(const Listpack& pack, Millis deadline) {
  if (deadline == kNoDeadline) return Listpack::kEnd;
  Listpack::Position at = pack.first();
  while (at != Listpack::kEnd) {
    const Listpack::Position third = pack.next(pack.next(at));
    if (deadline_from_stored(pack.get(third).integer) > deadline) break;
    at = pack.next(third);
  }
  return at;
}

void insert_by_deadline(Listpack& pack, std::string_view field, std::string_view value, Millis deadline) {
  IntegerText scratch;
  // Each is inserted before the one that follows it.
  Listpack::Position at = place_by_deadline(pack, deadline);
  at = pack.insert(at, integer_text(stored_deadline(deadline), scratch));
  at = pack.insert(at, value);
  pack.insert(at, field);
}

}  // namespace

size_t HashField::allocation_bytes(size_t field_size, size_t value_size, bool timed) {
  const bool is_long = field_size >= kLongField || value_size >= kLongValue;
  const size_t texts =
      is_long ? sizeof(Sizes) + bytes_in_place(field_size) + bytes_in_place(value_size) : field_size + value_size;
  return allocated_bytes(sizeof(HashField) + (timed ? kTimingBytes : 0) + texts);
}

HashField* HashField::make(std::string_view field, std::string_view value, Millis deadline) {
  const bool timed = deadline != kNoDeadline;
  auto* made = new (::operator new(allocation_bytes(field.size(), value.size(), timed))) HashField;
  const bool is_long = field.size() >= kLongField || value.size() >= kLongValue;
  made->field_size_ = is_long ? kLongField : static_cast<uint8_t>(field.size() & kLongField);
  made->value_size_ = is_long ? kLongValue : static_cast<uint8_t>(value.size());
  made->timed_ = timed;
  if (is_long) {
    const Sizes sizes{static_cast<uint32_t>(field.size()), static_cast<uint32_t>(value.size())};
    std::memcpy(made->bytes() + sizeof(HashField), &sizes, sizeof sizes);
  }
  if (timed) {
    std::memcpy(made->timing(), &deadline, sizeof deadline);
    made->set_heap_index(kNotInHeap);
  }
  char* at = const_cast<char*>(made->text());
  store_text(at, field);
  store_text(at + bytes_in_place(field.size()), value);
  return made;
}

void HashField::destroy(HashField* field) {
  if (field->is_long()) {
    const Sizes sizes = field->sizes();
    release_text(field->text(), sizes.field);
    release_text(field->text() + bytes_in_place(sizes.field), sizes.value);
  }
  ::operator delete(field);
}

HashField::Sizes HashField::sizes() const {
  if (!is_long()) return {field_size_, value_size_};
  Sizes sizes;
  std::memcpy(&sizes, reinterpret_cast<const char*>(this) + sizeof(HashField), sizeof sizes);
  return sizes;
}

std::string_view HashField::key() const {
  if (!is_long()) return {text(), field_size_};
  return stored_text(text(), sizes().field);
}

std::string_view HashField::value() const {
  if (!is_long()) return {text() + field_size_, value_size_};
  const Sizes sizes = this->sizes();
  return stored_text(text() + bytes_in_place(sizes.field), sizes.value);
}

uint64_t HashField::memory_bytes() const {
  if (!is_long()) return allocation_bytes(field_size_, value_size_, timed());
  const Sizes sizes = this->sizes();
  return allocation_bytes(sizes.field, sizes.value, timed()) + bytes_elsewhere(sizes.field) +
         bytes_elsewhere(sizes.value);
}

bool HashField::overwrite(std::string_view value) {
  const Sizes sizes = this->sizes();
  const bool fits = !timed() && !is_long() && value.size() < kLongValue &&
                    allocation_bytes(sizes.field, value.size(), false) == memory_bytes();
  if (!fits) return false;
  value_size_ = static_cast<uint8_t>(value.size());
  if (!value.empty()) std::memcpy(const_cast<char*>(text()) + sizes.field, value.data(), value.size());
  return true;
}

Millis HashField::deadline() const {
  if (!timed()) return kNoDeadline;
  Millis deadline;
  std::memcpy(&deadline, timing(), sizeof deadline);
  return deadline;
}

uint32_t HashField::heap_index() const {
  uint32_t index;
  std::memcpy(&index, timing() + sizeof(Millis), sizeof index);
  return index;
}

void HashField::set_heap_index(uint32_t index) { std::memcpy(timing() + sizeof(Millis), &index, sizeof index); }

Value HashValue::make() { return {Encoding::listpack, Listpack::make()}; }

Value HashValue::make_table(const ValueContext& context) {
  return {Encoding::hashtable, new HashFields(context.hash_seed)};
}

uint64_t HashValue::size(const Value& value) {
  if (value.encoding == Encoding::hashtable) return static_cast<const HashFields*>(value.data)->table.size();
  return Listpack(value.data).size() / stride(value.encoding);
}

uint64_t HashValue::memory_bytes(const Value& value) {
  if (value.encoding != Encoding::hashtable) return Listpack(value.data).memory_bytes();
  const auto* fields = static_cast<const HashFields*>(value.data);
  return allocated_bytes(sizeof(HashFields)) + fields->table.memory_bytes() + fields->deadlines.memory_bytes() +
         fields->field_bytes;
}

Millis HashValue::next_deadline(const Value& value) {
  if (value.encoding == Encoding::listpack) return kNoDeadline;
  if (value.encoding == Encoding::hashtable) return static_cast<const HashFields*>(value.data)->deadlines.earliest();
  const Listpack pack(value.data);
  const Listpack::Position first = pack.at(2);
  return first == Listpack::kEnd ? kNoDeadline : deadline_from_stored(pack.get(first).integer);
}

bool HashValue::all_expired(const Value& value, Millis now) {
  if (next_deadline(value) > now) return false;
  if (value.encoding == Encoding::hashtable) {
    const auto* fields = static_cast<const HashFields*>(value.data);
    return fields->deadlines.size() == fields->table.size() && fields->deadlines.all_due(now);
  }
  const Listpack pack(value.data);
  return deadline_from_stored(pack.get(pack.last()).integer) <= now;
}

bool HashValue::find(std::string_view field, Field& found, IntegerText& scratch) const {
  if (value_.encoding == Encoding::hashtable) {
    const HashField* there = fields().table.find(hash_key(field, context_.hash_seed), field);
    if (there == nullptr) return false;
    found = {there->key(), there->value(), there->deadline()};
    return true;
  }
  const Listpack pack(value_.data);
  Listpack::Position at = pack.find(field, pack.first(), stride(value_.encoding));
  if (at == Listpack::kEnd) return false;
  at = pack.next(at);
  found = {field, pack.get(at).as_text(scratch), kNoDeadline};
  if (value_.encoding == Encoding::listpackex) found.deadline = deadline_from_stored(pack.get(pack.next(at)).integer);
  return true;
}

HashValue::Field HashValue::random(Random& random, HashScratch& scratch) const {
  if (value_.encoding == Encoding::hashtable) {
    const HashField* field = fields().table.random(random);
    return {field->key(), field->value(), field->deadline()};
  }
  HashIterator from(value_,
                    Listpack(value_.data).at(static_cast<int64_t>(random.below(size())) * stride(value_.encoding)));
  Field field;
  static_cast<void>(from.next(field));
  return scratch.keep(field);
}

void HashValue::expect(uint64_t fields) {
  if (value_.encoding != Encoding::hashtable && fields > context_.limits.hash_max_listpack_entries) become_table();
}

bool HashValue::fits_listpack(std::string_view field, std::string_view value) const {
  const uint64_t text_max = context_.limits.hash_max_listpack_value;
  return field.size() <= text_max && value.size() <= text_max &&
         Listpack(value_.data).total_bytes() + field.size() + value.size() <= kPackedHashBytesMax;
}

void HashValue::set(std::string_view field, std::string_view value, Millis deadline) {
  if (value_.encoding != Encoding::hashtable && !fits_listpack(field, value)) become_table();
  if (value_.encoding == Encoding::hashtable) return set_in_table(field, value, deadline);
  if (deadline != kNoDeadline && value_.encoding == Encoding::listpack) become_listpackex();
  set_in_listpack(field, value, deadline);
  if (size() > context_.limits.hash_max_listpack_entries) become_table();
}

void HashValue::set_in_listpack(std::string_view field, std::string_view value, Millis deadline) {
  Listpack pack(value_.data);
  const Listpack::Position at = pack.find(field, pack.first(), stride(value_.encoding));
  if (value_.encoding == Encoding::listpack) {
    if (at == Listpack::kEnd) {
      pack.append(field);
      pack.append(value);
    } else {
      pack.replace(pack.next(at), value);
    }
  } else {
    const bool stays = at != Listpack::kEnd && pack.get(pack.next(pack.next(at))).integer == stored_deadline(deadline);
    if (stays) {
      pack.replace(pack.next(at), value);
    } else {
      if (at != Listpack::kEnd) pack.erase(at, stride(value_.encoding));
      insert_by_deadline(pack, field, value, deadline);
    }
  }
  value_.data = pack.data();
}

void HashValue::set_in_table(std::string_view field, std::string_view value, Millis deadline) {
  HashFields& fields = this->fields();
  const uint64_t hash = hash_key(field, context_.hash_seed);
  HashedPointer<HashField>* const place = fields.table.place(hash, field);
  if (place != nullptr && deadline == kNoDeadline && (*place)->overwrite(value)) return;
  HashField* made = HashField::make(field, value, deadline);
  fields.field_bytes += made->memory_bytes();
  if (place == nullptr) {
    fields.table.insert(hash, made);
  } else {
    HashField* old = std::exchange(*place, made);
    if (old->timed()) fields.deadlines.remove(old);
    fields.field_bytes -= old->memory_bytes();
    HashField::destroy(old);
  }
  if (made->timed()) fields.deadlines.add(made, deadline);
}

bool HashValue::remove(std::string_view field) {
  if (value_.encoding != Encoding::hashtable) {
    Listpack pack(value_.data);
    const Listpack::Position at = pack.find(field, pack.first(), stride(value_.encoding));
    if (at == Listpack::kEnd) return false;
    pack.erase(at, stride(value_.encoding));
    value_.data = pack.data();
    return true;
  }
  HashField* const taken = take(field);
  if (taken == nullptr) return false;
  HashField::destroy(taken);
  return true;
}

HashField* HashValue::take(std::string_view field) {
  HashFields& fields = this->fields();
  const uint64_t hash = hash_key(field, context_.hash_seed);
  HashField* found = fields.table.find(hash, field);
  if (found == nullptr) return nullptr;
  if (found->timed()) fields.deadlines.remove(found);
  fields.table.extract(hash, found);
  fields.field_bytes -= found->memory_bytes();
  return found;
}

void HashValue::put_back(HashField* taken) {
  if (value_.encoding != Encoding::hashtable) become_table();
  HashFields& fields = this->fields();
  fields.field_bytes += taken->memory_bytes();
  fields.table.insert(hash_key(taken->key(), context_.hash_seed), taken);
  if (taken->timed()) fields.deadlines.add(taken, taken->deadline());
}

bool HashValue::set_deadline(std::string_view field, Millis deadline) {
  Field found;
  IntegerText scratch;
  if (!find(field, found, scratch)) return false;
  if (found.deadline == deadline) return true;
  if (value_.encoding == Encoding::hashtable) {
    set_in_table(field, found.value, deadline);  // makes the new field before it frees the old one
  } else {
    set(field, std::string(found.value), deadline);  // a copy, since the value's place may move
  }
  return true;
}

void HashValue::become_listpackex() {
  Listpack pack(Listpack::make());
  Listpack::Batch batch;
  HashIterator all(value_);
  for (Field field; all.next(field);) {
    for (const std::string_view text : {field.field, field.value, std::string_view("0")}) {
      if (batch.add(text, SIZE_MAX)) continue;
      pack.insert(Listpack::kEnd, std::exchange(batch, {}));
      pack.append(text);
    }
  }
  pack.insert(Listpack::kEnd, batch);
  Listpack::free(value_.data);
  value_ = {Encoding::listpackex, pack.data()};
}

void HashValue::become_table() {
  HashValue made(context_, make_table(context_));
  HashIterator all(value_);
  for (Field field; all.next(field);) made.set_in_table(field.field, field.value, field.deadline);
  free_some(value_, SIZE_MAX);
  value_ = made.value_;
}

size_t HashValue::free_some(Value& value, size_t fields_max) {
  if (value.encoding != Encoding::hashtable) {
    const size_t freed = size(value);
    Listpack::free(std::exchange(value.data, nullptr));
    return freed;
  }
  auto* fields = static_cast<HashFields*>(value.data);
  std::vector<HashField*> taken;
  fields->table.take_some(fields_max, taken);
  for (HashField* field : taken) {
    fields->field_bytes -= field->memory_bytes();
    HashField::destroy(field);
  }
  if (fields->table.size() > 0) return taken.size();
  delete fields;
  value.data = nullptr;
  return taken.size();
}

HashIterator::HashIterator(const Value& value, Listpack::Position from) : value_(value), place_(from) {}

HashIterator::HashIterator(const Value& value) : value_(value) {
  if (value.encoding != Encoding::hashtable) place_ = Listpack(value.data).first();
}

bool HashIterator::next(HashValue::Field& field) {
  if (value_.encoding == Encoding::hashtable) {
    const HashField* found = in_table_.next(static_cast<const HashFields*>(value_.data)->table);
    if (found == nullptr) return false;
    field = {found->key(), found->value(), found->deadline()};
    return true;
  }
  const Listpack pack(value_.data);
  auto at = static_cast<Listpack::Position>(place_);
  if (at == Listpack::kEnd) return false;
  field.field = pack.get(at).as_text(field_scratch_);
  at = pack.next(at);
  field.value = pack.get(at).as_text(value_scratch_);
  field.deadline = kNoDeadline;
  if (value_.encoding == Encoding::listpackex) {
    at = pack.next(at);
    field.deadline = deadline_from_stored(pack.get(at).integer);
  }
  place_ = pack.next(at);
  return true;
}

}  // namespace chainring::engine
