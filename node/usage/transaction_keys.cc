#include "node/usage/transaction_keys.h"

#include <algorithm>
#include <span>

#include "base/bytes.h"
#include "base/text.h"
#include "base/utf8.h"
#include "protocol/placement_rules.h"
#include "protocol/usage/key_kinds.h"

namespace chainring::node {
namespace {

constexpr size_t kNamespaceBytesMax = 32;

// Any other first segment may be an id [no-key-shown].
bool is_namespace(std::string_view name) {
  const auto is_letter = [](char byte) { return (byte >= 'a' && byte <= 'z') || byte == '_' || byte == '-'; };
  return !name.empty() && name.size() <= kNamespaceBytesMax && std::ranges::all_of(name, is_letter);
}

std::string literal_pattern(std::string_view text) {
  std::string pattern;
  for (const char c : text) {
    if (c == '\\' || c == '*' || c == '(' || c == ')') pattern += '\\';
    pattern += c;
  }
  return pattern;
}

std::string pattern_without_ids(std::string_view text) {
  std::string pattern;
  size_t copied = 0;
  for (const protocol::NamePart& part : protocol::parts_of_name(text)) {
    if (!part.is_id) continue;
    append_text(pattern, literal_pattern(text.substr(copied, part.begin - copied)), '*');
    copied = part.end;
  }
  return pattern + literal_pattern(text.substr(copied));
}

bool word_ends_at(std::string_view name, size_t position) {
  return name.size() == position || protocol::is_separator(name[position]);
}

// The separator that all names have at this position, unless they end there. It is empty if they differ.
std::string_view separator_at(std::span<const std::string_view> names, size_t position) {
  std::string_view found;
  for (const std::string_view name : names) {
    if (name.size() == position) continue;
    if (!protocol::is_separator(name[position]) || (!found.empty() && found[0] != name[position])) return {};
    found = name.substr(position, 1);
  }
  return found;
}

// A rule for fewer segments ranks first, because it also serves the transactions whose keys share more.
std::vector<TransactionKeys::Rule> rules_for_stem(std::string_view stem, std::string_view separator, bool is_key) {
  constexpr uint32_t kForms = 3;
  const auto colons = static_cast<uint32_t>(std::ranges::count(stem, ':'));
  const std::string end = concat(')', literal_pattern(separator), "**");
  const std::string_view first = stem.substr(0, stem.find(':'));
  const bool has_namespace = separator == ":" && is_namespace(first);
  std::vector<TransactionKeys::Rule> rules;
  uint32_t rank = colons * kForms;
  const auto add = [&](const std::string& beginning, bool names_only_namespace) {
    TransactionKeys::Rule rule{beginning + end, rank++, names_only_namespace};
    const bool can_be_typed = is_utf8(rule.pattern) && !has_control_characters(rule.pattern);
    const bool is_new = rules.empty() || rules.back().pattern != rule.pattern;
    if (can_be_typed && is_new && rule.pattern.size() <= protocol::kPlacementPatternBytesMax)
      rules.push_back(std::move(rule));
  };
  if (separator != ":" || colons == 0) {
    add('(' + literal_pattern(stem), has_namespace && colons == 0 && !is_key);
    add('(' + pattern_without_ids(stem), false);
    return rules;
  }
  add(literal_pattern(stem.substr(0, stem.rfind(':'))) + ":(*", has_namespace && colons == 1);
  std::string wide = pattern_without_ids(first);
  wide = wide == literal_pattern(first) ? concat(wide, ":(*") : concat('(', wide, ":*");
  for (uint32_t more = 1; more < colons; ++more) wide += ":*";
  add(wide, has_namespace);
  add('(' + literal_pattern(stem), false);
  return rules;
}

uint64_t family_of_stem(std::string_view stem) {
  const std::string kind = protocol::kind_of_key(stem.substr(0, stem.find(':')));
  const auto ends_word = [](char c) { return protocol::is_separator(c) || (c >= '0' && c <= '9'); };
  return protocol::key_hash({kind.begin(), std::ranges::find_if(kind, ends_word)});
}

}  // namespace

void TransactionKeys::add(std::string_view key, uint64_t hash, Slot slot) {
  key_bits_ |= uint64_t{1} << (hash % 64);
  // A new rule does not move a long name, a lock, a key with a {tag}, or a key that an earlier rule places.
  if (shared_bytes_ > 0 && (key.size() > protocol::kPlacementKeyBytesMax || slot != protocol::slot_of_tag(key)))
    shared_bytes_ = 0;
  const bool has_room = names_.size() + key.size() < kNamesBytesMax;
  if (has_room) ByteWriter{names_}(key);
  std::string_view first;
  ByteReader{names_}(first);
  const auto same = static_cast<size_t>(std::ranges::mismatch(first.substr(0, shared_bytes_), key).in2 - key.begin());
  if (same < shared_bytes_ && !has_room) outlier_ = key;
  shared_bytes_ = same;
}

std::vector<std::string_view> TransactionKeys::names() const {
  std::vector<std::string_view> all;
  for (ByteReader reader(names_); !reader.rest().empty();) reader(all.emplace_back());
  if (!outlier_.empty()) all.emplace_back(outlier_);
  return all;
}

TransactionKeys::Stem TransactionKeys::stem() const {
  if (shared_bytes_ == 0 || names_.empty()) return {};
  const std::vector<std::string_view> keys = names();
  // A word has to end in only one of the keys, as with Sidekiq's `queues` and `queue:default`.
  const auto ending =
      std::ranges::find_if(keys, [this](std::string_view key) { return word_ends_at(key, shared_bytes_); });
  const std::string_view model = ending != keys.end() ? *ending : keys.front();
  for (protocol::NameParts parts = protocol::parts_of_name(model); !parts.empty(); parts.pop_back()) {
    const protocol::NamePart last = parts.back();
    if (last.end > shared_bytes_) continue;
    // For m0 and m1, the rule (m)** would also take every unrelated key that begins with that letter.
    if (!word_ends_at(model, last.end)) continue;
    std::string_view separator = separator_at(keys, last.end);
    if (last.is_id && separator.empty()) continue;  // job:12 and job:123 have different ids
    const std::string_view text = model.substr(0, last.end);
    const bool is_key = std::ranges::find(keys, text) != keys.end();
    if (is_key && !last.is_id && separator != ":") separator = {};  // the rule can then match that key too
    return {text.size(), family_of_stem(text), is_key, rules_for_stem(text, separator, is_key)};
  }
  return {};
}

}  // namespace chainring::node
