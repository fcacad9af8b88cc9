#include "engine/compression/compressor.h"

#include <algorithm>
#include <utility>

#include "engine/allocated_bytes.h"

namespace chainring::engine {
namespace {

// A text of this size repeats enough of itself to be compressed before anything is learned.
constexpr size_t kSelfSimilarBytesMin = 4 << 10;
// These two count texts, and a long text counts once more for each kSelfSimilarBytesMin.
constexpr int64_t kLearnsAfter = 1 << 17;
constexpr int64_t kGrowsAfter = 32;
// No dictionary is added while the present and the retired ones take this many times the size of the largest.
constexpr size_t kDictionarySizesMax = 8, kDictionariesBytesHarmless = 512 << 10;

// A failed try adds kDebtOfTry to the debt, and a skipped text takes 1 from it.
constexpr uint64_t kDebtOfTry = 256;
constexpr uint64_t kDebtMax = 64 * kDebtOfTry;
constexpr uint64_t kTriedBytesPerSavedByte = 32;

// Values that the dictionary was made from always shrink, so a small saving proves nothing.
bool is_compression_useful(uint64_t recently_compressed, uint64_t saved_bytes) {
  return recently_compressed > 0 && saved_bytes > 2 * kDictionaryBytesMin;
}

}  // namespace

void Compressor::set_dictionary_bytes(size_t bytes) {
  bytes = std::clamp(bytes, kDictionaryBytesMin, kDictionaryBytesMax);
  if (std::exchange(dictionary_bytes_max_, bytes) < bytes) until_learning_ = std::min(until_learning_, kGrowsAfter);
}

std::string_view Compressor::compress(std::string_view text, size_t bytes_around, uint64_t bytes_now, Source source) {
  until_learning_ -= static_cast<int64_t>(1 + text.size() / kSelfSimilarBytesMin);
  if (until_learning_ < 0 && !is_learning()) begin_learning();
  if (is_learning()) learn(text);
  uint64_t& debt = debts_[static_cast<size_t>(source)][std::bit_width(text.size())];
  if (debt > kDebtMax) {
    --debt;
    return {};
  }
  if (dictionary_bytes_ == 0 && text.size() < kSelfSimilarBytesMin) return {};
  ++tries_;
  dictionary_->compress(text, compressed_);
  const uint64_t bytes = allocated_bytes(bytes_around + compressed_.size());
  if (bytes > bytes_now - bytes_now / 8 || compressed_.size() >= text.size()) {
    debt = std::min(debt, kDebtMax) + kDebtOfTry;
    return {};
  }
  debt -= std::min(debt, kDebtOfTry * kTriedBytesPerSavedByte * (bytes_now - bytes) / bytes_now);
  ++count_;
  return compressed_;
}

// While nothing can be compressed, only small dictionaries are tried, which take little time.
[[gnu::noinline]] void Compressor::begin_learning() {
  until_learning_ = kLearnsAfter;
  if (dictionary_ == nullptr) adopt(Dictionary::make_empty(), 0);
  const size_t own_bytes = memory_bytes() - totals_->received_bytes;
  if (own_bytes > std::max(kDictionarySizesMax * dictionary_bytes_max_, kDictionariesBytesHarmless)) return;
  const size_t bytes =
      is_compression_useful(count_ - count_when_learned_, saved_bytes()) ? dictionary_bytes_max_ : kDictionaryBytesMin;
  trainer_ = std::make_unique<DictionaryTrainer>(bytes, dictionary_bytes_);
}

[[gnu::noinline]] void Compressor::learn(std::string_view text) {
  if (!trainer_->learn(text, *dictionary_)) return;
  const std::unique_ptr<DictionaryTrainer> finished = std::move(trainer_);
  Dictionary::Owner better = finished->take_result();
  const bool may_grow = finished->bytes() < dictionary_bytes_max_ &&
                        (better != nullptr || is_compression_useful(count_ - count_when_learned_, saved_bytes()));
  if (!may_grow) count_when_learned_ = count_;
  until_learning_ = may_grow ? kGrowsAfter : kLearnsAfter;
  if (better != nullptr) adopt(std::move(better), finished->bytes());
}

void Compressor::adopt(Dictionary::Owner dictionary, size_t bytes) {
  dictionary_ = std::move(dictionary);
  dictionary_->count_in(totals_);
  dictionary_bytes_ = bytes;
  debts_ = {};
}

}  // namespace chainring::engine
