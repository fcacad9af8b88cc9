// Compresses values of a full cache, so that it holds more of them: a dictionary learns what they have in common.
//
// Each value is compressed by itself with zstd. A string of more than 64 KiB consists of independent pieces, so
// GETRANGE and GETBIT decompress only what they read. Strings above 1 MiB stay plain, because compressing one would
// delay other requests for too long.
//
// **[dictionary-pays]** It first learns a dictionary of 16 KiB, and then one of 1/128 of maxmemory, up to 1 MiB. It
// learns again after at most 131,072 values, since what is stored changes. A new dictionary is used only if it does
// clearly better on values that it has not seen. A retired one counts as used memory until its last value is freed.
//
// **[back-off-by-size]** Values that do not shrink do not stop the compression of others. Failed tries are counted for
// each power of two of the size, and a saved byte pays for 32 bytes that were tried in vain. After 64 unpaid tries,
// only about one in 256 values of that size is tried. New values and stored values are counted separately.
//
// Deterministic. Thread-safety: none.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "engine/compression/dictionary.h"
#include "engine/compression/dictionary_trainer.h"

namespace chainring::engine {

class Compressor {
 public:
  // Most stored texts that are still plain have failed before, so their failures say nothing about new ones.
  enum class Source : uint8_t { arriving, stored };

  // The size of the largest dictionary. It is brought between kDictionaryBytesMin and kDictionaryBytesMax.
  void set_dictionary_bytes(size_t bytes);

  // What dictionary() makes of the text, which is shorter. Empty: the text stays as it is, since that would save hardly
  // any memory, or was not tried. `bytes_now` is what the text takes with all around it, and `bytes_around` what is
  // around a compressed one. Lifetime: until the next call. REQUIRES: text.size() <= kCompressedTextMax.
  [[nodiscard]] std::string_view compress(std::string_view text, size_t bytes_around, uint64_t bytes_now,
                                          Source source = Source::arriving);
  // REQUIRES: compress() has just returned something.
  [[nodiscard]] Dictionary& dictionary() { return *dictionary_; }

  [[nodiscard]] bool is_learning() const { return trainer_ != nullptr; }
  // Shows it a text that needs no compression. REQUIRES: is_learning().
  void learn(std::string_view text);

  [[nodiscard]] uint64_t count() const { return count_; }  // of compressed texts
  [[nodiscard]] uint64_t tries() const { return tries_; }
  [[nodiscard]] size_t memory_bytes() const { return totals_->dictionary_bytes; }
  [[nodiscard]] uint64_t saved_bytes() const { return totals_->saved_bytes; }
  [[nodiscard]] const std::shared_ptr<CompressionTotals>& totals() const { return totals_; }

 private:
  void begin_learning();
  void adopt(Dictionary::Owner dictionary, size_t bytes);

  std::shared_ptr<CompressionTotals> totals_ = std::make_shared<CompressionTotals>();
  Dictionary::Owner dictionary_;
  size_t dictionary_bytes_ = 0;
  size_t dictionary_bytes_max_ = kDictionaryBytesMin;
  std::unique_ptr<DictionaryTrainer> trainer_;
  int64_t until_learning_ = 0;
  uint64_t count_when_learned_ = 0;
  // The work that savings have not paid for, by source and by the power of two of the size.
  std::array<std::array<uint64_t, std::bit_width(kCompressedTextMax) + 1>, 2> debts_{};
  std::string compressed_;
  uint64_t count_ = 0;
  uint64_t tries_ = 0;
};

}  // namespace chainring::engine
