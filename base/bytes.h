// Binary encoding and decoding of wire frames, disk records and snapshots. docs/wire.md describes the format.
//
// Fixed-width integers are little-endian. Counts and lengths are LEB128 varints. To make a struct serializable, list
// its fields in a member function. They are encoded and decoded in that order:
//   void fields(auto& a) { a(x, y, z); }
//
// A field that a later wire version has added is listed as `if (a.version() >= 35) a(w);`. Only a VersionedWriter and a
// VersionedReader have version(), so the compiler finds each place that handles such a struct without a version.
//
// Decoding is safe on untrusted input. Once a read runs past the end, failed() stays true and all further reads return
// zeros and empty views, so the caller can check once at the end. A forged count cannot cause a huge allocation,
// because counts are checked against the bytes that remain.
//
// Thread-safety: none; use each object from one thread.
#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>
#include "base/release.h"

namespace chainring {

static_assert(std::endian::native == std::endian::little, "integers are copied as they lie in memory");

// Whether these fields are encoded as the bytes that they have in memory. A message of such fields, like the header of
// a request or a record, is then written by one append and read after one check of its length.
template <class... T>
concept PlainNumbers =
    sizeof...(T) > 0 && (((std::is_integral_v<T> && !std::is_same_v<T, bool>) || std::is_enum_v<T>) && ...);

class ByteWriter {
 public:
  static constexpr bool kReads = false;
  explicit ByteWriter(std::string& out) : out_(out) {}

  void operator()(const auto&... values) { put_all<ByteWriter>(values...); }

  [[gnu::flatten]] void varint(uint64_t value) {
    while (value >= 0x80) {
      out_.push_back(static_cast<char>(value | 0x80));
      value >>= 7;
    }
    out_.push_back(static_cast<char>(value));
  }
  void raw(std::string_view bytes) { out_.append(bytes); }

 protected:
  // `Self` is the type of this object, which is the archive that fields() gets.
  template <class Self, class... T>
  [[gnu::always_inline]] void put_all(const T&... values) {
    if constexpr (PlainNumbers<T...>) {
      char bytes[(sizeof(T) + ...)];
      size_t size = 0;
      ((std::memcpy(bytes + size, &values, sizeof(T)), size += sizeof(T)), ...);
      out_.append(bytes, size);
    } else {
      (put<Self>(values), ...);
    }
  }

 private:
  template <class Self, class T>
  void put(const T& value) {
    if constexpr (std::is_same_v<T, bool>) {
      out_.push_back(value ? '\1' : '\0');
    } else if constexpr (std::is_enum_v<T>) {
      put<Self>(static_cast<std::underlying_type_t<T>>(value));
    } else if constexpr (std::is_integral_v<T> && sizeof(T) == 1) {
      out_.push_back(static_cast<char>(value));
    } else if constexpr (std::is_integral_v<T>) {
      out_.append(reinterpret_cast<const char*>(&value), sizeof(T));
    } else {
      const_cast<T&>(value).fields(static_cast<Self&>(*this));  // this archive only reads the fields
    }
  }
  template <class Self>
  void put(const std::string& text) {
    put<Self>(std::string_view(text));
  }
  template <class Self>
  void put(const std::string_view& text) {
    varint(text.size());
    raw(text);
  }
  template <class Self, class T>
  void put(const std::vector<T>& items) {
    varint(items.size());
    for (const T& item : items) put<Self>(item);
  }
  template <class Self, class T>
  void put(const std::optional<T>& item) {
    put<Self>(item.has_value());
    if (item) put<Self>(*item);
  }

  std::string& out_;
};

class ByteReader {
 public:
  static constexpr bool kReads = true;
  explicit ByteReader(std::string_view in) : in_(in) {}

  void operator()(auto&... values) { get_all<ByteReader>(values...); }

  [[nodiscard]] bool failed() const { return failed_; }
  // Whether all input was read without an overrun. A complete message must end in this state.
  [[nodiscard]] bool complete() const { return !failed_ && in_.empty(); }
  [[nodiscard]] std::string_view rest() const { return in_; }

  uint64_t varint() {
    if (in_.empty() || static_cast<uint8_t>(in_.front()) >= 0x80) return long_varint();
    const auto value = static_cast<uint8_t>(in_.front());
    in_.remove_prefix(1);
    return value;
  }
  // Lifetime of the view: that of the bytes given to the constructor.
  std::string_view raw(uint64_t size) {
    if (size > in_.size()) {
      fail();
      return {};
    }
    const std::string_view bytes(in_.data(), size);  // NOLINT(*-stringview-data-usage): the size is given
    in_.remove_prefix(size);
    return bytes;
  }
  void fail() {
    failed_ = true;
    in_ = {};
  }

 protected:
  template <class Self, class... T>
  [[gnu::always_inline]] void get_all(T&... values) {
    if constexpr (PlainNumbers<T...>) {
      if (in_.size() >= (sizeof(T) + ...)) {
        const char* bytes = in_.data();
        in_.remove_prefix((sizeof(T) + ...));
        ((std::memcpy(&values, bytes, sizeof(T)), bytes += sizeof(T)), ...);
        return;
      }
      fail();
      ((values = T()), ...);
    } else {
      (get<Self>(values), ...);
    }
  }

