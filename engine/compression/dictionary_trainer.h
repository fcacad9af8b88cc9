// Makes one dictionary from the texts that it is shown, and finds out whether that is better than the present one
// [dictionary-pays]. The work is spread over many texts, and no step takes more than about 5 ms.
//
// Deterministic. Thread-safety: none. It takes about three times the size of the dictionary in memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/compression/dictionary.h"

namespace chainring::engine {

inline constexpr size_t kDictionaryBytesMin = 16 << 10, kDictionaryBytesMax = 1 << 20;

class DictionaryTrainer {
 public:
  // `bytes` is the size of the new dictionary, and `present_bytes` that of the present one, or 0 if that is empty.
  DictionaryTrainer(size_t bytes, size_t present_bytes) : bytes_(bytes), present_bytes_(present_bytes) {}

  // Returns true when the training has finished. It must not be called again then.
  [[nodiscard]] bool learn(std::string_view text, Dictionary& present);
  // Returns nullptr if the present dictionary is good enough. REQUIRES: the training has finished.
  [[nodiscard]] Dictionary::Owner take_result() { return std::move(candidate_); }
  [[nodiscard]] size_t bytes() const { return bytes_; }

 private:
  // These two return whether they have seen enough texts.
  [[nodiscard]] bool collect(std::string_view text);
  [[nodiscard]] bool compare(std::string_view text, Dictionary& present);

  size_t bytes_;
  size_t present_bytes_;
  std::string content_;
  size_t content_texts_ = 0;
  std::string samples_;
  std::vector<size_t> sample_sizes_;
  Dictionary::Owner candidate_;
  uint64_t shown_bytes_ = 0;  // since the candidate was made
  uint64_t bytes_by_present_ = 0;
  uint64_t bytes_by_candidate_ = 0;
};

}  // namespace chainring::engine
