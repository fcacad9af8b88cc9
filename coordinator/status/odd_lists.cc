#include "coordinator/status/odd_lists.h"

#include <algorithm>
#include <optional>

#include "base/settings/eviction_scope.h"
#include "base/settings/typed_list.h"
#include "base/text.h"
#include "base/utf8.h"
#include "protocol/lock_keys.h"
#include "protocol/placement_rules.h"

namespace chainring::coordinator {
namespace {

// Quotes the text as one argument for bash.
std::string bash_argument(std::string_view text) {
  const bool is_plain = printable(text) == text && text.find('\'') == std::string_view::npos;
  return is_plain ? concat('\'', text, '\'') : concat("$'", hex_escaped(text, "'"), '\'');
}

// Returns the lock pattern for what a word probably means. A star in it stands for any text, as in KEYS.
std::string meant_lock_pattern(std::string_view word) {
  word = keyword_value(word, "prefix").value_or(word);
  std::string pattern;
  for (const std::string_view part : split_exactly(word, '*')) {
    if (!part.empty() || pattern.empty()) pattern += protocol::pattern_of_prefix(hex_unescaped(part));
  }
  if (word.find('*') != std::string_view::npos && !word.ends_with('*')) pattern.resize(pattern.size() - 2);
  return pattern;
}

// Returns the alternatives of a text such as `a|b`, `x(a|b)y` or `x{a,b}y`. Any other text has none. Neither has
// `a|b|`, whose bars seem to be the delimiters of a key.
std::vector<std::string> alternatives_in(std::string_view text) {
  constexpr size_t kNone = std::string_view::npos;
  const char separator = text.find(',') != kNone ? ',' : '|';
  if (text.find(separator) == kNone) return {};
  if (text.starts_with('^')) text.remove_prefix(1);
  const size_t open = text.find_last_of("(){}", text.find(separator));
  const size_t close = text.find_first_of("(){}", text.rfind(separator));
  std::string_view before, after;
  if (open != kNone && close != kNone && (text[open] == '(' || text[open] == '{') &&
      text[close] == (text[open] == '(' ? ')' : '}')) {
    before = text.substr(0, open);
    after = text.substr(close + 1);
    text = text.substr(open + 1, close - open - 1);
  } else if (separator == ',') {
    return {};
  }
  std::vector<std::string> alternatives;
  for (const std::string_view part : split_exactly(text, separator)) {
    if (part.empty()) return {};
    alternatives.push_back(concat(before, part, after));
  }
  return alternatives;
}

// Returns the alternatives that begin in this prefix. The commas in `{a,b}` have split it into several prefixes.
std::vector<std::string> alternatives_from(const std::vector<std::string>& prefixes, size_t first) {
  std::string text = prefixes[first];
  std::vector<std::string> alternatives = alternatives_in(text);
  for (size_t next = first + 1; alternatives.empty() && next < prefixes.size(); ++next) {
    if (prefixes[first].find('{') == std::string::npos || prefixes[first].find('}') != std::string::npos) break;
    append_text(text, ',', prefixes[next]);
    alternatives = alternatives_in(text);
  }
  return alternatives;
}

std::string with_replaced(std::string_view text, char byte, std::string_view replacement) {
  std::string replaced;
  for (const char& one : text) replaced += one == byte ? replacement : std::string_view(&one, 1);
  return replaced;
}

}  // namespace

void warn_of_odd_prefixes(const std::vector<std::string>& prefixes, const std::vector<std::string>& rules,
                          std::string_view typed, Findings& found) {
  const std::vector<std::string> intended = protocol::parse_lock_prefixes(typed);
  std::vector<std::string> spellings, commands;
  for (size_t i = 0; i < prefixes.size(); ++i) {
    const std::string& prefix = prefixes[i];
    spellings.push_back(with_replaced(with_replaced(prefix_spelling(prefix), '|', "\\x7c"), '{', "\\x7b"));
    const bool is_typed = std::ranges::count(intended, prefix) > 0;
    if (is_typed && typed.find(prefix) == std::string_view::npos) continue;  // it is spelled out
    std::vector<std::string> meant = alternatives_from(prefixes, i);
    if (meant.empty() && !is_typed && protocol::parse_lock_prefixes(prefix) != std::vector{prefix}) meant = {prefix};
    const std::string words = join_with(",", meant);
    for (const std::string_view word : guessed_items(words)) {
      const std::string pattern = meant_lock_pattern(word);
      if (pattern.empty() || std::ranges::count(rules, concat(protocol::kLockRuleMark, pattern)) > 0) continue;
      commands.push_back(concat("chainring lock pattern add ", bash_argument(pattern)));
    }
  }
  if (commands.empty()) return;
  found.add(Problem::list_odd,
            concat("the cluster was bootstrapped with the lock-prefixes '", printable(join_with(",", prefixes)),
                   "', in which spaces, stars, bars, braces and quotation marks count literally, "
                   "so your locks may be ordinary keys"),
            concat("while none of these locks is held, run ", join_with(" && ", commands),
                   "; if the characters are intended, start the coordinators with lock-prefixes '",
                   join_with(",", spellings), '\''));
}

void warn_of_odd_rules(const std::vector<std::string>& rules, Findings& found) {
  for (const std::string& rule : rules) {
    const std::optional<std::string> meant = protocol::probably_meant_rules(rule);
    if (!meant || std::ranges::count(rules, *meant) > 0) continue;
    found.add(Problem::list_odd,
              concat("every character of the entry '", printable(rule),
                     "' of placement-rules counts, so it may match none of your keys"),
              concat("run chainring rules add ", bash_argument(*meant),
                     "; if no key needs the old rule, also run chainring rules remove ", bash_argument(rule)));
  }
}

void warn_of_odd_scope(const std::vector<protocol::SharedSetting>& settings, std::string_view of_nodes,
                       Findings& found) {
  const auto set = std::ranges::find(settings, "evict-only", &protocol::SharedSetting::name);
  const std::string_view stored = set == settings.end() ? of_nodes : std::string_view(set->value);
  const std::string literal = EvictionScope::typed_text(stored);
  // Earlier releases have stored a line end as \x0a. An operator who means that byte can write \x0A.
  std::string typed(stored), spelled = literal;
  for (const std::string_view line_end : {"\\x0a", "\\x0d"}) {
    for (size_t at = 0; (at = typed.find(line_end, at)) != std::string::npos;) typed.replace(at, line_end.size(), ",");
    for (size_t at = 0; (at = spelled.find(line_end, at)) != std::string::npos;)
      spelled.replace(at + 2, 2, to_upper(line_end.substr(2)));
  }
  const auto has_alternatives = [](std::string_view item) { return !alternatives_in(item).empty(); };
  if (std::ranges::any_of(split_exactly(stored, ','), has_alternatives)) {
    spelled = with_replaced(spelled, '|', "\\x7c");
    std::vector<std::string> items;
    for (const std::string_view item : split_exactly(typed, ',')) {
      const std::vector<std::string> meant = alternatives_in(keyword_value(item, "prefix").value_or(""));
      items.push_back(meant.empty() ? std::string(item) : concat("prefix=", join_with(",prefix=", meant)));
    }
    typed = join_with(",", items);
  }
  if (spelled == stored) return;
  const std::optional<std::string> meant = EvictionScope::guessed_text(typed);
  found.add(Problem::list_odd,
            concat("evict-only is '", printable(stored),
                   "', in which quotation marks, semicolons, bars and line ends count literally, "
                   "so your cache may never be evicted"),
            concat(meant ? concat("send CONFIG SET evict-only '", *meant, "' to a router") : "correct evict-only",
                   "; if the characters are intended, send CONFIG SET evict-only '", spelled, '\''));
}

}  // namespace chainring::coordinator
