#include "engine/keyspace/entry.h"

#include <algorithm>
#include <charconv>
#include <new>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "engine/allocated_bytes.h"
#include "engine/compression/compressed_value.h"
#include "engine/keyspace/small_blocks.h"

namespace chainring::engine {
namespace {

constexpr size_t kIntegerDigitsMax = 20;  // "-9223372036854775808"
// Growing strings get twice their size, but no more than this in addition.
constexpr size_t kLongGrowthStepMax = 1 << 20;

// memcpy does not allow the null pointer that an empty view may have.
void put_bytes(char* to, std::string_view bytes) {
  if (!bytes.empty()) std::memcpy(to, bytes.data(), bytes.size());
}

// The bytes that hold a number, as a power of two.
size_t integer_bytes(int64_t value) {
  if (value == static_cast<int8_t>(value)) return 1;
  if (value == static_cast<int16_t>(value)) return 2;
  return value == static_cast<int32_t>(value) ? 4 : 8;
}

CompressedValue* compressed_value(const Entry& entry) { return static_cast<CompressedValue*>(entry.value().data); }

}  // namespace

size_t Entry::allocation_bytes(const Shape& shape) {
  return sizeof(Entry) + (shape.has_pointer() ? sizeof(void*) : 0) + (shape.timed ? kTimingBytes : 0) +
         (shape.key_size >= kLongKey ? sizeof(uint32_t) : 0) + shape.key_size + shape.value_size;
}

Entry* Entry::allocate(std::string_view key, const Shape& shape, Millis deadline) {
  ASSERT(key.size() <= kStringBytesMax, "keys are bounded by the parser");
  auto* entry = new (allocate_block(allocation_bytes(shape))) Entry;
  entry->usage_ = 0;
  entry->protected_ = 0;
  entry->type_ = static_cast<uint8_t>(shape.type);
  entry->encoding_ = static_cast<uint8_t>(shape.encoding);
  entry->timed_ = shape.timed;
  entry->key_size_ = static_cast<uint8_t>(std::min<size_t>(key.size(), kLongKey));
  entry->value_size_ = static_cast<uint8_t>(shape.value_size);
  entry->write_deadline(deadline);
  char* at = entry->bytes() + entry->key_offset();
  if (entry->key_size_ == kLongKey) {
    const auto size = static_cast<uint32_t>(key.size());
    std::memcpy(at - sizeof size, &size, sizeof size);
  }
  put_bytes(at, key);
  return entry;
}

[[gnu::flatten]] void Entry::deallocate(Entry* entry) { free_block(entry, allocation_bytes(entry->shape())); }

Entry::Shape Entry::shape_of_characters(size_t key_size, size_t text_size, bool timed) {
  if (text_size > kPackedBytesMax) return {key_size, timed, ValueType::string, Encoding::raw, 0};
  const Encoding encoding = text_size <= kEmbeddedBytesMax ? Encoding::embedded : Encoding::packed;
  return {key_size, timed, ValueType::string, encoding, text_size};
}

inline Entry::Shape Entry::shape_of_text(std::string_view key, std::string_view text, bool timed, int64_t& integer) {
  if (text.size() <= kIntegerDigitsMax) {
    if (const auto number = parse_int(text)) {
      integer = *number;
      return {key.size(), timed, ValueType::string, Encoding::integer, integer_bytes(integer)};
    }
  }
  return shape_of_characters(key.size(), text.size(), timed);
}

// Writes the value. REQUIRES: the allocation has the shape's size, and the entry has no value yet.
void Entry::fill(const Shape& shape, std::string_view text, int64_t integer) {
  ASSERT(shape.encoding == encoding(), "the header says what the value is");
  value_size_ = static_cast<uint8_t>(shape.value_size);
  if (shape.encoding == Encoding::integer) {
    std::memcpy(beside_key(), &integer, shape.value_size);  // the low bytes come first
  } else if (shape.encoding == Encoding::raw) {
    set_pointer(LongString::make(text, text.size()));
  } else {
    put_bytes(beside_key(), text);
  }
}

Entry* Entry::make_string(std::string_view key, std::string_view text, Millis deadline) {
  int64_t integer = 0;
  const Shape shape = shape_of_text(key, text, deadline != kNoDeadline, integer);
  Entry* entry = allocate(key, shape, deadline);
  entry->fill(shape, text, integer);
  return entry;
}

Entry* Entry::make_compressed(std::string_view key, size_t size, Dictionary& dictionary, std::string_view compressed,
                              Millis deadline) {
  ASSERT(size > kEmbeddedBytesMax && size <= kCompressedTextMax, "a string that Redis calls raw");
  const CompressedSizes sizes{static_cast<uint32_t>(size), static_cast<uint32_t>(compressed.size())};
  const Shape shape{key.size(), deadline != kNoDeadline, ValueType::string, Encoding::compressed,
                    sizes.stored_bytes() + compressed.size()};
  Entry* entry = allocate(key, shape, deadline);
  dictionary.retain(sizes.saved_bytes());
  entry->set_pointer(&dictionary);
  const CompressedSizes first = sizes.is_long() ? CompressedSizes{} : sizes;
  const uint16_t short_sizes[] = {static_cast<uint16_t>(first.text), static_cast<uint16_t>(first.compressed)};
  std::memcpy(entry->beside_key(), short_sizes, sizeof short_sizes);
  if (sizes.is_long()) std::memcpy(entry->beside_key() + sizeof short_sizes, &sizes, sizeof sizes);
  put_bytes(entry->beside_key() + sizes.stored_bytes(), compressed);
  return entry;
}

Entry* Entry::make_value(std::string_view key, ValueType type, Value value, Millis deadline) {
  ASSERT(type != ValueType::string && value.data != nullptr && value.encoding > Encoding::raw, "a value with elements");
  const TypeOps& ops = type_ops(type);
  const bool may_expire = ops.next_deadline != nullptr && value.encoding != Encoding::compressed_listpack;
  const bool timed = deadline != kNoDeadline || (may_expire && ops.next_deadline(value) != kNoDeadline);
  Entry* entry = allocate(key, {key.size(), timed, type, value.encoding, 0}, deadline);
  entry->set_pointer(value.data);
  return entry;
}

Entry* Entry::make_copy(const ValueContext& context, std::string_view key, const Entry& source) {
  if (source.type() != ValueType::string) {
    const Value copied = source.has_compressed_elements() ? Value{source.encoding(), compressed_value(source)->copy()}
                                                          : type_ops(source.type()).clone(context, source.value());
    return make_value(key, source.type(), copied, source.deadline());
  }
  Shape shape = source.shape();
  shape.key_size = key.size();
  Entry* entry = allocate(key, shape, source.deadline());
  if (shape.encoding == Encoding::compressed) {
    source.dictionary()->retain(source.compressed_sizes().saved_bytes());
    entry->take_value(source, shape);
    return entry;
  }
  TextScratch scratch;
  entry->fill(shape, source.text(scratch), shape.encoding == Encoding::integer ? source.integer() : 0);
  return entry;
}

void Entry::release_value() {
  if (encoding() == Encoding::raw) {
    LongString::destroy(long_string());
  } else if (encoding() == Encoding::compressed) {
    dictionary()->release(compressed_sizes().saved_bytes());
  } else if (has_compressed_elements()) {
    CompressedValue::destroy(compressed_value(*this));
  } else if (type() != ValueType::string) {
    Value value = this->value();
    while (value.data != nullptr) type_ops(type()).free_some(value, SIZE_MAX);
  }
}

void Entry::destroy(Entry* entry) {
  entry->release_value();
  deallocate(entry);
}

size_t Entry::free_some(Entry*& entry, size_t elements_max) {
  ASSERT(entry->type() != ValueType::string, "a string is freed at once");
  if (entry->has_compressed_elements()) {
    destroy(std::exchange(entry, nullptr));
    return 1;
  }
  Value value = entry->value();
  const size_t freed = type_ops(entry->type()).free_some(value, elements_max);
  if (value.data != nullptr) {
    entry->set_value(value);
  } else {
    deallocate(std::exchange(entry, nullptr));
  }
  return freed;
}

Millis Entry::elements_deadline() const {
  if (type() == ValueType::string || has_compressed_elements()) return kNoDeadline;
  const auto of_elements = type_ops(type()).next_deadline;
  return of_elements == nullptr ? kNoDeadline : of_elements(value());
}

bool Entry::elements_expired(Millis now) const {
  const auto all_expired = type_ops(type()).all_expired;
  return all_expired != nullptr && !has_compressed_elements() && all_expired(value(), now);
}

int64_t Entry::integer() const {
  const char* at = beside_key();
  switch (value_size_) {
    case 1:
      return static_cast<int8_t>(*at);
    case 2: {
      int16_t value;
      std::memcpy(&value, at, sizeof value);
      return value;
    }
    case 4: {
      int32_t value;
      std::memcpy(&value, at, sizeof value);
      return value;
    }
    default:
      break;
  }
  int64_t value;
  std::memcpy(&value, at, sizeof value);
  return value;
}

std::string_view Entry::text(TextScratch& scratch) const {
  switch (encoding()) {
    case Encoding::integer: {
      IntegerText& number = scratch.number();
      const auto end = std::to_chars(number.bytes, number.bytes + sizeof number.bytes, integer()).ptr;
      return {number.bytes, static_cast<size_t>(end - number.bytes)};
    }
    case Encoding::compressed:
      return decompressed(0, kCompressedTextMax, scratch);
    case Encoding::embedded:
    case Encoding::packed:
      return {beside_key(), static_cast<size_t>(value_size_)};
    default:
      break;
  }
  ASSERT(encoding() == Encoding::raw, "only strings have a text");
  return long_string()->text();
}

std::string_view Entry::text_part(size_t offset, size_t size, TextScratch& scratch) const {
  if (offset >= text_size()) return {};
  return encoding() == Encoding::compressed ? decompressed(offset, size, scratch) : text(scratch).substr(offset, size);
}

std::string_view Entry::decompressed(size_t offset, size_t size, TextScratch& scratch) const {
  const CompressedSizes sizes = compressed_sizes();
  size = std::min(size, sizes.text - offset);
  char* const text = scratch.room(sizes.text);
  dictionary()->decompress({beside_key() + sizes.stored_bytes(), sizes.compressed}, text, sizes.text, offset,
                           offset + size);
  return {text + offset, size};
}

CompressedText Entry::compressed() const {
  if (has_compressed_elements()) return compressed_value(*this)->text();
  if (encoding() != Encoding::compressed) return {};
  const CompressedSizes sizes = compressed_sizes();
  return {dictionary(), {beside_key() + sizes.stored_bytes(), sizes.compressed}, sizes.text};
}

size_t Entry::text_size() const {
  if (encoding() == Encoding::compressed) return compressed_sizes().text;
  TextScratch scratch;
  return text(scratch).size();
}

void Entry::set_value(Value value) {
  ASSERT(value.data != nullptr && value.encoding > Encoding::raw, "a value stays, whatever it has lost");
  encoding_ = static_cast<uint8_t>(value.encoding);
  set_pointer(value.data);
}

uint64_t Entry::elements() const {
  if (type() == ValueType::string) return 1;
  return has_compressed_elements() ? compressed_value(*this)->elements() : type_ops(type()).elements(value());
}

bool Entry::has_few_blocks() const {
  constexpr uint64_t kBlockBytesMax = uint64_t{1} << 20;  // together
  return type() == ValueType::list && memory_bytes() <= kBlockBytesMax;
}

inline Entry::Shape Entry::shape() const {
  const bool compressed = encoding() == Encoding::compressed;
  const size_t beside_key =
      compressed ? compressed_sizes().stored_bytes() + compressed_sizes().compressed : value_size_;
  return {key().size(), timed(), type(), encoding(), beside_key};
}

void Entry::take_value(const Entry& from, const Shape& shape) {
  if (shape.has_pointer()) set_pointer(from.pointer());
  put_bytes(beside_key(), {from.beside_key(), shape.value_size});
}

[[gnu::flatten]] uint64_t Entry::memory_bytes() const {
  uint64_t bytes = block_bytes(allocation_bytes(shape()));
  if (encoding() == Encoding::raw) {
    bytes += LongString::memory_bytes(long_string()->capacity());
  } else if (type() != ValueType::string) {
    bytes += has_compressed_elements() ? compressed_value(*this)->memory_bytes() : type_ops(type()).bytes(value());
  }
  return bytes;
}

uint64_t Entry::plain_bytes() const {
  uint64_t plain = 0;
  if (encoding() == Encoding::compressed) {
    plain = string_memory_bytes(key().size(), compressed_sizes().text, timed());
  } else if (has_compressed_elements()) {
    plain = block_bytes(allocation_bytes(shape())) + allocated_bytes(compressed_value(*this)->listpack_bytes());
  }
  return std::max(plain, memory_bytes());
}

uint64_t Entry::string_memory_bytes(size_t key_size, size_t text_size, bool timed) {
  const Shape shape = shape_of_characters(key_size, text_size, timed);
  const size_t apart = shape.encoding == Encoding::raw ? LongString::memory_bytes(text_size) : 0;
  return block_bytes(allocation_bytes(shape)) + apart;
}

size_t Entry::bytes_around_compressed(size_t key_size, size_t text_size, bool timed) {
  const CompressedSizes sizes{static_cast<uint32_t>(text_size), 0};
  return allocation_bytes({key_size, timed, ValueType::string, Encoding::compressed, sizes.stored_bytes()});
}

Entry* Entry::rebuilt(Entry* entry, std::string_view key, Millis deadline, bool timed) {
  Shape shape = entry->shape();
  shape.key_size = key.size();
  shape.timed = timed;
  Entry* fresh = allocate(key, shape, deadline);
  fresh->succeed(*entry);
  fresh->take_value(*entry, shape);
  deallocate(entry);  // the value is part of the new entry now
  return fresh;
}

bool Entry::replace_short_text(std::string_view text) {
  const bool is_beside_key = encoding() == Encoding::embedded || encoding() == Encoding::packed;
  if (type() != ValueType::string || timed() || !is_beside_key || text.size() != value_size_) return false;
  int64_t integer = 0;
  if (shape_of_text(key(), text, false, integer).encoding != encoding()) return false;
  put_bytes(beside_key(), text);
  return true;
}

Entry* Entry::with_text(Entry* entry, std::string_view text, Millis deadline) {
  int64_t integer = 0;
  const Shape shape = shape_of_text(entry->key(), text, deadline != kNoDeadline, integer);
  const Shape old = entry->shape();
  const bool same_place = shape.timed == old.timed && shape.has_pointer() == old.has_pointer() &&
                          block_bytes(allocation_bytes(shape)) == block_bytes(allocation_bytes(old));
  if (same_place && old.encoding == Encoding::raw && entry->long_string()->replace(text)) {
    entry->write_deadline(deadline);
    return entry;
  }
  if (same_place) {
    entry->release_value();
    entry->type_ = static_cast<uint8_t>(ValueType::string);
    entry->encoding_ = static_cast<uint8_t>(shape.encoding);
    entry->write_deadline(deadline);
  } else {
    Entry* fresh = allocate(entry->key(), shape, deadline);
    fresh->succeed(*entry);
    destroy(entry);
    entry = fresh;
  }
  entry->fill(shape, text, integer);
  return entry;
}

void Entry::write_deadline(Millis deadline) {
  if (timed_ != 0) std::memcpy(bytes() + timing_offset(), &deadline, sizeof deadline);
}

Entry* Entry::with_deadline(Entry* entry, Millis deadline) {
  const bool timed = deadline != kNoDeadline || entry->elements_deadline() != kNoDeadline;
  if (entry->timed() != timed) return rebuilt(entry, entry->key(), deadline, timed);
  entry->write_deadline(deadline);
  return entry;
}

Entry* Entry::made_timed(Entry* entry) {
  return entry->timed() ? entry : rebuilt(entry, entry->key(), entry->deadline(), true);
}

Entry* Entry::repacked(Entry* entry, Allocator& allocator) {
  const Encoding encoding = entry->encoding();
  if (encoding == Encoding::raw) entry->set_pointer(LongString::repacked(entry->long_string(), allocator));
  const bool is_one_block = encoding == Encoding::listpack || encoding == Encoding::listpackex ||
                            encoding == Encoding::intset || encoding == Encoding::compressed_listpack;
  if (is_one_block) entry->set_pointer(allocator.repack(entry->pointer()));
  return static_cast<Entry*>(repack_block(entry, allocation_bytes(entry->shape()), allocator));
}

Entry* Entry::with_key(Entry* entry, std::string_view key) {
  return rebuilt(entry, key, entry->deadline(), entry->timed());
}

Entry* Entry::with_overwritten(Entry* entry, size_t offset, std::string_view text) {
  const size_t size = std::max(entry->text_size(), offset + text.size());
  const size_t spare = text.empty() ? 0 : std::min(size, kLongGrowthStepMax);  // without a text it is told its length
  const size_t roomy = std::max(size, std::min<size_t>(size + spare, kStringBytesMax));
  ASSERT(roomy <= kNoteBytesMax, "a string longer than the limit");
  // A string that has to grow is mapped only by overwritten(), which then need not fill a gap.
  if (entry->encoding() != Encoding::raw)
    entry = made_raw(entry, size > entry->text_size() ? entry->text_size() : roomy);
  entry->set_pointer(LongString::overwritten(entry->long_string(), offset, text, roomy));
  return entry;
}

void Entry::truncate(Entry* entry, size_t size) {
  ASSERT(entry->encoding() == Encoding::raw, "only raw strings are cut");
  entry->long_string()->truncate(size);
}

Entry* Entry::made_raw(Entry* entry, size_t capacity) {
  TextScratch scratch;
  LongString* value = LongString::make(entry->text(scratch), capacity);
  const Shape shape{entry->key().size(), entry->timed(), ValueType::string, Encoding::raw, 0};
  Entry* fresh = allocate(entry->key(), shape, entry->deadline());
  fresh->succeed(*entry);
  fresh->set_pointer(value);
  destroy(entry);
  return fresh;
}

}  // namespace chainring::engine
