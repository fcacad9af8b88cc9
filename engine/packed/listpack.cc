#include "engine/packed/listpack.h"

#include <charconv>
#include <cstdlib>
#include <cstring>

#include "base/check.h"
#include "base/text.h"
#include "engine/allocated_bytes.h"
#include "engine/packed/packed_memory.h"

namespace chainring::engine {
namespace {

constexpr uint32_t kHeaderBytes = 6;
constexpr uint8_t kTerminator = 0xff;
constexpr uint16_t kUnknownCount = UINT16_MAX;
constexpr size_t kIntegerTextMax = 20;
constexpr size_t kBytesMax = size_t{1} << 30;

// The first byte tells an element's kind. Of some kinds it has a part of the length or of the integer too.
constexpr uint8_t kText32 = 0xf0, kInteger16 = 0xf1, kInteger24 = 0xf2, kInteger32 = 0xf3, kInteger64 = 0xf4;
// These two exist only in memory: an element that is a pointer to a long text, and the bit in the header's total bytes
// that says that there is such an element.
constexpr uint8_t kSharedText = 0xf5;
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

// How an element begins: its kind with the length of its text, or the whole integer.
struct Start {
  uint8_t bytes[9];
  uint8_t size = 0;
  void add(uint64_t value, int count) {
    for (int i = 0; i < count; ++i) bytes[size++] = static_cast<uint8_t>(value >> (8 * i));
  }
  // A start has mostly one byte, for which a loop costs less than a call of memcmp().
  [[nodiscard]] bool is_at(const uint8_t* element) const {
    for (uint8_t i = 0; i < size; ++i) {
      if (element[i] != bytes[i]) return false;
    }
    return true;
  }
};

Start start_of_integer(int64_t value) {
  Start start;
  const auto bits = static_cast<uint64_t>(value);
  if (value >= 0 && value < 128) {
    start.add(bits, 1);
  } else if (value >= -4096 && value < 4096) {
    start.add(0xc0 | ((bits >> 8) & 0x1f), 1);
    start.add(bits, 1);
  } else if (value == static_cast<int16_t>(value)) {
    start.add(kInteger16, 1);
    start.add(bits, 2);
  } else if (value >= -(1 << 23) && value < (1 << 23)) {
    start.add(kInteger24, 1);
    start.add(bits, 3);
  } else if (value == static_cast<int32_t>(value)) {
    start.add(kInteger32, 1);
    start.add(bits, 4);
  } else {
    start.add(kInteger64, 1);
    start.add(bits, 8);
  }
  return start;
}

inline Start start_of_text(size_t size) {
  Start start;
  if (size < 64) {
    start.add(0x80 | size, 1);
  } else if (size < 4096) {
    start.add(0xe0 | size >> 8, 1);
    start.add(size, 1);
  } else {
    start.add(kText32, 1);
    start.add(size, 4);
  }
  return start;
}

// An element to be written: its start, and the text behind it unless it is an integer.
struct Encoded {
  explicit Encoded(int64_t value) : start(start_of_integer(value)) {}
  explicit Encoded(std::string_view value) {
    if (value.size() <= kIntegerTextMax) {
      if (const auto integer = parse_int(value)) {
        start = start_of_integer(*integer);
        return;
      }
    }
    start = start_of_text(value.size());
    text = value;
  }
  [[nodiscard]] size_t size() const { return start.size + text.size(); }
  [[nodiscard]] std::string_view start_bytes() const {
    return {reinterpret_cast<const char*>(start.bytes), start.size};
  }
  Start start;
  std::string_view text;
};

// The size of an element stands behind it, seven bits a byte, so that it can be read from behind.
constexpr uint32_t size_bytes(size_t size) {
  return size < 128 ? 1 : size < 16383 ? 2 : size < 2097151 ? 3 : size < 268435455 ? 4 : 5;
}
void write_size(uint8_t* at, size_t size) {
  const uint32_t count = size_bytes(size);
  for (uint32_t i = 0; i < count; ++i) {
    const auto bits = static_cast<uint8_t>(size >> (7 * (count - 1 - i)) & 0x7f);
    at[i] = i == 0 ? bits : bits | 0x80;
  }
}

// The bytes of the start and of the text, without the size behind them. 0 when the first byte begins no element.
struct Extent {
  uint32_t start = 0;
  uint64_t text = 0;
};
Extent extent_of_other(const uint8_t* at) {
  const uint8_t first = *at;
  if (first < 0xe0) return {2, 0};
  if (first < 0xf0) return {2, (first & 0x0fu) << 8 | at[1]};
  switch (first) {
    case kText32:
      return {5, load<uint32_t>(at + 1)};
    case kInteger16:
      return {3, 0};
    case kInteger24:
      return {4, 0};
    case kInteger32:
      return {5, 0};
    case kInteger64:
      return {9, 0};
    case kSharedText:
      return {kSharedStartBytes, 0};
    default:
      return {};
  }
}

inline Extent extent_of(const uint8_t* at) {
  const uint8_t first = *at;
  if (first < 0x80) return {1, 0};
  if (first < 0xc0) return {1, first & 0x3fu};
  return extent_of_other(at);  // than a small integer or a short text
}

// Of an element with the size behind it.
uint32_t whole_bytes(const uint8_t* at) {
  const Extent extent = extent_of(at);
  const auto size = static_cast<uint32_t>(extent.start + extent.text);
  return size + size_bytes(size);
}

int64_t integer_at(const uint8_t* at) {
  const uint8_t first = *at;
  if (first < 0x80) return first;
  if (first < 0xe0) {
    const int64_t value = (first & 0x1f) << 8 | at[1];
    return value < 4096 ? value : value - 8192;
  }
  switch (first) {
    case kInteger16:
      return load<int16_t>(at + 1);
    case kInteger24:
      return static_cast<int32_t>(static_cast<uint32_t>(at[1]) << 8 | static_cast<uint32_t>(at[2]) << 16 |
                                  static_cast<uint32_t>(at[3]) << 24) >>
             8;
    case kInteger32:
      return load<int32_t>(at + 1);
    default:
      return load<int64_t>(at + 1);
  }
}

constexpr bool is_text(uint8_t first) { return (first & 0xc0) == 0x80 || (first & 0xf0) == 0xe0 || first == kText32; }

// Whether bytes from elsewhere are a listpack, with every element in its place.
bool is_listpack(std::string_view bytes) {
  if (bytes.size() < kHeaderBytes + 1 || bytes.size() > kBytesMax) return false;
  const auto* data = reinterpret_cast<const uint8_t*>(bytes.data());
  if (load<uint32_t>(data) != bytes.size() || data[bytes.size() - 1] != kTerminator) return false;
  uint64_t count = 0;
  size_t at = kHeaderBytes;
  constexpr size_t kStartMax = 9;
  while (at < bytes.size() - 1) {
    uint8_t start[kStartMax] = {};
    std::memcpy(start, data + at, std::min(kStartMax, bytes.size() - at));
    const Extent extent = extent_of(start);
    const uint64_t size = extent.start + extent.text;
    if (start[0] == kSharedText) return false;
    if (extent.start == 0 || size + size_bytes(size) > bytes.size() - 1 - at) return false;
    uint8_t expected[5];
    write_size(expected, size);
    if (std::memcmp(expected, data + at + size, size_bytes(size)) != 0) return false;
    at += size + size_bytes(size);
    ++count;
  }
  const uint16_t said = load<uint16_t>(data + 4);
  return at == bytes.size() - 1 && (said == kUnknownCount || said == count);
}

}  // namespace

std::string_view Listpack::Element::as_text(IntegerText& scratch) const {
  if (!is_integer) return text;
  const auto end = std::to_chars(scratch.bytes, scratch.bytes + sizeof scratch.bytes, integer).ptr;
  return {scratch.bytes, static_cast<size_t>(end - scratch.bytes)};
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
    out.append(element.start_bytes());
    out.append(element.text);
    uint8_t size[5];
    write_size(size, element.size());
    append(size, size_bytes(element.size()));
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

Listpack::Position Listpack::first() const { return data_[kHeaderBytes] == kTerminator ? kEnd : kHeaderBytes; }

Listpack::Position Listpack::last() const {
  const uint32_t end = stored_bytes() - 1;
  return end == kHeaderBytes ? kEnd : previous(end);
}

Listpack::Position Listpack::next(Position at) const {
  const Extent extent = extent_of(data_ + at);
  const auto size = static_cast<uint32_t>(extent.start + extent.text);
  const Position behind = at + size + size_bytes(size);
  return data_[behind] == kTerminator ? kEnd : behind;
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

Listpack::Element Listpack::get(Position at) const {
  const uint8_t* data = data_ + at;
  if (!is_text(*data)) {
    if (*data < 0x80) return {true, *data, {}};  // the commonest integers need no call
    if (*data == kSharedText) return {false, 0, stored_long_text(reinterpret_cast<const char*>(data + 1))};
    return {true, integer_at(data), {}};
  }
  const Extent extent = extent_of(data);
  return {false, 0, {reinterpret_cast<const char*>(data) + extent.start, extent.text}};
}

[[gnu::flatten]] Listpack::Position Listpack::find(std::string_view text, Position from, uint32_t step) const {
  const Encoded wanted(text);
  uint32_t skip = 0;
  while (from != kEnd) {
    const Extent extent = extent_of(data_ + from);
    const auto size = static_cast<uint32_t>(extent.start + extent.text);
    if (skip == 0) {
      const bool equal = size == wanted.size() && wanted.start.is_at(data_ + from) &&
                         (wanted.text.empty() ||
                          std::memcmp(data_ + from + extent.start, wanted.text.data(), wanted.text.size()) == 0);
      if (equal) return from;
      skip = step;
    }
    --skip;
    from += size + size_bytes(size);
    if (data_[from] == kTerminator) return kEnd;
  }
  return kEnd;
}

size_t Listpack::element_bytes(std::string_view text) {
  const size_t size = Encoded(text).size();
  return size + size_bytes(size);
}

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

void Listpack::write(Position at, size_t removed, std::string_view start, std::string_view text) {
  const size_t size = start.size() + text.size();
  const size_t added = size + size_bytes(size);
  if (added != removed || shares()) resize_gap(at, removed, added);
  std::memcpy(data_ + at, start.data(), start.size());
  if (!text.empty()) std::memcpy(data_ + at + start.size(), text.data(), text.size());
  write_size(data_ + at + size, size);
}

Listpack::Position Listpack::insert(Position before, std::string_view text) {
  const Encoded element(text);
  const Position at = before == kEnd ? stored_bytes() - 1 : before;
  write(at, 0, element.start_bytes(), element.text);
  set_size(1);
  return at;
}

Listpack::Position Listpack::insert_shared(Position before, std::string_view text) {
  char start[kSharedStartBytes] = {static_cast<char>(kSharedText)};
  store_long_text(start + 1, text);
  const Position at = before == kEnd ? stored_bytes() - 1 : before;
  write(at, 0, {start, sizeof start}, {});
  store<uint32_t>(data_, stored_bytes() | kSharesBit);
  set_size(1);
  return at;
}

void Listpack::append_integer(int64_t value) {
  write(stored_bytes() - 1, 0, Encoded(value).start_bytes(), {});
  set_size(1);
}

[[gnu::flatten]] Listpack::Position Listpack::replace(Position at, std::string_view text) {
  const Encoded element(text);
  write(at, whole_bytes(data_ + at), element.start_bytes(), element.text);
  return at;
}

Listpack::Position Listpack::replace_by_integer(Position at, int64_t value) {
  write(at, whole_bytes(data_ + at), Encoded(value).start_bytes(), {});
  return at;
}

Listpack::Position Listpack::erase(Position at, uint32_t count) {
  Position behind = at;
  for (uint32_t i = 0; i < count; ++i) {
    const Extent extent = extent_of(data_ + behind);
    const auto size = static_cast<uint32_t>(extent.start + extent.text);
    behind += size + size_bytes(size);
  }
  resize_gap(at, behind - at, 0);
  set_size(-static_cast<int64_t>(count));
  return data_[at] == kTerminator ? kEnd : at;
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
