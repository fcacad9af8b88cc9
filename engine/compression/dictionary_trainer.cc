#include "engine/compression/dictionary_trainer.h"

#include <algorithm>

namespace chainring::engine {
namespace {

// The content consists of the beginnings of texts, because that is where pages have their template.
// With fewer texts, the dictionaries of two copies would differ by several percent [loads-compressed].
constexpr size_t kContentTextsMin = 48;
constexpr size_t kExcerptBytesMin = 2 << 10, kExcerptBytesMax = 32 << 10;
constexpr size_t kContentBytesPerTextMin = 110;  // shorter texts need less content
constexpr size_t kSamplesBytesMax = 32 << 10, kSamplesMax = 150;
constexpr size_t kUsualBytesAroundText = 48;
// A larger dictionary has to pay for its memory. Any other has to win by more than chance, on more texts.
constexpr uint64_t kGainPartsOfLarger = 32, kGainPartsOfOther = 16;
constexpr uint64_t kComparedSizesOfLarger = 2, kComparedSizesOfOther = 4;

}  // namespace

bool DictionaryTrainer::learn(std::string_view text, Dictionary& present) {
  if (candidate_ != nullptr) return compare(text.substr(0, kCompressedPieceBytes), present);
  if (!collect(text)) return false;
  candidate_ = Dictionary::make(std::exchange(content_, {}), samples_, sample_sizes_);
  return candidate_ == nullptr || present_bytes_ == 0;
}

bool DictionaryTrainer::collect(std::string_view text) {
  if (content_.size() < bytes_ && content_texts_ < bytes_ / kContentBytesPerTextMin) {
    const size_t excerpt = std::clamp(bytes_ / kContentTextsMin, kExcerptBytesMin, kExcerptBytesMax);
    content_.append(text.substr(0, std::min(excerpt, bytes_ - content_.size())));
    ++content_texts_;
    return false;
  }
  text = text.substr(0, kExcerptBytesMin);
  samples_.append(text);
  sample_sizes_.push_back(text.size());
  return samples_.size() >= kSamplesBytesMax || sample_sizes_.size() >= kSamplesMax;
}

bool DictionaryTrainer::compare(std::string_view text, Dictionary& present) {
  // The candidate builds its tables when it is first used. This pause separates that step from the one that made it.
  if (std::exchange(shown_bytes_, shown_bytes_ + text.size()) < bytes_ / 4) return false;
  const auto bytes_by = [&](Dictionary& dictionary) {
    std::string compressed;
    dictionary.compress(text, compressed);
    return kUsualBytesAroundText + std::min(compressed.size(), text.size());
  };
  bytes_by_present_ += bytes_by(present);
  bytes_by_candidate_ += bytes_by(*candidate_);
  const bool is_larger = bytes_ > present_bytes_;
  if (shown_bytes_ < bytes_ * (is_larger ? kComparedSizesOfLarger : kComparedSizesOfOther)) return false;
  const uint64_t gain_min = bytes_by_present_ / (is_larger ? kGainPartsOfLarger : kGainPartsOfOther);
  if (bytes_by_candidate_ + gain_min > bytes_by_present_) candidate_.reset();
  return true;
}

}  // namespace chainring::engine
