#include "engine/compression/compressor.h"

#include <algorithm>

#include "engine/allocated_bytes.h"

namespace chainring::engine {
namespace {

constexpr size_t kLearnedBytes = 48 << 10;
constexpr size_t kLearnedTextMax = 2 << 10;  // the beginning of a longer one is enough
constexpr size_t kLearnedTextsMax = 300;     // more of them take more than half a millisecond
constexpr uint32_t kLearnsAfter = 1 << 17;   // texts
constexpr uint32_t kLeftOutMax = 127;
constexpr uint32_t kInVainMax = 63;  // after so much the texts have changed, or have nothing in common

}  // namespace

Compressor::~Compressor() {
  if (dictionary_ != nullptr) dictionary_->retire();
}

std::string_view Compressor::compress(std::string_view text, size_t bytes_around, uint64_t bytes_now) {
  if (left_out_ > 0) {
    --left_out_;
    return {};
  }
  if (until_learning_ == 0) {
    learn(text);
  } else {
    --until_learning_;
  }
  if (dictionary_ == nullptr) return {};
  dictionary_->compress(text, compressed_);
  if (allocated_bytes(bytes_around + compressed_.size()) <= bytes_now - bytes_now / 8) {
    in_vain_ = 0;
    ++count_;
    return compressed_;
  }
  in_vain_ = std::min(2 * in_vain_ + 1, kLeftOutMax);
  left_out_ = in_vain_;
  if (in_vain_ >= kInVainMax && learned_.empty()) until_learning_ = 0;
  return {};
}

void Compressor::learn(std::string_view text) {
  text = text.substr(0, kLearnedTextMax);
  learned_.append(text);
  learned_sizes_.push_back(text.size());
  if (learned_.size() < kLearnedBytes && learned_sizes_.size() < kLearnedTextsMax) return;
  use_better();
  learned_ = {};
  learned_sizes_ = {};
  until_learning_ = kLearnsAfter;
}

void Compressor::use_better() {
  Dictionary* const made = Dictionary::make(learned_, learned_sizes_);
  if (made == nullptr) return;
  if (dictionary_ != nullptr && compressed_bytes(*dictionary_) <= compressed_bytes(*made)) return made->release();
  if (dictionary_ != nullptr) dictionary_->retire();
  dictionary_ = made;
}

size_t Compressor::compressed_bytes(const Dictionary& dictionary) {
  size_t bytes = 0, at = 0;
  for (size_t i = 0; i < learned_sizes_.size(); ++i) {
    const std::string_view text = std::string_view(learned_).substr(at, learned_sizes_[i]);
    at += text.size();
    if (i < learned_sizes_.size() / 2) continue;
    dictionary.compress(text, compressed_);
    bytes += compressed_.size();
  }
  return bytes;
}

}  // namespace chainring::engine
