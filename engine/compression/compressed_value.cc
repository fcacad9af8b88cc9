#include "engine/compression/compressed_value.h"

#include <cstdlib>
#include <cstring>
#include <new>

#include "base/check.h"
#include "engine/allocated_bytes.h"

namespace chainring::engine {
namespace {

void* allocate_rounded(size_t bytes) {
  void* const memory = std::malloc(allocated_bytes(bytes));
  if (memory == nullptr) throw std::bad_alloc();
  return memory;
}

}  // namespace

CompressedValue* CompressedValue::make(Dictionary& dictionary, std::string_view compressed, size_t plain_bytes,
                                       uint64_t elements) {
  ASSERT(compressed.size() < plain_bytes && plain_bytes <= kCompressedPieceBytes, "the sizes fit into 16 bits");
  auto* const value = new (allocate_rounded(sizeof(CompressedValue) + compressed.size())) CompressedValue;
  dictionary.retain(plain_bytes - compressed.size());
  value->dictionary_ = &dictionary;
  value->plain_bytes_ = static_cast<uint16_t>(plain_bytes);
  value->compressed_bytes_ = static_cast<uint16_t>(compressed.size());
  value->elements_ = static_cast<uint16_t>(elements);
  std::memcpy(static_cast<void*>(value + 1), compressed.data(), compressed.size());
  return value;
}

void CompressedValue::destroy(CompressedValue* value) {
  value->dictionary_->release(size_t{value->plain_bytes_} - value->compressed_bytes_);
  std::free(value);
}

// A listpack is one allocation of this rounded size (engine/packed/packed_memory.h).
Value CompressedValue::expanded() const {
  void* const listpack = allocate_rounded(plain_bytes_);
  dictionary_->decompress(bytes(), static_cast<char*>(listpack), plain_bytes_);
  return {Encoding::listpack, listpack};
}

uint64_t CompressedValue::memory_bytes() const { return allocated_bytes(sizeof(CompressedValue) + compressed_bytes_); }

PlainValue::PlainValue(Value stored)
    : is_copy_(stored.encoding == Encoding::compressed_listpack),
      value_(is_copy_ ? static_cast<const CompressedValue*>(stored.data)->expanded() : stored) {}

PlainValue::~PlainValue() {
  if (is_copy_) std::free(value_.data);
}

}  // namespace chainring::engine
