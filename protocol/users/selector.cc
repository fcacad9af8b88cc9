#include "protocol/users/selector.h"

#include <algorithm>
#include <iterator>

#include "base/text.h"

namespace chainring::protocol {
namespace {

Status pattern_after_all_error(std::string_view what, std::string_view listed) {
  return {ErrorCode::invalid_argument, concat("Adding a pattern after the * pattern (or the 'all", what,
                                              "' flag) is not valid and does not have any ", "effect. Try 'reset", what,
                                              "' to start with an empty list of ", listed)};
}

// The access of the letters in `%RW~`. Returns `none` if they are not valid.
KeyAccess access_of_letters(std::string_view letters) {
  if (equals_ignoring_case(letters, "r")) return KeyAccess::read;
  if (equals_ignoring_case(letters, "w")) return KeyAccess::write;
  return equals_ignoring_case(letters, "rw") || equals_ignoring_case(letters, "wr") ? KeyAccess::both : KeyAccess::none;
}

}  // namespace

Status Selector::apply(std::string_view rule) {
  const auto is = [rule](std::string_view word) { return equals_ignoring_case(rule, word); };
  if (rule.starts_with('+') || rule.starts_with('-')) return commands_.apply(rule);
  if (is("allcommands")) return commands_.apply("+@all");
  if (is("nocommands")) return commands_.apply("-@all");
  if (is("alldbs")) return {};  // Valkey writes it into every line
  if (is("resetdbs") || equals_ignoring_case(rule.substr(0, 3), "db=")) {
    return {ErrorCode::invalid_argument, "A user cannot be limited to some databases; use key patterns instead"};
  }
  if (is("allkeys") || is("~*")) {
    reset_keys(KeyAccess::both);
  } else if (is("resetkeys")) {
    reset_keys(KeyAccess::none);
  } else if (is("allchannels") || is("&*")) {
    reset_channels(true);
  } else if (is("resetchannels")) {
    reset_channels(false);
  } else if (rule.starts_with('~') || rule.starts_with('%')) {
    return add_keys(rule);
  } else {
    return rule.starts_with('&') ? add_channels(rule.substr(1)) : rule_syntax_error();
  }
  return {};
}

void Selector::reset_keys(KeyAccess on_all_keys) {
  keys_.clear();
  on_all_keys_ = on_all_keys;
  refuses_key_rules_ = on_all_keys == KeyAccess::both;
  tells_access_apart_ = false;
}

void Selector::reset_channels(bool has_all) {
  channels_.clear();
  has_all_channels_ = has_all;
}

Status Selector::add_keys(std::string_view rule) {
  if (refuses_key_rules_) return pattern_after_all_error("keys", "patterns");
  const size_t tilde = std::min(rule.find('~'), rule.size());
  const KeyAccess access = tilde == 0 ? KeyAccess::both : access_of_letters(rule.substr(1, tilde - 1));
  const std::string_view pattern = rule.substr(std::min(tilde + 1, rule.size()));
  if (access == KeyAccess::none || has_spaces(pattern)) return rule_syntax_error();
  const auto same = std::ranges::find_if(keys_, [&](const KeyRule& known) { return known.pattern.text() == pattern; });
  KeyRule& added = same != keys_.end() ? *same : keys_.emplace_back(KeyRule{NamePattern(pattern), access});
  added.access = added.access | access;
  if (pattern == "*") on_all_keys_ = added.access;
  tells_access_apart_ = tells_access_apart_ || access != KeyAccess::both;
  return {};
}

Status Selector::add_channels(std::string_view pattern) {
  if (has_all_channels_) return pattern_after_all_error("channels", "channels");
  if (has_spaces(pattern)) return rule_syntax_error();
  if (!allows_channel_pattern(pattern)) channels_.emplace_back(pattern);
  return {};
}

std::vector<std::string> Selector::key_rules() const {
  // `%R~* %W~*` may stand among other patterns, but no pattern may follow `~*`.
  if (on_all_keys_ == KeyAccess::both) return {"~*"};
  std::vector<std::string> all;
  all.reserve(keys_.size());
  for (const KeyRule& rule : keys_) {
    const std::string_view letters = rule.access == KeyAccess::both ? "" : rule.access == KeyAccess::read ? "%R" : "%W";
    all.push_back(concat(letters, '~', rule.pattern.text()));
  }
  return all;
}

std::vector<std::string> Selector::channel_rules() const {
  if (has_all_channels_) return {"&*"};
  std::vector<std::string> all;
  all.reserve(channels_.size());
  for (const NamePattern& pattern : channels_) all.push_back(concat('&', pattern.text()));
  return all;
}

std::vector<std::string> Selector::rules() const {
  std::vector<std::string> all = key_rules();
  if (!has_all_channels_) all.emplace_back("resetchannels");
  std::ranges::move(channel_rules(), std::back_inserter(all));
  std::ranges::move(commands_.rules(), std::back_inserter(all));
  return all;
}

bool Selector::allows_key(std::string_view key, KeyAccess access) const {
  for (const KeyRule& rule : keys_) {
    if (grants(rule.access, access) && rule.pattern.matches(key)) return true;
  }
  return on_all_keys_ == KeyAccess::both;
}

bool Selector::includes_keys(std::string_view pattern, KeyAccess access) const {
  return allows_all_keys(access) || std::ranges::any_of(keys_, [&](const KeyRule& rule) {
           return grants(rule.access, access) && rule.pattern.includes(pattern);
         });
}

bool Selector::reads_pattern(std::string_view pattern) const { return includes_keys(pattern, KeyAccess::read); }

bool Selector::reads_prefix(std::string_view prefix) const {
  return allows_all_keys(KeyAccess::read) || std::ranges::any_of(keys_, [&](const KeyRule& rule) {
           return grants(rule.access, KeyAccess::read) && rule.pattern.includes_prefix(prefix);
         });
}

bool Selector::allows_channel(std::string_view channel) const {
  return has_all_channels_ ||
         std::ranges::any_of(channels_, [&](const NamePattern& pattern) { return pattern.matches(channel); });
}

bool Selector::allows_channel_pattern(std::string_view pattern) const {
  return has_all_channels_ ||
         std::ranges::any_of(channels_, [&](const NamePattern& known) { return known.text() == pattern; });
}

bool Selector::covers(const Selector& older) const {
  const auto keeps_keys = [this](const KeyRule& rule) { return includes_keys(rule.pattern.text(), rule.access); };
  const auto keeps_channels = [this](const NamePattern& pattern) { return allows_channel_pattern(pattern.text()); };
  return commands_.covers(older.commands_) && allows_all_keys(older.on_all_keys_) &&
         std::ranges::all_of(older.keys_, keeps_keys) && (has_all_channels_ || !older.has_all_channels_) &&
         std::ranges::all_of(older.channels_, keeps_channels);
}

}  // namespace chainring::protocol
