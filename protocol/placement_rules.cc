#include "protocol/placement_rules.h"

#include <algorithm>
#include <utility>

#include "base/settings/typed_list.h"
#include "base/text.h"
#include "base/utf8.h"

namespace chainring::protocol {
namespace {

constexpr char kSegmentEnd = ':';
constexpr size_t kLongNameStepsMax = size_t{1} << 20;  // for all lock patterns together; a few milliseconds

Status refused(std::string_view pattern, std::string_view why) {
  constexpr size_t kShownBytesMax = 64;
  const bool of_locks = is_lock_rule(pattern);
  return {ErrorCode::invalid_argument, concat(of_locks ? "the lock pattern '" : "the rule '",
                                              pattern.substr(of_locks ? 1 : 0, kShownBytesMax), "' ", why)};
}

// Whether the segment is binary, or its first run of letters and digits is more than a word, which may have a number at
// its end. This decides where stored keys are, so it must never change [spread-rules].
bool begins_with_id(std::string_view text) {
  constexpr size_t kHexBytesMin = 8, kWordBytesMax = 15;
  bool has_digit = false, is_hex = true;
  size_t length = 0;
  for (const char byte : text) {
    const bool is_digit = byte >= '0' && byte <= '9';
    const char lower = static_cast<char>(byte | ('a' - 'A'));
    if (!is_digit && (lower < 'a' || lower > 'z') && static_cast<uint8_t>(byte) < 0x80) break;
    if (is_digit ? length == 0 : has_digit) return true;
    has_digit = is_digit;
    is_hex = is_hex && (is_digit || (lower >= 'a' && lower <= 'f'));
    if (++length > kWordBytesMax) return true;
  }
  const auto is_control = [](char byte) { return static_cast<uint8_t>(byte) < ' '; };
  const std::string_view front = text.substr(0, kWordBytesMax + 1);
  return (is_hex && length >= kHexBytesMin) ||
         std::ranges::any_of(front.substr(0, front.find(kSegmentEnd)), is_control);
}

}  // namespace

Result<PlacementRule> PlacementRule::compile(std::string_view pattern) {
  const bool of_locks = is_lock_rule(pattern), spreads = is_spread_rule(pattern);
  const size_t begin = of_locks ? 1 : spreads ? kSpreadRuleMark.size() : 0;
  if (pattern.size() == begin || pattern.size() - begin > kPlacementPatternBytesMax) {
    return refused(pattern, concat("must be 1 to ", kPlacementPatternBytesMax, " bytes long"));
  }
  PlacementRule rule;
  size_t opened = 0, closed = 0;
  for (size_t i = begin; i < pattern.size(); ++i) {
    if (of_locks && (pattern[i] == '(' || pattern[i] == ')')) {
      return refused(pattern, "has parentheses, which only placement rules have; write \\( and \\) for literal ones");
    }
    switch (pattern[i]) {
      case '\\':
        if (++i == pattern.size()) return refused(pattern, "ends with a backslash that escapes nothing");
        rule.parts_.push_back({Kind::literal, pattern[i]});
        break;
      case '*': {
        const bool twice = i + 1 < pattern.size() && pattern[i + 1] == '*';
        rule.parts_.push_back({twice ? Kind::anything : Kind::within_segment, 0});
        i += twice ? 1 : 0;
        break;
      }
      case '(':
        if (++opened > 1) return refused(pattern, "has more than one '('");
        rule.parts_.push_back({Kind::open, 0});
        break;
      case ')':
        if (opened == 0 || ++closed > 1) return refused(pattern, "has a ')' that closes nothing");
        if (rule.parts_.back().kind == Kind::open) return refused(pattern, "has nothing in its parentheses");
        rule.parts_.push_back({Kind::close, 0});
        break;
      default:
        rule.parts_.push_back({spreads && pattern[i] == '#' ? Kind::id : Kind::literal, pattern[i]});
    }
  }
  if (of_locks || spreads) {
    rule.parts_.push_back({Kind::close, 0});  // its tag is the whole key
    return rule;
  }
  if (closed != 1) return refused(pattern, "needs one part in parentheses, the tag, as in bull:(*):**");
  return rule;
}

// The state of a match, also kept as the place to return to when a wildcard has to match one more byte.
struct PlacementRule::Walk {
  size_t part = 0;
  size_t at = 0;
  size_t open = 0;
  size_t close = 0;
  bool begun = false;  // of a place to return to: whether there is one
};

// Wildcards before the last `**` need not be tried again with other lengths, because that `**` can match whatever they
// could. Among the `*` after it only the last one is tried again: all of them end at the same ':' at the latest.
template <class MayGoOn>
std::optional<std::string_view> PlacementRule::match(std::string_view key, MayGoOn may_go_on) const {
  Walk now, within, anything;
  for (;;) {
    if (!may_go_on()) return std::nullopt;
    if (now.part == parts_.size()) {
      if (now.at == key.size()) break;
    } else if (const Part& part = parts_[now.part];
               part.kind == Kind::id ? begins_with_id(key.substr(now.at)) : part.kind != Kind::literal) {
      ++now.part;
      if (part.kind == Kind::open) now.open = now.at;
      if (part.kind == Kind::close) now.close = now.at;
      if (part.kind == Kind::within_segment || part.kind == Kind::id) {
        within = now;
        within.begun = true;
        // It would get to the end of its segment byte by byte, and most spread rules end like this.
        if (part.kind == Kind::id && now.part + 1 == parts_.size())
          within.at = now.at = std::min(key.find(kSegmentEnd, now.at), key.size());
      }
      if (part.kind == Kind::anything) {
        if (now.part == parts_.size()) break;  // it matches the rest of the key
        anything = now;
        anything.begun = true;
        within.begun = false;
      }
      continue;
    } else if (part.kind == Kind::literal && now.at < key.size() && key[now.at] == part.byte) {
      ++now.part;
      ++now.at;
      continue;
    }
    if (within.begun && within.at == key.size()) return std::nullopt;  // the `*` already matches the rest of the key
    if (within.begun && key[within.at] != kSegmentEnd) {
      ++within.at;
      now = within;
    } else if (anything.begun && anything.at < key.size()) {
      ++anything.at;
      now = anything;
      within.begun = false;
    } else {
      return std::nullopt;
    }
  }
  if (now.close == now.open) return std::nullopt;
  return key.substr(now.open, now.close - now.open);
}

std::optional<std::string_view> PlacementRule::tag_of(std::string_view key) const {
  if (key.size() > kPlacementKeyBytesMax) return std::nullopt;
  return match(key, [] { return true; });
}

// The literal end of the pattern is compared first, so that `**:lock` rules out a name of any length at once.
bool PlacementRule::may_fit(std::string_view name, size_t& steps) const {
  std::string_view rest = name;
  for (auto part = parts_.rbegin() + 1; part != parts_.rend() && part->kind == Kind::literal; ++part) {
    if (!rest.ends_with(part->byte)) return false;
    rest.remove_suffix(1);
  }
  return match(name, [&steps] { return steps > 0 && --steps > 0; }) || steps == 0;
}

bool PlacementRule::may_have(size_t index, char byte) const {
  for (const Part& part : parts_) {
    if (part.kind == Kind::within_segment || part.kind == Kind::anything) return true;
    if (part.kind == Kind::literal && index-- == 0) return part.byte == byte;
  }
  return false;
}

bool has_home_rule(const std::vector<std::string>& rules) { return std::ranges::find(rules, kHomeRule) != rules.end(); }

std::vector<std::string> spread_kinds(const std::vector<std::string>& rules) {
  std::vector<std::string> kinds;
  for (const std::string& rule : rules) {
    if (is_spread_rule(rule)) kinds.push_back(rule.substr(kSpreadRuleMark.size()));
  }
  return kinds;
}

Result<PlacementRules> PlacementRules::compile(const std::vector<std::string>& patterns) {
  if (patterns.size() > kPlacementRulesMax + (has_home_rule(patterns) ? 1 : 0)) {
    return Status(ErrorCode::invalid_argument, concat("there can be ", kPlacementRulesMax, " rules at most"));
  }
  PlacementRules rules;
  for (auto pattern = patterns.begin(); pattern != patterns.end(); ++pattern) {
    if (std::find(patterns.begin(), pattern, *pattern) != pattern) return refused(*pattern, "is there already");
    if (*pattern == kHomeRule) {
      rules.has_home_ = true;
      continue;
    }
    Result<PlacementRule> rule = PlacementRule::compile(*pattern);
    if (!rule) return rule.status();
    if (is_spread_rule(*pattern)) {
      if (!has_home_rule(patterns)) return refused(*pattern, "would do nothing, because all keys are spread");
      rules.spread_rules_.push_back(*std::move(rule));
      continue;
    }
    for (size_t byte = 0; byte < rules.first_bytes_.size() && !is_lock_rule(*pattern); ++byte) {
      rules.first_bytes_[byte] |= rule->may_have(0, static_cast<char>(byte));
      rules.second_bytes_[byte] |= rule->may_have(1, static_cast<char>(byte));
    }
    (is_lock_rule(*pattern) ? rules.lock_rules_ : rules.rules_).push_back(*std::move(rule));
  }
  rules.is_unsharded_ = rules.has_home_ && rules.spread_rules_.empty();
  return rules;
}

[[gnu::noinline]] bool PlacementRules::spreads(std::string_view tag) const {
  return std::ranges::any_of(spread_rules_, [tag](const PlacementRule& rule) { return rule.spreads(tag); });
}

bool PlacementRules::matches_lock_rule(std::string_view key) const {
  const std::string_view tag = hash_tag(key);
  return std::ranges::any_of(lock_rules_, [&](const PlacementRule& rule) {
    return rule.tag_of(key) || (tag.size() != key.size() && rule.tag_of(tag));
  });
}

bool PlacementRules::may_fit_lock_rule(std::string_view key) const {
  const std::string_view tag = hash_tag(key);
  size_t steps = kLongNameStepsMax;
  return std::ranges::any_of(lock_rules_, [&](const PlacementRule& rule) {
    return rule.may_fit(key, steps) || (tag.size() != key.size() && rule.may_fit(tag, steps));
  });
}

std::string_view PlacementRules::tag_of(std::string_view key) const {
  return has_home_ && !spreads(hash_tag(key)) ? key.substr(0, 0) : tag_outside_home(key);
}

std::string_view PlacementRules::tag_outside_home(std::string_view key) const {
  const std::string_view in_braces = hash_tag(key);
  if (in_braces.size() != key.size()) return in_braces;
  for (const PlacementRule& rule : rules_) {
    if (const auto tag = rule.tag_of(key)) return *tag;
  }
  return key;
}

std::optional<std::string> probably_meant_rules(std::string_view rule) {
  if (is_spread_rule(rule)) return std::nullopt;
  const std::vector<std::string_view> items = guessed_items(rule);
  const auto is_rule = [](std::string_view item) { return !is_lock_rule(item) && PlacementRule::compile(item).ok(); };
  if (items.empty() || items.front() == rule || !std::ranges::all_of(items, is_rule)) return std::nullopt;
  return join_with(",", items);
}

Result<std::vector<std::string>> parse_placement_rules(std::string_view setting) {
  const auto invalid = [](std::string_view why) {
    return Status(ErrorCode::invalid_argument, concat("placement-rules: ", why));
  };
  std::vector<std::string> patterns;
  for (const std::string_view pattern : list_items(setting)) {
    if (is_lock_rule(pattern)) return invalid("a rule cannot begin with ')'");
    if (is_spread_rule(pattern)) return invalid("a spread rule can only be added later, with chainring rules add");
    if (const std::optional<std::string> meant = probably_meant_rules(pattern)) {
      return invalid(concat('\'', printable(pattern), "' is ambiguous: write '", printable(*meant),
                            "'; if keys have exactly these characters, add the rule later with chainring rules add"));
    }
    patterns.emplace_back(pattern);
  }
  if (const auto rules = PlacementRules::compile(patterns); !rules) return invalid(rules.status().message());
  return patterns;
}

}  // namespace chainring::protocol
