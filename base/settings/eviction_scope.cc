#include "base/settings/eviction_scope.h"

#include <charconv>
#include <utility>

#include "base/text.h"

namespace chainring {
namespace {

constexpr std::string_view kDatabaseItem = "db=", kPrefixItem = "prefix=";

// A prefix with one of these is most likely meant as a pattern, or as two items.
constexpr std::string_view kMistakenBytes = "* ";

// Any other backslash stands for itself, as in the names of PHP classes.
std::string unescaped_prefix(std::string_view text) {
  std::string prefix;
  while (!text.empty()) {
    uint8_t byte = 0;
    const bool is_escape = text.size() >= 4 && text.starts_with("\\x") &&
                           std::from_chars(text.data() + 2, text.data() + 4, byte, 16).ptr == text.data() + 4;
    prefix += is_escape ? static_cast<char>(byte) : text.front();
    text.remove_prefix(is_escape ? 4 : 1);
  }
  return prefix;
}

std::string escaped_prefix(std::string_view prefix) {
  constexpr std::string_view kHexadecimal = "0123456789abcdef";
  std::string text;
  for (const char one : prefix) {
    const auto byte = static_cast<uint8_t>(one);
    if (byte >= ' ' && byte <= '~' && one != ',' && one != '\\' && kMistakenBytes.find(one) == std::string_view::npos) {
      text += one;
    } else {
      append_text(text, "\\x", kHexadecimal[byte / 16], kHexadecimal[byte % 16]);
    }
  }
  return text;
}

}  // namespace

std::optional<EvictionScope> EvictionScope::parse(std::string_view text) {
  EvictionScope scope;
  if (text.empty()) return scope;
  if (text.find_first_of(kMistakenBytes) != std::string_view::npos) return std::nullopt;
  scope.databases_ = 0;
  std::vector<std::string> prefixes;
  for (size_t at = 0; at <= text.size();) {
    const std::string_view item = text.substr(at, text.find(',', at) - at);
    at += item.size() + 1;
    if (item.starts_with(kDatabaseItem)) {
      const std::optional<uint64_t> db = parse_uint(item.substr(kDatabaseItem.size()));
      if (!db || *db >= kDatabases) return std::nullopt;
      scope.databases_ |= 1U << *db;
    } else if (item.starts_with(kPrefixItem) && item != kPrefixItem && prefixes.size() < kPrefixesMax) {
      prefixes.push_back(unescaped_prefix(item.substr(kPrefixItem.size())));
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
  for (const std::string& prefix : prefixes_) items.push_back(concat(kPrefixItem, escaped_prefix(prefix)));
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
