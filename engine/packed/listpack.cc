#include "engine/packed/listpack.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <cstring>

#include "base/check.h"
#include "base/text.h"
#include "engine/allocated_bytes.h"
#include "engine/packed/packed_memory.h"

namespace chainring::engine {
namespace {

constexpr uint16_t kUnknownCount = UINT16_MAX;
constexpr size_t kIntegerTextMax = 20;
constexpr size_t kBytesMax = size_t{1} << 30;

// This bit in the header's total bytes says that an element is a pointer to a long text. It exists only in memory.
constexpr uint32_t kSharesBit = uint32_t{1} << 31;
constexpr uint32_t kSharedStartBytes = 1 + sizeof(void*);

template <class Int>
Int load(const uint8_t* at) {
  Int value;
  std::memcpy(&value, at, sizeof value);
  return value;
}
template <class Int>
void store(uint8_t* at, Int value) {
  std::memcpy(at, &value, sizeof value);
}

// The size of an element stands behind it, seven bits a byte, so that it can be read from behind.
constexpr uint32_t size_bytes(size_t size) {
  return size < 128 ? 1 : size < 16383 ? 2 : size < 2097151 ? 3 : size < 268435455 ? 4 : 5;
}
inline void write_size(uint8_t* at, size_t size) {
  const uint32_t count = size_bytes(size);
  for (uint32_t i = 0; i < count; ++i) {
    const auto bits = static_cast<uint8_t>(size >> (7 * (count - 1 - i)) & 0x7f);
    at[i] = i == 0 ? bits : bits | 0x80;
  }
}

}  // namespace

// An element to be written. It starts with its kind and either the length of its text or the whole integer.
struct Listpack::Encoded {
  Encoded() = default;
  explicit Encoded(int64_t value) { start_integer(value); }
  [[gnu::always_inline]] explicit Encoded(std::string_view value) {
    if (value.size() <= kIntegerTextMax) {
      if (const auto integer = parse_int(value)) {
        start_integer(*integer);
        return;
      }
    }
    text = value;
    if (text.size() < 64) {
      start(kShortText | text.size(), 0, 0);
    } else if (text.size() < 4096) {
      start(kText12 | text.size() >> 8, text.size(), 1);
    } else {
      start(kText32, text.size(), 4);
    }
  }

  void start(uint64_t first_byte, uint64_t number, uint32_t bytes) {
    first = static_cast<uint8_t>(first_byte);
    rest = number;
    rest_bytes = bytes;
  }
  void start_integer(int64_t value) {
    const auto bits = static_cast<uint64_t>(value);
    if (value >= 0 && value < 128) return start(bits, 0, 0);
    if (value >= -4096 && value < 4096) return start(kInteger13 | (bits >> 8 & 0x1f), bits, 1);
    if (value == static_cast<int16_t>(value)) return start(kInteger16, bits, 2);
    if (value >= -(1 << 23) && value < (1 << 23)) return start(kInteger24, bits, 3);
    value == static_cast<int32_t>(value) ? start(kInteger32, bits, 4) : start(kInteger64, bits, 8);
  }

  [[nodiscard]] size_t size() const { return 1 + rest_bytes + text.size(); }
  [[nodiscard]] size_t whole_bytes() const { return size() + size_bytes(size()); }
  [[nodiscard]] uint8_t rest_byte(uint32_t index) const { return static_cast<uint8_t>(rest >> (8 * index)); }
  // Returns the end of the start.
  uint8_t* write_start(uint8_t* at) const {
    *at++ = first;
    for (uint32_t i = 0; i < rest_bytes; ++i) *at++ = rest_byte(i);
    return at;
  }
  [[gnu::always_inline]] void write(uint8_t* at) const {
    at = write_start(at);
    if (!text.empty()) std::memcpy(at, text.data(), text.size());
    write_size(at + text.size(), size());
  }
  // The names in one value often differ only at their end, so the last byte is compared first.
  [[nodiscard]] bool is_at(const uint8_t* at) const {
    if (*at++ != first) return false;
    for (uint32_t i = 0; i < rest_bytes; ++i) {
      if (*at++ != rest_byte(i)) return false;
    }
    return text.empty() ||
           (at[text.size() - 1] == static_cast<uint8_t>(text.back()) && std::memcmp(at, text.data(), text.size()) == 0);
  }