 private:
  [[gnu::noinline]] uint64_t long_varint() {
    uint64_t value = 0;
    for (int shift = 0; shift < 64; shift += 7) {
      if (in_.empty()) break;
      const auto byte = static_cast<uint8_t>(in_.front());
      in_.remove_prefix(1);
      value |= static_cast<uint64_t>(byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    fail();
    return 0;
  }
  template <class Self, class T>
  void get(T& value) {
    if constexpr (std::is_same_v<T, bool>) {
      uint8_t byte = 0;
      get<Self>(byte);
      if (byte > 1) fail();
      value = byte == 1;
    } else if constexpr (std::is_enum_v<T>) {
      std::underlying_type_t<T> number{};
      get<Self>(number);
      value = static_cast<T>(number);  // the receiver decides what to do with an unknown number
    } else if constexpr (std::is_integral_v<T>) {
      const std::string_view bytes = raw(sizeof(T));
      value = 0;
      if (!bytes.empty()) std::memcpy(&value, bytes.data(), sizeof(T));  // NOLINT(*-stringview-data-usage)
    } else {
      value.fields(static_cast<Self&>(*this));
    }
  }
  template <class Self>
  void get(std::string& text) {
    std::string_view view;
    get<Self>(view);
    text.assign(view);
  }
  template <class Self>
  void get(std::string_view& text) {
    text = raw(varint());
  }
  template <class Self, class T>
  void get(std::vector<T>& items) {
    const uint64_t count = varint();
    items.clear();
    if (count != 0) get_items<Self>(items, count);
  }
  template <class Self, class T>
  [[gnu::noinline]] void get_items(std::vector<T>& items, uint64_t count) {
    if (count > in_.size()) return fail();  // every element takes at least one byte
    items.reserve(count < 1024 ? count : 1024);
    for (uint64_t i = 0; i < count && !failed_; ++i) get<Self>(items.emplace_back());
  }
  template <class Self, class T>
  void get(std::optional<T>& item) {
    bool present = false;
    get<Self>(present);
    item.reset();
    if (present) get<Self>(item.emplace());
  }

  std::string_view in_;
  bool failed_ = false;
};

class VersionedWriter : public ByteWriter {
 public:
  VersionedWriter(std::string& out, WireVersion version) : ByteWriter(out), version_(version) {}
  void operator()(const auto&... values) { put_all<VersionedWriter>(values...); }
  [[nodiscard]] WireVersion version() const { return version_; }

 private:
  WireVersion version_;
};

class VersionedReader : public ByteReader {
 public:
  VersionedReader(std::string_view in, WireVersion version) : ByteReader(in), version_(version) {}
  void operator()(auto&... values) { get_all<VersionedReader>(values...); }
  [[nodiscard]] WireVersion version() const { return version_; }

 private:
  WireVersion version_;
};

// For fields(): a number that is encoded as a varint. An archive that only visits the fields sees an ordinary number.
template <class Archive>
void varint_field(Archive& a, uint64_t& number) {
  if constexpr (std::is_base_of_v<ByteReader, Archive>) {
    number = a.varint();
  } else if constexpr (std::is_base_of_v<ByteWriter, Archive>) {
    a.varint(number);
  } else {
    a(number);
  }
}

// The same for a list of numbers.
template <class Archive>
void varint_field(Archive& a, std::vector<uint64_t>& numbers) {
  if constexpr (std::is_base_of_v<ByteReader, Archive>) {
    const uint64_t count = a.varint();
    if (count > a.rest().size()) return a.fail();
    numbers.resize(count);
  } else if constexpr (std::is_base_of_v<ByteWriter, Archive>) {
    a.varint(numbers.size());
  } else {
    return a(numbers);
  }
  for (uint64_t& number : numbers) varint_field(a, number);
}

// The bytes of one struct with fields().
template <class T>
[[nodiscard]] std::string encode(const T& value) {
  std::string out;
  ByteWriter writer(out);
  writer(value);
  return out;
}

// Decodes exactly one T from all of `bytes`; nullopt when they are cut short, too long or malformed.
// Views inside T point into `bytes`.
template <class T>
[[nodiscard]] std::optional<T> decode(std::string_view bytes) {
  std::optional<T> value(std::in_place);
  ByteReader reader(bytes);
  reader(*value);
  if (!reader.complete()) value.reset();
  return value;
}

// The same two in a wire version. The bytes do not name it, so whoever keeps them has to keep the version too.
[[nodiscard]] std::string encode(const auto& value, WireVersion version) {
  std::string out;
  VersionedWriter{out, version}(value);
  return out;
}

template <class T>
[[nodiscard]] std::optional<T> decode(std::string_view bytes, WireVersion version) {
  std::optional<T> value(std::in_place);
  VersionedReader reader(bytes, version);
  reader(*value);
  if (!reader.complete()) value.reset();
  return value;
}

}  // namespace chainring
