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

}  // namespace

void warn_of_odd_prefixes(const std::vector<std::string>& prefixes, const std::vector<std::string>& rules,
                          std::string_view typed, Findings& found) {
  const std::vector<std::string> intended = protocol::parse_lock_prefixes(typed);
  std::vector<std::string> spellings, commands;
  for (const std::string& prefix : prefixes) {
    spellings.push_back(prefix_spelling(prefix));
    if (protocol::parse_lock_prefixes(prefix) == std::vector{prefix} || std::ranges::count(intended, prefix) > 0)
      continue;
    for (const std::string_view word : guessed_items(prefix)) {
      const std::string pattern = meant_lock_pattern(word);
      if (pattern.empty() || std::ranges::count(rules, concat(protocol::kLockRuleMark, pattern)) > 0) continue;
      commands.push_back(concat("chainring lock pattern add ", bash_argument(pattern)));
    }
  }
  if (commands.empty()) return;
  found.add(Problem::list_odd,
            concat("the cluster was bootstrapped with the lock-prefixes '", printable(join_with(",", prefixes)),
                   "', in which spaces, stars and quotation marks count literally, so your locks may be ordinary keys"),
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
  if (spelled == stored) return;
  const std::optional<std::string> meant = EvictionScope::guessed_text(typed);
  found.add(
      Problem::list_odd,
      concat(
          "evict-only is '", printable(stored),
          "', in which quotation marks, semicolons and line ends count literally, so your cache may never be evicted"),
      concat(meant ? concat("send CONFIG SET evict-only '", *meant, "' to a router") : "correct evict-only",
             "; if the characters are intended, send CONFIG SET evict-only '", spelled, '\''));
}

}  // namespace chainring::coordinator
