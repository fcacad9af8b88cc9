#include "engine/keyspace/protection.h"

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <string_view>
#include <utility>
#include <vector>

namespace chainring::engine {
namespace {

constexpr uint64_t kGroupSampleKeys = 2048, kGroupSampleKeysMax = 32'768;
// A word that fewer sampled keys share is taken for an id, and forms no group.
constexpr uint32_t kGroupKeysMin = 8;
constexpr int kGroupWordsMax = 8;
constexpr Millis kGroupEstimateLifetime = 100;

bool is_small_and_protected(const Entry& entry) {
  return entry.is_protected() && entry.plain_bytes() <= kSmallProtectedBytesMax;
}

// Removes the first word from the name, and returns it without its id: "page" for "page17", and "*" for "17" or "3f2a".
// Returns an empty text at the end of the name.
std::string_view take_word_without_id(std::string_view& name) {
  const auto is_numeral = [](unsigned char c) { return c >= '0' && c <= '9'; };
  const auto is_in_word = [&](unsigned char c) {
    return is_numeral(c) || ((c | 32) >= 'a' && (c | 32) <= 'z') || c > 127;
  };
  const char* const begin = std::ranges::find_if(name, is_in_word);
  const char* const end = std::find_if_not(begin, name.end(), is_in_word);
  const char* const digits = std::find_if(begin, end, is_numeral);
  name = {end, name.end()};
  const bool is_id = digits != end && (digits == begin || !std::all_of(digits, end, is_numeral));
  return is_id ? std::string_view("*") : std::string_view(begin, digits);
}

uint64_t widest_group_of(uint8_t db, const Entry& entry) {
  const uint64_t size_class = std::bit_width(entry.plain_bytes() - 1);
  return size_class << 16 | static_cast<uint64_t>(entry.type()) << 8 | db;
}

// Each word of the name leads to a narrower group, and so does its end. Visits them while `visit` returns true.
void visit_narrower_groups(uint64_t group, std::string_view name, const auto& visit) {
  for (int words = 0; words < kGroupWordsMax; ++words) {
    const std::string_view word = take_word_without_id(name);
    group = hash_key(word, group);
    if (!visit(group) || word.empty()) return;
  }
}

}  // namespace

void Protection::update() {
  if (store_.spares_protected()) return;
  const Millis now = store_.uses().clock();
  if (keys_until_update_ > 0 && std::abs(now - updated_at_) < kGroupEstimateLifetime) return;
  const protocol::SlotRange slots[] = {{0, kSlotCount - 1}};
  const Sampled which = sampled_by_policy(store_);
  const uint64_t total = count_keys(store_, slots, which);
  updated_at_ = now;
  keys_until_update_ = static_cast<int64_t>(total);
  if (total == 0) return limit_groups({}, 0);

  // A sample in which all keys would be spared may have missed a few huge values, so it is drawn again, larger.
  for (uint64_t wanted = kGroupSampleKeys;; wanted *= 4) {
    std::vector<SampledKey> sample = sample_keys(store_, slots, which, total, wanted, random_);
    const uint64_t share = store_.uses().protected_bytes_max() * sample.size() / total;
    const size_t others =
        std::erase_if(sample, [](const SampledKey& key) { return !is_small_and_protected(*key.entry); });
    uint64_t bytes = 0;
    for (const SampledKey& key : sample) bytes += key.entry->memory_bytes();
    if (others > 0 || bytes > share || sample.empty()) return limit_groups(sample, share);
    // Beyond the share, the protection must not stop writes [writes-wait]. So the largest group loses it.
    if (wanted >= std::min(total, kGroupSampleKeysMax)) return limit_groups(sample, bytes - 1);
  }
}

void Protection::limit_groups(std::span<const SampledKey> small_keys, uint64_t bytes_max) {
  sampled_keys_.clear();
  for (const SampledKey& key : small_keys) {
    visit_narrower_groups(widest_group_of(key.db, *key.entry), key.entry->key(), [this](GroupId group) {
      ++sampled_keys_[group];
      return true;
    });
  }
  std::erase_if(sampled_keys_, [](const auto& counted) { return counted.second < kGroupKeysMin; });

  std::unordered_map<GroupId, uint64_t> bytes_by_group;
  for (const SampledKey& key : small_keys) bytes_by_group[group_of(key.db, *key.entry)] += key.entry->memory_bytes();
  std::vector<std::pair<uint64_t, GroupId>> groups;
  groups.reserve(bytes_by_group.size());
  for (const auto& [group, bytes] : bytes_by_group) groups.emplace_back(bytes, group);
  std::ranges::sort(groups);

  unprotected_.clear();
  uint64_t sum = 0;
  for (const auto& [bytes, group] : groups) {
    sum += bytes;
    if (sum > bytes_max) unprotected_.insert(group);
  }
}

Protection::GroupId Protection::group_of(uint8_t db, const Entry& entry) const {
  GroupId narrowest = widest_group_of(db, entry);
  visit_narrower_groups(narrowest, entry.key(), [&](GroupId group) {
    if (!sampled_keys_.contains(group)) return false;
    narrowest = group;
    return true;
  });
  return narrowest;
}

// A group that the sample has missed is rare, so it is spared.
bool Protection::spares_beyond_share(uint8_t db, const Entry& entry) const {
  return is_small_and_protected(entry) && !unprotected_.contains(group_of(db, entry));
}

}  // namespace chainring::engine
