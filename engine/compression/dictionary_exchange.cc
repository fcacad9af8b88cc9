#include "engine/compression/dictionary_exchange.h"

#include <algorithm>

namespace chainring::engine {

bool SentDictionaries::add(const Dictionary& dictionary) {
  if (std::ranges::find(ids_, dictionary.id()) != ids_.end()) return true;
  if (ids_.size() == kCountMax) return false;
  ids_.push_back(dictionary.id());
  unsent_.emplace_back(dictionary.content());
  return true;
}

Status ReceivedDictionaries::add(MemberId sender, std::string_view content) {
  Dictionary* const known = find(Dictionary::id_of(content));
  Dictionary::Share share = known != nullptr ? known->share() : Dictionary::parse(content);
  if (share == nullptr || share->content() != content) return {ErrorCode::corrupt, "a dictionary is malformed"};
  std::vector<Dictionary::Share>& held = held_[sender];
  std::erase(held, share);
  if (held.size() == kCountPerSenderMax) held.erase(held.begin());
  held.push_back(std::move(share));
  return {};
}

void ReceivedDictionaries::forget_members() {
  std::erase_if(held_, [](const auto& of_sender) { return of_sender.first != kLog; });
}

Dictionary* ReceivedDictionaries::find(uint64_t id) const {
  for (Dictionary* const counted : totals_->dictionaries) {
    if (counted->id() == id) return counted;
  }
  for (const auto& [sender, held] : held_) {
    for (const Dictionary::Share& share : held) {
      if (share->id() == id) return share.get();
    }
  }
  return nullptr;
}

bool ReceivedDictionaries::adopt(Dictionary& dictionary, uint64_t bytes_max) {
  if (dictionary.is_counted()) return true;
  if (totals_->received_bytes + dictionary.memory_bytes() > bytes_max) return false;
  dictionary.count_in(totals_);
  return true;
}

}  // namespace chainring::engine
