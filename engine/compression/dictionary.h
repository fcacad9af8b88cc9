// What many strings have in common, such as the names in JSON documents. Short strings can be compressed only by it: a
// document of 200 bytes repeats little of itself.
//
// Ownership: counted. Whoever made it holds it until release(), and so does each compressed string. Thread-safety: none
// for one dictionary; different ones may be used by different threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

struct ZSTD_CDict_s;
struct ZSTD_DDict_s;

namespace chainring::engine {

inline constexpr size_t kCompressedTextMax = UINT16_MAX;  // it takes some tenths of a millisecond

class Dictionary {
 public:
  // Learns from these texts, which stand one after the other. It may consist of the first half of them. nullptr: they
  // are too few, or have nothing in common.
  // That takes half a millisecond for 48 KiB.
  [[nodiscard]] static Dictionary* make(std::string_view texts, std::span<const size_t> sizes);
  Dictionary(const Dictionary&) = delete;
  Dictionary& operator=(const Dictionary&) = delete;

  void retain() { ++holders_; }
  void release() {
    if (--holders_ == 0) delete this;
  }
  // Like release(), when nothing will be compressed with it any more.
  void retire();

  // Writes what the text becomes to `to`; its size may be greater than the text's. REQUIRES: text.size() <=
  // kCompressedTextMax.
  void compress(std::string_view text, std::string& to) const;
  // REQUIRES: `compressed` was made by compress() of this dictionary from a text of `size` bytes.
  void decompress(std::string_view compressed, char* to, size_t size) const;
  [[nodiscard]] size_t memory_bytes() const { return memory_bytes_; }  // until retire()

 private:
  explicit Dictionary(std::string_view content);
  ~Dictionary();

  ZSTD_CDict_s* for_compressing_;
  ZSTD_DDict_s* for_decompressing_;
  size_t memory_bytes_;
  uint64_t holders_ = 1;
};

}  // namespace chainring::engine
