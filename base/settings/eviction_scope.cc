#include "base/settings/eviction_scope.h"

#include <utility>

#include "base/settings/shown_value.h"
#include "base/settings/typed_list.h"
#include "base/text.h"
#include "base/utf8.h"

namespace chainring {
namespace {

constexpr std::string_view kDatabaseItem = "db=", kPrefixItem = "prefix=";

// Returns nullopt if the item is ambiguous. A final star makes it a prefix even without the keyword.
std::optional<std::string> stored_scope_item(std::string_view item) {
  if (const auto number = keyword_value(item, "db")) {
    const std::optional<uint64_t> db = parse_uint(*number);
    return db ? std::optional(concat(kDatabaseItem, *db)) : std::nullopt;
  }
  std::optional<std::string_view> typed = keyword_value(item, "prefix");
  if (!typed && item.ends_with('*') && item.find('=') == std::string_view::npos) typed = item;
  const std::optional<std::string> prefix = typed ? read_prefix(*typed) : std::nullopt;
  if (!prefix) return std::nullopt;
  const bool is_plain = !typed->ends_with('*') && printable(*typed) == *typed;  // logs and the status show it
  return concat(kPrefixItem, is_plain ? std::string(*typed) : prefix_spelling(*prefix));
}

std::string scope_advice(std::string_view item) {
  const std::optional<std::string> guess = EvictionScope::guessed_text(item);
  std::string advice = guess ? concat("write '", shown_value(*guess), "' instead of '", shown_value(item), '\'')
                             : "expected db=0 to db=15, or prefix=TEXT with no wildcard but a final star";
  if (const auto prefix = keyword_value(item, "prefix"); prefix && !prefix->empty()) {
    append_text(advice, "; if keys begin with exactly these characters, write '", kPrefixItem,
                shown_value(prefix_spelling(hex_unescaped(*prefix))), '\'');
  }
  return advice;
}

}  // namespace

Result<std::string> EvictionScope::stored_text(std::string_view typed) {
  std::vector<std::string> items;
  for (const std::string_view item : list_items(typed)) {
    std::optional<std::string> stored = stored_scope_item(item);
    if (!stored) return Status(ErrorCode::invalid_argument, scope_advice(item));
    items.push_back(*std::move(stored));
  }
  // A template whose variables are missing must not make all keys evictable.
  if (items.empty() && typed.find(',') != std::string_view::npos)
    return Status(ErrorCode::invalid_argument, "it has no items; give an empty text if all keys may be evicted");
  std::string stored = join_with(",", items);
  if (parse(stored)) return stored;
  return Status(ErrorCode::invalid_argument, concat("expected db=0 to db=15, and at most ", kPrefixesMax, " prefixes"));
}

std::string EvictionScope::typed_text(std::string_view stored) {
  std::vector<std::string> items;
  for (const std::string_view item : split_exactly(stored, ',')) {
    const bool is_clear = !item.starts_with(kPrefixItem) || stored_scope_item(item) == item;
    items.push_back(is_clear ? std::string(item)
                             : concat(kPrefixItem, prefix_spelling(hex_unescaped(item.substr(kPrefixItem.size())))));
  }
  return join_with(",", items);
}

std::optional<std::string> EvictionScope::guessed_text(std::string_view typed) {
  std::vector<std::string> items;
  for (const std::string_view word : guessed_items(typed)) {
    const std::string lower = to_lower(word);
    const size_t digits = lower.starts_with("db") ? lower.find_first_not_of("=:", 2) : 0;
    if (lower == "db" || lower == "prefix") continue;
    if (const auto db = parse_uint(word.substr(std::min(digits, word.size())))) {
      items.push_back(concat(kDatabaseItem, *db));
      continue;
    }
    const std::optional<std::string_view> value = keyword_value(word, "prefix");
    if (!value && word.find('=') != std::string_view::npos) return std::nullopt;
    const std::optional<std::string> prefix = read_prefix(join_with("", guessed_items(value.value_or(word))));
    if (!prefix) return std::nullopt;
    items.push_back(concat(kPrefixItem, prefix_spelling(*prefix)));
  }
  const std::string guess = join_with(",", items);
  return !guess.empty() && parse(guess) ? std::optional(guess) : std::nullopt;
}

std::optional<EvictionScope> EvictionScope::parse(std::string_view text) {
  EvictionScope scope;
  if (text.empty()) return scope;
  if (text.find_first_of("* ") != std::string_view::npos) return std::nullopt;
  scope.databases_ = 0;
  std::vector<std::string> prefixes;
  for (const std::string_view item : split_exactly(text, ',')) {
    if (item.starts_with(kDatabaseItem)) {
      const std::optional<uint64_t> db = parse_uint(item.substr(kDatabaseItem.size()));
      if (!db || *db >= kDatabases) return std::nullopt;
      scope.databases_ |= 1U << *db;
    } else if (item.starts_with(kPrefixItem) && item != kPrefixItem && prefixes.size() < kPrefixesMax) {
      prefixes.push_back(hex_unescaped(item.substr(kPrefixItem.size())));
    } else {
      return std::nullopt;
    }
  }
  if (!scope.has_all_keys()) scope.set_prefixes(std::move(prefixes));
  return scope;
}

EvictionScope EvictionScope::of(std::string_view text) {
  EvictionScope no_keys;
  no_keys.databases_ = 0;
  return parse(text).value_or(no_keys);
}

std::string EvictionScope::text() const {
  if (has_all_keys()) return {};
  std::vector<std::string> items;
  for (uint8_t db = 0; db < kDatabases; ++db) {
    if (has_all_of(db)) items.push_back(concat(kDatabaseItem, int{db}));
  }
  for (const std::string& prefix : prefixes_) items.push_back(concat(kPrefixItem, hex_escaped(prefix, ",* ")));
  return items.empty() ? std::string(kNoKeys) : join_with(",", items);
}

EvictionScope EvictionScope::intersection(const EvictionScope& other) const {
  if (has_all_keys()) return other;
  if (other.has_all_keys()) return *this;
  std::vector<std::string> prefixes = prefixes_;
  prefixes.insert(prefixes.end(), other.prefixes_.begin(), other.prefixes_.end());
  std::erase_if(prefixes, [&](const std::string& one) { return !has_prefix_of(one) || !other.has_prefix_of(one); });
  EvictionScope common;
  common.databases_ = databases_ & other.databases_;
  common.set_prefixes(std::move(prefixes));
  return common;
}

void EvictionScope::set_prefixes(std::vector<std::string> prefixes) {
  std::ranges::sort(prefixes);
  for (std::string& prefix : prefixes) {
    if (!has_prefix_of(prefix) && prefixes_.size() < kPrefixesMax) prefixes_.push_back(std::move(prefix));
  }
}

}  // namespace chainring
