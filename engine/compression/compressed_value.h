// A small hash or list whose listpack is compressed (Encoding::compressed_listpack).
//
// Commands never see this form, because Call::find() expands the value first. Code that only passes values on, such as
// a save or an export, reads them through a PlainValue and leaves them compressed.
//
// Thread-safety: none. Ownership: the entry owns the value, and the value holds its dictionary.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/compression/dictionary.h"
#include "engine/value.h"

namespace chainring::engine {

// The compressed bytes follow this header in the same allocation.
class CompressedValue {
 public:
  // REQUIRES: `compressed` is what the dictionary made of a listpack of `plain_bytes`, and is shorter.
  [[nodiscard]] static CompressedValue* make(Dictionary& dictionary, std::string_view compressed, size_t plain_bytes,
                                             uint64_t elements);
  [[nodiscard]] CompressedValue* copy() const { return make(*dictionary_, bytes(), plain_bytes_, elements_); }
  static void destroy(CompressedValue* value);

  // Returns a new listpack, which the caller owns.
  [[nodiscard]] Value expanded() const;
  [[nodiscard]] uint64_t elements() const { return elements_; }
  [[nodiscard]] uint64_t memory_bytes() const;
  [[nodiscard]] size_t listpack_bytes() const { return plain_bytes_; }
  [[nodiscard]] CompressedText text() const { return {dictionary_, bytes(), plain_bytes_}; }

 private:
  [[nodiscard]] std::string_view bytes() const { return {reinterpret_cast<const char*>(this + 1), compressed_bytes_}; }

  Dictionary* dictionary_;
  uint16_t plain_bytes_;
  uint16_t compressed_bytes_;
  uint16_t elements_;
};

// A stored value in a form that its TypeOps can read. Lifetime: until the stored value changes.
class PlainValue {
 public:
  explicit PlainValue(Value stored);
  ~PlainValue();
  PlainValue(const PlainValue&) = delete;
  PlainValue& operator=(const PlainValue&) = delete;

  [[nodiscard]] const Value& get() const { return value_; }

 private:
  const bool is_copy_;
  const Value value_;
};

}  // namespace chainring::engine