  uint8_t first = 0;
  uint32_t rest_bytes = 0;
  uint64_t rest = 0;  // the start continues with its lowest bytes
  std::string_view text;
};

std::string_view Listpack::long_text(const uint8_t* at) {
  const auto* const bytes = reinterpret_cast<const char*>(at);
  if (*at == kText32) return {bytes + 5, load<uint32_t>(at + 1)};
  return {bytes + 2, (*at & 0x0fU) << 8 | at[1]};
}

uint32_t Listpack::long_bytes(const uint8_t* at) {
  if (*at == kSharedText) return kSharedStartBytes + size_bytes(kSharedStartBytes);
  const auto size = static_cast<uint32_t>((*at == kText32 ? 5 : 2) + long_text(at).size());
  return size + size_bytes(size);
}

Listpack::Element Listpack::get_other(const uint8_t* at) {
  if (*at < kText12) {
    const int64_t value = (*at & 0x1f) << 8 | at[1];
    return {true, value < 4096 ? value : value - 8192, {}};
  }
  switch (*at) {
    case kInteger16:
      return {true, load<int16_t>(at + 1), {}};
    case kInteger24:
      return {true, load<int32_t>(at) >> 8, {}};
    case kInteger32:
      return {true, load<int32_t>(at + 1), {}};
    case kInteger64:
      return {true, load<int64_t>(at + 1), {}};
    case kSharedText:
      return {false, 0, stored_long_text(reinterpret_cast<const char*>(at + 1))};
    default:
      return {false, 0, long_text(at)};
  }
}

bool Listpack::is_listpack(std::string_view bytes) {
  if (bytes.size() < kHeaderBytes + 1 || bytes.size() > kBytesMax) return false;
  const auto* data = reinterpret_cast<const uint8_t*>(bytes.data());
  const uint8_t* const end = data + bytes.size() - 1;
  if (load<uint32_t>(data) != bytes.size() || *end != kTerminator) return false;
  uint64_t count = 0;
  for (const uint8_t* at = data + kHeaderBytes; at != end; ++count) {
    const auto left = static_cast<size_t>(end - at);
    if (const uint32_t whole = short_bytes(*at); whole != 0) {
      if (whole > left || at[whole - 1] != whole - 1) return false;
      at += whole;
      continue;
    }
    const size_t start = *at == kText32 ? 5 : 2;
    if (*at > kText32 || start > left) return false;
    const size_t size = start + long_text(at).size();
    if (size + size_bytes(size) > left) return false;
    uint8_t expected[5];
    write_size(expected, size);
    if (std::memcmp(expected, at + size, size_bytes(size)) != 0) return false;
    at += size + size_bytes(size);
  }
  const uint16_t said = load<uint16_t>(data + 4);
  return said == kUnknownCount || said == count;
}

// Digits of 32 bits need no wide multiplication.
[[gnu::flatten]] std::string_view Listpack::Element::as_text(IntegerText& scratch) const {
  if (!is_integer) return text;
  char* const last = scratch.bytes + sizeof scratch.bytes;
  const auto narrow = static_cast<uint32_t>(integer);
  const char* const end = narrow == integer ? std::to_chars(scratch.bytes, last, narrow).ptr
                                            : std::to_chars(scratch.bytes, last, integer).ptr;
  return {scratch.bytes, static_cast<size_t>(end - scratch.bytes)};
}

bool Listpack::Batch::add(std::string_view text, size_t bytes_max) {
  const Encoded element(text);
  const size_t used = used_ + element.whole_bytes();
  if (used > std::min(bytes_max, bytes_.size())) return false;
  element.write(bytes_.data() + used_);
  used_ = static_cast<uint32_t>(used);
  ++size_;
  return true;
}

void* Listpack::make() {
  auto* data = static_cast<uint8_t*>(allocate_packed(kHeaderBytes + 1));
  store<uint32_t>(data, kHeaderBytes + 1);
  store<uint16_t>(data + 4, 0);
  data[kHeaderBytes] = kTerminator;
  return data;
}

void* Listpack::make(std::string_view bytes) { return is_listpack(bytes) ? copy_packed(bytes) : nullptr; }

std::optional<const Listpack> Listpack::view(std::string_view bytes) {
  if (!is_listpack(bytes)) return std::nullopt;
  return Listpack(const_cast<char*>(bytes.data()));
}

void* Listpack::make_sharing(std::string_view bytes) {
  const std::optional<const Listpack> source = view(bytes);
  if (!source) return nullptr;
  bool any_long = false;
  for (Position at = source->first(); is_long_text(bytes.size()) && at != kEnd; at = source->next(at)) {
    any_long = any_long || is_long_text(source->get(at).text.size());
  }
  if (!any_long) return copy_packed(bytes);
  Listpack made(make());
  for (Position at = source->first(); at != kEnd; at = source->next(at)) {
    const Element element = source->get(at);
    element.is_integer ? made.append_integer(element.integer) : made.append_or_share(element.text);
  }
  return made.data();
}

bool Listpack::shares() const { return (load<uint32_t>(data_) & kSharesBit) != 0; }

uint32_t Listpack::stored_bytes() const { return load<uint32_t>(data_) & ~kSharesBit; }

template <class Visit>
void Listpack::for_each_share(Position from, Position end, Visit&& visit) const {
  for (Position at = from; at < end && data_[at] != kTerminator; at += whole_bytes(data_ + at)) {
    if (data_[at] == kSharedText) visit(reinterpret_cast<char*>(data_ + at + 1));
  }
}

[[gnu::noinline]] void Listpack::release_shares(Position from, Position end) {
  for_each_share(from, end, release_long_text);
  bool others = false;
  const auto note = [&others](const char*) { others = true; };
  for_each_share(kHeaderBytes, from, note);
  for_each_share(end, stored_bytes(), note);
  if (!others) store<uint32_t>(data_, stored_bytes());
}

void Listpack::free(void* data) {
  if (const Listpack pack(data); data != nullptr && pack.shares()) {
    pack.for_each_share(kHeaderBytes, pack.stored_bytes(), release_long_text);
  }
  std::free(data);
}

void* Listpack::copy() const {
  const Listpack copied(copy_packed({reinterpret_cast<const char*>(data_), stored_bytes()}));
  if (shares()) {
    copied.for_each_share(kHeaderBytes, stored_bytes(), [](char* at) { store_long_text(at, stored_long_text(at)); });
  }
  return copied.data();
}

std::string_view Listpack::bytes() const {
  ASSERT(!shares(), "a listpack with shared texts is written by write_to()");
  return {reinterpret_cast<const char*>(data_), stored_bytes()};
}

void Listpack::write_to(Rope& out) const {
  if (!shares()) return out.append(bytes());
  const auto append = [&out](const uint8_t* at, size_t size) { out.append({reinterpret_cast<const char*>(at), size}); };
  out.writer()(total_bytes(), load<uint16_t>(data_ + 4));
  for (Position at = first(); at != kEnd; at = next(at)) {
    if (data_[at] != kSharedText) {
      append(data_ + at, whole_bytes(data_ + at));
      continue;
    }
    const Encoded element(get(at).text);
    uint8_t around[9];
    append(around, static_cast<size_t>(element.write_start(around) - around));
    out.append(element.text);
    write_size(around, element.size());
    append(around, size_bytes(element.size()));
  }
  out.writer()(kTerminator);
}

uint32_t Listpack::total_bytes() const { return shares() ? total_bytes_with_shares() : load<uint32_t>(data_); }

// The functions for shared texts are not inlined, so that the usual listpack does not pay for their registers.
[[gnu::noinline]] uint32_t Listpack::total_bytes_with_shares() const {
  size_t total = stored_bytes();
  for_each_share(kHeaderBytes, stored_bytes(), [&total](const char* at) {
    total += element_bytes(stored_long_text(at)) - kSharedStartBytes - size_bytes(kSharedStartBytes);
  });
  return static_cast<uint32_t>(total);
}

uint64_t Listpack::memory_bytes() const {
  return shares() ? memory_bytes_with_shares() : allocated_bytes(stored_bytes());
}

[[gnu::noinline]] uint64_t Listpack::memory_bytes_with_shares() const {
  uint64_t bytes = allocated_bytes(stored_bytes());
  for_each_share(kHeaderBytes, stored_bytes(), [&bytes](const char* at) { bytes += stored_long_text(at).size(); });
  return bytes;
}

uint32_t Listpack::size() const {
  const uint16_t count = load<uint16_t>(data_ + 4);
  if (count != kUnknownCount) return count;
  uint32_t counted = 0;
  for (Position at = first(); at != kEnd; at = next(at)) ++counted;
  if (counted < kUnknownCount) store<uint16_t>(data_ + 4, static_cast<uint16_t>(counted));
  return counted;
}

void Listpack::set_size(int64_t change) {
  const uint16_t count = load<uint16_t>(data_ + 4);
  if (count == kUnknownCount) return;
  store<uint16_t>(data_ + 4, static_cast<uint16_t>(std::min<int64_t>(count + change, kUnknownCount)));
}

Listpack::Position Listpack::last() const {
  const uint32_t end = stored_bytes() - 1;
  return end == kHeaderBytes ? kEnd : previous(end);
}

Listpack::Position Listpack::previous(Position at) const {
  if (at == kHeaderBytes) return kEnd;
  uint32_t size = 0;
  for (uint32_t i = 1, shift = 0;; ++i, shift += 7) {
    const uint8_t byte = data_[at - i];
    size |= static_cast<uint32_t>(byte & 0x7f) << shift;
    if ((byte & 0x80) == 0) return at - i - size;
  }
}

Listpack::Position Listpack::at(int64_t index) const {
  bool backwards = index < 0;
  const uint16_t count = load<uint16_t>(data_ + 4);
  if (count != kUnknownCount) {
    if (backwards ? -index > count : index >= count) return kEnd;
    if ((backwards ? -index : index) > count / 2) {  // the other end is nearer
      index += backwards ? count : -count;
      backwards = !backwards;
    }
  }
  Position at = backwards ? last() : first();
  for (int64_t left = backwards ? -index - 1 : index; left > 0 && at != kEnd; --left) {
    at = backwards ? previous(at) : next(at);
  }
  return at;
}

[[gnu::flatten]] Listpack::Position Listpack::find(std::string_view text, Position from, uint32_t step) const {
  const Encoded wanted(text);
  while (from != kEnd && !wanted.is_at(data_ + from)) {
    for (uint32_t i = 0; i < step && from != kEnd; ++i) from = next(from);
  }
  return from;
}

size_t Listpack::element_bytes(std::string_view text) { return Encoded(text).whole_bytes(); }

[[gnu::noinline]] void Listpack::resize_gap(Position at, size_t removed, size_t added) {
  if (removed > 0 && shares()) release_shares(at, static_cast<Position>(at + removed));
  const size_t old_total = stored_bytes();
  const size_t total = old_total - removed + added;
  ASSERT(total <= kBytesMax, "values in listpacks are small");
  const auto move = [&] { std::memmove(data_ + at + added, data_ + at + removed, old_total - at - removed); };
  if (total < old_total) move();
  data_ = static_cast<uint8_t*>(resize_packed(data_, old_total, total));
  if (total > old_total) move();
  store<uint32_t>(data_, static_cast<uint32_t>(total) | (load<uint32_t>(data_) & kSharesBit));
}

void Listpack::write(Position at, size_t removed, const Encoded& element) {
  const size_t added = element.whole_bytes();
  if (added != removed || shares()) resize_gap(at, removed, added);
  element.write(data_ + at);
}

[[gnu::flatten]] Listpack::Position Listpack::insert(Position before, std::string_view text) {
  const Position at = before == kEnd ? stored_bytes() - 1 : before;
  write(at, 0, Encoded(text));
  set_size(1);
  return at;
}

Listpack::Position Listpack::insert(Position before, const Batch& batch) {
  const Position at = before == kEnd ? stored_bytes() - 1 : before;
  resize_gap(at, 0, batch.used_);
  std::memcpy(data_ + at, batch.bytes_.data(), batch.used_);
  set_size(batch.size_);
  return element_or_end(at + batch.used_);
}

Listpack::Position Listpack::insert_shared(Position before, std::string_view text) {
  Encoded pointer;
  pointer.start(kSharedText, 0, sizeof(void*));
  store_long_text(reinterpret_cast<char*>(&pointer.rest), text);
  const Position at = before == kEnd ? stored_bytes() - 1 : before;
  write(at, 0, pointer);
  store<uint32_t>(data_, stored_bytes() | kSharesBit);
  set_size(1);
  return at;
}

[[gnu::flatten]] void Listpack::append_integer(int64_t value) {
  write(stored_bytes() - 1, 0, Encoded(value));
  set_size(1);
}

[[gnu::flatten]] Listpack::Position Listpack::replace(Position at, std::string_view text) {
  write(at, whole_bytes(data_ + at), Encoded(text));
  return at;
}

Listpack::Position Listpack::replace_by_integer(Position at, int64_t value) {
  write(at, whole_bytes(data_ + at), Encoded(value));
  return at;
}

Listpack::Position Listpack::erase(Position at, uint32_t count) {
  Position behind = at;
  for (uint32_t i = 0; i < count; ++i) behind += whole_bytes(data_ + behind);
  resize_gap(at, behind - at, 0);
  set_size(-static_cast<int64_t>(count));
  return element_or_end(at);
}

void* Listpack::split(Position at, uint32_t count) {
  ASSERT(!shares(), "a shared text has a block of its own");
  const uint32_t moved = stored_bytes() - at;  // with the terminator
  auto* data = static_cast<uint8_t*>(allocate_packed(kHeaderBytes + moved));
  store<uint32_t>(data, kHeaderBytes + moved);
  store<uint16_t>(data + 4, static_cast<uint16_t>(std::min<uint32_t>(count, kUnknownCount)));
  std::memcpy(data + kHeaderBytes, data_ + at, moved);
  resize_gap(at, moved - 1, 0);
  set_size(-static_cast<int64_t>(count));
  return data;
}

void Listpack::join(const Listpack& other) {
  ASSERT(!shares() && !other.shares(), "a shared text has a block of its own");
  const uint32_t added = other.stored_bytes() - kHeaderBytes - 1;
  const Position at = stored_bytes() - 1;
  resize_gap(at, 0, added);
  std::memcpy(data_ + at, other.data_ + kHeaderBytes, added);
  const uint16_t of_other = load<uint16_t>(other.data_ + 4);
  of_other == kUnknownCount ? store<uint16_t>(data_ + 4, kUnknownCount) : set_size(of_other);
}

}  // namespace chainring::engine
