// Compresses strings of a full cache, so that it holds more of them: a dictionary learns what they have in common.
//
// It learns by itself: first from some of the strings that it is asked to compress, and again each time when it has
// compressed very many, since what is stored changes. Where strings cannot be made smaller it soon hardly tries.
//
// Deterministic. Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/compression/dictionary.h"

namespace chainring::engine {

class Compressor {
 public:
  Compressor() = default;
  ~Compressor();
  Compressor(const Compressor&) = delete;
  Compressor& operator=(const Compressor&) = delete;

  // What dictionary() makes of the text. Empty: the text stays as it is, since that would save hardly any memory, or
  // there is no dictionary yet. `bytes_now` is what the text takes with all around it, and `bytes_around` what is
  // around a compressed one. Lifetime: until the next call.
  [[nodiscard]] std::string_view compress(std::string_view text, size_t bytes_around, uint64_t bytes_now);
  // REQUIRES: compress() has just returned something.
  [[nodiscard]] Dictionary& dictionary() { return *dictionary_; }
  [[nodiscard]] uint64_t count() const { return count_; }  // of compressed texts
  [[nodiscard]] size_t memory_bytes() const { return dictionary_ == nullptr ? 0 : dictionary_->memory_bytes(); }

 private:
  void learn(std::string_view text);
  void use_better();  // of the present dictionary, and one that is made from what was learned
  // Of the second half of what was learned: a dictionary may consist of the first half.
  [[nodiscard]] size_t compressed_bytes(const Dictionary& dictionary);

  Dictionary* dictionary_ = nullptr;
  std::string compressed_;
  std::string learned_;  // texts, one after the other
  std::vector<size_t> learned_sizes_;
  uint64_t count_ = 0;
  uint32_t until_learning_ = 0;
  uint32_t in_vain_ = 0;   // how many texts were left out after the last one that did not become smaller
  uint32_t left_out_ = 0;  // so many will still be
};

}  // namespace chainring::engine
