#include "node/transaction/shared_prefix.h"

#include <algorithm>

#include "base/text.h"
#include "protocol/placement_rules.h"

namespace chainring::node {

void SharedPrefix::add(std::string_view key, uint64_t hash, Slot slot) {
  const bool is_first = key_bits_ == 0;
  key_bits_ |= uint64_t{1} << (hash % 64);
  if (!is_first && shared_.empty()) return;
  // A new rule does not move a lock, a key with a {tag}, or a key that an earlier rule places.
  if (key.size() > protocol::kPlacementKeyBytesMax || slot != protocol::slot_of_tag(key)) return shared_.clear();
  shortest_key_ = std::min(shortest_key_, key.size());
  if (is_first) shared_ = concat(key, ':');
  const auto same = static_cast<size_t>(std::ranges::mismatch(shared_, key).in2 - key.begin());
  const bool ends_with_segment = same == key.size() && same < shared_.size() && shared_[same] == ':';
  const size_t colon = ends_with_segment ? same : key.substr(0, same).rfind(':');
  shared_.resize(colon == std::string_view::npos ? 0 : colon + 1);
}

std::string SharedPrefix::rule() const {
  const std::string_view name = std::string_view(shared_).substr(0, shared_.find(':'));
  const auto is_letter = [](char byte) { return (byte >= 'a' && byte <= 'z') || byte == '_' || byte == '-'; };
  if (name.empty() || name.size() > kNameBytesMax || !std::ranges::all_of(name, is_letter)) return {};
  const auto segments = static_cast<size_t>(std::ranges::count(shared_, ':'));
  if (segments > kSegmentsMax) return {};
  if (segments == 1)
    return has_bare_key() ? std::string() : concat('(', name, "):**");  // a name that is a key is secret
  std::string rule = concat(name, ":(*");
  for (size_t more = 2; more < segments; ++more) rule += ":*";
  return rule + "):**";
}

}  // namespace chainring::node
