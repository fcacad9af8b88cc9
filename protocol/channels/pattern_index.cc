#include "protocol/channels/pattern_index.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "protocol/channels/listened.h"
#include "protocol/channels/pattern_trials.h"
#include "protocol/glob.h"

namespace chainring::protocol {
namespace {

constexpr uint32_t kWindowLengthMask = 15;
constexpr int kUnfilteredKeyBits = 11;
constexpr uint32_t kKeyWithoutWindow = 0;

// `bytes` ends with the window, whose last byte is the lowest.
uint32_t window_key(uint64_t bytes, size_t length) {
  uint64_t hash = ((bytes & (UINT64_MAX >> (64 - 8 * length))) + length) * 0x9e3779b97f4a7c15;
  hash = (hash ^ (hash >> 32)) * 0xd6e8feb86659fd93;
  return (static_cast<uint32_t>(hash >> 32) & ~kWindowLengthMask) | static_cast<uint32_t>(length);
}

uint32_t window_key(std::string_view window) {
  uint64_t bytes = 0;
  for (const char c : window) bytes = bytes << 8 | static_cast<uint8_t>(c);
  return window_key(bytes, window.size());
}

}  // namespace

void PatternIndex::add(const NameSet& patterns, Listened& added) {
  added.has_only_stars_ = added.name().find_first_of("?[\\") == std::string_view::npos;
  if (!items_.empty()) return file(added);
  if (patterns.size() <= kUnindexedMax) return;
  filter_.assign(size_t{1} << (32 - kUnfilteredKeyBits), false);
  for (Listened* const pattern : patterns) file(*pattern);
}

// The windows of a long text overlap by half, and begin at its end, where names usually differ.
void PatternIndex::file(Listened& pattern) {
  constexpr size_t kTriedWindowsMax = 32;
  const std::string_view text = pattern.name();
  const size_t stride = std::max(kWindowBytesMax / 2, 2 * text.size() / kTriedWindowsMax);
  Item best{kKeyWithoutWindow, 0, &pattern};
  std::pair<size_t, size_t> best_rank{SIZE_MAX, 0};
  size_t tried = 0;
  for (std::string_view rest = text; !rest.empty() && tried < kTriedWindowsMax;) {
    const std::string_view literal = Glob::take_literal(rest);
    const size_t length = std::min(literal.size(), kWindowBytesMax);
    for (size_t at = literal.size() - length; length > 0 && best_rank != std::pair<size_t, size_t>();) {
      const uint32_t key = window_key(literal.substr(at, length));
      const std::pair rank{bucket_of(key).size, kWindowBytesMax - length};
      if (rank < best_rank) best = {key, static_cast<uint32_t>(literal.data() + at - text.data()), &pattern};
      best_rank = std::min(best_rank, rank);
      ++tried;
      if (at == 0) break;
      at -= std::min(at, stride);
    }
  }
  pattern.index_key_ = best.key;
  items_.insert(position_of(pattern), best);
  filter_[best.key >> kUnfilteredKeyBits] = true;
  ++with_length_[best.key & kWindowLengthMask];
}

void PatternIndex::remove(const Listened& pattern) {
  if (items_.empty()) return;
  items_.erase(position_of(pattern));
  --with_length_[pattern.index_key_ & kWindowLengthMask];
  const uint32_t bit = pattern.index_key_ >> kUnfilteredKeyBits;
  const auto next = items_.partition_point([bit](const Item& item) { return item.key >> kUnfilteredKeyBits < bit; });
  filter_[bit] = next != items_.end() && (*next).key >> kUnfilteredKeyBits == bit;
  if (items_.empty()) filter_ = std::vector<bool>();
}

PatternIndex::Items::Iterator PatternIndex::position_of(const Listened& pattern) const {
  const auto order = [](const Listened& one) { return std::tuple(one.name().size(), one.name()); };
  return items_.partition_point([&](const Item& item) {
    return item.key != pattern.index_key_ ? item.key < pattern.index_key_ : order(*item.pattern) < order(pattern);
  });
}

PatternIndex::Bucket PatternIndex::bucket_of(uint32_t key) const {
  if (!filter_[key >> kUnfilteredKeyBits]) return {items_.end(), 0};
  const auto begin = items_.partition_point([key](const Item& item) { return item.key < key; });
  if (begin == items_.end() || (*begin).key != key) return {begin, 0};
  return {begin, items_.distance(begin, items_.partition_point([key](const Item& item) { return item.key <= key; }))};
}

// The smallest come first, so that a crowd under one key cannot use up the time of the others.
std::vector<PatternIndex::Bucket> PatternIndex::buckets_for(std::string_view channel, uint64_t& steps) const {
  constexpr uint64_t kSearchSteps = 64;
  std::vector<Bucket> buckets;
  if (with_length_[0] > 0) buckets.push_back(bucket_of(kKeyWithoutWindow));
  boost::unordered_flat_map<uint32_t, size_t> found;  // the positions in `buckets`
  for (size_t length = 1; length <= kWindowBytesMax; ++length) {
    if (with_length_[length] == 0) continue;
    steps += channel.size();
    uint64_t bytes = 0;
    for (size_t end = 1; end <= channel.size(); ++end) {
      bytes = bytes << 8 | static_cast<uint8_t>(channel[end - 1]);
      const uint32_t key = window_key(bytes, length);
      if (end < length || !filter_[key >> kUnfilteredKeyBits]) continue;
      if (const auto known = found.find(key); known != found.end()) {
        buckets[known->second].last = end - length;
        continue;
      }
      steps += kSearchSteps;
      const Bucket bucket = bucket_of(key);
      if (bucket.size == 0) continue;
      found.emplace(key, buckets.size());
      buckets.push_back({bucket.begin, bucket.size, end - length, end - length});
    }
  }
  std::ranges::stable_sort(buckets, {}, &Bucket::size);
  return buckets;
}

PatternMatches PatternIndex::match(const NameSet& patterns, std::string_view channel, PatternLimits limits) const {
  if (items_.empty()) {
    PatternTrials trials(channel, patterns.size(), limits);
    for (Listened* const pattern : patterns) trials.add({pattern, std::nullopt});
    return trials.finish();
  }
  uint64_t steps = 0;
  const std::vector<Bucket> buckets = buckets_for(channel, steps);
  size_t candidates = 0;
  for (const Bucket& bucket : buckets) candidates += bucket.size;
  PatternTrials trials(channel, candidates, limits);
  for (const Bucket& bucket : buckets) {
    Items::Iterator at = bucket.begin;
    for (size_t left = bucket.size; left > 0 && !trials.is_over(); --left, ++at)
      trials.add({(*at).pattern, PatternTrials::Window{(*at).offset, bucket.first, bucket.last}});
  }
  PatternMatches matches = trials.finish();
  matches.steps += steps;
  return matches;
}

}  // namespace chainring::protocol
